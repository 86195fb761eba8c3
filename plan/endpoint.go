package plan

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Endpoint contains the addresses of a system that capstan does not run itself.
// An Endpoint has one address for the whole system, or one for each node. An
// address may contain passwords, but only the method Addresses returns them.
// Everywhere else, and in every file, a name replaces each password: ${NAME}
// stands for an environment variable, and ${file:PATH} for the content of a
// file. If you have the passwords, you can therefore run a saved plan again.
type Endpoint struct {
	given string // one address per line
	// also has names of secrets that the addresses do not contain, like
	// "${TOKEN}".
	also string
}

// NewEndpoint returns the endpoint with these addresses. The addresses may
// contain names such as ${NAME} instead of passwords.
func NewEndpoint(addresses ...string) Endpoint { return Endpoint{given: strings.Join(addresses, "\n")} }

var (
	nameInEndpoint = regexp.MustCompile(`\$\{([^{}]+)\}`)
	// A password stands before the last @, or is the value of a field with a
	// name like "password". The expressions may also match a text that is not a
	// secret.
	passwordInURL = regexp.MustCompile(`^(?:\$\{[^{}]*\}|[^:/?#\s$])*:(.+)@`)
	secretField   = regexp.MustCompile(`(?i)[\w.-]*(?:password|passwd|pwd|secret|token|credentials?|signature|key)` +
		`\s*=\s*('[^']*'|"[^"]*"|[^&;\s]+)`)
	// plainField matches those of these fields that name a file, a column or a switch.
	plainField = regexp.MustCompile(`(?i)^(?:ssl|tls|partition|routing|shard|sort|hash|range|row|public|cache|idempotency)[_.-]?key\s*=` +
		`|^[^=]*=\s*(?:true|false)$`)

	scheme = regexp.MustCompile(`^(?:jdbc:)?[a-zA-Z][\w+.-]*://`)
	// hosts matches a list of hosts with their ports, up to the path or the query.
	hosts = regexp.MustCompile(`^` + host + `(?:,` + host + `)*(?:[/?#]|$)`)
	// serverAfterPassword matches the end of a password and a host that cannot be a part of it.
	serverAfterPassword = regexp.MustCompile(`^([^/?#]*)@[\w.,:\[\]-]*(?:\.[a-zA-Z]+|:[0-9]+)[/?]`)
)

const host = `(?:\w+://)?(?:[^:/?#\s,]*@)?(?:\[[^\]]*\]|[^:@/?#\s,]+)(?::(?:[0-9]+|\$\{[^{}]*\}))?`

// passwordIn returns the place of the password in user:password@host.
func passwordIn(address string) (at, end int, found bool) {
	at = len(scheme.FindString(address))
	rest := address[at:]
	m := passwordInURL.FindStringSubmatchIndex(rest)
	dataSource := strings.Contains(rest, "@tcp(") || strings.Contains(rest, "@unix(") // of MySQL's driver, which takes any password
	switch {
	case m == nil, hosts.MatchString(rest) && !dataSource, strings.Contains(rest[:m[2]], "@tcp("):
		return 0, 0, false
	case at == 0 && strings.Contains(rest[:m[2]], "="): // like host=db:5432 user=ali@db
		return 0, 0, false
	}
	if server := serverAfterPassword.FindStringSubmatchIndex(rest[m[2]:]); server != nil && at > 0 {
		m[3] = m[2] + server[3]
	}
	return at + m[2], at + m[3], m[3] > m[2]
}

// secretsIn returns the start and the end of each secret in a text with one address per line.
func secretsIn(text string) (places [][2]int) {
	offset := 0
	for address := range strings.SplitSeq(text, "\n") {
		at, end, found := passwordIn(address)
		if found {
			places = append(places, [2]int{offset + at, offset + end})
		}
		for _, m := range secretField.FindAllStringSubmatchIndex(address[end:], -1) {
			if !plainField.MatchString(address[end:][m[0]:m[1]]) {
				places = append(places, [2]int{offset + end + m[2], offset + end + m[3]})
			}
		}
		offset += len(address) + 1
	}
	return places
}

// secretName replaces a password that was given in plain text.
const secretName = "CAPSTAN_SECRET"

// PlainSecrets returns the secrets that the addresses contain in plain text.
// The keys of the map are the names that replace the secrets.
func (e Endpoint) PlainSecrets() map[string]string {
	clear := map[string]string{}
	e.replace(func(name, secret string) { clear[name] = secret })
	return clear
}

// Shown returns the addresses, with their secrets replaced by names.
func (e Endpoint) Shown() []string {
	return strings.Split(e.replace(func(string, string) {}), "\n")
}

