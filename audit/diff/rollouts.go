package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// A snapshot has no Argo Rollout, only the ReplicaSet that completion synthesizes from it, at the Rollout's location.
const (
	rolloutKind      = "Rollout"
	rolloutHashField = "spec.template.metadata.labels.rollouts-pod-template-hash"
)

// rolloutOf returns the Rollout after which a ReplicaSet would be named.
func rolloutOf(replicaSet result.Ref) result.Ref {
	rollout := replicaSet
	rollout.Kind = rolloutKind
	rollout.Name = replicaSet.Name[:max(0, strings.LastIndexByte(replicaSet.Name, '-'))]
	return rollout
}

func representsRollout(o *result.Object) bool {
	return o.Kind == "ReplicaSet" && o.Assumed && o.Owner.IsZero()
}

// rollout returns the ReplicaSet that represents a Rollout, or nil.
func (s *side) rollout(o object) *result.Object {
	i, _ := s.search(object{kind: "ReplicaSet", namespace: o.namespace, name: o.name})
	for ; i < len(s.Objects) && strings.HasPrefix(s.Objects[i].Name, o.name); i++ {
		if one := &s.Objects[i]; representsRollout(one) && objectOf(rolloutOf(one.Ref)) == o {
			return one
		}
	}
	return nil
}

// changedRollouts finds the Rollouts behind changed synthesized objects.
// The restarted ones differ only in fields that the model does not read, such as an image.
func (c *comparer) changedRollouts(synthesized []*result.Object) (edited, restarted []result.Input) {
	isHash := func(f result.FieldChange) bool { return f.Path == rolloutHashField }
	for _, is := range synthesized {
		if !representsRollout(is) || c.head.object(objectOf(is.Ref)) == nil {
			continue
		}
		was := c.base.rollout(objectOf(rolloutOf(is.Ref)))
		if was == nil {
			continue
		}
		in := result.Input{Kind: result.InputObject, Change: "changed", Base: rolloutOf(was.Ref), Head: rolloutOf(is.Ref), Digest: is.Digest}
		in.Fields = slices.DeleteFunc(fieldChanges(was.Content, is.Content), isHash)
		if len(in.Fields) > 0 {
			edited = append(edited, in)
		} else {
			restarted = append(restarted, in)
		}
	}
	return edited, restarted
}
