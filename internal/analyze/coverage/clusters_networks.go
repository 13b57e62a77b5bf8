package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var accessLosses = map[dataplane.Access]struct {
	code   result.GapCode
	format string
}{
	dataplane.AccessNotExposed: {"east-west-not-exposed", "the east-west gateway stops exposing a port or subset of %s"},
	dataplane.AccessNoEndpoints: {"east-west-no-endpoints", "the east-west gateway no longer has endpoints for %s, " +
		"because either the mutual TLS settings or the gateway's ISTIO_META_REQUESTED_NETWORK_VIEW setting excludes them"},
	dataplane.AccessDenied:    {"east-west-denied", "a NetworkPolicy blocks requests through the east-west gateway to %s"},
	dataplane.AccessUncertain: {"east-west-uncertain", "a NetworkPolicy may block requests through the east-west gateway to %s"},
}

// checkGatewayAccess reports the local pods that clusters outside the input can no longer reach through an east-west gateway
// (NET-10, NET-11). There is one gap for each reason.
func (c *Comparison) checkGatewayAccess(before, after *mesh.View) {
	now, lost := c.Head.EastWestAccess(c.Head.Pods()), map[dataplane.Access]map[string]result.Ref{}
	for backend, was := range c.Base.EastWestAccess(c.Base.Pods()) {
		is := now[backend]
		// If the pods themselves are removed, the other clusters stop sending requests to this gateway.
		if is >= was || is == dataplane.AccessNoEndpoints && !hasReadyPods(after, backend) {
			continue
		}
		for _, svc := range before.ServicesByHost(backend.Host) {
			if before.MayRunElsewhere(svc) && hasEndpoints(before, svc) && !before.IsEastWestService(svc) {
				if lost[is] == nil {
					lost[is] = map[string]result.Ref{}
				}
				lost[is][svc.Host] = svc.Ref
			}
		}
	}
	for _, level := range slices.Sorted(maps.Keys(lost)) {
		hosts, loss := slices.Sorted(maps.Keys(lost[level])), accessLosses[level]
		if first := lost[level][hosts[0]]; len(hosts) > 1 {
			c.gaps.Block(loss.code, first,
				effect.Problem(fmt.Sprintf(loss.format, "%d Services, including this one")+clientsElsewhere, len(hosts)).Next(addClusters))
		} else {
			c.gaps.Block(loss.code, first, effect.Problem(loss.format+clientsElsewhere, effect.Wording("this Service")).Next(addClusters))
		}
	}
}

func hasReadyPods(view *mesh.View, backend dataplane.Backend) bool {
	labels := clientSettings(view, backend.Host).subsets[backend.Subset]
	return slices.ContainsFunc(view.ServicesByHost(backend.Host), func(svc *mesh.Service) bool {
		return slices.ContainsFunc(view.EndpointsByPort(svc, backend.Port), func(e *mesh.Endpoint) bool {
			return (e.Health == mesh.Healthy || e.Health == mesh.Unknown) && (len(labels) == 0 || snapshot.Selects(labels, e.Labels.Map()))
		})
	})
}

// checkNetworkAccess reports the changes to how local clients reach other networks.
func (c *Comparison) checkNetworkAccess(before, after *mesh.View) {
	const elsewhere = ", which affects requests to clusters that are not in the input"
	networks := before.Networks.GetNetworks()
	for _, name := range slices.Sorted(maps.Keys(networks)) {
		if !proto.Equal(networks[name], after.Networks.GetNetworks()[name]) {
			c.gaps.Block("mesh-networks", result.Ref{}, effect.Problem("network %s changes in meshNetworks"+elsewhere, name).Next(addClusters))
		}
	}
	if before.Config.GetEnableAutoMtls().GetValue() && !after.Config.GetEnableAutoMtls().GetValue() {
		c.gaps.Block("auto-mtls-off", after.SettingSource(after.Home.Snapshot, "enableAutoMtls"),
			effect.Problem("enableAutoMtls is turned off"+elsewhere).Next(addClusters))
	}
	was, is := networkViews(before), networkViews(after)
	for _, name := range slices.Sorted(maps.Keys(is)) {
		old, existed := was[name]
		hidden := func(network string) bool { return !slices.Contains(is[name], network) }
		if existed && len(is[name]) > 0 && (len(old) == 0 || slices.ContainsFunc(old, hidden)) {
			c.gaps.Add(effect.Bind(effect.Unknown("network-view", result.Ref{},
				effect.Problem("ISTIO_META_REQUESTED_NETWORK_VIEW now limits %s to endpoints in network %s"+elsewhere,
					name, strings.Join(is[name], ", ")).Next(addClusters))))
		}
	}
}

