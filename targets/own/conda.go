package own

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"testing/fstest"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// condaPackage is a package of conda-forge with the server.
type condaPackage struct{ name, version string }

var condaForm = regexp.MustCompile(`^([a-z0-9][a-z0-9_-]*)=(\d[\w.]*)$`)

func (r *reader) condaPackage(f yamlnode.Field) condaPackage {
	m := condaForm.FindStringSubmatch(f.Node.Value)
	if m == nil {
		r.Errorf(f, "want a package of conda-forge with its version, like mongodb=8.0, got %s", yamlnode.Describe(f.Node))
		return condaPackage{}
	}
	return condaPackage{m[1], m[2]}
}

const condaDockerfile = `FROM debian:bookworm-slim AS packages
COPY micromamba roots.pem /
ARG VERSION
RUN /micromamba create -q -y -p /opt/conda --ssl-verify /roots.pem --override-channels -c conda-forge "%s=$VERSION" \
 && rm -rf /opt/conda/include

FROM debian:bookworm-slim
COPY --from=packages /opt/conda /opt/conda
ENV PATH=/opt/conda/bin:$PATH LANG=C.UTF-8
`

// addTo lets an image be built from the package. This needs the program micromamba
// of this machine, which runs inside the build.
func (p condaPackage) addTo(image cluster.Image) cluster.Image {
	path, err := exec.LookPath("micromamba")
	if p.name == "" || err != nil || runtime.GOOS != "linux" {
		return image
	}
	program, err := os.ReadFile(path)
	if err != nil {
		return image
	}
	image.Name, image.Version, image.Roots = "capstan-conda-"+p.name, p.version, true
	image.Files = fstest.MapFS{"Dockerfile": {Data: fmt.Appendf(nil, condaDockerfile, p.name)}, "micromamba": {Data: program}}
	return image
}
