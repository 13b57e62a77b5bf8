package delivery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// candidate is a deployer that might take the new objects of a namespace.
type candidate struct {
	near *object // a manifest of the deployer
	// meshed counts its long-running workloads that have a proxy, including those of the releases that it declares.
	meshed   int
	releases tenants // that it declares
	// isIndirect reports that it has none of the namespace's workloads itself.
	isIndirect bool
}

// candidatesFor returns the places for a new object, in the order of preference. Sidecars stay together, so that one apply has them all.
func (pl *placer) candidatesFor(namespace string) []*candidate {
	var list []*candidate
	sidecars := filter(pl.sidecars[namespace], func(o *object) bool { return pl.contains(o.path) })
	for _, o := range slices.CompactFunc(sidecars, func(a, b *object) bool { return a.path == b.path }) {
		list = append(list, &candidate{near: o})
	}
	if pl.IsDir {
		list = append(list, pl.rankRoots(namespace)...)
	}
	if pl.general != nil {
		list = append(list, &candidate{near: &object{deployer: pl.general, path: slashpath.Join(pl.path, "*")}})
	}
	return list
}

// rankRoots ranks the deployers of a namespace's workloads together with the roots that declare its releases.
// The other sources of their Applications follow, and then the roots that have other resources of a namespace with releases.
func (pl *placer) rankRoots(namespace string) []*candidate {
	if list, isKnown := pl.rankings[namespace]; isKnown {
		return list
	}
	// A release that no cluster directory reaches is usually turned off.
	releases := pl.releasesIn(namespace).preferring(isConfirmed).preferring(func(t *tenant) bool { return t.ClusterDir != "" })
	list := pl.rootsOfWorkloads(namespace, releases)
	hasMeshed := func(c *candidate) bool { return c.meshed > 0 }
	if slices.ContainsFunc(list, hasMeshed) { // a one-time Job or an exporter can be removed at any time
		list = filter(list, hasMeshed)
	}
	slices.SortStableFunc(list, func(a, b *candidate) int { return b.meshed - a.meshed })
	for _, d := range pl.besideWorkloads[namespace] {
		list = append(list, &candidate{near: &object{deployer: d, path: slashpath.Join(d.root.dir, "*")}})
	}
	for _, o := range pl.otherResources(namespace, releases) {
		if !slices.ContainsFunc(list, func(c *candidate) bool { return c.near.deployer == o.deployer }) {
			list = append(list, &candidate{near: o, isIndirect: true})
		}
	}
	drawbacks := map[*candidate]int{}
	for _, c := range list {
		drawbacks[c] = pl.drawback(c, namespace)
	}
	slices.SortStableFunc(list, func(a, b *candidate) int { return drawbacks[a] - drawbacks[b] })
	pl.rankings[namespace] = list
	return list
}

func (pl *placer) rootsOfWorkloads(namespace string, releases tenants) (list []*candidate) {
	byDeployer := map[*deployer]*candidate{}
	add := func(near *object, isIndirect bool, workloads ...source.ID) *candidate {
		if byDeployer[near.deployer] == nil {
			byDeployer[near.deployer] = &candidate{near: near, isIndirect: isIndirect}
			list = append(list, byDeployer[near.deployer])
		}
		c := byDeployer[near.deployer]
		c.meshed += len(filter(workloads, func(id source.ID) bool { return id.Kind != "Job" && pl.inMesh[id.Name][namespace] }))
		return c
	}
	for _, w := range filter(pl.workloads[namespace], pl.isInTarget) {
		add(w, false, w.id)
	}
	for _, t := range releases {
		near := pl.declaration(t)
		if near == nil || !near.deployer.Selected || !pl.isInTarget(near) {
			continue
		}
		near.deployer = pl.activeVersion(near.deployer)
		if near.deployer == nil {
			continue
		}
		c := add(near, true, t.workloads...)
		c.releases = append(c.releases, t)
		if len(t.workloads) == 0 { // nothing shows its workloads, but one often has its name
			c.meshed++
			add(near, true, source.ID{Name: t.unrendered})
		}
	}
	return list
}

