package overlay

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// gatewayLabel names the Gateway for which istiod deployed an object.
const gatewayLabel = "gateway.networking.k8s.io/gateway-name"

// Take is like Partly, but the differences that none of the changed objects explains always stay as base has them.
func Take(base, head *snapshot.Snapshot, changed map[snapshot.Key]bool) *snapshot.Snapshot {
	taken := withGenerated(base, head, changed)
	var moved []podLabels
	var mixed []podInNamespace
	for _, s := range []*snapshot.Snapshot{base, head} {
		l := &laying{base: s}
		for i := range s.Pods {
			p := &s.Pods[i]
			workload, _ := l.workloadOf(p)
			namespace := relabelled(base, head, p.Namespace)
			makers := []snapshot.Key{workload, gatewayOf(&p.Meta)}
			if !slices.ContainsFunc(makers, taken.has) {
				makers = append(makers, namespace)
			}
			taken.follow(p.Key(), changed, makers...)
			isTaken := taken[p.Key()]
			if isTaken {
				moved = append(moved, podLabels{p.Namespace, p.Labels})
			}
			takesNamespace, namespaceChanged := changed[namespace]
			if isKept := isTaken == (s == head); isKept && namespaceChanged && takesNamespace != isTaken {
				mixed = append(mixed, podInNamespace{p, snapshot.Find(s.Namespaces, namespace)})
			}
		}
	}
	out := base.With(func(m *snapshot.Meta) bool { return taken[m.Key()] }, head)
	replacePods(out, createdIn(out, mixed))
	l := newLaying(withNeededZtunnels(out, base, head), &load.Result{}, nil)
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

// selection decides for each object that differs whether it is taken from the head.
type selection map[snapshot.Key]bool

func (s selection) has(k snapshot.Key) bool {
	_, found := s[k]
	return found
}

// follow takes an object if all its makers that changed are taken, and the object itself if it is among the changed ones.
func (s selection) follow(k snapshot.Key, changed selection, makers ...snapshot.Key) {
	makers = slices.DeleteFunc(makers, func(maker snapshot.Key) bool { return !s.has(maker) })
	if len(makers) > 0 {
		isHeldBack := changed.has(k) && !changed[k]
		s[k] = !isHeldBack && !slices.ContainsFunc(makers, func(maker snapshot.Key) bool { return !s[maker] })
	}
}

// withGenerated adds the workloads, Services, routes and mirrored EndpointSlices that are generated from the changed objects.
func withGenerated(base, head *snapshot.Snapshot, changed selection) selection {
	taken := maps.Clone(changed)
	for k, isTaken := range changed {
		if alias := withoutGroup(k); k.Kind == effect.KruiseStatefulSet && !changed.has(alias) { // for its real pods
			taken[alias] = isTaken
		}
	}
	for _, s := range []*snapshot.Snapshot{base, head} {
		for i := range s.Services {
			taken.follow(s.Services[i].Key(), changed, gatewayOf(&s.Services[i].Meta))
		}
		for i := range s.Workloads {
			w := &s.Workloads[i]
			taken.follow(w.Key(), changed, gatewayOf(&w.Meta), keyNear(&w.Meta, w.Owner))
		}
		for _, table := range s.Tables() {
			for m := range table.All() {
				// Pods follow their workloads, and the EndpointSlices of a selector are synthesized again.
				if p := m.Provenance; p == nil || m.Kind == "Pod" || p.Manifest.Kind == "Service" || changed.has(m.Key()) {
					continue
				}
				taken.follow(m.Key(), changed, makersOf(m, changed, base, head)...)
			}
		}
	}
	return taken
}

// makersOf returns the manifests that decide which version of a generated object is taken.
func makersOf(m *snapshot.Meta, changed selection, base, head *snapshot.Snapshot) []snapshot.Key {
	manifest, related := keyNear(m, m.Provenance.Manifest), keyNear(m, m.Provenance.Related)
	isInBoth := func(k snapshot.Key) bool { return base.Has(k) && head.Has(k) }
	switch {
	case !changed.has(manifest) || !changed.has(related):
	case isInBoth(m.Key()): // only its content differs
		return []snapshot.Key{manifest}
	case isInBoth(manifest) != isInBoth(related): // it is added or removed with one of them
		return slices.DeleteFunc([]snapshot.Key{manifest, related}, isInBoth)
	case effect.IsRolloutKind(manifest.Kind):
		return makersOfReplicaSet(manifest, related, base, head)
	}
	return []snapshot.Key{manifest, related}
}

// makersOfReplicaSet decides between a Rollout and the Deployment of its workloadRef, if both changed. Each version of the ReplicaSet
// has the edits of both, so it follows one manifest alone if the other's edit cannot change the outcome of a request.
func makersOfReplicaSet(rollout, deployment snapshot.Key, base, head *snapshot.Snapshot) []snapshot.Key {
	before, after := base.FindWorkload(rollout), head.FindWorkload(rollout)
	oldSource, source := base.FindWorkload(deployment), head.FindWorkload(deployment)
	switch {
	case before == nil || after == nil || oldSource == nil || source == nil:
	case before.Replicas > 0 && after.Replicas > 0 && isOnlyScaled(rollout, base, head):
		return []snapshot.Key{deployment}
	case sameTemplate(oldSource.Template, source.Template):
		return []snapshot.Key{rollout}
	}
	return []snapshot.Key{rollout, deployment}
}

// isOnlyScaled reports whether a Rollout differs at most in its number of replicas.
func isOnlyScaled(rollout snapshot.Key, base, head *snapshot.Snapshot) bool {
	var specs [2]map[string]any
	for i, s := range []*snapshot.Snapshot{base, head} {
		generator := snapshot.Find(s.Generators, rollout)
		if generator == nil || json.Unmarshal([]byte(generator.Spec), &specs[i]) != nil {
			return false
		}
		delete(specs[i], "replicas")
	}
	return reflect.DeepEqual(specs[0], specs[1])
}

// withNeededZtunnels decides on the synthesized ztunnels that only one side has. They exist while a pod is in ambient mode.
func withNeededZtunnels(mixed, base, head *snapshot.Snapshot) *snapshot.Snapshot {
	isZtunnel := func(p snapshot.Pod) bool { return p.IsAssumedZtunnel() }
	isAmbient := func(p snapshot.Pod) bool { return p.Annotations[snapshot.RedirectionAnnotation] != "" }
	inBase := slices.ContainsFunc(base.Pods, isZtunnel)
	if inBase == slices.ContainsFunc(head.Pods, isZtunnel) || inBase == slices.ContainsFunc(mixed.Pods, isAmbient) {
		return mixed
	}
	ztunnels := map[snapshot.Key]bool{}
	for _, pod := range slices.Concat(base.Pods, head.Pods) {
		ztunnels[pod.Key()] = isZtunnel(pod)
	}
	return mixed.With(func(m *snapshot.Meta) bool { return ztunnels[m.Key()] }, head)
}

// keyNear returns the key of an object in the namespace of another one.
func keyNear(m *snapshot.Meta, ref snapshot.OwnerRef) snapshot.Key {
	return snapshot.Key{Kind: ref.Kind, Namespace: m.Namespace, Name: ref.Name}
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
