package render

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// deployedSet is what one Flux resource or Argo CD Application deploys.
type deployedSet struct {
	controller source.Document
	resources  []source.ID
	// isCurrent is true if all of the resources are known, and the source fetches new revisions.
	isCurrent bool
}

func (s *step) recordDeployedSet(summary *Summary) {
	if !reconciler.IsKind(s.controller.Kind) {
		return
	}
	isGuessed := s.parent != nil && s.parent.guessed
	isPartial := len(s.gaps)+len(s.skipped)+len(s.substitution.placeholders) > 0 ||
		slices.ContainsFunc(s.releases, func(r release.Release) bool { return !r.Rendered })
	set := deployedSet{controller: s.controller, isCurrent: !isGuessed && !isPartial && s.suspendedSource == ""}
	for i := range s.docs {
		set.resources = append(set.resources, s.docs[i].ID)
		isUnidentified := s.docs[i].Invalid || s.docs[i].Kind != "" && s.docs[i].Name == ""
		set.isCurrent = set.isCurrent && !isUnidentified
	}
	summary.deployedSets = append(summary.deployedSets, set)
}

// prunesUnattended reports whether the controller deletes a removed resource without any action of a user.
func (d *deployedSet) prunesUnattended() bool {
	spec, err := decodeSpec[struct {
		Prune, Suspend bool
		SyncPolicy     struct {
			Automated struct {
				Enabled           *bool
				Prune, AllowEmpty bool
			}
			SyncOptions []string
		}
	}](&d.controller)
	if err != nil || spec.Suspend {
		return false
	}
	if d.controller.Kind != reconciler.ArgoApplication {
		return spec.Prune || d.controller.Kind == reconciler.FluxHelmRelease && len(d.resources) > 0
	}
	automated := spec.SyncPolicy.Automated
	isPaused := automated.Enabled != nil && !*automated.Enabled || annotation(&d.controller, "argocd.argoproj.io/skip-reconcile") == "true"
	refusesEmpty := len(d.resources) == 0 && !automated.AllowEmpty
	return automated.Prune && !isPaused && !refusesEmpty && !reconciler.HoldsPruning(spec.SyncPolicy.SyncOptions...)
}

// Inventory shows which resources the rendered controllers have deleted.
type Inventory struct {
	prunes    map[source.ID]bool // by controller, with and without its namespace
	resources map[source.ID]bool // without their groups
}

// Inventory indexes the resources of all controllers.
func (s *Summary) Inventory() Inventory {
	x := Inventory{map[source.ID]bool{}, map[source.ID]bool{}}
	for i := range s.deployedSets {
		set := &s.deployedSets[i]
		prunes := set.isCurrent && set.prunesUnattended()
		for _, namespace := range []string{set.controller.Namespace, ""} { // Argo CD's tracking ID omits its own namespace
			id := source.ID{Kind: set.controller.Kind, Namespace: namespace, Name: set.controller.Name}
			namesakePrunes, hasNamesake := x.prunes[id]
			x.prunes[id] = prunes && (namesakePrunes || !hasNamesake)
		}
		for _, id := range set.resources {
			id.Group = ""
			x.resources[id] = true
		}
	}
	return x
}

// Pruned reports whether a controller that once deployed a resource has deleted it, unless the resource opted out.
func (x Inventory) Pruned(controller, resource result.Ref) bool {
	kind, _, _ := strings.Cut(resource.Kind, ".")
	isRendered := x.resources[source.ID{Kind: kind, Namespace: resource.Namespace, Name: resource.Name}] ||
		x.resources[source.ID{Kind: kind, Name: resource.Name}]
	return !isRendered && x.prunes[source.ID{Kind: controller.Kind, Namespace: controller.Namespace, Name: controller.Name}]
}
