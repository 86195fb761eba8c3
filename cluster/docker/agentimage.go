package docker

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// BuildAgentImage builds an image for the agents on Kubernetes. It is the image of
// the holders, with the agent's program as /capstan.
func (e *Engine) BuildAgentImage(ctx context.Context, ref string) error {
	p, err := e.findProgram(ctx, fullAgent)
	if err != nil {
		return err
	}
	dockerfile, err := fs.ReadFile(HolderImage().Files, "Dockerfile")
	if err != nil {
		return err
	}
	files := slices.Clone(p.files)
	files[0].Path = "/root/capstan"
	if len(files) > 1 { // the script also works in a copy of these files in another folder
		for i := range files {
			files[i].Path = "/root/capstan.d/" + path.Base(p.files[i].Path)
		}
		command := strings.ReplaceAll(strings.Join(p.argv, " "), agentDir, `"$0.d"`)
		files = append(files, File{Path: "/root/capstan", Mode: 0o755, Content: []byte("#!/bin/sh\nexec " + command + ` "$@"` + "\n")})
	}
	files = append(files, File{Path: "/Dockerfile", Mode: 0o644, Content: append(dockerfile, "COPY root /\nENTRYPOINT [\"/capstan\"]\n"...)})
	var archive bytes.Buffer
	if err := packFiles(&archive, files); err != nil {
		return err
	}
	if err := e.build(ctx, ref, HolderImage().Files, archive.Bytes(), nil); err != nil {
		return fmt.Errorf("build %s: %w", ref, err)
	}
	return nil
}

// Refs returns the names under which an engine may have an image, the preferred
// one first.
func (p ImagePolicy) Refs(img Image) ([]string, error) {
	official, local, _, err := (&Engine{Images: p}).candidates(img)
	return slices.DeleteFunc([]string{official, local}, func(ref string) bool { return ref == "" }), err
}
