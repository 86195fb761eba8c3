package docker

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// ErrRange means that the user did not give an older and a newer release.
var ErrRange = errors.New("want two like 7.1.0 and 7.3.0, the older one first")

// Releases returns all releases of an image between two releases, the oldest
// first. Releases leaves out pre-releases and variants like 7.2-alpha. Releases
// also leaves out releases that are written with fewer or more numbers, like
// 7.2 between 7.1.0 and 7.3.0.
func Releases(ctx context.Context, img Image, from, to string) ([]string, error) {
	first, last := versionNumbers(from), versionNumbers(to)
	if first == nil || last == nil || slices.Compare(first, last) >= 0 {
		return nil, fmt.Errorf("releases from %s to %s: %w", from, to, ErrRange)
	}
	ctx, cancel := context.WithTimeout(ctx, pullSilence)
	defer cancel()
	names, err := publishedVersions(ctx, img)
	if err != nil {
		return nil, fmt.Errorf("list releases: %w", err)
	}
	all := []string{from, to}
	for _, name := range names {
		n := versionNumbers(name)
		if len(n) == len(first) && slices.Compare(first, n) < 0 && slices.Compare(n, last) < 0 {
			all = append(all, name)
		}
	}
	slices.SortFunc(all, func(a, b string) int { return slices.Compare(versionNumbers(a), versionNumbers(b)) })
	return slices.Compact(all), nil
}

// CheckOrder returns an error if the releases are not listed from the oldest to
// the newest.
func CheckOrder(names []string) error {
	for i := range len(names) - 1 {
		a, b := versionNumbers(names[i]), versionNumbers(names[i+1])
		if a != nil && b != nil && slices.Compare(a, b) >= 0 {
			return fmt.Errorf("%s stands before %s; want the oldest release first", names[i], names[i+1])
		}
	}
	return nil
}

// publishedVersions returns all versions of an image. For an image that is
// built from a Go module, the result contains the versions of the module. For
// other images, the result contains the tags of the official image in the
// registry.
func publishedVersions(ctx context.Context, img Image) ([]string, error) {
	if img.Module != "" {
		out, err := exec.CommandContext(ctx, "go", "list", "-m", "-versions", img.Module).Output()
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			err = errors.New(strings.TrimSpace(string(exit.Stderr)))
		}
		return strings.Fields(string(out)), err
	}
	ref, err := reference.ParseNormalizedNamed(img.Ref)
	if err != nil {
		return nil, fmt.Errorf("image %q: %w", img.Ref, err)
	}
	repository, err := name.NewRepository(ref.Name())
	if err != nil {
		return nil, fmt.Errorf("image %q: %w", img.Ref, err)
	}
	return remote.List(repository, remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain))
}

var release = regexp.MustCompile(`^v?\d+(\.\d+)*$`)

// versionNumbers returns the numbers in the name of a release: 7 and 2 for
// v7.2. versionNumbers returns nil if the name is not that of a release.
func versionNumbers(name string) (all []int) {
	if !release.MatchString(name) {
		return nil
	}
	for part := range strings.SplitSeq(strings.TrimPrefix(name, "v"), ".") {
		n, err := strconv.Atoi(part)
		if err != nil {
			return nil
		}
		all = append(all, n)
	}
	return all
}
