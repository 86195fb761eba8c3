// Package kubernetes runs faults on pods: on those of the user, see Client.Attach,
// and on nodes that it starts itself, see Client.Start. The package needs only the
// API server and rights in one namespace. It is the only package that imports the
// client library.
//
// Each pod gets an agent for its links. The clients run in pods of their own, unless
// capstan itself runs in the cluster. The first of them also relays the connections of
// this process. It belongs to a Job, which owns all nodes that capstan creates. When
// capstan dies, the input of all agents ends. They heal their links, the Jobs end, and
// Kubernetes removes them with all that they own.
package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/version"
	_ "k8s.io/client-go/plugin/pkg/client/auth/oidc" // as in kubectl
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/klog/v2"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/agent"
)

const (
	// DefaultAgentImage is the name that `capstan images agent` gives to the image
	// of the agents.
	DefaultAgentImage = "capstan-agent:latest"
	// agentImageVariable replaces the default.
	agentImageVariable = "CAPSTAN_AGENT_IMAGE"

	connectTimeout = 15 * time.Second
	closeTimeout   = time.Minute
)

// Client is a connection to one namespace of a cluster.
type Client struct {
	// Kubernetes has no empty fields.
	cluster.Kubernetes
	// Host is the address of the API server, and Version its release.
	Host, Version string

	inCluster bool // true if this process runs in a pod of this cluster, and makes all calls itself
	options   podOptions
	config    *rest.Config
	api       *rest.RESTClient
	log       *slog.Logger
}

// Connect connects to the cluster that kubectl would use, or to the one in which
// this process runs. log may be nil.
func Connect(ctx context.Context, where cluster.Kubernetes, log *slog.Logger) (*Client, error) {
	options, err := readPodOptions()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", podOptionsVariable, err)
	}
	c := &Client{Kubernetes: where, options: options, log: cmp.Or(log, slog.New(slog.DiscardHandler))}
	c.AgentImage = cmp.Or(c.AgentImage, os.Getenv(agentImageVariable), DefaultAgentImage)
	c.ClientsFrom = max(c.ClientsFrom, 1)
	if err := c.loadConfig(); err != nil {
		return nil, &cluster.Error{Doing: "read the configuration of kubectl", Err: err, Advice: "set KUBECONFIG, or choose a context with --context"}
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var v version.Info
	if err := send(ctx, c.api.Get().AbsPath("/version"), nil, &v); err != nil {
		return nil, &cluster.Error{Doing: "reach Kubernetes at " + c.Host, Err: err, Advice: "`kubectl version` must answer; --context chooses another cluster"}
	}
	c.Version = v.GitVersion
	return c, nil
}

func (c *Client) loadConfig() error {
	overrides := &clientcmd.ConfigOverrides{CurrentContext: c.Context}
	overrides.Context.Namespace = c.Namespace
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(), overrides)
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return errors.New("there is none")
	}
	if err != nil {
		return err
	}
	c.Namespace, _, err = loader.Namespace()
	if err != nil {
		return err
	}
	raw, err := loader.RawConfig()
	if err != nil {
		return err
	}
	// The scheme only has to decode errors. The typed clients of the library would
	// add the types of all APIs to the program.
	scheme := runtime.NewScheme()
	meta.AddToGroupVersion(scheme, core.SchemeGroupVersion)
	config.GroupVersion, config.NegotiatedSerializer = &core.SchemeGroupVersion, serializer.NewCodecFactory(scheme).WithoutConversion()
	config.QPS, config.UserAgent, config.WarningHandler = -1, "capstan", rest.NoWarnings{}
	c.inCluster = c.Context+raw.CurrentContext == "" && os.Getenv("KUBERNETES_SERVICE_HOST") != "" && c.ClientsFrom == 1
	c.config, c.Host, c.Context = config, config.Host, cmp.Or(c.Context, raw.CurrentContext, "in-cluster")
	c.api, err = rest.RESTClientFor(config)
	return err
}

// pods directs a request to the pods of the namespace, or to a path
// below them.
func (c *Client) pods(r *rest.Request, path ...string) *rest.Request {
	return r.AbsPath("/api/v1/namespaces", c.Namespace, "pods").Suffix(path...)
}

func (c *Client) jobs(r *rest.Request, path ...string) *rest.Request {
	return r.AbsPath("/apis/batch/v1/namespaces", c.Namespace, "jobs").Suffix(path...)
}

// quiet keeps the library from printing errors that it also returns.
func quiet(ctx context.Context) context.Context { return klog.NewContext(ctx, klog.Logger{}) }

// send sends a request with a body, and decodes the answer into `result`. Both may
// be nil.
func send(ctx context.Context, r *rest.Request, body, result any) error {
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		r = r.Body(text)
	}
	answer := r.Do(quiet(ctx))
	if err := answer.Error(); err != nil || result == nil {
		return err
	}
	text, _ := answer.Raw() // there was no error
	return json.Unmarshal(text, result)
}

// stream is a connection to a process in a container.
type stream struct {
	// net.Conn writes to the standard input of the process.
	net.Conn
	// output is the standard output of the process. It ends with the error of the
	// stream, which quotes the standard error of the process.
	output *io.PipeReader
	abort  func()
	ended  <-chan struct{}
}

func (s *stream) Read(p []byte) (int, error) { return s.output.Read(p) }

// openStream attaches to a container, or runs a command in it.
func (c *Client) openStream(ctx context.Context, pod, container string, command ...string) (*stream, error) {
	verb := "attach"
	if len(command) > 0 {
		verb = "exec"
	}
	r := c.pods(c.api.Post(), pod, verb).Param("container", container).Param("stdin", "true").Param("stdout", "true").Param("stderr", "true")
	for _, word := range command {
		r = r.Param("command", word)
	}
	// The API server passes SPDY on unchanged, but some proxies only know WebSockets.
	spdy, err1 := remotecommand.NewSPDYExecutor(c.config, http.MethodPost, r.URL())
	websocket, err2 := remotecommand.NewWebSocketExecutor(c.config, http.MethodGet, r.URL().String())
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	opened := make(chan struct{})
	executor, err := remotecommand.NewFallbackExecutor(spdy, websocket, func(err error) bool {
		select {
		case <-opened:
			return false
		default:
			return !errors.Is(err, context.Canceled)
		}
	})
	if err != nil {
		return nil, err
	}
	ours, input := net.Pipe()
	output, stdout := io.Pipe()
	running, abort := context.WithCancel(quiet(context.Background()))
	ended := make(chan error, 1)
	go func() {
		var stderr agent.Tail
		err := executor.StreamWithContext(running, remotecommand.StreamOptions{
			Stdin: firstRead{input, sync.OnceFunc(func() { close(opened) })}, Stdout: stdout, Stderr: &stderr,
		})
		err = fmt.Errorf("%w%s", cmp.Or(err, io.EOF), stderr.Quote())
		stdout.CloseWithError(err)
		input.Close()
		abort()
		ended <- err
	}()
	select {
	case <-opened:
		return &stream{ours, output, abort, running.Done()}, nil
	case err = <-ended:
	case <-ctx.Done():
		abort()
		err = context.Cause(ctx)
	}
	return nil, fmt.Errorf("%s to container %s of pod %s: %w", verb, container, pod, err)
}

// firstRead reports that the library has connected, and reads the input.
type firstRead struct {
	io.Reader
	report func()
}

func (r firstRead) Read(p []byte) (int, error) {
	r.report()
	return r.Reader.Read(p)
}
