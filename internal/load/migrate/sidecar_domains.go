package migrate

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// correctSidecarDomains gives synthesized sidecars istiod's cluster domain. Before format 18, they always had the default one.
func correctSidecarDomains(s *snapshot.Snapshot) {
	if len(s.Istiods) == 0 {
		return
	}
	argumentsFor := func(domain string) []string {
		return []string{"proxy", "sidecar", "--domain", "$(POD_NAMESPACE).svc." + domain}
	}
	stored := argumentsFor("cluster.local")
	corrected := argumentsFor(snapshot.ClusterDomainOf(s.Istiods[0].Args))
	for i := range s.Pods {
		pod := &s.Pods[i]
		if pod.Assumed && pod.Proxy != nil && slices.Equal(pod.Proxy.Args, stored) {
			pod.Proxy.Args = corrected
		}
	}
}
