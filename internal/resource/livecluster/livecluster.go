// Package livecluster describes a mesh that was read from an API server, directly or through a snapshot file.
// Unlike manifests, such a mesh is complete: a resource that it lacks does not exist, unless its kind could not be read.
package livecluster

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// IsSourceOf reports whether the mesh was read from an API server. Manifests may have been overlaid on it.
func IsSourceOf(s *snapshot.Snapshot) bool {
	served := func(m *snapshot.Meta) bool {
		return m.Source.File == "" && m.Annotations[snapshot.AssumedAnnotation] == ""
	}
	return slices.ContainsFunc(s.Namespaces, func(n snapshot.Namespace) bool { return !n.Implied && served(&n.Meta) }) ||
		slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool { return served(&p.Meta) })
}

// HasExternalIstiod reports whether the cluster uses an istiod that is not in the input, such as a managed control plane.
func HasExternalIstiod(s *snapshot.Snapshot) bool { return lacksIstiod(s) && usesIstiod(s) }

// LacksIstio reports whether the cluster is known to have no istiod, sidecar injector or proxy.
func LacksIstio(s *snapshot.Snapshot) bool {
	return lacksIstiod(s) && !usesIstiod(s) && !IsUnread(s.Gaps, "Pod")
}

func lacksIstiod(s *snapshot.Snapshot) bool {
	for _, cluster := range s.Clusters() {
		if len(cluster.Istiods) > 0 {
			return false
		}
	}
	return s.Partial == "" && !IsUnread(s.Gaps, "Deployment") && IsSourceOf(s)
}

func usesIstiod(s *snapshot.Snapshot) bool {
	return len(s.Webhooks) > 0 || slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool { return p.Proxy != nil })
}

// ProxyVersion returns the version of the cluster's newest proxy, or "" if it is unknown. It is the best estimate for an
// istiod that cannot be read, because Istio does not support proxies that are newer than their control plane.
func ProxyVersion(s *snapshot.Snapshot) string {
	if !IsSourceOf(s) {
		return ""
	}
	images := map[string]bool{}
	for i := range s.Pods {
		if proxy := s.Pods[i].Proxy; proxy != nil {
			images[proxy.Image] = true
		}
	}
	var newest *version.Version
	for image := range images {
		v, err := version.ParseGeneric(imageref.Tag(image))
		if err != nil || v.Major() != 1 { // a vendor's own numbering
			continue
		}
		if newest == nil || newest.LessThan(v) {
			newest = v
		}
	}
	if newest == nil {
		return ""
	}
	return newest.String()
}
