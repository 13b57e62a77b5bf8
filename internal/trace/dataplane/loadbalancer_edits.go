package dataplane

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Balancers records which effects of each load balancer a comparison traces. An obstacle that exists in both revisions
// is probably removed outside the input, and would hide every change behind it.
type Balancers map[servicePort]balancerEdit

type balancerEdit struct {
	ignored       bool
	product       string // applies if the change removes the provider's last annotation
	tracesAddress bool
	wasPublic     bool
}

func (e balancerEdit) apply(b *Balancer) *Balancer {
	if b == nil || e.ignored {
		return nil
	}
	b.HidesClient = b.HidesClient && b.forwardsAddress() || e.tracesAddress && b.Source != edge.FromClient
	b.closed = e.wasPublic && b.Scheme == edge.Internal
	if b.Product = cmp.Or(b.Product, e.product); b.Product == "" && !b.HidesClient && !b.closed {
		return nil
	}
	return b
}

// CompareBalancers prepares two revisions for tracing. Its gaps are the effects that the traces omit.
func CompareBalancers(base, head *Network) (Balancers, []result.Gap) {
	var gaps effect.Gaps
	edits, before, mismatched := Balancers{}, map[servicePort]*Balancer{}, map[servicePort]bool{}
	for gateway, point := range base.GatewayEntryPoints {
		key := point.key(gateway)
		before[key], mismatched[key] = base.findBalancer(gateway, point), base.BalancerMismatch(gateway, point) != ""
	}
	for gateway, point := range head.GatewayEntryPoints {
		key, now := point.key(gateway), head.findBalancer(gateway, point)
		switch mismatch := head.BalancerMismatch(gateway, point); {
		case base.Mesh.Snapshot.In(key.cluster).EdgeAnnotationsUnread, head.Mesh.Snapshot.In(key.cluster).EdgeAnnotationsUnread:
			edits[key] = balancerEdit{ignored: true}
		case before[key] != nil && now != nil:
			edit := head.compareBalancer(before[key], now, gateway, head.sendsProxyHeader(now, gateway, point), &gaps)
			if edit.ignored = mismatched[key] && mismatch != ""; edit.ignored {
				gaps.Add(result.Gap{Kind: result.Assumed, Object: now.Object,
					Text: "requests are assumed to reach the gateway, although both before and after the change " + mismatch})
			}
			edits[key] = edit
		}
	}
	base.OverrideBalancers(edits)
	head.OverrideBalancers(edits)
	return edits, gaps.List
}

func (n *Network) compareBalancer(old, now *Balancer, gateway *Pod, proxyHeader bool, gaps *effect.Gaps) balancerEdit {
	dropsHeader := old.forwardsAddress() && !now.forwardsAddress()
	edit := balancerEdit{tracesAddress: old.Source == edge.FromClient || dropsHeader, wasPublic: old.Scheme == edge.InternetFacing}
	if old.ProxyProtocol {
		edit.product = old.Product
	}
	if edit.wasPublic && old.Product != "" && now.Scheme == edge.InternalByDefault {
		gaps.Block("balancer-default-scheme", now.Object,
			effect.Problem("the load balancer was internet-facing, but its controller creates an internal one by default.").
				Next("Set the scheme annotation."))
	}
	if old.Source != now.Source || dropsHeader && now.Source != edge.FromClient {
		// A private range can contain the nodes and the load balancer, or only clients.
		policy := gateway.AddressPolicy(netip.Addr.IsPrivate, proxyHeader)
		for _, pod := range n.firstReplicas() {
			if policy == "" && !proxyHeader && !pod.IsGateway() { // the gateway adds its peer to X-Forwarded-For
				policy = pod.policyWithRange(netip.Addr.IsPrivate, "remote.ip")
			}
		}
		if policy != "" {
			edit.tracesAddress = false
			gaps.Add(UnknownSource(now.Object, now.Source, policy))
		}
	}
	return edit
}

// UnknownSource is the gap for a change of the source address that a policy might not allow.
func UnknownSource(edited result.Ref, source edge.Source, policy string) result.Gap {
	return effect.Unknown("source-address", edited,
		effect.Problem("External connections now arrive from %s, which AuthorizationPolicy %s might deny.",
			effect.Wording(source), policy).
			Next("Check the policy's IP ranges."))
}

// AddressPolicy names an AuthorizationPolicy of the pod that has a source range whose address matches, or returns "".
// It omits remoteIpBlocks if a PROXY header or a trusted proxy reports the client's address.
func (p *Pod) AddressPolicy(matches func(netip.Addr) bool, proxyHeader bool) string {
	if proxyHeader || p.IsGateway() && (trustedProxies(p) > 0 || p.proxy.Config.GetGatewayTopology().GetProxyProtocol() != nil) {
		return p.policyWithRange(matches, "source.ip")
	}
	return p.policyWithRange(matches, "source.ip", "remote.ip")
}

func (p *Pod) policyWithRange(matches func(netip.Addr) bool, keys ...string) string {
	if p.proxy == nil {
		return ""
	}
	for _, policy := range p.proxy.View.Policies.AuthorizationPolicies {
		if policy.Namespace != p.Namespace && policy.Namespace != p.proxy.View.RootNamespace ||
			!scope.Attaches(policy.Spec, policy.Namespace, p.proxy) {
			continue
		}
		if slices.ContainsFunc(AddressRanges(policy.Spec, keys...), func(text string) bool {
			address, err := netip.ParseAddr(strings.Split(text, "/")[0])
			return err == nil && matches(address)
		}) {
			return policy.Namespace + "/" + policy.Name
		}
	}
	return ""
}

// AddressRanges returns the addresses and ranges that a policy includes or excludes, for condition keys such as source.ip.
func AddressRanges(policy *security.AuthorizationPolicy, keys ...string) (ranges []string) {
	add := func(key string, values, notValues []string) {
		if slices.Contains(keys, key) {
			ranges = append(append(ranges, values...), notValues...)
		}
	}
	for _, rule := range policy.GetRules() {
		for _, from := range rule.GetFrom() {
			add("source.ip", from.GetSource().GetIpBlocks(), from.GetSource().GetNotIpBlocks())
			add("remote.ip", from.GetSource().GetRemoteIpBlocks(), from.GetSource().GetNotRemoteIpBlocks())
		}
		for _, when := range rule.GetWhen() {
			add(when.GetKey(), when.GetValues(), when.GetNotValues())
		}
	}
	return ranges
}

// OverrideBalancers makes a network trace load balancers as a comparison does.
func (n *Network) OverrideBalancers(edits Balancers) {
	clear(n.balancers.byPort)
	maps.Copy(n.balancers.edits, edits)
}
