package dataplane

import (
	"net/netip"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// ztunnelState indexes the configuration that all ztunnels of a control plane receive.
type ztunnelState struct {
	*wds.Config
	view     *mesh.View
	byPrefix map[netip.Prefix][]*wds.Service
	lengths  []int // of the prefixes, longest first
	// private has the namespaces whose clients may see other services than the clients of any other namespace.
	private        map[string]bool
	inOtherNetwork bool // see mesh.View.ContradictingNetwork

	routes   map[serviceAddress][]*ZtunnelRoute
	policies map[objectName]*policySet // by namespace and the names of the workload's own policies
}

type serviceAddress struct {
	service *wds.Service
	address netip.AddrPort
}

// ztunnelState requires a view that has ambient mode enabled.
func (n *Network) ztunnelState(view *mesh.View) *ztunnelState {
	if known := n.ztunnels[view]; known != nil {
		return known
	}
	z := &ztunnelState{
		Config: wds.Of(view), view: view, byPrefix: map[netip.Prefix][]*wds.Service{}, private: map[string]bool{},
		routes: map[serviceAddress][]*ZtunnelRoute{}, policies: map[objectName]*policySet{},
		inOtherNetwork: view.ContradictingNetwork() != "" && view.Ambient.Network != "",
	}
	for _, svc := range z.Services {
		for _, prefix := range svc.AddressesIn(view.Ambient.Network) {
			if z.byPrefix[prefix.Masked()] = append(z.byPrefix[prefix.Masked()], svc); !slices.Contains(z.lengths, prefix.Bits()) {
				z.lengths = append(z.lengths, prefix.Bits())
			}
		}
	}
	slices.SortFunc(z.lengths, func(a, b int) int { return b - a })
	contested := func(prefix netip.Prefix) bool { return !prefix.IsSingleIP() || len(z.byPrefix[prefix]) > 1 }
	for _, svc := range z.Services {
		if svc.NamespaceOnly || len(z.ServicesByHost(svc.Hostname)) > 1 || slices.ContainsFunc(svc.Addresses, contested) {
			z.private[svc.Namespace] = true
		}
	}
	n.ztunnels[view] = z
	return z
}

// serviceAt returns the service that owns an address for the clients in a namespace, or nil. An exact address wins, then a
// range from that namespace, then the longest range (ztunnel src/state/service.rs).
func (z *ztunnelState) serviceAt(address netip.Addr, namespace string) (best *wds.Service) {
	for _, length := range z.lengths {
		prefix := netip.PrefixFrom(address, length).Masked()
		switch svc := nearestService(z.byPrefix[prefix], namespace); {
		case svc != nil && (prefix.IsSingleIP() || svc.Namespace == namespace):
			return svc
		case best == nil:
			best = svc
		}
	}
	return best
}

// nearestService prefers the client's namespace, and then the canonical service. It skips services without an address.
func nearestService(services []*wds.Service, namespace string) (best *wds.Service) {
	for _, svc := range services {
		switch {
		case len(svc.Addresses) == 0:
		case svc.Namespace == namespace:
			return svc
		case !svc.NamespaceOnly && (best == nil || svc.Canonical):
			best = svc
		}
	}
	return best
}

// hasRemoteEndpoints finds the WorkloadEntries of other networks, which istiod sends only without SharesGlobalServices.
func (z *ztunnelState) hasRemoteEndpoints(svc *wds.Service) bool {
	return slices.ContainsFunc(svc.Endpoints, func(w *wds.Workload) bool {
		return w.Pod == nil && w.NetworkGateway == nil && w.Network != "" && w.Network != z.view.Ambient.Network
	})
}

// UsesZtunnelDNS reports whether ztunnel answers the pod's DNS queries for the services that it knows.
func (p *Pod) UsesZtunnelDNS() bool {
	return p.Ambient && p.view.Ambient != nil && p.booleanAnnotation(snapshot.DNSCaptureAnnotation, true)
}

// bypassesZtunnel reports whether connections without HBONE reach an ambient pod directly (Istio cni/pkg/nodeagent/net.go).
func (p *Pod) bypassesZtunnel() bool {
	return p.booleanAnnotation("ambient.istio.io/bypass-inbound-capture", false)
}

func (p *Pod) booleanAnnotation(key string, fallback bool) bool {
	if text := p.Annotations[key]; text != "" {
		if value, err := strconv.ParseBool(text); err == nil {
			return value
		}
	}
	return fallback
}

// lookupInZtunnel resolves a ServiceEntry host. ztunnel forwards the query if it has no address (ztunnel src/dns/server.rs).
func (n *Network) lookupInZtunnel(client *Pod, registered *mesh.Service) Answer {
	svc := nearestService(n.ztunnelState(client.view).ServicesByHost(registered.Host), client.Namespace)
	if svc == nil {
		return Answer{Records: recordFor(ExternalAddress), Object: registered.Ref, Registered: registered}
	}
	usable := slices.IndexFunc(svc.Addresses, func(p netip.Prefix) bool { return p.Addr().Is4() == client.Address.Is4() })
	return Answer{Records: recordFor(svc.Addresses[max(usable, 0)].Addr()), Object: svc.Model.Ref, Registered: svc.Model, isFromDNSProxy: true}
}

// answerHeadless replaces the records of a headless Service with the endpoints that ztunnel knows, which include WorkloadEntries.
func (n *Network) answerHeadless(client *Pod, answer *Answer) {
	svc := n.ztunnelState(client.view).Service(answer.Service.Namespace, n.Host(answer.Service))
	if svc == nil || len(svc.Endpoints) == 0 || client.home != client.view.Home {
		return
	}
	answer.Records = headlessRecords(client, svc)
	answer.Failure = ""
	if answer.Records == nil {
		answer.Failure = NoEndpoints
	}
}

func headlessRecords(client *Pod, svc *wds.Service) (records []calls.Endpoint) {
	for _, w := range svc.Endpoints {
		if svc.Uses(w) && len(w.Addresses) > 0 {
			records = append(records, recordFor(addressLike(w, client.Address))...)
		}
	}
	return records
}

// withClusterDNS returns the client as it resolves the target of an ExternalName Service. ztunnel leaves that to the cluster's DNS.
func (p *Pod) withClusterDNS() *Pod {
	if p.Ambient {
		p = new(*p)
		p.Ambient = false
	}
	return p
}

// ambientSettings is the part of a client's profile that ztunnel reads. It is zero for other clients.
type ambientSettings struct {
	captured, known, dns bool
	namespace            string // only if it matters
}

func (n *Network) ambientSettings(pod *Pod) ambientSettings {
	if !pod.Ambient {
		return ambientSettings{}
	}
	_, failed := ztunnelProblem(pod)
	settings := ambientSettings{captured: true, known: !failed, dns: pod.UsesZtunnelDNS()}
	if !failed && n.ztunnelState(pod.view).private[pod.Namespace] {
		settings.namespace = pod.Namespace
	}
	return settings
}

// ambientView returns the control plane that configures ztunnel, or the first one.
func ambientView(views []*mesh.View) *mesh.View {
	i := slices.IndexFunc(views, func(v *mesh.View) bool { return v.Ambient != nil && len(v.Ztunnels) > 0 })
	if i < 0 { // this istiod rejects its ztunnels, and they use no other (Istio pilot/pkg/xds/ads.go)
		i = slices.IndexFunc(views, func(v *mesh.View) bool { return len(v.Ztunnels) > 0 })
	}
	if i < 0 {
		i = slices.IndexFunc(views, func(v *mesh.View) bool { return v.Ambient != nil })
	}
	return views[max(i, 0)]
}
