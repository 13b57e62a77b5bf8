package coverage

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/proxyless"
)

const machinePolicyCode result.GapCode = "virtual-machine-policy"

type appliedPolicy struct {
	ref  result.Ref
	spec proto.Message
}

// checkVirtualMachines reports each security policy that starts, stops or changes at a virtual machine's sidecar.
// A new machine had no requests to lose.
func (c *Comparison) checkVirtualMachines() {
	reported := sets.New[snapshot.Key]()
	for name, cluster := range c.Head.Mesh.Snapshot.Clusters() {
		earlier := c.Base.Mesh.Snapshot.In(name)
		for i := range cluster.WorkloadEntries {
			vm := &cluster.WorkloadEntries[i]
			old := snapshot.Find(earlier.WorkloadEntries, vm.Key())
			if old == nil || !mesh.HasSidecar(vm) {
				continue
			}
			for _, policy := range differingPolicies(machinePolicies(c.Base.Mesh, old), machinePolicies(c.Head.Mesh, vm)) {
				if !reported.Has(keyOf(policy)) {
					reported.Insert(keyOf(policy))
					c.gaps.Block(machinePolicyCode, policy,
						effect.Problem("the change affects this policy at virtual machine %s.", effect.Wording(vm.Namespace+"/"+vm.Name)).
							Explain("The configuration of a virtual machine's sidecar is not predicted.").
							Next("Test requests to that machine."))
				}
			}
		}
	}
}

// machinePolicies omits the root namespace, whose edits the pods show. One machine would otherwise block every mesh-wide edit.
func machinePolicies(m *mesh.Mesh, vm *dataplane.VirtualMachine) map[snapshot.Key]appliedPolicy {
	policies := map[snapshot.Key]appliedPolicy{}
	if !mesh.HasSidecar(vm) {
		return policies
	}
	for _, view := range m.Views {
		add := func(meta *snapshot.Meta, spec proto.Message) {
			if meta.Namespace == vm.Namespace {
				policies[meta.Key()] = appliedPolicy{meta.Ref(), spec}
			}
		}
		for _, p := range dataplane.MachineAuthorization(view, vm) {
			add(&p.Meta, p.Spec)
		}
		for _, p := range view.Policies.RequestAuthentications {
			if len(scope.TargetRefs(p.Spec)) == 0 && dataplane.SelectsMachine(view, &p.Meta, p.Spec.GetSelector(), vm) {
				add(&p.Meta, p.Spec)
			}
		}
		for _, p := range view.Policies.PeerAuthentications {
			if dataplane.SelectsMachine(view, &p.Meta, p.Spec.GetSelector(), vm) {
				add(&p.Meta, p.Spec)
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

// checkProxylessClients names the limitation beside the first edit that can break a proxyless client but not a sidecar.
// Such a client has no automatic mTLS and no passthrough (Istio pilot/pkg/networking/grpcgen).
func (c *Comparison) checkProxylessClients() {
	if !slices.ContainsFunc(c.Head.Mesh.Gaps, func(g result.Gap) bool { return g.Code == proxyless.GapCode }) {
		return
	}
	for i := range c.edits {
		ref := c.edits[i].Ref()
		if slices.Contains([]string{"PeerAuthentication", "DestinationRule", "Sidecar"}, ref.Kind) {
			c.gaps.Add(result.Gap{Kind: result.Assumed, Counted: true, Object: ref,
				Text: "proxyless gRPC clients are checked as if they had a sidecar. They use mTLS only with an ISTIO_MUTUAL " +
					"DestinationRule, and cannot reach a host that a Sidecar hides, so check their requests yourself"})
			return
		}
	}
}
