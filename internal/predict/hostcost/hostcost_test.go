package hostcost_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/hostcost"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

func TestOf(t *testing.T) {
	cluster := &result.Resource{Name: "outbound|80||api.example", Bytes: 100, Parts: []result.Part{{Type: "STRICT_DNS"}}}
	a := &result.Audit{
		Scopes: []result.Scope{{ID: "s1", Resources: result.Resources{CDS: []*result.Resource{cluster}}}, {ID: "s2"}},
		Groups: []result.Group{
			{Scope: "s1", Namespace: "stock", Proxies: 4}, {Scope: "s2", Namespace: "tools", Proxies: 7},
			{Scope: "s1", Namespace: "shop", Proxies: 2}, {Scope: "s1", Namespace: "shop", Proxies: 3},
		},
	}
	costOf := func(host string) *result.HostCost {
		return hostcost.Of(a, &mesh.Mesh{}, host, hostxds.NewReader(a, host).Of)
	}
	cost := costOf("api.example")
	if cost.Total != (4+2+3)*100 || cost.DNSProxies != 4+2+3 || len(cost.Receivers) != 2 {
		t.Fatalf("got %+v", cost)
	}
	if largest := cost.Receivers[0]; largest.Namespace != "shop" || largest.Total != (2+3)*100 {
		t.Errorf("the largest receiver is %+v", largest)
	}
	if other := costOf("other.example"); other != nil {
		t.Errorf("a host that no proxy receives costs %+v", other)
	}
}
