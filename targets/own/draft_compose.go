package own

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// knownStore is a system that a draft recognizes by the name of its image or of its program, or by its port.
type knownStore struct {
	names  string // a pattern
	scheme string // or the name of the requests, for HTTP
	port   int
	// The login is in the first of these variables that a service has. The last item is the default.
	user, password, database []string
}

func knownStores() []knownStore {
	return []knownStore{
		{"postgres|postgresql|postgis|timescaledb|pgvector|spilo|patroni|citus", "postgres", 5432,
			[]string{"POSTGRES_USER", "POSTGRESQL_USERNAME", "PATRONI_SUPERUSER_USERNAME", "postgres"},
			[]string{"POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD", "PGPASSWORD_SUPERUSER", "PATRONI_SUPERUSER_PASSWORD", ""},
			[]string{"POSTGRES_DB", "POSTGRESQL_DATABASE", "postgres"}},
		{"cockroach|cockroachdb", "postgres", 26257, []string{"root"}, nil, []string{"defaultdb"}},
		{"yugabyte|yugabyted", "postgres", 5433, []string{"yugabyte"}, nil, []string{"yugabyte"}},
		{"mysql|mysqld|mariadb|mariadbd|percona-server|xtradb|percona$", "mysql", 3306, []string{"root"},
			[]string{"MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD", ""}, []string{"MYSQL_DATABASE", "MARIADB_DATABASE", "mysql"}},
		{"tidb", "mysql", 4000, []string{"root"}, nil, []string{"test"}},
		{"redis|valkey|keydb|dragonfly", "redis", 6379, nil, []string{"REDIS_PASSWORD", "VALKEY_PASSWORD", ""}, nil},
		{"mongo|mongod|mongodb", "mongodb", 27017, []string{"MONGO_INITDB_ROOT_USERNAME", "MONGODB_ROOT_USER", ""},
			[]string{"MONGO_INITDB_ROOT_PASSWORD", "MONGODB_ROOT_PASSWORD", ""}, []string{"capstan"}},
		{"cassandra|scylla", "cql", 9042, nil, nil, nil},
		{"etcd", "etcd", 2379, nil, nil, nil},
		{"consul", "consul", 8500, nil, nil, nil},
		{"zookeeper", "zookeeper", 2181, nil, nil, nil},
		{"nats", "nats", 4222, nil, nil, nil},
	}
}

// coordinators often stand beside another store, for its failover.
var coordinators = []string{"etcd", "consul", "zookeeper", "nats"}

var (
	// helpers are proxies, dashboards and the like. They may have a store in their names.
	helpers = wordPattern("haproxy|nginx|traefik|envoy|caddy|proxy|proxysql|toxiproxy|pgbouncer|pgpool|pgcat|maxscale|router|mongos|" +
		"exporter|prometheus|grafana|jaeger|jaegertracing|adminer|pgadmin4?|phpmyadmin|express|commander|redisinsight|sentinel|backup|ui")
	// jobs are programs and service names that tell of work that ends.
	jobPrograms = wordPattern("^(true|echo|psql|pg_basebackup|pg_restore|mysql|mariadb|mongosh|mongo|mongoimport|redis-cli|valkey-cli|" +
		"cqlsh|etcdctl|curl|wget|flyway|liquibase|migrate)$")
	jobNames = wordPattern("init|initdb|setup|seed|seeder|migrate|migrations?|bootstrap|job|flyway|liquibase")
)

func wordPattern(words string) *regexp.Regexp {
	return regexp.MustCompile(`(^|[^a-z])(` + words + `)($|[^a-z])`)
}

// imageOf returns the last part of the name of an image, without its tag.
func imageOf(s types.ServiceConfig) string {
	name, _, _ := strings.Cut(s.Image, "@")
	name, _, _ = strings.Cut(path.Base(name), ":")
	return name
}

func commandOf(s types.ServiceConfig) []string {
	return strings.Fields(strings.Join(slices.Concat(s.Entrypoint, s.Command), " "))
}

// programOf returns the first program that a service runs, also within `sh -c`.
func programOf(s types.ServiceConfig) string {
	words := commandOf(s)
	if len(words) > 2 && strings.HasSuffix(words[0], "sh") && strings.HasPrefix(words[1], "-") {
		if strings.ContainsAny(strings.Join(words, " "), ";&") { // a script may start a server later
			return ""
		}
		words = words[2:]
	}
	if len(words) == 0 {
		return ""
	}
	return path.Base(words[0])
}

func isHelper(s types.ServiceConfig) bool {
	command := strings.Join(commandOf(s), " ")
	return helpers.MatchString(imageOf(s)) || helpers.MatchString(s.Name) || helpers.MatchString(programOf(s)) ||
		strings.Contains(command, "--sentinel") || strings.Contains(command, "-sentinel ")
}

// isJob guesses, because only depends_on says for sure that a service ends.
func isJob(s types.ServiceConfig) bool {
	if jobPrograms.MatchString(programOf(s)) || jobNames.MatchString(imageOf(s)) {
		return true
	}
	serves := len(s.Ports)+len(s.Expose) > 0 || s.HealthCheck != nil
	ends := s.Restart == "no" || strings.HasPrefix(s.Restart, "on-failure")
	ownProgram := len(commandOf(s)) > 0 && !strings.HasPrefix(commandOf(s)[0], "-") && storeNamed(programOf(s)) == nil
	return !serves && len(s.DependsOn) > 0 && ownProgram && (ends || jobNames.MatchString(s.Name))
}

