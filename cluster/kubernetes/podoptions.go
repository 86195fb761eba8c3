package kubernetes

import (
	"errors"
	"maps"
	"math"
	"os"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/internal/yamlfile"
	"github.com/capstan-dev/capstan/plan/yamlnode"
)

// podOptionsVariable names a file. Like KUBECONFIG, it belongs to a cluster and not to a plan.
const podOptionsVariable = "CAPSTAN_POD_OPTIONS"

// podOptions holds the user's settings for capstan's pods. The fields are named as in a Kubernetes Pod.
type podOptions struct {
	labels, annotations, nodeSelector map[string]string
	serviceAccountName                string
	imagePullSecrets                  []core.LocalObjectReference
	tolerations                       []core.Toleration
}

func readPodOptions() (o podOptions, err error) {
	r := &yamlnode.Reader{File: os.Getenv(podOptionsVariable)}
	if r.File == "" {
		return o, nil
	}
	text, err := yamlfile.Read(r.File)
	if err != nil {
		return o, err
	}
	root, err := yamlnode.ReadFile(r.File, text)
	if err != nil || root.Node == nil {
		return o, err
	}
	r.Fields(root, map[string]func(yamlnode.Field){
		"labels":             func(f yamlnode.Field) { o.labels = r.Map(f) },
		"annotations":        func(f yamlnode.Field) { o.annotations = r.Map(f) },
		"nodeSelector":       func(f yamlnode.Field) { o.nodeSelector = r.Map(f) },
		"serviceAccountName": func(f yamlnode.Field) { o.serviceAccountName = r.Text(f) },
		"imagePullSecrets": func(f yamlnode.Field) {
			for _, item := range r.Items(f) {
				var secret core.LocalObjectReference
				r.Fields(item, map[string]func(yamlnode.Field){"name": func(f yamlnode.Field) { secret.Name = r.Text(f) }})
				o.imagePullSecrets = append(o.imagePullSecrets, secret)
			}
		},
		"tolerations": func(f yamlnode.Field) {
			for _, item := range r.Items(f) {
				o.tolerations = append(o.tolerations, readToleration(r, item))
			}
		},
	})
	return o, errors.Join(r.Errs...)
}

func readToleration(r *yamlnode.Reader, f yamlnode.Field) (t core.Toleration) {
	r.Fields(f, map[string]func(yamlnode.Field){
		"key":               func(f yamlnode.Field) { t.Key = r.Text(f) },
		"operator":          func(f yamlnode.Field) { t.Operator = core.TolerationOperator(r.Text(f)) },
		"value":             func(f yamlnode.Field) { t.Value = r.Text(f) },
		"effect":            func(f yamlnode.Field) { t.Effect = core.TaintEffect(r.Text(f)) },
		"tolerationSeconds": func(f yamlnode.Field) { t.TolerationSeconds = new(int64(r.Integer(f, 0, math.MaxInt32))) },
	})
	return t
}

// addToMetadata keeps capstan's labels, by which it finds its pods. The user's annotations win.
func (o podOptions) addToMetadata(m meta.ObjectMeta) meta.ObjectMeta {
	labels, annotations := map[string]string{}, map[string]string{}
	maps.Copy(labels, o.labels)
	maps.Copy(labels, m.Labels)
	maps.Copy(annotations, m.Annotations)
	maps.Copy(annotations, o.annotations)
	m.Labels, m.Annotations = labels, annotations
	return m
}

func (o podOptions) addToSpec(spec core.PodSpec) core.PodSpec {
	spec.ServiceAccountName, spec.NodeSelector, spec.ImagePullSecrets = o.serviceAccountName, o.nodeSelector, o.imagePullSecrets
	spec.Tolerations = append(spec.Tolerations, o.tolerations...)
	return spec
}
