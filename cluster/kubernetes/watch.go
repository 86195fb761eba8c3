package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/capstan-dev/capstan/cluster/internal/linknet"
	"github.com/capstan-dev/capstan/internal/task"
)

// podWatch knows the current state of the pods that a selector chooses.
type podWatch struct {
	c        *Client
	selector string

	mu      sync.Mutex
	pods    podSet        // replaced as a whole, never changed
	changed chan struct{} // closed at the next change
}

// podSet contains pods by their names.
type podSet map[string]*core.Pod

func (s podSet) names() []string { return slices.SortedFunc(maps.Keys(s), linknet.CompareNames) }

// same returns the current state of a pod, or nil if it was removed or replaced.
func (s podSet) same(p *core.Pod) *core.Pod {
	if now := s[p.Name]; now != nil && now.UID == p.UID {
		return now
	}
	return nil
}

func (c *Client) listPods(ctx context.Context, selector string) (_ podSet, version string, err error) {
	var list core.PodList
	if err := send(ctx, c.pods(c.api.Get()).Param("labelSelector", selector), nil, &list); err != nil {
		return nil, "", fmt.Errorf("list the pods with %s: %w", selector, err)
	}
	all := podSet{}
	for i, p := range list.Items {
		all[p.Name] = &list.Items[i]
	}
	return all, list.ResourceVersion, nil
}

// watchPods lists pods, and follows their changes until the context `alive` ends.
func (c *Client) watchPods(ctx, alive context.Context, selector string) (*podWatch, error) {
	pods, version, err := c.listPods(ctx, selector)
	if err != nil {
		return nil, err
	}
	w := &podWatch{c: c, selector: selector, pods: pods, changed: make(chan struct{})}
	go func() {
		for {
			w.followFrom(alive, version)
			if task.Sleep(alive, time.Second) != nil {
				return
			}
			if pods, now, err := c.listPods(alive, selector); err == nil {
				version = now
				w.set(pods)
			}
		}
	}()
	return w, nil
}

// followFrom follows the changes after a version, until the server ends the watch.
func (w *podWatch) followFrom(ctx context.Context, version string) {
	body, err := w.c.pods(w.c.api.Get()).Param("labelSelector", w.selector).Param("watch", "true").Param("resourceVersion", version).Stream(quiet(ctx))
	if err != nil {
		return
	}
	defer body.Close()
	for events := json.NewDecoder(body); ; {
		var e struct {
			Type   string
			Object core.Pod
		}
		if events.Decode(&e) != nil || e.Type == "ERROR" {
			return
		}
		pods := maps.Clone(w.now())
		pods[e.Object.Name] = &e.Object
		if e.Type == "DELETED" {
			delete(pods, e.Object.Name)
		}
		w.set(pods)
	}
}

func (w *podWatch) set(pods podSet) {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.changed)
	w.pods, w.changed = pods, make(chan struct{})
}

func (w *podWatch) now() podSet {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pods
}

// await waits until the function returns true, and returns its error. If the function
// returns false, its error says what is missing.
func (w *podWatch) await(ctx context.Context, done func(podSet) (bool, error)) error {
	for {
		w.mu.Lock()
		pods, changed := w.pods, w.changed
		w.mu.Unlock()
		over, err := done(pods)
		if over {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}
