package nametable_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/nametable"
)

// istiod joins the addresses of the ServiceEntries that a sidecar imports for one host (Istio pkg/dns/server/name_table.go).
func TestAddresses(t *testing.T) {
	entry := func(name, host, address, port string) string {
		return meshtest.Object("ServiceEntry", name, "hosts: ["+host+"], addresses: ["+address+"], exportTo: [.]",
			"ports: [{number: "+port+", name: tcp, protocol: TCP}]")
	}
	view := mesh.New(meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String()+
		entry("shop/a", "files.example", "192.0.2.1", "22")+entry("shop/b", "files.example", "192.0.2.2", "23")+
		entry("stock/a", "files.example", "192.0.2.3", "22")+entry("stock/b", "hidden.example", "192.0.2.4", "22"))[0]).Views[0]
	proxy := view.Proxies[0]
	s := scope.NewScoper(view, scope.NewRecorder()).For(proxy)
	for host, want := range map[string][]string{"files.example": {"192.0.2.1", "192.0.2.2"}, "hidden.example": nil} {
		if got := nametable.Addresses(s, proxy, host); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", host, got, want)
		}
	}
	// Each field has a tag and a length: the entry, its name, its value, two addresses and the registry.
	want := 6*2 + len("files.example") + 2*len("192.0.2.1") + len("External")
	if table := nametable.Build(s, proxy); table.Size() != int64(want) || table.EntrySize("files.example") != want {
		t.Errorf("%d bytes, want %d", table.Size(), want)
	}
}