// networkViews returns the networks that each client workload can see. An empty list means all networks.
// It omits east-west gateways, which need only their own network.
func networkViews(view *mesh.View) map[string][]string {
	views := map[string][]string{}
	for _, p := range view.Proxies {
		if _, name := mesh.WorkloadOf(p.Pod); !p.MayBeEastWestGateway() {
			views[p.Namespace+"/"+name] = p.Metadata.NetworkView
		}
	}
	return views
}

// checkFixedAddresses reports the addresses in meshNetworks and remotePilotAddress that may no longer lead to a gateway.
// Proxies connect to exactly those addresses, but a load balancer or DNS name outside the input can provide them.
func (c *Comparison) checkFixedAddresses() {
	base, head := c.Base.Mesh, c.Head.Mesh
	was, is := fixedAddresses(base), fixedAddresses(head)
	for _, address := range slices.Sorted(maps.Keys(is)) {
		old, now := serviceWithAddress(base, address), serviceWithAddress(head, address)
		switch use := is[address]; {
		case old != nil && (now == nil || !declaresAddress(now.Spec, address)) && changesAddresses(old, head.Snapshot):
			c.gaps.Block("address-removed", old.Ref(),
				effect.Problem("this Service no longer has the address %s, but %s still refers to that address.",
					address, effect.Wording(use.setting)).
					Explain("Connections to it fail unless another load balancer takes it over.").
					Next("Restore the address, or update the setting that refers to it."))
		case now == nil && was[address] == fixedAddress{} && use.network != "" && head.Multicluster() &&
			slices.Contains(slices.Collect(maps.Values(was)), use):
			c.gaps.Add(effect.Bind(effect.Unknown("unknown-gateway-address", result.Ref{},
				effect.Problem("meshNetworks now lists %s as a gateway address of network %s, but no Service in the input has that address.",
					address, use.network).
					Next("Check that the address belongs to the east-west gateway"))))
		}
	}
}

// fixedAddress is the setting that contains an address. The network is empty unless that setting is meshNetworks.
type fixedAddress struct{ network, setting string }

func fixedAddresses(m *mesh.Mesh) map[string]fixedAddress {
	addresses := map[string]fixedAddress{}
	for _, c := range m.Clusters {
		for address := range strings.FieldsSeq(c.Snapshot.Membership().PrimaryAddress) {
			addresses[address] = fixedAddress{setting: "remotePilotAddress in cluster " + c.Name}
		}
	}
	for _, view := range m.Views {
		networks := view.Networks.GetNetworks()
		for _, name := range slices.Sorted(maps.Keys(networks)) {
			for _, g := range networks[name].GetGateways() {
				if g.GetAddress() != "" {
					addresses[g.GetAddress()] = fixedAddress{network: name, setting: "meshNetworks"}
				}
			}
		}
	}
	return addresses
}

type serviceObject = snapshot.Config[*corev1.ServiceSpec]

// serviceWithAddress returns the Service that has an external address in its spec or status, or nil.
func serviceWithAddress(m *mesh.Mesh, address string) *serviceObject {
	for _, cluster := range m.Snapshot.Clusters() {
		for i := range cluster.Services {
			svc := &cluster.Services[i]
			if svc.Spec != nil && (declaresAddress(svc.Spec, address) || slices.Contains(cluster.Balancers[svc.Namespace+"/"+svc.Name], address)) {
				return svc
			}
		}
	}
	return nil
}

func declaresAddress(spec *corev1.ServiceSpec, address string) bool {
	return spec.LoadBalancerIP == address || slices.Contains(spec.ExternalIPs, address)
}

// changesAddresses reports whether a Service is removed or requests other external addresses. Manifests have no status to compare.
func changesAddresses(old *serviceObject, head *snapshot.Snapshot) bool {
	now := snapshot.Find(head.In(old.Cluster).Services, old.Key())
	return now == nil || now.Spec == nil ||
		now.Spec.LoadBalancerIP != old.Spec.LoadBalancerIP || !slices.Equal(now.Spec.ExternalIPs, old.Spec.ExternalIPs)
}
