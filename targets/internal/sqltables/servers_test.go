package sqltables_test

import (
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/internal/testneeds"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/mysql"
	"github.com/capstan-dev/capstan/targets/postgres"
	"github.com/capstan-dev/capstan/targets/targettest"
	"github.com/capstan-dev/capstan/workloads/txn"
)

type store interface {
	io.Closer
	txn.Appender
	txn.Registers
}

// TestFormsOnServers prepares each form alone and all together on one cluster, and then runs each task of maintenance.
func TestFormsOnServers(t *testing.T) {
	testneeds.Asked(t, testneeds.Docker)
	testneeds.Asked(t, testneeds.Night)
	for _, target := range []targets.Target{postgres.Target{}, mysql.Target{}} {
		t.Run(target.Name(), func(t *testing.T) {
			spec := targettest.Request(t, target, "single")
			top, err := targets.FindTopology(target, spec)
			targettest.Must(t, err)
			forms := top.Levels[slices.IndexFunc(top.Levels, func(l targets.Level) bool { return l.Name == "forms" })].Parts
			s := targettest.Start(t, target, spec, 5*time.Minute)
			for _, form := range append(forms, strings.Join(forms, "+")) {
				levels := maps.Clone(spec.Levels)
				levels["forms"], levels["isolation"] = form, "serializable"
				s = s.(targets.Tunable).FreshAt(levels)
				targettest.Ready(t, s, time.Minute)
				writeAndRead(t, s, form, 1)
			}
			found, err := settings.Of(t.Context(), s)
			if err != nil || found.Levels["isolation"] != "serializable" {
				t.Errorf("the system reports %v, %v; want the isolation of the last run", found.Levels, err)
			}
			for i, name := range top.Maintenance {
				if proof, err := s.Cluster().Maintenance[name](t.Context(), "n1"); err != nil || !strings.HasPrefix(proof, "n1 ran ") {
					t.Errorf("%s: got %q, %v; want its statements", name, proof, err)
				}
				writeAndRead(t, s, name, 2+i)
			}
		})
	}
}

func writeAndRead(t *testing.T, s targets.System, what string, key int) {
	t.Helper()
	c := targettest.Open[store](t, s, "n1", time.Minute)
	defer c.Close()
	read, want := txn.Mop{F: "r", Key: key}, []int{}
	for v := 1; v <= 3; v++ {
		_, err := c.AppendTxn(t.Context(), []txn.Mop{{F: "append", Key: key, Value: v}})
		targettest.Must(t, err)
		want = append(want, v)
		if got, err := c.AppendTxn(t.Context(), []txn.Mop{read}); err != nil || !slices.Equal(got[0].List, want) {
			t.Fatalf("%s: read %+v, %v; want %v", what, got, err, want)
		}
		if got, err := c.WriteTxn(t.Context(), []txn.Mop{{F: "w", Key: key, Value: v}, read}); err != nil || got[1].Value != v {
			t.Fatalf("%s: read %+v, %v; want %d", what, got, err, v)
		}
	}
}
