// Package yamlfile has the limits for all YAML files that capstan reads. Without them, a
// small file with aliases of aliases can take hours and all memory.
package yamlfile

import (
	"fmt"
	"io"
	"os"

	"gopkg.in/yaml.v3"

	"github.com/capstan-dev/capstan/internal/humanize"
)

const (
	maxBytes = 2 << 20
	// These limits count what an alias stands for each time that it is used.
	maxValues = 100_000
	maxText   = 16 << 20
)

// Read is like os.ReadFile, but stops as soon as the text is too long for CheckSize.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil {
		return nil, err
	}
	if err := CheckSize(text); err != nil {
		return nil, fmt.Errorf("%s: %w", humanize.Name(path), err)
	}
	return text, nil
}

// CheckSize returns an error if a text is too long.
func CheckSize(text []byte) error {
	if len(text) > maxBytes {
		return fmt.Errorf("the file is too large: want at most %d MiB of YAML", maxBytes>>20)
	}
	return nil
}

// Budget counts the values of documents. The zero value has counted none.
type Budget struct {
	values, text int
	open         map[*yaml.Node]bool // the anchors around the current node
}

// Spend counts a node with all in it. If that exceeds a limit, it returns the place.
func (b *Budget) Spend(n *yaml.Node) (at *yaml.Node, err error) {
	b.values, b.text = b.values+1, b.text+len(n.Value)
	switch {
	case b.values > maxValues:
		return n, fmt.Errorf("the file is too large: want at most %s values, including those that aliases repeat", humanize.Number(maxValues))
	case b.text > maxText:
		return n, fmt.Errorf("the file is too large: want at most %d MiB of text, including what aliases repeat", maxText>>20)
	case n.Kind == yaml.AliasNode && b.open[n.Alias]:
		return n, fmt.Errorf("*%s is a part of what it stands for; want an alias of another value", n.Value)
	case n.Kind == yaml.AliasNode:
		_, err := b.Spend(n.Alias)
		return n, err
	case n.Anchor != "":
		if b.open == nil {
			b.open = map[*yaml.Node]bool{}
		}
		b.open[n] = true
		defer delete(b.open, n)
	}
	for i, part := range n.Content {
		if i > 0 && part.Alias == n && n.Content[i-1].Tag == "!!merge" { // this merge adds nothing
			continue
		}
		if at, err := b.Spend(part); err != nil {
			return at, err
		}
	}
	return nil, nil
}
