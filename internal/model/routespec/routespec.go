// Package routespec answers questions about all routes of a VirtualService.
package routespec

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ComesFrom reports whether a VirtualService is one of some resources, was translated from one, or has the routes of one.
func ComesFrom(vs *mesh.VirtualService, resources map[snapshot.Key]bool) bool {
	own := vs.Ref()
	found := resources[snapshot.Key{Kind: own.Kind, Namespace: own.Namespace, Name: own.Name}]
	for _, origin := range vs.Origins {
		found = found || resources[origin.Object.Key()]
	}
	return found
}

// IsExportedTo reports whether the proxies of a namespace can see a VirtualService.
func IsExportedTo(vs *mesh.VirtualService, namespace string) bool {
	return slices.ContainsFunc(vs.ExportTo, func(to string) bool {
		if to == "." {
			to = vs.Namespace
		}
		return to == "*" || to == namespace
	})
}

// SourceLabels returns the selectors with which the matches of a VirtualService choose clients.
func SourceLabels(spec *networking.VirtualService) (all []map[string]string) {
	for _, route := range spec.GetHttp() {
		all = appendSourceLabels(all, route.GetMatch())
	}
	for _, route := range spec.GetTcp() {
		all = appendSourceLabels(all, route.GetMatch())
	}
	for _, route := range spec.GetTls() {
		all = appendSourceLabels(all, route.GetMatch())
	}
	return all
}

func appendSourceLabels[M interface{ GetSourceLabels() map[string]string }](all []map[string]string, matches []M) []map[string]string {
	for _, match := range matches {
		if labels := match.GetSourceLabels(); len(labels) > 0 {
			all = append(all, labels)
		}
	}
	return all
}

// BoundToGateways returns the routes that name a gateway. If no service has one of their hosts, its clients are outside the mesh.
func BoundToGateways(views []*mesh.View) map[result.Ref]bool {
	bound := map[result.Ref]bool{}
	for _, view := range views {
		for _, vs := range view.VirtualServices {
			if slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return name != "mesh" }) {
				bound[vs.Ref()] = true
			}
		}
	}
	return bound
}
