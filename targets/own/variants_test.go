package own_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/own"
	"github.com/capstan-dev/capstan/targets/targettest"
)

func TestTopologies(t *testing.T) {
	target, err := own.ReadFile(write(t, "kv.yaml", good+`data: /data
claim: linearizable
variants:
  single: {}
  watched:
    command: kv ${watcher}
    claim: null
    levels: {read: [strong, local]}
    promises: [{when: {read: strong}, model: sequential}]
    roles: {watcher: {image: other, nodes: 2, port: 9, command: 'watch ${nodes} ${peers}'}}
    variants: {read=local: {command: kv -local}}
`))
	targettest.Must(t, err)
	var got []string
	for _, top := range target.Topologies() {
		claim := top.ClaimsOf(targets.Spec{Levels: map[string]string{"read": "strong"}}).Operations.Model
		got = append(got, fmt.Sprint(top.Name, " ", len(top.Levels), " ", claim, " ", slices.Contains(top.Faults, "partition"), " ", slices.Contains(top.Faults, "crash")))
	}
	if want := []string{"single 0 linearizable false true", "watched 1 sequential true false"}; !slices.Equal(got, want) {
		t.Errorf("name, levels, claim, partition, crash:\n%q\nwant\n%q", got, want)
	}
	if images := target.Images(); len(images) != 2 || images[1].Ref != "other" {
		t.Errorf("images %v", images)
	}
}

func TestMistakesInTopologiesRolesAndProtocols(t *testing.T) {
	const sql, zk = "image: x\nport: 1\nurl: mysql://app@${address}\n", "endpoints: zookeeper://a\nids: "
	for text, want := range map[string]string{
		good + "variants: {single: }":                                         "variants.single: want the fields that this topology changes, or {} for none",
		good + "variants: {Single: {}}":                                       "want LEVEL=VALUE, or the name of a topology in small letters",
		good + "variants: {a: {}, b: {prot: 1}}":                              `kv.yaml:6:23: unknown field "prot" (did you mean "port"?)`,
		good + "levels: {q: [a]}\nvariants: {q: {}}":                          `"q" is no value of a level`,
		good + "roles: {watcher: {nodes: 2}}":                                 "roles.watcher: the field port is missing",
		good + "roles: {peers: {port: 1}}":                                    "want a name of small letters, like sentinel, but none of",
		good + "roles: {watcher: {port: 1, command: 'w ${wacher}'}}":          `unknown variable ${wacher} (did you mean "watcher"?)`,
		good + "roles: {watcher: {port: 1, register: {}}}":                    `roles.watcher: unknown field "register"`,
		good + "roles: {watcher: {port: 1, url: 'tcp://${address}'}}":         "roles.watcher.url: want a URL like",
		good + "levels: {mode: [a]}\ncommand: kv -mode={mode}":                "command: only requests use a level as {mode}; write ${mode} here",
		"endpoints: redis://a\nids: {next: INCR a}\nleader: ROLE -> 0=master": "leader: the answer of Redis has no fields",
		good + "roles: {watcher: {port: 1, image: a, build: b}}":              "roles.watcher: want either the field build",
		good + "leader: client":                                               "the field client is missing",
		good + "conda: a=1\nmaven: a:b:1":                                     "want only one of conda, go and maven",
		good + "go: github.com/a/b":                                           "want a main package of Go with its version",
		good + "debian: 'a; rm b'":                                            "want packages of Debian 12",
		good + "promises: [{condition: At first, nothing is lost}]":           "a comma ends a text",
		good + "sql: mysql":                                                   "sql: want the field url with the same protocol",
		sql + "sql: oracle":                                                   "sql: want one of mysql, postgres",
		sql + "sql: mysql\nids: {next: SELECT 1}":                             "the field sql performs all operations",
		sql + "sql: mysql\nlevels: {isolation: [snapshot]}":                   `levels.isolation[0]: unknown value "snapshot"`,
		zk + "{next: fetch /a}":                                               `ids.next: unknown command "fetch"; there are: conf, create, get`,
		zk + "{next: get a}":                                                  "want get PATH, where a path begins with /",
		zk + "{next: [set /a 1 -> a=b, get /a]}":                              "this one cannot be a set",
		zk + "{next: [get /a, get /a]}":                                       "want a request that reads and keeps values",
		"endpoints: nats://a\nids: {next: '{\"a\": 1}'}":                      "want SUBJECT [HEADER:VALUE ...] [BODY]",
		"endpoints: nats://a\nids: {next: 'ids Seq:{sq}'}":                    "unknown placeholder {sq}",
		"endpoints: cql://a/app\nids: {next: SELECT now() FROM app.t}":        "write the path /app into the requests",
	} {
		if _, err := own.ReadFile(write(t, "kv.yaml", text+"\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n%v\nwant %s", text, err, want)
		}
	}
}
