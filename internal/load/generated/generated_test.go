package generated_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestApply(t *testing.T) {
	source := result.Source{File: "cart.yaml", Line: 7}
	key := snapshot.Key{Kind: "Service", Namespace: "shop", Name: "cart"}
	for port, isValid := range map[string]bool{"http": true, "http.cart": false} { // a port name is a DNS label
		base := snapshot.NewBuilder().Build()
		manifest := meshtest.Object("Service", "shop/cart", "ports: [{name: "+port+", port: 80}]")
		got, err := generated.Apply(t.Context(), base, []byte(manifest), source, overlay.Options{})
		switch {
		case isValid != (err == nil):
			t.Errorf("port %s: got the error %v", port, err)
		case isValid && (generated.FindMeta(got, key).Source != source || generated.FindMeta(base, key) != nil):
			t.Errorf("got %+v, and %+v in the original", got.Services, base.Services)
		}
	}
}
