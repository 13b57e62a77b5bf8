package change

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
)

// maxSidecarLookups limits the clients that addOtherSidecars examines, summed over all findings.
// Without it, the lists of causes would grow with the product of hosts and Sidecars.
const maxSidecarLookups = 20_000

// outboundUse has the xDS resources with which the traced client sent a request, and the edited Sidecars that change them.
type outboundUse struct {
	parts    []configPart
	sidecars []string // input IDs
}

// outboundOf returns the zero value unless the request is lost, and one of several edited Sidecars changes the client's part of it.
func (e *evidence) outboundOf(v *verdict) outboundUse {
	isLost := v.category == broken || v.category == passthrough
	if e == nil || len(e.sidecars) < 2 || !isLost || v.Client.Kind != reach.Workload || v.Before.Worst.Outcome.Failed() {
		return outboundUse{}
	}
	for step := range v.Before.Worst.Proxies() {
		if step.Flow.At != v.Client.Pods[reach.Base] {
			continue
		}
		sidecars := slices.DeleteFunc(e.configuration(step), func(id string) bool { return !e.isSidecar(id) })
		if len(sidecars) > 0 {
			return outboundUse{partsUsedBy(step), sidecars}
		}
	}
	return outboundUse{}
}

// sidecarsOfScaledClient returns the edited Sidecars that can omit the host of a client that the change scales from zero.
// The diff lists its proxies as added, so it has no changes of their configuration.
func (e *evidence) sidecarsOfScaledClient(v *verdict) []string {
	before, after := v.Client.Pods[reach.Base], v.Client.Pods[reach.Head]
	isScaledUp := v.Client.Kind == reach.Workload && before.Idle && !after.Idle
	isOmitted := v.After.Worst.Outcome.Reason == dataplane.RegistryOnly || v.category == passthrough
	if !isScaledUp || !isOmitted {
		return nil
	}
	own, root := kindIn{"Sidecar", after.Namespace}, kindIn{"Sidecar", after.Proxy().View.RootNamespace}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.byKind[own], e.byKind[root]))))
}

func (e *evidence) isSidecar(id string) bool { return e.sidecars[id] }

// addOtherSidecars completes the causes of the findings that a client's Sidecar causes.
// One traced client represents all clients with the same outcome, but the others can have their own Sidecars.
// Its Sidecar is no cause if traffic data has removed it from the finding.
func (a *Analysis) addOtherSidecars() {
	indexed := a.lazyEvidence()
	remaining := maxSidecarLookups
	for _, f := range a.findings {
		if remaining <= 0 {
			return
		}
		if f.outbound.parts == nil || f.Together || !slices.ContainsFunc(f.Causes, indexed().isSidecar) {
			continue
		}
		causes := map[string]bool{}
		for id := range f.clients.All {
			remaining--
			if pod := f.counter.clients[id].Pods[reach.Head]; pod != nil {
				addAll(causes, indexed().inputsChanging(pod, f.outbound.parts))
			}
		}
		maps.DeleteFunc(causes, func(id string, _ bool) bool { return !indexed().isSidecar(id) })
		foundOwnSidecars := len(causes) > 0
		for _, id := range f.Causes {
			if !foundOwnSidecars || !slices.Contains(f.outbound.sidecars, id) {
				causes[id] = true
			}
		}
		f.Causes = slices.Sorted(maps.Keys(causes))
	}
}
