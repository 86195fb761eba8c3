// Package packaged builds the image of a server from a package, for machines
// without an image registry. Each function takes the official image, and returns
// it with a way to build it.
package packaged

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"runtime"
	"strings"
	"testing/fstest"

	"github.com/capstan-dev/capstan/cluster"
)

const conda = `FROM debian:bookworm-slim AS packages
COPY micromamba roots.pem /
ARG VERSION
RUN /micromamba create -q -y -p /opt/conda --ssl-verify /roots.pem --override-channels -c conda-forge "%s=$VERSION" \
 && rm -rf /opt/conda/include

FROM debian:bookworm-slim
COPY --from=packages /opt/conda /opt/conda
ENV PATH=/opt/conda/bin:$PATH LANG=C.UTF-8
`

// Conda installs a package of conda-forge in /opt/conda. The lines in `more` end the
// Dockerfile. The build runs the program micromamba of this machine. Without this
// program, Conda returns the official image unchanged.
func Conda(image cluster.Image, name, version string, more ...string) cluster.Image {
	files, ok := addMicromamba(dockerfile(fmt.Sprintf(conda, name) + strings.Join(more, "\n")))
	if ok {
		image.Name, image.Version, image.Roots, image.Files = "capstan-conda-"+name, version, true, files
	}
	return image
}

func addMicromamba(files fstest.MapFS) (all withMicromamba, ok bool) {
	program, err := exec.LookPath("micromamba")
	files["micromamba"] = &fstest.MapFile{}
	return withMicromamba{files, program}, err == nil && runtime.GOOS == "linux"
}

// withMicromamba reads the large program only when a build needs it.
type withMicromamba struct {
	fstest.MapFS
	program string
}

func (f withMicromamba) ReadFile(name string) ([]byte, error) {
	if name == "micromamba" {
		return os.ReadFile(f.program)
	}
	return f.MapFS.ReadFile(name)
}

// Java's packages fail without the folder for manuals, which the slim image lacks.
const debian = `FROM debian:bookworm-slim
ENV LANG=C.UTF-8
RUN mkdir -p /usr/share/man/man1 \
 && printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends %s \
 && rm -rf /var/lib/apt/lists/*
`

// Debian installs packages of Debian 12. The first one names the image.
func Debian(image cluster.Image, names ...string) cluster.Image {
	image.Name, image.Files = "capstan-debian-"+strings.ReplaceAll(names[0], "+", "x"), dockerfile(fmt.Sprintf(debian, strings.Join(names, " ")))
	return image
}

// Debian's Go is too old for most servers. It downloads a newer Go, which is a module, too.
// `go install` refuses modules that have replace directives.
const goModule = `FROM debian:bookworm-slim AS build
ARG GO=go1.26.8
RUN apt-get update \
 && apt-get install -y --no-install-recommends golang-go ca-certificates
COPY roots.pem /roots.pem
ENV SSL_CERT_FILE=/roots.pem GOFLAGS=-mod=mod CGO_ENABLED=0
WORKDIR /build
RUN printf 'module build\n' >go.mod \
 && tools=golang.org/toolchain@v0.0.1-$GO.linux-$(dpkg --print-architecture) \
 && go mod download "$tools" \
 && ln -s "$(go env GOMODCACHE)/$tools" /go \
 && chmod -R u+wx /go/bin /go/pkg/tool
ENV GOROOT=/go PATH=/go/bin:$PATH GOTOOLCHAIN=local
RUN go mod edit -go=${GO#go} && go build -trimpath net/http/pprof

ARG VERSION
RUN %s

FROM debian:bookworm-slim
COPY --from=build /out/ /usr/local/bin/
`

var majorVersion = regexp.MustCompile(`/v\d+$`)

// Go compiles a main package into /usr/local/bin.
func Go(image cluster.Image, main, version string) cluster.Image {
	image.Name, image.Module = "capstan-go-"+strings.ToLower(path.Base(majorVersion.ReplaceAllString(main, ""))), main
	return WithGo(image, version, fmt.Sprintf("go get %[1]s@$VERSION && go build -trimpath -ldflags='-s -w' -o /out/ %[1]s", main))
}

// WithGo runs a shell command that has Go, and writes programs to /out. They end up in
// /usr/local/bin. The lines in `more` end the Dockerfile.
func WithGo(image cluster.Image, version, command string, more ...string) cluster.Image {
	image.Version, image.Roots, image.Files = version, true, dockerfile(fmt.Sprintf(goModule, command)+strings.Join(more, "\n"))
	return image
}

func dockerfile(text string) fstest.MapFS {
	return fstest.MapFS{"Dockerfile": {Data: []byte(text)}}
}
