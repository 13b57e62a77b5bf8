package mesh

import (
	"net/netip"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// captureDefaultsOf returns the mesh-wide capture settings that differ from the chart's, by pod annotation. The istiod can be nil.
func captureDefaultsOf(istiod *snapshot.Istiod) map[string]string {
	if istiod == nil {
		return nil
	}
	defaults := map[string]string{}
	for _, setting := range snapshot.CaptureDefaults {
		if value, isSet := istiod.Annotations[setting.OnIstiod()]; isSet {
			defaults[setting.Annotation] = value
		}
	}
	return defaults
}

// CaptureAnnotations returns the pod's annotations with the mesh-wide defaults of those that control traffic capture. It is read-only.
func (p *Proxy) CaptureAnnotations() map[string]string {
	if p.View == nil || len(p.View.CaptureDefaults) == 0 {
		return p.Pod.Annotations
	}
	return labels.Merge(p.View.CaptureDefaults, p.Pod.Annotations)
}

// The cluster IPs that Services of manifests get, in the primary cluster or a remote one.
var firstSynthesized, lastSynthesized = netip.MustParseAddr("10.97.0.0"), netip.MustParseAddr("10.163.255.255")

// synthesizedAddresses returns the addresses of the Services and pods that no cluster has assigned.
func synthesizedAddresses(snap *snapshot.Snapshot) map[netip.Addr]bool {
	addresses := map[netip.Addr]bool{}
	for _, cluster := range snap.Clusters() {
		for i := range cluster.Services {
			svc := &cluster.Services[i]
			if svc.Spec == nil || svc.Created > 0 {
				continue
			}
			if address, _ := netip.ParseAddr(svc.Spec.ClusterIP); firstSynthesized.Less(address) && address.Less(lastSynthesized) {
				addresses[address] = true
			}
		}
		for i := range cluster.Pods {
			for _, ip := range cluster.Pods[i].IPs {
				if address, err := netip.ParseAddr(ip); err == nil && cluster.Pods[i].Assumed {
					addresses[address] = true
				}
			}
		}
	}
	return addresses
}
