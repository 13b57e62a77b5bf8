// Package uninject predicts what a pod looks like after it restarts without its sidecar.
package uninject

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// agentPort is where the injector points a pod's prometheus.io annotations.
const agentPort = 15020

// Pod removes what the injector added to a pod. The template of the pod's workload can be nil.
// The pod gets maps of its own, so a shallow copy of a snapshot's row is safe to pass.
func Pod(pod, template *snapshot.Pod) {
	pod.Proxy = nil
	pod.Labels = without(pod.Labels, "security.istio.io/tlsMode", "networking.istio.io/tunnel")
	pod.Annotations = without(pod.Annotations, "sidecar.istio.io/status", "istio.io/rev")
	pod.Ports = slices.DeleteFunc(slices.Clone(pod.Ports), func(p snapshot.ContainerPort) bool {
		return p.Container == snapshot.ProxyContainerName
	})
	switch {
	case template != nil:
		pod.Checks = template.Checks
	case pod.Checks != nil && pod.Checks.Scrape != nil && pod.Checks.Scrape.Port == agentPort:
		pod.Checks = &snapshot.PodChecks{Probes: pod.Checks.Probes}
	}
}

// InjectedLabels are the labels that the injector can add to a pod.
var InjectedLabels = []string{
	"security.istio.io/tlsMode", "service.istio.io/canonical-name", "service.istio.io/canonical-revision",
	"networking.istio.io/tunnel", "topology.istio.io/network",
}

// Labels returns the labels with which a pod reaches the injector. If the template is nil, they are assumed to be the pod's own.
func Labels(pod, template *snapshot.Pod) map[string]string {
	if template == nil {
		return pod.Labels
	}
	isWritten := func(key string) bool { return template.Labels[key] != "" }
	return without(pod.Labels, slices.DeleteFunc(slices.Clone(InjectedLabels), isWritten)...)
}

func without(m map[string]string, keys ...string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, m)
	for _, key := range keys {
		delete(out, key)
	}
	return out
}
