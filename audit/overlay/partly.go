package overlay

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// gatewayLabel names the Gateway for which istiod deployed an object.
const gatewayLabel = "gateway.networking.k8s.io/gateway-name"

// Partly is base with some of the changed objects as head has them: those that are true. What is
// made of objects (pods with their proxies, gateways that istiod deploys) is as head has it once
// all of these are that changed; endpoints follow their pods and Services. If a workload and its Namespace
// both changed, the pods follow the workload, and the Namespace's labels decide their data plane mode.
func Partly(base, head *snapshot.Snapshot, changed map[snapshot.Key]bool) *snapshot.Snapshot {
	if !slices.Contains(slices.Collect(maps.Values(changed)), false) {
		return head
	}
	taken := maps.Clone(changed)
	made := func(k snapshot.Key, of ...snapshot.Key) bool {
		of = slices.DeleteFunc(append(of, k), func(k snapshot.Key) bool { _, is := changed[k]; return !is })
		if len(of) > 0 {
			taken[k] = !slices.ContainsFunc(of, func(k snapshot.Key) bool { return !changed[k] })
		}
		return taken[k]
	}
	isChanged := func(k snapshot.Key) bool { _, is := changed[k]; return is }
	var moved []podLabels
	var mixed []podInNamespace
	for _, s := range []*snapshot.Snapshot{base, head} {
		for i := range s.Services {
			made(s.Services[i].Key(), gatewayOf(&s.Services[i].Meta))
		}
		for i := range s.Workloads {
			w := &s.Workloads[i]
			owner := snapshot.Key{Kind: w.Owner.Kind, Namespace: w.Namespace, Name: w.Owner.Name}
			made(w.Key(), gatewayOf(&w.Meta), owner, rolloutOf(w.Key(), w.PodLabels))
		}
		l := &laying{base: s}
		for i := range s.Pods {
			p := &s.Pods[i]
			workload, _ := l.workloadOf(p)
			makers := []snapshot.Key{workload, rolloutOf(workload, p.Labels), gatewayOf(&p.Meta)}
			namespace := relabelled(base, head, p.Namespace)
			if !slices.ContainsFunc(makers, isChanged) {
				makers = append(makers, namespace)
			}
			isTaken := made(p.Key(), makers...)
			if isTaken {
				moved = append(moved, podLabels{p.Namespace, p.Labels})
			}
			if isKept := isTaken == (s == head); isKept && isChanged(namespace) && changed[namespace] != isTaken {
				mixed = append(mixed, podInNamespace{p, snapshot.Find(s.Namespaces, namespace)})
			}
		}
	}
	out := base.With(func(m *snapshot.Meta) bool { return taken[m.Key()] }, head)
	replacePods(out, createdIn(out, mixed))
	l := newLaying(out, &load.Result{}, nil)
	l.moved = moved
	l.services()
	for k, is := range taken {
		if is && k.Kind == "Service" {
			there := snapshot.Find(out.Services, k) != nil
			l.remade[k], l.gone[k] = there, !there
			l.dropSlices(k)
		}
	}
	return l.withRemadeSlices()
}

// podInNamespace is a pod with the version of its Namespace in which it was created, which can be nil.
type podInNamespace struct {
	*snapshot.Pod
	namespace *snapshot.Namespace
}

// createdIn returns the pods as they are if they are created under the Namespace labels of a snapshot.
func createdIn(s *snapshot.Snapshot, originals []podInNamespace) (pods []snapshot.Pod) {
	if len(originals) == 0 {
		return nil
	}
	l := newLaying(s, &load.Result{}, nil)
	enrollment := complete.NewEnrollment(l.input(), s.Overrides)
	for _, original := range originals {
		current := snapshot.Find(s.Namespaces, snapshot.Key{Kind: "Namespace", Name: original.Namespace})
		if current == nil || original.namespace == nil || snapshot.Find(s.Pods, original.Key()) == nil {
			continue
		}
		pod := *original.Pod
		pod.Annotations = withoutKeys(pod.Annotations, snapshot.RedirectionAnnotation)
		wasInjected, isInjected := complete.Injects(original.namespace.Labels, &pod), complete.Injects(current.Labels, &pod)
		if wasInjected && !isInjected && runsProxy(&pod, result.Sidecar) {
			l.removeSidecar(&pod)
			pod.Annotations = withoutKeys(pod.Annotations)
		} else if isInjected && pod.Proxy == nil {
			l.addSidecar(&pod, enrollment)
		}
		markCaptured(&pod, enrollment)
		pods = append(pods, pod)
	}
	return pods
}

// rolloutOf returns the Argo Rollout of a ReplicaSet, or the zero key.
func rolloutOf(workload snapshot.Key, podLabels map[string]string) snapshot.Key {
	name, found := strings.CutSuffix(workload.Name, "-"+podLabels[rolloutHash])
	if !found || workload.Kind != "ReplicaSet" {
		return snapshot.Key{}
	}
	return snapshot.Key{Kind: "Rollout", Namespace: workload.Namespace, Name: name}
}

func gatewayOf(m *snapshot.Meta) snapshot.Key {
	return snapshot.Key{Kind: snapshot.GatewayKind, Namespace: m.Namespace, Name: m.Labels[gatewayLabel]}
}

// relabelled is a Namespace if its labels differ, by which its pods get proxies; else no object.
func relabelled(base, head *snapshot.Snapshot, name string) snapshot.Key {
	k := snapshot.Key{Kind: "Namespace", Name: name}
	was, is := snapshot.Find(base.Namespaces, k), snapshot.Find(head.Namespaces, k)
	if was != nil && is != nil && maps.Equal(was.Labels, is.Labels) {
		return snapshot.Key{}
	}
	return k
}
