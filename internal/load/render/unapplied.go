package render

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// A controller does not apply every change: it can skip an edit, or keep a resource that was removed. The analysis still
// shows such a change, because a later sync can apply it without another review. If it is the whole change, the cluster is
// either as before or as analyzed. Together with other changes, it leaves the cluster in a third state, which is not analyzed.

// syncState is what a later revision needs in order to find the changes that are not applied.
type syncState struct {
	files    map[string]bool      // digests of the plain files
	texts    map[source.ID][]byte // of the rendered resources
	unpruned []unpruned
}

// unpruned is a resource that stays in the cluster if it is removed from the repository.
type unpruned struct {
	source.Document
	step   result.Ref
	reason string // empty if only the controller's setting keeps it
	policy string // the controller's setting
}

// unappliedChange is a difference between the revisions that does not reach the cluster.
type unappliedChange struct {
	step     *step
	object   result.Ref
	text     string
	next     string // replaces the advice to split the change; can be empty
	harmless bool   // the old state cannot block the requests that other changes need
	// addsOrEdits reports that the change might replace a resource that another controller prunes.
	addsOrEdits bool
}

// checkSync reports the changes that Flux, Argo CD or Helm does not apply.
func (r *run) checkSync(roots []*entry, steps []*step) {
	if r.Tree == nil || !slices.ContainsFunc(steps, func(s *step) bool { return s.controller.Kind != "" }) {
		return
	}
	state := r.recordSync(roots, steps)
	if r.out.Summary.sync = state; r.Base == nil || r.Base.sync == nil {
		return
	}
	before := r.Base.sync
	changes := r.leftovers(state, roots, steps)
	hasOthers, removesOthers := false, false
	for digest := range state.files {
		hasOthers = hasOthers || !before.files[digest]
	}
	for _, s := range steps {
		edited := slices.DeleteFunc(slices.Clone(s.docs), func(d source.Document) bool {
			return !r.isAnalyzed(&d) || isEquivalent(&d, before.texts[d.ID]) || s.hadText(d.Text)
		})
		removes := s.lostResources(state)
		if len(edited) == 0 && !removes {
			continue
		}
		if name := s.suspendedBy(); name != "" {
			text := "Flux does not apply the changes to these resources while " + name + " is suspended."
			changes = append(changes, unappliedChange{step: s, object: s.object, text: text, addsOrEdits: len(edited) > 0})
			continue
		}
		if text, valuesChanged := s.staleChart(); text != "" {
			changes = append(changes, unappliedChange{step: s, object: s.object, text: text, next: "Raise the version of each edited chart."})
			hasOthers = hasOthers || valuesChanged
			continue
		}
		removesOthers = removesOthers || removes && s.noPruning == ""
		for _, doc := range edited {
			if reason := s.skipsEdits(&doc, before.texts[doc.ID] != nil); reason != "" {
				text := "the change to this resource is not applied, because " + reason + "."
				changes = append(changes, unappliedChange{step: s, object: doc.Ref(), text: text})
			} else {
				hasOthers = true
			}
		}
	}
	for _, change := range changes {
		gap := result.Gap{Kind: result.Assumed, Object: change.object, Counted: true, Text: change.text}
		if (hasOthers || removesOthers && change.addsOrEdits) && !change.harmless {
			gap.Kind, gap.Counted, gap.Blocks = result.Unmodelled, false, result.BlocksRequests
			gap.Code = "unapplied-change"
			gap = effect.MessageOf(gap).Explain("Another part of the change is deployed without it, and that state was not analyzed.").
				Next("%s", cmp.Or(change.next, "Move the part that is not applied to a separate change.")).Describe(gap)
		}
		change.step.gaps = append(change.step.gaps, gap)
	}
}

func (r *run) isAnalyzed(doc *source.Document) bool {
	return doc.Name != "" && doc.Kind != "ConfigMap" && doc.Kind != "Secret" && !isController(*doc) && r.Analyzed(doc.Group, doc.Kind)
}

// hadText is for a resource that several steps define differently.
func (s *step) hadText(text []byte) bool {
	return slices.ContainsFunc(s.Base.outputs[s.key()], func(old source.Document) bool { return bytes.Equal(old.Text, text) })
}

