package dependency

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// Hosts looks up the hosts and mesh-bound VirtualServices of one revision.
type Hosts struct {
	View         *mesh.View
	ByName       map[string][]string // hosts by lowercase name or IP address
	Wildcards    []string
	networks     map[netip.Prefix][]string
	ByNamespace  map[string][]*mesh.Service
	RoutesFor    map[string][]*mesh.VirtualService // by host
	RoutesTo     map[string][]*mesh.VirtualService // by destination
	Destinations map[*mesh.VirtualService][]string
	headless     map[string][]*mesh.Service // by namespace
}

// NewHosts indexes the hosts of a revision.
func NewHosts(view *mesh.View) *Hosts {
	x := &Hosts{
		View: view, ByName: map[string][]string{}, networks: map[netip.Prefix][]string{}, ByNamespace: map[string][]*mesh.Service{},
		RoutesFor: map[string][]*mesh.VirtualService{}, RoutesTo: map[string][]*mesh.VirtualService{},
		Destinations: map[*mesh.VirtualService][]string{}, headless: map[string][]*mesh.Service{},
	}
	for _, svc := range view.Services {
		x.ByNamespace[svc.Namespace] = append(x.ByNamespace[svc.Namespace], svc)
		for _, name := range append([]string{svc.Host, svc.Address, svc.AutoV4, svc.AutoV6}, svc.VIPs...) {
			x.add(name, svc.Host)
		}
		if svc.Headless() {
			x.headless[svc.Namespace] = append(x.headless[svc.Namespace], svc)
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
			x.RoutesFor[host] = append(x.RoutesFor[host], vs)
		}
		x.Destinations[vs] = DestinationsOf(vs.Spec)
		for _, host := range x.Destinations[vs] {
			x.RoutesTo[host] = append(x.RoutesTo[host], vs)
		}
	}
	return x
}

func (x *Hosts) add(name, host string) {
	name = strings.ToLower(name)
	if name == "" || name == mesh.UnspecifiedIPv4 || slices.Contains(x.ByName[name], host) {
		return
	}
	x.ByName[name] = append(x.ByName[name], host)
	if hostname.IsWildcard(name) {
		x.Wildcards = append(x.Wildcards, host)
	} else if network, err := netip.ParsePrefix(name); err == nil {
		x.networks[network] = append(x.networks[network], host)
	}
}

// DestinationsOf lists the hosts that a VirtualService routes or mirrors to.
func DestinationsOf(vs *networking.VirtualService) []string {
	hosts := map[string]bool{}
	for _, to := range routespec.Destinations(vs) {
		hosts[to.GetHost()] = true
	}
	delete(hosts, "")
	return slices.Sorted(maps.Keys(hosts))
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
func (x *Hosts) resolve(name, namespace string) []string {
	out := slices.Clone(x.ByName[name])
	if address, err := netip.ParseAddr(name); err == nil && len(out) == 0 {
		for network, hosts := range x.networks {
			if network.Contains(address) {
				out = append(out, hosts...)
			}
		}
		return out
	}
	domain := x.View.Domain
	for _, suffix := range []string{"", "." + namespace + ".svc." + domain, ".svc." + domain, "." + domain} {
		if suffix != "" {
			out = append(out, x.ByName[name+suffix]...)
		}
		_, parent, _ := strings.Cut(name+suffix, ".")
		if slices.ContainsFunc(x.View.ServicesByHost(parent), func(s *mesh.Service) bool { return s.Kubernetes && s.Headless() }) {
			out = append(out, parent)
		}
	}
	if len(out) == 0 && x.NamespaceOf(name) == "" {
		for _, wildcard := range x.Wildcards {
			if hostname.Within(name, wildcard) {
				out = append(out, wildcard)
			}
		}
	}
	return out
}

// serviceName expands a name that has the form of a Kubernetes Service to its full host, whether
// or not the Service is in the input. It returns "" for other names.
func (x *Hosts) serviceName(name string) string {
	short, qualified := strings.CutSuffix(strings.TrimSuffix(name, "."+x.View.Domain), ".svc")
	labels := strings.Split(short, ".")
	n := len(labels)
	if n < 2 || hostname.IsWildcard(name) || !qualified && (n > 2 || x.View.Namespaces[labels[1]] == nil) {
		return ""
	}
	return x.View.KubernetesHost(labels[n-2], labels[n-1])
}

// NamespaceOf returns the namespace in the full host of a Kubernetes Service, or "".
func (x *Hosts) NamespaceOf(host string) string {
	short, ok := strings.CutSuffix(host, ".svc."+x.View.Domain)
	if !ok {
		return ""
	}
	return short[strings.LastIndexByte(short, '.')+1:]
}

// RoutesMatching returns the VirtualServices with a host that overlaps the given one.
func (x *Hosts) RoutesMatching(host string) []*mesh.VirtualService {
	candidates := slices.Concat(x.ByName[strings.ToLower(host)], x.Wildcards)
	if hostname.IsWildcard(host) {
		candidates = slices.Sorted(maps.Keys(x.RoutesFor))
	}
	var out []*mesh.VirtualService
	for _, candidate := range candidates {
		if Overlap(host, candidate) {
			out = append(out, x.RoutesFor[candidate]...)
		}
	}
	return out
}

// Overlap reports whether two hosts or Wildcards match a common name, ignoring case.
func Overlap(a, b string) bool { return hostname.Overlap(strings.ToLower(a), strings.ToLower(b)) }

// LookUp resolves a name from configuration. It also accepts the qualified name of a Service that is not in the input.
func (x *Hosts) LookUp(name, namespace string) []string {
	name = normalize(name)
	if name == "" || hostname.IsWildcard(name) && x.View.ServicesByHost(name) == nil {
		return nil
	}
	hosts := x.resolve(name, namespace)
	if service := x.serviceName(name); len(hosts) == 0 && service != "" && strings.Contains(name, ".svc") {
		return []string{service}
	}
	return hosts
}

// IsPlaceholder reports a ServiceEntry that represents a provider whose host is unknown.
func IsPlaceholder(svc *mesh.Service) bool { return svc.Entry != nil && svc.Entry.Placeholder() }

// HeadlessPeers returns the headless Services that select pods of a Service. The clients of a clustered store,
// such as Kafka, learn the addresses of these pods from their first connection.
func (x *Hosts) HeadlessPeers(svc *mesh.Service) (peers []*mesh.Service) {
	for _, other := range x.headless[svc.Namespace] {
		if other == svc || len(other.Selector) == 0 || len(svc.Selector) == 0 {
			continue
		}
		selected := func(e mesh.Endpoint) bool { return e.Labels.Include(other.Selector) }
		nested := mesh.LabelsSubset(other.Selector, svc.Selector) || mesh.LabelsSubset(svc.Selector, other.Selector)
		if nested || slices.ContainsFunc(x.View.Endpoints.Of(svc.Host, svc.Namespace), selected) {
			peers = append(peers, other)
		}
	}
	return peers
}
