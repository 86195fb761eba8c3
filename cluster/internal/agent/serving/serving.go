// Package serving finds the processes that answer a node's clients, in the /proc of Linux.
// The first process of a container may be only a supervisor.
package serving

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"
)

// Listeners returns those processes of one container that listen at a TCP port, in the given order.
// The port 0 stands for every port.
func Listeners(pids []int, port int) []int {
	sockets := map[string]bool{}
	for _, pid := range pids {
		if addSockets(sockets, fmt.Sprintf("/proc/%d/net/tcp", pid), port) { // otherwise the process has ended
			addSockets(sockets, fmt.Sprintf("/proc/%d/net/tcp6", pid), port)
			break
		}
	}
	if len(sockets) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(pids), func(pid int) bool { return !hasAny(pid, sockets) })
}

// addSockets adds the listening sockets of a table, by the names that they have in /proc/PID/fd.
func addSockets(sockets map[string]bool, table string, port int) (isRead bool) {
	const local, state, inode, listening = 1, 3, 9, "0A"
	f, err := os.Open(table)
	if err != nil {
		return false
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Scan() // the header
	for lines.Scan() {
		row := strings.Fields(lines.Text())
		if len(row) <= inode || row[state] != listening { // the kernel lists these first
			break
		}
		if port == 0 || strings.HasSuffix(row[local], fmt.Sprintf(":%04X", port)) {
			sockets["socket:["+row[inode]+"]"] = true
		}
	}
	return true
}

func hasAny(pid int, files map[string]bool) bool {
	dir := fmt.Sprintf("/proc/%d/fd/", pid)
	open, _ := os.ReadDir(dir) // a process that has ended has none
	return slices.ContainsFunc(open, func(fd os.DirEntry) bool {
		name, _ := os.Readlink(dir + fd.Name())
		return files[name]
	})
}

// WithDescendants returns the given processes and their descendants, parents first.
// The descendants matter because a server may fork for each connection.
func WithDescendants(some, all []int) []int {
	children := map[int][]int{}
	for _, pid := range all {
		if !slices.Contains(some, pid) {
			parent := parentOf(pid)
			children[parent] = append(children[parent], pid)
		}
	}
	family := slices.Clone(some)
	for i := 0; i < len(family); i++ {
		family = append(family, children[family[i]]...)
	}
	return family
}

// parentOf returns 0 for a process that has ended.
func parentOf(pid int) (parent int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	_, _ = fmt.Sscan(rest, &parent)
	return parent
}
