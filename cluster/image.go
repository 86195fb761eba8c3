package cluster

import (
	"context"
	"io/fs"
	"regexp"
	"strings"
)

// Image describes where a container image comes from: an official image, a
// Dockerfile that builds an equivalent image, or both.
type Image struct {
	// Ref is the official image, e.g. "postgres:17". Ref is empty if there is
	// no official image.
	Ref string
	// Variable is the name of an environment variable, with which users can
	// choose another image. If the environment variable is set, only the image
	// that it names is used.
	Variable string
	// Name is the name of the locally built image. The tag of this image is the
	// hash of Files, so that a changed Dockerfile is built again.
	Name string
	// Files is the build context with a Dockerfile at its root. Files is nil if
	// the image cannot be built.
	Files fs.FS
	// Version is the release that Files builds. The Dockerfile gets Version as
	// the argument VERSION. Version is empty if Files cannot build other
	// releases.
	Version string
	// Releases, if set, builds the releases that users choose, because Files cannot.
	Releases *Image
	// Asked is true if a user has chosen Version. Then Version also replaces
	// the tag of an image that the user chose with the environment variable in
	// Variable.
	Asked bool
	// Module is the Go module that Files builds. The versions of the module are
	// the releases of the image. Module is empty if Files builds something
	// else.
	Module string
	// Base, if set, is pulled or built first. The Dockerfile gets the name of
	// the base image as the argument BASE.
	Base *Image
	// Roots adds the file roots.pem to the build. This file contains the
	// certificates that this machine trusts. Some networks have a root
	// certificate of their own, which no image contains. In such networks,
	// builds that download over TLS need this file. Use the file only in build
	// stages.
	Roots bool
}

// The expression tag matches the tag in the name of an image, but not the port
// of a registry.
var tag = regexp.MustCompile(`:[^:/]+$`)

// At returns the image of the given release. The release may be written as 7.2
// or as v7.2.
func (i Image) At(release string) Image {
	if release == "" {
		return i
	}
	if i.Base != nil {
		base := i.Base.At(release)
		i.Base = &base
		return i
	}
	if i.Releases != nil {
		return i.Releases.At(release)
	}
	release = strings.TrimPrefix(release, "v")
	name := tag.ReplaceAllString(i.Ref, "")
	if strings.HasPrefix(tag.FindString(i.Ref), ":v") {
		i.Ref = name + ":v" + release
	} else if i.Ref != "" {
		i.Ref = name + ":" + release
	}
	if strings.HasPrefix(i.Version, "v") || strings.HasPrefix(i.Ref, name+":v") {
		release = "v" + release
	}
	if i.Version == "" {
		i.Files = nil
	}
	i.Version, i.Asked = release, true
	return i
}

// ImageFacts describes an image that is present, and how it was obtained.
type ImageFacts struct {
	Ref string
	// ID is the hash of the image's configuration. Digest is the hash of the
	// manifest in the registry, if the image came from one.
	ID, Digest string
	// Origin is "present", "pulled" or "built".
	Origin string
	// InsteadOf is the official image if capstan has fallen back to its own, whose release may differ.
	InsteadOf string
	// Volumes are the paths at which the image declares volumes.
	Volumes []string
	// Env and Cmd are the variables of the image, and its entrypoint with its command.
	Env, Cmd []string
	// Files returns the files of the image that match a pattern, by their paths. It is nil on Kubernetes.
	Files func(ctx context.Context, pattern string) (map[string][]byte, error)
}
