package naming

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// Hosts resolves names and addresses to the hosts of one revision: its services and mesh-bound VirtualServices.
type Hosts struct {
	View      *mesh.View
	ByName    map[string][]string // hosts by lowercase name or IP address
	Wildcards []string
	networks  map[netip.Prefix][]string
}

// NewHosts indexes the hosts of a revision.
func NewHosts(view *mesh.View) *Hosts {
	x := &Hosts{View: view, ByName: map[string][]string{}, networks: map[netip.Prefix][]string{}}
	for _, svc := range view.Services {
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
		if AppliesToSidecars(vs) {
			for _, host := range vs.Spec.GetHosts() {
				x.add(host, host)
			}
		}
	}
	return x
}

// AppliesToSidecars reports whether a VirtualService is bound to the mesh.
func AppliesToSidecars(vs *mesh.VirtualService) bool {
	gateways := vs.Spec.GetGateways()
	return len(gateways) == 0 || slices.Contains(gateways, "mesh")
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

// Resolve returns the hosts that a client in the namespace can mean by a lowercase name without a port:
// a full or short name, a pod of a headless Service, an address, or a name under a wildcard.
func (x *Hosts) Resolve(name, namespace string) []string {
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

// ServiceName expands a name that has the form of a Kubernetes Service to its full host, whether
// or not the Service is in the input. It returns "" for other names.
func (x *Hosts) ServiceName(name string) string {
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

// ClusterRanges are the IPv4 ranges that clusters use: the private ones, the shared address space, and GKE's Service range.
var ClusterRanges = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("34.118.224.0/20"),
}

// MightBeInCluster reports whether an address might belong to a Service or a pod.
func MightBeInCluster(address netip.Addr) bool {
	return address.IsPrivate() || slices.ContainsFunc(ClusterRanges, func(p netip.Prefix) bool { return p.Contains(address) })
}
