package failedcas

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/capstan-dev/capstan/history"
)

func TestRead(t *testing.T) {
	var (
		plain        = history.Event{Kind: history.Fail}
		unmet        = history.Event{Kind: history.Fail, Refusal: history.Unmet, Err: "the value is not 1"}
		busy         = history.Event{Kind: history.Fail, Err: "not the leader"}
		notConnected = history.Event{Kind: history.Fail, Refusal: history.NotConnected}
		notOffered   = history.Event{Kind: history.Fail, Refusal: history.NotOffered}
		seven        = json.RawMessage("7")
	)
	for _, c := range []struct {
		rule   Rule
		failed history.Event
		answer string
		want   Proof
	}{
		{"", plain, "[1,2]", Proof{}},
		{"", plain, "null", Proof{}},
		{"", unmet, "[1,2]", Proof{Mismatch: true}},
		{"", plain, "[1,2,7]", Proof{Mismatch: true, Found: seven}},
		{"", busy, "[1,2,7]", Proof{Mismatch: true, Found: seven}},
		{"", plain, "7", Proof{Mismatch: true, Found: seven, Bare: true}},
		{"", plain, "false", Proof{Mismatch: true}},
		{"", busy, "false", Proof{Unread: true}},
		{"", busy, "7", Proof{Unread: true}},
		{"", plain, `[503,"busy","n1"]`, Proof{Unread: true}},
		{"", unmet, `"no"`, Proof{Mismatch: true, Unread: true}},
		{Mismatch, plain, "[1,2]", Proof{Mismatch: true}},
		{Mismatch, busy, "false", Proof{Mismatch: true}},
		{Mismatch, plain, "7", Proof{Mismatch: true, Unread: true}},
		{Mismatch, notConnected, "[1,2]", Proof{}},
		{Mismatch, notOffered, "[1,2]", Proof{}},
		{Drop, unmet, "[1,2,7]", Proof{}},
	} {
		got := c.rule.Read(&c.failed, json.RawMessage("[1,2]"), json.RawMessage(c.answer))
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("rule %q, refusal %v, error %q, answer %s: got %+v, want %+v", c.rule, c.failed.Refusal, c.failed.Err, c.answer, got, c.want)
		}
	}
}
