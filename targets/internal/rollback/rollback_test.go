package rollback_test

import (
	"testing"

	"github.com/capstan-dev/capstan/targets/internal/rollback"
)

func TestSQL(t *testing.T) {
	for text, want := range map[string]bool{
		"INSERT INTO kv VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET value = 2": true,
		"with x as (select 1) update kv set v = 1":                              true,
		"/* app */ -- why\n (SELECT 1)":                                         true,
		"UPDATE a SET v = 1; UPDATE b SET v = 1;":                               true,
		"CALL put(1, 2)":                          false,
		"do $$ begin commit; end $$":              false,
		"/* app */ CALL put(1, 2)":                false,
		"/*!50000 CALL put(1, 2) */":              false,
		"/*M!100000 CALL put(1, 2) */":            false,
		"UPDATE a SET v = 1; COMMIT; UPDATE b":    false,
		"BEGIN; UPDATE a SET v = 1; END; SELECT1": false,
		"BEGIN NOT ATOMIC CALL put(1, 2); END":    false,
		"EXECUTE put(1, 2)":                       false,
		"CREATE TABLE a AS SELECT 1":              false,
	} {
		if got := rollback.SQL(text); got != want {
			t.Errorf("%s: %t, want %t", text, got, want)
		}
	}
}

func TestRedis(t *testing.T) {
	for _, tt := range []struct {
		command, answer string
		want            bool
	}{
		{"incr", "WRONGTYPE Operation against a key holding the wrong kind of value", true},
		{"eval", "WRONGTYPE Operation against a key holding the wrong kind of value script: 2b, on @user_script:1.", false},
		{"EVALSHA", "WRONGTYPE Operation against a key holding the wrong kind of value", false}, // of redis.pcall
		{"FCALL", "NOPERM The user executing the script can't access at least one of the keys", false},
		{"FCALL", "READONLY You can't write against a read only replica. script: put, on @user_function:1.", true},
		{"EVAL", "READONLY by my own rule", false},
		{"EVAL", "MOVED 7 10.0.0.2:6379", true},
		{"JSON.MSET", "WRONGTYPE wrong", false},
	} {
		if got := rollback.Redis(tt.command, tt.answer); got != tt.want {
			t.Errorf("%s: %s: %t, want %t", tt.command, tt.answer, got, tt.want)
		}
	}
}
