package coverage

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkRulesForMachines reports an edited AuthorizationPolicy whose rules name the identity or port of a virtual machine.
// No simulated request comes from a machine, or is authorized by one.
func (c *Comparison) checkRulesForMachines() {
	var machines []*dataplane.VirtualMachine // a new machine had no requests to lose
	for name, cluster := range c.Head.Mesh.Snapshot.Clusters() {
		earlier := map[snapshot.Key]bool{}
		for _, vm := range machinesOf(c.Base.Mesh.Snapshot.In(name)) {
			earlier[vm.Key()] = mesh.HasSidecar(vm) && !vm.Placeholder()
		}
		isNew := func(vm *dataplane.VirtualMachine) bool { return !earlier[vm.Key()] }
		machines = append(machines, slices.DeleteFunc(machinesOf(cluster), isNew)...)
	}
	for i := range c.edits {
		if ref := c.edits[i].Ref(); ref.Kind == "AuthorizationPolicy" && len(machines) > 0 {
			c.checkMachineSources(keyOf(ref), machines)
			c.checkMachinePorts(keyOf(ref), machines)
		}
	}
}

// checkMachineSources reports a policy that starts to deny a machine that it names as a client.
// The clients that an ALLOW policy names are simulated instead.
func (c *Comparison) checkMachineSources(key snapshot.Key, machines []*dataplane.VirtualMachine) {
	hasPods := map[string]bool{}
	for _, pod := range c.Head.Pods() {
		hasPods[pod.Namespace] = hasPods[pod.Namespace] || !pod.Placeholder()
	}
	for was, server := range c.workloadProxies {
		view := server.Proxy().View
		policy := policyAt(server, key)
		denials := addedDenials(policyAt(was, key), policy)
		if len(denials) == 0 {
			continue
		}
		for _, vm := range machines {
			client, neighbor := machineConnections(view, vm, hasPods[vm.Namespace])
			names := func(rule *security.Rule) bool {
				return matchesClient(policy, rule, client) && !matchesClient(policy, rule, neighbor)
			}
			if slices.ContainsFunc(denials, names) {
				c.gaps.Add(effect.Unknown("virtual-machine-source", policy.Ref(),
					effect.Problem("the edit might deny the requests of virtual machine %s to %s.",
						effect.Wording(vm.Namespace+"/"+vm.Name), effect.Wording(workloadName(server))).
						Explain("Requests from a virtual machine are not simulated.").
						Next("Allow the machine's identity, or check that it sends no such request.")))
				return
			}
		}
	}
}

// machineConnections returns a machine's connection, and that of an unrelated client. A rule that matches both does not name the machine.
func machineConnections(view *mesh.View, vm *dataplane.VirtualMachine, sharesNamespace bool) (own, neighbor wds.Connection) {
	const unrelated = "mesh-audit-unrelated"
	own.Source, _ = netip.ParseAddr(vm.Spec.GetAddress()) // a DNS name matches no range
	own.Identity = view.Identity(vm.Namespace, cmp.Or(vm.Spec.GetServiceAccount(), "default"))
	neighbor = wds.Connection{Identity: view.Identity(unrelated, unrelated), Source: own.Source}
	if sharesNamespace {
		neighbor.Identity = view.Identity(vm.Namespace, unrelated)
	}
	return own, neighbor
}

// policyAt returns nil unless a pod's proxy enforces a policy.
func policyAt(pod *dataplane.Pod, key snapshot.Key) *authorizationPolicy {
	view := pod.Proxy().View
	if key.Namespace != pod.Namespace && key.Namespace != view.RootNamespace {
		return nil
	}
	p := enforcedPolicy(view, key)
	if p == nil || !scope.AttachesForService(p.Spec, p.Namespace, pod.Proxy(), nil) {
		return nil
	}
	return p
}

// addedDenials returns the DENY rules that match more than the earlier version of a policy did. Either version can be nil.
func addedDenials(before, after *authorizationPolicy) []*security.Rule {
	if after == nil || !isDeny(after) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(after.Spec.GetRules()), func(rule *security.Rule) bool {
		return before != nil && isDeny(before) && includesRules(before.Spec.GetRules(), []*security.Rule{rule})
	})
}

// checkMachinePorts reports a mesh-wide policy that starts to deny a machine's service port. checkVirtualMachines covers other policies.
func (c *Comparison) checkMachinePorts(key snapshot.Key, machines []*dataplane.VirtualMachine) {
	var before *authorizationPolicy
	for _, view := range c.Base.Mesh.Views {
		before = cmp.Or(before, enforcedPolicy(view, key))
	}
	for _, view := range c.Head.Mesh.Views {
		policy := enforcedPolicy(view, key)
		if policy == nil || key.Namespace != view.RootNamespace || len(selectorOf(policy))+len(scope.TargetRefs(policy.Spec)) > 0 {
			continue
		}
		for _, rule := range addedDenials(before, policy) {
			if vm, port := machineAtDeniedPort(view, rule, machines); vm != nil && c.matchesSomePod(policy, rule) {
				c.gaps.Add(effect.Unknown(machinePolicyCode, policy.Ref(),
					effect.Problem("the policy denies requests to port %d, which virtual machine %s serves.",
						port, effect.Wording(vm.Namespace+"/"+vm.Name)).
						Explain("The configuration of a virtual machine's sidecar is not predicted.").
						Next("Test requests to that machine.")))
				return
			}
		}
	}
}

// machineAtDeniedPort returns one of some machines that is the endpoint of a service on a port that a rule lists, or nil.
func machineAtDeniedPort(
	view *mesh.View, rule *security.Rule, machines []*dataplane.VirtualMachine,
) (_ *dataplane.VirtualMachine, port int) {
	var ports []string
	for _, to := range rule.GetTo() {
		ports = append(ports, to.GetOperation().GetPorts()...)
	}
	for _, condition := range rule.GetWhen() {
		if condition.GetKey() == "destination.port" {
			ports = append(ports, condition.GetValues()...)
		}
	}
	if len(ports) == 0 {
		return nil, 0
	}
	byAddress := map[string]*dataplane.VirtualMachine{}
	for _, vm := range machines {
		byAddress[vm.Spec.GetAddress()] = vm
	}
	for _, svc := range view.Services {
		for _, endpoint := range view.Endpoints.Of(svc.Host, svc.Namespace) {
			if vm := byAddress[endpoint.Address]; vm != nil && slices.Contains(ports, strconv.Itoa(endpoint.Port)) {
				return vm, endpoint.Port
			}
		}
	}
	return nil, 0
}

func (c *Comparison) matchesSomePod(policy *authorizationPolicy, rule *security.Rule) bool {
	for _, client := range c.workloadProxies {
		if matchesClient(policy, rule, connectionOf(client)) {
			return true
		}
	}
	return false
}
