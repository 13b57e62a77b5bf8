// Package knownnames decides whether a word in an application's configuration names a service of the mesh.
// Any other word can be part of a credential.
package knownnames

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Set has the names that the resources of a mesh already disclose, whichever istiod reads them.
type Set struct {
	exact      map[string]bool // hosts and addresses; a Service is NAME.NAMESPACE
	headless   map[string]bool
	namespaces map[string]bool
	networks   []netip.Prefix
}

// Of collects the names of all clusters.
func Of(s *snapshot.Snapshot) *Set {
	k := &Set{exact: map[string]bool{}, headless: map[string]bool{}, namespaces: map[string]bool{}}
	var names []string
	for _, cluster := range s.Clusters() {
		for i := range cluster.Namespaces {
			k.namespaces[cluster.Namespaces[i].Name] = true
		}
		for i := range cluster.Services {
			svc := &cluster.Services[i]
			name, ip := svc.Name+"."+svc.Namespace, cmp.Or(svc.Spec, &corev1.ServiceSpec{}).ClusterIP
			if ip == corev1.ClusterIPNone {
				k.headless[name] = true
			}
			k.exact[name], k.exact[ip] = true, true
		}
		for i := range cluster.ServiceEntries {
			spec := cluster.ServiceEntries[i].Spec
			names = append(append(names, spec.GetHosts()...), spec.GetAddresses()...)
		}
		for i := range cluster.VirtualServices {
			names = append(names, cluster.VirtualServices[i].Spec.GetHosts()...)
		}
	}
	for _, name := range names {
		k.exact[strings.ToLower(name)] = true
		if network, err := netip.ParsePrefix(name); err == nil {
			k.networks = append(k.networks, network)
		}
	}
	return k
}

// Match returns the host to store, or "". A weak address is reduced to the wildcard or headless Service that it matches.
func (k *Set) Match(a snapshot.Address, namespace string) string {
	a = a.WithoutGuesses()
	_, parent, _ := strings.Cut(a.Host, ".")
	isService := strings.Contains(a.Host+".", ".svc.") || k.namespaces[parent] && (a.Scheme != "" || a.Port != 0 || a.HostSetting) ||
		parent == "" && a.Scheme != ""
	if isService || k.exact[a.Host] || k.exact[a.Host+"."+namespace] {
		return a.Host
	}
	if ip, err := netip.ParseAddr(a.Host); err == nil && slices.ContainsFunc(k.networks, func(p netip.Prefix) bool { return p.Contains(ip) }) {
		return a.Host
	}
	group := ""
	if k.headless[parent] || k.headless[parent+"."+namespace] {
		group = parent
	}
	for ; group == "" && parent != ""; _, parent, _ = strings.Cut(parent, ".") {
		if k.exact["*."+parent] {
			group = "*." + parent
		}
	}
	if group == "" || a.Weak {
		return group
	}
	return a.Host
}

// InNamespace reports whether a host has the form SERVICE.NAMESPACE. Another cluster or a later change can define that Service.
func (k *Set) InNamespace(host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	return k.namespaces[parent]
}
