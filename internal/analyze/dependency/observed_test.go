package dependency

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// diff's verdict depends on Seen.Called, and suggest's Sidecars on the index.
func TestDiffAndIndexAgreeOnTraffic(t *testing.T) {
	entry := func(id, fields string) string {
		return object("networking.istio.io/v1", "ServiceEntry", id, "spec: {ports: [{name: tls, number: 443, protocol: TLS}], "+fields+"}")
	}
	m := mesh.New(read(t, deployment("shop/web", "")+deployment("shop/web-api", "")+
		object("v1", "Service", "shop/db", "spec: {clusterIP: None, selector: {app: web}, ports: [{name: tcp, port: 5432}]}")+
		object("v1", "Service", "shop/cart", "spec: {clusterIP: 10.96.7.7, ports: [{name: http, port: 80}]}")+
		object("v1", "Service", "shop/books", "spec: {type: ExternalName, externalName: "+ledger+"}")+
		entry("shop/range", "hosts: [range.test], addresses: [192.0.2.0/24]")+entry("shop/any", "hosts: ['*.example']")+
		entry("shop/api", "hosts: [api.example]")+entry("billing/bank", "hosts: [bank.example], exportTo: [.]")))
	view := m.Views[0]
	pod := view.Proxies[slices.IndexFunc(view.Proxies, func(p *mesh.Proxy) bool { return ClientOf(p.Pod).Name == "web" })]
	podAddress := view.Endpoints.Of("db.shop.svc.cluster.local", "shop")[0].Address
	logOf := func(pod string) string { return "[pod/" + pod + "/istio-proxy] cluster=outbound|80||" + ledger }
	for record, want := range map[string]string{
		"shop," + pod.Name + ",cart":  "[web>cart]",
		logOf("web-6d4b9c7f8d-x2k4q"): "[web>ledger]",
		logOf("web-api-x2k4q"):        "[web-api>ledger]",
		"shop,web,10.96.7.7":          "[web>cart]",
		"shop,web,192.0.2.9:443":      "[web>range]",
		"shop,web," + podAddress:      "[web>db]",
		"shop,web,198.51.100.1":       "[]",
		"shop,web,ledger.billing":     "[web>ledger]",
		"shop,web,db-0.db":            "[web>db]",
		"shop,web,cart.shop.svc.corp": "[web>cart]",
		"shop,web,books":              "[web>books web>ledger]",
		"shop,web,api.example":        "[web>api]",
		"shop,web,api.example:443":    "[web>api]",
		"shop,web,www.example":        "[web>*]",
		"shop,web,bank.example":       "[web>* web>bank]",
		"shop,web,*.example":          "[web>* web>api web>bank]",
	} {
		seen := &traffic.Seen{}
		if err := seen.Read(strings.NewReader(record)); err != nil {
			t.Fatal(err)
		}
		seen.Attribute(m, m)
		index := New(m, seen)
		for reader, uses := range map[string]func(Client, string) bool{
			"diff": func(c Client, host string) bool { return seen.Called(host, []string{c.String()}) },
			"index": func(c Client, host string) bool {
				return slices.ContainsFunc(index.Clients(host), func(r Record) bool { return r.Client == c && r.Kind == Observed })
			},
		} {
			var got []string
			for _, client := range []string{"web", "web-api"} {
				for _, svc := range view.Services {
					if uses(Client{"shop", client}, svc.Host) {
						got = append(got, client+">"+strings.Split(svc.Host, ".")[0])
					}
				}
			}
			slices.Sort(got)
			if fmt.Sprint(got) != want {
				t.Errorf("%s: %s has %v, want %s", record, reader, got, want)
			}
		}
	}
}
