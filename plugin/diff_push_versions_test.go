package plugin_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// TestPushesByVersion follows canSendPartialFullPushes, deltaConfigTypes and DependsOnConfig in each Istio version.
// Every change concerns team-0, so the resources of other teams are sent only when istiod resends a complete type.
func TestPushesByVersion(t *testing.T) {
	mesh := teamMesh("none")
	route := teamResource("VirtualService", "team-0", "web", "hosts: [web], http: [{route: [{destination: {host: web}}]}]")
	rule := teamResource("DestinationRule", "team-0", "web", "host: web")
	peers := "{apiVersion: security.istio.io/v1, kind: PeerAuthentication, metadata: {name: a, namespace: team-0}, spec: {}}\n"
	type resent struct{ clusters, endpoints bool }
	for version, want := range map[string]struct {
		route, rule, both resent
		peerListeners     int
	}{
		"1.25.0": {resent{clusters: true}, resent{endpoints: true}, resent{true, true}, 6},
		"1.29.0": {resent{clusters: true}, resent{endpoints: true}, resent{true, true}, 1},
		"1.30.0": {both: resent{endpoints: true}, peerListeners: 1},
		"1.31.0": {both: resent{endpoints: true}, peerListeners: 1},
		"1.32.0": {peerListeners: 1},
	} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			flag, base := "--istio-version="+version, writeMesh(t, mesh)
			check := func(want resent, added ...string) {
				head := writeMesh(t, slices.Concat(mesh, added))
				a := scopeDetails(t, head, flag)
				var bytes int64
				for i := range a.Groups {
					g := &a.Groups[i]
					unsent := func(list []*result.Resource) (sum int64) {
						for _, r := range list {
							isChanged := strings.Contains(r.Name, ".team-0.") && slices.Contains(added, rule)
							if strings.HasPrefix(r.Name, "outbound|") && !isChanged {
								sum += r.Bytes
							}
						}
						return sum
					}
					bytes += g.Bytes.Total
					if !want.clusters {
						bytes -= unsent(a.ScopeByID(g.Scope).Resources.CDS)
					}
					if !want.endpoints {
						bytes -= unsent(a.ScopeByID(g.Scope).Resources.EDS)
					}
				}
				if got := diffOf(t, base, head, flag).Push.Bytes; got != bytes {
					t.Errorf("got %d bytes, want %d for %+v:\n%s", got, bytes, want, added)
				}
			}
			check(want.route, route)
			check(want.rule, rule)
			check(want.both, route, rule)
			got := diffOf(t, base, writeMesh(t, append(slices.Clone(mesh), peers)), flag).Push.Inputs[0].Proxies.LDS
			if got != want.peerListeners {
				t.Errorf("a PeerAuthentication sends listeners to %d proxies, want %d", got, want.peerListeners)
			}
		})
	}
}
