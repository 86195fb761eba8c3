package own

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capstan-dev/capstan/internal/suggest"
	"github.com/capstan-dev/capstan/nemesis"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/plan/yamlnode"
	"github.com/capstan-dev/capstan/targets"
)

// system is the content of a file in which a user describes a system.
type system struct {
	kinds []nemesis.Kind // see ReadFileWithKinds
	path  string
	// name is the path, except for the systems of the library.
	name, doc string
	topology  string

	text     []byte
	root     yamlnode.Field
	variants []variant

	// image is the name of the containers' image. If this image
	// must be built first, the field `build` is the folder with its Dockerfile
	// instead.
	image, build        string
	recipe              recipe
	files               map[string]string // for each path in the container, the path on this machine
	missing             error             // why some of these files cannot be used
	secrets             []string          // the names of the secrets that the file uses
	entrypoint, command []string
	env                 map[string]string
	data                []string
	logs                []string // log files and folders in the containers
	nodes, port         int
	memory              int64

	config *configuration // nil if the nodes take no settings

	// roles are the other nodes. A role without an image has that of the file.
	roles []role

	// localNodes lists the nodes of a system that runs in this process.
	localNodes []string
	// connect, if set, returns the store for a new connection.
	connect func(node string) any

	// project is set if the nodes are services of a Compose file.
	project *project

	// pods selects the nodes by their labels, if they run on Kubernetes.
	pods string

	// endpoints are the addresses of a system that somebody else runs.
	endpoints []string

	// url is the address by which clients connect to a node that does not speak
	// HTTP. scheme is the protocol of the node. scheme is empty for HTTP.
	url, scheme string

	ready, leader *request
	setup         []*request // the requests to send before the run
	setupEach     []*request // those that each node gets before them
	cleanup       []*request // the requests to send after the run
	claimed       []claim
	recovery      recovery
	levels        []targets.Level
	tasks         map[string]task
	thresholds    map[string][]string

	// requests contains the request for each operation, by workload
	// and verb.
	requests map[string]map[string]*request
	answers  meanings
	headers  map[string]string
	// If `sql` is set, it performs the operations, and the file has no requests.
	sql *dialect
	// If `collection` is set, capstan runs transactions of MongoDB in it.
	collection string
	// client is the command of a program that performs the operations. If
	// `client` is set, the file has no requests.
	client    []string
	workloads []string
}

// ReadFile reads the description of a system. The error lists all mistakes, each with
// its line. A path like "library:mongodb" names a system that comes with capstan.
func ReadFile(path string) (*Target, error) { return ReadFileWithKinds(path, nil) }

// ReadFileWithKinds is like ReadFile. The promises of the file may name the given kinds
// of faults, besides the usual ones.
func ReadFileWithKinds(path string, kinds []nemesis.Kind) (*Target, error) {
	text, name, err := readText(path)
	if err != nil {
		return nil, err
	}
	root, err := yamlnode.ReadFile(path, text)
	if err != nil {
		return nil, err
	}
	if root.Node == nil {
		return nil, &yamlnode.Error{File: path, Line: 1, Col: 1, Msg: "the file is empty; want a description of a system"}
	}
	all, err := readTopologies(path, name, root, kinds)
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		s.text = text
		s.markLevelsOfClients()
	}
	return &Target{all}, nil
}

func newSystem(path string, root yamlnode.Field) *system {
	return &system{path: path, root: root, nodes: 1, requests: map[string]map[string]*request{}, answers: meanings{errors: usualErrors()}}
}

func readSystem(path string, root yamlnode.Field, kinds []nemesis.Kind) (*system, error) {
	r := &reader{Reader: yamlnode.Reader{File: path}, s: newSystem(path, root), variables: nodeVariables()}
	r.s.kinds = kinds
	r.readSystem(root)
	return r.s, errors.Join(r.Errs...)
}

// reader reads the fields of a file into a system.
type reader struct {
	yamlnode.Reader
	s *system
	// variables lists what the commands of nodes can use, besides levels.
	variables []string
	hasClient bool
	isRole    bool
}

