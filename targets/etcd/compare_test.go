package etcd

import "testing"

func TestMembersOnlyDifferAtTheSameEntry(t *testing.T) {
	for name, c := range map[string]struct {
		all    []position
		differ bool
	}{
		"equal":                    {[]position{{"n1", 9, 5}, {"n2", 9, 5}}, false},
		"one is late":              {[]position{{"n1", 9, 5}, {"n2", 8, 4}, {"n3", 9, 6}}, false},
		"a release names no entry": {[]position{{"n1", 0, 5}, {"n2", 0, 4}}, false},
		"no answers":               {nil, false},
		"one has skipped an entry": {[]position{{"n1", 9, 5}, {"n2", 9, 5}, {"n3", 9, 4}}, true},
	} {
		if got := describeDifference(c.all); (got != "") != c.differ {
			t.Errorf("%s: got %q, want a difference: %v", name, got, c.differ)
		}
	}
}
