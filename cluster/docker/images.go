package docker

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/registry"

	"github.com/capstan-dev/capstan/cluster"
)

// pullSilence is how long a pull may be without progress. An unreachable
// registry must not delay the local build for minutes, but the engine needs 30 s to give up a dead mirror.
// If nothing can be built instead, onlyPullSilence applies.
const (
	pullSilence     = 40 * time.Second
	onlyPullSilence = 5 * time.Minute
)

// ErrNoImage means that an image could neither be pulled nor built.
var ErrNoImage = errors.New("image is not available")

// ImagePolicy decides where images come from.
type ImagePolicy string

// Auto uses an image that is present. If no image is present, Auto pulls the
// official image. If the pull fails, Auto builds an image from the Dockerfile
// in this repository.
const (
	Auto     ImagePolicy = "auto"
	Official ImagePolicy = "official"
	Local    ImagePolicy = "local"
)

// ParseImagePolicy parses a policy. The empty string means Auto.
func ParseImagePolicy(s string) (ImagePolicy, error) {
	switch p := ImagePolicy(s); p {
	case "":
		return Auto, nil
	case Auto, Official, Local:
		return p, nil
	}
	return "", fmt.Errorf("image policy %q, want auto, official or local", s)
}

// Image describes where a container image comes from.
type Image = cluster.Image

// applyUserImage returns the image that the user chose by an environment
// variable, or else img. byUser is true if the user chose one.
func applyUserImage(img Image) (_ Image, byUser bool) {
	ref := os.Getenv(img.Variable)
	if ref == "" {
		return img, false
	}
	its := Image{Ref: ref, Variable: img.Variable}
	if img.Asked {
		its.Version = img.Version // so that the new tag begins with "v" if the old one does
		its = its.At(img.Version)
	}
	return its, true
}

// ImageFacts describes an image that is present.
type ImageFacts = cluster.ImageFacts

// EnsureImage pulls or builds an image unless it is present.
func (e *Engine) EnsureImage(ctx context.Context, img Image) (ImageFacts, error) {
	f, err := e.getImage(ctx, img)
	if err == nil {
		f.InsteadOf = e.replacedImage(ctx, img)
	}
	return f, err
}

// replacedImage names the official image that capstan's build replaces, for a note in the result.
// It returns "" if the user asked for built images and the release is the same.
func (e *Engine) replacedImage(ctx context.Context, img Image) string {
	if img.Base != nil {
		return e.replacedImage(ctx, *img.Base)
	}
	s, err := e.ImageStatus(ctx, img)
	series := strings.TrimPrefix(img.Ref[strings.LastIndex(img.Ref, ":")+1:], "v")
	isAsked := e.Images == Local && strings.HasPrefix(strings.TrimPrefix(img.Version, "v")+".", series+".")
	if err != nil || s.Local == "" || s.Present != s.Local || isAsked {
		return ""
	}
	return img.Ref
}

func (e *Engine) getImage(ctx context.Context, img Image) (ImageFacts, error) {
	img, err := e.pinBase(ctx, img)
	if err != nil {
		return ImageFacts{}, err
	}
	official, local, archive, err := e.candidates(img)
	if err != nil {
		return ImageFacts{}, err
	}
	img, _ = applyUserImage(img)
	wanted := []string{official, local}
	if img.Name == "" { // capstan has no such image of its own, so the policy has nothing to choose
		wanted = append(wanted, img.Ref)
	}
	for _, ref := range wanted {
		if f, err := e.inspectImage(ctx, ref, "present"); err == nil {
			return f, nil
		}
	}
	var causes []error
	if official != "" {
		e.log.Info("pull image", "image", official)
		err := e.pullImage(ctx, official, local != "")
		if err == nil {
			return e.inspectImage(ctx, official, "pulled")
		}
		causes = append(causes, fmt.Errorf("pull %s: %w", official, err))
		e.log.Info("could not pull the image", "image", official, "cause", err)
		if advice := registryAdvice(causes); advice != "" && local != "" {
			e.log.Warn(advice)
		}
	}
	if local != "" {
		e.log.Info("build image", "image", local)
		if err := e.buildWithBase(ctx, img, local, archive); err == nil {
			return e.inspectImage(ctx, local, "built")
		} else {
			causes = append(causes, fmt.Errorf("build %s: %w", local, err))
		}
	}
	return ImageFacts{}, noImageError(img, causes)
}

// pinBase replaces the name of a user's base image by its ID. Users rebuild an image under the same name,
// and what was built on the old one would still have its configuration.
func (e *Engine) pinBase(ctx context.Context, img Image) (Image, error) {
	if img.Base == nil || os.Getenv(img.Base.Variable) == "" {
		return img, nil
	}
	base, err := e.EnsureImage(ctx, *img.Base)
	img.Base = &Image{Ref: base.ID}
	return img, err
}

