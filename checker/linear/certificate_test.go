package linear_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/checker/linear"
	"github.com/capstan-dev/capstan/history"
)

// TestCertificates checks, for each kind of object, that Follow accepts the certificate of a
// valid history, and that it refuses a certificate that lacks a key or an operation.
func TestCertificates(t *testing.T) {
	for object, make := range simpleObjects() {
		name, _, _ := strings.Cut(object, ",")
		o := linear.Options{}
		if name == "semaphore" {
			o.Init = raw("2")
		}
		followed := 0
		for seed := range uint64(60) {
			r := rand.New(rand.NewPCG(seed, 12))
			h := randomHistoryOf(r, make)
			var written bytes.Buffer
			o.Certificates = &written
			if check(t, name, o, h).Verdict != checker.Valid {
				continue
			}
			follow := func(text string) error {
				_, _, err := linear.Follow(t.Context(), name, o, h, strings.NewReader(text))
				return err
			}
			keys, ops, err := linear.Follow(t.Context(), name, o, h, bytes.NewReader(written.Bytes()))
			if err != nil || keys != strings.Count(written.String(), "\n") {
				t.Fatalf("%s seed %d: %d keys, %v\n%s\n%s", name, seed, keys, err, &written, show(h))
			}
			followed += ops
			first, rest, _ := strings.Cut(written.String(), "\n")
			var c linear.Certificate
			if err := json.Unmarshal([]byte(first), &c); err != nil {
				t.Fatal(err)
			}
			if follow(rest) == nil || follow(first+"\n"+first+"\n"+rest) == nil || follow(first[1:]) == nil {
				t.Fatalf("%s seed %d: a key without a certificate, with two or with a broken one was accepted", name, seed)
			}
			done := slices.IndexFunc(c.Order, func(event int) bool {
				i := slices.IndexFunc(h.Events[event+1:], func(e history.Event) bool { return e.Process == h.Events[event].Process })
				return i >= 0 && h.Events[event+1+i].Kind == history.OK
			})
			if done < 0 {
				continue
			}
			c.Order = slices.Delete(c.Order, done, done+1)
			b, err := json.Marshal(c)
			if err != nil {
				t.Fatal(err)
			}
			if follow(string(b)+"\n"+rest) == nil {
				t.Fatalf("%s seed %d: accepted without an acknowledged operation: %s\n%s", name, seed, b, show(h))
			}
		}
		if followed < 50 {
			t.Errorf("%s: only %d operations in certificates", name, followed)
		}
	}
}

// TestWrongCertificates checks what is said about certificates that prove nothing.
func TestWrongCertificates(t *testing.T) {
	h := &history.History{Events: []history.Event{
		{Index: 0, F: "write", Value: raw(`["x",1]`)}, {Index: 1, Kind: history.OK, F: "write", Value: raw(`["x",1]`)},
		{Index: 2, F: "read", Value: raw(`["y",null]`)}, {Index: 3, Kind: history.OK, F: "read", Value: raw(`["y",null]`)},
	}}
	var written bytes.Buffer
	check(t, "register", linear.Options{Certificates: &written}, h)
	lines := slices.Sorted(strings.Lines(written.String()))
	broken := &history.History{Events: append(slices.Clone(h.Events), h.Events[1])}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		ctx                       context.Context
		model, certificates, want string
		h                         *history.History
	}{
		{t.Context(), "register", lines[0] + lines[1], "2 keys, 2 operations, <nil>", h},
		{t.Context(), "registr", lines[0] + lines[1], `0 keys, 0 operations, unknown model "registr"`, h},
		{t.Context(), "register", lines[0] + "{", `1 keys, 1 operations, read certificate 2: unexpected EOF`, h},
		{t.Context(), "register", lines[0] + lines[0], `1 keys, 1 operations, certificate 2 is for key "x", which already has a certificate`, h},
		{t.Context(), "register", strings.ReplaceAll(lines[0], "x", "xy"), `0 keys, 0 operations, certificate 1 is for key "xy", which is not in the history`, h},
		{t.Context(), "register", lines[0], `1 keys, 1 operations, key "\"y\"" and 0 others have no certificate`, h},
		{t.Context(), "mutex", lines[0], `0 keys, 0 operations, malformed history: event 0`, h},
		{t.Context(), "register", lines[0] + lines[1], `0 keys, 0 operations, malformed history: event 1`, broken},
		{ended, "register", lines[0] + lines[1], "0 keys, 1 operations, context canceled", h},
	} {
		keys, ops, err := linear.Follow(c.ctx, c.model, linear.Options{}, c.h, strings.NewReader(c.certificates))
		if got := fmt.Sprintf("%d keys, %d operations, %v", keys, ops, err); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s %s: got %s, want %s", c.model, c.certificates, got, c.want)
		}
	}
}

// TestCertificateWithNumbersAsAnswers has the form in which earlier releases assumed the
// answer of a crashed operation on several registers.
func TestCertificateWithNumbersAsAnswers(t *testing.T) {
	write := raw(`[["r","x",null],["w","x",1]]`)
	h := &history.History{Events: []history.Event{
		{Index: 0, F: "txn", Value: write},
		{Index: 1, Kind: history.Info, F: "txn", Value: write},
		{Index: 2, Process: 1, F: "txn", Value: raw(`[["r","x",null]]`)},
		{Index: 3, Process: 1, Kind: history.OK, F: "txn", Value: raw(`[["r","x",1]]`)},
	}}
	for order, holds := range map[string]bool{"[0,2]": true, "[2,0]": false} {
		certificate := strings.NewReader(`{"order":` + order + `,"assumed":{"0":[0,0]}}`)
		if _, _, err := linear.Follow(t.Context(), "multi-register", linear.Options{}, h, certificate); (err == nil) != holds {
			t.Errorf("%s: %v", order, err)
		}
	}
}
