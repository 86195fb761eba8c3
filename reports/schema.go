package reports

import (
	_ "embed"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/capstan-dev/capstan/checker"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// schema is a JSON schema, draft 7.
type schema = map[string]any

//go:embed fields.yaml
var fieldsFile []byte

// fieldDocs has the description of each field of results.json, by its Go type and its name in JSON.
type fieldDocs map[string]map[string]string

func readFieldDocs() (fieldDocs, error) {
	r := yamlnode.Reader{File: "fields.yaml"}
	root, err := yamlnode.ReadFile(r.File, fieldsFile)
	if err != nil {
		return nil, err
	}
	docs := fieldDocs{}
	r.Each(root, func(goType string, _, fields yamlnode.Field) { docs[goType] = r.Map(fields) })
	return docs, errors.Join(r.Errs...)
}

// Schema returns the JSON schema of results.json. The schema is derived from
// the Go types, and describes each field.
func Schema() ([]byte, error) {
	docs, err := readFieldDocs()
	if err != nil {
		return nil, fmt.Errorf("read the descriptions of results.json: %w", err)
	}
	root := docs.schemaOf(reflect.TypeFor[Results](), false)
	root["$schema"] = "http://json-schema.org/draft-07/schema#"
	root["title"] = "capstan results.json"
	fields := root["properties"].(schema)
	fields["version"].(schema)["const"] = ResultsVersion
	root["description"] = "The verdict and the figures of one history. Points in time count from the start of the history."
	b, err := json.MarshalIndent(root, "", " ")
	if err != nil {
		return nil, fmt.Errorf("encode schema: %w", err)
	}
	return append(b, '\n'), nil
}

// schemaOf returns the schema of the JSON that encoding/json writes for a type.
func (d fieldDocs) schemaOf(t reflect.Type, empty bool) schema {
	text := reflect.TypeFor[encoding.TextMarshaler]()
	switch {
	case t == reflect.TypeFor[checker.Verdict]():
		return schema{"enum": []checker.Verdict{checker.Valid, checker.Unknown, checker.Invalid}}
	case t == reflect.TypeFor[json.RawMessage]():
		return schema{}
	case t == reflect.TypeFor[time.Duration]():
		return schema{"type": "integer", "description": "In nanoseconds."}
	case t.Implements(text):
		return schema{"type": "string"}
	}
	orNull := func(kind string) any {
		if empty {
			return kind
		}
		return []string{kind, "null"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return d.schemaOf(t.Elem(), empty)
	case reflect.Slice, reflect.Array:
		return schema{"type": orNull("array"), "items": d.schemaOf(t.Elem(), false)}
	case reflect.Map:
		return schema{"type": orNull("object"), "additionalProperties": d.schemaOf(t.Elem(), false)}
	case reflect.Struct:
		fields, required := schema{}, []string{}
		d.addFields(t, fields, &required)
		return schema{"type": "object", "properties": fields, "required": required}
	case reflect.String:
		return schema{"type": "string"}
	case reflect.Bool:
		return schema{"type": "boolean"}
	case reflect.Float32, reflect.Float64:
		return schema{"type": "number"}
	case reflect.Interface:
		return schema{}
	}
	return schema{"type": "integer"}
}

// addFields adds the fields of a struct and of its embedded structs.
func (d fieldDocs) addFields(t reflect.Type, fields schema, required *[]string) {
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported() && !f.Anonymous:
			continue
		case f.Anonymous && name == "":
			d.addFields(f.Type, fields, required)
			continue
		case name == "":
			name = f.Name
		}
		may := strings.Contains(options, "omitempty") || strings.Contains(options, "omitzero")
		field := d.schemaOf(f.Type, may)
		if doc := d[t.String()][name]; doc != "" {
			unit, _ := field["description"].(string)
			field["description"] = strings.TrimSpace(doc + " " + unit)
		}
		fields[name] = field
		if !may {
			*required = append(*required, name)
		}
	}
}
