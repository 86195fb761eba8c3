package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/workloads/queue"
)

// streams has the names of the streams of a run, which are also the first parts of their subjects.
type streams struct{ log, queue string }

func streamsOf(run int) streams {
	if run == 0 {
		return streams{"log", "queue"}
	}
	return streams{"log-" + strconv.Itoa(run), "queue-" + strconv.Itoa(run)}
}

// leads returns true if a node believes that it leads the stream of the run's workload.
func (s *system) leads(ctx context.Context, node string) bool {
	name := s.tested.Load()
	if name == nil {
		return false
	}
	c, err := s.connect(ctx, node, nil)
	if err != nil {
		return false
	}
	defer c.Close()
	stream, err := c.js.Stream(ctx, *name)
	return err == nil && stream.CachedInfo().Cluster != nil && stream.CachedInfo().Cluster.Leader == node
}

// Ready implements targets.System. It waits until each node reaches the leaders of all
// streams and consumers, and all their replicas are current.
func (s *system) Ready(ctx context.Context) error {
	err := s.Await(ctx, func(ctx context.Context) error {
		for _, node := range s.Members() {
			if err := s.checkNode(ctx, node); err != nil {
				return deploy.NotReady(node, err)
			}
		}
		return nil
	})
	s.whole = s.whole || err == nil
	if err != nil || s.run > 0 || s.Spec.Workload != "log" || s.readable {
		return err
	}
	return &targets.LacksError{Field: "workload", Values: []string{"log"}, Why: "the replicas of this release of NATS answer no reads"}
}

func (s *system) checkNode(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
	defer cancel()
	c, err := s.connect(ctx, node, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	s.SetVersion("nats", c.ConnectedServerVersion())
	if !s.created {
		if err := s.replaceStreams(ctx, c.js); err != nil {
			return err
		}
		s.created = true
	}
	object, err := c.checkReplicas(ctx)
	if !errors.Is(err, jetstream.ErrStreamNotFound) && !errors.Is(err, jetstream.ErrConsumerNotFound) {
		delete(s.missing, node)
		return err
	}
	s.missing[node] = cmp.Or(s.missing[node], time.Now())
	if time.Since(s.missing[node]) < replayTime {
		return err
	}
	// What is lost is created again, so that the final reads can show which messages were in it.
	if s.whole {
		s.vanished.CompareAndSwap(nil, &object)
	}
	s.Log.Info("creating the streams again", "cause", err)
	return cmp.Or(s.createStreams(ctx, c.js), err)
}

// replayTime is how long a server that starts may deny objects which it has not replayed yet.
const replayTime = 10 * time.Second

// Vanished names the first stream or consumer that the cluster has lost, if any.
func (s *system) Vanished() string { return *cmp.Or(s.vanished.Load(), new("")) }

// checkReplicas returns the first stream or consumer that is not complete, and why.
func (c *conn) checkReplicas(ctx context.Context) (object string, err error) {
	for _, name := range []string{c.log, c.queue} {
		if _, err := c.streamInfo(ctx, name, allCurrent); err != nil {
			return "the stream " + name, err
		}
	}
	for key := range queue.Keys {
		if _, err := c.consumerInfo(ctx, key, allCurrent); err != nil {
			return fmt.Sprintf("the consumer %d of the stream %s", key, c.queue), err
		}
	}
	return "", nil
}

func hasLeader(c *jetstream.ClusterInfo) error {
	if c == nil || c.Leader == "" {
		return errors.New("it has no leader")
	}
	return nil
}

func allCurrent(c *jetstream.ClusterInfo) error {
	if err := hasLeader(c); err != nil {
		return err
	}
	for _, r := range c.Replicas {
		if !r.Current || r.Offline {
			return fmt.Errorf("its replica on %s is not current", r.Name)
		}
	}
	return nil
}

// replaceStreams deletes the streams of the last run, which would slow down each restart.
func (s *system) replaceStreams(ctx context.Context, js jetstream.JetStream) error {
	if s.run > 0 {
		last := streamsOf(s.run - 1)
		for _, name := range []string{last.log, last.queue} {
			if err := js.DeleteStream(ctx, name); err != nil && !errors.Is(err, jetstream.ErrStreamNotFound) {
				return fmt.Errorf("delete stream %s: %w", name, err)
			}
		}
	}
	return s.createStreams(ctx, js)
}

// createStreams creates the consumers side by side, because each waits for an election.
func (s *system) createStreams(ctx context.Context, js jetstream.JetStream) error {
	replicas, err := strconv.Atoi(s.Spec.Levels[levelReplicas])
	if err != nil {
		return err
	}
	for _, c := range []jetstream.StreamConfig{{Name: s.log, AllowDirect: true}, {Name: s.queue, Retention: jetstream.WorkQueuePolicy}} {
		c.Subjects, c.Replicas, c.Storage = []string{c.Name + ".*"}, replicas, jetstream.FileStorage
		stream, err := js.CreateStream(ctx, c)
		if err != nil {
			return fmt.Errorf("create stream %s: %w", c.Name, err)
		}
		s.readable = s.readable || stream.CachedInfo().Config.AllowDirect
	}
	var errs [queue.Keys]error
	var creating sync.WaitGroup
	for key := range queue.Keys {
		c := jetstream.ConsumerConfig{Durable: strconv.Itoa(key), FilterSubject: subject(s.queue, key), AckWait: ackWait, MaxAckPending: -1}
		creating.Go(func() { _, errs[key] = js.CreateConsumer(ctx, s.queue, c) })
	}
	creating.Wait()
	return cmp.Or(errs[:]...)
}
