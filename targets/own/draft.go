package own

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"
)

// Where describes how the nodes of a system are started or reached.
// Only one of the fields is set.
type Where struct {
	Image, Build, Compose string
	Endpoints             []string
	// Pods is a selector of labels. Ports are the ports that these pods declare.
	Pods  string
	Ports []int
}

var draft = template.Must(template.New("draft").Parse(`# A system of your own. Try it: capstan run {{.File}}
# All fields: https://github.com/capstan-dev/capstan/blob/main/docs/own.md

{{- if .Image}}

image: {{.Image}}
# files: {/server: ./server}    # paths in the container: paths beside this file
command: /server -name=${name} -peers=${peers}    # change this
nodes: 3
port: 8080                      # at which the nodes answer
{{- else if .Build}}

build: {{.Build}}                        # the folder of the Dockerfile
# command: /server -name=${name} -peers=${peers}
nodes: 3
port: 8080                      # at which the nodes answer
{{- else if .Compose}}

compose: {{.Compose}}
services: [{{.Services}}]       # remove those that are no nodes, like a proxy
port: {{.Port}}                      # at which each node answers, inside its container
{{- if .URL}}
url: {{.URL}}
{{- end}}
{{- else if .Pods}}

pods: {{printf "%q" .Pods}}    # in the context and namespace of kubectl; --context and --namespace choose others
port: {{.Port}}                      # at which each pod answers
{{- if .URL}}
url: {{.URL}}
{{- end}}
{{- else}}

endpoints: [{{.Addresses}}]
{{- end}}

{{if .Requests.Web}}# ready: GET /healthz           # without it, a node is ready when its port answers
{{end -}}
{{if .Requests.Sure}}# claim: linearizable           # only if its manual promises this for reads at every node
{{- else}}claim: linearizable             # what the system promises{{end}}
{{- with .Requests}}
{{- if .Setup}}
setup: {{.Setup}}
{{- end}}
{{- if .Answers}}
{{.Answers}}
{{- else if not .Sure}}
# fail: [409, 503]              # statuses that prove that nothing happened
# unmet: 412                    # the status of a cas that found another value
# error: status!=ok             # how an answer with status 200 says that it is an error
{{- end}}

register:                       # one section for each workload, see "capstan list workloads"
  read: {{.Read}}
  write: {{.Write}}
  {{if not .Sure}}# {{end}}cas: {{.CAS}}
{{- end}}
`))

// requests are the requests of a draft.
type requests struct {
	Setup, Read, Write, CAS string
	// Answers has the fields that say what an answer means.
	Answers string
	// Web is true for HTTP. Sure is true if every system with this protocol has
	// the operation cas, and all of its answers are clear.
	Web, Sure bool
}

