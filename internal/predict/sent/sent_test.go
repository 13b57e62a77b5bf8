package sent_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
)

func TestEachFilterChainHasItsMessage(t *testing.T) {
	manifests := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
		meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 80}, {name: other, port: 81}]")
	view := mesh.New(meshtest.Load(t, manifests)[0]).Views[0]
	config, err := sent.NewSender(view).To(view.Proxies[0])
	if err != nil {
		t.Fatal(err)
	}
	matches := map[string]bool{}
	for _, listener := range config.Resources.LDS {
		for _, chain := range listener.Parts {
			matches[*chain.Match] = true
			if config.Message("lds", listener.Name, chain.Match) == nil {
				t.Errorf("listener %s has no message for the filter chain %q", listener.Name, *chain.Match)
			}
		}
	}
	if !matches["default"] {
		t.Error("no listener has a default filter chain")
	}
}
