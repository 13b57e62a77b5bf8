package load

import (
	"bytes"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// decodeRunning fills a Pod that runs, of which there may be a million, with no
// more than what is read of it. It reports false for any other Pod, which
// completion would start and needs all of, and where anything is wrong.
func decodeRunning(it *item, pod *corev1.Pod, last *replicaTemplate) bool {
	raw, p := it.json(runningPod)
	if p != nil || len(it.warnings) > 0 {
		return false
	}
	if !last.decode(raw, pod) || pod.Status.Phase == "" {
		*pod = corev1.Pod{}
		return false
	}
	pod.Status.Conditions = slices.DeleteFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type != corev1.PodReady })
	return true
}

// slim is the containers in no more memory than they need: arguments and
// variables are read only of the proxy and of init containers.
func slim(list []corev1.Container, proxy *corev1.Container) []corev1.Container {
	for i := range list {
		if c := &list[i]; c != proxy {
			c.Command, c.Args, c.Env, c.Resources.Limits = nil, nil, nil, nil
		}
	}
	return slices.Clone(list)
}

// replicaTemplate is the part of the previous Pod that its replicas have in common. It makes up most of a Pod, and lists are
// sorted by name, so it is decoded about once for each workload.
type replicaTemplate struct {
	text []byte
	pod  corev1.Pod

	own, shared []byte // buffers for split
}

// decode fills a Pod from JSON that has only the fields of runningPod. It reports false if anything is wrong.
func (t *replicaTemplate) decode(raw []byte, pod *corev1.Pod) bool {
	strictly := func(text []byte, into *corev1.Pod) bool {
		strict, err := kjson.UnmarshalStrict(text, into)
		return err == nil && len(strict) == 0
	}
	if !t.split(raw) {
		return false
	}
	if !bytes.Equal(t.shared, t.text) {
		if t.text, t.pod = t.text[:0], (corev1.Pod{}); !strictly(t.shared, &t.pod) {
			return false
		}
		proxy, _ := snapshot.FindProxyContainer(&t.pod.Spec)
		t.pod.Spec.Containers = slim(t.pod.Spec.Containers, proxy)
		t.text = append(t.text, t.shared...)
	}
	pod.Labels, pod.Annotations = maps.Clone(t.pod.Labels), maps.Clone(t.pod.Annotations)
	pod.OwnerReferences = slices.Clone(t.pod.OwnerReferences)
	pod.Spec.Containers, pod.Spec.InitContainers = slices.Clone(t.pod.Spec.Containers), slices.Clone(t.pod.Spec.InitContainers)
	return strictly(t.own, pod)
}

// split divides a Pod into two JSON objects: the fields that replicas share, and the others.
func (t *replicaTemplate) split(raw []byte) bool {
	add := func(to, text []byte) []byte {
		if to[len(to)-1] != '{' {
			to = append(to, ',')
		}
		return append(to, text...)
	}
	t.own, t.shared = append(t.own[:0], '{'), append(t.shared[:0], '{')
	ok := true
	bad := eachMember(raw, func(top member) bool {
		value := raw[top.start:top.end]
		if key := string(top.key); key != "metadata" && key != "spec" || value[0] != '{' {
			t.own = add(t.own, raw[top.keyAt:top.end])
			return true
		}
		opening := raw[top.keyAt : top.start+1]
		t.own, t.shared = add(t.own, opening), add(t.shared, opening)
		ok = eachMember(value, func(m member) bool {
			switch string(m.key) {
			case "labels", "annotations", "ownerReferences", "containers", "initContainers":
				t.shared = add(t.shared, value[m.keyAt:m.end])
			default:
				t.own = add(t.own, value[m.keyAt:m.end])
			}
			return true
		}) < 0
		t.own, t.shared = append(t.own, '}'), append(t.shared, '}')
		return ok
	})
	t.own, t.shared = append(t.own, '}'), append(t.shared, '}')
	return ok && bad < 0
}
