package delivery

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// Each refusal names a path or an edit after which the command succeeds.

// noDeployer explains why the target has no place for a namespace.
func (pl *placer) noDeployer(c *Change) *Refusal {
	for _, d := range pl.deployers {
		if !d.Selected || !pl.declares(d) && !pl.hasRootInTarget(d) {
			continue
		}
		if d.Failure != "" && pl.mightDeploy(d, c.namespace()) {
			return c.refuse("Its namespace might be deployed by %s, which cannot be rendered: %s. Fix that first.", pl.describe(d), d.Failure)
		}
	}
	for _, t := range pl.releasesIn(c.namespace()) {
		if pl.declares(t.deployer) || pl.hasRootInTarget(t.deployer) {
			return c.refuse("Its namespace is deployed by %s, and no directory in %s deploys plain manifests to that cluster. %s",
				pl.describe(t.deployer), pl.label(), separateNamespace(c))
		}
	}
	for _, v := range filter(pl.views, func(v *view) bool { return pl.selected == nil || v == pl.selected }) {
		for _, t := range filter(v.tenants[c.namespace()].preferring(isConfirmed), (*tenant).isRelease) {
			if t.root.layout != render.Chart || len(pl.sharers(t.deployer, slashpath.Join(t.root.dir, "Chart.yaml"))) > 0 {
				return c.skip("Nothing in %s deploys the workloads of namespace %s. %s", pl.label(), c.namespace(), pl.aroundChart(c, t.deployer))
			}
		}
	}
	for _, d := range pl.deployers {
		hasWorkloads := slices.ContainsFunc(d.Documents, func(doc source.Document) bool {
			return isWorkload(doc.ID) && doc.Namespace == c.namespace()
		})
		if hasWorkloads && d.Selected && d.root.layout != render.NoRoot {
			return c.skip("Nothing in %s deploys the workloads of namespace %s. They are in %s.",
				pl.label(), c.namespace(), pl.labelOf(d.root.dir)).final()
		}
	}
	return c.skip("Nothing in %s deploys the workloads of namespace %s. Specify their directory with --update.", pl.label(), c.namespace())
}

// notDefined explains why an object that no active deployer has cannot be edited or deleted.
func (pl *placer) notDefined(c *Change) *Refusal {
	t := pl.releaseOf(c.Object)
	if t != nil && t.defines(c.Object) {
		return pl.refuseInactive(c, t.deployer)
	}
	for _, d := range pl.deployers {
		if d.Selected && d.view == pl.selected && d.defines(c.Object) {
			return pl.refuseInactive(c, d)
		}
	}
	if t != nil && (!c.Delete || t.is(pl.managerOf(c.Object))) { // otherwise, an earlier commit might have deleted it
		return c.refuseEdit("It has no manifest in "+pl.label()+", and its release is not rendered.", pl.valuesOf(t.deployer))
	}
	refusal := c.refuse("Nothing in %s deploys it. Specify a directory that also contains its source, "+
		"or make this change first, as -o yaml describes.", pl.label())
	if c.Object.Kind == "Namespace" { // creating one is unsafe, because reverting the commit could prune the namespace
		refusal = c.refuse("%s has no manifest of this Namespace. Add one with its current labels, or label it as -o yaml describes.", pl.label())
	}
	refusal.Undefined = true
	return refusal
}

// refuseInactive refuses to edit an object of a deployer outside the target. It advises a wider target only if that would help.
func (pl *placer) refuseInactive(c *Change, d *deployer) *Refusal {
	for _, o := range filter(pl.objectsOf(d), func(o *object) bool { return o.id == c.Object }) {
		_, refusal := pl.placeEdit(c, o)
		if refusal != nil && (refusal.SharedWith != "" || refusal.Maintainer != "") {
			refusal.Definition = pl.nameOf(o.path)
			return refusal
		}
	}
	return pl.refuseOutside(c, d)
}

func (pl *placer) refuseOutside(c *Change, d *deployer) *Refusal {
	if d.root.layout == render.NoRoot {
		return pl.refuseChart(c, d, "The source of "+pl.describe(d)+" is not in the repository.")
	}
	return c.refuse("It belongs to %s, whose root is not in %s. Specify a directory that contains %s.",
		pl.describe(d), pl.label(), pl.labelOf(d.root.dir))
}

// refuseChart refuses a change of a chart. A new object can go elsewhere, but an existing one needs an edit of the release.
func (pl *placer) refuseChart(c *Change, d *deployer, cause string) *Refusal {
	if c.Manifest != "" && len(pl.objects[c.Object]) == 0 {
		return c.refuse("%s %s", cause, pl.aroundChart(c, d))
	}
	return c.refuseEdit(cause, pl.valuesOf(d))
}

func (pl *placer) valuesOf(d *deployer) string {
	if d.foreignManager != nil {
		return "the values or patches of " + reconciler.Describe(d.foreignManager)
	}
	return "the values or patches of " + pl.describe(d)
}

// aroundChart names a place for the new objects of a release's namespace.
func (pl *placer) aroundChart(c *Change, d *deployer) string {
	near := pl.declaration(&tenant{deployer: d})
	isOutsideTarget := near != nil && !pl.isInTarget(near)
	if !isOutsideTarget || near.deployer.isPlain() || !near.deployer.mayShareCluster(d) {
		return separateNamespace(c)
	}
	return fmt.Sprintf("Specify a directory that contains the root that declares this environment's release, such as %s.",
		pl.labelOf(near.deployer.root.dir))
}

const deploySeparately = "deploy that directory to the workloads' cluster with its own Flux Kustomization or Argo CD Application"

// separateNamespace is the remedy if no existing root can take a new object. It is empty for Sidecars: see offerSeparateDirectory.
func separateNamespace(c *Change) string {
	if c.belongsWithSidecars() {
		return ""
	}
	return "Put the manifest of Namespace " + c.namespace() + ", with its current labels, in a new directory of this environment, and " +
		deploySeparately + ". Commit that, and include the directory in --update."
}

// ownKustomization is the remedy for a shared file. It is empty for Sidecars, which have a simpler one: see offerSeparateDirectory.
func (c *Change) ownKustomization() string {
	if c.belongsWithSidecars() && c.Manifest != "" {
		return ""
	}
	return "Deploy the files through a kustomization that only this environment uses, and include it in --update."
}
