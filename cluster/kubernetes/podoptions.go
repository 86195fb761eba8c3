package kubernetes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"

	"gopkg.in/yaml.v3"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/internal/yamlfile"
)

// podOptionsVariable names a file. Like KUBECONFIG, it belongs to a cluster and not to a plan.
const podOptionsVariable = "CAPSTAN_POD_OPTIONS"

// podOptions is what the rules of a cluster demand of capstan's pods. The fields have their names in a Pod.
type podOptions struct {
	Labels, Annotations map[string]string
	ServiceAccountName  string                      `yaml:"serviceAccountName"`
	NodeSelector        map[string]string           `yaml:"nodeSelector"`
	ImagePullSecrets    []core.LocalObjectReference `yaml:"imagePullSecrets"`
	Tolerations         []toleration
}

// toleration has tags for YAML, which core.Toleration lacks.
type toleration struct {
	Key               string
	Operator          core.TolerationOperator
	Value             string
	Effect            core.TaintEffect
	TolerationSeconds *int64 `yaml:"tolerationSeconds"`
}

var goTypes = regexp.MustCompile(`yaml: unmarshal errors:\s*| (in type|into) \S+`)

func readPodOptions() (o podOptions, err error) {
	file := os.Getenv(podOptionsVariable)
	if file == "" {
		return o, nil
	}
	text, err := yamlfile.Read(file)
	if err == nil {
		d := yaml.NewDecoder(bytes.NewReader(text))
		d.KnownFields(true)
		err = d.Decode(&o)
	}
	if err == nil || errors.Is(err, io.EOF) {
		return o, nil
	}
	return o, &cluster.Error{
		Doing: fmt.Sprintf("read %s, which %s names", file, podOptionsVariable), Err: errors.New(goTypes.ReplaceAllString(err.Error(), "")),
		Advice: "its fields are labels, annotations, serviceAccountName, nodeSelector, imagePullSecrets and tolerations, each as in a Pod",
	}
}

// addToMetadata keeps capstan's labels, by which it finds its pods. The user's annotations win.
func (o podOptions) addToMetadata(m meta.ObjectMeta) meta.ObjectMeta {
	labels, annotations := map[string]string{}, map[string]string{}
	maps.Copy(labels, o.Labels)
	maps.Copy(labels, m.Labels)
	maps.Copy(annotations, m.Annotations)
	maps.Copy(annotations, o.Annotations)
	m.Labels, m.Annotations = labels, annotations
	return m
}

func (o podOptions) addToSpec(spec core.PodSpec) core.PodSpec {
	spec.ServiceAccountName, spec.NodeSelector, spec.ImagePullSecrets = o.ServiceAccountName, o.NodeSelector, o.ImagePullSecrets
	for _, t := range o.Tolerations {
		spec.Tolerations = append(spec.Tolerations, core.Toleration(t))
	}
	return spec
}
