package docker

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/docker/docker/api/types/registry"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
)

// The engine knows neither the user's logins nor the proxies for builds. They must come with each request.

// login returns what `docker login` or a credential helper has for the registry of an image.
func (e *Engine) login(ctx context.Context, ref string) (_ registry.AuthConfig, found bool) {
	image, err := name.ParseReference(ref)
	if err != nil {
		return registry.AuthConfig{}, false // the engine says what is wrong with the name
	}
	a := &authn.AuthConfig{}
	user, err := authn.Resolve(ctx, authn.DefaultKeychain, image.Context())
	if err == nil {
		a, err = authn.Authorization(ctx, user)
	}
	if err != nil {
		e.log.Warn("could not read your login to the registry; trying without one", "image", ref, "cause", err)
		return registry.AuthConfig{}, false
	}
	server := image.Context().RegistryStr()
	if server == name.DefaultRegistry {
		server = authn.DefaultAuthKey
	}
	return registry.AuthConfig{
		Username: a.Username, Password: a.Password, IdentityToken: a.IdentityToken, RegistryToken: a.RegistryToken, ServerAddress: server,
	}, *a != authn.AuthConfig{}
}

// namedImage matches the places where a Dockerfile can name an image.
var namedImage = regexp.MustCompile(`(?im)(?:^\s*FROM\s+(?:--\S+\s+)*|--from=|^\s*ARG\s+\w+="?)([\w./:@-]*\w)`)

// loginsFor returns the logins to those registries that a build may pull from, and no others.
func (e *Engine) loginsFor(ctx context.Context, files fs.FS) map[string]registry.AuthConfig {
	dockerfile, _ := fs.ReadFile(files, "Dockerfile") // the engine reports a missing one
	all := map[string]registry.AuthConfig{}
	for _, m := range namedImage.FindAllSubmatch(dockerfile, -1) {
		if login, found := e.login(ctx, string(m[1])); found {
			all[login.ServerAddress] = login
		}
	}
	return all
}

// proxyArgs returns the proxies of Docker's config.json, or else of the environment, as arguments of a build.
func (e *Engine) proxyArgs() map[string]*string {
	var config struct{ Proxies map[string]map[string]string }
	readJSON(filepath.Join(configDir(), "config.json"), &config)
	proxies, found := config.Proxies[e.Host()]
	if !found {
		proxies = config.Proxies["default"]
	}
	args := map[string]*string{}
	for _, kind := range []string{"http", "https", "ftp", "all", "no"} {
		lower, upper := kind+"_proxy", strings.ToUpper(kind)+"_PROXY"
		value := proxies[kind+"Proxy"]
		if proxies == nil && e.isLocal() { // another machine may not reach the proxy of this one
			value = cmp.Or(os.Getenv(upper), os.Getenv(lower))
		}
		if value != "" {
			args[lower], args[upper] = &value, &value
		}
	}
	return args
}

func configDir() string {
	home, _ := os.UserHomeDir()
	return cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker"))
}

var (
	pullLimit  = regexp.MustCompile(`(?i)too ?many ?requests|pull rate limit`)
	pullDenied = regexp.MustCompile(`(?i)access denied|denied: |: denied|unauthorized|authentication required|no basic auth credentials`)
)

// registryAdvice returns an empty text unless a registry has refused a pull.
func registryAdvice(causes []error) string {
	for _, err := range causes {
		switch first, _, _ := strings.Cut(err.Error(), "\n"); { // the rest is the output of a build
		case pullLimit.MatchString(first):
			return "the registry limits your pulls. Run `docker login` to raise the limit, or try again later."
		case pullDenied.MatchString(first):
			return "the registry denies access. Check the name of the image, and run `docker login` for its registry."
		}
	}
	return ""
}
