package hostreport_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var (
	object    = meshtest.Object
	workloads = meshtest.Namespaces("shop", "stock", "edge") + meshtest.Workload{Name: "shop/web"}.String() +
		meshtest.Workload{Name: "stock/items"}.String() + meshtest.GatewayWorkload("edge/door") + meshtest.GatewayWorkload("edge/unused")
)

func entry(name, host string, fields ...string) string {
	return object("ServiceEntry", name, append(fields, "hosts: ['"+host+"'], ports: [{number: 80, name: http, protocol: HTTP}]")...)
}

func gateway(hosts string) string {
	return object("Gateway", "edge/door", "selector: {app: door}",
		"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ["+hosts+"]}]")
}

func route(host, action string) string {
	return object("VirtualService", "edge/route", "hosts: ['"+host+"'], gateways: [door], http: [{"+action+"}]")
}

func routeTo(host, destination string) string {
	return route(host, "route: [{destination: {host: "+destination+"}}]")
}

func rowOf(t *testing.T, manifests, name, workload string) (result.HostGroup, *result.HostReport) {
	t.Helper()
	reporter := hostreport.New(predict(t, manifests, ""))
	host, found := reporter.Find(name)
	if !found {
		t.Fatalf("no host %s", name)
	}
	report := reporter.Report(host)
	i := slices.IndexFunc(report.Groups, func(g result.HostGroup) bool { return slices.Contains(g.Workloads, workload) })
	if i < 0 {
		t.Fatalf("no row has %s: %+v", workload, report.Groups)
	}
	return report.Groups[i], report
}

// The expected types follow from VIS-2, CDS-12, RDS-2 and SC-9 in conformance/rules.md.
func TestRows(t *testing.T) {
	const host = "rates.example"
	public, private := entry("shop/rates", host), entry("shop/rates", host, "exportTo: [.]")
	door := gateway("'*'")
	exposed := door + routeTo(host, host)
	selective := meshtest.MeshConfig("discoverySelectors: [{matchLabels: {istio-injection: enabled}}]") + meshtest.Namespace("tools")
	for name, c := range map[string]struct {
		resources, host, workload string
		want                      string // the xDS types, "knows" and "NC"
		because                   string
	}{
		"sidecar":                   {public, host, "stock/items", "rds cds knows", "no Sidecar applies"},
		"gateway without a route":   {public, host, "edge/door", "cds knows", "a gateway receives"},
		"gateway without a Gateway": {exposed, host, "edge/unused", "", "no route for this host is bound"},
		"hidden from a sidecar":     {private, host, "stock/items", "", "exportTo"},
		"hidden from a gateway":     {private + exposed, host, "edge/door", "rds NC", "exportTo"},
		"redirect":                  {private + door + route(host, "redirect: {uri: /a}"), host, "edge/door", "rds", "exportTo"},
		"mirror": {
			private + entry("edge/other", "other.example") + door +
				route("a.example", "route: [{destination: {host: other.example}}], mirror: {host: "+host+"}"),
			host, "edge/door", "rds", "exportTo",
		},
		"undefined subset": {public + door + routeTo(host, host+", subset: v2"), host, "edge/door", "rds cds knows NC", "subset v2"},
		"not imported": {
			public + object("Sidecar", "stock/default", "egress: [{hosts: [./*]}]"), host, "stock/items", "", "does not import",
		},
		"gateway's host on port 80": {
			public + door + object("Service", "stock/items", "selector: {app: items}, ports: [{name: http, port: 9080}]") +
				strings.Replace(routeTo("www.example", itemsHost), "[door]", "[door, mesh]", 1),
			itemsHost, "shop/web", "rds cds knows", "no Sidecar applies",
		},
		"filtered target of an alias": {
			public + door + filteringIstiod + object("Service", "edge/alias", "type: ExternalName, ports: [{port: 80}], externalName: "+host) +
				routeTo("www.example", "alias"),
			host, "edge/door", "rds NC", "alias.edge",
		},
		"TCP port":              {strings.Replace(public, "HTTP", "TCP", 1), host, "stock/items", "lds cds knows", "no Sidecar applies"},
		"route for a host":      {public + door + routeTo("www.example", host), "www.example", "edge/door", "rds knows", "defines routes"},
		"route to a host":       {public + door + routeTo("www.example", host), host, "edge/door", "rds cds knows", "a gateway receives"},
		"route for gateways":    {public + door + routeTo("www.example", host), "www.example", "shop/web", "", "applies to sidecars"},
		"wildcard route":        {public + door + routeTo("*.example.org", host), "a.example.org", "edge/door", "rds knows", "defines routes"},
		"host of a Gateway":     {public + gateway("a.example") + routeTo("*", host), "a.example", "edge/door", "rds knows", "defines routes"},
		"undefined destination": {door + routeTo("www.example", host), host, "edge/door", "rds NC", "no Service or ServiceEntry"},
		"undiscovered":          {selective + entry("tools/rates", host), host, "shop/web", "", "discoverySelectors"},
		"other revision":        {meshtest.Labeled(public, "istio.io/rev: canary"), host, "shop/web", "", "revision canary"},
		"alias": {
			public + object("Service", "shop/alias", "type: ExternalName, externalName: "+host), "alias.shop", "stock/items", "rds knows", "alias",
		},
		"inbound only": {
			object("Service", "shop/web", "selector: {app: web}, ports: [{name: http, port: 80}]") +
				object("Sidecar", "shop/default", "egress: [{hosts: [stock/*]}]"),
			"web.shop", "shop/web", "", "does not import",
		},
	} {
		t.Run(name, func(t *testing.T) {
			row, _ := rowOf(t, workloads+c.resources, c.host, c.workload)
			var facts []string
			for _, fact := range []struct {
				name   string
				isTrue bool
			}{
				{"lds", row.Receives.LDS > 0 && (row.Receives.RDS == 0 || c.workload == "edge/door")}, // a sole HTTP service has its listener
				{"rds", row.Receives.RDS > 0}, {"cds", row.Receives.CDS > 0}, {"knows", row.Knows}, {"NC", len(row.MissingClusters) > 0},
			} {
				if fact.isTrue {
					facts = append(facts, fact.name)
				}
			}
			if got := strings.Join(facts, " "); got != c.want || !strings.Contains(row.Because.Text, c.because) {
				t.Errorf("%q because %q, want %q because %q", got, row.Because.Text, c.want, c.because)
			}
		})
	}
}

