package migration

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// originOf returns where an existing resource is defined.
func (s *survey) originOf(key snapshot.Key) Origin {
	if meta := findMeta(s.snap, key); meta != nil {
		origin := Origin{Source: meta.Source, ManagedBy: reconciler.Describe(meta.ManagedBy)}
		if meta.Annotations[snapshot.AssumedAnnotation] == "true" { // its reconciler, if any, is that of its workloads
			origin.ManagedBy = cmp.Or(origin.ManagedBy, s.managerOf(cmp.Or(key.Namespace, key.Name)))
		}
		return origin
	}
	if w := s.workload(key); w != nil {
		return Origin{Source: w.ref.Source}
	}
	return Origin{}
}

func (s *survey) workload(key snapshot.Key) *workload {
	at, found := slices.BinarySearchFunc(s.workloads, key, func(w *workload, k snapshot.Key) int { return w.Compare(k) })
	if !found {
		return nil
	}
	return s.workloads[at]
}

// managerOf returns a reconciler that can deploy the new resources of a namespace, or "".
func (s *survey) managerOf(namespace string) string {
	for _, w := range s.inNamespace[namespace] {
		if row := snapshot.Find(s.snap.Workloads, w.Key); row != nil && row.ManagedBy != nil {
			return reconciler.Describe(row.ManagedBy)
		}
	}
	return reconciler.Describe(s.namespace(namespace).ManagedBy)
}

// locate adds a comment that says where to make a change. It adds none for an unmanaged resource of a cluster.
func (s *Step) locate(origin Origin, action string) {
	place := origin.Source.String()
	if origin.ManagedBy != "" {
		s.ManagedBy = append(s.ManagedBy, origin.ManagedBy)
		place = strings.TrimPrefix(place+", in ", ", in ") + "the source of " + origin.ManagedBy
	}
	if place != "" {
		s.run(textui.Clean("# " + action + " (" + place + ")"))
	}
}

// complete adds what depends on all the changes of a step.
func (s *survey) complete(step *Step) {
	step.ManagedBy = distinct(step.ManagedBy)
	if len(step.ManagedBy) > 0 {
		step.Commands = slices.Insert(step.Commands, 0, textui.Clean("# Change the source, because "+examples(step.ManagedBy)+
			" would revert changes that are made in the cluster."))
		step.undoWith("# Revert the step's commit, and deploy it.")
	}
	if len(step.Apply)+len(step.Patch)+len(step.Delete) > 0 {
		step.Ready = append(step.Ready, "Every change of this step is in the cluster, and istiod has sent it to the proxies.")
	}
	const idBytes = 4
	sum := sha256.Sum256([]byte(toJSON([]any{step.Apply, step.Commands})))
	step.ID = hex.EncodeToString(sum[:idBytes])
	if s.isLive() && slices.ContainsFunc(step.Undo, func(line string) bool { return !strings.HasPrefix(line, "#") }) {
		step.Snapshot = "ambient-" + step.ID + ".snap"
	}
}
