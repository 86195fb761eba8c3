package settings

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Scheme describes the settings of the servers of one topology.
type Scheme struct {
	// File is the usual name of a configuration, for messages.
	File   string
	Format Format
	// Canonical, if set, returns the one spelling of a setting. The result must be its own canonical form.
	// An empty name drops the setting.
	Canonical func(name, value string) (string, string)
	// Repeats lists the settings for which each line of a file adds to the earlier ones. Their values have several lines.
	Repeats string
	// Defaults has defaults of the vendor that the servers do not report, or that levels depend on.
	Defaults List
	// Tuning is what capstan chooses unless somebody else does.
	Tuning List
	Owned  []Owned
	// Sizes lists the settings that allocate memory, and Memory is what a node has, in bytes.
	Sizes  string
	Memory int64
	// Units has the unit of a number without one, for those of Sizes that do not count bytes.
	Units map[string]string
	// Adapt, if set, is called for the settings that are not owned. If it returns a reason, the servers get the
	// value `instead`. If this is empty, they get what they would have got without the setting.
	Adapt func(Setting) (instead, why string)
	// Check, if set, refuses values that the servers would ignore or misread without a sign.
	Check  func(Setting) error
	Levels []Level
	// InImage lists the paths at which an image may have a configuration. They may have wildcards, and variables of
	// the image. The first that exists counts.
	InImage []string
	// EnvPrefix, if set, begins the variables of an image that are settings.
	EnvPrefix string
}

// Owned are settings that only capstan may choose.
type Owned struct {
	// Names are separated by spaces, and may have wildcards.
	Names string
	// Why continues the words "replaced, because".
	Why string
}

// These are the usual reasons for owning a setting.
const (
	Addresses = "capstan chooses the names and addresses of the nodes"
	Folders   = "capstan chooses the files and folders of the nodes"
	Security  = "capstan's nodes have no TLS and no passwords"
	Logs      = "capstan collects the logs"
	Machine   = "it depends on a machine that is not here"
	Layout    = "capstan's topology decides this"
)

// Overruled is the reason for a setting of the image that contradicts a level.
const Overruled = "you gave a level that sets it"

// Level is a level of the topology that stands for settings.
type Level struct {
	Name string
	// Values has the settings for each value of the level, the default first.
	Values []LevelValue
	// InSession is true if clients apply the level to their sessions. The level then changes no server.
	InSession bool
}

// LevelValue is one value of a level, and the settings that it stands for.
type LevelValue struct {
	Value string
	Sets  List
}

// Other is the value of a level if the settings are those of none of its values.
const Other = "server"

// Direct returns a level whose values are those of one setting.
func Direct(level, setting string, values ...string) Level {
	l := Level{Name: level}
	for _, v := range values {
		l.Values = append(l.Values, LevelValue{v, List{{Name: setting, Value: v}}})
	}
	return l
}

// Sets returns the settings that a value of the level stands for.
func (l Level) Sets(value string) (sets List) {
	for _, v := range l.Values {
		if v.Value != value {
			continue
		}
		for _, s := range v.Sets {
			sets = append(sets, Setting{Name: s.Name, Value: s.Value, By: ByLevel, From: l.Name})
		}
	}
	return sets
}

// Contradicting returns those of the settings that a value of the level sets otherwise.
func (l Level) Contradicting(value string, settings List) List {
	sets := l.Sets(value)
	return settings.Where(func(s Setting) bool {
		want, set := sets.Find(s.Name)
		return set && s.Replaced == "" && !Same(s.Value, want.Value)
	})
}

// Follow returns the levels after the open ones have taken the values that the settings amount to.
func (c Scheme) Follow(levels, open map[string]string, settings List) map[string]string {
	levels = maps.Clone(levels)
	for _, l := range c.Levels {
		if _, follows := open[l.Name]; follows && l.touches(settings) {
			levels[l.Name] = c.valueOf(l, settings)
		}
	}
	return levels
}

func (l Level) touches(settings List) bool {
	return slices.ContainsFunc(l.Values, func(v LevelValue) bool {
		return slices.ContainsFunc(v.Sets, func(s Setting) bool { return settings.index(s.Name) >= 0 })
	})
}

func (c Scheme) valueOf(l Level, settings List) string {
	all := c.Defaults.With(settings...)
	for _, v := range l.Values {
		if !slices.ContainsFunc(v.Sets, func(want Setting) bool { return !all.has(want) }) {
			return v.Value
		}
	}
	return Other
}

func (l List) has(want Setting) bool {
	s, found := l.Find(want.Name)
	return found && Same(s.Value, want.Value)
}

