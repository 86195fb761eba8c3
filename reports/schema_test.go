package reports

import (
	"encoding/json"
	"strings"
	"testing"
)

// describedSchema is the part of a JSON schema that leads to all descriptions.
type describedSchema struct {
	Description          string
	Properties           map[string]describedSchema
	Items                *describedSchema
	AdditionalProperties *describedSchema
}

func (s describedSchema) eachField(path string, visit func(path, name, doc string)) {
	for name, field := range s.Properties {
		visit(path, name, strings.TrimSpace(strings.TrimSuffix(field.Description, "In nanoseconds.")))
		field.eachField(path+name+".", visit)
	}
	for _, element := range []*describedSchema{s.Items, s.AdditionalProperties} {
		if element != nil {
			element.eachField(path, visit)
		}
	}
}

func TestSchemaDescribesEveryField(t *testing.T) {
	text, err := Schema()
	if err != nil {
		t.Fatal(err)
	}
	var root describedSchema
	if err := json.Unmarshal(text, &root); err != nil {
		t.Fatal(err)
	}
	used := map[[2]string]bool{}
	root.eachField("", func(path, name, doc string) {
		used[[2]string{name, doc}] = true
		if len(strings.Fields(doc)) < 3 {
			t.Errorf("%s%s has the description %q; want a sentence in fields.yaml", path, name, doc)
		}
	})

	docs, err := readFieldDocs()
	if err != nil {
		t.Fatal(err)
	}
	for goType, fields := range docs {
		for name, doc := range fields {
			if !used[[2]string{name, doc}] {
				t.Errorf("fields.yaml describes %s of %s; want only fields that results.json has", name, goType)
			}
		}
	}
}
