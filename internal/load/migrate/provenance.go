package migrate

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// provenanceFormat is the first format that records the manifest of each synthesized object.
const provenanceFormat = 15

func migrateProvenance(s *snapshot.Snapshot) {
	var metas []*snapshot.Meta
	var objects []result.Object
	for _, table := range s.Tables() {
		for m := range table.All() {
			if m.Source.File == "" { // only files have manifests
				continue
			}
			o := result.Object{Ref: m.Ref(), Assumed: m.Annotations[snapshot.AssumedAnnotation] == "true"}
			o.Owner = ownerOf(s, m)
			metas = append(metas, m)
			objects = append(objects, o)
		}
	}
	for i, provenance := range guessProvenance(objects) {
		metas[i].Provenance = provenance
	}
}

// ownerOf returns the kind and name of result.Object.Owner.
func ownerOf(s *snapshot.Snapshot, m *snapshot.Meta) result.Ref {
	if pod := snapshot.Find(s.Pods, m.Key()); pod != nil {
		return result.Ref{Kind: pod.Owner.Kind, Name: pod.Owner.Name}
	}
	if w := snapshot.Find(s.Workloads, m.Key()); w != nil {
		return result.Ref{Kind: w.Owner.Kind, Name: w.Owner.Name}
	}
	if slice := snapshot.Find(s.Slices, m.Key()); slice != nil {
		return result.Ref{Kind: "Service", Name: slice.Service}
	}
	return result.Ref{}
}

// Report updates the objects in a saved report of an earlier release, and derives the manifests of those that are synthesized.
func Report(a *result.Audit) {
	for i := range a.Objects {
		dropRetiredSessionFields(&a.Objects[i])
	}
	if a.ObjectsFormat >= provenanceFormat {
		return
	}
	for i, p := range guessProvenance(a.Objects) {
		if o := &a.Objects[i]; p != nil {
			o.Manifest = result.Ref{Kind: p.Manifest.Kind, Namespace: o.Namespace, Name: p.Manifest.Name, Cluster: o.Cluster}
		}
	}
}

// objectIndex finds objects by their references without a source.
type objectIndex map[result.Ref]*result.Object

// find returns an object in the namespace of another one, or nil.
func (x objectIndex) find(near *result.Object, kind, name string) *result.Object {
	return x[result.Ref{Kind: kind, Namespace: near.Namespace, Name: name, Cluster: near.Cluster}]
}

// findAtSource is like find, but requires the same file and line, which a synthesized object inherits from its manifest.
func (x objectIndex) findAtSource(near *result.Object, kind, name string) *result.Object {
	if o := x.find(near, kind, name); o != nil && o.Source == near.Source {
		return o
	}
	return nil
}

// guessProvenance returns a result, or nil, for each object. It relies on the names that package complete gave them.
// Those do not show the kind of a Rollout-like resource or the name of a Canary, so it assumes a Rollout and the Service's name.
func guessProvenance(objects []result.Object) []*snapshot.Provenance {
	x := objectIndex{}
	for i := range objects {
		key := objects[i].Ref
		key.Source = result.Source{}
		x[key] = &objects[i]
	}
	guesses := make([]*snapshot.Provenance, len(objects))
	for i := range objects {
		if manifest, related := x.manifestsOf(&objects[i]); manifest.Kind != "" {
			guesses[i] = &snapshot.Provenance{Manifest: manifest, Related: related}
		}
	}
	return guesses
}

func (x objectIndex) manifestsOf(o *result.Object) (manifest, related snapshot.OwnerRef) {
	canary := x.canaryOf(o)
	target, isPrimary := strings.CutSuffix(o.Name, "-primary")
	switch {
	case canary.Kind != "" && !effect.IsWorkload(o.Kind):
		manifest = canary
	case !o.Assumed:
	case o.Kind == "Pod":
		manifest = x.workloadOf(o)
	case o.Kind == "ReplicaSet" && o.Owner.IsZero():
		manifest = snapshot.OwnerRef{Kind: effect.Rollout, Name: withoutLastPart(o.Name)}
	case o.Kind == "EndpointSlice" && x.find(o, "Service", o.Owner.Name) != nil:
		manifest = snapshot.OwnerRef{Kind: "Service", Name: o.Owner.Name}
	case isPrimary && x.find(o, o.Kind, target) != nil:
		return snapshot.OwnerRef{Kind: o.Kind, Name: target}, canary
	case o.Kind == "Deployment" || o.Kind == "Service":
		manifest = x.gatewayOf(o)
	}
	return manifest, related
}

func (x objectIndex) canaryOf(o *result.Object) snapshot.OwnerRef {
	if !slices.Contains([]string{"Service", "VirtualService", "DestinationRule", "HTTPRoute", "Deployment", "DaemonSet"}, o.Kind) {
		return snapshot.OwnerRef{}
	}
	name := strings.TrimSuffix(strings.TrimSuffix(o.Name, "-primary"), "-canary")
	if primary := x.findAtSource(o, "Service", name+"-primary"); primary == nil || !primary.Assumed {
		return snapshot.OwnerRef{}
	}
	return snapshot.OwnerRef{Kind: effect.Canary, Name: name}
}

func (x objectIndex) workloadOf(pod *result.Object) snapshot.OwnerRef {
	parentKinds := map[string]string{"ReplicaSet": "Deployment", "Job": "CronJob"}
	w := x.findAtSource(pod, pod.Owner.Kind, pod.Owner.Name)
	if w == nil {
		w = x.findAtSource(pod, parentKinds[pod.Owner.Kind], withoutLastPart(pod.Owner.Name))
	}
	switch {
	case w == nil:
		return snapshot.OwnerRef{}
	case w.Kind == "ReplicaSet" && w.Assumed:
		rollout, _ := x.manifestsOf(w)
		return rollout
	}
	return snapshot.OwnerRef{Kind: w.Kind, Name: w.Name}
}

// gatewayOf finds the Gateway after which istiod names a Deployment or Service: NAME or NAME-CLASS.
func (x objectIndex) gatewayOf(o *result.Object) snapshot.OwnerRef {
	for name := o.Name; name != ""; name = withoutLastPart(name) {
		if x.find(o, snapshot.GatewayKind, name) != nil {
			return snapshot.OwnerRef{Kind: snapshot.GatewayKind, Name: name}
		}
	}
	return snapshot.OwnerRef{}
}

func withoutLastPart(name string) string { return name[:max(0, strings.LastIndexByte(name, '-'))] }
