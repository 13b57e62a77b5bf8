package change

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

// settleIstiodEdits decides whether an edit of an istiod that keeps its limitations has an unknown effect.
// diff.Compare can only guess that, because a prediction lacks the values of unmodeled variables.
func settleIstiodEdits(d *result.Diff, base, head Side) {
	for i := range d.Inputs {
		in := &d.Inputs[i]
		isIstiod := base.controlPlane(in.Base) != nil && head.controlPlane(in.Head) != nil
		if !isIstiod || len(reason.EditedLimitations(d, in)) > 0 {
			continue
		}
		if in.Unknown {
			d.Summary.Unknown--
		}
		in.Unknown = hasUnknownEffect(in, base, head)
		if in.Unknown {
			d.Summary.Unknown++
		}
	}
}

func hasUnknownEffect(in *result.Input, base, head Side) bool {
	if haveSameTemplate(base, head, in.Head) {
		return false
	}
	before, after := base.viewOf(in.Base), head.viewOf(in.Head)
	view := cmp.Or(after, before)
	if view == nil {
		return in.Unknown
	}
	unchanged := 0
	for _, name := range view.Flags.Unknown {
		was, is := omittedValue(before, name), omittedValue(after, name)
		variable := istiodenv.Lookup(name)
		isShownByLimitation := variable.Effect != istiodenv.Unmodeled || variable.Default != ""
		switch {
		case isShownByLimitation, was != "" && was == is:
			unchanged++
		case was != "" && is != "":
			return true
		}
	}
	limitations := slices.DeleteFunc(slices.Clone(head.Audit.Gaps), func(g result.Gap) bool { return !limits(g, in.Head) })
	return in.Unknown && unchanged < len(limitations)
}

// omittedValue returns the digest of a variable's value, or "" if a snapshot file or saved report lacks it.
func omittedValue(view *mesh.View, name string) string {
	if view == nil {
		return ""
	}
	return view.Istiod.OmittedValues[name]
}

func limits(g result.Gap, istiod result.Ref) bool {
	return g.Kind == result.Unmodelled && !g.Beside && isSameResource(g.Object, istiod)
}

func isSameResource(a, b result.Ref) bool {
	a.Source = b.Source
	return a == b && a.Name != ""
}

// controlPlane returns nil unless a resource is an istiod.
func (s Side) controlPlane(istiod result.Ref) *result.ControlPlane {
	planes := s.Audit.Mesh.ControlPlanes
	i := slices.IndexFunc(planes, func(p result.ControlPlane) bool { return isSameResource(p.Ref, istiod) })
	if i < 0 {
		return nil
	}
	return &planes[i]
}

// viewOf returns nil for a saved report.
func (s Side) viewOf(istiod result.Ref) *mesh.View {
	for i := 0; s.Mesh != nil && i < len(s.Mesh.Views); i++ {
		if view := s.Mesh.Views[i]; view.Istiod != nil && isSameResource(view.Istiod.Ref(), istiod) {
			return view
		}
	}
	return nil
}

// haveSameTemplate compares the complete pod templates of a Deployment, by digests that no release may change.
func haveSameTemplate(a, b Side, deployment result.Ref) bool {
	if a.Mesh == nil || b.Mesh == nil {
		names := a.replicaSetsOf(deployment)
		return len(names) > 0 && names.Equal(b.replicaSetsOf(deployment))
	}
	key := snapshot.Key{Kind: deployment.Kind, Namespace: deployment.Namespace, Name: deployment.Name}
	was := snapshot.Find(a.Mesh.Snapshot.In(deployment.Cluster).Workloads, key)
	is := snapshot.Find(b.Mesh.Snapshot.In(deployment.Cluster).Workloads, key)
	return was != nil && is != nil && was.Written != 0 && was.Written == is.Written
}

// replicaSetsOf returns the owners of a Deployment's pods. Their names end with a hash of the pod template.
func (s Side) replicaSetsOf(deployment result.Ref) sets.Set[string] {
	names := sets.New[string]()
	for i := range s.Audit.Objects {
		owner := s.Audit.Objects[i].Owner
		hash, hasPrefix := strings.CutPrefix(owner.Name, deployment.Name+"-")
		isBeside := owner.Kind == "ReplicaSet" && owner.Namespace == deployment.Namespace && owner.Cluster == deployment.Cluster
		if isBeside && hasPrefix && !strings.Contains(hash, "-") {
			names.Insert(owner.Name)
		}
	}
	return names
}
