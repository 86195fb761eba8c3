package own

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/cqlclient"
	"github.com/capstan-dev/capstan/targets/internal/mongowire"
	"github.com/capstan-dev/capstan/targets/internal/myclient"
	"github.com/capstan-dev/capstan/targets/internal/pgclient"
	"github.com/capstan-dev/capstan/targets/redis"
)

// protocol is what the scheme of a URL stands for.
type protocol struct {
	port string
	// The requests of `web` have headers, and its URLs have no user and no path.
	web bool
	// The answers to `statements` are rows, and their client knows what an error
	// proves. All other answers are JSON, with the conditions of the file.
	statements bool
	tls        func(*url.URL) (*tls.Config, error)
	// read reads what a request sends.
	read func(r *reader, f yamlnode.Field, text string, q *request) bool
	open func(context.Context, link) (requester, error)
}

// link is a new network connection to a node.
type link struct {
	*clients
	conn net.Conn
	url  *url.URL
	// again opens another connection to the same node.
	again func(context.Context) (net.Conn, error)
}

// requester sends requests over one connection, in one protocol.
type requester interface {
	connection
	do(ctx context.Context, q *request, args arguments) (reply, error)
}

func protocols() map[string]protocol {
	commands := protocol{port: "6379", statements: true, tls: redis.TLS, read: (*reader).readRedisCommand, open: openRedis}
	return map[string]protocol{
		"http":      {port: "80", web: true, tls: optionalTLS, read: (*reader).readHTTPRequest, open: openHTTP},
		"https":     {port: "443", web: true, tls: optionalTLS, read: (*reader).readHTTPRequest, open: openHTTP},
		"grpc":      {port: "80", web: true, tls: optionalTLS, read: (*reader).readHTTPRequest, open: openGRPC},
		"grpcs":     {port: "443", web: true, tls: optionalTLS, read: (*reader).readHTTPRequest, open: openGRPC},
		"mongodb":   {port: "27017", tls: optionalTLS, read: (*reader).readMongoCommand, open: openMongo},
		"nats":      {port: "4222", tls: optionalTLS, read: (*reader).readNATSRequest, open: openNATS},
		"zookeeper": {port: "2181", tls: optionalTLS, read: (*reader).readZooKeeperCommand, open: openZooKeeper},
		"postgres":  {port: "5432", statements: true, tls: pgclient.TLS, read: (*reader).readStatement, open: openPostgres},
		"mysql":     {port: "3306", statements: true, tls: myclient.Form().TLS, read: (*reader).readStatement, open: openMySQL},
		"cql":       {port: "9042", statements: true, tls: cqlclient.Form().TLS, read: (*reader).readStatement, open: openCQL},
		"redis":     commands,
		"rediss":    commands,
	}
}

func (s *system) protocol() protocol { return protocols()[cmp.Or(s.scheme, "http")] }

func isHTTP(scheme string) bool { return scheme == "http" || scheme == "https" }

// readURL reads the URL by which clients connect to a node.
func (r *reader) readURL(f yamlnode.Field) string {
	text := r.localOptions(r.fillSecrets(f, r.Text(f), url.PathEscape))
	r.checkVariables(f, text, []string{"address"})
	u, _, err := splitURL(variables{"address": "node:1"}.replace(text))
	if err != nil || u.Host != "node:1" || isHTTP(u.Scheme) {
		r.Errorf(f, "want a URL like postgres://user:password@${address}/database, or one with %s", strings.Join(slices.DeleteFunc(schemes(), isHTTP), ", "))
	} else if err := checkParts(u); err != nil {
		r.Errorf(f, "%v", err)
	}
	return text
}

func schemes() []string { return slices.Sorted(maps.Keys(protocols())) }

// splitURL returns the address in the URL of an endpoint, as host and port.
func splitURL(text string) (u *url.URL, addr string, err error) {
	u, err = url.Parse(text)
	if err != nil || u.Hostname() == "" || protocols()[u.Scheme].port == "" {
		return nil, "", fmt.Errorf("want a URL like http://127.0.0.1:8080; the protocols are: %s", strings.Join(schemes(), ", "))
	}
	return u, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), protocols()[u.Scheme].port)), nil
}

// checkParts returns an error for parts of a URL that capstan would ignore.
func checkParts(u *url.URL) error {
	p := protocols()[u.Scheme]
	switch {
	case strings.Trim(u.Path, "/") != "" && (p.web || slices.Contains([]string{"cql", "nats", "zookeeper"}, u.Scheme)):
		return fmt.Errorf("write the path %s into the requests, not into the URL of the node", u.Path)
	case u.User != nil && p.web:
		return errors.New("write the user and the password into the field headers, like {Authorization: Basic ...}, not into the URL of the node")
	case u.User != nil && u.Scheme == "zookeeper":
		return errors.New("capstan cannot log in to ZooKeeper; leave out the user and the password")
	}
	_, err := p.tls(u)
	return err
}

// optionalTLS returns how the connections to a URL are encrypted, for protocols without rules of their own.
func optionalTLS(u *url.URL) (*tls.Config, error) {
	if options := u.Query(); u.Scheme == "mongodb" {
		options.Del(mongowire.AuthSource)
		u = new(*u)
		u.RawQuery = options.Encode()
	}
	return deploy.Form{Schemes: map[string]bool{u.Scheme: u.Scheme == "https" || u.Scheme == "grpcs"}}.TLS(u)
}

// encrypt begins TLS if the URL asks for it.
func encrypt(ctx context.Context, w net.Conn, u *url.URL, protocols ...string) (net.Conn, error) {
	config, err := optionalTLS(u)
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	if config != nil {
		config.NextProtos = protocols
	}
	return deploy.Endpoint{TLS: config}.Secure(ctx, w)
}

// encrypted opens another connection to the node, with TLS if the URL asks for it.
func (l link) encrypted(ctx context.Context) (net.Conn, error) {
	w, err := l.again(ctx)
	if err != nil {
		return nil, err
	}
	return encrypt(ctx, w, l.url)
}
