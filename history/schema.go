package history

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
)

// schema is a JSON schema, draft 7.
type schema = map[string]any

// Schema returns the JSON schema of one record of a history: an event, or a
// whole call.
func Schema() ([]byte, error) {
	b, err := json.MarshalIndent(schema{
		"$schema":     "http://json-schema.org/draft-07/schema#",
		"title":       "capstan history, one record",
		"description": "A history is a file with one record on each line, a JSON array of records, or CSV with a header. All records are events, or all are whole calls.",
		"anyOf":       []schema{eventSchema(), callSchema()},
	}, "", " ")
	if err != nil {
		return nil, fmt.Errorf("encode schema: %w", err)
	}
	return append(b, '\n'), nil
}

// withDescription adds an explanation to a schema.
func withDescription(doc string, s schema) schema {
	s["description"] = doc
	return s
}

// oneOfWords returns the schema of a text that is one of these words, in capital or
// small letters. Editors suggest the words.
func oneOfWords(words ...any) schema {
	pattern := ""
	for _, word := range words {
		if text, ok := word.(string); ok {
			pattern += "|" + anyCase(text)
		}
	}
	return schema{"anyOf": []schema{{"enum": words}, {"type": "string", "pattern": "^:?(" + pattern[1:] + ")$"}}}
}

// anyCase returns a regular expression that matches a word in capital and small
// letters, also with separators between the letters.
func anyCase(word string) string {
	var letters []string
	for _, c := range word {
		letters = append(letters, "["+string(c)+string(unicode.ToUpper(c))+"]")
	}
	return strings.Join(letters, "[-_ ]?")
}

// hasField returns the schema of an object that has the field `field`, under any of
// its names.
func hasField(field string, calls bool) schema {
	var names []string
	for _, s := range synonyms(calls) {
		if s.field == field {
			for _, name := range s.names {
				names = append(names, anyCase(name)+"$")
			}
		}
	}
	if field == "start" { // units and other endings can follow
		for _, name := range []string{"start", "begin", "began", "call", "invoke"} {
			names = append(names, anyCase(name))
		}
	}
	return schema{"not": schema{"propertyNames": schema{"not": schema{"pattern": "^(" + strings.Join(names, "|") + ")"}}}}
}

// date returns the schema of a date and time.
func date() schema {
	return schema{"type": "string", "pattern": "^[0-9]{4}-[0-9]{2}-[0-9]{2}[ Tt][0-9:]{8}"}
}

func natural() schema { return schema{"type": []string{"integer", "null"}, "minimum": 0} }

func anyText() schema { return schema{"type": []string{"string", "null"}} }

// commonFields returns the schemas of the fields that both events and whole
// calls have.
func commonFields() map[string]schema {
	return map[string]schema{
		"key":     withDescription("The independent key that the operation is on. Either all operations have one, or none.", schema{}),
		"node":    withDescription("The node that the client is connected to.", anyText()),
		"refusal": withDescription("Why a failed operation had no effect.", schema{"enum": []any{"unmet", "not-offered", "not-connected", nil}}),
		"final":   withDescription("true marks a read at the end of the test, after the system had time to recover.", schema{}),
		"error":   withDescription("Why the operation failed, for people.", schema{}),
	}
}

func client() schema {
	return withDescription(`The name or the number of the client. It makes one call at a time. "nemesis" makes faults.`,
		schema{"anyOf": []schema{{"type": "string", "minLength": 1, "not": schema{"pattern": "^-[0-9]+$"}}, natural()}})
}

func eventSchema() schema {
	all := commonFields()
	all["type"] = withDescription("invoke begins an operation. ok: it happened. fail: it certainly did not happen. info: unknown.", oneOfWords("invoke", "ok", "fail", "info"))
	all["process"] = client()
	all["f"] = withDescription("The name of the operation.", anyText())
	all["value"] = withDescription("The argument of an invocation, the answer of a completion.", schema{})
	all["index"] = withDescription("The place in the history.", schema{"type": []string{"integer", "null"}, "minimum": -1})
	all["time"] = withDescription("Nanoseconds since any fixed moment, or a date and time.", schema{"anyOf": []schema{{"type": []string{"integer", "null"}, "minimum": -1}, secondsSince1970(), date()}})
	all["capstan"] = withDescription("The version of the format, in the first event.", schema{"type": "integer", "minimum": 1, "maximum": formatVersion})
	all["due"] = withDescription("When the operation should have started, if the run had a fixed rate.", natural())
	return schema{"title": "event", "type": "object", "properties": all, "allOf": []schema{hasField("type", false)}}
}

// secondsSince1970 returns the schema of a time like 1766500000.25, which needs no
// unit.
func secondsSince1970() schema { return schema{"type": "number", "minimum": 1e9, "maximum": 4.2e9} }

func callSchema() schema {
	all := commonFields()
	outcome := func() schema {
		return withDescription("ok, success: the call happened. fail: it certainly did not happen. info, unknown, timeout, error: nobody knows. It may be missing if the call has no end.",
			oneOfWords("ok", "success", "fail", "info", "unknown", "timeout", "error", nil))
	}
	for _, name := range []string{"client", "process", "worker"} {
		all[name] = client()
	}
	for _, name := range []string{"op", "operation", "f"} {
		all[name] = withDescription("The name of the operation.", anyText())
	}
	for _, name := range []string{"status", "outcome", "type"} {
		all[name] = outcome()
	}
	for _, name := range []string{"ok", "success"} {
		all[name] = withDescription("Whether the call happened. false: nobody knows.", schema{"type": []string{"boolean", "null"}})
	}
	all["value"] = withDescription("The argument of a write, the answer of a read. Use input and output if an operation has both.", schema{})
	all["input"] = withDescription("The argument.", schema{})
	all["output"] = withDescription("The answer.", schema{})
	for _, unit := range []struct{ suffix, name string }{{"", "nanoseconds"}, {"_ns", "nanoseconds"}, {"_us", "microseconds"}, {"_ms", "milliseconds"}, {"_s", "seconds"}} {
		number := func(least int) schema {
			kind := "number"
			if unit.name == "nanoseconds" {
				kind = "integer"
			}
			return schema{"type": []string{kind, "null"}, "minimum": least}
		}
		moment := func(doc string, least int) schema {
			return withDescription(doc+" In "+unit.name+", or as a date and time.", schema{"anyOf": []schema{number(least), secondsSince1970(), date()}})
		}
		all["start"+unit.suffix] = moment("When the call began.", 0)
		all["end"+unit.suffix] = moment("When the client got the answer. Missing or -1: it got none.", -1)
		all["duration"+unit.suffix] = withDescription("How long the call took, in "+unit.name+". Use it in place of the end.", number(0))
	}
	return schema{"title": "whole call", "type": "object", "properties": all, "allOf": []schema{hasField("start", true), hasField("process", true)}}
}
