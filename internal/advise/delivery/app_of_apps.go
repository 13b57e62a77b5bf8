package delivery

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// An app of apps gets no new Sidecars. One Sidecar whose namespace is gone fails every sync of the root, and a sync wave makes
// a repair wait for the service that needs it. Instead, each environment has one Application for Sidecars and their log settings.

// isAppOfApps reports an Application that deploys other Applications, and leaves room in the repository for another directory.
func (pl *placer) isAppOfApps(d *deployer) bool {
	d = d.evidence()
	if !d.isApplication() {
		return false
	}
	directory := d.spec().Source.Directory
	readsEverything := d.root.dir == pl.top().Key() && directory.Recurse && directory.Include == ""
	return !readsEverything && slices.ContainsFunc(d.Documents, render.IsController)
}

// isSidecarApplication reports an Application with only Sidecars and Telemetry resources. After a rollback, only its name shows that.
func (pl *placer) isSidecarApplication(d *deployer) bool {
	hasManifests := d.root.layout == render.PlainFiles || d.root.layout == render.Kustomization
	if !d.isApplication() || !hasManifests || len(d.spec().Sources) > 1 || len(d.Unrendered) > 0 {
		return false
	}
	hasSidecars := false
	for _, o := range pl.objectsOf(d) {
		if o.id.Kind != "" && !isSidecar(o.id) && !isTelemetry(o.id) {
			return false
		}
		hasSidecars = hasSidecars || isSidecar(o.id)
	}
	return hasSidecars || strings.Contains(d.Manifest.Name, sidecarsName)
}

// childApplications returns the Applications that release charts in a namespace, and that a root in the target declares.
func (pl *placer) childApplications(namespace string) tenants {
	children := tenants(filter(pl.releasesIn(namespace).preferring(isConfirmed), func(t *tenant) bool {
		near := pl.declaration(t)
		if !t.isApplication() || near == nil || near.deployer == t.deployer || !pl.contains(near.path) {
			return false
		}
		return pl.isAppOfApps(near.deployer) || !hasController(near.deployer)
	}))
	return children.preferring(func(t *tenant) bool { return t.view == children[0].view })
}

// sidecarApplicationsFor returns the existing Applications that could deploy the Sidecars of a workload's Application.
func (pl *placer) sidecarApplicationsFor(child *tenant, namespace string) []*deployer {
	return filter(child.peers(), func(d *deployer) bool {
		isInEnvironment := d.Selected && (pl.selected != nil || d.topmost() == child.topmost())
		keepsNamespace := d.root.namespace == "" || d.root.namespace == namespace
		return isInEnvironment && !d.isRepeated && keepsNamespace && pl.isSidecarApplication(d)
	})
}

// avoidAppOfApps revises the usable places of a new Sidecar or log setting. It returns a refusal only if no place remains.
func (pl *placer) avoidAppOfApps(c *Change, suffix string, usable []*placement) ([]*placement, *Refusal) {
	children := pl.childApplications(c.namespace())
	if len(children) == 0 || len(usable) > 0 && !usable[0].isIndirect {
		return usable, nil
	}
	others := filter(usable, func(p *placement) bool { return !p.isIndirect || !pl.isAppOfApps(p.deployer) })
	existing := pl.sidecarApplicationsFor(children[0], c.namespace())
	if len(existing) == 0 && len(others) > 0 && others[0] == usable[0] {
		return others, nil
	}
	if len(existing) == 0 {
		refusal := pl.checkDirectoriesExist(c, children[0])
		if refusal != nil {
			return nil, refusal
		}
		return append([]*placement{{Change: c, workloads: children}}, others...), nil
	}
	var candidates []*candidate
	for _, d := range existing {
		if active := pl.activeVersion(d); active != nil {
			d = active
		}
		candidates = append(candidates, &candidate{near: &object{deployer: d, path: slashpath.Join(d.root.dir, "*")}, isIndirect: true})
	}
	preferred, refusal := pl.usablePlaces(c, candidates, suffix)
	if len(preferred)+len(others) == 0 {
		return nil, refusal
	}
	return append(preferred, others...), nil
}

// checkDirectoriesExist prevents a second Application for Sidecars if the user has added the first before its directory.
func (pl *placer) checkDirectoriesExist(c *Change, child *tenant) *Refusal {
	for _, d := range child.peers() {
		dir := slashpath.Join(pl.top().Key(), d.spec().Source.Path)
		isSibling := d.isApplication() && d.parent == pl.declaration(child).deployer
		if isSibling && strings.Contains(d.Manifest.Name, sidecarsName) && !isDirectory(dir) {
			return c.refuse("The directory of %s does not exist. Create it with --update %s/.", pl.describe(d), pl.nameOf(dir)).final()
		}
	}
	return nil
}
