package load

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Rollout is what is read of the one of Argo Rollouts (argo-rollouts pkg/apis/rollouts/v1alpha1),
// and of other kinds that run pods of a template as a Deployment does.
type Rollout struct {
	Spec struct {
		Replicas    *int32                 `json:"replicas"`
		Template    corev1.PodTemplateSpec `json:"template"`
		WorkloadRef *Reference             `json:"workloadRef"` // whose template it takes instead; nil: its own
	} `json:"spec"`
}

// Canary is what is read of the one of Flagger (flagger pkg/apis/flagger/v1beta1).
type Canary struct {
	Spec struct {
		TargetRef Reference `json:"targetRef"`
		Service   struct {
			Name       string             `json:"name"`
			Port       int32              `json:"port"`
			PortName   string             `json:"portName"`
			TargetPort intstr.IntOrString `json:"targetPort"`
		} `json:"service"`
	} `json:"spec"`
}

// Reference names an object of the same namespace.
type Reference struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// Written reads an object that is kept as it is written.
func Written(u *unstructured.Unstructured, into any) error {
	text, err := u.MarshalJSON()
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
