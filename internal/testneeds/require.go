// Package testneeds limits a plain `go test ./...` to tests that run on any
// machine, and to a few minutes. If a test needs more than Go, for example a
// container engine, the test names what it needs. The test runs only if the
// environment variable CAPSTAN_REQUIRE contains the name. This variable is a
// comma-separated list. If the variable contains the name but the machine does
// not have the thing, the test fails.
//
// Tests with random cases try more of them if an environment variable says so.
// The comment of each test names its variable. CAPSTAN_HISTORIES belongs to all
// deciders in the folder checker. A million histories take hours:
//
//	CAPSTAN_HISTORIES=1000000 go test -timeout 10h ./checker/...
package testneeds

import (
	"hash/crc32"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// These are the things that a test can need.
const (
	// Docker stands for a container engine with real clusters. A test must also
	// name Docker if it changes the machine in other ways, for example by
	// mounts and servers, or if it needs python3 or node for client programs.
	Docker = "docker"
	// Kubernetes is the cluster of .ci/kubernetes, and an engine that builds its images.
	Kubernetes = "kubernetes"
	// Chromium is the browser.
	Chromium = "chromium"
	// Long is the time for simulations that take many seconds.
	Long = "long"
	// Night is the time for trials on real clusters that take minutes each.
	Night = "night"
)

// Asked skips the test unless CAPSTAN_REQUIRE names what the test
// needs. The parameter `thing` is one of the constants above.
func Asked(t testing.TB, thing string) {
	t.Helper()
	for _, name := range asked() {
		if known := []string{Docker, Kubernetes, Chromium, Long, Night}; !slices.Contains(known, name) {
			t.Fatalf("CAPSTAN_REQUIRE names %q, want some of %s", name, strings.Join(known, ", "))
		}
	}
	if !slices.Contains(asked(), thing) {
		t.Skipf("runs only with CAPSTAN_REQUIRE=%s", thing)
	}
}

// Sample is for tables of slow tests. Without Long, it lets about one of n subtests
// run, always the same ones.
func Sample(t testing.TB, n uint32) {
	t.Helper()
	if crc32.ChecksumIEEE([]byte(t.Name()))%n != 0 {
		Asked(t, Long)
	}
}

// Size returns how many cases a test tries: `few`, or `many` with Long.
func Size(few, many int) int {
	if slices.Contains(asked(), Long) {
		return many
	}
	return few
}

// Count returns how many cases a random test tries. This is the number in the
// environment variable, or the parameter `everyday` if the variable is not set.
func Count(t testing.TB, variable string, everyday int) int {
	t.Helper()
	s := os.Getenv(variable)
	if s == "" {
		return everyday
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 {
		t.Fatalf("%s=%q is not a number of tries", variable, s)
	}
	return n
}

func asked() []string {
	return strings.FieldsFunc(os.Getenv("CAPSTAN_REQUIRE"), func(r rune) bool { return r == ',' || r == ' ' })
}
