package verdict

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

var (
	strictMesh           = meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}")
	registryOnly         = meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	unrelatedApplication = meshtest.Namespaces("tools") + meshtest.Workload{Name: "tools/dashboard"}.String()
)

func compareTexts(t testing.TB, base, head, failOn string) *result.Diff {
	t.Helper()
	files{"old.yaml": base, "new.yaml": head}.write(t)
	r := settings.Request{NoFile: true}
	r.Sides.Base = "old.yaml"
	r.Sides.Head = "new.yaml"
	r.FailOn = strings.Fields(failOn)
	outcome, err := runPlan(t, r, PlanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return outcome.Checks[0].Report
}

// The expected results follow "Namespaces without workloads" in docs/verdicts.md.
func TestAssumedWorkloads(t *testing.T) {
	t.Chdir(t.TempDir())
	object := meshtest.Object
	imports := func(hosts string, more ...string) string {
		return object("Sidecar", "shop/default", append(more, "egress: [{hosts: ["+hosts+"]}]")...)
	}
	onPort := func(port int, host string) string {
		return object("Sidecar", "shop/default", fmt.Sprintf("egress: [{port: {number: %d, name: a, protocol: HTTP}, hosts: [%s]}]", port, host))
	}
	entry := func(exportTo string) string {
		return object("ServiceEntry", "billing/cards", "hosts: [cards.example], resolution: DNS, exportTo: ["+exportTo+"]",
			"ports: [{number: 443, name: tls, protocol: TLS}]")
	}
	rule := func(spec string) string {
		return object("DestinationRule", "billing/api", "host: api, exportTo: [., shop]", spec)
	}
	route := func(http string) string {
		return object("VirtualService", "billing/api", "hosts: [api], exportTo: [., shop], http: ["+http+"]")
	}
	const (
		toAPI, toOther = "{route: [{destination: {host: api}}]}", "{route: [{destination: {host: other}}]}"
		abort          = "fault: {abort: {httpStatus: 503, percentage: {value: 100}}}, route: [{destination: {host: api}}]"
		selector       = "workloadSelector: {labels: {app: web}}"
		apiHost        = "billing/api.billing.svc.cluster.local"
	)
	var (
		narrow, wide = imports("./*"), imports("./*, billing/*")
		namespaces   = meshtest.Namespaces("shop", "billing")
		unlabeled    = strings.ReplaceAll(namespaces, "istio-injection", "a")
		web          = meshtest.Workload{Name: "shop/web"}.String()
		disabled     = strings.Replace(namespaces, "enabled", "disabled", 1)
		services     = object("Service", "billing/api", "selector: {app: api}, ports: [{name: http, port: 80}]") +
			object("Service", "billing/other", "selector: {app: other}, ports: [{name: http, port: 80}]")
		headless = object("Service", "billing/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]")
		allowWeb = object("AuthorizationPolicy", "billing/web", "rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]")
		server   = namespaces + services + meshtest.Workload{Name: "billing/api"}.String()
		gateway  = object("Gateway", "shop/public", "selector: {istio: ingressgateway}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: [shop.example]}]")
		exposed = object("VirtualService", "shop/public", "hosts: [shop.example], gateways: [public]",
			"http: [{route: [{destination: {host: api.billing.svc.cluster.local}}]}]")
		gatewayPlaintext = object("DestinationRule", "shop/api", "host: api.billing.svc.cluster.local",
			"workloadSelector: {matchLabels: {istio: ingressgateway}}, trafficPolicy: {tls: {mode: DISABLE}}")
	)
	deny := func(namespace string) string {
		return object("AuthorizationPolicy", "billing/deny", "selector: {matchLabels: {app: api}}, action: DENY",
			"rules: [{from: [{source: {principals: [cluster.local/ns/"+namespace+"/sa/web]}}]}]")
	}
	const egressHost = "host: istio-egressgateway.istio-system.svc.cluster.local"
	egressRule := object("DestinationRule", "istio-system/egress", egressHost, "subsets: [{name: cards}]")
	viaEgress := object("ServiceEntry", "billing/cards", "hosts: [cards.example], resolution: DNS",
		"ports: [{number: 80, name: http, protocol: HTTP}]") +
		object("Gateway", "istio-system/egress", "selector: {istio: egressgateway}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: [cards.example]}]") +
		object("VirtualService", "billing/cards", "hosts: [cards.example], gateways: [mesh, istio-system/egress]",
			"http: [{match: [{gateways: [mesh]}], route: [{destination: {"+egressHost+", subset: cards}}]}, "+
				"{route: [{destination: {host: cards.example}}]}]")
	manualGateway := func(port int) string {
		return object("Service", "edge/public-istio", "selector: {app: edge}, ports: [{name: http, port: 80}]") + strings.Replace(
			object("Gateway", "edge/public", fmt.Sprintf("gatewayClassName: istio, listeners: [{name: http, port: %d, protocol: HTTP}]", port)),
			"networking.istio.io", "gateway.networking.k8s.io", 1)
	}
	headlessHTTP := strings.Replace(headless, "name: tcp", "name: http", 1)
	caller := func(address string) string {
		return object("Deployment", "shop/web", "selector: {matchLabels: {app: web}}",
			"template: {metadata: {labels: {app: web}}, spec: {containers: [{name: a, image: a, env: [{name: DB_HOST, value: '"+address+"'}]}]}}")
	}
	for name, c := range map[string]struct{ common, base, head, failOn, want string }{
		"new import is a difference": {"", narrow, wide, "", "failed"},
		"new import breaks nothing":  {registryOnly, narrow, wide, "lost,unreachable,rerouted,admitted,finding,unsafe-order", "passed"},
		"reordered imports":          {"", wide, imports("billing/*, ./*"), "", "passed"},
		"lost import":                {registryOnly, wide, narrow, "lost", "incomplete"},
		"lost import of a workload":  {registryOnly, imports("billing/*", selector), imports("./*", selector), "lost", "incomplete"},
		"lost import with a Gateway": {registryOnly + gateway, wide, narrow, "lost", "incomplete"},
		"passthrough":                {"", wide, narrow, "lost", "passed"},
		"passthrough to STRICT":      {strictMesh, wide, narrow, "lost", "incomplete"},
		"passthrough to a policy":    {allowWeb, wide, narrow, "lost", "incomplete"},
		"identity for a real server": {server + allowWeb, wide, narrow, "lost", "incomplete"},
		"egress port":                {registryOnly, onPort(8080, "billing/*"), onPort(9090, "billing/*"), "lost", "incomplete"},
		"egress port of a host":      {registryOnly, onPort(8080, apiHost), onPort(9090, apiHost), "lost", "incomplete"},
		"egress port of a backend":   {registryOnly + route(toAPI), onPort(8080, apiHost), onPort(9090, apiHost), "lost", "incomplete"},
		"lost export":                {registryOnly, entry("., shop"), entry("."), "lost", "incomplete"},
		"new export":                 {registryOnly, entry("."), entry("., shop"), "lost,bytes>1MB", "passed"},
		"growth":                     {"", entry("."), entry("., shop"), "bytes>100B", "incomplete"},
		"gained":                     {"", entry("."), entry("., shop"), "gained", "incomplete"},
		"any":                        {"", entry("."), entry("., shop"), "any", "failed"},
		"saving":                     {"", entry("., shop"), entry("."), "istiod>1B,memory>1B", "passed"},
		"plaintext":                  {"", rule(""), rule("trafficPolicy: {tls: {mode: DISABLE}}"), "lost", "passed"},
		"plaintext to STRICT":        {strictMesh, rule(""), rule("trafficPolicy: {tls: {mode: DISABLE}}"), "lost", "incomplete"},
		"explicit mutual TLS":        {strictMesh, rule(""), rule("trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}"), "lost", "passed"},
		"new route":                  {namespaces, "", route(toAPI), "lost,unreachable", "passed"},
		"new route aborts":           {namespaces, "", route("{" + abort + "}"), "lost", "incomplete"},
		"route aborts for one client": {
			"", route(toAPI), route("{match: [{sourceLabels: {a: b}}], " + abort + "}, " + toAPI), "lost", "incomplete",
		},
		"other backend":           {services, route(toAPI), route(toOther), "lost", "passed"},
		"other backend, rerouted": {services, route(toAPI), route(toOther), "rerouted", "incomplete"},
		"deleted Service":         {namespaces, services, "", "lost", "incomplete"},
		"new Service":             {namespaces, "", services, "lost,unreachable", "passed"},
		"new policy":              {narrow, "", object("AuthorizationPolicy", "shop/deny"), "lost", "incomplete"},
		"new ingress listener": {
			"", narrow, imports("./*", "ingress: [{port: {number: 81, name: a, protocol: HTTP}, defaultEndpoint: '127.0.0.1:1'}]"),
			"lost", "incomplete",
		},
		"plaintext on one port": {
			strictMesh + route(toAPI), rule(""), rule("trafficPolicy: {portLevelSettings: [{port: {number: 8080}, tls: {mode: DISABLE}}]}"),
			"lost", "incomplete",
		},
		"route aborts on one port":    {"", route(toAPI), route("{match: [{port: 8080}], " + abort + "}, " + toAPI), "lost", "incomplete"},
		"Service of a route is added": {route(toAPI), "", strings.ReplaceAll(services, "80", "8080"), "lost,unreachable", "passed"},
		"first label":                 {entry("."), unlabeled, namespaces, "lost", "passed"},
		"first label under STRICT":    {strictMesh + entry("."), unlabeled, namespaces, "lost", "incomplete"},
		"first label for a server": {
			strictMesh + services + meshtest.Workload{Name: "billing/api"}.String() + web,
			unlabeled, strings.Replace(namespaces, "istio-injection", "a", 1), "lost", "failed",
		},
		"gateway sends plaintext":           {services + gateway + exposed, "", gatewayPlaintext, "lost", "passed"},
		"gateway sends plaintext to STRICT": {strictMesh + services + gateway + exposed, "", gatewayPlaintext, "lost", "incomplete"},
		"gateway has no route to STRICT": {
			strictMesh + services + gateway + strings.Replace(exposed, "api.", "other.", 1), "", gatewayPlaintext, "lost", "passed",
		},
		"new call to an unknown pod": {namespaces + headless, caller(""), caller("db-0.db.billing:5432"), "lost,unreachable", "passed"},
		"unknown pod loses its name": {
			namespaces + caller("db-0.db.billing:5432"), headless, strings.Replace(headless, "clusterIP: None, ", "", 1), "lost", "incomplete",
		},
		"import by name":            {registryOnly + web + entry("shop"), wide, imports("./*, billing/cards.example"), "lost", "passed"},
		"lost import of everything": {registryOnly, imports("'*/*'"), narrow, "lost", "incomplete"},
		"lost headless Service":     {strictMesh + headless, wide, narrow, "lost", "incomplete"},
		"new headless Service":      {strictMesh + wide, "", headless, "lost,unreachable", "passed"},
		"entry beside a Gateway":    {registryOnly + strings.Replace(gateway, "shop", "billing", 1), entry("."), "", "lost", "incomplete"},
		"namespace is added":        {narrow, "", meshtest.Namespaces("billing") + allowWeb, "lost", "passed"},
		"injection is turned off":   {narrow, namespaces, disabled, "lost", "incomplete"},
		"namespace without mesh":    {registryOnly + disabled, wide, narrow, "lost", "passed"},
		"first Gateway":             {narrow + services, "", gateway + exposed, "lost", "passed"},
		"first egress gateway":      {narrow, "", viaEgress + egressRule, "lost", "passed"},
		"denial of a principal":     {server + wide, "", deny("shop"), "lost", "incomplete"},
		"denial of a stranger":      {server + wide, "", deny("elsewhere"), "lost", "passed"},
		"listener for each pod":     {wide, headlessHTTP, headless, "istiod>1%", "incomplete"},
		"one listener for all pods": {wide + web, headless, headlessHTTP, "bytes>1MB", "passed"},
		"namespace is removed":      {registryOnly, meshtest.Namespaces("billing") + entry("."), "", "lost", "passed"},
	} {
		for suffix, rest := range map[string]string{"": "", ", beside an application": unrelatedApplication} {
			d := compareTexts(t, c.common+c.base+rest, c.common+c.head+rest, c.failOn)
			if string(d.Result) != c.want {
				t.Errorf("%s%s: %s, want %s: %+v", name, suffix, d.Result, c.want, d.Gates)
			}
			if d.Summary.Idle+d.Summary.IdleChanged > 0 {
				t.Errorf("%s%s: assumed sidecars count as idle workloads", name, suffix)
			}
		}
	}
	inRoot := strings.NewReplacer("shop", "istio-system").Replace
	inDomain := func(name string) string {
		return strings.Replace(allowWeb, "cluster.local", "old.example", 1) + meshtest.MeshConfig("trustDomain: "+name)
	}
	for name, c := range map[string]struct{ base, head, failOn string }{
		"Gateway API without pods": {narrow + manualGateway(80), narrow + manualGateway(81), "lost"},
		"egress subset is deleted": {viaEgress + egressRule, viaEgress, "lost"},
		"total size":               {narrow, wide, "istiod>1MB"},
		"memory":                   {narrow, wide, "memory>50%"},
		"mesh-wide Sidecar":        {registryOnly + inRoot(imports("'*/*'")), registryOnly + inRoot(narrow), "lost"},
		"trust domain":             {inDomain("old.example"), inDomain("new.example"), "lost"},
	} {
		checkSummary(t, name, string(compareTexts(t, c.base, c.head, c.failOn).Result), "incomplete")
	}
}

// A Sidecar in another namespace does not change what istiod sends to a proxy.
func TestAssumedServersAddToNoTotal(t *testing.T) {
	t.Chdir(t.TempDir())
	sidecar := meshtest.Object("Sidecar", "billing/default", "egress: [{hosts: [./*, data/*]}]")
	alone := compareTexts(t, shop, shop+harmless, "").Summary
	beside := compareTexts(t, shop+sidecar, shop+sidecar+harmless, "").Summary
	if beside.AssumedSidecars != 1 || beside.Istiod != alone.Istiod || beside.Proxies != alone.Proxies {
		t.Errorf("with an assumed sidecar: %+v\nwithout: %+v", beside, alone)
	}
}

// BenchmarkWithoutWorkloads compares the time of diff for 1,000 services in 500 namespaces, without and with their workloads.
// Run it with -cpu 1.
func BenchmarkWithoutWorkloads(b *testing.B) {
	b.Chdir(b.TempDir())
	var resources, workloads strings.Builder
	for i := range 500 {
		ns := fmt.Sprint("team", i)
		resources.WriteString(meshtest.Namespaces(ns))
		if i%2 == 0 {
			resources.WriteString(meshtest.Object("Sidecar", ns+"/default", "egress: [{hosts: [./*, team1/*]}]"))
		}
		for _, app := range []string{"web", "api"} {
			resources.WriteString(meshtest.Object("Service", ns+"/"+app, "selector: {app: "+app+"}, ports: [{name: http, port: 80}]"))
			workloads.WriteString(meshtest.Workload{Name: ns + "/" + app}.String())
		}
	}
	var elapsed [2]time.Duration
	for b.Loop() {
		for i, base := range []string{resources.String(), resources.String() + workloads.String()} {
			start := time.Now()
			compareTexts(b, registryOnly+base, registryOnly+strings.Replace(base, "team1/*", "team2/*", 1), "lost")
			elapsed[i] += time.Since(start)
		}
	}
	b.ReportMetric(float64(elapsed[0])/float64(elapsed[1]), "without/with")
}

// BenchmarkPrivateHostsWithoutWorkloads reports how the time of diff grows from 500 to 1,000 namespaces. Run it with -cpu 1.
func BenchmarkPrivateHostsWithoutWorkloads(b *testing.B) {
	b.Chdir(b.TempDir())
	entry := func(name, host string) string {
		return meshtest.Object("ServiceEntry", name, "hosts: ["+host+"], exportTo: [.], resolution: DNS",
			"ports: [{number: 443, name: tls, protocol: TLS}]")
	}
	for name, added := range map[string]string{
		"entry":   entry("team1/new", "new.example"),
		"sidecar": meshtest.Object("Sidecar", "team1/default", "egress: [{hosts: [./*]}]"),
	} {
		b.Run(name, func(b *testing.B) {
			var elapsed [2]time.Duration
			for b.Loop() {
				for i, namespaces := range []int{500, 1000} {
					var base strings.Builder
					for team := range namespaces {
						base.WriteString(entry(fmt.Sprintf("team%d/vendor", team), fmt.Sprintf("team%d.partner.example", team)))
					}
					start := time.Now()
					compareTexts(b, base.String(), base.String()+added, "lost")
					elapsed[i] += time.Since(start)
				}
			}
			b.ReportMetric(float64(elapsed[1])/float64(elapsed[0]), "1000/500")
		})
	}
}
