package docker

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// refusingEngine has no image, and answers each pull with an error. It notes the logins and arguments that it gets.
func refusingEngine(t *testing.T, refusal string) (_ *Engine, got map[string]string) {
	got = map[string]string{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		logins, _ := base64.URLEncoding.DecodeString(r.Header.Get("X-Registry-Auth") + r.Header.Get("X-Registry-Config"))
		verb := path.Base(r.URL.Path)
		got[verb] = string(logins) + r.URL.Query().Get("buildargs")
		switch {
		case verb == "create":
			fmt.Fprintf(w, `{"errorDetail": {"message": %q}}`, refusal)
		case verb == "json" && (got["build"] == "" || !strings.Contains(r.URL.Path, "/own:")):
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, "{}")
		}
	}))
	t.Cleanup(server.Close)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"config.json": `{"auths": {"a.example": {"auth": "YWxpOm9wZW4="}}, "credHelpers": {"b.example": "test"},
			"proxies": {"default": {"httpsProxy": "http://proxy.example:3128"}}}`,
		"docker-credential-test": "#!/bin/sh\necho '{\"Username\": \"u\", \"Secret\": \"helped\"}'\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
	t.Setenv("DOCKER_CONFIG", dir)
	t.Setenv("DOCKER_HOST", "tcp://"+server.Listener.Addr().String())
	t.Setenv("CAPSTAN_IMAGES", "auto")
	e, err := Connect(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return e, got
}

func TestPullsLogIn(t *testing.T) {
	for _, c := range []struct{ ref, login, refusal, hint string }{
		{"a.example/db:1", `"password":"open"`, "toomanyrequests: slow down", "limits your pulls"},
		{"b.example/db:1", `"password":"helped"`, "pull access denied for db", "denies access"},
	} {
		e, got := refusingEngine(t, c.refusal)
		_, err := e.EnsureImage(t.Context(), Image{Ref: c.ref})
		if advised, ok := errors.AsType[*Error](err); !ok || !strings.Contains(advised.Advice, c.hint) {
			t.Errorf("%s: %#v, want the hint %q", c.ref, err, c.hint)
		}
		if !strings.Contains(got["create"], c.login) {
			t.Errorf("%s was pulled with %s, want %s", c.ref, got["create"], c.login)
		}
	}
}

func TestFallbackToABuild(t *testing.T) {
	e, got := refusingEngine(t, "no route")
	image := Image{Ref: "a.example/db:1", Name: "own", Files: fstest.MapFS{"Dockerfile": {Data: []byte("FROM b.example/base:2\n")}}}
	for _, origin := range []string{"built", "present"} {
		if f, err := e.EnsureImage(t.Context(), image); err != nil || f.Origin != origin || f.InsteadOf != image.Ref {
			t.Errorf("%+v, %v; want an image that is %s instead of %s", f, err, origin, image.Ref)
		}
	}
	build := got["build"]
	if !strings.Contains(build, "helped") || strings.Contains(build, "a.example") || !strings.Contains(build, `"https_proxy":"http://proxy.`) {
		t.Errorf("the build got %s, want the proxy, and only the login for its base", build)
	}
}

func TestRoutedSubnets(t *testing.T) {
	const table = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\n" +
		"eth0\t00000000\t0100A8C0\t0003\t0\t0\t0\t00000000\ntun0\t0000820A\t00000000\t0001\t0\t0\t0\t0000FFFF\n"
	if got := fmt.Sprint(routedSubnets(table)); got != "[10.130.0.0/16]" {
		t.Errorf("got %s, want only the route of the VPN", got)
	}
}
