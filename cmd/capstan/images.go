package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/harness"
	"github.com/capstan-dev/capstan/harness/catalog"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/plan"
	"github.com/capstan-dev/capstan/targets"
)

func (a *app) imagesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "images",
		Short: "List, build, export and import the images of the targets",
		Long: `Manages the images of the given targets, or of all targets. If a registry is
available, capstan pulls the images. Otherwise it builds them from its own
Dockerfiles. The environment variable CAPSTAN_IMAGES allows only one of the two:
"official" for pulled images, "local" for images that capstan built. The default is
"auto": both.

For a machine without a network, export the images on another machine, and import
them there.`,
		Example: `  capstan images list
  capstan images build postgres redis
  capstan images export --output images.tar postgres
  capstan images import images.tar`,
	}
	var file string
	export := a.imagesVerb("export", "Write images to a tar archive; pull or build missing images first", func(ctx context.Context, e *docker.Engine, all []neededImage) error {
		return a.exportImages(ctx, e, all, file)
	})
	export.PreRunE = func(*cobra.Command, []string) error {
		if file == "" {
			return nil
		}
		return withWriteCode(output.Check(file, output.Images))
	}
	export.Flags().StringVarP(&file, "output", "o", "", "`FILE` to write (default: standard output)")
	cmd.AddCommand(
		a.imagesVerb("list", "List images, and show which are present", a.listImages),
		a.imagesVerb("build", "Pull or build missing images", a.buildImages),
		export,
		a.importImages(),
		a.agentImageCommand(),
	)
	return cmd
}

// everyCluster is used instead of the name of a target, for images that every
// cluster needs.
const everyCluster = "all"

// neededImage is an image with the name of the target that needs it, or
// everyCluster.
type neededImage struct {
	docker.Image
	by     string
	wanted bool // true if the user named this target
}

// imagesVerb returns a command that calls the function `do` with the images of
// some targets.
func (a *app) imagesVerb(verb, short string, do func(context.Context, *docker.Engine, []neededImage) error) *cobra.Command {
	var release string
	cmd := &cobra.Command{
		Use: verb + " [TARGET...]", Short: short,
		RunE: func(_ *cobra.Command, args []string) error {
			all, err := neededImages(args, release)
			if err != nil {
				return withCode(exitUsage, err)
			}
			if release != "" && len(args) != 1 {
				return usage("--version is for one target")
			}
			for i := range all {
				all[i].wanted = len(args) > 0
			}
			return a.withEngine(func(e *docker.Engine) error { return do(a.stop, e, all) })
		},
	}
	cmd.Flags().StringVar(&release, "version", "", "`RELEASE` of the target (default: the target's)")
	return cmd
}

func (a *app) withEngine(do func(*docker.Engine) error) error {
	a.holding.Store(true)
	p := a.err.followRun("")
	defer p.close()
	e, err := docker.Connect(a.stop, harness.ForwardSteps(a.logger(), p.Step))
	if err != nil {
		return withCode(exitEnvironment, withHint(err))
	}
	defer e.Close()
	return withCode(exitEnvironment, withHint(do(e)))
}

// neededImages returns the images of the named targets, or of all targets. The release may be empty.
func neededImages(names []string, release string) ([]neededImage, error) {
	chosen := catalog.Targets()
	if len(names) > 0 {
		chosen = nil
	}
	for _, n := range names {
		t, err := harness.Named("target", n, catalog.Targets())
		if plan.IsFileName(n) {
			t, err = catalog.All().File(n)
		}
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, t)
	}
	all := []neededImage{{Image: docker.HolderImage(), by: everyCluster}}
	for _, t := range chosen {
		if i, ok := t.(targets.Images); ok {
			for _, img := range i.Images() {
				if mayHaveRelease(t, img, release) {
					all = append(all, neededImage{Image: img.At(release), by: t.Name()})
				}
			}
		}
	}
	return all, nil
}

// mayHaveRelease returns false if the release belongs to another product, like MariaDB's 11.8 for the image of MySQL.
func mayHaveRelease(t targets.Target, img docker.Image, release string) bool {
	product, _, _ := strings.Cut(img.Ref, ":")
	return !slices.ContainsFunc(t.Topologies()[0].Levels, func(l targets.Level) bool {
		return l.OfVersion != nil && slices.Contains(l.Values, product) && cmp.Or(l.OfVersion(release), product) != product
	})
}

func (a *app) listImages(ctx context.Context, e *docker.Engine, all []neededImage) error {
	tw := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, "TARGET\tOFFICIAL\tBUILT HERE\tPRESENT\tSIZE")
	for _, n := range all {
		s, err := e.ImageStatus(ctx, n.Image)
		if err != nil {
			return err
		}
		size := "-"
		if s.Present != "" {
			size = megabytes(s.Size)
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%s\n", n.by, cmp.Or(s.Official, "-"), cmp.Or(s.Local, "-"), cmp.Or(s.Present, "-"), size)
	}
	return tw.Flush()
}

func megabytes(n int64) string { return fmt.Sprintf("%.0f MB", float64(n)/1e6) }

// buildImages pulls or builds every image. Some images cannot be built, but
// only pulled from a registry. It is no error if such an image is missing,
// unless the user asked for its target.
func (a *app) buildImages(ctx context.Context, e *docker.Engine, all []neededImage) error {
	var errs []error
	for _, n := range all {
		if ctx.Err() != nil {
			return withCode(exitInterrupted, ctx.Err())
		}
		f, err := e.EnsureImage(ctx, n.Image)
		switch {
		case err == nil:
			fmt.Fprintf(a.out, "%s\t%s\t%s\n", n.by, f.Ref, f.Origin)
		case !n.wanted && n.Files == nil && errors.Is(err, docker.ErrNoImage) && os.Getenv(n.Variable) == "":
			fmt.Fprintf(a.out, "%s\t%s\tleft out: it cannot be built here, and no registry gave it\n", n.by, cmp.Or(n.Ref, "-"))
		default:
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (a *app) exportImages(ctx context.Context, e *docker.Engine, all []neededImage, file string) error {
	var refs []string
	for _, n := range all {
		f, err := e.EnsureImage(ctx, n.Image)
		if err != nil {
			return err
		}
		refs = append(refs, f.Ref)
	}
	slices.Sort(refs)
	refs = slices.Compact(refs)
	if file == "" {
		return e.ExportImages(ctx, refs, a.data)
	}
	out, err := output.Create(file, output.Images)
	if err != nil {
		return fmt.Errorf("create archive: %w", err)
	}
	defer out.Close()
	if err := e.ExportImages(ctx, refs, out); err != nil {
		return err
	}
	if err := out.Commit(); err != nil {
		return fmt.Errorf("write archive: %w", err)
	}
	fmt.Fprintf(a.err, "%s: %s in %s\n", file, strings.Join(refs, ", "), megabytes(out.Size()))
	return nil
}

func (a *app) importImages() *cobra.Command {
	return &cobra.Command{
		Use: "import [FILE]", Short: "Read images from an archive, or from standard input", Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			in := cmd.InOrStdin()
			if len(args) == 1 {
				f, err := os.Open(args[0])
				if err != nil {
					return withCode(exitData, fmt.Errorf("open archive: %w", err))
				}
				defer f.Close()
				in = f
			}
			return a.withEngine(func(e *docker.Engine) error { return e.ImportImages(a.stop, in) })
		},
	}
}