func storeNamed(name string) *knownStore {
	all := knownStores()
	for i := len(all) - 1; i >= 0; i-- { // percona-server-mongodb is no MySQL
		if wordPattern(all[i].names).MatchString(name) {
			return &all[i]
		}
	}
	return nil
}

func storeOfService(s types.ServiceConfig) *knownStore {
	if store := cmp.Or(storeNamed(imageOf(s)), storeNamed(programOf(s))); store != nil {
		return store
	}
	for _, store := range knownStores() {
		if store.port != 4000 && slices.Contains(portsOf(s), store.port) { // many servers for HTTP use 4000
			return &store
		}
	}
	return nil
}

// guessNodes chooses the services of the store that the project is about. If there is no known store, it
// chooses all services but helpers and jobs, and returns nil.
func (p *project) guessNodes() (*knownStore, error) {
	if err := p.chooseAll(); err != nil {
		return nil, err
	}
	servers := slices.DeleteFunc(slices.Clone(p.services), func(name string) bool {
		return isHelper(p.content.Services[name]) || isJob(p.content.Services[name])
	})
	if len(servers) == 0 {
		return nil, nil
	}
	p.services = servers
	var best *knownStore
	members, weight := map[int][]string{}, map[int]int{} // by the port of the store
	for _, name := range servers {
		s := p.content.Services[name]
		store := storeOfService(s)
		if store == nil {
			continue
		}
		members[store.port] = append(members[store.port], name)
		weight[store.port] += s.GetScale()
		if best == nil || outranks(store, best, weight) {
			best = store
		}
	}
	if best == nil || weight[best.port] == 1 && p.hasOwnCluster(members) {
		return nil, nil
	}
	p.services = members[best.port]
	return best, nil
}

// outranks prefers a cluster to a single node, then a store to its coordinator, then the larger one.
func outranks(a, b *knownStore, nodes map[int]int) bool {
	rank := func(s *knownStore) []int {
		isStore := 1
		if slices.Contains(coordinators, s.scheme) {
			isStore = 0
		}
		return []int{min(nodes[s.port], 2), isStore, nodes[s.port]}
	}
	return slices.Compare(rank(a), rank(b)) > 0
}

// hasOwnCluster returns true if several nodes run the same unknown program. Then it chooses these.
func (p *project) hasOwnCluster(known map[int][]string) bool {
	others := slices.Clone(p.services)
	for _, names := range known {
		others = slices.DeleteFunc(others, func(name string) bool { return slices.Contains(names, name) })
	}
	nodes := map[string]int{}
	for _, name := range others {
		s := p.content.Services[name]
		program := s.Image
		if s.Build != nil {
			program = s.Build.Context + " " + s.Build.Dockerfile + " " + s.Build.Target
		}
		nodes[program] += s.GetScale()
		if nodes[program] > 1 {
			p.services = others
			return true
		}
	}
	return false
}

// option returns the value of an option in the command of a service, or "".
func option(s types.ServiceConfig, names ...string) string {
	words := commandOf(s)
	for i, word := range words {
		name, value, joined := strings.Cut(word, "=")
		if !joined && i+1 < len(words) {
			value = words[i+1]
		}
		if slices.Contains(names, name) {
			return value
		}
	}
	return ""
}

func variableOf(s types.ServiceConfig, names []string) string {
	for i, name := range names {
		if i == len(names)-1 {
			return name
		}
		if value := s.Environment[name]; value != nil && *value != "" {
			return *value
		}
	}
	return ""
}

// portIn returns the port at which a service runs the store.
func (k *knownStore) portIn(s types.ServiceConfig) int {
	text := option(s, "--port", "-p", "port")
	if k.scheme == "postgres" {
		text = cmp.Or(text, variableOf(s, []string{"PGPORT", "POSTGRESQL_PORT_NUMBER", ""}))
	}
	port, _ := strconv.Atoi(text) // 0 if the service names no port
	return cmp.Or(port, k.port)
}

// urlIn returns the URL with the login of a service, or "" for HTTP. A password that the Compose files do
// not show, like one from .env, does not get into the draft either.
func (k *knownStore) urlIn(s types.ServiceConfig, composeText string) string {
	if protocols()[k.scheme].port == "" {
		return ""
	}
	user, database := variableOf(s, k.user), variableOf(s, k.database)
	password := cmp.Or(option(s, "--requirepass"), variableOf(s, k.password))
	inFile := slices.ContainsFunc(k.password, func(name string) bool { return s.Environment[name+"_FILE"] != nil })
	login := url.User(user).String()
	if inFile || !strings.Contains(composeText, password) {
		login += ":${DB_PASSWORD}"
	} else if password != "" {
		login += ":" + strings.ReplaceAll(url.QueryEscape(password), "+", "%20")
	}
	if login != "" {
		login += "@"
	}
	return strings.TrimSuffix(k.scheme+"://"+login+"${address}/"+url.PathEscape(database), "/")
}