// requestsFor returns examples of requests in the protocol of a URL, or for a known store.
func requestsFor(scheme string) requests {
	const table = "CREATE TABLE IF NOT EXISTS capstan_kv (id bigint PRIMARY KEY, value bigint)"
	sql := requests{
		Setup: table, Read: "SELECT value FROM capstan_kv WHERE id = {key}", Sure: true,
		CAS: "UPDATE capstan_kv SET value = {new} WHERE id = {key} AND value = {old}",
	}
	const insert = "INSERT INTO capstan_kv VALUES ({key}, {value}) ON "
	switch scheme {
	case "postgres":
		sql.Write = insert + "CONFLICT (id) DO UPDATE SET value = {value}"
		return sql
	case "mysql":
		sql.Write = insert + "DUPLICATE KEY UPDATE value = {value}"
		return sql
	case "redis", "rediss":
		return requests{
			Read: "GET capstan:{key}", Write: "SET capstan:{key} {value}", Sure: true,
			CAS: `EVAL "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('set', KEYS[1], ARGV[2]) return 1 end return 0" 1 capstan:{key} {old} {new}`,
		}
	case "cql":
		return requests{
			Setup: `
  - "CREATE KEYSPACE IF NOT EXISTS capstan WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}"
  - CREATE TABLE IF NOT EXISTS capstan.kv (id bigint PRIMARY KEY, value bigint)`,
			Read: "SELECT value FROM capstan.kv WHERE id = {key}", Write: "UPDATE capstan.kv SET value = {value} WHERE id = {key}",
			CAS: "UPDATE capstan.kv SET value = {new} WHERE id = {key} IF value = {old}", Sure: true,
		}
	case "mongodb":
		const update = `'{"update": "capstan_kv", "writeConcern": {"w": "majority"}, "updates": [`
		return requests{
			Read:    `'{"find": "capstan_kv", "filter": {"_id": {key}}, "$readPreference": {"mode": "nearest"}} -> cursor.firstBatch.0.v'`,
			Write:   update + `{"q": {"_id": {key}}, "u": {"v": {value}}, "upsert": true}]}'`,
			CAS:     update + `{"q": {"_id": {key}, "v": {old}}, "u": {"v": {new}}}]}'`,
			Answers: "unmet: n=0\nfail: [code=10107, code=13435, code=13436]    # the node is not the primary", Sure: true,
		}
	case "zookeeper":
		return requests{
			Read: "get /capstan-{key} -> data", Write: "put /capstan-{key} {value}", Sure: true,
			CAS: "['sync /', 'get /capstan-{key} -> now=data version=version', '{now} = {old}', 'set /capstan-{key} {new} {version}']",
		}
	case "nats":
		const last = `'$JS.API.STREAM.MSG.GET.KV_capstan {"last_by_subj": "$KV.capstan.{key}"} -> `
		return requests{
			Setup: `'$JS.API.STREAM.CREATE.KV_capstan {"name": "KV_capstan", "subjects": ["$KV.capstan.>"], "num_replicas": 3}'`,
			Read:  last + "message.data|base64'", Write: "$KV.capstan.{key} {value}",
			CAS: "[" + last + "seq=message.seq now=message.data|base64', '{now} = {old}', " +
				"'$KV.capstan.{key} Nats-Expected-Last-Subject-Sequence:{seq} {new}']",
			Answers: "unmet: [error.err_code=10071, error.err_code=10164]", Sure: true,
		}
	case "etcd":
		return requests{
			Read:  `'POST /v3/kv/range {"key": {key|base64}} -> kvs.0.value?|base64'`,
			Write: `'POST /v3/kv/put {"key": {key|base64}, "value": {value|base64}}'`,
			CAS: `'POST /v3/kv/txn {"compare": [{"key": {key|base64}, "target": "VALUE", "value": {old|base64}}], ` +
				`"success": [{"requestPut": {"key": {key|base64}, "value": {new|base64}}}]}'`,
			Answers: "ready: GET /health -> health=true\nunmet: '!succeeded'", Sure: true,
		}
	case "consul":
		const read = "GET /v1/kv/capstan/{key}?consistent -> "
		return requests{
			Read: read + "0.Value|base64", Write: "PUT /v1/kv/capstan/{key} {value}",
			CAS:     "['" + read + "index=0.ModifyIndex now=0.Value|base64', '{now} = {old}', 'PUT /v1/kv/capstan/{key}?cas={index} {new}']",
			Answers: "ready: GET /v1/operator/autopilot/health -> Healthy=true\nok: =true\nunmet: =false", Sure: true,
		}
	case "grpc", "grpcs":
		return requests{
			Read: `'kv.v1.KV/Get {"key": {key}} -> value'`, Write: `'kv.v1.KV/Put {"key": {key}, "value": {value}}'`,
			CAS: `'kv.v1.KV/CompareAndSet {"key": {key}, "old": {old}, "new": {new}}'`,
		}
	}
	return requests{
		Read: "GET /kv/{key} -> value", Write: `'PUT /kv/{key} {"value": {value}}'`,
		CAS: `'POST /kv/{key}/cas {"old": {old}, "new": {new}}'`, Web: true,
	}
}

// usualURLs contains the URLs of the protocols that usually have these ports.
var usualURLs = map[int]string{
	5432: "postgres://postgres:${DB_PASSWORD}@${address}/postgres",
	3306: "mysql://root:${DB_PASSWORD}@${address}/test",
	6379: "redis://${address}",
}

// Draft returns the first version of a file that describes a system, with
// comments. file is the path of the new file.
func Draft(file string, w Where) ([]byte, error) {
	d := struct {
		Where
		File, Services, Addresses, URL string
		Port                           int
		Requests                       requests
	}{Where: w, File: file, Port: 8080}
	scheme := ""
	var addresses []string
	for _, e := range w.Endpoints {
		u, _, err := splitURL(secret.ReplaceAllString(e, "x"))
		if err == nil {
			err = checkParts(u)
		}
		if err != nil {
			return nil, fmt.Errorf("endpoint %s: %w", e, err)
		}
		scheme = u.Scheme
		addresses = append(addresses, strconv.Quote(e))
	}
	if len(w.Ports) > 0 {
		d.Port = w.Ports[0]
	}
	for _, port := range w.Ports {
		if url := usualURLs[port]; url != "" {
			d.Port, d.URL = port, url
			scheme, _, _ = strings.Cut(url, ":")
		}
	}
	if w.Compose != "" {
		p, err := loadProject([]string{filepath.Join(filepath.Dir(file), w.Compose)})
		var store *knownStore
		if err == nil {
			store, err = p.guessNodes()
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", w.Compose, err)
		}
		d.Services = strings.Join(p.services, ", ")
		d.Port = cmp.Or(p.usualPort(), d.Port)
		if store != nil {
			first := p.content.Services[p.services[0]]
			text, _ := os.ReadFile(p.path) // without it, no password gets into the draft
			scheme, d.Port, d.URL = store.scheme, store.portIn(first), store.urlIn(first, string(text))
		}
	}
	d.Addresses, d.Requests = strings.Join(addresses, ", "), requestsFor(scheme)
	var b bytes.Buffer
	if err := draft.Execute(&b, d); err != nil {
		return nil, fmt.Errorf("write draft: %w", err)
	}
	return b.Bytes(), nil
}
