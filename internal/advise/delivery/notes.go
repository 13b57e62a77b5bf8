package delivery

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

func (s *stage) noteOnSharing(p *placement) string {
	if len(p.sharers) == 0 {
		return ""
	}
	if !s.onlyAddsHosts(p.Change) {
		return fmt.Sprintf("The narrowed Sidecar in %s is also part of %s, which no environment deploys.",
			p.methods[0].file.name, s.describeAll(p.sharers))
	}
	return fmt.Sprintf("The hosts that were added to %s also apply to %s.", p.methods[0].file.name, s.describeAll(p.sharers))
}

// noteOnDeployer returns a condition for deploying a change that rendering cannot check.
func (s *stage) noteOnDeployer(p *placement) string {
	d := p.deployer.evidence()
	switch {
	case s.isUndeployed(p):
		return s.noteOnUndeployedTarget()
	case d.isAssumed() && s.IsDir && d.view.environment == "":
		return "No release, Flux or Argo CD resource refers to these files. mesh-audit assumes that you deploy the directory of each."
	case d.isAssumed():
	case p.Delete && d.noPruning() != "":
		return d.noPruning() + ", so delete the removed resources from the cluster yourself."
	case d.Controller.Kind == reconciler.FluxHelmRelease && d.root.layout == render.Chart:
		return "Raise the version in " + s.nameOf(slashpath.Join(d.root.dir, "Chart.yaml")) +
			". Otherwise, Flux does not deploy the edit, unless reconcileStrategy is Revision."
	case d.Controller.Kind == reconciler.ArgoApplication && p.existing == nil && s.projectOf(d) == nil:
		if !slices.ContainsFunc(d.Documents, func(doc source.Document) bool { return doc.Group == p.Object.Group }) {
			return fmt.Sprintf("Check that the project of %s allows the API group %s in the namespaces of the new resources.",
				s.describe(d), p.Object.Group)
		}
	}
	return ""
}

// isUndeployed reports a change in a target that nothing refers to.
func (pl *placer) isUndeployed(p *placement) bool {
	d := p.deployer.evidence()
	if !d.isPlain() || p.deployer != pl.general {
		return false
	}
	return !pl.deploysLooseFiles(d.view) || pl.IsDir && !d.readsDirectory(pl.path) && pl.deploysOnlyRoots(d.view)
}

func (d *deployer) readsDirectory(dir string) bool {
	isInside := func(input string) bool { return source.Contains(dir, input) }
	return slices.ContainsFunc(slices.Collect(maps.Keys(d.reads)), isInside)
}

// deploysOnlyRoots reports whether controllers, kustomizations or charts deploy all workloads of a view.
// Its paths, such as ".", can then cover a directory that nothing deploys.
func (inv *inventory) deploysOnlyRoots(v *view) bool {
	withWorkloads := filter(v.deployers, func(d *deployer) bool {
		return slices.ContainsFunc(d.Documents, func(doc source.Document) bool { return isWorkload(doc.ID) })
	})
	return len(withWorkloads) > 0 && !slices.ContainsFunc(withWorkloads, (*deployer).isPlain)
}

// noteOnUndeployedTarget explains how to deploy a target that nothing refers to.
func (s *stage) noteOnUndeployedTarget() string {
	if s.local.Contains(s.path) {
		return "Git ignores " + s.label() + ", so nothing in the repository deploys it."
	}
	undeployed := "Nothing in the repository deploys " + s.label() + " yet"
	k := s.enclosingKustomization()
	switch {
	case k == "" && (s.IsDir || s.inputHasRoots()):
		return undeployed + ". Apply it yourself, or deploy it with a Flux Kustomization or an Argo CD Application."
	case k == "":
		return ""
	}
	readers := filter(s.readers[k], func(d *deployer) bool { return !d.isRepeated && d.twin == nil })
	others := readers
	if s.inputHasRoots() {
		others = filter(readers, func(d *deployer) bool { return !s.isInInput(d) })
	}
	if len(others) > 1 || len(others) > 0 && s.inputHasRoots() {
		return fmt.Sprintf("%s. Do not list it in %s, which would narrow the Sidecars of %s. "+
			"Deploy it separately, or from this environment's own overlay.", undeployed, s.nameOf(k), s.describeAll(others))
	}
	return fmt.Sprintf("%s. Add %s to the resources of %s.", undeployed, path.Base(s.path), s.nameOf(k))
}

// enclosingKustomization returns the path of the kustomization beside the target, or "".
func (w *workTree) enclosingKustomization() string {
	k := kustomize.File(source.Open(nil, slashpath.Dir(w.path)))
	if k.IsZero() {
		return ""
	}
	return w.realPath(k.Key())
}
