package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// This file finds the work that a comparison can skip, because it can only lead to findings that are the same on both sides.

// listedPlaces returns the places whose old findings a diff lists. For an edited resource, that is its place in the head.
func listedPlaces(changed []result.Ref) map[result.Ref]bool {
	places := map[result.Ref]bool{}
	for i, object := range changed {
		if i+1 == len(changed) || objectKey(changed[i+1]) != objectKey(object) {
			places[placeOf(object)] = true
		}
	}
	return places
}

// keepRoutes are the kinds that cannot change why a VirtualService has no routes.
var keepRoutes = []string{
	"AuthorizationPolicy", "PeerAuthentication", "RequestAuthentication", "NetworkPolicy", "DestinationRule", "Telemetry", "WasmPlugin",
}

// unroutedOnBothSides returns a function for Pass.settled, or nil if the change can affect any VirtualService.
func unroutedOnBothSides(before, after *Pass, changed []result.Ref) func(*mesh.VirtualService) bool {
	places := listedPlaces(changed)
	var hosts []string
	for _, object := range changed {
		if slices.Contains(keepRoutes, object.Kind) {
			continue
		}
		if !slices.Contains(routeKinds, object.Kind) {
			return nil
		}
		for _, p := range []*Pass{before, after} {
			if object.Kind != "VirtualService" {
				hosts = append(hosts, p.hostsOfTranslated(objectKey(object))...)
				continue
			}
			vs := snapshot.Find(p.Mesh.Snapshot.VirtualServices, objectKey(object))
			if vs == nil {
				continue
			}
			if len(vs.Spec.GetHosts()) == 0 { // a delegate
				return nil
			}
			for _, view := range p.Mesh.Views {
				for _, host := range vs.Spec.GetHosts() {
					hosts = append(hosts, strings.ToLower(view.ResolveHost(host, vs.Namespace)))
				}
			}
		}
	}
	competes := func(host string) bool {
		return slices.ContainsFunc(hosts, func(other string) bool { return hostname.Overlap(strings.ToLower(host), other) })
	}
	listed := map[snapshot.Key]bool{} // the two sides can be different directories
	routed := [2]map[string]map[string]bool{before.routed(), after.routed()}
	for _, p := range []*Pass{before, after} {
		for _, vs := range p.written() {
			listed[objectKey(vs.Ref())] = listed[objectKey(vs.Ref())] || places[placeOf(vs.Ref())]
		}
	}
	return func(vs *mesh.VirtualService) bool {
		name := vs.Namespace + "/" + vs.Name
		return len(routed[0][name])+len(routed[1][name]) == 0 && !listed[objectKey(vs.Ref())] &&
			!slices.ContainsFunc(vs.Spec.GetHosts(), competes)
	}
}

// hostsOfTranslated returns the hosts of the VirtualServices that istiod makes of a Gateway API route.
func (p *Pass) hostsOfTranslated(route snapshot.Key) (hosts []string) {
	wanted := map[snapshot.Key]bool{route: true}
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if routespec.ComesFrom(vs, wanted) {
				hosts = append(hosts, vs.Spec.GetHosts()...)
			}
		}
	}
	return hosts
}
