package kubernetes

import (
	"context"
	"errors"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/capstan-dev/capstan/internal/task"
)

// The scheduler places one pod at a time. So two runs may each get a part of the room,
// and wait for the other part. Then one of them gives its part back.

const (
	waitingForRoom = "waiting for room in the cluster:"
	rivalsEvery    = time.Second
	// retryAfter is how long a run leaves the room to others, at least.
	retryAfter = 5 * time.Second
)

var errGaveWay = errors.New("another run of capstan waits for the same room, and goes first")

// lacksRoom returns true if a start may succeed when other runs have ended.
func lacksRoom(err error) bool {
	return errors.Is(err, errGaveWay) || apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota")
}

// awaitRival returns errGaveWay when this session must give its room to another one.
// It returns nil when ctx ends.
func (s *session) awaitRival(ctx context.Context) error {
	for task.Sleep(ctx, rivalsEvery) == nil {
		holds, waits := false, false
		for _, p := range s.own.now() {
			holds = holds || p.Labels[labelRole] == roleNode && p.Spec.NodeName != ""
			waits = waits || whyUnscheduled(p) != ""
		}
		if !holds || !waits {
			continue
		}
		all, _, _ := s.c.listPods(ctx, labelCluster) // after an error, the next look will tell
		for _, p := range all {
			if p.Labels[labelCluster] < s.id && whyUnscheduled(p) != "" {
				return errGaveWay
			}
		}
	}
	return nil
}
