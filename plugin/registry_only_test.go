package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// Under REGISTRY_ONLY, a sidecar blocks each host without a ServiceEntry.
func TestRegistryOnlyNamesTheHostsOfManifests(t *testing.T) {
	mesh := func(mode string, labels ...string) string {
		return meshtest.MeshConfig("outboundTrafficPolicy: {mode: "+mode+"}") + meshtest.Namespace("shop", labels...) +
			meshtest.Namespaces("web") + appWithService("web/web")
	}
	const injected = "istio-injection: enabled"
	bases := map[string]string{"the mode changes": mesh("ALLOW_ANY", injected), "a namespace joins": mesh("REGISTRY_ONLY")}
	for name, before := range bases {
		check := func(variant string, variables ...string) string {
			base := closedRepository.with(repository{"mesh.yaml": before, "app.yaml": appWithEnv("shop/labels", variables...)})
			output := expectPullRequest(t, name+variant, breaks, base, base.with(repository{"mesh.yaml": mesh("REGISTRY_ONLY", injected)}))
			return strings.Join(strings.Fields(output), " ")
		}
		for output, texts := range map[string][]string{
			check("", "CARRIER_URL=https://api.carrier.example", "CDN_URL=https://static.example"): {
				"api.carrier.example (used by shop/labels)", "adds ServiceEntry shop/api-carrier-example", "+kind: ServiceEntry",
				"still does not pass, because of requests to unlisted hosts", "!No client is known", "!static.example",
			},
			// A ServiceEntry for TCP needs addresses, so there is no patch.
			check(", database", "DB_URL=postgres://db.vendor.example/labels"): {
				"Add a ServiceEntry for db.vendor.example.", "no unlisted host",
			},
			check(", both", "CARRIER_URL=https://api.carrier.example", "DB_URL=postgres://db.vendor.example/labels"): {
				"because of requests to db.vendor.example and requests to unlisted hosts.", "!need --accept",
			},
			check(", no address", "LEVEL=debug"): {"No client is known", "!ServiceEntry"},
		} {
			for _, text := range texts {
				if bare, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(output, bare) == isAbsent {
					t.Errorf("%s: want %q:\n%s", name, text, output)
				}
			}
		}
	}
}
