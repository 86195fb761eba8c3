package nemesis_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capstan-dev/capstan/cluster"
)

// TestFailedReplacementIsCompleted lets the first attempt to replace a node fail
// at different moments. The heal must add the node again, and must not wait for
// somebody else to do this.
func TestFailedReplacementIsCompleted(t *testing.T) {
	failed := errors.New("time-out")
	for _, fault := range []string{"replace:n3", "replace(n2 n3)", "disk-damage:n3"} {
		for name, fail := range map[string]func(c *cluster.Cluster, w *world, m cluster.Members, once func() error){
			"the removal has stopped the server": func(c *cluster.Cluster, w *world, m cluster.Members, once func() error) {
				c.Members.Remove = func(ctx context.Context, n string) error {
					if err := once(); err != nil {
						w.setProcess(n, cluster.Dead)
						return err
					}
					return m.Remove(ctx, n)
				}
			},
			"the addition has not begun": func(c *cluster.Cluster, w *world, m cluster.Members, once func() error) {
				c.Members.Add = func(ctx context.Context, n string) error {
					if err := once(); err != nil {
						return err
					}
					return m.Add(ctx, n)
				}
			},
			"the added member does not run": func(c *cluster.Cluster, w *world, m cluster.Members, once func() error) {
				c.Members.Add = func(ctx context.Context, n string) error {
					err := once()
					if err != nil {
						w.setProcess(n, cluster.Dead)
					}
					return errors.Join(err, m.Add(ctx, n))
				}
			},
		} {
			for _, lists := range []bool{true, false} {
				synctest.Test(t, func(t *testing.T) {
					n, c, w := stage(t, 5, 1)
					m, left := *c.Members, 1
					fail(c, w, m, func() error {
						left--
						if left >= 0 {
							return failed
						}
						return nil
					})
					add := c.Members.Add
					c.Members.Add = func(ctx context.Context, n string) error {
						if err := m.Remove(ctx, n); err != nil { // a real system replaces a member that does not run
							return err
						}
						err := add(ctx, n)
						if err == nil {
							w.setProcess(n, cluster.Running)
						}
						return err
					}
					if !lists {
						c.Members.List = nil
					}
					d, _ := n.Start(t.Context(), n.Number(), parse(t, fault))
					began := time.Now()
					if _, err := n.Heal(t.Context(), d.ID); err != nil || w.whole() != nil {
						t.Errorf("%s, %s, lists its members: %t: %v, %v", fault, name, lists, err, w.whole())
					}
					if took := time.Since(began); took > 10*time.Second {
						t.Errorf("%s, %s, lists its members: %t: the heal took %v", fault, name, lists, took)
					}
				})
			}
		}
	}
}

func (w *world) setProcess(node string, s cluster.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.procs[node] = s
}