// candidates returns the tags of the images that the policy allows:
// the official image and the local image. `archive` contains the files from
// which the local image is built.
func (e *Engine) candidates(img Image) (official, local string, archive []byte, err error) {
	img, byUser := applyUserImage(img)
	local, archive, err = buildContext(img)
	switch {
	case err != nil:
		return "", "", nil, err
	case byUser:
		return img.Ref, "", nil, nil
	case img.Ref == "" || e.Images == Local:
		return "", local, archive, nil // there is no official image, or the policy excludes it
	case e.Images == Official:
		return img.Ref, "", nil, nil
	}
	return img.Ref, local, archive, nil
}

func noImageError(img Image, causes []error) error {
	if len(causes) == 0 && img.Ref != "" {
		causes = append(causes, errors.New("the engine does not have it, and CAPSTAN_IMAGES=local forbids a pull"))
	}
	if len(causes) == 0 {
		causes = append(causes, errors.New("it cannot be built locally, and no official image is configured"))
	}
	name := cmp.Or(img.Ref, img.Name, "of the servers")
	_, byUser := applyUserImage(img)
	if byUser {
		name += ", which " + img.Variable + " asks for"
	}
	advice := "where there is no image registry, `.ci/engine up` in a clone of capstan makes debian:bookworm-slim from Debian packages, " +
		"from which the rest is built; CAPSTAN_IMAGES=auto|official|local says which images may be used."
	if img.Asked {
		advice = "perhaps there is no release " + img.Version + "; --image names a container image instead."
	}
	if img.Files == nil && img.Variable != "" && !byUser {
		advice = "this image cannot be built here. " + img.Variable + "=IMAGE names another one; " +
			"`capstan images import FILE` loads one that was exported where there is a registry."
	}
	if img.Files == nil && (img.Variable == "" || byUser) { // the user named the image
		advice = "--image IMAGE names another image that this engine has; `capstan images import FILE` loads one that was exported where there is a registry."
	}
	if img.Asked && img.Files == nil {
		advice = "capstan cannot build a chosen release of this image, so only a registry has it. " +
			"--image IMAGE names any image that this engine has; `capstan images import FILE` loads one that was exported where there is a registry."
	}
	advice = cmp.Or(registryAdvice(causes), advice)
	return &Error{Doing: "get image " + name, Err: fmt.Errorf("%w: %w", ErrNoImage, errors.Join(causes...)), Advice: advice}
}

