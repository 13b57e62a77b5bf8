package revisions

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// successorOf returns the istiod that supersedes a revision under the Sail Operator's RevisionBased strategy, or nil.
// The operator names each revision after the Istio resource and its version.
func (x *Index) successorOf(revision string) *snapshot.Istiod {
	for i := range x.primary.Istiods {
		istiod := &x.primary.Istiods[i]
		name := istiod.Annotations[snapshot.SailIstioAnnotation]
		isOfResource := revision == name || strings.HasPrefix(revision, name+"-v")
		if name != "" && isOfResource && mesh.RevisionOf(istiod) != revision {
			return istiod
		}
	}
	return nil
}

// Retained returns the istiods that only the base has, but that the Sail Operator keeps because labels in the head still select them.
func Retained(base, head *snapshot.Snapshot) (istiods []*snapshot.Istiod) {
	isRevisionBased := false
	for i := range head.Istiods {
		isRevisionBased = isRevisionBased || head.Istiods[i].Annotations[snapshot.SailIstioAnnotation] != ""
	}
	if !isRevisionBased {
		return nil
	}
	after := New(head, "")
	for i := range base.Istiods {
		revision := mesh.RevisionOf(&base.Istiods[i])
		if !after.Installed(revision) && after.successorOf(revision) != nil && len(after.selectorsOf(revision)) > 0 {
			istiods = append(istiods, &base.Istiods[i])
		}
	}
	return istiods
}