// nodeFields returns the fields that say how nodes start. Roles have them, too.
func (r *reader) nodeFields() map[string]func(yamlnode.Field) {
	s := r.s
	fields := map[string]func(yamlnode.Field){
		"image":       func(f yamlnode.Field) { s.image = r.Text(f) },
		"build":       func(f yamlnode.Field) { s.build = r.localPath(f) },
		"files":       func(f yamlnode.Field) { s.files = r.localFiles(f) },
		"command":     func(f yamlnode.Field) { s.command = r.readCommand(f, r.variables) },
		"entrypoint":  func(f yamlnode.Field) { s.entrypoint = r.readCommand(f, r.variables) },
		"env":         func(f yamlnode.Field) { s.env = r.environment(f) },
		"data":        func(f yamlnode.Field) { s.data = r.Texts(f) },
		"nodes":       func(f yamlnode.Field) { s.nodes = r.Integer(f, 1, 100) },
		"port":        func(f yamlnode.Field) { s.port = r.Integer(f, 1, 65535) },
		"memory":      func(f yamlnode.Field) { s.memory = r.size(f) },
		"ready":       func(f yamlnode.Field) { s.ready = r.question(f, "ready", verb{}) },
		"setup":       func(f yamlnode.Field) { s.setup = r.requestList(f, "setup") },
		"setup-each":  func(f yamlnode.Field) { s.setupEach = r.requestList(f, "setup") },
		"maintenance": func(f yamlnode.Field) { s.tasks = r.readMaintenance(f) },
		"unmet":       func(f yamlnode.Field) { s.answers.unmet = r.conditions(f, 300, 599) },
		"headers":     func(f yamlnode.Field) { s.headers = r.readHeaders(f) },
	}
	fields[settingsName] = func(yamlnode.Field) {} // it is read before the commands, which may use it
	maps.Copy(fields, r.recipeFields())
	return fields
}

func (r *reader) readSystem(root yamlnode.Field) {
	s := r.s
	fields := r.nodeFields()
	maps.Copy(fields, map[string]func(yamlnode.Field){
		"pods":       func(f yamlnode.Field) { s.pods = r.selector(f) },
		"roles":      func(f yamlnode.Field) { s.roles = r.readRoles(f) },
		"logs":       func(f yamlnode.Field) { s.logs = r.Texts(f) },
		"cleanup":    func(f yamlnode.Field) { s.cleanup = r.requestList(f, "cleanup") },
		"leader":     func(f yamlnode.Field) { s.leader = r.question(f, "leader", verb{answers: "the name of a node"}) },
		"claim":      func(f yamlnode.Field) { s.claimed = r.claims(f) },
		"promises":   func(f yamlnode.Field) { s.claimed = r.promises(f) },
		"failover":   func(f yamlnode.Field) { s.recovery.failover = r.readFailover(f) },
		"thresholds": func(f yamlnode.Field) { s.thresholds = r.readThresholds(f) },
		"operator":   r.readOperator,
		"repair":     func(f yamlnode.Field) { s.recovery.repair = r.Text(f) },
		"about":      func(f yamlnode.Field) { s.doc = r.Text(f) },
		"ok":         func(f yamlnode.Field) { s.answers.ok = r.conditions(f, 200, 299) },
		"fail":       func(f yamlnode.Field) { s.answers.fail = r.conditions(f, 300, 599) },
		"error":      func(f yamlnode.Field) { s.answers.errors = r.conditions(f, 300, 599) },
		"client":     func(f yamlnode.Field) { s.client = r.readCommand(f, []string{"name", "address"}) },
		"workloads":  func(f yamlnode.Field) { s.workloads = r.choices(f, "workload", workloadNames()) },
	})
	given := map[string]*yamlnode.Field{}
	r.Each(root, func(name string, _, f yamlnode.Field) { given[name] = &f })
	r.hasClient = given["client"] != nil
	// The other fields depend on these, and each of these on those before it.
	for _, first := range []struct {
		name string
		read func(yamlnode.Field)
	}{
		{"levels", func(f yamlnode.Field) { s.levels = r.readLevels(f) }},
		{"compose", func(f yamlnode.Field) { s.project = r.readProject(f, given["services"]) }},
		{"services", func(yamlnode.Field) {}},
		{"endpoints", func(f yamlnode.Field) { s.endpoints = r.urls(f); s.findScheme() }},
		{"url", func(f yamlnode.Field) { s.url = r.readURL(f); s.findScheme() }},
		{"sql", func(f yamlnode.Field) { r.readDialect(f, given["levels"]) }},
		{"transactions", func(f yamlnode.Field) { r.readCollection(f, given["levels"]) }},
	} {
		fields[first.name] = func(yamlnode.Field) {}
		if given[first.name] != nil {
			first.read(*given[first.name])
		}
	}
	if s.protocol().read == nil { // there is an error for the URL, and no request can be read
		return
	}
	if f := given["roles"]; f != nil {
		r.nameRoles(*f)
	}
	if f := given[settingsName]; f != nil {
		s.config = r.readConfiguration(*f)
	}
	for name, verbs := range verbsOf() {
		fields[name] = func(f yamlnode.Field) { r.workload(f, name, verbs) }
	}
	fields["variants"] = func(f yamlnode.Field) { s.variants = r.readVariants(f, given) }
	r.Fields(root, fields)
	for _, role := range s.roles {
		s.missing = errors.Join(s.missing, role.missing)
	}
	if len(r.Errs) == 0 {
		r.check(root)
	}
	if len(r.Errs) == 0 {
		r.checkUseless(given)
		r.checkPlace(root)
		r.checkTasks(root)
	}
}

