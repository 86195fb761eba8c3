package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"
)

// AppendJSON appends the event to b as one JSON object without a newline. The
// fields have a fixed order, so the same event always gives the same bytes.
// AppendJSON returns an error only if the value is not JSON, or if the event's
// kind does not exist.
func AppendJSON(b []byte, e Event) ([]byte, error) {
	if int(e.Kind) >= len(kindNames) {
		return b, fmt.Errorf("encode event %d: no such kind: %d", e.Index, uint8(e.Kind))
	}
	b = append(b, `{"index":`...)
	b = strconv.AppendInt(b, int64(e.Index), 10)
	b = append(b, `,"time":`...)
	b = strconv.AppendInt(b, int64(e.Time), 10)
	if e.Due > 0 {
		b = append(b, `,"due":`...)
		b = strconv.AppendInt(b, int64(e.Due), 10)
	}
	b = append(b, `,"process":`...)
	if e.Process == Nemesis {
		b = append(b, `"nemesis"`...)
	} else {
		b = strconv.AppendInt(b, int64(e.Process), 10)
	}
	b = append(b, `,"type":"`...)
	b = append(b, kindNames[e.Kind]...)
	b = append(b, `","f":`...)
	b = appendString(b, e.F)
	if e.Node != "" {
		b = append(b, `,"node":`...)
		b = appendString(b, e.Node)
	}
	b = append(b, `,"value":`...)
	b, err := appendValue(b, e.Value)
	if err != nil {
		return b, fmt.Errorf("encode event %d (%s %s): %w", e.Index, e.Kind, e.F, err)
	}
	if e.Final {
		b = append(b, `,"final":true`...)
	}
	if e.Refusal != OtherRefusal {
		b = append(b, `,"refusal":"`...)
		b = append(append(b, refusals[e.Refusal]...), '"')
	}
	if e.Err != "" {
		b = append(b, `,"error":`...)
		b = appendString(b, e.Err)
	}
	if e.SQL != "" {
		b = append(b, `,"sql":`...)
		b = appendString(b, e.SQL)
	}
	return append(b, '}'), nil
}

// formatVersion is the version of the format of histories. The first event has it
// in the field "capstan". Version 1 had no field "refusal"; versions 1 and 2
// were first written without their number.
const formatVersion = 2

// appendLine appends the event as a line of a history.
func appendLine(b []byte, e Event) ([]byte, error) {
	at := len(b)
	b, err := AppendJSON(b, e)
	if err != nil {
		return b, err
	}
	if e.Index == 0 {
		b = slices.Insert(b, at+1, fmt.Appendf(nil, `"capstan":%d,`, formatVersion)...)
	}
	return append(b, '\n'), nil
}

// checkVersion returns an error if a newer release has written the history.
func checkVersion(v json.RawMessage) error {
	if n, err := strconv.Atoi(string(v)); err != nil || n < 1 || n > formatVersion {
		return fmt.Errorf("got format %s, but this release of capstan knows only 1 to %d; use a newer one", v, formatVersion)
	}
	return nil
}

// MarshalJSON returns the same bytes as AppendJSON.
func (e Event) MarshalJSON() ([]byte, error) { return AppendJSON(nil, e) }

// UnmarshalJSON reads events written by MarshalJSON or by other tools. A
// missing index or time is 0.
func (e *Event) UnmarshalJSON(b []byte) error {
	var d decoder
	r, perr := d.decodeLine(bytes.TrimSpace(b))
	if perr != nil {
		return perr
	}
	*e = r.Event
	e.Value = bytes.Clone(e.Value)
	return nil
}

func appendValue(b []byte, v json.RawMessage) ([]byte, error) {
	if len(v) == 0 {
		return append(b, "null"...), nil
	}
	if end, ok := skipValue(v, 0); !ok || end != len(v) {
		if !json.Valid(v) {
			return b, fmt.Errorf("value is not JSON: %.60q", v)
		}
		var buf bytes.Buffer
		if err := json.Compact(&buf, v); err != nil {
			return b, fmt.Errorf("compact value: %w", err)
		}
		v = buf.Bytes()
	}
	return append(b, v...), nil
}

const hexDigits = "0123456789abcdef"

// appendString quotes s as JSON. Invalid UTF-8 becomes U+FFFD.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for i := 0; i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			r, n := utf8.DecodeRuneInString(s[i:])
			b = utf8.AppendRune(b, r)
			i += n
			continue
		}
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c == '\n':
			b = append(b, '\\', 'n')
		case c < 0x20:
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		default:
			b = append(b, c)
		}
		i++
	}
	return append(b, '"')
}
