// Package docker runs clusters in containers and implements the faults for
// them. The package cuts links with iptables, kills and pauses servers, shifts
// clocks, and breaks disks. The package needs only the API of a Docker Engine,
// version 20.10 or later, and is the only package that imports the engine's
// client library.
//
// Each node consists of two containers. The holder owns the network namespace
// with its address, DNS alias, published ports and iptables rules. The server
// joins that namespace. The server runs unprivileged and unmodified. The server
// can be killed and restarted without losing its address or healing a
// partition.
package docker

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/client"

	"github.com/capstan-dev/capstan/cluster"
)

// connectTimeout is the time limit for the first request to the engine. A local
// engine answers within a millisecond.
const connectTimeout = 10 * time.Second

// Error describes a problem with the environment.
type Error = cluster.Error

// Engine is a connection to a Docker engine.
type Engine struct {
	api    *ownClient
	host   string
	ssh    *tunnel // leads to the engine's machine, or nil
	access nodeAccess
	log    *slog.Logger
	agent  programCache
	// podman is true if the engine is Podman. The API of Podman differs in some
	// details.
	podman bool
	// Images decides where images come from.
	Images ImagePolicy
}

// Connect connects to the engine that the environment names. The address comes
// from DOCKER_HOST, or else from the Docker context. If neither is set, Connect
// tries the usual sockets. Connect agrees on an API version with the engine,
// and checks that it answers. CAPSTAN_IMAGES sets the image policy. log may be
// nil.
func Connect(ctx context.Context, log *slog.Logger) (*Engine, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	policy, err := ParseImagePolicy(os.Getenv("CAPSTAN_IMAGES"))
	if err != nil {
		return nil, fmt.Errorf("read CAPSTAN_IMAGES: %w", err)
	}
	host := findHost()
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	opts := []client.Opt{client.FromEnv, client.WithAPIVersionNegotiation()}
	var ssh *tunnel
	if strings.HasPrefix(host, "ssh://") {
		ssh, err = openTunnel(ctx, host)
		if err != nil {
			return nil, &Error{
				Doing: "reach the Docker engine at " + host, Err: err,
				Advice: "see that ssh connects to this machine without a question, and that the user there may use Docker",
			}
		}
		opts = []client.Opt{client.WithHost("unix://" + ssh.socket()), client.WithVersionFromEnv(), client.WithAPIVersionNegotiation()}
	} else if os.Getenv(client.EnvOverrideHost) == "" {
		opts = append(opts, client.WithHost(host))
	}
	api, err := client.NewClientWithOpts(opts...)
	if err != nil {
		return nil, unreachableError(host, err)
	}
	e := &Engine{api: &ownClient{Client: api}, host: host, ssh: ssh, log: log, Images: policy}
	if _, err := api.Ping(ctx); err != nil {
		return nil, errors.Join(unreachableError(host, err), e.Close())
	}
	api.NegotiateAPIVersion(ctx)
	v, err := api.ServerVersion(ctx)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("ask the engine at %s for its version: %w", host, err), e.Close())
	}
	e.podman = slices.ContainsFunc(v.Components, func(c types.ComponentVersion) bool { return c.Name == "Podman Engine" })
	e.access = e.findNodeAccess(ctx)
	return e, nil
}

// isRootless returns true if the engine says that it runs without root.
func (e *Engine) isRootless(ctx context.Context) bool {
	info, err := e.api.Info(ctx)
	return err == nil && slices.Contains(info.SecurityOptions, "name=rootless")
}

// mountFolder mounts a folder of the engine's host in a container. The
// container also sees everything that is mounted below this folder, now or
// later.
func (e *Engine) mountFolder(to *container.HostConfig, source, target string, propagation mount.Propagation) {
	if e.podman { // Podman only includes the mounts below the folder if the mount has this form
		to.Binds = append(to.Binds, source+":"+target+":"+string(propagation))
		return
	}
	to.Mounts = append(to.Mounts, mount.Mount{
		Type: mount.TypeBind, Source: source, Target: target, // in this form, the engine returns an error if the source is missing
		BindOptions: &mount.BindOptions{Propagation: propagation},
	})
}

// Close closes the connection. Containers keep running.
func (e *Engine) Close() error {
	err := e.api.Close()
	if e.ssh != nil {
		err = errors.Join(err, e.ssh.close())
	}
	return err
}

// Host returns the address of the engine.
func (e *Engine) Host() string { return e.host }

func unreachableError(host string, err error) error {
	return &Error{
		Doing: "reach the Docker engine at " + host,
		Err:   err,
		Advice: "start Docker and see that this user may use it (`docker version` must answer), or set DOCKER_HOST. " +
			"`capstan run sim` needs no Docker.",
	}
}

// isRemote returns true if the engine is on another machine, where ports
// published on its loopback interface cannot be reached.
func (e *Engine) isRemote() bool {
	u, err := url.Parse(e.Host())
	if err != nil || u.Scheme == "unix" || u.Scheme == "npipe" {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() != "localhost" && (ip == nil || !ip.IsLoopback())
}

// findHost returns the address of the engine that the docker command would use.
func findHost() string {
	if h := os.Getenv(client.EnvOverrideHost); h != "" {
		return h
	}
	home, _ := os.UserHomeDir()
	if h := contextHost(); h != "" {
		return h
	}
	sockets := []string{
		"/var/run/docker.sock",
		filepath.Join(os.Getenv("XDG_RUNTIME_DIR"), "docker.sock"),
		filepath.Join(home, ".docker", "run", "docker.sock"),
		filepath.Join(os.Getenv("XDG_RUNTIME_DIR"), "podman", "podman.sock"),
		"/run/podman/podman.sock",
	}
	for _, s := range sockets {
		if conn, err := net.Dial("unix", s); err == nil { // this user may connect to the socket
			conn.Close()
			return "unix://" + s
		}
	}
	return client.DefaultDockerHost
}

// contextHost returns the engine's address from the current Docker context, or
// an empty string. Docker Desktop and similar products announce their address
// this way.
func contextHost() string {
	dir := configDir()
	name := os.Getenv("DOCKER_CONTEXT")
	if name == "" {
		var config struct{ CurrentContext string }
		readJSON(filepath.Join(dir, "config.json"), &config)
		name = config.CurrentContext
	}
	if name == "" || name == "default" {
		return ""
	}
	sum := sha256.Sum256([]byte(name))
	var meta struct {
		Endpoints map[string]struct{ Host string }
	}
	readJSON(filepath.Join(dir, "contexts", "meta", hex.EncodeToString(sum[:]), "meta.json"), &meta)
	return meta.Endpoints["docker"].Host
}

// readJSON reads a file into v. If the file cannot be read, v stays unchanged.
// If the Docker configuration is broken, the error appears later, when the
// engine does not answer.
func readJSON(path string, v any) {
	if b, err := os.ReadFile(path); err == nil {
		_ = json.Unmarshal(b, v)
	}
}
