//go:build linux && amd64

package machine

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// node is the file of a network namespace, and the address in it.
type node struct{ network, ip string }

func (n node) listen(t *testing.T) (c *net.UDPConn) {
	const setns = 308
	f, err := os.Open(n.network)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // for good, so that nothing else runs in that namespace
		if _, _, errno := syscall.RawSyscall(setns, f.Fd(), syscall.CLONE_NEWNET, 0); errno != 0 {
			done <- errno
			return
		}
		c, err = net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(n.ip)})
		done <- err
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return c
}

// traffic is what became of some packets, which were sent at about 8 Mbit/s.
type traffic struct {
	arrived, doubled, overtaken int
	fastest, slowest            time.Duration
}

const packets, packetSize = 60, 1000

func (n node) sendTo(t *testing.T, peer node) (got traffic) {
	from, to, began := n.listen(t), peer.listen(t), time.Now()
	defer from.Close()
	defer to.Close()
	go func() {
		packet := make([]byte, packetSize)
		for range packets {
			binary.BigEndian.PutUint64(packet, uint64(time.Since(began)))
			_, _ = from.WriteTo(packet, to.LocalAddr()) // an error is a loss
			time.Sleep(time.Millisecond)
		}
	}()
	seen, packet := []time.Duration{0}, make([]byte, packetSize)
	for got.fastest = time.Hour; ; {
		_ = to.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
		if _, err := to.Read(packet); err != nil {
			return got
		}
		sent := time.Duration(binary.BigEndian.Uint64(packet))
		if slices.Contains(seen, sent) {
			got.doubled++
			continue
		}
		if sent < slices.Max(seen) {
			got.overtaken++
		}
		took := time.Since(began) - sent
		seen, got.arrived, got.fastest, got.slowest = append(seen, sent), got.arrived+1, min(got.fastest, took), max(got.slowest, took)
	}
}

// ask returns the words of Redis's answer, or none.
func (n node) ask(command string, within time.Duration) []string {
	c, err := net.DialTimeout("tcp", n.ip+":6379", within)
	if err != nil {
		return nil
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(within))
	fmt.Fprintf(c, "%s\r\n", command)
	answer := make([]byte, 200)
	size, _ := c.Read(answer)
	return strings.Fields(string(answer[:size]))
}

// server returns the folder in /proc of the node's Redis, or an empty text.
func (n node) server() string {
	network, _ := os.Readlink(n.network)
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, p := range all {
		if its, _ := os.Readlink(p + "/ns/net"); its == network && read(p+"/comm") == "redis-server" {
			return p
		}
	}
	return ""
}

func read(file string) string {
	text, _ := os.ReadFile(file)
	return strings.TrimSpace(string(text))
}

func (n node) clockOffset() time.Duration {
	answer := append(n.ask("TIME", time.Second), "", "", "")
	return time.Until(time.Unix(int64(number(answer[2])), 0))
}

// cpuShare lets the server compute for a while, and returns the share of that time in which it ran.
func (n node) cpuShare() float64 {
	stat := n.server() + "/schedstat"
	ran := func() int { return number(strings.Split(read(stat), " ")[0]) }
	before, began := ran(), time.Now()
	n.ask(`EVAL "for i = 1, 1000000 do end" 0`, 5*time.Second)
	return float64(ran()-before) / float64(time.Since(began))
}

// memoryLimit returns the lowest limit above the server.
func (n node) memoryLimit() int {
	limit := 1 << 62
	for group := strings.TrimPrefix(read(n.server()+"/cgroup"), "0::"); len(group) > 1; group = filepath.Dir(group) {
		if its := number(read("/sys/fs/cgroup" + group + "/memory.max")); its > 0 {
			limit = min(limit, its)
		}
	}
	return limit
}

func (n node) data() string { return n.server() + "/root/data" }

func (n node) write() (time.Duration, error) {
	file, began := n.data()+"/probe", time.Now()
	defer os.Remove(file)
	err := os.WriteFile(file, make([]byte, 8192), 0o644)
	return time.Since(began), err
}
