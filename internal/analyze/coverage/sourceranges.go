package coverage

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// checkSourceRanges reports the load balancers that accept different client addresses after the change. The addresses of
// external clients are unknown, so a gateway that accepts fewer of them keeps a gate from passing.
func (c *Comparison) checkSourceRanges() {
	d, base, head := c.Diff, c.Base, c.Head
	for i := range d.Inputs {
		ref := d.Inputs[i].Head
		if ref.Kind != "Service" {
			continue
		}
		before, after := base.In(ref.Cluster).Service(ref.Namespace, ref.Name), head.In(ref.Cluster).Service(ref.Namespace, ref.Name)
		if before == nil || after == nil || before.Spec.Type != corev1.ServiceTypeLoadBalancer || after.Spec.Type != before.Spec.Type {
			continue
		}
		was, is := before.Spec.LoadBalancerSourceRanges, after.Spec.LoadBalancerSourceRanges
		text := "loadBalancerSourceRanges changes from " + describeRanges(was) + " to " + describeRanges(is) + ". "
		switch narrowed := !coversRanges(is, was); {
		case narrowed:
			text += "The load balancer drops connections from other addresses. Check that the ranges include every client."
			if slices.ContainsFunc(head.In(ref.Cluster).Backends(after), (*dataplane.Pod).IsGateway) {
				c.gaps.Block(ref, "%s", text)
				continue
			}
		case !coversRanges(was, is):
			text += "More clients can reach the load balancer."
		default:
			continue
		}
		name := result.InCluster(ref.Namespace+"/"+ref.Name, ref.Cluster)
		d.Warnings = append(d.Warnings, result.Warning{Source: ref.Source, Text: "Service " + name + ": " + text})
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