// activeVersion returns the active deployer that is the same as one from any view, or nil.
func (inv *inventory) activeVersion(d *deployer) *deployer {
	if slices.Contains(inv.active, d) {
		return d
	}
	return cmp.Or(filter(inv.active, func(other *deployer) bool { return other.key == d.key })...)
}

// otherResources returns a namespace's manifest, its Istio resources, and then those of the roots that only configure the mesh.
// All of them deploy to the cluster of its releases.
func (pl *placer) otherResources(namespace string, releases tenants) []*object {
	var manifests, own, meshWide []*object
	for _, d := range pl.active {
		isPeer := func(t *tenant) bool {
			return d.mayShareCluster(t.deployer) && (pl.selected != nil || d.topmost() == t.topmost())
		}
		isUnconfirmed := !hasController(d) && pl.selected == nil
		if isUnconfirmed || !slices.ContainsFunc(releases, isPeer) {
			continue
		}
		objects := filter(pl.objectsOf(d), pl.isInTarget)
		hasWorkloads := slices.ContainsFunc(objects, func(o *object) bool { return isWorkload(o.id) })
		for _, o := range objects {
			switch {
			case o.id == namespaceID(namespace) && !o.isManagedNamespace():
				manifests = append(manifests, o)
			case !isIstioGroup(o.id.Group), d.root.layout == render.Chart:
			case o.id.Namespace == namespace:
				own = append(own, o)
			case strings.HasPrefix(o.id.Namespace, "istio-") && !hasWorkloads && d.root.namespace == "":
				meshWide = append(meshWide, o)
			}
		}
	}
	return slices.Concat(manifests, own, meshWide)
}

func namespaceID(name string) source.ID { return source.ID{Kind: "Namespace", Name: name} }

// drawback is higher for a worse place. Unusable places stay in the list, because their refusals are the last resort.
func (pl *placer) drawback(c *candidate, namespace string) int {
	d := c.near.deployer
	isSharedChart := d.root.layout == render.Chart && len(pl.sharers(d, slashpath.Join(d.root.dir, "Chart.yaml"))) > 0
	switch {
	case isSharedChart, d.root.layout == render.NoRoot:
		return 4
	case !hasController(d) && c.isIndirect && d.isPlain():
		return 3
	case !hasController(d):
		return 2
	case c.isIndirect && c.near.id.Namespace != "" && c.near.id.Namespace != namespace: // it only configures the mesh
		return 1
	case c.isIndirect && pl.missingPrerequisite(d, SidecarID(namespace, "")) != nil:
		return 1
	}
	return 0
}

// checkOneEnvironment refuses a namespace for which the target declares the same release in several environments.
func (pl *placer) checkOneEnvironment(c *Change, candidates []*candidate) *Refusal {
	if pl.isEverywhere || pl.selected != nil && pl.selected.environment != "" {
		return nil
	}
	declaring := filter(candidates, func(c *candidate) bool { return len(c.releases) > 0 })
	for i, a := range declaring {
		for _, b := range declaring[:i] {
			hasAlternative := func(t *tenant) bool { return slices.ContainsFunc(b.releases, t.isAlternativeOf) }
			if a.near.deployer.root.dir != b.near.deployer.root.dir && slices.ContainsFunc(a.releases, hasAlternative) {
				return c.refuse("The releases of several environments are in %s: both %s and %s deploy namespace %s. "+
					"Specify the directory of one, or select it as input.",
					pl.label(), pl.describe(b.near.deployer), pl.describe(a.near.deployer), c.namespace())
			}
		}
	}
	return nil
}

func (t *tenant) isAlternativeOf(other *tenant) bool {
	isInOther := func(id source.ID) bool { return slices.Contains(other.workloads, id) }
	isSameRelease := t.unrendered != "" && t.unrendered == other.unrendered || slices.ContainsFunc(t.workloads, isInOther)
	return isSameRelease || t.ClusterDir != other.ClusterDir || !t.mayShareCluster(other.deployer)
}

// mainRoot returns the preferred deployer for a namespace's workloads and releases, or nil.
func (pl *placer) mainRoot(namespace string) *deployer {
	if ranked := pl.rankRoots(namespace); len(ranked) > 0 {
		return ranked[0].near.deployer
	}
	return nil
}
