package pod

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// otherProcesses returns the other processes of this PID namespace in ascending
// order.
func otherProcesses() (pids []int) {
	folders, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, f := range folders {
		if pid, err := strconv.Atoi(filepath.Base(f)); err == nil && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	return pids
}

// stateOf returns the letter with which the kernel describes a process, or X if
// the process has ended.
func stateOf(pid int) byte {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if i := bytes.LastIndex(stat, []byte(") ")); err == nil && i >= 0 && i+2 < len(stat) {
		return stat[i+2]
	}
	return 'X'
}

// terminate sends SIGTERM to the first process of a container. This is not
// process 1 if the containers of the pod share their processes.
func terminate(container string) error {
	if container == "" {
		return errors.New(ContainerVariable + " is not set")
	}
	for _, pid := range otherProcesses() {
		if groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)); err == nil && strings.Contains(string(groups), container) {
			return syscall.Kill(pid, syscall.SIGTERM)
		}
	}
	return fmt.Errorf("no process of container %s is visible", container)
}

// lookUpUser finds a user in /etc/passwd. The package os/user might load libraries
// of the image, which do not fit this program.
func lookUpUser(user string) (_ *syscall.Credential, home string, err error) {
	passwd, _ := os.ReadFile("/etc/passwd") // a number needs no entry
	uid, gid, home := user, "0", "/"
	for line := range strings.Lines(string(passwd)) {
		if f := strings.Split(line, ":"); len(f) >= 6 && (f[0] == user || f[2] == user) {
			uid, gid, home = f[2], f[3], f[5]
			break
		}
	}
	u, err1 := strconv.ParseUint(uid, 10, 32)
	g, err2 := strconv.ParseUint(gid, 10, 32)
	if err1 != nil || err2 != nil {
		return nil, "", fmt.Errorf("the image has no user %s", user)
	}
	return &syscall.Credential{Uid: uint32(u), Gid: uint32(g)}, home, nil
}
