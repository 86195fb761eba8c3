package own

import (
	"regexp"
	"strings"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
)

// recipe adds to an official image how it is built from packages.
type recipe func(cluster.Image) cluster.Image

var (
	condaForm  = regexp.MustCompile(`^([a-z0-9][a-z0-9_-]*)=(\d[\w.]*)$`)
	goForm     = regexp.MustCompile(`^([a-z0-9][\w./-]*)@(v\d[\w.-]*)$`)
	mavenForm  = regexp.MustCompile(`^[\w.-]+:[\w.-]+:\d[\w.-]*( +[\w.-]+:[\w.-]+:\d[\w.-]*)*$`)
	debianForm = regexp.MustCompile(`^[a-z0-9][a-z0-9+.-]+( +[a-z0-9][a-z0-9+.-]+)*$`)
)

// recipeFields returns the fields that name the package of the server.
func (r *reader) recipeFields() map[string]func(yamlnode.Field) {
	var debian, other recipe
	field := func(to *recipe, form *regexp.Regexp, want string, add func(cluster.Image, []string) cluster.Image) func(yamlnode.Field) {
		return func(f yamlnode.Field) {
			m := form.FindStringSubmatch(strings.Join(r.Texts(f), " "))
			switch {
			case m == nil:
				r.Errorf(f, "want %s, got %s", want, yamlnode.Describe(f.Node))
			case *to != nil:
				r.Errorf(f, "want only one of conda, go and maven")
			}
			*to = func(image cluster.Image) cluster.Image { return add(image, m) }
			r.s.recipe = debian.withReleasesBy(other)
		}
	}
	return map[string]func(yamlnode.Field){
		"conda": field(&other, condaForm, "a package of conda-forge with its version, like mongodb=8.0",
			func(image cluster.Image, m []string) cluster.Image { return packaged.Conda(image, m[1], m[2]) }),
		"go": field(&other, goForm, "a main package of Go with its version, like github.com/nats-io/nats-server/v2@v2.15.3",
			func(image cluster.Image, m []string) cluster.Image { return packaged.Go(image, m[1], m[2]) }),
		"maven": field(&other, mavenForm, "artifacts of Maven with their versions, like [org.apache.zookeeper:zookeeper:3.8.4]",
			func(image cluster.Image, m []string) cluster.Image {
				return packaged.Jars(image, strings.Fields(m[0])...)
			}),
		"debian": field(&debian, debianForm, "packages of Debian 12, like [zookeeper, procps]",
			func(image cluster.Image, m []string) cluster.Image {
				return packaged.Debian(image, strings.Fields(m[0])...)
			}),
	}
}

// withReleasesBy lets another recipe build the releases that users choose, because Debian has only one. Either may be nil.
func (usual recipe) withReleasesBy(other recipe) recipe {
	switch {
	case usual == nil:
		return other
	case other == nil:
		return usual
	}
	return func(official cluster.Image) cluster.Image {
		image := usual(official)
		image.Releases = new(other(official))
		return image
	}
}
