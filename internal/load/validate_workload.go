package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
)

func validateWorkload(number *int32, field string, t *corev1.PodTemplateSpec) *problem {
	if number != nil && *number < 0 {
		return problemf(0, "spec.%s: %d is negative", field, *number)
	}
	if len(t.Spec.Containers) == 0 {
		return problemf(0, "spec.template.spec.containers is missing")
	}
	if !plainLabels(t.Labels) {
		for _, k := range sortedKeys(t.Labels) {
			if errs := validation.IsQualifiedName(k); len(errs) > 0 {
				return problemf(0, "spec.template.metadata.labels: key %q: %s", k, errs[0])
			}
		}
	}
	for i := range t.Spec.Containers {
		if p := validateResources(&t.Spec.Containers[i].Resources); p != nil {
			p.text = fmt.Sprintf("spec.template.spec.containers[%d].%s", i, p.text)
			return p
		}
	}
	if p := validatePod(&corev1.Pod{Spec: t.Spec}); p != nil {
		p.text = strings.Replace(p.text, "spec.", "spec.template.spec.", 1)
		return p
	}
	return nil
}

func validateResources(r *corev1.ResourceRequirements) *problem {
	for _, list := range []struct {
		field string
		of    corev1.ResourceList
	}{{"limits", r.Limits}, {"requests", r.Requests}} {
		for _, name := range slices.Sorted(maps.Keys(list.of)) {
			if q := list.of[name]; q.Sign() < 0 {
				return problemf(0, "resources.%s.%s: %s is negative", list.field, name, q.String())
			}
			if !containerResource(string(name)) {
				return problemf(0, "resources.%s.%s: unknown resource; expected cpu, memory or ephemeral-storage", list.field, name)
			}
		}
	}
	return nil
}

// containerResource reports whether a container may ask for a resource: others than
// Kubernetes' own have a domain.
func containerResource(name string) bool {
	return name == "cpu" || name == "memory" || name == "ephemeral-storage" || strings.HasPrefix(name, corev1.ResourceHugePagesPrefix) || strings.Contains(name, "/")
}

func validateBudget(s *policyv1.PodDisruptionBudgetSpec) *problem {
	if s.MinAvailable != nil && s.MaxUnavailable != nil {
		return problemf(0, "spec: minAvailable and maxUnavailable are mutually exclusive")
	}
	for field, n := range map[string]*intstr.IntOrString{"minAvailable": s.MinAvailable, "maxUnavailable": s.MaxUnavailable} {
		if n == nil {
			continue
		}
		of, err := intstr.GetScaledValueFromIntOrPercent(n, 100, false)
		if err != nil || of < 0 || n.Type == intstr.String && of > 100 {
			return problemf(0, "spec.%s: %q is neither a number of pods nor a percentage", field, n.String())
		}
	}
	return nil
}

func validateAutoscaler(least *int32, most int32, target string) *problem {
	switch {
	case target == "":
		return problemf(0, "spec.scaleTargetRef.name is missing")
	case most == 0:
		return problemf(0, "spec.maxReplicas: must be at least 1")
	case most < 0:
		return problemf(0, "spec.maxReplicas: %d is negative", most)
	case least != nil && *least < 0:
		return problemf(0, "spec.minReplicas: %d is negative", *least)
	case least != nil && most < *least:
		return problemf(0, "spec.maxReplicas: %d is less than minReplicas, %d", most, *least)
	}
	return nil
}
