package nats

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/capstan-dev/capstan/targets/deploy"
	"github.com/capstan-dev/capstan/workloads/queue"
)

// operator is the user and the password for the system account. Clients need no login.
const operator = "operator"

// task is what an operator does to the stream of the workload, or to the cluster.
type task func(c *conn, ctx context.Context, stream string) (proof string, err error)

func (s *system) tasks() map[string]func(context.Context, string) (string, error) {
	admin := url.UserPassword(operator, operator)
	return map[string]func(context.Context, string) (string, error){
		"step-down":          s.onNode((*conn).stepDown, nil),
		"consumer-step-down": s.onNode((*conn).stepDownConsumers, nil),
		"meta-step-down":     s.onNode((*conn).stepDownMeta, admin),
		"backup":             s.onNode((*conn).backUp, nil),
	}
}

func (s *system) onNode(t task, user *url.Userinfo) func(context.Context, string) (string, error) {
	return func(ctx context.Context, node string) (string, error) {
		c, err := s.connect(ctx, node, user)
		if err != nil {
			return "", err
		}
		defer c.Close()
		return t(c, ctx, *cmp.Or(s.tested.Load(), &s.log))
	}
}

// command calls the API of JetStream. Servers without a leader do not answer.
func (c *conn) command(ctx context.Context, subject, body string) error {
	ctx, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
	defer cancel()
	_, text, err := c.Ask(ctx, "$JS.API."+subject, nil, []byte(body))
	var answer struct{ Error *jetstream.APIError }
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	if err == nil && answer.Error != nil {
		err = answer.Error
	}
	if err != nil {
		return fmt.Errorf("request %s: %w", subject, err)
	}
	return nil
}

func (c *conn) stepDown(ctx context.Context, stream string) (string, error) {
	return "the leader of stream " + stream + " has stepped down", c.command(ctx, "STREAM.LEADER.STEPDOWN."+stream, "")
}

func (c *conn) stepDownMeta(ctx context.Context, _ string) (string, error) {
	return "the leader of the metadata has stepped down", c.command(ctx, "META.LEADER.STEPDOWN", "")
}

func (c *conn) stepDownConsumers(ctx context.Context, _ string) (string, error) {
	for key := range queue.Keys {
		if err := c.command(ctx, fmt.Sprintf("CONSUMER.LEADER.STEPDOWN.%s.%d", c.queue, key), ""); err != nil {
			return "", err
		}
	}
	return "the leaders of all consumers have stepped down", nil
}

// backUp fetches a snapshot of a stream with its consumers, and throws it away.
func (c *conn) backUp(ctx context.Context, stream string) (string, error) {
	chunks, err := c.SubscribeSync(nats.NewInbox())
	if err == nil {
		err = c.command(ctx, "STREAM.SNAPSHOT."+stream, fmt.Sprintf(`{"deliver_subject":%q,"jsck":true}`, chunks.Subject))
	}
	if err != nil {
		return "", err
	}
	for size := 0; ; {
		m, err := nextChunk(ctx, chunks)
		if err != nil || len(m.Data) == 0 {
			return fmt.Sprintf("got %d bytes of stream %s", size, stream), err
		}
		size += len(m.Data)
	}
}

func nextChunk(ctx context.Context, chunks *nats.Subscription) (*nats.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, deploy.AskTimeout)
	defer cancel()
	m, err := chunks.NextMsgWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("fetch the snapshot: %w", err)
	}
	if status := m.Header.Get("Status"); status != "" && status != "204" {
		return nil, errors.New("fetch the snapshot: " + m.Header.Get("Description"))
	}
	if m.Reply != "" { // the server waits for this before it sends much more
		err = m.Respond(nil)
	}
	return m, err
}