// Matches returns true if a name is one of the names in a text, which may have wildcards.
func Matches(names, name string) bool {
	return slices.ContainsFunc(strings.Fields(names), func(pattern string) bool {
		matches, _ := path.Match(pattern, strings.ReplaceAll(name, "/", ".")) // a wrong pattern matches nothing
		return matches
	})
}

func (c Scheme) whyOwned(name string) string {
	for _, o := range c.Owned {
		if Matches(o.Names, name) {
			return o.Why
		}
	}
	return ""
}

var (
	validName = regexp.MustCompile(`^\w[\w./@:+*<>=,-]*$`)
	controls  = regexp.MustCompile(`[\x00-\x08\x0a-\x1f\x7f]`)
)

// Normalize returns the settings of one source in their canonical form, and without their passwords.
// Of several settings with one name, the last one counts.
func (c Scheme) Normalize(raw List) (List, error) {
	var l List
	var errs []error
	for _, s := range raw {
		if c.Canonical != nil {
			s.Name, s.Value = c.Canonical(s.Name, s.Value)
		}
		repeats, line := Matches(c.Repeats, s.Name), s.Value
		if repeats {
			line = strings.ReplaceAll(line, "\n", " ")
		}
		if earlier, found := l.Find(s.Name); found && repeats {
			s.Value = earlier.Value + "\n" + s.Value
		}
		s.Value = Hide(s.Name, s.Value)
		switch {
		case s.Name == "":
		case !validName.MatchString(s.Name):
			s.Name = FirstWord(s.Name)
			errs = append(errs, s.Errorf("the name goes on with other characters than letters, digits and _ . -"))
		case controls.MatchString(line) && s.Value != Hidden:
			errs = append(errs, s.Errorf("the value has a line break or another control character; want one line"))
		default:
			l = l.With(s)
		}
	}
	return l, errors.Join(errs...)
}

// Screen marks the settings that the servers must not get as replaced, and refuses those that they would misread.
func (c Scheme) Screen(settings List) (List, error) {
	var l List
	var errs []error
	for _, s := range settings {
		instead := s
		instead.Value, s.Replaced = c.replace(s)
		l = append(l, s)
		if instead.Value != "" {
			l = append(l, instead)
		}
		if s.Replaced != "" || c.Check == nil {
			continue
		}
		if err := c.Check(s); err != nil {
			errs = append(errs, s.Errorf("%v", err))
		}
	}
	return l, errors.Join(errs...)
}

// memoryShare is the part of a node's memory that one setting may ask for. A server has several of them.
const memoryShare = 4

func (c Scheme) replace(s Setting) (instead, why string) {
	if why := c.whyOwned(s.Name); why != "" {
		return "", why
	}
	if s.Value == Hidden {
		return "", "capstan passes on no passwords"
	}
	if Matches(c.Sizes, s.Name) && bytesOf(s.Value, c.Units[s.Name]) > float64(c.Memory/memoryShare) {
		return "", fmt.Sprintf("a node has only %d MiB; --node-memory gives it more", c.Memory>>20)
	}
	if c.Adapt != nil {
		return c.Adapt(s)
	}
	return "", ""
}

// Choose returns the configuration of the servers, and the levels at it. Later ones of these win: capstan,
// the levels that nobody gave, the image, the levels that were given, the user.
func (c Scheme) Choose(r Request, image List, levels map[string]string) (List, map[string]string, error) {
	given, err1 := c.Screen(r.Given)
	image, err2 := c.Screen(image.Where(func(s Setting) bool { return r.Given.index(s.Name) < 0 }))
	levels = c.Follow(levels, r.Open, image.With(given...))
	var chosen List
	for _, s := range c.Tuning {
		s.By = ByCapstan
		chosen = append(chosen, s)
	}
	for _, l := range c.Levels {
		_, open := r.Open[l.Name]
		for _, s := range l.Sets(levels[l.Name]) {
			s.implied = l.InSession || open && c.Defaults.has(s)
			chosen = chosen.With(s)
			if i := image.index(s.Name); i >= 0 && !image.has(s) {
				image[i].Replaced = Overruled
			}
		}
	}
	return chosen.With(image...).With(given...), levels, errors.Join(err1, err2)
}

// Relevel returns the chosen settings after the clients have changed a level that they apply to their sessions.
func (c Scheme) Relevel(chosen List, level, value string) List {
	for _, l := range c.Levels {
		if l.Name != level || !l.InSession {
			continue
		}
		for _, s := range l.Sets(value) {
			s.implied = true
			chosen = chosen.With(s)
		}
	}
	return chosen
}
