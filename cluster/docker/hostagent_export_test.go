package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/docker/docker/api/types/container"
)

// KillHostAgent kills the host agent, so that it cannot heal anything.
func (c *Cluster) KillHostAgent(ctx context.Context) error {
	a := c.host.runningAgent()
	if a == nil {
		return errors.New("there is no host agent")
	}
	if err := c.e.api.ContainerKill(ctx, c.resourceName("host", c.host.agentNumber()), "KILL"); err != nil {
		return err
	}
	<-a.Done()
	return nil
}

// StartForeign starts a container without capstan's labels, as another program
// would.
func (e *Engine) StartForeign(ctx context.Context, name, image string, cmd []string, labels map[string]string, limits container.Resources) (string, error) {
	made, err := e.api.ContainerCreate(ctx,
		&container.Config{Image: image, Cmd: cmd, Labels: labels},
		&container.HostConfig{Resources: limits, CapAdd: []string{"NET_ADMIN"}}, nil, nil, name)
	if err != nil {
		return "", err
	}
	return made.ID, e.api.ContainerStart(ctx, made.ID, container.StartOptions{})
}

// RemoveForeign removes a container from StartForeign.
func (e *Engine) RemoveForeign(ctx context.Context, id string) error {
	return e.api.ContainerRemove(ctx, id, container.RemoveOptions{Force: true})
}

// Looks returns all fields that the engine reports about a container, by their
// paths.
func (e *Engine) Looks(ctx context.Context, id string) (fields map[string]string, err error) {
	_, raw, err := e.api.ContainerInspectWithRaw(ctx, id, false)
	if err != nil {
		return nil, err
	}
	var all any
	if err := json.Unmarshal(raw, &all); err != nil {
		return nil, err
	}
	fields = map[string]string{}
	flatten(fields, "", all)
	return fields, nil
}

func flatten(fields map[string]string, at string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for name, inner := range v {
			flatten(fields, at+"."+name, inner)
		}
	case []any:
		for i, inner := range v {
			flatten(fields, fmt.Sprintf("%s[%d]", at, i), inner)
		}
	default:
		fields[at] = fmt.Sprint(v)
	}
}