func (s *system) findScheme() {
	for _, text := range append(slices.Clone(s.endpoints), s.url) {
		if scheme, _, _ := strings.Cut(text, ":"); !isHTTP(scheme) {
			s.scheme = cmp.Or(strings.Replace(scheme, "grpcs", "grpc", 1), s.scheme)
		}
	}
}

// checkUseless returns errors for fields that capstan would ignore.
func (r *reader) checkUseless(given map[string]*yamlnode.Field) {
	s := r.s
	for _, rule := range []struct {
		fits   bool
		with   string
		fields []string
	}{
		{s.hasImage(), "image or build", []string{"files", "entrypoint", "command", "env", "data", "nodes", "memory", "roles"}},
		{s.hasImage() || len(s.endpoints) > 0, "image or build", []string{settingsName}}, // a copy of a file may point to running servers
		{s.config != nil, "the field settings", []string{"thresholds"}},
		{len(s.client) == 0, "requests, not with a client program", []string{"transactions", "setup-each"}},
		{len(s.endpoints) == 0, "image, build, compose or pods", []string{"port", "url"}},
		{len(s.endpoints) == 0 && s.pods == "", "image, build or compose", []string{"logs"}},
		{s.protocol().web, "requests over HTTP or gRPC", []string{"headers"}},
		{given["promises"] == nil, "a file that has no field promises; keep only one of the two", []string{"claim"}},
		{s.project != nil, "compose", []string{"services"}},
		{s.project != nil || s.pods != "" || len(s.endpoints) > 0, "compose, pods or endpoints, because capstan removes the containers that it starts", []string{"cleanup"}},
		{len(s.client) > 0, "client", []string{"workloads"}},
		{len(s.client) == 0 && !s.protocol().statements, "requests over HTTP or gRPC, or for MongoDB, NATS or ZooKeeper", []string{"ok", "fail", "unmet", "error", "headers"}},
	} {
		for _, name := range rule.fields {
			if f := given[name]; f != nil && !rule.fits {
				r.Errorf(*f, "this field has a meaning only with %s", rule.with)
			}
		}
	}
}

