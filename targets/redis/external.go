package redis

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

func form() deploy.Form {
	return deploy.Form{
		Schemes: map[string]bool{"redis": false, "rediss": true}, Port: serverPort,
		Example: "redis://:${PASSWORD}@HOST:6379, or rediss:// for TLS",
	}
}

// join returns a system that somebody else runs. All keys of a
// run have a prefix of their own.
func join(spec targets.Spec) (targets.System, error) {
	endpoints, err := form().Parse(spec.Endpoints)
	if err != nil {
		return nil, err
	}
	s := &system{run: deploy.PlaceOf(spec) + ":"}
	pattern := tag + s.run + "*"
	cli := "redis-cli"
	if database := strings.Trim(endpoints[0].Path, "/"); database != "" {
		cli += " -n " + database
	}
	s.Deployment, err = deploy.Join(spec, endpoints, deploy.RunData{
		Form: form().Example, Place: "key prefix " + tag + s.run, ByHand: cli + " --scan --pattern '" + pattern + "' | xargs " + cli + " del",
		Ask: s.checkEndpoint,
		Make: func(ctx context.Context, node string) error {
			_, err := s.askNode(ctx, node, command{"SET", readyKey, 1})
			return addAdvice(err)
		},
		Check:  s.checkRunData,
		Remove: func(ctx context.Context, node string) error { return s.removeKeys(ctx, node, pattern) },
	})
	if err != nil {
		return nil, err
	}
	s.Cluster().Primaries = s.primaries
	return s, nil
}

// readyKey is a key that exists on all nodes when they are ready.
const readyKey = tag + "ready"

// logIn authenticates and selects the database as the endpoint requires, and
// checks that the server answers.
func (s *system) logIn(ctx context.Context, ses *session, node string) error {
	for _, words := range firstCommands(s.Endpoint(node).URL) {
		c := command{}
		for _, w := range words {
			c = append(c, w)
		}
		if _, err := ses.execute(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// allowReplicaReads makes a replica of a Redis Cluster answer reads. Replicas
// outside of a cluster refuse this command, but they answer reads without it.
func (s *session) allowReplicaReads(ctx context.Context) error {
	_, err := s.execute(ctx, command{"READONLY"})
	if err != nil && strings.Contains(err.Error(), "cluster support disabled") {
		return nil
	}
	return err
}

// minVersion is the first version that has users, which an endpoint may name.
const minVersion = 6

// checkEndpoint returns whether a server accepts writes, or an error if capstan
// cannot use the server.
func (s *system) checkEndpoint(ctx context.Context, node string) (writes bool, err error) {
	i, err := s.serverInfo(ctx, node)
	if err != nil {
		return false, addAdvice(err)
	}
	s.SetVersion("redis", i["redis_version"])
	major, _, _ := strings.Cut(i["redis_version"], ".")
	if n, err := strconv.Atoi(major); err != nil || n < minVersion {
		return false, fmt.Errorf("its version is %q; capstan needs Redis %d or newer", i["redis_version"], minVersion)
	}
	if i["role"] == "slave" && i["slave_read_only"] == "0" {
		return false, errors.New("it is a replica that takes writes and loses them; set replica-read-only, or leave it out")
	}
	return i["role"] == "master", checkFields(i, map[string]string{"loading": "0"})
}

// checkRunData returns an error unless a node has the run's first key.
func (s *system) checkRunData(ctx context.Context, node string) error {
	ses, err := s.connect(ctx, node)
	if err != nil {
		return err
	}
	defer ses.close()
	if err := ses.allowReplicaReads(ctx); err != nil {
		return err
	}
	v, err := ses.execute(ctx, command{"GET", readyKey})
	if err == nil && v == nil {
		err = deploy.ErrNoPlace
	}
	return addAdvice(err)
}

// removeKeys deletes all keys that match a pattern.
func (s *system) removeKeys(ctx context.Context, node, pattern string) error {
	ses, err := s.connect(ctx, node)
	if err != nil {
		return err
	}
	defer ses.close()
	ses.run = "" // the keys in the answer already have the name of the run
	for cursor := "0"; ; {
		page, err := redis.Values(ses.execute(ctx, command{"SCAN", cursor, "MATCH", pattern, "COUNT", 10000}))
		if err != nil {
			return err
		}
		keys, err := redis.Values(page[1], nil)
		if err == nil && len(keys) > 0 {
			_, err = ses.execute(ctx, append(command{"DEL"}, keys...))
		}
		if err != nil {
			return err
		}
		cursor, err = redis.String(page[0], nil)
		if err != nil || cursor == "0" {
			return err
		}
	}
}

// addAdvice adds advice to an error of the server.
func addAdvice(err error) error {
	var answer redis.Error
	if !errors.As(err, &answer) {
		return err
	}
	switch code, rest, _ := strings.Cut(string(answer), " "); code {
	case "MOVED":
		_, owner, _ := strings.Cut(rest, " ")
		return fmt.Errorf("in this Redis Cluster, %s has the slot of all keys of capstan; give the endpoints of that node and its replicas, and no others: %w", owner, err)
	case "NOPERM":
		return fmt.Errorf("%w; the user needs all commands on the keys %s*", err, tag)
	}
	return err
}