// isEquivalent ignores formatting, and the fields of a workload that do not affect traffic, such as its images.
func isEquivalent(doc *source.Document, earlier []byte) bool {
	var before, after map[string]any
	if bytes.Equal(doc.Text, earlier) || earlier == nil || doc.Decode(&after) != nil || yaml.Unmarshal(earlier, &before) != nil {
		return bytes.Equal(doc.Text, earlier)
	}
	if doc.Group == "apps" || doc.Group == "batch" {
		before, after = effect.SignificantValues(before, false), effect.SignificantValues(after, false)
	}
	return reflect.DeepEqual(before, after)
}

func (r *run) recordSync(roots []*entry, steps []*step) *syncState {
	state := &syncState{files: map[string]bool{}, texts: map[source.ID][]byte{}}
	for _, e := range roots {
		if e.kind == fileEntry && !e.selfManaged {
			if data, _ := e.withoutControllers(); isMeshManifest.Match(data) || declaresServiceOrTraffic.Match(data) {
				state.files[source.Digest(source.Significant(string(data)))] = true
			}
		}
	}
	for _, s := range steps {
		for _, doc := range s.docs {
			if !r.isAnalyzed(&doc) {
				continue
			}
			state.texts[doc.ID] = doc.Text
			if reason := s.keepsResource(&doc); reason != "" || s.noPruning != "" {
				state.unpruned = append(state.unpruned, unpruned{doc, s.key(), reason, s.noPruning})
			}
		}
	}
	return state
}

// lostResources reports whether the step no longer produces a resource that it produced in the base revision.
func (s *step) lostResources(now *syncState) bool {
	return slices.ContainsFunc(s.Base.outputs[s.key()], func(d source.Document) bool { return s.isAnalyzed(&d) && now.texts[d.ID] == nil })
}

// annotation also accepts a label, as Flux does.
func annotation(doc *source.Document, key string) string {
	var resource struct{ Metadata objectMetadata }
	if !bytes.Contains(doc.Text, []byte(key)) || doc.Decode(&resource) != nil {
		return ""
	}
	return strings.ToLower(cmp.Or(resource.Metadata.Annotations[key], resource.Metadata.Labels[key]))
}

// keepsResource returns the annotation that exempts a resource from pruning, if any.
func (s *step) keepsResource(doc *source.Document) string {
	switch kind, options := s.controller.Kind, annotation(doc, "argocd.argoproj.io/sync-options"); {
	case kind == "Kustomization" && annotation(doc, "kustomize.toolkit.fluxcd.io/prune") == "disabled":
		return "it has the annotation kustomize.toolkit.fluxcd.io/prune: disabled"
	case kind == "Application" && strings.Contains(options, "prune=false"):
		return "it has the sync option Prune=false"
	case (kind == "HelmRelease" || kind == helmfileReleaseKind) && annotation(doc, "helm.sh/resource-policy") == "keep":
		return "it has the annotation helm.sh/resource-policy: keep"
	}
	return ""
}

// skipsEdits returns why the controller does not apply a new version of a resource, if it does not.
func (s *step) skipsEdits(doc *source.Document, exists bool) string {
	switch s.controller.Kind {
	case "Kustomization":
		if policy := annotation(doc, "kustomize.toolkit.fluxcd.io/ssa"); policy == "ignore" || policy == "ifnotpresent" && exists {
			return "of its kustomize.toolkit.fluxcd.io/ssa annotation"
		}
		if annotation(doc, "kustomize.toolkit.fluxcd.io/reconcile") == "disabled" {
			return "it has the annotation kustomize.toolkit.fluxcd.io/reconcile: disabled"
		}
	case "HelmRelease", helmfileReleaseKind:
		if events := annotation(doc, "helm.sh/hook"); events != "" && !strings.Contains(events, "upgrade") && s.hadOutput() {
			return "it is a Helm hook that runs only on installation"
		}
	case "Application":
		if s.excludesEndpoints && isEndpoints(doc) {
			return endpointsExcluded
		}
	}
	return ""
}