// check returns errors for missing fields, and for fields that contradict each other.
func (r *reader) check(root yamlnode.Field) {
	s := r.s
	where := 0
	for _, given := range []bool{s.image != "" || s.recipe != nil, s.build != "", s.project != nil, s.pods != "", len(s.endpoints) > 0} {
		if given {
			where++
		}
	}
	switch {
	case where != 1:
		r.Errorf(root, "want one of image, build, compose, pods and endpoints: an image for the nodes, the folder of a Dockerfile, a Compose file, the labels of pods on Kubernetes, or the URLs of a system that runs already")
	case len(s.endpoints) == 0 && s.port == 0:
		r.Errorf(root, "the field port is missing: the port at which the nodes answer")
	case s.sql != nil && len(s.requests)+len(s.client) > 0:
		r.Errorf(root, "the field sql performs all operations; remove it, or the requests and the client program")
	case len(s.requests) == 0 && len(s.client) == 0 && s.sql == nil && s.collection == "":
		r.Errorf(root, "nothing tells how to use the system; want at least one workload (%s) with its requests, the field sql, or a client program", strings.Join(workloadNames(), ", "))
	case s.collection != "" && len(s.requests["append"])+len(s.requests["wr"])+len(s.requests["bank"]) > 0:
		r.Errorf(root, "the field transactions performs append, wr and bank; remove it, or the requests of these workloads")
	case len(s.client) > 0 && len(s.workloads) == 0:
		r.Errorf(root, "the field workloads is missing: those that the client program can do, of %s", strings.Join(workloadNames(), ", "))
	case len(s.client) > 0 && len(s.requests) > 0:
		r.Errorf(root, "a client program performs all operations; remove it, or the requests")
	}
	if n := len(s.endpoints); n > 0 {
		s.nodes = n
	}
	if s.project != nil {
		s.nodes = s.project.nodes
	}
}

func (r *reader) workload(f yamlnode.Field, name string, verbs map[string]verb) {
	if verbs == nil {
		r.Errorf(f, "workload %s has no requests; use a client program, with \"workloads: %[1]s\"", name)
		return
	}
	if r.s.protocol().statements && !slices.Contains(singleStatements(), name) {
		r.Errorf(f, "workload %s needs more than single statements; use the field sql, a client program, or one of %s", name, strings.Join(singleStatements(), ", "))
		return
	}
	requests := map[string]*request{}
	fields := map[string]func(yamlnode.Field){}
	for v, what := range verbs {
		fields[v] = func(f yamlnode.Field) { requests[v] = r.operation(f, what) }
	}
	r.Fields(f, fields)
	for v, what := range verbs {
		if requests[v] == nil && !what.optional && len(r.Errs) == 0 {
			r.Errorf(f, "the request for %s is missing", v)
		}
	}
	r.s.requests[name] = requests
}

func (r *reader) requestList(f yamlnode.Field, name string) (all []*request) {
	for _, item := range r.Items(f) {
		all = append(all, r.question(item, name, verb{}))
	}
	return all
}

func (r *reader) readLevels(f yamlnode.Field) (levels []targets.Level) {
	r.Each(f, func(name string, _, values yamlnode.Field) {
		levels = append(levels, targets.Level{Name: name, Doc: "of " + strings.TrimPrefix(r.File, "library:"), Values: r.Texts(values)})
	})
	return levels
}

func (r *reader) size(f yamlnode.Field) int64 {
	n, err := plan.ParseSize(r.Text(f))
	if err != nil {
		r.Errorf(f, "want a size like 256MiB, got %s", yamlnode.Describe(f.Node))
	}
	return n
}

var quotes = regexp.MustCompile(`["'\\]`)

// readCommand reads a command: a list, or a text that is split at its spaces.
func (r *reader) readCommand(f yamlnode.Field, known []string) []string {
	for _, item := range r.Items(f) {
		r.checkVariables(item, item.Node.Value, known)
	}
	if f.IsList() {
		return r.Texts(f)
	}
	text := r.Text(f)
	if quotes.MatchString(text) {
		r.Errorf(f, "no shell reads this command; write a list: [program, 'first argument', 'second argument']")
	}
	return strings.Fields(text)
}

func (r *reader) environment(f yamlnode.Field) map[string]string {
	r.Each(f, func(_ string, _, value yamlnode.Field) { r.checkVariables(value, value.Node.Value, r.variables) })
	return r.Map(f)
}

