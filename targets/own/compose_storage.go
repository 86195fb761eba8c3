package own

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// maxCopy limits the size of one mount. Each run copies it anew.
const maxCopy = 2 << 30

// storage is a folder, a file or a volume of the user to which a service may write.
type storage struct {
	service string // the first one that writes
	mount   types.ServiceVolumeConfig

	// These fields are set once there is a copy. A socket has none.
	volume string
	file   string // the path of the copy, if the original is a single file
	exists bool   // if not, the volume begins with the content of the image
}

// storages has the storage of a project by its source: a path, or the name of a volume.
type storages map[string]*storage

func refuseMount(service, mount, why string) error {
	return fmt.Errorf("service %s: mount %s: %w: %s", service, mount, output.ErrForeign, why)
}

const mountAdvice = "make it read-only, or use a volume without options"

var systemFolders = regexp.MustCompile(`^/((dev|proc|sys|run|var/run|var/lib/docker)|(proc|sys)/.*)?$`)

// findStorage lists all that would outlive the copy of the project, in all services that start.
func (p *project) findStorage() (storages, error) {
	found := storages{}
	var errs []error
	for _, name := range p.content.ServiceNames() {
		s := p.content.Services[name]
		for _, from := range s.VolumesFrom {
			if strings.HasPrefix(from, "container:") && !strings.HasSuffix(from, ":ro") {
				errs = append(errs, refuseMount(name, from, "add :ro, or list the volumes instead of volumes_from"))
			}
		}
		for _, d := range s.Devices {
			info, err := os.Stat(d.Source)
			if err == nil && info.Mode().Type() == fs.ModeDevice && strings.Contains(cmp.Or(d.Permissions, "w"), "w") {
				errs = append(errs, refuseMount(name, d.Source, "capstan cannot copy a disk; use a volume"))
			}
		}
		for _, m := range s.Volumes {
			source, copyable := p.sourceOf(m)
			switch {
			case m.ReadOnly:
			case !copyable || systemFolders.MatchString(source):
				errs = append(errs, refuseMount(name, m.Source+":"+m.Target, "capstan cannot copy it; "+mountAdvice))
			case source != "" && found[source] == nil:
				found[source] = &storage{service: name, mount: m}
			}
		}
	}
	return found, errors.Join(errs...)
}

// sourceOf returns where the data of a mount is, or "" if each project gets new storage for it anyway.
func (p *project) sourceOf(m types.ServiceVolumeConfig) (source string, copyable bool) {
	if m.Type == types.VolumeTypeBind {
		return path.Clean(m.Source), true
	}
	if m.Type != types.VolumeTypeVolume || m.Source == "" {
		return "", m.Type != types.VolumeTypeCluster
	}
	v := p.content.Volumes[m.Source]
	local := v.Driver == "" || v.Driver == "local"
	options := strings.Split(v.DriverOpts["o"], ",")
	switch {
	case local && path.IsAbs(v.DriverOpts["device"]) && (slices.Contains(options, "bind") || slices.Contains(options, "rbind")):
		return path.Clean(v.DriverOpts["device"]), true
	case local && v.DriverOpts["device"] != "" && v.DriverOpts["type"] != "tmpfs", !local && len(v.DriverOpts) > 0:
		return "", false // like NFS, where two volumes can be the same place
	case p.isShared(m.Source):
		return v.Name, true
	}
	return "", true
}

// isShared returns true for a volume whose name does not depend on that of the project.
func (p *project) isShared(volume string) bool {
	v := p.content.Volumes[volume]
	return bool(v.External) || v.Name != p.content.Name+"_"+volume
}

// notData matches the paths in a container that hold only what a service needs to start.
var notData = regexp.MustCompile(`^/(etc|docker-entrypoint[^/]*)/|\.(conf|cnf|cfg|ini|toml|ya?ml|xml|properties|sh|sql|pem|crt|key)$`)

// copyStorage gives each storage a volume with a copy of its content. hasData is true if the copies
// may hold keys from before the run.
func (s *composeStack) copyStorage(ctx context.Context, all storages) (hasData bool, err error) {
	for i, source := range slices.Sorted(maps.Keys(all)) {
		st, size := all[source], int64(0)
		st.volume = fmt.Sprintf("%s-copy-%d", s.startedProject, i+1)
		st.file, err = s.engine.CopyStorage(ctx, source, st.volume, s.labels, func(file *tar.Header) error {
			isProgram := file.Name == "" && file.Mode&0o100 != 0
			hasData = hasData || file.Size > 0 && !isProgram && !notData.MatchString(path.Join(st.mount.Target, file.Name))
			size += file.Size
			if size > maxCopy {
				return fmt.Errorf("it has more than %s; %s", plan.FormatSize(maxCopy), mountAdvice)
			}
			return nil
		})
		switch {
		case err == nil:
			st.exists = true
		case errors.Is(err, errors.ErrUnsupported):
			delete(all, source)
		case size > maxCopy:
			return false, refuseMount(st.service, st.mount.Source+":"+st.mount.Target, err.Error())
		case !errors.Is(err, fs.ErrNotExist):
			return false, fmt.Errorf("service %s: copy mount %s:%s: %w", st.service, st.mount.Source, st.mount.Target, err)
		}
	}
	return hasData, nil
}

// composeMount is a mount in a Compose file.
type composeMount struct {
	Type     string                     `json:"type"`
	Source   string                     `json:"source"`
	Target   string                     `json:"target"`
	ReadOnly bool                       `json:"read_only"`
	Volume   *types.ServiceVolumeVolume `json:"volume,omitempty"`
}

// spellingOf returns the target of a mount as the Compose files have it. For version 1 of Compose, /data/ is
// not /data when it merges files. If the spelling is not found, Compose refuses the two mounts.
func (p *project) spellingOf(service, target string) string {
	for _, name := range p.content.ComposeFiles {
		var file struct {
			Services map[string]struct{ Volumes []any } // a text, or a map
		}
		text, _ := os.ReadFile(name)
		if root, err := yamlnode.ReadFile(name, text); err == nil && root.Node != nil {
			_ = root.Node.Decode(&file) // what can be read is enough
		}
		for _, m := range file.Services[service].Volumes {
			short, _ := m.(string)
			parts := strings.Split(short, ":")
			if len(parts) > 1 && path.Clean(parts[1]) == path.Clean(target) {
				target = parts[1]
			}
		}
	}
	return target
}

// mountsOf returns the mounts that replace those of a service; Compose matches them by their targets.
// A service that only reads gets the copy, too, so that it sees what the others write.
func (p *project) mountsOf(s types.ServiceConfig, copies storages, asWritten bool) (mounts []composeMount) {
	for _, m := range s.Volumes {
		source, _ := p.sourceOf(m)
		st := copies[source]
		if st == nil {
			continue
		}
		target := m.Target
		if asWritten {
			target = p.spellingOf(s.Name, target)
		}
		c := composeMount{Type: types.VolumeTypeBind, Source: st.file, Target: strings.ReplaceAll(target, "$", "$$"), ReadOnly: m.ReadOnly}
		if st.file == "" {
			c.Type, c.Source = types.VolumeTypeVolume, st.volume
			c.Volume = &types.ServiceVolumeVolume{NoCopy: st.exists && m.Type == types.VolumeTypeBind}
		}
		if c.Volume != nil && m.Volume != nil {
			c.Volume.NoCopy, c.Volume.Subpath = m.Volume.NoCopy, m.Volume.Subpath
		}
		mounts = append(mounts, c)
	}
	return mounts
}
