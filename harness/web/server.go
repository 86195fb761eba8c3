// Package web shows run directories in a browser: a list, two runs side by
// side, and unfinished runs. The package never changes a run.
package web

import (
	"crypto/subtle"
	_ "embed"
	"fmt"
	"html/template"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capstan-dev/capstan/internal/humanize"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/reports"
	"github.com/capstan-dev/capstan/reports/overview"
)

//go:embed web.tmpl.html
var pages string

//go:embed web.css
var style string

//go:embed live.js
var script string

// Server serves the runs in a folder.
type Server struct {
	dir   string
	root  *os.Root
	token string
	pages *template.Template

	mu    sync.Mutex
	known map[string]entry
}

// New returns a server for the runs in the folder dir. If `token` is not empty,
// each request must contain it. Otherwise, the server only answers requests to
// local names like localhost, so that no web site can read the runs through a
// domain name that points to this machine.
func New(dir, token string) (*Server, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("serve: %w", err)
	}
	parsed, err := template.New("web").Funcs(template.FuncMap{"clean": reports.Clean, "ago": formatAge, "report": reportURL}).Parse(pages)
	if err != nil {
		return nil, fmt.Errorf("serve: %w", err)
	}
	return &Server{dir: dir, root: root, token: token, pages: parsed, known: map[string]entry{}}, nil
}

// Close closes the folder.
func (s *Server) Close() error { return s.root.Close() }

// Handler answers requests.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.showList)
	mux.HandleFunc("GET /overview", s.showOverview)
	mux.HandleFunc("GET /compare", s.showTwo)
	mux.HandleFunc("GET /live", s.showLive)
	mux.HandleFunc("GET /events", s.sendEvents)
	mux.HandleFunc("GET /runs/{path...}", s.serveFile)
	mux.HandleFunc("GET /web.css", serveOwn("text/css; charset=utf-8", reports.Style(), style))
	mux.HandleFunc("GET /live.js", serveOwn("text/javascript; charset=utf-8", script))
	return s.guardRequests(mux)
}

// serveOwn returns a handler for a file that all pages of this package need.
func serveOwn(kind string, parts ...string) http.HandlerFunc {
	text := strings.Join(parts, "")
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", kind)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
	}
}

// cookieName returns the name of the cookie with the token. A browser sends the
// same cookies to all ports of a machine, so the name contains the port.
func cookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "capstan-token" + port
}

// guardRequests refuses requests that may come from another web site.
// guardRequests also tells browsers not to share the pages with other sites.
func (s *Server) guardRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Content-Security-Policy", "frame-ancestors 'self'")
		switch {
		case s.token == "" && !isLocalName(r.Host):
			http.Error(w, "capstan serve only answers requests to localhost", http.StatusForbidden)
		case s.token != "" && r.URL.Query().Has("token"):
			if !s.isValidToken(r.URL.Query().Get("token")) {
				http.Error(w, "wrong token", http.StatusForbidden)
				return
			}
			http.SetCookie(w, &http.Cookie{Name: cookieName(r), Value: s.token, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
			http.Redirect(w, r, "/", http.StatusSeeOther)
		case s.token != "" && !s.isAllowed(r):
			http.Error(w, "open the address that capstan serve printed: it has the token", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func (s *Server) isValidToken(token string) bool {
	return subtle.ConstantTimeCompare([]byte(token), []byte(s.token)) == 1
}

func (s *Server) isAllowed(r *http.Request) bool {
	c, err := r.Cookie(cookieName(r))
	return err == nil && s.isValidToken(c.Value)
}

// isLocalName returns true for localhost and loopback addresses. No web site
// can have such a name.
func isLocalName(host string) bool {
	name, _, err := net.SplitHostPort(host)
	if err != nil {
		name = strings.Trim(host, "[]")
	}
	ip := net.ParseIP(name)
	return name == "localhost" || ip != nil && ip.IsLoopback()
}

// policy is the content security policy for the pages of this package. Reports
// have their own policy.
const policy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; frame-src 'self'; frame-ancestors 'self'; form-action 'self'; base-uri 'none'"

func (s *Server) show(w http.ResponseWriter, page string, data any) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", policy)
	if err := s.pages.ExecuteTemplate(w, page, data); err != nil {
		fmt.Fprintf(w, "\n<p>error: %s</p>", template.HTMLEscapeString(err.Error()))
	}
}

func fail(w http.ResponseWriter, err error) {
	http.Error(w, reports.Clean(err.Error()), http.StatusInternalServerError)
}

func (s *Server) showList(w http.ResponseWriter, _ *http.Request) {
	runs, err := s.listRuns()
	if err != nil {
		fail(w, err)
		return
	}
	slices.SortStableFunc(runs, func(a, b entry) int { return b.Changed.Compare(a.Changed) })
	s.show(w, "list", map[string]any{"Dir": s.dir, "Runs": runs})
}

// showOverview shows the overview of all finished runs.
func (s *Server) showOverview(w http.ResponseWriter, _ *http.Request) {
	all, err := s.listRuns()
	if err != nil {
		fail(w, err)
		return
	}
	var runs []overview.Run
	for _, e := range all {
		if e.State == finished {
			e.Run.Dir = path.Join("runs", e.Name)
			runs = append(runs, e.Run)
		}
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if err := overview.New("", runs).HTML(w); err != nil {
		fail(w, err)
	}
}

// serveFile sends a file of a run. If the report is not written yet, serveFile
// creates it from the journal.
func (s *Server) serveFile(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("path")
	if !fs.ValidPath(name) {
		http.NotFound(w, r)
		return
	}
	dir := path.Dir(name)
	if path.Base(name) == "report.html" && s.isRun(dir) {
		s.serveReport(w, r, dir)
		return
	}
	if !fileExists(s.root.FS(), name) { // for a folder, fileExists also returns false
		http.Error(w, "there is no such file; perhaps somebody has removed the run", http.StatusNotFound)
		return
	}
	// A browser must never execute what a system under test wrote.
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if path.Base(dir) == "porcupine" && path.Ext(name) == ".html" && s.isRun(path.Dir(dir)) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Add("Content-Security-Policy",
			"sandbox allow-scripts; default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'")
	}
	http.ServeFileFS(w, r, s.root.FS(), name)
}

func (s *Server) serveReport(w http.ResponseWriter, r *http.Request, dir string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if file := path.Join(dir, "report.html"); fileExists(s.root.FS(), file) {
		http.ServeFileFS(w, r, s.root.FS(), file)
		return
	}
	page, err := renderReport(r.Context(), s.runDir(dir))
	if err != nil {
		fail(w, err)
		return
	}
	w.Write(page)
}

func (s *Server) runDir(name string) plan.Dir {
	return plan.Dir(filepath.Join(s.dir, filepath.FromSlash(name)))
}

// isRun returns true if the served folder has a run with this name. The run has
// no plan if another tool recorded its history.
func (s *Server) isRun(name string) bool {
	has := func(file string) bool { return fileExists(s.root.FS(), path.Join(name, file)) }
	return fs.ValidPath(name) && (has("plan.yaml") || has("run.json"))
}

// reportURL returns the address of a run's report. reportURL escapes special
// characters in the run's name.
func reportURL(name string) string {
	u := url.URL{Path: "runs/" + name + "/report.html"}
	return u.String()
}

func formatAge(t time.Time) string {
	d := time.Since(t)
	switch {
	case d < 2*time.Minute:
		return humanize.PreciseTime(d, 0) + " ago"
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f min ago", d.Minutes())
	}
	return t.Format("2006-01-02 15:04")
}
