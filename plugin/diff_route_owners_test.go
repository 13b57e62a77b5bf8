package plugin_test

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestRemovedRouteOwnerIsIncomplete(t *testing.T) {
	rest := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String()
	with := func(metadata, image string) string {
		return rest + fmt.Sprintf("---\napiVersion: serving.knative.dev/v1\nkind: Service\nmetadata: {namespace: shop, %s}\n"+
			"spec: {template: {spec: {containers: [{image: %s}]}}}\n", metadata, image)
	}
	public, private := with("name: cart", "a"), with("name: cart, labels: {networking.knative.dev/visibility: cluster-local}", "a")
	for name, c := range map[string]struct {
		before, after string
		status        int
	}{
		"removed": {public, rest, 3}, "renamed": {public, with("name: basket", "a"), 3}, "made private": {public, private, 3},
		"added": {rest, public, 0}, "new image": {public, with("name: cart", "b"), 0}, "made public": {private, public, 0},
	} {
		if status, output := diffManifests(t, c.before, c.after); status != c.status {
			t.Errorf("%s: exit status %d, want %d\n%s", name, status, c.status, output)
		}
	}
}
