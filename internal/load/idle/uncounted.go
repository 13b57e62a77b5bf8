package idle

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	injectionlabels "github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// deployers are custom resources that deploy manifests. Their manifests are either rendered or reported as a limitation.
var deployers = []string{"HelmRelease", "Kustomization", "Application", "ApplicationSet", "ResourceSet"}

// Uncounted lists the resources in manifests that can have more pods in a cluster than were synthesized for them.
// The resources of operators come first, and among them those whose namespace is in the mesh.
func Uncounted(s *snapshot.Snapshot, customResources []snapshot.Key) (list []result.Uncounted) {
	if s.Running() {
		return nil
	}
	inMesh := meshNamespaces(s)
	customResources = slices.Compact(slices.SortedFunc(slices.Values(customResources), snapshot.Key.Compare))
	for _, wanted := range []bool{true, false} {
		for _, key := range customResources {
			if inMesh[key.Namespace] == wanted && !slices.Contains(deployers, key.Kind) {
				ref := result.Ref{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}
				key.Kind = effect.KnativeService
				if _, isKnative := s.Elsewhere[key]; isKnative && ref.Kind == "Service" {
					ref.Kind = key.Kind
				}
				list = append(list, result.Uncounted{Object: ref, Reason: result.CreatedByOperator})
			}
		}
	}
	hasNodes := slices.ContainsFunc(s.Nodes, func(n snapshot.Node) bool { return n.Annotations[snapshot.AssumedAnnotation] == "" })
	running := runningPods(s)
	for i := range s.Workloads {
		w := &s.Workloads[i]
		pods := running[clientKey(w)]
		isScalable := w.Kind == "Deployment" || w.Kind == "StatefulSet" || effect.IsRolloutKind(w.Definition().Kind)
		switch {
		case w.Placeholder() || w.Owner.Kind != "":
		case w.Kind == "DaemonSet" && !hasNodes && len(pods) == 1 && pods[0].Proxy != nil:
			list = append(list, result.Uncounted{Object: w.Ref(), Reason: result.NodesUnknown})
		case len(pods) == 0 && w.Replicas == 0 && inMesh[w.Namespace] && isScalable:
			list = append(list, result.Uncounted{Object: w.Definition(), Reason: result.NoReplicas})
		}
	}
	return list
}

// HasPodListeners reports whether sidecars get a listener for each pod of a Kubernetes Service on one of its ports (HL-1).
func HasPodListeners(svc *mesh.Service, port mesh.Port) bool {
	return svc.Kubernetes && svc.Headless() && (port.Protocol.IsTCP() || port.Protocol.IsAuto())
}

// HeadlessWithoutPods lists the headless TCP Services in manifests whose pods are missing, because each pod adds listeners.
func HeadlessWithoutPods(m *mesh.Mesh) (list []result.Uncounted) {
	if m.Snapshot.Running() {
		return nil
	}
	for _, view := range m.Views {
		for _, svc := range view.Services {
			if len(svc.Selector) == 0 || !slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return HasPodListeners(svc, port) }) {
				continue
			}
			_, hasPlaceholder := inventory.AssumedBackend(m.Snapshot, svc.Host)
			lacksPods := hasPlaceholder || len(view.Endpoints.Of(svc.Host, svc.Namespace)) == 0
			uncounted := result.Uncounted{Object: svc.Ref, Reason: result.HeadlessPods}
			if lacksPods && !slices.Contains(list, uncounted) {
				list = append(list, uncounted)
			}
		}
	}
	return list
}

func meshNamespaces(s *snapshot.Snapshot) map[string]bool {
	inMesh := map[string]bool{}
	for i := range s.Namespaces {
		labels := s.Namespaces[i].Labels
		inMesh[s.Namespaces[i].Name] = injectionlabels.Requested(labels) || snapshot.RequestsAmbient(labels, nil)
	}
	for i := range s.Pods {
		if s.Pods[i].Proxy != nil {
			inMesh[s.Pods[i].Namespace] = true
		}
	}
	return inMesh
}
