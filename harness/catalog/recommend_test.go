package catalog_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/plan"
)

// TestStrongerLevel checks which level a report proposes if a violation is allowed.
func TestStrongerLevel(t *testing.T) {
	for _, c := range []struct {
		target, workload, level, fault string
		want                           string
	}{
		{"postgres/async", "register", "read=replica", "partition", "&{postgres/async map[read:primary] linearizable}"},
		{"postgres/async", "register", "read=replica synchronous_commit=off", "kill", "&{postgres/async map[read:primary synchronous_commit:on] linearizable}"},
		{"postgres/async", "register", "read=primary", "partition", "<nil>"},
		{"mysql/single", "append", "isolation=repeatable-read", "none", "&{mysql/single map[isolation:serializable] serializable}"},
		{"mysql/galera", "register", "wsrep_sync_wait=0", "partition", "&{mysql/galera map[wsrep_sync_wait:1] linearizable}"},
		{"redis/sentinel", "set", "", "partition", "&{redis/single map[] linearizable}"},
		{"redis/sentinel", "set", "", "kill", "&{redis/single map[appendfsync:always] linearizable}"},
	} {
		p := plan.Default()
		p.Target, p.Workload, p.Faults = c.target, c.workload, []plan.Fault{{Name: c.fault}}
		if c.fault == "none" {
			p.Faults = nil
		}
		for level := range strings.FieldsSeq(c.level) {
			name, value, _ := strings.Cut(level, "=")
			p.Level[name] = value
		}
		s, err := catalog.All().Resolve(p)
		if err != nil {
			t.Fatal(err)
		}
		var info plan.Info
		s.RecordPromise(&info)
		if got := fmt.Sprint(info.Stronger); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
