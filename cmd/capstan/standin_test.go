package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"gopkg.in/yaml.v3"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/targets/targettest"
)

// imageFacts is what we know of an official image, from a file in testdata/official.
type imageFacts struct {
	name                string
	Image, Source, Read string
	// Release is the series of the server, if the tag is shorter. OtherRelease says why capstan cannot build it.
	Release      string
	OtherRelease string `yaml:"other-release"`
	// NoPackage is true if the server is in no package, so that there is no stand-in. docs/targets.md names these.
	NoPackage bool `yaml:"no-package"`
	// User runs the first process, or else root does. Account owns the volumes.
	User, Account string
	Env           map[string]string
	// Path has the unusual folders in PATH.
	Path, Workdir string
	Volumes       []string
	// Files says where capstan's own image has each of these paths, or "same".
	Files      map[string]string
	Entrypoint []string
	// The entrypoint changes to Account for the programs that match StepsDownFor. If it Supervises, it stays their parent.
	StepsDownFor string `yaml:"steps-down-for"`
	Supervises   bool
	NoShell      bool `yaml:"no-shell"`
	// Prepare is a command that removes further differences from capstan's own image.
	Prepare string
	// Runs has the targets that use the image, with flags.
	Runs []string
}

func readImageFacts(t *testing.T) (all []imageFacts) {
	files, _ := filepath.Glob("testdata/official/*.yaml")
	for _, file := range files {
		text, err := os.ReadFile(file)
		targettest.Must(t, err)
		f := imageFacts{name: strings.TrimSuffix(filepath.Base(file), ".yaml")}
		d := yaml.NewDecoder(bytes.NewReader(text))
		d.KnownFields(true)
		if err := d.Decode(&f); err != nil || f.Source == "" || f.Read == "" {
			t.Fatalf("%s: %v, want facts with the fields source and read", file, err)
		}
		all = append(all, f)
	}
	return all
}

// standIn gives the image that capstan builds the shape of the official one.
func (f imageFacts) standIn(built cluster.Image) cluster.Image {
	built.Ref, built.Variable = "", ""
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("ARG BASE\nFROM ${BASE} AS built")
	if f.NoShell {
		line("FROM scratch")
		for _, file := range slices.Sorted(maps.Keys(f.Files)) {
			line("COPY --from=built %s %s", f.Files[file], file)
		}
	} else {
		line("COPY prepare entrypoint /tmp/\nRUN sh -e /tmp/prepare")
	}
	env := "PATH=" + strings.TrimPrefix(f.Path+":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", ":")
	for _, name := range slices.Sorted(maps.Keys(f.Env)) {
		env += fmt.Sprintf(" %s=%q", name, f.Env[name])
	}
	entrypoint, _ := json.Marshal(f.Entrypoint)
	line("ENV %s\nWORKDIR %s\nENTRYPOINT %s", env, cmp.Or(f.Workdir, "/"), entrypoint)
	if len(f.Volumes) > 0 {
		line("VOLUME %s", strings.Join(f.Volumes, " "))
	}
	if f.User != "" {
		line("USER %s", f.User)
	}
	return cluster.Image{Name: "capstan-test-like-" + f.name, Base: &built, Files: fstest.MapFS{
		"Dockerfile": {Data: []byte(b.String())}, "prepare": {Data: []byte(f.preparation())}, "entrypoint": {Data: []byte(f.entrypoint())},
	}}
}

func (f imageFacts) preparation() string {
	script := fmt.Sprintf("(%s)\nid %s || useradd --system %[2]s\n", cmp.Or(f.Prepare, "true"), f.Account)
	for _, file := range slices.Sorted(maps.Keys(f.Files)) {
		if f.Files[file] != "same" {
			script += fmt.Sprintf("mkdir -p %s\nln -s %s %s\n", path.Dir(file), f.Files[file], file)
		}
		script += fmt.Sprintf("ls -Ld %s\n", file)
	}
	for _, volume := range f.Volumes {
		script += fmt.Sprintf("install -d -o %s -g %[1]s %s\n", f.Account, volume)
	}
	return script + fmt.Sprintf("cd /usr/local/bin\ncommand -v %s || cp /tmp/entrypoint %[1]s\n", f.Entrypoint[0])
}

func (f imageFacts) entrypoint() string {
	script := fmt.Sprintf("#!/bin/sh\nshift %d\n", len(f.Entrypoint)-1)
	if f.StepsDownFor != "" {
		script += fmt.Sprintf(`case $(id -u):$1 in 0:%s) chown -R %s %s; set -- setpriv --reuid=%[2]s --regid=%[2]s --init-groups "$@" ;; esac`,
			f.StepsDownFor, f.Account, strings.Join(f.Volumes, " ")) + "\n"
	}
	if f.Supervises {
		return script + `exec perl -e 'exit(system(@ARGV) >> 8)' "$@"` + "\n"
	}
	return script + `exec "$@"` + "\n"
}
