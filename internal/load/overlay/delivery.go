package overlay

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// rolloutHash is the label that Argo Rollouts adds to pods, and to the selectors of their Services and subsets.
const rolloutHash = "rollouts-pod-template-hash"

// delivery is the manifest of a snapshot.Generator. These are never read from a cluster, which shows only what they created.
type delivery struct {
	load.Object
	target *load.Object // the workload that it takes its template from; can be nil
}

func deliveriesIn(files *load.Result) (list []delivery) {
	for _, o := range files.Objects {
		u, isCustom := o.Obj.(*unstructured.Unstructured)
		if !isCustom || !effect.IsGenerator(keyOf(o).Kind) {
			continue
		}
		d := delivery{Object: o}
		for _, field := range []string{"targetRef", "workloadRef"} {
			ref, found, _ := unstructured.NestedStringMap(u.Object, "spec", field)
			if !found {
				continue
			}
			key := snapshot.Key{Kind: ref["kind"], Namespace: u.GetNamespace(), Name: ref["name"]}
			if i := slices.IndexFunc(files.Objects, func(o load.Object) bool { return keyOf(o) == key }); i >= 0 {
				d.target = &files.Objects[i]
			}
		}
		list = append(list, d)
	}
	return list
}

// generate returns the resources that the controller creates.
func (d delivery) generate() []load.Object {
	objects := []load.Object{d.Object}
	if d.target != nil {
		target := d.target.Obj.DeepCopyObject()
		if deployment, ok := target.(*appsv1.Deployment); ok && keyOf(d.Object).Kind != "Canary" {
			deployment.Spec.Replicas = new(int32(0)) // otherwise, completion lets its pods stand in for those of the Rollout
		}
		objects = append(objects, load.Object{Obj: target})
	}
	return complete.Generated(&load.Result{Objects: objects}, snapshot.Overrides{})
}

// identity returns a key for a generated resource that does not depend on the template's hash.
func (d delivery) identity(generated load.Object) snapshot.Key {
	if key := keyOf(generated); key.Kind != "ReplicaSet" {
		return key
	}
	return keyOf(d.Object)
}

func isRoute(k snapshot.Key) bool {
	return k.Kind == "VirtualService" || k.Kind == "DestinationRule" || k.Kind == "HTTPRoute"
}

// deliver adds the workloads and Services that the controllers create or update to the files. Completion adds Flagger's routes.
func (l *laying) deliver() {
	scaled := l.scaling()
	for _, d := range deliveriesIn(l.files) {
		for _, o := range d.generate() {
			key := keyOf(o)
			set, isSet := o.Obj.(*appsv1.ReplicaSet)
			switch {
			case isRoute(key):
			case isSet:
				l.autoscale(keyOf(d.Object), set, scaled)
				l.rollOut(d, set, o.Provenance)
			case l.given[key]:
				l.takeOverService(o)
			case l.revisions.edited[key] || !l.isCurrent(o):
				l.addGenerated(o)
			}
		}
	}
}

// autoscale applies a Rollout's autoscaler to its generated ReplicaSet. A Rollout without replicas keeps its current pods.
func (l *laying) autoscale(rollout snapshot.Key, generated *appsv1.ReplicaSet, scaled scaling) {
	replicas := len(l.activePods(withoutGroup(rollout)))
	if sets := l.activeReplicaSets(rollout); len(sets) > 0 {
		replicas = sets[0].Replicas
	}
	written := generated.Spec.Replicas
	if count := int32(scaled.podCount(withoutGroup(rollout), written, replicas)); count != ptr.Deref(written, int32(replicas)) {
		generated.Spec.Replicas = &count
	}
}

// takeOverService gives a Service of the files the selector and ports that Flagger sets.
func (l *laying) takeOverService(generated load.Object) {
	from, ok := generated.Obj.(*corev1.Service)
	for i, o := range l.files.Objects {
		if service, isService := o.Obj.(*corev1.Service); ok && isService && keyOf(o) == keyOf(generated) {
			l.files.Objects[i].Provenance = generated.Provenance
			service.Spec.Selector, service.Spec.Ports = from.Spec.Selector, from.Spec.Ports
		}
	}
}

// addGenerated applies a controller's resource as if it were in the files.
func (l *laying) addGenerated(o load.Object) {
	l.addReplacement(o)
	l.mergeForeign(o)
}

// addReplacement is like addGenerated for a controller that owns all fields of the resource.
func (l *laying) addReplacement(o load.Object) {
	key := keyOf(o)
	if m, ok := o.Obj.(metav1.Object); ok && l.find(key) != nil && !isSynthesized(l.find(key)) {
		m.SetAnnotations(withoutKeys(m.GetAnnotations(), snapshot.AssumedAnnotation))
	}
	l.files.Objects = append(l.files.Objects, o)
	l.given[key] = true
}

