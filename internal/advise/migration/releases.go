package migration

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/complete"
)

// A workload whose pod template is in a chart moves with the labels of its namespace, and the user restarts it.
// If that is not enough, the step names an edit of the release.

// findMaintainers marks the workloads whose pod templates --update cannot write.
func (s *survey) findMaintainers() {
	if s.Repository == nil {
		return
	}
	for _, w := range s.workloads {
		if !w.isPatchable() || w.isImmutable || s.lacksManifest(w.Namespace) {
			continue
		}
		edits := labelEdits(w.spec().Labels, ambientPod)
		probe := Patch{Resource: targetOf(w.Key), MergePatch: nested(edits, podLabelsPath(w.Kind)...)}
		if _, refusal := s.Repository.Place(probe.change(), fileSuffix); refusal != nil {
			w.maintainer = refusal.Maintainer
		}
	}
}

// requestsSidecar reports a pod template that gets a sidecar without a label on its namespace.
func (w *workload) requestsSidecar() bool { return complete.Injects(nil, w.spec()) }

func (w *workload) movesWithNamespace() bool { return w.maintainer != "" && !w.movesByLabel() }

// postponeToNamespace moves such workloads in the last stage of their namespace, unless a server must follow them before that.
// Labeling the namespace earlier would need an edit of each release that moves later.
func (d *draft) postponeToNamespace() {
	last := map[string]stage{}
	for w, at := range d.stages {
		if at.compare(last[w.Namespace]) > 0 {
			last[w.Namespace] = at
		}
	}
	for w := range d.stages {
		mustFollow := func(g *serverGroup) bool {
			at, moves := d.stages[g.members[0]]
			return moves && at.compare(last[w.Namespace]) <= 0 && slices.Contains(g.possible, w)
		}
		waitsForLabels := w.movesWithNamespace() && w.group == nil && d.needsLabels(w.Namespace)
		if waitsForLabels && !slices.ContainsFunc(d.groups, mustFollow) {
			d.stages[w] = last[w.Namespace]
		}
	}
}

// awaitedRestarts returns the condition that the workloads which moved with their namespaces have restarted. Manifests cannot show it.
func (d *draft) awaitedRestarts(earlier []Step) []string {
	var moved []*workload
	if !d.isLive() {
		moved = filter(d.workloads, func(w *workload) bool { return w.role == ambient && !w.hasAmbientLabels() })
	}
	if len(earlier) > 0 {
		moved = append(moved, earlier[len(earlier)-1].moved...)
	}
	moved = filter(moved, func(w *workload) bool { return w.movesWithNamespace() && w.running > 0 && !w.runsToCompletion() })
	if len(moved) == 0 {
		return nil
	}
	return []string{"The pods of " + examples(namesOf(moved)) + " must have restarted since their namespace was labeled for ambient mode. " +
		"Until then, they keep their sidecars."}
}
