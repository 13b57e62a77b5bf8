package mesh

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// ClusterLocalHosts returns a test for the hosts whose endpoints stay within their cluster (EDS-4, MC-11;
// Istio pilot/pkg/model/cluster_local.go).
func (v *View) ClusterLocalHosts() func(host string) bool {
	domain := v.Domain
	defaults := []string{"*.kube-system.svc." + domain, "kubernetes.default.svc." + domain}
	if address := v.Config.GetDefaultConfig().GetDiscoveryAddress(); address != "" {
		host, _, _ := strings.Cut(address, ":")
		if !strings.HasSuffix(host, domain) {
			host += "." + domain
		}
		defaults = append(defaults, host)
	}
	hosts := map[string]bool{}
	for _, s := range v.Config.GetServiceSettings() {
		local := s.GetSettings().GetClusterLocal()
		for _, h := range s.GetHosts() {
			if !local {
				defaults = slices.DeleteFunc(defaults, func(d string) bool { return hostname.Within(h, d) })
			}
			hosts[h] = local
		}
	}
	for _, d := range defaults {
		hosts[d] = true
	}
	names := slices.Sorted(maps.Keys(hosts))
	return func(host string) bool {
		match, ok := hostname.MostSpecific(host, names)
		return ok && hosts[match]
	}
}
