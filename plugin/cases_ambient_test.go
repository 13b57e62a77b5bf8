package plugin_test

import (
	"slices"
	"strings"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// caseAudit returns the report of scope. For a mesh with a waypoint, it has the Envoy messages, because reports do not list endpoints.
func caseAudit(t *testing.T, file string) *result.Audit {
	t.Helper()
	if a := scopeJSON(t, file); !slices.ContainsFunc(a.Proxies, func(p result.Proxy) bool { return p.Kind == result.Waypoint }) {
		return a
	}
	read, err := load.Files(t.Context(), load.Options{Filenames: []string{file}})
	if err != nil {
		t.Fatal(err)
	}
	a, err := audit.Run(read.Snapshot(), audit.Options{Details: true, Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func hasTunneledEndpoint(list []*result.Resource, cluster, address string) bool {
	for _, r := range list {
		assignment, _ := r.Message.(*endpointv3.ClusterLoadAssignment)
		for _, locality := range assignment.GetEndpoints() {
			for _, e := range locality.GetLbEndpoints() {
				if r.Name == cluster && e.GetEndpoint().GetAddress().GetEnvoyInternalAddress().GetEndpointId() == address {
					return true
				}
			}
		}
	}
	return false
}

// hasWaypointRoute checks the notation CHAIN # * [@ namespace/virtualservice] [-> CLUSTER].
func hasWaypointRoute(list []*result.Resource, text, cluster string) bool {
	chain, _, _ := strings.Cut(text, " # ")
	_, source, _ := strings.Cut(text, " @ ")
	return anyPart(list, "main_internal", func(p *result.Part) bool {
		return p.Match != nil && *p.Match == "name:"+chain && (source == "" || p.By.Namespace+"/"+p.By.Name == source) &&
			(cluster == "" || slices.Contains(p.To, "inline-route -> "+cluster))
	})
}
