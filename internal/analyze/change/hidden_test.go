package change_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// Each fault alone breaks the route. Adding one to another must fail, and repairing either of the two must pass.
func TestNewFaultBesideAnOldOne(t *testing.T) {
	object := meshtest.Object
	working := meshtest.Namespaces("shop") + meshtest.GatewayWorkload("shop/ingress") +
		meshtest.Workload{Name: "shop/web"}.String() +
		meshtest.Workload{Name: "shop/cart", Replicas: 7, Ports: "{containerPort: 8080}"}.String() +
		object("Service", "shop/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80}]") +
		object("Service", "shop/cart", "selector: {app: cart}",
			"ports: [{name: http, port: 80, targetPort: 8080}, {name: http-admin, port: 90}]") +
		object("Gateway", "shop/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
		object("VirtualService", "shop/site", "hosts: [a.example.com]", "gateways: [public, mesh]",
			"http: [{route: [{destination: {host: cart, port: {number: 80}}}]}]")
	add := func(text string) func(string) string { return func(mesh string) string { return mesh + text } }
	faults := map[string]func(string) string{
		"port":     strings.NewReplacer("port: {number: 80}", "port: {number: 81}").Replace,
		"subset":   strings.NewReplacer("host: cart, port", "host: cart, subset: v9, port").Replace,
		"replicas": strings.NewReplacer("replicas: 7", "replicas: 0").Replace,
		"selector": strings.NewReplacer("selector: {app: cart}", "selector: {app: kart}").Replace,
		"policy":   add(object("AuthorizationPolicy", "shop/none", "selector: {matchLabels: {app: cart}}")),
		"abort":    strings.NewReplacer("[{route:", "[{fault: {abort: {httpStatus: 500, percentage: {value: 100}}}, route:").Replace,
		"gateway":  add(object("AuthorizationPolicy", "shop/closed", "selector: {matchLabels: {app: ingress}}")),
		"target":   strings.NewReplacer("targetPort: 8080", "targetPort: 9999").Replace,
		"name":     strings.NewReplacer("targetPort: 8080", "targetPort: web").Replace,
		"network":  add(object("NetworkPolicy", "shop/closed", "podSelector: {matchLabels: {app: cart}}")),
		"tls": add(object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}") +
			object("DestinationRule", "shop/cart", "host: cart", "trafficPolicy: {tls: {mode: DISABLE}}")),
	}
	for old, added := range map[string]string{
		"port": "subset replicas selector policy tls abort", "subset": "port replicas selector policy tls",
		"replicas": "port subset selector policy tls",
		"selector": "port subset policy tls name network", "name": "port subset selector policy tls network",
		"policy": "port subset replicas selector tls", "tls": "port subset replicas selector policy",
		"abort": "port subset replicas selector policy tls", "gateway": "port subset replicas selector tls",
		"network": "port selector",
	} {
		if old != "name" { // both edit the same field
			added += " target"
		}
		for name := range strings.FieldsSeq(added) {
			sides := audited(t, audit.Selection{}, faults[old](working), faults[name](faults[old](working)))
			for i, want := range []bool{true, false} {
				d, err := change.Diff(t.Context(), sides[i].Side, sides[1-i].Side, change.Options{})
				if err != nil {
					t.Fatal(err)
				}
				for _, client := range []string{result.Router, result.Sidecar} {
					// A client that a policy already denied loses nothing. Only a gateway's route shows that the request is meant to work.
					if want && client == result.Sidecar && (old == "policy" || old == "network") {
						if slices.ContainsFunc(d.Calls, func(c result.CallChange) bool { return c.Fate == result.CallFails && c.From.Workload == "web" }) {
							t.Errorf("old fault %s, %s added: the denied client counts as broken", old, name)
						}
						continue
					}
					if got := slices.ContainsFunc(d.Calls, func(c result.CallChange) bool {
						return c.Fate == result.CallFails && (!want || c.Host == "a.example.com" && c.From.Kind == client)
					}); got != want {
						t.Errorf("old fault %s, %s added: %t, but the requests of a %s newly fail: %t", old, name, want, client, got)
					}
				}
			}
		}
	}
}

