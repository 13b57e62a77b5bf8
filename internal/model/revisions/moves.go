package revisions

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Move is a change of the revision that new pods get.
type Move struct{ From, To string }

func compareMoves(a, b Move) int {
	return cmp.Or(strings.Compare(a.To, b.To), strings.Compare(a.From, b.From))
}

// moves returns each move with the resource that selects the new revision, for one of its workloads.
func (c *comparison) moves() map[Move]result.Ref {
	moves := map[Move]result.Ref{}
	add := func(m Move, previous, namespace string, subject result.Ref) {
		isAssumed := previous == mesh.DefaultRevision && c.AssumesLabel != nil && c.AssumesLabel(namespace)
		isMove := m.To != "" && m.To != previous && m.To != m.From
		if _, isKnown := moves[m]; isMove && !isKnown && !isAssumed {
			moves[m] = subject
		}
	}
	for pod := range c.after.proxies {
		old := c.basePods[inventory.WorkloadOf(pod)]
		if old == nil {
			continue
		}
		previous, target := c.before.Target(old), c.after.Target(pod)
		if previous != target && (pod.Assumed || c.after.Current(pod) != target) {
			from := cmp.Or(c.before.Serving(old), previous)
			if !c.before.isRunning { // only the labels show the revision, even if the input has a single istiod
				from = cmp.Or(previous, from)
			}
			add(Move{from, target}, previous, pod.Namespace, c.subjectOf(pod))
		}
	}
	if c.Head.Running() {
		return moves
	}
	for i := range c.after.cluster.Namespaces { // manifests can lack the workloads
		ns := &c.after.cluster.Namespaces[i]
		if previous := c.before.resolve(injection.Revision(c.before.namespaceLabels(ns.Name))); previous != "" {
			add(Move{previous, c.after.resolve(injection.Revision(ns.Labels))}, previous, ns.Name, ns.Ref())
		}
	}
	return moves
}

// subjectOf returns the resource whose edit moves a pod.
func (c *comparison) subjectOf(pod *snapshot.Pod) result.Ref {
	gateway, ns := c.after.GatewayOf(pod), c.after.namespace(pod.Namespace)
	workload := inventory.WorkloadOf(pod)
	name := c.after.selectedBy(pod)
	subject := result.Ref{Kind: workload.Kind, Namespace: workload.Namespace, Name: workload.Name, Source: pod.Source, Cluster: pod.Cluster}
	switch {
	case gateway != nil && gateway.Labels[Key] != "":
		name = gateway.Labels[Key]
		subject = gateway.Ref()
	case ns != nil && injection.Requested(ns.Labels):
		subject = ns.Ref()
	}
	if tag := c.after.tags[name]; tag != nil && c.before.resolve(name) != revisionOf(tag) {
		return tag.Ref()
	}
	return subject
}

func (c *comparison) moveGaps(moves map[Move]result.Ref) (gaps []result.Gap) {
	isReported := map[string]bool{}
	for _, m := range slices.SortedFunc(maps.Keys(moves), compareMoves) {
		if gap, found := c.moveGap(m, moves[m]); found && !isReported[m.To] {
			isReported[m.To] = true
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

func (c *comparison) moveGap(m Move, subject result.Ref) (_ result.Gap, found bool) {
	istiod, only := c.after.istiods[m.To], c.Head.Overrides.Revision
	switch {
	case istiod == nil && c.hasInjectorGap(m.To):
		return result.Gap{}, false
	case istiod == nil:
		return effect.Unknown("unknown-revision", subject,
			effect.Problem("workloads move to revision %s, whose istiod is not in the input.", m.To).
				Explain("The version and settings of that revision are unknown.").
				Next("Check the revision's name. Add its istiod "+effect.ToInput+", or use --on with a cluster or its snapshot.")), true
	case istiod.Replicas == 0:
		return effect.Unknown("revision-scaled-to-zero", subject,
			effect.Problem("workloads move to revision %s, whose istiod has 0 replicas.", m.To).
				Explain("Their new pods cannot be injected or configured.").
				Next("Scale up that istiod first.")), true
	case only != "" && (only == m.From || only == m.To):
		return effect.Unknown("revision-not-analyzed", subject,
			effect.Problem("workloads move from revision %s to %s, but only revision %s is analyzed.", m.From, m.To, effect.Wording(only)).
				Next("Run the check without --revision.")), true
	case c.before.hasMeshConfig(m.From) && !c.after.hasMeshConfig(m.To) && c.Head.Overrides.MeshConfigYAML == "":
		return effect.Unknown("revision-mesh-config", subject,
			effect.Problem("workloads move to revision %s, whose mesh configuration is not in the input.", m.To).
				Explain("Without its own ConfigMap, a revision uses Istio's defaults.").
				Next("Add ConfigMap %s/%s "+effect.ToInput+".", effect.Wording(istiod.Namespace), effect.Wording(MeshConfigMap(m.To)))), true
	}
	previous := c.before.istiods[m.From]
	if previous == nil { // if a cluster lacks that istiod, the move is a repair
		return effect.Unknown("unknown-previous-revision", subject,
			effect.Problem("workloads move to revision %s from %s, whose istiod is not in the input.", m.To, m.From).
				Explain("The version and settings that they use now are unknown.").
				Next("Use --on with a cluster or its snapshot.")), !c.before.isRunning
	}
	version := imageref.Tag(istiod.Image)
	// An istiod that the change installs has a gap of its own.
	isPredicted := c.Head.Overrides.IstioVersion != "" || !isUnsupported(version) || version == imageref.Tag(previous.Image)
	if !isPredicted && c.before.Installed(m.To) {
		return versionGap(version, subject), true
	}
	differing := sets.List(unmodeledVariables(previous).SymmetricDifference(unmodeledVariables(istiod)))
	return effect.Unknown("revision-variables", subject,
		effect.Problem("workloads move from revision %s to %s, and only one of them sets %s, which is not modeled.",
			m.From, m.To, strings.Join(differing, ", ")).
			Next("Set the same variables in both revisions, or test the move with one namespace first.")), len(differing) > 0
}

// unmodeledVariables returns only names, because a snapshot omits the values of such variables.
func unmodeledVariables(istiod *snapshot.Istiod) sets.Set[string] {
	env := map[string]string{}
	for _, variable := range istiod.Env {
		env[variable.Name] = variable.Value
	}
	version, isKnown := mesh.ParseVersion(imageref.Tag(istiod.Image))
	if !isKnown {
		version, _ = mesh.ParseVersion(snapshot.DefaultVersion) // it is valid
	}
	return sets.New(mesh.FlagsOf(version, env).Unknown...)
}

// hasInjectorGap reports whether the head already has a gap for a label that selects a missing revision, directly or through a tag.
func (c *comparison) hasInjectorGap(revision string) bool {
	codes := []result.GapCode{"namespace-revision", "workload-revision", "waypoint-revision"}
	return slices.ContainsFunc(c.after.cluster.Gaps, func(g result.Gap) bool {
		return slices.Contains(codes, g.Code) && len(g.Facts) > 0 && c.after.resolve(g.Facts[0]) == revision
	})
}
