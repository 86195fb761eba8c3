package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/capstan-dev/capstan/internal/agent"
)

// tunnel is an SSH connection to the machine of an engine. It leads to the
// engine's socket, and to the ports of the nodes.
type tunnel struct {
	dir    string // contains the sockets of the engine and of the ssh command
	target []string
	input  io.Closer // ssh ends when its input ends, even if this process was killed
	ended  <-chan error
	stderr agent.Tail

	mu    sync.Mutex
	local map[string]string // for each address on the engine's machine, the address on this machine
}

// openTunnel connects to an engine like ssh://USER@HOST:PORT/SOCKET. The user,
// the port and the path of the socket may be missing.
func openTunnel(ctx context.Context, host string) (*tunnel, error) {
	u, err := url.Parse(host)
	if err != nil {
		return nil, err
	}
	socket := u.Path
	if strings.Trim(socket, "/") == "" {
		socket = "/var/run/docker.sock"
	}
	t := &tunnel{target: []string{"--", u.Hostname()}, local: map[string]string{}}
	if u.Port() != "" {
		t.target = append([]string{"-p", u.Port()}, t.target...)
	}
	if u.User != nil {
		t.target = append([]string{"-l", u.User.Username()}, t.target...)
	}
	t.dir, err = os.MkdirTemp("", "capstan-ssh-")
	if err != nil {
		return nil, err
	}
	// The shell removes the folder after the end of ssh, even if this process
	// was killed. Ctrl-C must not end ssh before capstan has cleaned up.
	args := []string{"-c", `trap "" INT QUIT HUP; "$@"; code=$?; rm -rf "$0"; exit $code`, t.dir, "ssh", "-T", "-M", "-S", t.control(),
		"-o", "BatchMode=yes", "-o", "ConnectTimeout=" + strconv.Itoa(int(connectTimeout.Seconds())), "-o", "ControlPersist=no",
		"-o", "ExitOnForwardFailure=yes", "-L", t.socket() + ":" + socket}
	cmd := exec.Command("sh", append(append(args, t.target...), "cat")...)
	cmd.Stderr = &t.stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t.input = in
	ended := make(chan error, 1)
	t.ended = ended
	ready := make(chan error, 1)
	go func() {
		_, err := io.WriteString(in, "ready\n")
		if err == nil {
			_, err = bufio.NewReader(out).ReadString('\n') // `cat` repeats the line
		}
		ready <- err
		_, _ = io.Copy(io.Discard, out)
		ended <- cmd.Wait()
	}()
	select {
	case err = <-ready:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("connect over ssh: %w%s", err, t.stderr.Quote()), t.close())
	}
	return t, nil
}

func (t *tunnel) control() string { return filepath.Join(t.dir, "control") }
func (t *tunnel) socket() string  { return filepath.Join(t.dir, "docker.sock") }

// forward returns an address on this machine that leads to an address on the
// engine's machine.
func (t *tunnel) forward(remote string) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a, ok := t.local[remote]; ok {
		return a, nil
	}
	var err error
	for range portTrials { // another process may take the port
		ports, perr := freePorts(1)
		if perr != nil {
			return "", perr
		}
		local := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))
		args := append([]string{"-S", t.control(), "-O", "forward", "-L", local + ":" + remote}, t.target...)
		out, ferr := exec.Command("ssh", args...).CombinedOutput()
		if ferr == nil {
			t.local[remote] = local
			return local, nil
		}
		err = fmt.Errorf("forward %s over ssh: %w: %s", remote, ferr, strings.TrimSpace(string(out)))
	}
	return "", err
}

// close ends the connection and waits for the end of ssh.
func (t *tunnel) close() error {
	err := t.input.Close()
	_ = exec.Command("ssh", append([]string{"-S", t.control(), "-O", "exit"}, t.target...)...).Run() // it may have ended already
	<-t.ended
	if errors.Is(err, os.ErrClosed) {
		return nil
	}
	return err
}