// A Gateway without the route's host answers 404, whatever the route's backend is.
func TestNewFaultInRouteThatNoGatewayServes(t *testing.T) {
	object := meshtest.Object
	common := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/cart"}.String() +
		object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}, {name: http-admin, port: 90}]")
	for api, manifests := range map[string]string{
		"Istio": meshtest.GatewayWorkload("shop/ingress") +
			object("Gateway", "shop/public", "selector: {app: ingress}", "servers: [{port: {number: 80, name: a, protocol: HTTP}, hosts: [b.io]}]") +
			object("VirtualService", "shop/site", "hosts: [a.io]", "gateways: [public]",
				"http: [{route: [{destination: {host: cart, port: {number: PORT}}}]}]"),
		"Gateway API": `---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: shop},
  spec: {gatewayClassName: istio, listeners: [{name: a, port: 80, protocol: HTTP, hostname: b.io}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: site, namespace: shop},
  spec: {parentRefs: [{name: public}], hostnames: [a.io], rules: [{backendRefs: [{name: cart, port: PORT}]}]}}
`,
	} {
		with := func(port string) string { return common + strings.Replace(manifests, "PORT", port, 1) }
		for ports, want := range map[[2]string]bool{{"80", "81"}: true, {"81", "80"}: false, {"80", "90"}: false, {"81", "82"}: false} {
			sides := audited(t, audit.Selection{}, with(ports[0]), with(ports[1]))
			d, err := change.Diff(t.Context(), sides[0].Side, sides[1].Side, change.Options{})
			if err != nil {
				t.Fatal(err)
			}
			if got := len(d.Calls) > 0; got != want || got && (d.Calls[0].Fate != result.CallFails || d.Calls[0].Host != "a.io") {
				t.Errorf("%s, ports %v: want a failure: %t, got %+v", api, ports, want, d.Calls)
			}
		}
	}
}

func TestNewFaultOnTheWayThroughAnEgressGateway(t *testing.T) {
	object := meshtest.Object
	working := meshtest.Namespaces("shop") + meshtest.GatewayWorkload("shop/egress") + meshtest.Workload{Name: "shop/web"}.String() +
		object("Service", "shop/egress", "selector: {app: egress}, ports: [{name: http, port: 80, targetPort: 8080}]") +
		object("ServiceEntry", "shop/api", "hosts: [api.io]", "resolution: DNS", "ports: [{number: 80, name: http, protocol: HTTP}]") +
		object("Gateway", "shop/out", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: [api.io]}], selector: {app: egress}") +
		object("VirtualService", "shop/api", "hosts: [api.io]", "gateways: [mesh, out]",
			"http: [{match: [{gateways: [mesh]}], route: [{destination: {host: egress}}]}, "+
				"{match: [{gateways: [out]}], route: [{destination: {host: api.io, port: {number: 80}}}]}]")
	faults := map[string]func(string) string{
		"subset":   strings.NewReplacer("host: egress", "host: egress, subset: v9").Replace,
		"selector": strings.NewReplacer("{app: egress}, ports", "{app: egres}, ports").Replace,
		"host":     strings.NewReplacer("hosts: [api.io]}]", "hosts: [b.io]}]").Replace,
		"port":     strings.NewReplacer("port: {number: 80}}", "port: {number: 81}}").Replace,
	}
	for old, added := range map[string]string{"subset": "selector host port", "host": "subset selector port", "port": "subset selector host"} {
		for name := range strings.FieldsSeq(added) {
			sides := audited(t, audit.Selection{}, faults[old](working), faults[name](faults[old](working)))
			for i, want := range []bool{true, false} {
				d, err := change.Diff(t.Context(), sides[i].Side, sides[1-i].Side, change.Options{})
				if err != nil {
					t.Fatal(err)
				}
				if got := slices.ContainsFunc(d.Calls, func(c result.CallChange) bool { return c.Fate == result.CallFails }); got != want {
					t.Errorf("old fault %s, %s added: %t, but requests newly fail: %t", old, name, want, got)
				}
			}
		}
	}
}

