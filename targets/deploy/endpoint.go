package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
)

// Form describes how the endpoints of a target must look.
type Form struct {
	// Schemes are the allowed schemes. The value is true if the scheme stands
	// for TLS.
	Schemes map[string]bool
	// Port is the default port.
	Port int
	// Example is an endpoint in this form, for error messages.
	Example string
	// Native is true if the driver itself reads the options and sets up TLS.
	Native bool
}

// Endpoint is the address of one node of a system that runs already.
type Endpoint struct {
	*url.URL
	// Addr is "host:port".
	Addr string
	// TLS is nil if the connection is not encrypted.
	TLS *tls.Config
}

// options lists the options that an endpoint can have, unless
// the driver reads them itself.
var options = []string{"tls", "cafile", "certfile", "keyfile"}

// Parse reads the endpoints of all nodes.
func (f Form) Parse(addresses []string) ([]Endpoint, error) {
	var all []Endpoint
	for i, text := range addresses {
		e, err := f.parse(text)
		if err != nil {
			return nil, fmt.Errorf("endpoint of %s: %w; want %s", nodeName(i), err, f.Example)
		}
		all = append(all, e)
	}
	return all, nil
}

// TLS returns how a connection to a URL is encrypted. The result is nil if the
// connection is not encrypted.
func (f Form) TLS(u *url.URL) (*tls.Config, error) {
	e, err := f.parse(u.String())
	return e.TLS, err
}

func (f Form) parse(text string) (Endpoint, error) {
	scheme, rest, ok := strings.Cut(text, "://")
	secure, known := f.Schemes[scheme]
	switch {
	case !ok:
		return Endpoint{}, errors.New("it is not a URL")
	case !known:
		return Endpoint{}, fmt.Errorf("it begins with %s://", scheme)
	}
	// A password may contain any character if it comes from an environment
	// variable.
	at := strings.LastIndex(rest, "@")
	u, err := url.Parse(scheme + "://" + rest[at+1:])
	if err != nil {
		return Endpoint{}, errors.Unwrap(err)
	}
	if u.Hostname() == "" {
		return Endpoint{}, errors.New("it has no host")
	}
	if at >= 0 {
		name, password, _ := strings.Cut(rest[:at], ":")
		u.User = url.UserPassword(unescape(name), unescape(password))
	}
	port := u.Port()
	if port == "" {
		port = fmt.Sprint(f.Port)
	}
	e := Endpoint{URL: u, Addr: net.JoinHostPort(u.Hostname(), port)}
	if !f.Native {
		err = e.readOptions(secure)
	}
	return e, err
}

// unescape decodes a part of a URL. If nothing is encoded, the text stays the
// same.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// Password returns the password. The text is empty if there is no password.
func (e Endpoint) Password() string {
	p, _ := e.User.Password()
	return p
}

func (e *Endpoint) readOptions(secure bool) error {
	given := e.Query()
	for name := range given {
		if !slices.Contains(options, name) {
			return fmt.Errorf("unknown option %s; there are: %s", name, strings.Join(options, ", "))
		}
	}
	mode := given.Get("tls")
	if !slices.Contains([]string{"", "true", "false", "skip-verify"}, mode) {
		return fmt.Errorf("tls=%s; it can be true, false or skip-verify", mode)
	}
	if !secure && (mode == "" || mode == "false") {
		return nil
	}
	e.TLS = &tls.Config{ServerName: e.Hostname(), InsecureSkipVerify: mode == "skip-verify"}
	if file := given.Get("cafile"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("read certificates: %w", err)
		}
		e.TLS.RootCAs = x509.NewCertPool()
		if !e.TLS.RootCAs.AppendCertsFromPEM(pem) {
			return fmt.Errorf("%s has no certificates", file)
		}
	}
	if file := given.Get("certfile"); file != "" {
		pair, err := tls.LoadX509KeyPair(file, given.Get("keyfile"))
		if err != nil {
			return fmt.Errorf("read the client's certificate: %w", err)
		}
		e.TLS.Certificates = []tls.Certificate{pair}
	}
	return nil
}

// Secure encrypts a connection if the endpoint requires TLS.
func (e Endpoint) Secure(ctx context.Context, conn net.Conn) (net.Conn, error) {
	if e.TLS == nil {
		return conn, nil
	}
	secure := tls.Client(conn, e.TLS)
	if err := secure.HandshakeContext(ctx); err != nil {
		if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
			err = errors.New("no known authority has signed the server's certificate; add ?cafile=FILE to the URL, with the authority's certificate")
		}
		return nil, errors.Join(fmt.Errorf("begin TLS: %w", err), conn.Close())
	}
	return secure, nil
}
