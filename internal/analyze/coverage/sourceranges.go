package coverage

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkSourceRanges reports the load balancers that accept different client addresses after the change. The addresses of
// external clients are unknown, so a gateway that accepts fewer of them keeps a gate from passing.
func (c *Comparison) checkSourceRanges() {
	d, base, head := c.Diff, c.Base, c.Head
	for _, ref := range c.editedServices() {
		before, after := base.In(ref.Cluster).Service(ref.Namespace, ref.Name), head.In(ref.Cluster).Service(ref.Namespace, ref.Name)
		if before == nil || after == nil {
			continue
		}
		if c.checkSourceAddress(before, after); before.Spec.Type != corev1.ServiceTypeLoadBalancer || after.Spec.Type != before.Spec.Type {
			continue
		}
		c.checkBalancerAnnotations(before, after)
		was, is := before.Spec.LoadBalancerSourceRanges, after.Spec.LoadBalancerSourceRanges
		message := effect.Problem("loadBalancerSourceRanges changes from %s to %s", describeRanges(was), describeRanges(is))
		switch narrowed := !coversRanges(is, was); {
		case narrowed:
			message = message.Explain("The load balancer drops connections from other addresses.").
				Next("Check that the ranges include every client.")
			if slices.ContainsFunc(head.In(ref.Cluster).Backends(after), (*dataplane.Pod).IsGateway) {
				gap := effect.Unknown("source-ranges", ref, message)
				gap.Facts = []string{strings.Join(is, ", ")}
				c.gaps.Add(gap)
				continue
			}
		case !coversRanges(was, is):
			message = message.Explain("More clients can reach the load balancer.")
		default:
			continue
		}
		name := result.InCluster(ref.Namespace+"/"+ref.Name, ref.Cluster)
		d.Warnings = append(d.Warnings, result.Warning{Source: ref.Source, Text: "Service " + name + ": " + message.String()})
	}
}

// checkSourceAddress reports a policy that now sees another source address. Only the load balancers of gateways are traced.
func (c *Comparison) checkSourceAddress(before, after *dataplane.Service) {
	pods, unread := c.Head.In(after.Cluster).Backends(after), c.Base.Mesh.Snapshot.In(after.Cluster).EdgeAnnotationsUnread
	if len(pods) == 0 || min(before.Exposure(), after.Exposure()) == dataplane.ClusterOnly ||
		unread && before.Spec.ExternalTrafficPolicy == after.Spec.ExternalTrafficPolicy {
		return
	}
	for _, port := range after.Spec.Ports {
		old, now := before.Listener(&port), after.Listener(&port)
		switch policy := pods[0].AddressPolicy(netip.Addr.IsValid, now.ProxyProtocol); {
		case policy == "" || old.Source == now.Source:
			continue
		case !pods[0].IsGateway() || unread:
			c.gaps.Add(dataplane.UnknownSource(after.Ref(), now.Source, policy))
		case old.Source == edge.FromClient:
			c.warn(after.Ref(), "AuthorizationPolicy "+policy+" now sees "+string(now.Source)+" instead of the client's.")
		}
		return
	}
}

func describeRanges(ranges []string) string {
	if len(ranges) == 0 {
		return "any address"
	}
	return strings.Join(ranges, ", ")
}

// coversRanges reports whether each inner range is within an outer range. An empty list allows every address.
func coversRanges(outer, inner []string) bool {
	if len(inner) == 0 {
		inner = []string{"0.0.0.0/0"}
	}
	return len(outer) == 0 || !slices.ContainsFunc(inner, func(text string) bool {
		small, _ := netip.ParsePrefix(strings.TrimSpace(text)) // an invalid range matches only itself
		return !slices.ContainsFunc(outer, func(other string) bool {
			large, _ := netip.ParsePrefix(strings.TrimSpace(other))
			return other == text || large.Bits() <= small.Bits() && large.Contains(small.Addr())
		})
	})
}