// ztunnel selects a backend even for a port that the Service lacks, but no client sends such a request.
func TestNewServicePortHasNoOldFault(t *testing.T) {
	with := func(ports string) string {
		return meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient") + meshtest.Workload{Name: "shop/web"}.String() +
			meshtest.Workload{Name: "shop/cart", Ports: "{containerPort: 80}"}.String() +
			meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}"+ports+"]")
	}
	sides := audited(t, audit.Selection{}, with(""), with(", {name: grpc, port: 90}"))
	d, err := change.Diff(t.Context(), sides[0].Side, sides[1].Side, change.Options{})
	if err != nil || len(d.Calls) == 0 || slices.ContainsFunc(d.Calls, func(c result.CallChange) bool { return c.Fate != result.CallWorks }) {
		t.Errorf("want only requests that now work, got %+v, %v", d, err)
	}
}

func TestMigrationsAndRepairsOfABackendWithoutEndpoints(t *testing.T) {
	object := meshtest.Object
	sidecars := meshtest.Namespaces("shop")
	waypoint := meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient", "istio.io/use-waypoint: proxy") +
		meshtest.Waypoint("shop/proxy")
	selecting := func(app string) string {
		return meshtest.Workload{Name: "shop/web"}.String() +
			strings.Replace(meshtest.Workload{Name: "shop/cart"}.String(), "name: cart", "name: cart-v1", 1) +
			object("Service", "shop/cart", "selector: {app: "+app+"}", "ports: [{name: http, port: 80}]")
	}
	denial := object("AuthorizationPolicy", "shop/none", "selector: {matchLabels: {app: cart}}")
	subset := object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {host: cart, subset: v9}}]}]")
	labeled := func(app string) string {
		return subset + object("DestinationRule", "shop/cart", "host: cart", "subsets: [{name: v9, labels: {app: "+app+"}}]")
	}
	headless := strings.Replace(selecting("kart"), "selector: {app: kart}", "clusterIP: None, selector: {app: kart}", 1)
	idle := selecting("idle") + strings.Replace(meshtest.Workload{Name: "shop/idle", Replicas: 7}.String(), "replicas: 7", "replicas: 0", 1)
	for name, c := range map[string]struct {
		base, head string
		fails      bool
	}{
		"waypoint, wrong selector":     {sidecars + selecting("kart"), waypoint + selecting("kart"), false},
		"waypoint, missing subset":     {sidecars + selecting("cart") + subset, waypoint + selecting("cart") + subset, false},
		"waypoint, no replicas":        {sidecars + idle, waypoint + idle, false},
		"denial at a headless Service": {sidecars + headless, sidecars + headless + denial, true},
		"subset label typo":            {sidecars + selecting("kart") + labeled("cart"), sidecars + selecting("cart") + labeled("x"), true},
		"selector behind a waypoint":   {waypoint + selecting("cart") + subset, waypoint + selecting("kart") + subset, true},
		"denial behind the selector":   {sidecars + selecting("kart"), sidecars + selecting("kart") + denial, true},
		"repair that adds a denial":    {sidecars + selecting("kart"), sidecars + selecting("cart") + denial, true},
		"repair that exposes a denial": {sidecars + selecting("kart") + denial, sidecars + selecting("cart") + denial, false},
	} {
		sides := audited(t, audit.Selection{}, c.base, c.head)
		d, err := change.Diff(t.Context(), sides[0].Side, sides[1].Side, change.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.ContainsFunc(d.Calls, func(c result.CallChange) bool { return c.Fate == result.CallFails }); got != c.fails {
			t.Errorf("%s: requests newly fail: %t, want %t", name, got, c.fails)
		}
	}
}
