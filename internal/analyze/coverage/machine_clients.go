package coverage

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

type editedClient struct{ before, after *dataplane.Pod }

func (c *Comparison) clientsWithNewIdentity() (clients []editedClient) {
	for before, after := range c.workloadProxies {
		if before.Identity() != after.Identity() {
			clients = append(clients, editedClient{before, after})
		}
	}
	return clients
}

// checkMachineClients reports a policy of a virtual machine that treats a client's new identity more strictly than the earlier one.
func (c *Comparison) checkMachineClients(vm *dataplane.VirtualMachine, clients []editedClient) {
	for _, client := range clients {
		before, after := connectionOf(client.before), connectionOf(client.after)
		policies := dataplane.MachineAuthorization(client.after.Proxy().View, vm)
		for _, policy := range policies {
			isStricter := func(rule *security.Rule) bool {
				was, is := matchesClient(policy, rule, before), matchesClient(policy, rule, after)
				if isAllow(policy) {
					return was && !is && !allowsInstead(policies, rule, after)
				}
				return is && !was
			}
			if slices.ContainsFunc(policy.Spec.GetRules(), isStricter) {
				c.gaps.Add(effect.Bind(effect.Unknown("virtual-machine-client", policy.Ref(),
					effect.Problem("%s gets the identity %s, which this policy might deny at virtual machine %s.",
						workloadName(client.after), client.after.Identity(), effect.Wording(vm.Namespace+"/"+vm.Name)).
						Explain("The configuration of a virtual machine's sidecar is not predicted.").
						Next("Allow the new identity in the policy, or keep the service account."))))
			}
		}
	}
}

func connectionOf(client *dataplane.Pod) wds.Connection {
	return wds.Connection{Identity: client.Identity(), Source: client.Address}
}

// matchesClient treats the trust domain cluster.local in a rule as the mesh's own, as istiod does.
func matchesClient(policy *authorizationPolicy, rule *security.Rule, client wds.Connection) bool {
	if strings.Contains(rule.String(), "cluster.local/ns/") {
		_, account, _ := strings.Cut(client.Identity, "/ns/")
		client.Identity = "spiffe://cluster.local/ns/" + account
	}
	return wds.MatchesClient(rule, policy.Namespace, client)
}

// allowsInstead reports whether an ALLOW rule gives a client at least the operations of a rule that no longer matches it.
func allowsInstead(policies []*authorizationPolicy, lost *security.Rule, client wds.Connection) bool {
	isSame := func(a, b *security.Rule_To) bool { return proto.Equal(a, b) }
	for _, policy := range policies {
		for _, rule := range policy.Spec.GetRules() {
			hasOperations := len(rule.GetTo()) == 0 || slices.EqualFunc(rule.GetTo(), lost.GetTo(), isSame)
			if isAllow(policy) && hasOperations && len(rule.GetWhen()) <= len(lost.GetWhen()) && matchesClient(policy, rule, client) {
				return true
			}
		}
	}
	return false
}
