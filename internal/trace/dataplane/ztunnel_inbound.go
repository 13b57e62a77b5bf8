package dataplane

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// ztunnelInboundHop authorizes a connection to an ambient pod, with or without HBONE (ztunnel src/proxy/inbound.rs and
// inbound_passthrough.rs).
type ztunnelInboundHop struct{}

// Authorization is ztunnel's decision on an inbound connection.
type Authorization struct {
	wds.Decision
	Connection wds.Connection
	Policies   []*wds.Authorization // all that apply to the pod
}

// RequiresMTLS reports whether a PeerAuthentication, as opposed to an AuthorizationPolicy, denied the connection.
func (a *Authorization) RequiresMTLS() bool {
	return a != nil && a.Policy != nil && (a.Policy.Source == nil || a.Policy.Source.Kind == "PeerAuthentication")
}

func (ztunnelInboundHop) forward(n *Network, f *Flow) []branch {
	if outcome, failed := ztunnelProblem(f.At); failed {
		return []branch{{share: 1, step: &Step{Outcome: outcome}}}
	}
	if f.From != nil && f.From.Cluster != f.At.Cluster && !f.From.view.SharesGlobalServices() {
		return finishUnmodeled("ambient mode across clusters")
	}
	if ended := f.checkCrossing(); ended != nil {
		return ended
	}
	a := &Authorization{Policies: n.ZtunnelPolicies(f.At), Connection: wds.Connection{Source: f.Source.Addr(), Destination: f.Destination}}
	if f.Tunnel != nil {
		a.Connection.Identity = f.Tunnel.Identity
	}
	a.Decision = wds.Authorize(a.Policies, a.Connection)
	step := Step{Authorization: a}
	if a.Policy != nil && a.Policy.Source != nil {
		step.Object = a.Policy.Source.Ref()
	}
	denial := func(details string) Outcome {
		return Outcome{Outcome: calls.Outcome{Fate: Rejected, Details: details}, Reason: DeniedByPolicy, DeniedByZtunnel: true}
	}
	switch {
	case !f.Source.Addr().IsValid() && a.dependsOnAddress():
		step.Outcome = notModeled(calls.ClientAddress)
	case a.Allowed:
		return proceed(step, Container, f)
	case a.RequiresMTLS():
		step.Outcome = denial("ztunnel requires mutual TLS")
	default:
		step.Outcome = denial("denied by an AuthorizationPolicy in ztunnel")
	}
	return []branch{{share: 1, step: &step}}
}

func (ztunnelInboundHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	outcome, _ := ztunnelProblem(f.At)
	set := n.policySet(f.At)
	fp.addText(string(outcome.Reason))
	fp.add(set.digest)
	addValue(fp, f.Destination)
	if f.Tunnel != nil && f.Tunnel.Authority != "" { // see checkCrossing
		fp.addText(f.At.Identity())
	}
	fp.addConditions(set.conditions...)
	Container.inspect(n, f, fp)
}

// ClientAddresses returns examples at both ends of each source range that the policies test.
func (a *Authorization) ClientAddresses() (addresses []netip.Addr) {
	for _, policy := range a.Policies {
		for m := range policy.Entries {
			for _, prefix := range slices.Concat(m.SourceIPs, m.NotSourceIPs) {
				addresses = append(addresses, prefix.Masked().Addr(), LastAddress(prefix))
			}
		}
	}
	return addresses
}

// LastAddress returns the highest address in a range.
func LastAddress(prefix netip.Prefix) netip.Addr {
	octets := prefix.Addr().AsSlice()
	for bit := prefix.Bits(); bit < 8*len(octets); bit++ {
		octets[bit/8] |= 0x80 >> (bit % 8)
	}
	address, _ := netip.AddrFromSlice(octets)
	return address
}

