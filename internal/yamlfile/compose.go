package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"gopkg.in/yaml.v3"

	"github.com/capstan-dev/capstan/internal/humanize"
)

// CheckCompose applies the limits to Compose files, and to those that they include or
// extend. It leaves all other mistakes to the library that loads them.
func CheckCompose(files ...string) error {
	c := composeCheck{extended: map[string]bool{}}
	for _, file := range files {
		if err := c.file(file, nil); err != nil {
			return err
		}
	}
	return nil
}

// composeCheck has one budget for all files. As the library does, it reads a file each
// time that it is included, but only once for all services that extend it.
type composeCheck struct {
	budget   Budget
	extended map[string]bool
}

// composeFile has the fields that name other files.
type composeFile struct {
	Include  []yaml.Node
	Services map[string]struct{ Extends struct{ File string } }
}

func (c *composeCheck) file(path string, outer []string) error {
	text, err := Read(path)
	if errors.As(err, new(*fs.PathError)) || slices.Contains(outer, path) {
		return nil
	}
	if err != nil {
		return err
	}
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		if documents.Decode(&doc) != nil {
			return nil
		}
		if at, err := c.budget.Spend(&doc); err != nil {
			return fmt.Errorf("%s:%d:%d: %w", humanize.Name(path), at.Line, at.Column, err)
		}
		for _, other := range c.namedIn(&doc, filepath.Dir(path)) {
			if err := c.file(other, append(outer, path)); err != nil {
				return err
			}
		}
	}
}

// namedIn returns the files that a document makes the library read.
func (c *composeCheck) namedIn(doc *yaml.Node, dir string) (files []string) {
	resolve := func(name string) string {
		name = os.ExpandEnv(name)
		if filepath.IsAbs(name) {
			return name
		}
		return filepath.Join(dir, name)
	}
	var content composeFile
	_ = doc.Decode(&content) // fields of another type stay empty
	for _, item := range content.Include {
		var long struct{ Path yaml.Node }
		if item.Decode(&long) == nil {
			item = long.Path
		}
		names := []string{""}
		if item.Decode(&names[0]) != nil {
			_ = item.Decode(&names)
		}
		for _, name := range names {
			files = append(files, resolve(name))
		}
	}
	for _, service := range content.Services {
		if path := resolve(service.Extends.File); !c.extended[path] {
			c.extended[path] = true
			files = append(files, path)
		}
	}
	return files
}
