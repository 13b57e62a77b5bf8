package coverage

import (
	"context"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// replicaPair has the pod that stands for a workload in the comparison of requests, and a pod in other address ranges.
type replicaPair struct{ traced, other *dataplane.Pod }

// addressPolicy is one version of an AuthorizationPolicy or NetworkPolicy.
type addressPolicy struct {
	ranges   []string // of clients
	mayGuard func(server *dataplane.Pod) bool
}

// checkReplicaAddresses reports an edited policy that denies only some pods of a client, because of their addresses.
func (c *Comparison) checkReplicaAddresses() {
	for i := range c.edits {
		ref := c.edits[i].Ref()
		base, head := c.Base.Mesh.Snapshot.In(ref.Cluster), c.Head.Mesh.Snapshot.In(ref.Cluster)
		var policies []addressPolicy
		switch key := keyOf(ref); ref.Kind {
		case "AuthorizationPolicy":
			policies = authorizationVersions(snapshot.Find(base.AuthorizationPolicies, key), snapshot.Find(head.AuthorizationPolicies, key))
		case "NetworkPolicy":
			policies = networkPolicyVersions(snapshot.Find(base.NetworkPolicies, key), snapshot.Find(head.NetworkPolicies, key))
		default:
			continue
		}
		if problem := c.deniedReplica(c.Head.In(ref.Cluster), policies); problem != nil {
			c.gaps.Block("replica-addresses", ref, *problem)
		}
	}
}

// authorizationVersions returns nil if the rules are the same. Either version can be nil.
func authorizationVersions(before, after *authorizationPolicy) (versions []addressPolicy) {
	if before != nil && after != nil && proto.Equal(before.Spec, after.Spec) && before.IsDryRun() == after.IsDryRun() {
		return nil
	}
	for _, policy := range []*authorizationPolicy{before, after} {
		if policy == nil {
			continue
		}
		mayGuard := func(pod *dataplane.Pod) bool {
			isInScope := policy.Namespace == pod.Namespace || policy.Namespace == pod.Proxy().View.RootNamespace
			return isInScope && pod.Proxy().Labels.Include(selectorOf(policy))
		}
		versions = append(versions, addressPolicy{dataplane.AddressRanges(policy.Spec, "source.ip", "remote.ip"), mayGuard})
	}
	return versions
}

// networkPolicyVersions is like authorizationVersions.
func networkPolicyVersions(before, after *snapshot.NetworkPolicy) (versions []addressPolicy) {
	if before != nil && after != nil && reflect.DeepEqual(before.Spec, after.Spec) {
		return nil
	}
	for _, policy := range []*snapshot.NetworkPolicy{before, after} {
		if policy == nil {
			continue
		}
		version := addressPolicy{mayGuard: func(pod *dataplane.Pod) bool { return pod.Namespace == policy.Namespace }}
		for _, rule := range policy.Spec.Ingress {
			for _, peer := range rule.From {
				if peer.IPBlock != nil {
					version.ranges = append(append(version.ranges, peer.IPBlock.CIDR), peer.IPBlock.Except...)
				}
			}
		}
		versions = append(versions, version)
	}
	return versions
}

// deniedReplica returns nil if the versions of a policy treat all pods of each client alike.
func (c *Comparison) deniedReplica(n *dataplane.Network, policies []addressPolicy) *effect.Message {
	const maxSearches = 2000 // about a second
	pairs := c.dividedClients(n, sourceRanges(policies))
	if len(pairs) == 0 {
		return nil
	}
	searches := 0
	for _, svc := range n.Services() {
		if !slices.ContainsFunc(policies, func(p addressPolicy) bool { return slices.ContainsFunc(n.Backends(svc), p.mayGuard) }) {
			continue
		}
		for _, port := range n.DeclaredPorts(svc) {
			for _, pair := range pairs {
				if searches++; searches > maxSearches {
					return new(effect.Problem("the address ranges of this policy divide the pods of too many clients to check each one.").
						Next("Compare the ranges with the addresses of your pods."))
				}
				if c.onlyOtherFails(pair, n.Host(svc), port) {
					return new(effect.Problem("the change denies some pods of %s at %s, because of their addresses.",
						workloadName(pair.other), n.Host(svc)).
						Explain("For example, pod %s has the address %s.", effect.Wording(pair.other.Name), effect.Wording(pair.other.Address.String())).
						Next("Allow the addresses of all its pods, or match on its identity or labels."))
				}
			}
		}
	}
	return nil
}

func sourceRanges(policies []addressPolicy) (ranges []netip.Prefix) {
	for _, policy := range policies {
		for _, text := range policy.ranges {
			if prefix, err := netip.ParsePrefix(text); err == nil {
				ranges = append(ranges, prefix)
			} else if address, err := netip.ParseAddr(text); err == nil {
				ranges = append(ranges, netip.PrefixFrom(address, address.BitLen()))
			}
		}
	}
	return ranges
}

// dividedClients returns one pair for each workload and set of ranges. The addresses of synthesized pods mean nothing.
func (c *Comparison) dividedClients(n *dataplane.Network, ranges []netip.Prefix) (pairs []replicaPair) {
	if len(ranges) == 0 {
		return nil
	}
	rangesOf := func(pod *dataplane.Pod) string {
		return fmt.Sprint(slices.DeleteFunc(slices.Clone(ranges), func(r netip.Prefix) bool { return !r.Contains(pod.Address) }))
	}
	seen := map[[2]string]bool{}
	for _, pod := range n.Pods() {
		if pod.Assumed || pod.IsWaypoint() || !c.Selects(pod) {
			continue
		}
		traced := n.Pod(dataplane.Source{Cluster: pod.Cluster, Namespace: pod.Namespace, Workload: pod.Workload()})
		key := [2]string{workloadName(pod), rangesOf(pod)}
		if traced != nil && !seen[key] && key[1] != rangesOf(traced) {
			seen[key] = true
			pairs = append(pairs, replicaPair{traced, pod})
		}
	}
	return pairs
}

// onlyOtherFails reports whether the change denies a request of the other pod, but not the same request of the traced one.
func (c *Comparison) onlyOtherFails(pair replicaPair, host string, port *mesh.Port) bool {
	earlier := c.Base.Pod(pair.other.Source())
	if earlier == nil {
		return false
	}
	requests := []dataplane.Request{{Source: pair.other.Source(), Scheme: dataplane.SchemeOf(port.Protocol), Host: host, Port: port.Number}}
	if !pair.other.IsGateway() {
		traces, _ := reach.Plausible(context.Background(), c.Head, requests[0], nil)
		for _, trace := range traces {
			requests = append(requests, trace.Request)
		}
	}
	return slices.ContainsFunc(requests, func(r dataplane.Request) bool {
		return isDenied(c.Head, pair.other, r) && !isDenied(c.Head, pair.traced, r) && !isDenied(c.Base, earlier, r)
	})
}

func isDenied(n *dataplane.Network, client *dataplane.Pod, r dataplane.Request) bool {
	var paths []dataplane.Path
	if client.IsGateway() {
		paths = n.In(client.Cluster).TraceBackends(client, []dataplane.Backend{{Host: r.Host, Port: r.Port}})
	} else {
		r.Source = client.Source()
		paths, _ = n.Trace(r) // the network has the client
	}
	return slices.ContainsFunc(paths, func(p dataplane.Path) bool {
		return p.Outcome.Reason == dataplane.DeniedByPolicy || p.Outcome.Reason == dataplane.BlockedByNetworkPolicy
	})
}