// suspendedBy returns the kind and name of the suspended Flux resource that holds back the step's changes, if any.
// A suspended parent holds back only the edits of the step's controller.
func (s *step) suspendedBy() string {
	spec, _ := decodeSpec[struct{ Suspend bool }](&s.controller) // rendering reports the error
	switch {
	case spec.Suspend, isFluxOperator(s.controller) && annotation(&s.controller, fluxOperatorGroup+"/reconcile") == "disabled":
		return s.controller.Kind + " " + s.controller.Name
	case s.suspendedSource == "" && s.parent != nil && !s.parent.hadText(s.controller.Text):
		return s.parent.suspendedBy()
	}
	return s.suspendedSource
}

// restrictiveKinds can block requests, so it matters whether they are in the cluster.
var restrictiveKinds = []string{
	"AuthorizationPolicy", "PeerAuthentication", "RequestAuthentication", "NetworkPolicy", "Sidecar", "EnvoyFilter",
}

type policyScope struct {
	Action                                       string
	Selector, PodSelector, TargetRef, TargetRefs any
	PolicyTypes                                  []string
}

// leftovers finds the removed resources that are not pruned. A policy that can only deny requests stays in the analysis,
// because the cluster is then analyzed in its most restrictive state.
func (r *run) leftovers(now *syncState, roots []*entry, steps []*step) (changes []unappliedChange) {
	byKey := map[result.Ref]*step{}
	for _, s := range steps {
		byKey[s.key()] = s
	}
	for _, old := range r.Base.sync.unpruned {
		if now.texts[old.ID] != nil || isInPlainFile(roots, old.ID) {
			continue
		}
		owner := byKey[old.step]
		if owner != nil {
			old.policy = owner.noPruning
		}
		reason := cmp.Or(old.reason, old.policy)
		if owner = cmp.Or(owner, steps[0]); reason == "" {
			continue
		}
		change := unappliedChange{
			step: owner, object: old.Ref(), harmless: !slices.Contains(restrictiveKinds, old.Kind) || isReplaced(&old.Document, steps),
			text: "This resource was removed, but it stays in the cluster until you delete it, because " + reason + ".",
		}
		scope, _ := decodeSpec[policyScope](&old.Document) // loading reports an invalid policy
		if old.Kind == "AuthorizationPolicy" && (scope.Action == "DENY" || scope.Action == "CUSTOM") {
			owner.leftovers, change.harmless = append(owner.leftovers, old.Document), true
			change.text += " It is analyzed as part of the mesh."
		}
		changes = append(changes, change)
	}
	return changes
}

func isInPlainFile(roots []*entry, id source.ID) bool {
	return slices.ContainsFunc(roots, func(e *entry) bool {
		return !e.selfManaged && slices.ContainsFunc(e.documents(id.Name), func(d source.Document) bool {
			return d.Kind == id.Kind && d.Name == id.Name && (d.Namespace == id.Namespace || d.Namespace == "")
		})
	})
}

// isReplaced reports a policy that only adds permissions, because another policy of its kind selects the same workloads.
func isReplaced(old *source.Document, steps []*step) bool {
	scopeOf := func(doc *source.Document) string {
		scope, _ := decodeSpec[policyScope](doc) // loading reports an invalid policy
		scope.Action = cmp.Or(scope.Action, "ALLOW")
		return source.Digest(scope)
	}
	return (old.Kind == "AuthorizationPolicy" || old.Kind == "NetworkPolicy") && slices.ContainsFunc(steps, func(s *step) bool {
		return slices.ContainsFunc(s.docs, func(d source.Document) bool {
			return d.Kind == old.Kind && d.Namespace == old.Namespace && scopeOf(&d) == scopeOf(old)
		})
	})
}

// packagedChart describes a chart in Git that Flux packages again only if its version or its HelmChart spec changes.
type packagedChart struct {
	trigger, content, values string // digests
	metadata                 source.Path
}

// staleChart explains that Flux still deploys the base revision's chart, if it does.
func (s *step) staleChart() (text string, valuesChanged bool) {
	if len(s.charts) != 1 || s.charts[0].packaged == nil || s.Base.charts[s.charts[0].key] == nil {
		return "", false
	}
	before, now := s.Base.charts[s.charts[0].key].packaged, s.charts[0].packaged
	if before == nil || before.trigger != now.trigger || before.content == now.content {
		return "", false
	}
	return fmt.Sprintf("Flux does not deploy the edited chart until you raise the version in %s, or set reconcileStrategy: Revision.",
		now.metadata), before.values != now.values
}
