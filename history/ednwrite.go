package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// WriteEDN writes the history in Jepsen's format, one map per line. ReadEDN
// returns the same events, except that both events of a nemesis operation
// become Info, because both are written as :info.
func WriteEDN(w io.Writer, h *History) error { return writeLines(w, h, appendEDN) }

func appendEDN(b []byte, e Event) ([]byte, error) {
	kind := e.Kind
	if e.Process == Nemesis {
		kind = Info
	}
	b = append(b, "{:type :"...)
	b = append(b, kind.String()...)
	b = append(b, ", :f "...)
	if fitsKeyword(e.F) {
		b = append(append(b, ':'), e.F...)
	} else {
		b = appendEDNString(b, e.F)
	}
	b = append(b, ", :value "...)
	b, err := appendEDNValue(b, e.Value)
	if err != nil {
		return b, fmt.Errorf("write event %d as EDN: %w", e.Index, err)
	}
	b = append(b, ", :time "...)
	b = strconv.AppendInt(b, int64(e.Time), 10)
	if e.Due > 0 {
		b = strconv.AppendInt(append(b, ", :due "...), int64(e.Due), 10)
	}
	b = append(b, ", :process "...)
	if e.Process == Nemesis {
		b = append(b, ":nemesis"...)
	} else {
		b = strconv.AppendInt(b, int64(e.Process), 10)
	}
	b = append(b, ", :index "...)
	b = strconv.AppendInt(b, int64(e.Index), 10)
	if e.Node != "" {
		b = appendEDNString(append(b, ", :node "...), e.Node)
	}
	if e.Final {
		b = append(b, ", :final? true"...)
	}
	if e.Refusal != OtherRefusal {
		b = append(append(b, ", :refusal :"...), refusals[e.Refusal]...)
	}
	if e.Err != "" {
		b = appendEDNString(append(b, ", :error "...), e.Err)
	}
	if e.SQL != "" {
		b = appendEDNString(append(b, ", :sql "...), e.SQL)
	}
	return append(b, "}\n"...), nil
}

// fitsKeyword returns true if a name can be written as a keyword.
func fitsKeyword(s string) bool {
	for i := range len(s) {
		c := s[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && (i == 0 || !(c >= '0' && c <= '9') && strings.IndexByte("-_.*+!?<>=", c) < 0) {
			return false
		}
	}
	return s != ""
}

func appendEDNString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r == '\n':
			b = append(b, '\\', 'n')
		case r < 0x20 || r == 0x7f:
			b = append(b, '\\', 'u', '0', '0', hexDigits[r>>4], hexDigits[r&15])
		default:
			b = append(b, string(r)...)
		}
	}
	return append(b, '"')
}

// appendEDNValue converts JSON to EDN, token by token.
func appendEDNValue(b []byte, v json.RawMessage) ([]byte, error) {
	if isNull(v) {
		return append(b, "nil"...), nil
	}
	if !json.Valid(v) {
		return b, errors.New("value is not JSON")
	}
	for i := 0; i < len(v); {
		switch c := v[i]; {
		case c == '"':
			end, ok := skipString(v, i)
			var s string
			if !ok || json.Unmarshal(v[i:end], &s) != nil {
				return b, errors.New("value has a broken string")
			}
			b = appendEDNString(b, s)
			i = end
		case c == 'n':
			b = append(b, "nil"...)
			i += len("null")
		case c == '-' || c >= '0' && c <= '9':
			end, _ := skipNumber(v, i)
			b = append(b, v[i:end]...)
			if _, err := strconv.ParseInt(string(v[i:end]), 10, 64); errors.Is(err, strconv.ErrRange) {
				b = append(b, 'N')
			}
			i = end
		case c == ':' || c == ',':
			b = append(b, ' ')
			i++
		default:
			b = append(b, c)
			i++
		}
	}
	return b, nil
}
