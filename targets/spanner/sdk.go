package spanner

import (
	"embed"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed image
var imageFiles embed.FS

// binary is the name of the emulator's executable, in the SDK and in both
// images.
const binary = "emulator_main"

// sdkFolder returns the folder with the emulator of a Google Cloud SDK on this
// machine. If there is no SDK, sdkFolder returns an empty text.
func sdkFolder() string {
	var folders []string
	if f := os.Getenv("CAPSTAN_SPANNER_EMULATOR"); f != "" {
		folders = []string{f}
	} else {
		const inSDK = "bin/cloud_spanner_emulator"
		if root := os.Getenv("CLOUDSDK_ROOT_DIR"); root != "" {
			folders = append(folders, filepath.Join(root, inSDK))
		}
		if gcloud, err := exec.LookPath("gcloud"); err == nil {
			gcloud, err = filepath.EvalSymlinks(gcloud)
			if err == nil {
				folders = append(folders, filepath.Join(filepath.Dir(filepath.Dir(gcloud)), inSDK))
			}
		}
		folders = append(folders, filepath.Join("/usr/lib/google-cloud-sdk", inSDK))
	}
	for _, f := range folders {
		if info, err := os.Stat(filepath.Join(f, binary)); err == nil && info.Mode().IsRegular() {
			return f
		}
	}
	return ""
}

// buildContext returns the Dockerfile and the emulator's executable. The
// executable is only read when the files for the build are packed. Without an
// SDK, buildContext returns nil, and only the official image can be used.
func buildContext() fs.FS {
	folder := sdkFolder()
	if folder == "" {
		return nil
	}
	dockerfile, err := fs.Sub(imageFiles, "image")
	if err != nil {
		panic("spanner: embedded image files: " + err.Error())
	}
	return withBinary{dockerfile, filepath.Join(folder, binary)}
}

// withBinary is a folder with the emulator's executable as an additional file.
type withBinary struct {
	fs.FS
	file string
}

var _ fs.ReadDirFS = withBinary{}

// Open implements fs.FS.
func (w withBinary) Open(name string) (fs.File, error) {
	if name == binary {
		return os.Open(w.file)
	}
	return w.FS.Open(name)
}

// ReadDir implements fs.ReadDirFS.
func (w withBinary) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(w.FS, name)
	if err != nil || name != "." {
		return entries, err
	}
	info, err := os.Stat(w.file)
	if err != nil {
		return nil, err
	}
	return append(entries, fs.FileInfoToDirEntry(info)), nil
}