// String returns the addresses that Shown returns, with commas between them.
func (e Endpoint) String() string { return strings.Join(e.Shown(), ", ") }

// MarshalText implements encoding.TextMarshaler.
func (e Endpoint) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

func (e Endpoint) replace(note func(name, secret string)) string {
	names := map[string]string{}
	n := 0
	next := func() string {
		for {
			n++
			name := secretName
			if n > 1 {
				name += "_" + strconv.Itoa(n)
			}
			if !strings.Contains(e.given, "${"+name+"}") {
				return name
			}
		}
	}
	var b strings.Builder
	from := 0
	for _, place := range secretsIn(e.given) {
		at, end := place[0], place[1]
		secret := e.given[at:end]
		if nameInEndpoint.FindString(secret) == secret {
			continue
		}
		name := names[secret] // all nodes usually have the same password, so use the same name
		if name == "" {
			name = next()
			names[secret] = name
			note(name, secret)
		}
		b.WriteString(e.given[from:at] + "${" + name + "}")
		from = end
	}
	return b.String() + e.given[from:]
}

// IsZero reports whether there is no address.
func (e Endpoint) IsZero() bool { return e.given == "" }

// Secret reports whether there is a secret.
func (e Endpoint) Secret() bool { return nameInEndpoint.MatchString(e.also + e.String()) }

// AlsoMask returns an Endpoint that also masks the secrets with these names, like
// "${TOKEN}". The secrets may be used elsewhere, for example in the header of a
// request.
func (e Endpoint) AlsoMask(names ...string) Endpoint {
	e.also += strings.Join(names, "")
	return e
}

// Addresses returns the addresses with their secrets, so that clients can
// connect.
func (e Endpoint) Addresses() ([]string, error) {
	if e.IsZero() {
		return nil, nil
	}
	var errs []error
	all := strings.Split(e.given, "\n")
	for i := range all {
		all[i] = nameInEndpoint.ReplaceAllStringFunc(all[i], func(name string) string {
			value, err := LookUpSecret(name[2 : len(name)-1])
			errs = append(errs, err)
			return value
		})
	}
	return all, errors.Join(errs...)
}

// LookUpSecret returns the secret that ${NAME} stands for. NAME is an environment
// variable, or a file like file:/run/secrets/db.
func LookUpSecret(name string) (string, error) {
	if file, ok := strings.CutPrefix(name, "file:"); ok {
		b, err := os.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("read the secret that ${%s} stands for: %w", name, err)
		}
		return strings.TrimRight(string(b), "\r\n"), nil
	}
	value, ok := os.LookupEnv(name)
	if !ok {
		return "", fmt.Errorf("${%s} stands for a secret in the environment variable %s, which is not set", name, name)
	}
	return value, nil
}

// minSecret is the minimum length of a secret that is replaced anywhere in a
// text. Shorter secrets may also be parts of ordinary words.
const minSecret = 4

// Mask replaces all secrets of the endpoint in a text, for example in an error
// of a driver. Mask also finds secrets that are encoded, for example as part of
// a URL.
func (e Endpoint) Mask(text string) string {
	if text == "" || !e.Secret() {
		return text
	}
	addresses, _ := e.Addresses() // if a secret cannot be read now, no text can contain it
	var words []spelling
	for name, secret := range NewEndpoint(addresses...).PlainSecrets() {
		words = append(words, spellings(name, secret)...)
	}
	for _, m := range nameInEndpoint.FindAllStringSubmatch(e.given+e.also, -1) {
		if secret, err := LookUpSecret(m[1]); err == nil {
			words = append(words, spellings(m[1], secret)...)
		}
	}
	// The longest spellings come first, because one spelling may be part of
	// another.
	slices.SortStableFunc(words, func(a, b spelling) int { return len(b.secret) - len(a.secret) })
	var pairs []string
	for _, w := range words {
		pairs = append(pairs, w.secret, w.name)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// A spelling is one form in which a secret can occur in a text, with the name
// that is shown instead.
type spelling struct{ secret, name string }

func spellings(name, secret string) (words []spelling) {
	secret = strings.Trim(secret, `'"`)
	all := []string{secret}
	if plain, err := url.PathUnescape(secret); err == nil {
		all = append(all, plain)
	}
	for _, s := range all {
		quoted := strconv.Quote(s)
		for _, s := range []string{s, quoted[1 : len(quoted)-1], url.QueryEscape(s), url.PathEscape(s), url.UserPassword("", s).String()[1:]} {
			switch {
			case len(s) >= minSecret:
				words = append(words, spelling{s, "${" + name + "}"})
			case s != "":
				words = append(words, spelling{":" + s + "@", ":${" + name + "}@"}, spelling{"=" + s, "=${" + name + "}"})
			}
		}
	}
	return words
}
