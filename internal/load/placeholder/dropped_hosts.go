package placeholder

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// droppedHostGaps reports the hosts that Gateways stop serving, if only the chart of an unrendered release can have their routes.
// No request to such a host works in the base revision, so none would be lost.
func (x *index) droppedHostGaps(before *index) (gaps []result.Gap) {
	owner := slices.IndexFunc(x.unrendered, func(r release.Release) bool {
		isApplication := !r.ControlPlane && x.namespaces[r.Namespace] != nil && x.mayBeInMesh(r.Namespace)
		return r.Chart != "" && !r.Partial && (r.DownloadFailed || isApplication)
	})
	if owner < 0 {
		return nil
	}
	old := declaredHosts(before.files)
	routed, served := hostsOf(old, false), hostsOf(declaredHosts(x.files), true)
	for _, o := range before.files.Objects {
		for _, host := range slices.Compact(old[keyOf(o.Obj)]) { // a route covers its own hosts
			if !slices.ContainsFunc(routed, func(other string) bool { return hostname.Overlap(host, other) }) &&
				!slices.ContainsFunc(served, func(other string) bool { return hostname.Within(host, other) }) {
				gaps = append(gaps, effect.Unknown("host-removed", refOf(o),
					effect.Problem("the change stops serving %s.", host).
						Explain("No route in the input has this host, but the chart of release %s might define one.", x.unrendered[owner].Name).
						Next("%s", remedy(&x.unrendered[owner]))))
			}
		}
	}
	return gaps
}

// hostsOf returns the hosts of either the Gateways or the routes. A route without hosts has those of its Gateway.
func hostsOf(declared map[snapshot.Key][]string, gateways bool) (hosts []string) {
	for key, list := range declared {
		if strings.HasPrefix(key.Kind, "Gateway") == gateways {
			hosts = append(append(hosts, list...), cmp.Or(cmp.Or(list...), "*"))
		}
	}
	return hosts
}
