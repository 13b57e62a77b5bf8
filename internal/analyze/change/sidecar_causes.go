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

// outboundParts returns the xDS resources with which the client sent a lost request, if one of several edited Sidecars changes them.
func (e *evidence) outboundParts(v *verdict) []configPart {
	isLost := v.category == broken || v.category == passthrough
	if e == nil || len(e.sidecars) < 2 || !isLost || v.Client.Kind != reach.Workload || v.Before.Worst.Outcome.Failed() {
		return nil
	}
	for step := range v.Before.Worst.Proxies() {
		if step.Flow.At == v.Client.Pods[reach.Base] && slices.ContainsFunc(e.configuration(step), e.isSidecar) {
			return partsUsedBy(step)
		}
	}
	return nil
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
func (a *Analysis) addOtherSidecars() {
	indexed := a.lazyEvidence()
	remaining := maxSidecarLookups
	for _, f := range a.findings {
		if remaining <= 0 {
			return
		}
		if f.outbound == nil || f.Together || !slices.ContainsFunc(f.Causes, indexed().isSidecar) {
			continue
		}
		causes := map[string]bool{}
		for id := range f.clients.All {
			remaining--
			if pod := f.counter.clients[id].Pods[reach.Head]; pod != nil {
				addAll(causes, indexed().inputsChanging(pod, f.outbound))
			}
		}
		maps.DeleteFunc(causes, func(id string, _ bool) bool { return !indexed().isSidecar(id) })
		addAll(causes, f.Causes)
		f.Causes = slices.Sorted(maps.Keys(causes))
	}
}
