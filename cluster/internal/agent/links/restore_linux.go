package links

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// programTimeout is the time limit for a program of iptables.
const programTimeout = 5 * time.Second

// restoreProgram is a running iptables-restore that waits for rules or for
// their COMMIT. If this process dies, iptables-restore ends and changes
// nothing.
type restoreProgram struct {
	cmd  *exec.Cmd
	in   *os.File
	out  bytes.Buffer
	done func() // called after the commit
}

// startRestore starts iptables-restore in the variant kind, "nft" or "legacy".
func startRestore(f family, kind string) (*restoreProgram, error) {
	return startProgram(f.base+"-"+kind+"-restore", "-w", "5", "--noflush")
}

// startProgram starts a program that reads its standard input.
func startProgram(name string, args ...string) (*restoreProgram, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make a pipe: %w", err)
	}
	defer r.Close()
	p := &restoreProgram{cmd: exec.Command(name, args...), in: w}
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = r, &p.out, &p.out
	// Use separate lock files, so that IPv4 and IPv6 do not wait for each
	// other.
	p.cmd.Env = append(os.Environ(), "XTABLES_LOCKFILE=/run/xtables-"+name+".lock")
	if err := p.cmd.Start(); err != nil {
		w.Close()
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return p, nil
}

// writeRules writes rules to the program, and returns when it has read all of
// them.
func (p *restoreProgram) writeRules(text string) error {
	if _, err := p.in.WriteString(text); err != nil {
		return p.programError(err)
	}
	for start := time.Now(); ; {
		n, err := unix.IoctlGetInt(int(p.in.Fd()), unix.TIOCINQ)
		if err != nil || n == 0 {
			return err
		}
		if time.Since(start) > programTimeout {
			return p.programError(errors.New("it does not read its rules"))
		}
		time.Sleep(100 * time.Microsecond)
	}
}

// commit writes the last line, which activates the rules.
func (p *restoreProgram) commit(last string) error {
	_, err := p.in.WriteString(last)
	err = errors.Join(err, p.in.Close())
	kill := time.AfterFunc(2*programTimeout, func() { _ = p.cmd.Process.Kill() })
	defer kill.Stop()
	if err := errors.Join(err, p.cmd.Wait()); err != nil {
		return p.programError(err)
	}
	return nil
}

// abort ends the program without a change.
func (p *restoreProgram) abort() {
	_ = p.cmd.Process.Kill()
	p.in.Close()
	_ = p.cmd.Wait() // the error only says that the program was killed
}

func (p *restoreProgram) programError(err error) error {
	return fmt.Errorf("%s: %w: %s", p.cmd.Args[0], err, strings.Join(strings.Fields(p.out.String()), " "))
}

// tcBatch is a running tc that waits for its commands. If there are no
// commands, the tcBatch is nil.
type tcBatch struct {
	p    *restoreProgram
	text string
}

func loadBatch(commands []string) (*tcBatch, error) {
	if len(commands) == 0 {
		return nil, nil
	}
	p, err := startProgram("tc", "-batch", "-")
	return &tcBatch{p, strings.Join(commands, "\n") + "\n"}, err
}

func (b *tcBatch) commit() error {
	if b == nil {
		return nil
	}
	return b.p.commit(b.text)
}

func (b *tcBatch) abort() {
	if b != nil {
		b.p.abort()
	}
}

func runCommand(cmd ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*programTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, cmd[0], cmd[1:]...).CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return text, fmt.Errorf("%s: %w: %s", strings.Join(cmd, " "), err, text)
	}
	return text, nil
}
