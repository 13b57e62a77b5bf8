package delivery

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// checkAccepted refuses a new object that the controller would reject, or would apply to another cluster.
func (pl *placer) checkAccepted(p *placement) *Refusal {
	if !pl.IsDir && p.deployer.evidence().isPlain() { // the user applies the file
		return nil
	}
	return cmp.Or(pl.checkCluster(p), pl.checkProject(p), pl.checkBootstrap(p))
}

// checkCluster refuses a deployer of a management cluster.
func (pl *placer) checkCluster(p *placement) *Refusal {
	d := p.deployer.evidence()
	isDeclared := func(t *tenant) bool { return t.deployer == d || t.descendsFrom(d) }
	known := tenants(filter(d.view.tenants[p.namespace()], func(t *tenant) bool { return isDeclared(t) || !d.isAssumed() && !t.isAssumed() }))
	known = known.preferring(isConfirmed).preferring(isDeclared)
	elsewhere := filter(known, func(t *tenant) bool { return !d.mayShareCluster(t.deployer) })
	if len(elsewhere) == 0 || len(elsewhere) < len(known) {
		return nil
	}
	remedy := separateNamespace(p.Change)
	for _, other := range elsewhere[0].peers() {
		hasManifests := other.root.layout == render.PlainFiles || other.root.layout == render.Kustomization
		if hasManifests && !pl.hasRootInTarget(other) && other.defines(namespaceID(p.namespace())) {
			remedy = "Specify a directory that contains " + pl.labelOf(other.root.dir) + ", which deploys the Namespace."
		}
	}
	return p.refuse("The resources of %s go to %s, but %s deploys the workloads to %s. %s",
		pl.describe(d), d.clusterName(), pl.describe(elsewhere[0].deployer), elsewhere[0].clusterName(), remedy)
}

func (d *deployer) clusterName() string {
	if d.Destination == "" {
		return "the management cluster"
	}
	return "cluster " + d.Destination
}

// checkSelector refuses pod labels that the API server would reject. A snapshot of an earlier format does not show selectors.
func checkSelector(c *Change, o *object) *Refusal {
	if !isWorkload(o.id) || c.Delete {
		return nil
	}
	podLabels := func(workload map[string]any) map[string]any {
		return fieldsAt(fieldsAt(fieldsAt(workload["spec"], "template"), "metadata"), "labels")
	}
	before := o.value()
	after := podLabels(c.edited(before))
	for _, key := range slices.Sorted(maps.Keys(fieldsAt(fieldsAt(before["spec"], "selector"), "matchLabels"))) {
		if !reflect.DeepEqual(podLabels(before)[key], after[key]) {
			return c.refuse("Its selector has the label %s, which must change. A selector is immutable, "+
				"so replace the workload with one whose selector lacks that label.", key)
		}
	}
	return nil
}
