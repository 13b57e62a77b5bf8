package unseen_test

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

func TestSidecars(t *testing.T) {
	other := unseen.Namespace(unseen.OtherNamespace)
	for want, places := range map[string][]string{
		"a sidecar in namespace a (assumed)":                                       {"namespace a", "namespace a"},
		"a sidecar in any other namespace (assumed)":                               {other},
		"a sidecar in namespaces a, b and 1 more or any other namespace (assumed)": {other, "namespace c", "namespace b", "namespace a"},
	} {
		if got := unseen.Sidecars(places, 2); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReword(t *testing.T) {
	for text, want := range map[string]string{
		fmt.Sprint("routed to ", unseen.AnyService, ".shop.svc.cluster.local:", unseen.AnyPort, "."): "routed to any Service in namespace shop.",
		fmt.Sprint("outbound|", unseen.AnyPort, "||cart.shop"):                                       "outbound|PORT||cart.shop",
		"outbound|8080||cart.shop": "outbound|8080||cart.shop",
	} {
		if got := unseen.Reword(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWithoutSidecars(t *testing.T) {
	a := &result.Audit{
		Proxies: []result.Proxy{{Group: "g1", Idle: true, AssumedFor: "namespace a"}, {Group: "g2", Idle: true}, {Group: "g3"}},
		Groups:  []result.Group{{ID: "g1"}, {ID: "g2"}, {ID: "g3", Proxies: 1}},
	}
	got := unseen.WithoutSidecars(a)
	if len(got.Proxies) != 2 || len(got.Groups) != 2 || got.Groups[0].ID != "g2" {
		t.Errorf("want the idle and the running proxy, got %+v", got)
	}
	if len(unseen.SidecarsOf(a)) != 1 {
		t.Error("the original audit has lost its assumed sidecar")
	}
}
