package suggest

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// hostIndex looks up the hosts and mesh-bound VirtualServices of one revision.
type hostIndex struct {
	view         *mesh.View
	byName       map[string][]string // hosts by lowercase name or IP address
	wildcards    []string
	networks     map[netip.Prefix][]string
	byNamespace  map[string][]*mesh.Service
	routesFor    map[string][]*mesh.VirtualService // by host
	routesTo     map[string][]*mesh.VirtualService // by destination
	destinations map[*mesh.VirtualService][]string
	strict       map[*mesh.Service]bool // cache of requiresMTLS
}

func newHostIndex(view *mesh.View) *hostIndex {
	x := &hostIndex{
		view: view, byName: map[string][]string{}, networks: map[netip.Prefix][]string{}, byNamespace: map[string][]*mesh.Service{},
		routesFor: map[string][]*mesh.VirtualService{}, routesTo: map[string][]*mesh.VirtualService{},
		destinations: map[*mesh.VirtualService][]string{}, strict: map[*mesh.Service]bool{},
	}
	for _, svc := range view.Services {
		x.byNamespace[svc.Namespace] = append(x.byNamespace[svc.Namespace], svc)
		for _, name := range append([]string{svc.Host, svc.Address, svc.AutoV4, svc.AutoV6}, svc.VIPs...) {
			x.add(name, svc.Host)
		}
		if svc.Headless() {
			for _, e := range view.Endpoints.Of(svc.Host, svc.Namespace) {
				x.add(e.Address, svc.Host)
			}
		}
	}
	for _, vs := range view.VirtualServices {
		if gateways := vs.Spec.GetGateways(); len(gateways) > 0 && !slices.Contains(gateways, "mesh") {
			continue
		}
		for _, host := range vs.Spec.GetHosts() {
			x.add(host, host)
			x.routesFor[host] = append(x.routesFor[host], vs)
		}
		x.destinations[vs] = destinationsOf(vs.Spec)
		for _, host := range x.destinations[vs] {
			x.routesTo[host] = append(x.routesTo[host], vs)
		}
	}
	return x
}

func (x *hostIndex) add(name, host string) {
	name = strings.ToLower(name)
	if name == "" || name == mesh.UnspecifiedIPv4 || slices.Contains(x.byName[name], host) {
		return
	}
	x.byName[name] = append(x.byName[name], host)
	if hostname.IsWildcard(name) {
		x.wildcards = append(x.wildcards, host)
	} else if network, err := netip.ParsePrefix(name); err == nil {
		x.networks[network] = append(x.networks[network], host)
	}
}

// destinationsOf lists the hosts that a VirtualService routes or mirrors to.
func destinationsOf(vs *networking.VirtualService) []string {
	hosts := map[string]bool{}
	for _, to := range routespec.Destinations(vs) {
		hosts[to.GetHost()] = true
	}
	delete(hosts, "")
	return sortedKeys(hosts)
}

// normalize removes the port and the trailing dot from an authority.
func normalize(name string) string {
	if host, _, err := net.SplitHostPort(name); err == nil {
		name = host
	}
	return strings.ToLower(strings.Trim(name, ".[]"))
}

// resolve returns the hosts that a client in the namespace can mean by a normalized name:
// a full or short name, a pod of a headless Service, an address, or a name under a wildcard.
func (x *hostIndex) resolve(name, namespace string) []string {
	out := slices.Clone(x.byName[name])
	if address, err := netip.ParseAddr(name); err == nil && len(out) == 0 {
		for network, hosts := range x.networks {
			if network.Contains(address) {
				out = append(out, hosts...)
			}
		}
		return out
	}
	domain := x.view.Domain
	for _, suffix := range []string{"", "." + namespace + ".svc." + domain, ".svc." + domain, "." + domain} {
		if suffix != "" {
			out = append(out, x.byName[name+suffix]...)
		}
		_, parent, _ := strings.Cut(name+suffix, ".")
		if slices.ContainsFunc(x.view.ServicesByHost(parent), func(s *mesh.Service) bool { return s.Kubernetes && s.Headless() }) {
			out = append(out, parent)
		}
	}
	if len(out) == 0 && x.namespaceOf(name) == "" {
		for _, wildcard := range x.wildcards {
			if hostname.Within(name, wildcard) {
				out = append(out, wildcard)
			}
		}
	}
	return out
}

// serviceName expands a name that has the form of a Kubernetes Service to its full host, whether
// or not the Service is in the input. It returns "" for other names.
func (x *hostIndex) serviceName(name string) string {
	short, qualified := strings.CutSuffix(strings.TrimSuffix(name, "."+x.view.Domain), ".svc")
	labels := strings.Split(short, ".")
	n := len(labels)
	if n < 2 || hostname.IsWildcard(name) || !qualified && (n > 2 || x.view.Namespaces[labels[1]] == nil) {
		return ""
	}
	return x.view.KubernetesHost(labels[n-2], labels[n-1])
}

// namespaceOf returns the namespace in the full host of a Kubernetes Service, or "".
func (x *hostIndex) namespaceOf(host string) string {
	short, ok := strings.CutSuffix(host, ".svc."+x.view.Domain)
	if !ok {
		return ""
	}
	return short[strings.LastIndexByte(short, '.')+1:]
}

// routesMatching returns the VirtualServices with a host that overlaps the given one.
func (x *hostIndex) routesMatching(host string) []*mesh.VirtualService {
	candidates := slices.Concat(x.byName[strings.ToLower(host)], x.wildcards)
	if hostname.IsWildcard(host) {
		candidates = sortedKeys(x.routesFor)
	}
	var out []*mesh.VirtualService
	for _, candidate := range candidates {
		if overlap(host, candidate) {
			out = append(out, x.routesFor[candidate]...)
		}
	}
	return out
}

func overlap(a, b string) bool { return hostname.Overlap(strings.ToLower(a), strings.ToLower(b)) }

func (p *planner) index(view *mesh.View) *hostIndex { return p.indexes[view.Revision] }
