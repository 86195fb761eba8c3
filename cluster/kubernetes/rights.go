package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/task"
)

// rule is one line of the Role that capstan needs.
type rule struct {
	group            string
	resources, verbs []string
}

func (r rule) String() string {
	return fmt.Sprintf(`- {apiGroups: [%q], resources: [%s], verbs: [%s]}`, r.group, strings.Join(r.resources, ", "), strings.Join(r.verbs, ", "))
}

var (
	commonRules = []rule{
		{"", []string{"pods"}, []string{"list", "watch", "delete"}},
		{"", []string{"pods/attach", "pods/exec"}, []string{"create", "get"}},
		{"batch", []string{"jobs"}, []string{"create", "list", "delete"}},
	}
	attachRules = []rule{{"", []string{"pods/ephemeralcontainers"}, []string{"patch"}}, {"", []string{"pods/log"}, []string{"get"}}}
	startRules  = []rule{{"", []string{"pods"}, []string{"create"}}}
)

// CheckRights returns an error with the lines that the user's Role lacks: for
// Start if `start` is true, and otherwise for Attach.
func (c *Client) CheckRights(ctx context.Context, start bool) error {
	rules := slices.Concat(commonRules, attachRules)
	if start {
		rules = slices.Concat(commonRules, startRules)
	}
	var missing sync.Map
	err := task.Each(rules, func(r rule) error {
		return task.Each(r.resources, func(resource string) error {
			return task.Each(r.verbs, func(verb string) error {
				allowed, err := c.isAllowed(ctx, r.group, resource, verb)
				if !allowed {
					missing.Store(r.String(), true)
				}
				return err
			})
		})
	})
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		return fmt.Errorf("ask Kubernetes for the rights of this user: %s", first)
	}
	lines := ""
	for _, r := range rules {
		if _, ok := missing.Load(r.String()); ok {
			lines += "\n" + r.String()
		}
	}
	if lines != "" {
		return fmt.Errorf("this user lacks rights in namespace %s; add to the rules of its Role:%s", c.Namespace, lines)
	}
	return nil
}

func (c *Client) isAllowed(ctx context.Context, group, resource, verb string) (bool, error) {
	resource, sub, _ := strings.Cut(resource, "/")
	question := map[string]any{"spec": map[string]any{"resourceAttributes": map[string]string{
		"namespace": c.Namespace, "group": group, "resource": resource, "subresource": sub, "verb": verb,
	}}}
	var answer struct{ Status struct{ Allowed bool } }
	err := send(ctx, c.api.Post().AbsPath("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"), question, &answer)
	return answer.Status.Allowed, err
}

// explainRefusal adds advice to an error if Pod Security has refused an agent.
func (c *Client) explainRefusal(doing string, err error) error {
	switch {
	case err == nil:
		return nil
	case apierrors.IsForbidden(err) && strings.Contains(err.Error(), "PodSecurity"):
		return &cluster.Error{Doing: doing, Err: err, Advice: "the agents need NET_ADMIN for the network of their pod, which only the level privileged allows: " +
			"kubectl label namespace " + c.Namespace + " pod-security.kubernetes.io/enforce=privileged --overwrite"}
	}
	return fmt.Errorf("%s: %w", doing, err)
}

// CheckAdmission asks by dry runs whether the namespace admits a pod with an agent, and that of the clients.
func (c *Client) CheckAdmission(ctx context.Context) error {
	try := func(what string, spec core.PodSpec) error {
		p := &core.Pod{ObjectMeta: c.options.addToMetadata(meta.ObjectMeta{GenerateName: "capstan-"}), Spec: spec}
		return c.explainRefusal("create "+what, send(ctx, c.pods(c.api.Post()).Param("dryRun", meta.DryRunAll), p, nil))
	}
	node := cluster.NodeSpec{Name: "n1", Server: &cluster.Server{Image: c.AgentImage}}
	return cmp.Or(try("a pod with an agent", c.nodeSpec(node, nil)), try("the pod of the clients", c.clientsSpec()))
}

// CheckAttaching asks by a dry run whether a pod of the namespace may get an agent.
// Without a pod, it cannot tell, and returns nil.
func (c *Client) CheckAttaching(ctx context.Context) error {
	all, _, err := c.listPods(ctx, "!"+labelCluster)
	for _, name := range all.names() {
		if whyNoNode(all[name]) == "" {
			return c.addEphemeral(ctx, all[name], c.ephemeralAgent(), true)
		}
	}
	return err
}
