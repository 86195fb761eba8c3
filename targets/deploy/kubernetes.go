package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/cluster/kubernetes"
)

// startPods starts the nodes on Kubernetes. Only the machines know which images
// they can get. So startPods tries the official images, and then those that
// capstan builds.
func (d *Deployment) startPods(ctx context.Context, c Config) error {
	if !c.Portable {
		return errors.New("this target only runs in Docker")
	}
	policy, err := docker.ParseImagePolicy(os.Getenv("CAPSTAN_IMAGES"))
	if err != nil {
		return fmt.Errorf("read CAPSTAN_IMAGES: %w", err)
	}
	if d.Spec.Image != "" {
		policy = docker.Auto
	}
	wanted, err := d.wantedImages(c)
	if err != nil {
		return err
	}
	preferred, last := map[string]docker.ImageFacts{}, map[string]docker.ImageFacts{}
	for name, img := range wanted {
		refs, err := policy.Refs(img)
		if err != nil || len(refs) == 0 {
			return errors.Join(fmt.Errorf("there is no image of %s; --image names one", name), err)
		}
		preferred[name] = docker.ImageFacts{Ref: refs[0]}
		last[name] = preferred[name]
		if len(refs) > 1 {
			last[name] = docker.ImageFacts{Ref: refs[1], InsteadOf: refs[0]}
		}
	}
	k, err := kubernetes.Connect(ctx, d.Spec.Kubernetes, d.Log)
	if err != nil {
		return err
	}
	images := preferred
	start := func() (*kubernetes.Cluster, error) {
		nodes, err := d.configuredNodes(ctx, c, images)
		if err != nil {
			return nil, err
		}
		return k.Start(ctx, d.Spec.RunID, nodes)
	}
	pods, err := start()
	if errors.Is(err, kubernetes.ErrPull) && !maps.EqualFunc(preferred, last, func(a, b docker.ImageFacts) bool { return a.Ref == b.Ref }) {
		d.Log.Info("trying the image that capstan builds, because", "cause", err)
		official := err
		images = last
		pods, err = start()
		if err != nil {
			err = errors.Join(official, err)
		}
	}
	if errors.Is(err, kubernetes.ErrPull) {
		return &docker.Error{Doing: "get the image of the servers", Err: err,
			Advice: "`capstan images build " + c.Target + "` builds it; push it to a registry that the cluster reaches, and name it with --image"}
	}
	if err != nil {
		return err
	}
	maps.Copy(d.versions, pods.Versions())
	for _, name := range slices.Sorted(maps.Keys(images)) {
		d.noteImage(name, images[name], len(images) == 1)
	}
	d.use(pods, c)
	return nil
}
