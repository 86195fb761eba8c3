package nats

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/targets/internal/natsconf"
)

const monitorPort = 8222

func scheme(targets.Spec) settings.Scheme {
	c := natsconf.Scheme()
	// The servers ping each other often, so that they notice the end of a partition soon.
	c.Tuning = c.Tuning.With(settings.Pairs("cluster.ping_interval=2s")...)
	c.Levels = []settings.Level{settings.Direct(levelSync, natsconf.SyncInterval, "2m", "1s", "always")}
	return c
}

func thresholds() map[string][]string {
	return map[string][]string{
		"jetstream.max_outstanding_catchup": {"4KB", "64KB"},
		"jetstream.max_buffered_msgs":       {"4", "32"},
		"jetstream.meta_compact":            {"1", "8"},
	}
}

// configuration says where the settings go, and how they are read back.
func (s *system) configuration(spec targets.Spec) *deploy.Settings {
	var routes []string
	for _, node := range docker.BareNodes(spec.Nodes) {
		routes = append(routes, fmt.Sprintf(`"nats://%s:6222"`, node.Name))
	}
	write := func(n docker.NodeSpec, l settings.List) {
		l = l.With(settings.Pairs("server_name="+n.Name, "jetstream.store_dir=/data",
			fmt.Sprintf(`accounts.$SYS.users=[{"user": %q, "password": %[1]q}]`, operator),
			"cluster.name=capstan", "cluster.port=6222", "cluster.routes=["+strings.Join(routes, ", ")+"]")...)
		n.Server.Files = []docker.File{{Path: "/capstan/nats.conf", Mode: 0o644, Content: []byte(natsconf.Write(l))}}
	}
	return &deploy.Settings{Scheme: scheme(spec), Write: write, Read: s.readSettings}
}

func (s *system) readSettings(ctx context.Context, node string, written settings.List) (settings.Values, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+node+"/varz", nil)
	if err != nil {
		return nil, err
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return s.Dial(ctx, node, monitorPort) }
	resp, err := (&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	reported, err := settings.YAML(settings.File{Name: "/varz", Text: string(answer)})
	return natsconf.Values(reported.Values(), written), err
}
