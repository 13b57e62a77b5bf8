package suggest

import (
	"slices"
	"testing"
)

func TestKeptImports(t *testing.T) {
	const everything = `egress: [{hosts: ["*/*"]}]`
	for name, c := range map[string]struct {
		mesh      string
		reason    KeptReason
		workloads []string
	}{
		"forwarder with its own Sidecar": {deployment("shop/traefik", 1, ""), KeptForwarder, []string{"deployment/traefik"}},
		"pinned Sidecar": {
			object("Sidecar", `shop/default, annotations: {mesh-audit/keep-imports: "true"}`, everything), KeptPinned, []string{"deployment/web"},
		},
		"owned Sidecar": {
			object("Sidecar", "shop/default, ownerReferences: [{apiVersion: a/v1, kind: App, name: a, uid: a, controller: true}]", everything),
			KeptOwned, []string{"deployment/web"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+meshConfig("{}")+c.mesh, webToA, Options{Namespace: "shop"})
			if len(r.KeptImports) != 1 {
				t.Fatalf("got %+v, want one entry", r.KeptImports)
			}
			if got := r.KeptImports[0]; got.Reason != c.reason || !slices.Equal(got.Workloads, c.workloads) {
				t.Errorf("got %+v, want %s for %v", got, c.reason, c.workloads)
			}
		})
	}
}

// If all proxies of a mesh keep their imports, they receive all of its bytes.
func TestKeptBytes(t *testing.T) {
	mesh := meshConfig("{}") + deployment("shop/traefik", 3, "") + service("api/a", httpPort) + service("api/b", httpPort)
	r := run(t, mesh, "shop,traefik,a.api\n", Options{})
	if want := totalBytes(t, mesh); len(r.KeptImports) != 1 || r.KeptImports[0].Bytes != want {
		t.Errorf("got %+v, want %d bytes", r.KeptImports, want)
	}
}
