package plan_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/plan"
)

func TestEndpoint(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("from-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DB_PASSWORD", "from-env")
	t.Setenv("DB_URL", "redis://:in-url@db:1")
	t.Setenv("CAPSTAN_SECRET", "again")
	for _, tt := range []struct{ given, shown, address string }{
		{"", "", ""},
		{"127.0.0.1:9010", "127.0.0.1:9010", "127.0.0.1:9010"},
		{"[::1]:9010", "[::1]:9010", "[::1]:9010"},
		{"projects/p/instances/i", "projects/p/instances/i", "projects/p/instances/i"},
		{"https://db.example:8000/x?keyspace=a", "https://db.example:8000/x?keyspace=a", "https://db.example:8000/x?keyspace=a"},
		{"http://ali:open/p@ss?@db:1", "http://ali:${CAPSTAN_SECRET}@db:1", "http://ali:open/p@ss?@db:1"},
		{"pg://ali@corp:sesame@db", "pg://ali@corp:${CAPSTAN_SECRET}@db", "pg://ali@corp:sesame@db"},
		{"http://ali:sesame@db:80/a@b", "http://ali:${CAPSTAN_SECRET}@db:80/a@b", "http://ali:sesame@db:80/a@b"},
		{"http://ali:1234@db", "http://ali:${CAPSTAN_SECRET}@db", "http://ali:1234@db"},
		{"ali:12/34@tcp(db)/x", "ali:${CAPSTAN_SECRET}@tcp(db)/x", "ali:12/34@tcp(db)/x"},
		{"pg://ali@db:1/x?password=a@b", "pg://ali@db:1/x?password=${CAPSTAN_SECRET}", "pg://ali@db:1/x?password=a@b"},
		{"nats://a:one@h1:1,b:two@h2:1", "nats://a:${CAPSTAN_SECRET}@h2:1", "nats://a:one@h1:1,b:two@h2:1"},
		{"redis://:sesame@db", "redis://:${CAPSTAN_SECRET}@db", "redis://:sesame@db"},
		{"ali:sesame@tcp(db:3306)/x", "ali:${CAPSTAN_SECRET}@tcp(db:3306)/x", "ali:sesame@tcp(db:3306)/x"},
		{"host=db password='open sesame' user=ali", "host=db password=${CAPSTAN_SECRET} user=ali", "host=db password='open sesame' user=ali"},
		{"http://a:one@db?apiKey=two&x=1", "http://a:${CAPSTAN_SECRET}@db?apiKey=${CAPSTAN_SECRET_2}&x=1", "http://a:one@db?apiKey=two&x=1"},
		{"http://a:${DB_PASSWORD}@db", "http://a:${DB_PASSWORD}@db", "http://a:from-env@db"},
		{"http://a:${file:" + file + "}@db", "http://a:${file:" + file + "}@db", "http://a:from-file@db"},
		{"${DB_URL}", "${DB_URL}", "redis://:in-url@db:1"},
		{"http://${DB_PASSWORD}:clear@db", "http://${DB_PASSWORD}:${CAPSTAN_SECRET}@db", "http://from-env:clear@db"},
		{"http://a:${CAPSTAN_SECRET}@db?token=new", "http://a:${CAPSTAN_SECRET}@db?token=${CAPSTAN_SECRET_2}", "http://a:again@db?token=new"},
	} {
		e := plan.NewEndpoint(tt.given)
		if all, err := e.Addresses(); e.String() != tt.shown || strings.Join(all, ", ") != tt.address || err != nil {
			t.Errorf("%q is shown as %q and is %q, %v", tt.given, e, all, err)
		}
		if e.Secret() != strings.Contains(tt.shown, "${") {
			t.Errorf("%q has a secret: %t", tt.given, e.Secret())
		}
	}
	for _, bad := range []string{"a:${NO_SUCH_VARIABLE}@b", "a:${file:/no/such/file}@b"} {
		if _, err := plan.NewEndpoint(bad).Addresses(); err == nil || !strings.Contains(err.Error(), bad[2:len(bad)-2]) {
			t.Errorf("%s: %v", bad, err)
		}
	}
	if got := plan.NewEndpoint("${DB_URL}").Mask("dial redis://:in-url@db:1: AUTH in-url failed"); strings.Contains(got, "in-url") {
		t.Error(got)
	}
	if got := plan.NewEndpoint("http://a:xy@db").Mask("proxy http://a:xy@db"); got != "proxy http://a:${CAPSTAN_SECRET}@db" {
		t.Error(got)
	}
}

