// Package releases checks that capstan can run the release of a server that a
// user has chosen, before the image of this release is pulled or built.
package releases

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/capstan-dev/capstan/targets"
)

// leading matches the numbers at the beginning of a release or of a tag.
var leading = regexp.MustCompile(`^v?\d+(\.\d+)*`)

// Check returns an error if a request names a release of the server that is
// older than `least`. The parameter `image` is the name of the official image,
// whose tags are releases. The tag 4 stands for the newest release 4.x.
func Check(spec targets.Spec, image, least, why string) error {
	version := spec.Version
	chosen := cmp.Or(spec.Image, os.Getenv("CAPSTAN_"+strings.ToUpper(image)+"_IMAGE"))
	if name, tag, _ := strings.Cut(path.Base(chosen), ":"); name == image && version == "" {
		version = tag
	}
	if Before(version, least) {
		return fmt.Errorf("release %s of %s is too old: %s; want %s or newer", numbers(version), image, why, least)
	}
	return nil
}

func numbers(version string) string { return strings.TrimPrefix(leading.FindString(version), "v") }

// Before returns true if a release or a tag is known to be older than `least`.
func Before(version, least string) bool {
	if numbers(version) == "" {
		return false
	}
	got, want := strings.Split(numbers(version), "."), strings.Split(least, ".")
	for i := range min(len(got), len(want)) {
		a, _ := strconv.Atoi(got[i])
		b, _ := strconv.Atoi(want[i])
		if a != b {
			return a < b
		}
	}
	return false
}
