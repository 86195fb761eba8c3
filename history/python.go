package history

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
)

// appendPython appends a list, tuple, set or dict as JSON, if text is what Python's repr
// makes of one. Tuples and sets become lists.
func appendPython(b []byte, text string) (_ []byte, ok bool) {
	p := pythonParser{rest: text, out: b}
	ok = p.value(0) && p.rest == "" && json.Valid(p.out[len(b):])
	return p.out, ok
}

// pythonParser has methods that return false if the text is something else.
type pythonParser struct {
	rest string
	out  []byte
}

const maxPythonDepth = 100

// numpyScalar matches the beginning of np.int64(5), which is how NumPy shows a number in a list.
var numpyScalar = regexp.MustCompile(`^np\.(u?int|float|str_)[0-9]*\(`)

func (p *pythonParser) take(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(strings.TrimLeft(p.rest, " "), prefix)
	return found
}

func (p *pythonParser) value(depth int) bool {
	switch {
	case depth > maxPythonDepth:
		return false
	case p.take("set()"):
		p.out = append(p.out, "[]"...)
		return true
	case p.take("["):
		return p.items("]", depth)
	case p.take("("):
		return p.items(")", depth)
	case p.take("{}"):
		p.out = append(p.out, "{}"...)
		return true
	case p.take("{"):
		return p.items("}", depth)
	case p.take("'"):
		return p.text('\'')
	case p.take(`"`):
		return p.text('"')
	case strings.HasPrefix(p.rest, "np."):
		name := numpyScalar.FindString(p.rest)
		return name != "" && p.take(name) && p.value(depth+1) && p.take(")")
	}
	end := strings.IndexAny(p.rest, ",:)]} ")
	if end < 0 {
		return false
	}
	atom := p.rest[:end]
	word, kind := wordOf(atom)
	if kind == 0 {
		word = atom
	}
	p.out, p.rest = append(p.out, word...), p.rest[end:]
	return kind != 0 || isNumber([]byte(atom))
}

// items reads what follows an opening bracket.
func (p *pythonParser) items(closing string, depth int) bool {
	start, commas := len(p.out), 0
	p.out = append(p.out, '[')
	for !p.take(closing) {
		if commas > 0 {
			p.out = append(p.out, ',')
		}
		name := len(p.out)
		if !p.value(depth + 1) {
			return false
		}
		if closing == "}" && p.take(":") {
			p.out[start] = '{'
			if p.out[name] != '"' {
				p.out = appendString(p.out[:name], string(p.out[name:]))
			}
			p.out = append(p.out, ':')
			if !p.value(depth + 1) {
				return false
			}
		}
		if p.take(",") {
			commas++
		} else if !strings.HasPrefix(p.rest, closing) || closing == ")" && commas == 0 { // (1) is no tuple
			return false
		}
	}
	p.out = append(p.out, p.out[start]-'['+']')
	return true
}

// text reads what follows an opening quote. Go has all the escapes that repr writes.
func (p *pythonParser) text(quote byte) bool {
	var text []rune
	for p.rest != "" && p.rest[0] != quote {
		r, _, rest, err := strconv.UnquoteChar(p.rest, quote)
		if err != nil {
			return false
		}
		text, p.rest = append(text, r), rest
	}
	p.out = appendString(p.out, string(text))
	return p.take(string(quote))
}
