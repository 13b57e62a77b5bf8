package lint

import (
	"reflect"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// This file finds the work that a comparison can skip, because it can only lead to findings that are the same on both sides.

// changedObjects returns the objects that are added, removed or edited. An edited one appears once for each side.
func changedObjects(base, head *result.Audit) (changed []result.Ref) {
	type version struct {
		key     snapshot.Key
		cluster string
		digest  string
		assumed bool
	}
	versionOf := func(o *result.Object) version { return version{objectKey(o.Ref), o.Cluster, o.Digest, o.Assumed} }
	for _, sides := range [][2]*result.Audit{{base, head}, {head, base}} {
		other := make(map[version]bool, len(sides[1].Objects))
		for i := range sides[1].Objects {
			other[versionOf(&sides[1].Objects[i])] = true
		}
		for i := range sides[0].Objects {
			if o := &sides[0].Objects[i]; !other[versionOf(o)] {
				changed = append(changed, o.Ref)
			}
		}
		if len(other) == 0 { // the audit does not list its objects
			changed = append(changed, result.Ref{})
		}
	}
	return changed
}

// sameBesideObjects reports whether two snapshots are equal in everything but their tables of objects, such as overrides and gaps.
func sameBesideObjects(base, head *snapshot.Snapshot) bool {
	all := func(*snapshot.Meta) bool { return true }
	rest := func(s *snapshot.Snapshot) reflect.Value { return reflect.ValueOf(*s.With(all, &snapshot.Snapshot{})) }
	x, y := rest(base), rest(head)
	for i := range x.NumField() {
		a, b := x.Field(i), y.Field(i)
		if empty := a.Kind() == reflect.Slice && a.Len()+b.Len() == 0; !empty && a.CanInterface() &&
			!reflect.DeepEqual(a.Interface(), b.Interface()) {
			return false
		}
	}
	return len(base.Remotes) == 0
}

// keepRoutes are the kinds that cannot change why a VirtualService has no routes.
var keepRoutes = []string{
	"AuthorizationPolicy", "PeerAuthentication", "RequestAuthentication", "NetworkPolicy", "DestinationRule", "Telemetry", "WasmPlugin",
}

// unroutedOnBothSides returns a function for Pass.settled, or nil if the change can affect any VirtualService.
func unroutedOnBothSides(before, after *Pass, changed []result.Ref) func(*mesh.VirtualService) bool {
	places := map[result.Ref]bool{} // whose existing findings a diff lists
	var hosts []string
	for _, object := range changed {
		if places[placeOf(object)] = true; slices.Contains(keepRoutes, object.Kind) {
			continue
		}
		if object.Kind != "VirtualService" {
			return nil
		}
		for _, p := range []*Pass{before, after} {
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
	return func(vs *mesh.VirtualService) bool {
		return !before.hasRoutes(vs) && !after.hasRoutes(vs) && !places[placeOf(vs.Ref())] && !slices.ContainsFunc(vs.Spec.GetHosts(), competes)
	}
}
