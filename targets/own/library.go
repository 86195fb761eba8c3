package own

import (
	"embed"
	"strings"

	"github.com/capstan-dev/capstan/internal/yamlfile"
)

//go:embed library/*.yaml
var library embed.FS

// readText returns the text of a file, and the name of its system.
func readText(path string) (text []byte, name string, err error) {
	if name, embedded := strings.CutPrefix(path, "library:"); embedded {
		text, err = library.ReadFile("library/" + name + ".yaml")
		return text, name, err
	}
	text, err = yamlfile.Read(path)
	return text, path, err
}