// rollOut updates a Rollout's ReplicaSets in place. They keep their hashes, so the selectors that the controller maintains stay valid.
func (l *laying) rollOut(d delivery, generated *appsv1.ReplicaSet, provenance *snapshot.Provenance) {
	rollout := keyOf(d.Object)
	sets := l.activeReplicaSets(rollout)
	if len(sets) == 0 {
		l.replaceOwnPods(d, generated, provenance)
		return
	}
	isCurrent := !l.revisions.edited[rollout] && slices.ContainsFunc(sets, func(set *snapshot.Workload) bool {
		return l.runsTemplate(set, &generated.Spec.Template)
	})
	stops := generated.Spec.Replicas != nil && *generated.Spec.Replicas == 0
	for _, set := range sets {
		updated := generated.DeepCopy()
		updated.Name, updated.Labels = set.Name, set.Labels
		updated.Spec.Template.Labels = withKeysOf(updated.Spec.Template.Labels, set.PodLabels, rolloutHash)
		updated.Spec.Selector.MatchLabels = updated.Spec.Template.Labels
		if len(sets) > 1 && !stops { // a canary is in progress
			updated.Spec.Replicas = nil
		}
		if !isCurrent || updated.Spec.Replicas != nil && int(*updated.Spec.Replicas) != set.Replicas {
			l.onlyScaled[set.Key()] = isCurrent
			l.addGenerated(load.Object{Obj: updated, Source: d.Source, Provenance: provenance})
		}
	}
}

// replaceOwnPods handles a new resource, and the kinds that run pods without a ReplicaSet.
func (l *laying) replaceOwnPods(d delivery, generated *appsv1.ReplicaSet, provenance *snapshot.Provenance) {
	key := keyOf(d.Object)
	pods := l.activePods(withoutGroup(key))
	if len(pods) == 0 && d.target != nil && len(l.activePods(keyOf(*d.target))) > 0 && !l.running() {
		return // the target's synthesized pods stand in for it
	}
	if len(pods) > 0 {
		generated.Spec.Replicas = cmp.Or(generated.Spec.Replicas, new(int32(len(pods))))
		template := &generated.Spec.Template
		if !l.revisions.edited[key] && int(*generated.Spec.Replicas) == len(pods) && anyCreatedFrom(pods, template) {
			return
		}
		template.Labels = withKeysOf(template.Labels, pods[0].Labels, rolloutHash, deploymentConfigLabel)
	}
	set := load.Object{Obj: generated, Source: d.Source, Provenance: provenance}
	l.retirePods(keyOf(set), pods)
	l.addGenerated(set)
}

// withoutGroup returns a key as the owner references of pods have it.
func withoutGroup(k snapshot.Key) snapshot.Key {
	k.Kind, _, _ = strings.Cut(k.Kind, ".")
	return k
}

// replicaSetsOf returns the real or synthesized ReplicaSets of a Rollout.
func (l *laying) replicaSetsOf(rollout snapshot.Key) (sets []*snapshot.Workload) {
	for i := range l.base.Workloads {
		w := &l.base.Workloads[i]
		if w.Kind != "ReplicaSet" || w.Namespace != rollout.Namespace {
			continue
		}
		isOwned := w.Owner == snapshot.OwnerRef{Kind: rollout.Kind, Name: rollout.Name}
		if isOwned || w.Owner.Kind == "" && w.Name == rollout.Name+"-"+w.PodLabels[rolloutHash] {
			sets = append(sets, w)
		}
	}
	return sets
}

// activeReplicaSets omits a Rollout's history. If the Rollout is scaled to zero, it returns the newest ReplicaSet.
func (l *laying) activeReplicaSets(rollout snapshot.Key) []*snapshot.Workload {
	all := l.replicaSetsOf(rollout)
	active := slices.DeleteFunc(slices.Clone(all), func(w *snapshot.Workload) bool { return w.Replicas == 0 })
	if len(active) > 0 || len(all) == 0 {
		return active
	}
	return append(active, slices.MaxFunc(all, func(a, b *snapshot.Workload) int { return cmp.Compare(a.Created, b.Created) }))
}

// pinSelector keeps the hash that Argo Rollouts added to a Service's selector, as long as the Service selects that Rollout.
func (l *laying) pinSelector(service *corev1.Service, live map[string]string) {
	if live[rolloutHash] == "" || len(service.Spec.Selector) == 0 {
		return
	}
	pinned := maps.Clone(service.Spec.Selector)
	pinned[rolloutHash] = cmp.Or(pinned[rolloutHash], live[rolloutHash])
	if slices.ContainsFunc(l.base.Workloads, func(w snapshot.Workload) bool {
		return w.Namespace == service.Namespace && !l.gone[w.Key()] && snapshot.Selects(pinned, w.PodLabels)
	}) {
		service.Spec.Selector = pinned
	} else if pinned[rolloutHash] == live[rolloutHash] {
		service.Spec.Selector = withoutKeys(pinned, rolloutHash)
	}
}
