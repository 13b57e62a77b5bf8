package livereport_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/plugin/internal/livereport"
)

// The end-to-end tests show that a real API server needs each permission of deploy/rbac.yaml.
func TestDefaultRolesEqualTheManifest(t *testing.T) {
	_, config := apistub.New(t, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
	permissions, err := load.RequiredPermissions(t.Context(), load.LiveOptions{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	if err := livereport.Roles(&printed, permissions, nil); err != nil {
		t.Fatal(err)
	}
	manifest, err := os.ReadFile("../../../deploy/rbac.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, component := range []string{"configmaps", "proxy-logs"} {
		optional, err := os.ReadFile("../../../deploy/" + component + "/role.yaml")
		if err != nil {
			t.Fatal(err)
		}
		manifest = fmt.Appendf(manifest, "\n---\n%s", optional)
	}
	if diff := cmp.Diff(grants(t, string(manifest)), grants(t, printed.String())); diff != "" {
		t.Errorf("-manifest +printed:\n%s", diff)
	}
}

func grants(t *testing.T, text string) map[string]bool {
	t.Helper()
	out := map[string]bool{}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var role rbacv1.Role
		if err := yaml.UnmarshalStrict([]byte(document), &role); err != nil {
			t.Fatal(err)
		}
		for _, rule := range role.Rules {
			for _, group := range rule.APIGroups {
				for _, resource := range rule.Resources {
					for _, verb := range rule.Verbs {
						out[fmt.Sprintln(role.Kind, role.Namespace, role.Name, verb, group, resource, rule.ResourceNames)] = true
					}
				}
			}
		}
	}
	return out
}