func TestEachProxyIsListedUnderItsOwnEntry(t *testing.T) {
	manifests := workloads + entry("shop/narrow", "maps.example", "exportTo: [.]") + entry("edge/wide", "maps.example")
	for workload, want := range map[string]string{"shop/web": "narrow", "stock/items": "wide"} {
		if row, _ := rowOf(t, manifests, "maps.example", workload); row.Service.Name != want {
			t.Errorf("%s uses %+v, want %s", workload, row.Service, want)
		}
	}
}

func TestMostSpecificWildcard(t *testing.T) {
	reporter := hostreport.New(predict(t, workloads+entry("shop/a", "*.example.org")+entry("shop/b", "*.eu.example.org"), ""))
	for name, want := range map[string]string{"a.eu.example.org": "*.eu.example.org", "A.example.org.": "*.example.org", "example.com": ""} {
		if got, _ := reporter.Find(name); got != want {
			t.Errorf("%s means %q, want %q", name, got, want)
		}
	}
}

// A client that is no pod of the Service has one listener for each of 3 pods and 2 ports (HL-1).
func TestPodOfHeadlessService(t *testing.T) {
	manifests := workloads + meshtest.Workload{Name: "stock/db", Stateful: true, Replicas: 3}.String() +
		object("Service", "stock/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp-a, port: 5432}, {name: tcp-b, port: 5433}]")
	row, report := rowOf(t, manifests, "db.stock", "shop/web")
	if pods := report.Headless; row.Counts.LDS != 6 || pods.Pods != 3 || pods.PodListeners != 2 || 3*pods.PodBytes != row.Receives.LDS {
		t.Errorf("%+v, with %d listeners of %d bytes", pods, row.Counts.LDS, row.Receives.LDS)
	}
}
