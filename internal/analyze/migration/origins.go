package migration

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

func newOrigin(source result.Source, manager *result.Ref) Origin {
	return Origin{
		Source: source, ManagedBy: reconciler.Describe(manager),
		isFluxRelease: manager != nil && manager.Kind == reconciler.FluxHelmRelease,
	}
}

// originOf returns where an existing resource is defined.
func (s *survey) originOf(key snapshot.Key) Origin {
	if meta := findMeta(s.snap, key); meta != nil {
		manager := meta.ManagedBy
		isAssumed := meta.Annotations[snapshot.AssumedAnnotation] == "true"
		if isAssumed && key.Kind == "Namespace" {
			return Origin{hasNoSource: true}
		}
		if isAssumed { // its reconciler, if any, is that of its workloads
			manager = cmp.Or(manager, s.managerOf(key.Namespace))
		}
		return newOrigin(meta.Source, manager)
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

// managerOf returns a reconciler that can deploy the new resources of a namespace, or nil.
func (s *survey) managerOf(namespace string) *result.Ref {
	for _, w := range s.inNamespace[namespace] {
		if row := s.snap.FindWorkload(w.Key); row != nil && row.ManagedBy != nil {
			return row.ManagedBy
		}
	}
	return s.namespace(namespace).ManagedBy
}

// locate adds a comment that says where to make a change. It adds none for an unmanaged resource of a cluster.
func (s *Step) locate(origin Origin, action string) {
	place := origin.Source.String()
	if origin.ManagedBy != "" {
		s.ManagedBy = append(s.ManagedBy, origin.ManagedBy)
		place = strings.TrimPrefix(place+", in ", ", in ") + "the source of " + origin.ManagedBy
	}
	if origin.isFluxRelease {
		s.fluxReleases = append(s.fluxReleases, origin.ManagedBy)
	}
	if place != "" {
		s.run(textui.Clean("# " + action + " (" + place + ")"))
	}
}

// instructions are the two ways to make one change.
type instructions struct {
	action         string   // such as "Patch Namespace shop"
	commands, undo []string // for the cluster
	edits          []string // comments that describe the change to the source
}

// instruct adds a change to a step. If the step turns out to be a commit, that commit includes the changes to unmanaged files.
func (s *survey) instruct(step *Step, origin Origin, change instructions) {
	step.locate(origin, change.action)
	switch {
	case origin.ManagedBy != "":
		step.run(change.edits...)
	case origin.hasNoSource, origin.Source.File == "" && s.snap.Running():
		step.changesCluster = true
		step.run(change.commands...)
		step.undoWith(change.undo...)
	default:
		step.Commands = append(step.Commands, change.commands...)
		step.Undo = slices.Insert(step.Undo, 0, change.undo...)
		if origin.Source.File == "" {
			step.inCommit.commands = append(step.inCommit.commands, textui.Clean("# "+change.action))
		}
		step.inCommit.commands = append(step.inCommit.commands, change.edits...)
	}
}

// writeAsCommit words a step for a team whose reconciler would revert kubectl commands.
func (s *Step) writeAsCommit() {
	notes := []string{"# Change the source, because " + examples(s.ManagedBy) + " would revert changes that are made in the cluster."}
	for _, release := range distinct(s.fluxReleases) {
		notes = append(notes, "# If you edit the chart of "+release+", raise the version in its Chart.yaml. "+
			"Otherwise, Flux does not deploy the edit, unless reconcileStrategy is Revision.")
	}
	if s.changesCluster {
		notes = append(notes, "# Some resources have no known source. Change those with kubectl.")
	}
	for i := range notes {
		notes[i] = textui.Clean(notes[i])
	}
	s.Commands = slices.Concat(notes, s.inCommit.commands)
	s.Undo = slices.Concat([]string{"# Revert the step's commit, and deploy it."}, s.inCommit.undo)
}

// complete adds what depends on all the changes of a step.
func (s *survey) complete(step *Step) {
	step.ManagedBy = distinct(step.ManagedBy)
	if len(step.ManagedBy) > 0 {
		step.writeAsCommit()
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
