package change_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// Each change moves the import of the server from an edited Sidecar to a new one, which must be applied first.
func TestImportsMoveBetweenSidecarsOfTheSamePods(t *testing.T) {
	mesh := meshtest.Namespaces("a", "b") + meshtest.Workload{Name: "a/web"}.String() + meshtest.Workload{Name: "b/server"}.String() +
		meshtest.Object("Service", "b/server", "selector: {app: server}", "ports: [{name: http, port: 80}]") +
		meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	const wide, narrow = "egress: [{hosts: [./*, b/*]}]", "egress: [{hosts: [./*]}]"
	for _, c := range []struct{ edited, added, selector string }{
		{"a/default", "a/web", "workloadSelector: {labels: {app: web}}"},
		{"istio-system/default", "a/default", ""},
	} {
		sides := meshtest.Load(t, mesh+meshtest.Object("Sidecar", c.edited, wide),
			mesh+meshtest.Object("Sidecar", c.edited, narrow)+meshtest.Object("Sidecar", c.added, c.selector, wide))
		text := strings.Join(strings.Fields(strings.Join(completeDiff(t, sides[0], sides[1], false), " ")), " ")
		if want := "Apply Sidecar " + c.added + " before you apply Sidecar " + c.edited; !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}
