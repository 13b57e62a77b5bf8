package livereport

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Saved describes a new snapshot file.
func Saved(s *snapshot.Snapshot, file string) string {
	var namespaces, services, pods, proxies int
	for _, cluster := range s.Clusters() {
		namespaces += len(cluster.Namespaces)
		services += len(cluster.Services)
		pods += len(cluster.Pods)
		for i := range cluster.Pods {
			if cluster.Pods[i].Proxy != nil {
				proxies++
			}
		}
	}
	return fmt.Sprintf("Saved %s, %s, %s (%s) and their Istio configuration to %s.",
		textui.Count(namespaces, "namespace", "namespaces"), textui.Count(services, "Service", "Services"),
		textui.Count(pods, "pod", "pods"), textui.Count(proxies, "proxy", "proxies"), file)
}