func TestEndpointWithoutPasswordStaysAsItIs(t *testing.T) {
	for _, address := range []string{
		"postgres://ali@db:5432/x", "postgres://ali@corp@db/x", "postgres://ali%40corp@db", "jdbc:postgresql://ali@db/x", "redis://ali:@db",
		"redis://ali:@db:1/a@b", "http://db:8080/users/@me", "http://db:8080?mail=a@b.c", "db:8080/a@b", "http://[::1]:80/a@b",
		"mongodb://ali@h1:1,h2:2/?appName=a@b", "nats://ali@h1:1,ali@h2:2", "ali@tcp(db:3306)/x?allowEmptyPassword=true",
		"ali@tcp(db:3306)/x?loc=a@b", "host=::1 user=ali@corp", "postgres://db/x?sslkey=client.key", "http://db/?partition_key=id",
		"unix:///run/user@1000/db.sock", "nats://h1:1,nats://ali@h2:2",
	} {
		if e := plan.NewEndpoint(address); e.String() != address || e.Secret() {
			t.Errorf("%s is shown as %s, want it as it is", address, e)
		}
	}
}

// TestEndpoints checks that an endpoint with several addresses keeps its secrets,
// and that a plan which is saved and read again has the same addresses.
func TestEndpoints(t *testing.T) {
	given := []string{"pg://a:one@db1/x", "pg://a:one@db2/x", "pg://a:two@db3/x"}
	p := plan.Default()
	p.Faults, p.Endpoint = nil, plan.NewEndpoint(given...)
	want := []string{"pg://a:${CAPSTAN_SECRET}@db1/x", "pg://a:${CAPSTAN_SECRET}@db2/x", "pg://a:${CAPSTAN_SECRET_2}@db3/x"}
	if got := p.Endpoint.Shown(); !slices.Equal(got, want) {
		t.Errorf("shown as %q, want %q", got, want)
	}
	for name, secret := range p.Endpoint.PlainSecrets() {
		t.Setenv(name, secret)
	}
	again, err := plan.Parse("p.yaml", p.YAML(), plan.Default())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := again.Endpoint.Addresses(); err != nil || !slices.Equal(got, given) {
		t.Errorf("read again as %q, %v", got, err)
	}
	if got := p.Endpoint.Mask("db3: two is wrong for pg://a:one@db1/x"); strings.Contains(got, "one") {
		t.Error(got)
	}
}

// TestNoSecretInAPlan checks that the text of a plan has names instead of
// secrets, even in the values of axes.
func TestNoSecretInAPlan(t *testing.T) {
	p, err := plan.Parse("p.yaml", []byte("endpoint: http://a:sesame@b\nvary: {endpoint: ['http://a:sesame@c', 'http://a:sesame@d']}\n"), plan.Default())
	if err != nil {
		t.Fatal(err)
	}
	if text := string(p.YAML()); strings.Contains(text, "sesame") || strings.Count(text, "${CAPSTAN_SECRET}") != 3 {
		t.Error(text)
	}
	cells, err := p.Cells()
	if err != nil || len(cells) != 2 || strings.Contains(cells[0].Name, "sesame") {
		t.Fatalf("%v, %v", cells, err)
	}
	if all, err := cells[1].Plan.Endpoint.Addresses(); len(all) != 1 || all[0] != "http://a:sesame@d" {
		t.Errorf("%s, %v", all, err)
	}
}
