package coverage

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const machinePolicyCode result.GapCode = "virtual-machine-policy"

type appliedPolicy struct {
	ref  result.Ref
	spec proto.Message
}

// checkVirtualMachines reports each policy that starts, stops or changes at a virtual machine's sidecar.
// A new machine had no requests to lose.
func (c *Comparison) checkVirtualMachines() {
	renamed := sync.OnceValue(c.clientsWithNewIdentity)
	for name, cluster := range c.Head.Mesh.Snapshot.Clusters() {
		earlier := map[snapshot.Key]*dataplane.VirtualMachine{}
		for _, vm := range machinesOf(c.Base.Mesh.Snapshot.In(name)) {
			earlier[vm.Key()] = vm
		}
		for _, vm := range machinesOf(cluster) {
			if old := earlier[vm.Key()]; old != nil && mesh.HasSidecar(vm) {
				c.checkVirtualMachine(old, vm)
				c.checkMachineClients(vm, renamed())
			}
		}
	}
}

func (c *Comparison) checkVirtualMachine(old, vm *dataplane.VirtualMachine) {
	for _, policy := range differingPolicies(machinePolicies(c.Base.Mesh, old), machinePolicies(c.Head.Mesh, vm)) {
		isReported := func(gap result.Gap) bool {
			return gap.Code == machinePolicyCode && keyOf(gap.Object) == keyOf(policy) && gap.Blocks != result.BlocksAccess
		}
		gap := effect.Unknown(machinePolicyCode, policy,
			effect.Problem("the rules that this resource sets for virtual machine %s change.", effect.Wording(vm.Namespace+"/"+vm.Name)).
				Explain("The configuration of a virtual machine's sidecar is not predicted.").
				Next("Test requests to that machine."))
		onlyRelaxes := policy.Kind == "PeerAuthentication" && isPermissive(c.Head.Mesh, vm)
		if onlyRelaxes {
			gap.Blocks = result.BlocksAccess
		}
		changesNothing := onlyRelaxes && isPermissive(c.Base.Mesh, old)
		if !changesNothing && !slices.ContainsFunc(c.gaps.List, isReported) {
			c.gaps.Add(gap)
		}
	}
}

// machinesOf returns a cluster's WorkloadEntries, and one entry for the machines that register with each WorkloadGroup.
func machinesOf(cluster *snapshot.Snapshot) (machines []*dataplane.VirtualMachine) {
	for i := range cluster.WorkloadEntries {
		machines = append(machines, &cluster.WorkloadEntries[i])
	}
	for i := range cluster.WorkloadGroups {
		group := &cluster.WorkloadGroups[i]
		member := &dataplane.VirtualMachine{Meta: group.Meta, Spec: &networking.WorkloadEntry{
			Labels: group.Spec.GetTemplate().GetLabels(), ServiceAccount: cmp.Or(group.Spec.GetTemplate().GetServiceAccount(), "default"),
		}}
		member.Labels = group.Spec.GetMetadata().GetLabels()
		machines = append(machines, member)
	}
	return machines
}

// isPermissive reports whether a machine accepts both plaintext and mutual TLS on every port.
func isPermissive(m *mesh.Mesh, vm *dataplane.VirtualMachine) bool {
	return !slices.ContainsFunc(m.Views, func(view *mesh.View) bool {
		modes := view.WorkloadMTLS(vm.Namespace, mesh.LabelsOf(mesh.EntryLabels(vm)))
		restricts := func(port mesh.PortMTLS) bool { return port.Mode != mesh.MTLSPermissive }
		return modes.Mode != mesh.MTLSPermissive || slices.ContainsFunc(modes.Ports, restricts)
	})
}

// machinePolicies omits the mesh-wide policies, whose edits the pods show. One machine would otherwise block every such edit.
func machinePolicies(m *mesh.Mesh, vm *dataplane.VirtualMachine) map[snapshot.Key]appliedPolicy {
	policies := map[snapshot.Key]appliedPolicy{}
	if !mesh.HasSidecar(vm) {
		return policies
	}
	for _, view := range m.Views {
		add := func(meta *snapshot.Meta, spec proto.Message, selector map[string]string) {
			if meta.Namespace == vm.Namespace || len(selector) > 0 {
				policies[meta.Key()] = appliedPolicy{meta.Ref(), spec}
			}
		}
		for _, p := range dataplane.MachineAuthorization(view, vm) {
			add(&p.Meta, p.Spec, selectorOf(p))
		}
		for _, p := range view.Policies.RequestAuthentications {
			if len(scope.TargetRefs(p.Spec)) == 0 && dataplane.SelectsMachine(view, &p.Meta, p.Spec.GetSelector(), vm) {
				add(&p.Meta, p.Spec, p.Spec.GetSelector().GetMatchLabels())
			}
		}
		for _, p := range view.Policies.PeerAuthentications { // istiod ignores those with a selector in the root namespace
			if dataplane.SelectsMachine(view, &p.Meta, p.Spec.GetSelector(), vm) {
				add(&p.Meta, p.Spec, nil)
			}
		}
		for _, s := range view.Sidecars {
			isForMachine := s.Namespace == vm.Namespace && mesh.LabelsOf(mesh.EntryLabels(vm)).Include(s.Spec.GetWorkloadSelector().GetLabels())
			if isForMachine && len(s.Spec.GetIngress()) > 0 {
				add(&s.Meta, &networking.Sidecar{Ingress: s.Spec.GetIngress()}, nil)
			}
		}
	}
	return policies
}

func differingPolicies(before, after map[snapshot.Key]appliedPolicy) (refs []result.Ref) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, key := range slices.SortedFunc(maps.Keys(all), snapshot.Key.Compare) {
		if !proto.Equal(before[key].spec, after[key].spec) {
			refs = append(refs, all[key].ref)
		}
	}
	return refs
}
