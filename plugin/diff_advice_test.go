package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var headlessDatabase = meshtest.Object("Service", "data/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]") +
	meshtest.Object("StatefulSet", "data/db", "serviceName: db, replicas: 2, selector: {matchLabels: {app: db}}",
		"template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}")

func TestConnectionToOwnPodIsNotKeptAccess(t *testing.T) {
	allowing := func(namespaces string) string {
		return registryOnlyMesh + headlessDatabase + meshtest.Object("AuthorizationPolicy", "data/db", "selector: {matchLabels: {app: db}}",
			"rules: [{from: [{source: {namespaces: ["+namespaces+"]}}]}]")
	}
	for kept, want := range map[string]bool{"shop": false, "data": true} {
		_, output := diffManifests(t, allowing(kept+", ops"), allowing(kept), "--all")
		if !strings.Contains(output, "still allowed") || strings.Contains(output, "= data/") != want {
			t.Errorf("%s stays allowed: data/db must keep access: %t\n%s", kept, want, output)
		}
	}
}