// buildContext returns the tag and the build context of a local image. Both are
// empty if the image cannot be built.
func buildContext(img Image) (ref string, archive []byte, err error) {
	if img.Files == nil {
		return "", nil, nil
	}
	base := ""
	if img.Base != nil {
		below, _ := applyUserImage(*img.Base)
		base, _, err = buildContext(below)
		if err != nil {
			return "", nil, err
		}
		base += below.Ref
	}
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	err = fs.WalkDir(img.Files, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(img.Files, path)
		if err != nil {
			return err
		}
		// Leave out times and owners, so that the hash depends only on names
		// and contents.
		h := tar.Header{Name: path, Mode: 0o755, Size: int64(len(content))}
		if err := w.WriteHeader(&h); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	if err := errors.Join(err, w.Close()); err != nil {
		return "", nil, fmt.Errorf("pack the build context of %s: %w", img.Name, err)
	}
	sum := sha256.Sum256(append([]byte(base+img.Version), buf.Bytes()...))
	name := strings.TrimPrefix(img.Version+"-"+hex.EncodeToString(sum[:6]), "-")
	return img.Name + ":" + name, buf.Bytes(), nil
}

func (e *Engine) inspectImage(ctx context.Context, ref, origin string) (ImageFacts, error) {
	if ref == "" {
		return ImageFacts{}, cerrdefs.ErrNotFound
	}
	got, err := e.api.ImageInspect(ctx, ref)
	if err != nil {
		return ImageFacts{}, fmt.Errorf("inspect image %s: %w", ref, err)
	}
	f := ImageFacts{Ref: ref, ID: got.ID, Origin: origin}
	if got.Config != nil {
		f.Volumes = slices.Sorted(maps.Keys(got.Config.Volumes))
		f.Env, f.Cmd = got.Config.Env, slices.Concat(got.Config.Entrypoint, got.Config.Cmd)
	}
	f.Files = func(ctx context.Context, pattern string) (map[string][]byte, error) {
		return e.readImageFiles(ctx, ref, pattern)
	}
	if len(got.RepoDigests) > 0 {
		f.Digest = got.RepoDigests[0]
	}
	return f, nil
}

func (e *Engine) pullImage(ctx context.Context, ref string, canBuild bool) error {
	var options image.PullOptions
	if login, found := e.login(ctx, ref); found {
		options.RegistryAuth, _ = registry.EncodeAuthConfig(login) // it has only texts
	}
	patience := onlyPullSilence
	if canBuild {
		patience = pullSilence
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(patience, func() {
		cancel(fmt.Errorf("no progress from the registry for %v", patience))
	})
	defer silence.Stop()
	body, err := e.api.ImagePull(ctx, ref, options)
	if err == nil {
		defer body.Close()
		err = readProgress(body, func(at string) {
			silence.Reset(patience)
			e.log.Debug("pull image", "image", ref, "at", at)
		})
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

// buildWithBase pulls or builds the base image, and then builds the image itself.
func (e *Engine) buildWithBase(ctx context.Context, img Image, ref string, archive []byte) (err error) {
	args := map[string]*string{}
	if img.Base != nil {
		got, err := e.EnsureImage(ctx, *img.Base)
		if err != nil {
			return err
		}
		args["BASE"] = &got.Ref
	}
	if img.Version != "" {
		args["VERSION"] = &img.Version
	}
	if img.Roots {
		archive, err = addCertificates(archive)
		if err != nil {
			return err
		}
	}
	return e.build(ctx, ref, img.Files, archive, args)
}

// build builds an image with the classic builder, which every engine has. build
// uses the host's network for package managers, because on some machines
// containers on a bridge cannot reach the internet.
func (e *Engine) build(ctx context.Context, ref string, files fs.FS, archive []byte, args map[string]*string) error {
	all := e.proxyArgs()
	maps.Copy(all, args)
	resp, err := e.api.ImageBuild(ctx, bytes.NewReader(archive), build.ImageBuildOptions{
		Tags: []string{ref}, Version: build.BuilderV1, NetworkMode: "host",
		Remove: true, ForceRemove: true, BuildArgs: all, AuthConfigs: e.loginsFor(ctx, files),
	})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return readProgress(resp.Body, func(at string) { e.log.Debug("build image", "image", ref, "at", at) })
}

// outputKept is how many lines of a build's output appear in an error.
const outputKept = 15

var (
	// failedCommand matches the engine's error for a step that failed. The error
	// repeats the step's complete command.
	failedCommand = regexp.MustCompile(`(?s)^The command '.*' returned a non-zero code: (\d+)$`)
	// The expression colors matches the codes for colors on a terminal.
	colors = regexp.MustCompile(`\x1b\[[0-9;]*m`)
)

// message is one of the engine's messages about a pull or a build.
type message struct {
	ID, Stream, Status, Error string
	ErrorDetail               struct{ Message string }
	ProgressDetail            struct{ Current, Total int64 }
}

// downloads tells how many bytes of each layer have arrived, and how
// many bytes the layer has.
type downloads map[string][2]int64

// describe returns a text about the progress of a pull or a build, for example
// "10 of 50 MB". describe returns an empty text if the message is not about
// progress.
func (d downloads) describe(m message) string {
	if step, ok := strings.CutPrefix(m.Stream, "Step "); ok {
		return "step " + strings.TrimSpace(step)
	}
	if m.Status != "Downloading" || m.ProgressDetail.Total == 0 {
		return ""
	}
	d[m.ID] = [2]int64{m.ProgressDetail.Current, m.ProgressDetail.Total}
	var current, total int64
	for _, layer := range d {
		current, total = current+layer[0], total+layer[1]
	}
	return fmt.Sprintf("%d of %d MB", current/1e6, total/1e6)
}

// readProgress follows a pull or a build to its end, and returns its error with
// the last lines of output. The engine reports this error as a message,
// although the HTTP status was success. After each message, readProgress calls
// `step` with a text about the progress.
func readProgress(r io.Reader, step func(at string)) error {
	var lines []string
	at, layers := "", downloads{}
	for dec := json.NewDecoder(r); ; {
		var m message
		if err := dec.Decode(&m); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("read the engine's progress: %w", err)
		}
		at = cmp.Or(layers.describe(m), at)
		step(at)
		if text := cmp.Or(m.ErrorDetail.Message, m.Error); text != "" {
			return withOutput(failedCommand.ReplaceAllString(text, "a step of the build ended with exit code $1"), lines)
		}
		if strings.HasPrefix(m.Stream, "Step ") { // the output of earlier steps does not explain an error
			lines = nil
			continue
		}
		for l := range strings.Lines(colors.ReplaceAllString(m.Stream+m.Status, "")) {
			l = strings.TrimSpace(l)
			if l != "" && !strings.HasPrefix(l, "--->") && !strings.HasPrefix(l, "Removing intermediate") {
				lines = append(lines, l)
			}
		}
		if over := len(lines) - outputKept; over > 0 {
			lines = lines[over:]
		}
	}
}

func withOutput(text string, lines []string) error {
	if len(lines) == 0 {
		return errors.New(text)
	}
	return fmt.Errorf("%s; the last lines of output:\n\t%s", text, strings.Join(lines, "\n\t"))
}
