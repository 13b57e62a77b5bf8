package placeholder_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

func manifest(apiVersion, kind, name, body string) string {
	return "---\napiVersion: " + apiVersion + "\nkind: " + kind + "\nmetadata: {namespace: shop, name: " + name + "}\n" + body + "\n"
}

func route(host string) string {
	return manifest("networking.istio.io/v1", "VirtualService", "site",
		"spec: {hosts: [example.com], http: [{route: [{destination: {host: "+host+"}}]}]}")
}

func service(name string) string {
	return manifest("v1", "Service", name, "spec: {ports: [{port: 80}]}")
}

func chart(name, digest string) release.Release {
	return release.Release{Name: name, Namespace: "shop", Digest: name + digest}
}

func input(t *testing.T, manifests string, releases ...release.Release) placeholder.Input {
	t.Helper()
	r, err := load.Bytes(t.Context(), "mesh.yaml", []byte(manifests), "")
	if err != nil || len(r.Diagnostics) > 0 {
		t.Fatal(err, r)
	}
	r.Releases = releases
	return placeholder.Input{Files: r}
}

func assumedServices(r *load.Result) string {
	var names []string
	for _, s := range r.Snapshot().Services {
		if s.Placeholder() {
			names = append(names, s.Namespace+"/"+s.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestAdd(t *testing.T) {
	gateway := manifest("networking.istio.io/v1", "Gateway", "public",
		"spec: {selector: {istio: ingressgateway}, servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]}")
	policy := manifest("security.istio.io/v1", "AuthorizationPolicy", "web",
		"spec: {rules: [{from: [{source: {principals: [cluster.local/ns/edge/sa/public-ingress]}}]}]}")
	public := strings.Replace(route("web"), "hosts:", "gateways: [public], hosts:", 1)
	running := manifest("v1", "Pod", "web", "spec: {containers: [{name: web, image: web}]}\nstatus: {podIP: 10.0.0.1}")
	for name, test := range map[string]struct {
		in   placeholder.Input
		want string
	}{
		"backend of a release":        {input(t, route("cart"), chart("cart", "1")), "shop/cart"},
		"no release":                  {input(t, route("cart")+service("web")), ""},
		"typo":                        {input(t, route("carts")+service("cart"), chart("db", "1")), ""},
		"gateway with an application": {input(t, gateway+route("web")), "istio-system/istio-ingressgateway"},
		"gateway named by a policy":   {input(t, gateway+policy+service("web")+public), "edge/istio-ingressgateway"},
		"policy without a route":      {input(t, gateway+policy+route("web")), "istio-system/istio-ingressgateway"},
		"cluster export":              {input(t, gateway+running), ""},
	} {
		placeholder.Add(test.in)
		if got := assumedServices(test.in.Files); got != test.want {
			t.Errorf("%s: assumed %q, want %q", name, got, test.want)
		}
	}
}

func TestAddToPair(t *testing.T) {
	site, cart, db := route("cart")+service("web"), chart("cart", "1"), chart("db", "1")
	for name, test := range map[string]struct {
		base, head placeholder.Input
		assumed    string // in head
		blocked    bool
	}{
		"unchanged":                 {input(t, site, cart), input(t, site, cart), "shop/cart", false},
		"release changed":           {input(t, site, cart), input(t, site, chart("cart", "2")), "shop/cart", true},
		"unrelated release changed": {input(t, site, cart, db), input(t, site, cart, chart("db", "2")), "shop/cart", false},
		"remote resource changed": {
			input(t, route("cart"), db, release.Release{Digest: "1"}), input(t, route("cart"), db, release.Release{Digest: "2"}), "shop/cart", false,
		},
		"release removed":          {input(t, site, cart), input(t, site), "", true},
		"new missing destination":  {input(t, route("web")+service("web"), db), input(t, site, db), "shop/cart", false},
		"Service removed":          {input(t, site+service("cart"), db), input(t, site, db), "", false},
		"Service moved to a chart": {input(t, site+service("cart")), input(t, site, cart), "shop/cart", true},
	} {
		placeholder.AddToPair(test.base, test.head)
		blocked := slices.ContainsFunc(test.head.Files.Gaps, func(g result.Gap) bool { return g.Blocking() })
		if got := assumedServices(test.head.Files); got != test.assumed || blocked != test.blocked {
			t.Errorf("%s: assumed %q, blocked %t; want %q, %t", name, got, blocked, test.assumed, test.blocked)
		}
	}
}

func TestForUnreadNamespaces(t *testing.T) {
	base := input(t, route("ledger.billing.svc.cluster.local")).Files.Snapshot()
	head := input(t, route("pay.billing.svc.cluster.local")).Files.Snapshot()
	base.Partial, head.Partial = "shop", "shop"
	backends, gaps := placeholder.ForUnreadNamespaces(base, head)
	if got := assumedServices(backends); got != "billing/ledger billing/pay" || len(gaps) != 1 || !gaps[0].Blocking() {
		t.Errorf("assumed %q with gaps %v", got, gaps)
	}
}

func TestInjectorGaps(t *testing.T) {
	mesh := func(revision string) *load.Result {
		return input(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {istio.io/rev: "+revision+"}}\n"+
			manifest("apps/v1", "Deployment", "istiod",
				"spec: {template: {metadata: {labels: {istio.io/rev: blue}}, spec: {containers: [{name: d, image: d, args: [discovery]}]}}}")).Files
	}
	installed, missing := mesh("blue").Snapshot(), mesh("green").Snapshot()
	if gaps := placeholder.InjectorGaps(installed, missing); len(gaps) != 1 {
		t.Errorf("selecting a missing revision: got %v", gaps)
	}
	if gaps := placeholder.InjectorGaps(missing, missing); len(gaps) != 0 {
		t.Errorf("no change: got %v", gaps)
	}
}