func (a *Authorization) dependsOnAddress() bool {
	return slices.ContainsFunc(a.ClientAddresses(), func(address netip.Addr) bool {
		c := a.Connection
		c.Source = address
		return wds.Authorize(a.Policies, c).Allowed != a.Allowed
	})
}

// policySet is shared by the ambient pods that have the same policies.
type policySet struct {
	policies   []*wds.Authorization
	digest     uint64
	conditions []*Condition
}

var noPolicies = &policySet{}

// ZtunnelPolicies returns the policies that ztunnel enforces for a pod. It returns nil unless the pod is in ambient mode.
func (n *Network) ZtunnelPolicies(pod *Pod) []*wds.Authorization { return n.policySet(pod).policies }

func (n *Network) policySet(pod *Pod) *policySet {
	if pod.policies != nil || !pod.Ambient || pod.view.Ambient == nil {
		return cmp.Or(pod.policies, noPolicies)
	}
	z := n.ztunnelState(pod.view)
	workload := z.WorkloadOf(pod.Pod)
	if workload == nil {
		return noPolicies
	}
	key := objectName{pod.Namespace, strings.Join(workload.AuthorizationPolicies, " ")}
	if z.policies[key] == nil {
		set := &policySet{}
		for _, policy := range z.PoliciesFor(workload) {
			if !policy.DryRun {
				set.add(pod.view, policy)
			}
		}
		z.policies[key] = set
	}
	pod.policies = z.policies[key]
	return pod.policies
}

func (s *policySet) add(view *mesh.View, policy *wds.Authorization) {
	s.policies, s.digest = append(s.policies, policy), s.digest+maphash.Bytes(seed, policy.Marshal())
	if policy.MatchesEmpty && len(policy.HTTPFields) > 0 { // ztunnel's version decides this, so the message does not show it
		s.digest += maphash.String(seed, policy.ResourceName())
	}
	for m := range policy.Entries {
		for _, name := range slices.Concat(m.Principals, m.NotPrincipals) {
			s.addCondition(&wds.Match{Principals: []wds.StringMatch{name}}, examplePrincipal(view, name)).Exact = name.Type == wds.Exact
		}
		for _, name := range slices.Concat(m.Namespaces, m.NotNamespaces) {
			s.addCondition(&wds.Match{Namespaces: []wds.StringMatch{name}}, view.Identity(cmp.Or(name.Value, calls.Anything), calls.Anything))
		}
		for _, account := range slices.Concat(m.ServiceAccounts, m.NotServiceAccounts) {
			s.addCondition(&wds.Match{ServiceAccounts: []wds.ServiceAccountMatch{account}}, view.Identity(account.Namespace, account.ServiceAccount))
		}
		for _, prefix := range slices.Concat(m.SourceIPs, m.NotSourceIPs) {
			s.addCondition(&wds.Match{SourceIPs: []netip.Prefix{prefix}})
		}
	}
}

func (s *policySet) addCondition(test *wds.Match, principals ...string) *Condition {
	condition := &Condition{
		Key: fmt.Sprint("ztunnel ", test.Principals, test.Namespaces, test.ServiceAccounts, test.SourceIPs), Principals: principals,
		Matches: func(client *Pod) bool {
			return test.Matches(wds.Connection{Identity: client.Identity(), Source: client.Address})
		},
	}
	s.conditions = append(s.conditions, condition)
	return condition
}

// examplePrincipal returns a SPIFFE ID that a principal pattern matches.
func examplePrincipal(view *mesh.View, m wds.StringMatch) string {
	switch {
	case m.Type == wds.Suffix:
		return "spiffe://" + view.Config.GetTrustDomain() + m.Value
	case m.Type == wds.Prefix && strings.Contains(m.Value, "/sa/"):
		return "spiffe://" + m.Value + calls.Anything
	case m.Type == wds.Prefix:
		return "spiffe://" + strings.TrimSuffix(m.Value, "/") + "/sa/" + calls.Anything
	}
	return "spiffe://" + m.Value
}
