package dataplane

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/predict/wds"
)

// WorkloadEntryAt returns the WorkloadEntry that ztunnel knows at an address. It returns nil without ambient mode.
func (n *Network) WorkloadEntryAt(address netip.Addr) *snapshot.Meta {
	view := n.ztunnelView()
	if view.Ambient == nil || len(view.Ambient.WorkloadEntries) == 0 {
		return nil
	}
	if w := n.ztunnelState(view).WorkloadAt(address); w != nil && w.Source != nil && w.Source.Kind == "WorkloadEntry" {
		return w.Source
	}
	return nil
}

// plaintextAtVM returns what happens to a connection without mutual TLS at a virtual machine with a sidecar, or "".
// ztunnel and waypoints send such connections unless the WorkloadEntry declares HBONE. The sidecar's configuration is not predicted.
func (n *Network) plaintextAtVM(f *Flow) Reason {
	vm := n.WorkloadEntryAt(f.Destination.Addr())
	if vm == nil || f.Tunnel != nil {
		return ""
	}
	z := n.ztunnelState(n.ztunnelView())
	entry := snapshot.Find(z.view.Home.Snapshot.WorkloadEntries, vm.Key())
	authorizes := func(p *wds.Authorization) bool { return p.Source != nil && p.Source.Kind == "AuthorizationPolicy" }
	switch {
	case entry == nil || !mesh.HasSidecar(entry):
		return ""
	case z.view.MTLSMode(vm.Namespace, mesh.LabelsOf(vm.Labels), int(f.Destination.Port())) == mesh.MTLSStrict:
		return PlaintextToStrictVM
	case slices.ContainsFunc(z.PoliciesFor(z.WorkloadAt(f.Destination.Addr())), authorizes):
		return PlaintextToGuardedVM
	}
	return ""
}