// checkVariables returns errors for unknown variables in a text. The names of levels are variables as well.
func (r *reader) checkVariables(f yamlnode.Field, text string, known []string) {
	known = slices.Clone(known)
	if r.s.config != nil {
		known = append(known, settingsName)
	}
	for _, l := range r.s.levels {
		known = append(known, l.Name)
		if p := "{" + l.Name + "}"; strings.Contains(text, p) && !strings.Contains(text, "$"+p) {
			r.Errorf(f, "only requests use a level as %s; write $%[1]s here", p)
		}
	}
	for _, m := range variable.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(known, m[1]) {
			r.Errorf(f, "unknown variable %s%s; there are: ${%s}", m[0], suggest.Hint(m[1], known), strings.Join(known, "}, ${"))
		}
	}
}

// localPath reads a path that is relative to the file's folder.
func (r *reader) localPath(f yamlnode.Field) string {
	path := r.Text(f)
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(r.File), path)
	}
	return path
}

func (r *reader) localFiles(f yamlnode.Field) map[string]string {
	files := map[string]string{}
	r.Each(f, func(name string, at, value yamlnode.Field) {
		if !strings.HasPrefix(name, "/") {
			r.Errorf(at, "%q is a path in the container, which must begin with /", name)
		}
		files[name] = r.localPath(value)
		if _, err := os.Stat(files[name]); err != nil { // a missing file may be created later, by a build
			r.s.missing = errors.Join(r.s.missing, r.errorAt(value, err))
		}
	})
	return files
}

var secret = regexp.MustCompile(`\$\{([A-Z][A-Z0-9_]*|file:[^{}]+)\}`)

// fillSecrets replaces environment variables and files, like ${PASSWORD} and
// ${file:/run/secrets/db}, by their contents. If a secret is missing, the file
// can be read, but the system cannot be started.
func (r *reader) fillSecrets(f yamlnode.Field, text string, encode func(string) string) string {
	return secret.ReplaceAllStringFunc(text, func(name string) string {
		r.s.secrets = append(r.s.secrets, name)
		value, err := plan.LookUpSecret(name[2 : len(name)-1])
		if err != nil {
			r.s.missing = errors.Join(r.s.missing, r.errorAt(f, err))
		}
		return encode(value)
	})
}

var fileOption = regexp.MustCompile(fileOptions + `([^/&][^&]*)`)

// localOptions makes the paths in the options of a URL relative to the file's
// folder.
func (r *reader) localOptions(text string) string {
	folder := strings.ReplaceAll(url.QueryEscape(r.s.folder()), "$", "$$")
	return fileOption.ReplaceAllString(text, "${1}"+folder+"/${2}")
}

func (r *reader) errorAt(f yamlnode.Field, err error) error {
	return &yamlnode.Error{File: r.File, Line: f.Node.Line, Col: f.Node.Column, Field: f.Path, Msg: err.Error()}
}

func (r *reader) readHeaders(f yamlnode.Field) map[string]string {
	headers := r.Map(f)
	r.Each(f, func(name string, _, value yamlnode.Field) {
		headers[name] = r.fillSecrets(value, headers[name], func(text string) string { return text })
	})
	return headers
}

func (r *reader) urls(f yamlnode.Field) (all []string) {
	first := ""
	for _, item := range r.Items(f) {
		text := r.localOptions(r.fillSecrets(item, r.Text(item), url.PathEscape))
		u, _, err := splitURL(text)
		if err == nil {
			err = checkParts(u)
			first = cmp.Or(first, u.Scheme)
		}
		if err == nil && strings.TrimRight(u.Scheme, "s") != strings.TrimRight(first, "s") {
			err = fmt.Errorf("all endpoints must have the same protocol; this one has %s, and the first one %s", u.Scheme, first)
		}
		if err != nil {
			r.Errorf(item, "%v", err)
		}
		all = append(all, strings.TrimSuffix(text, "/"))
	}
	return all
}

// folder returns the folder of the file. Paths in the file are relative to this
// folder.
func (s *system) folder() string { return filepath.Dir(s.path) }
