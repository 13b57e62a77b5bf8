package plugin_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// istiod applies no WAYPOINT patch to a sidecar, so the sidecar does not need the cluster that such a patch names.
func TestWaypointPatchIsNoDependencyOfSidecars(t *testing.T) {
	m := newOutageMesh(t)
	checker := meshtest.Workload{Name: "tools/checker"}.String() +
		meshtest.Object("Service", "tools/checker", "selector: {app: checker}", "ports: [{name: grpc, port: 8080}]")
	hidden := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*, istio-system/*]}]")
	for context, status := range map[string]int{"SIDECAR_INBOUND": breaks, "WAYPOINT": passes} {
		filter := meshtest.Object("EnvoyFilter", "shop/check",
			"configPatches: [{applyTo: HTTP_FILTER, match: {context: "+context+"}, patch: {operation: INSERT_FIRST, value: {name: check, "+
				"typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz, "+
				"grpc_service: {envoy_grpc: {cluster_name: 'outbound|8080||checker.tools.svc.cluster.local'}}}}}}]")
		m.diff(checker+filter, checker+filter+hidden, status, "")
	}
}
