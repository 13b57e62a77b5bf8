package dataplane

import (
	"net/netip"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"
	istiotype "istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// VirtualMachine is a WorkloadEntry for which mesh.HasSidecar is true.
type VirtualMachine = snapshot.Config[*networking.WorkloadEntry]

// SelectsMachine reports whether a security policy's namespace and selector include a virtual machine.
func SelectsMachine(view *mesh.View, policy *snapshot.Meta, selector *istiotype.WorkloadSelector, vm *VirtualMachine) bool {
	isInScope := policy.Namespace == vm.Namespace || policy.Namespace == view.RootNamespace
	return isInScope && mesh.LabelsOf(mesh.EntryLabels(vm)).Include(selector.GetMatchLabels())
}

// MachineAuthorization returns the AuthorizationPolicies that can deny requests at a virtual machine's sidecar.
func MachineAuthorization(view *mesh.View, vm *VirtualMachine) (policies []*snapshot.Config[*security.AuthorizationPolicy]) {
	for _, p := range view.Policies.AuthorizationPolicies {
		isEnforced := !p.IsDryRun() && p.Spec.GetAction() != security.AuthorizationPolicy_AUDIT
		if isEnforced && len(scope.TargetRefs(p.Spec)) == 0 && SelectsMachine(view, &p.Meta, p.Spec.GetSelector(), vm) {
			policies = append(policies, p)
		}
	}
	return policies
}

// MachineAt returns the virtual machine that has an IP address, or nil.
func (n *Network) MachineAt(address netip.Addr) *VirtualMachine {
	x := n.services()
	if x.machines == nil {
		x.machines = map[netip.Addr]*VirtualMachine{}
		entries := n.ztunnelView().Home.Snapshot.WorkloadEntries
		for i := range entries {
			own, err := netip.ParseAddr(entries[i].Spec.GetAddress())
			if err == nil && mesh.HasSidecar(&entries[i]) {
				x.machines[own] = &entries[i]
			}
		}
	}
	return x.machines[address]
}

// plaintextAtVM returns what happens to a connection without mutual TLS at a virtual machine with a sidecar, or "".
// ztunnel and waypoints send such connections unless the WorkloadEntry declares HBONE.
func (n *Network) plaintextAtVM(f *Flow) Reason {
	vm := n.MachineAt(f.Destination.Addr())
	if vm == nil || f.Tunnel != nil {
		return ""
	}
	view := n.ztunnelView()
	isStrict := view.MTLSMode(vm.Namespace, mesh.LabelsOf(mesh.EntryLabels(vm)), int(f.Destination.Port())) == mesh.MTLSStrict
	isDeclaredExternal := view.Ambient == nil && f.Origin != nil && expectationsOf(f.From.view, f.Origin.Outcome.Cluster).external
	switch {
	case isStrict && !isDeclaredExternal:
		return PlaintextToStrictVM
	case view.Ambient != nil && len(MachineAuthorization(view, vm)) > 0:
		return PlaintextToGuardedVM
	}
	return ""
}

// UnevaluatedPolicy is an AuthorizationPolicy that a virtual machine's sidecar enforces.
type UnevaluatedPolicy struct{ Policy, Machine result.Ref }

// Question states what the outcome depends on.
func (u *UnevaluatedPolicy) Question() string {
	return "whether AuthorizationPolicy " + u.Policy.Namespace + "/" + u.Policy.Name + " allows the request at virtual machine " +
		u.Machine.Namespace + "/" + u.Machine.Name + ", whose policies are not evaluated"
}

// UnevaluatedPolicy returns a policy that can still deny a successful request, or nil. The path's outcome ignores such a policy,
// so that a comparison still finds the failures on the way to the machine.
func (n *Network) UnevaluatedPolicy(p *Path) *UnevaluatedPolicy {
	last := p.Last()
	if !p.Outcome.Succeeded() || last.Envoy != nil || last.Flow == nil || last.Flow.At != nil {
		return nil
	}
	addresses := []string{last.Flow.Destination.Addr().String()}
	if endpoint := last.Flow.Endpoint; endpoint != nil { // it can have a DNS name
		addresses = append(addresses, endpoint.Message.GetEndpoint().GetAddress().GetSocketAddress().GetAddress())
	}
	for _, view := range n.Mesh.Views {
		for i := range view.Home.Snapshot.WorkloadEntries {
			vm := &view.Home.Snapshot.WorkloadEntries[i]
			if address := vm.Spec.GetAddress(); address == "" || !slices.Contains(addresses, address) || !mesh.HasSidecar(vm) {
				continue
			}
			if policies := MachineAuthorization(view, vm); len(policies) > 0 {
				return &UnevaluatedPolicy{Policy: policies[0].Ref(), Machine: vm.Ref()}
			}
		}
	}
	return nil
}
