package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// These tests cover the outages that a comparison of raw outcomes would hide. The expected results follow docs/request-checks.md.

// editCase has the manifests that a change replaces. want is "passed", "failed" or the code of the gap that makes it incomplete.
type editCase struct{ base, head, want string }

func checkEdits(t *testing.T, common, failOn string, cases map[string]editCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			d := compareTexts(t, common+c.base, common+c.head, failOn)
			got := string(d.Result)
			if d.Result == result.GateIncomplete {
				got = string(d.Reasons[0].Code)
			}
			if got != c.want {
				t.Errorf("got %s, want %s: %+v", got, c.want, d.Reasons)
			}
		})
	}
}

const jobSettings = "{fail-on: [lost, unreachable], accepted: accepted, default-environment: prod, environments: {prod: prod}}"

func inProd(manifests string) files { return files{"prod/mesh.yaml": manifests} }

// checkAcceptance verifies that --accept settles an incomplete change, and that its file does not cover another edit.
func checkAcceptance(t *testing.T, base, reviewed, other files) {
	t.Helper()
	t.Chdir(t.TempDir())
	base[settings.FileName] = jobSettings
	base.commit(t)
	reviewed.write(t)
	checkSummary(t, "before accepting", summarize(runPlan(t, againstHEAD(), PlanOptions{})), "prod incomplete")
	outcome, err := runPlan(t, againstHEAD(), PlanOptions{Reason: "intended"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := outcome.Checks[0].Accepted.Write(outcome.Checks[0].AcceptedDir); err != nil {
		t.Fatal(err)
	}
	checkSummary(t, "after accepting", summarize(runPlan(t, againstHEAD(), PlanOptions{})), "prod passed")
	other.write(t)
	checkSummary(t, "another edit", summarize(runPlan(t, againstHEAD(), PlanOptions{})), "prod incomplete")
}

const defaultConditions = "lost unreachable"

func replaced(text string, pairs ...string) string {
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			panic("the manifests lack " + pairs[i])
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func istioOperator(spec string) string {
	return "---\napiVersion: install.istio.io/v1alpha1\nkind: IstioOperator\nmetadata: {name: mesh, namespace: istio-system}\n" +
		"spec: {profile: minimal, " + spec + "}\n"
}

func unrenderedRelease(name string) string {
	namespace, chart, _ := strings.Cut(name, "/")
	repository := meshtest.Object("HelmRepository", namespace+"/vendor", "url: https://charts.example.com")
	release := meshtest.Object("HelmRelease", name,
		"chart: {spec: {chart: "+chart+", version: 1.0.0, sourceRef: {kind: HelmRepository, name: vendor}}}")
	return replaced(repository, "networking.istio.io/v1", "source.toolkit.fluxcd.io/v1") +
		replaced(release, "networking.istio.io/v1", "helm.toolkit.fluxcd.io/v2")
}

func gatewayWithServer(server string) string {
	return meshtest.Namespaces("edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Object("Service", "edge/ingress", "type: LoadBalancer, selector: {app: ingress}",
			"ports: [{name: http, port: 80}, {name: tcp, port: 9090}]") +
		meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}", "servers: [{hosts: ['*'], "+server+"}]")
}

var publicGateway = gatewayWithServer("port: {number: 80, name: http, protocol: HTTP}")

func siteRoute(name, gateways, backend string) string {
	_, site, _ := strings.Cut(name, "/")
	return meshtest.Object("VirtualService", name, "hosts: ["+site+".example.com]", "gateways: ["+gateways+"]",
		"http: [{route: [{destination: {host: "+backend+", port: {number: 80}}}]}]")
}

func payService(name string, targetPort int) string {
	return meshtest.Object("Service", "shop/"+name, "selector: {app: pay}",
		fmt.Sprintf("ports: [{name: http, port: 80, targetPort: %d}]", targetPort))
}

var payPods = meshtest.Workload{Name: "shop/pay", Ports: "{containerPort: 8080}"}.String()

func payNaming(address string) string {
	return replaced(payPods, "image: app", "image: app, env: [{name: CART_URL, value: '"+address+"'}]")
}

func TestEditsOfCapturedRanges(t *testing.T) {
	with := func(values string) string { return istioOperator("values: {global: {proxy: {" + values + "}}}") }
	excludes := func(ranges string) string { return with("excludeIPRanges: '" + ranges + "'") }
	includes := func(ranges string) string { return with("includeIPRanges: '" + ranges + "'") }
	standard := with("")
	const unknown = "capture-ranges"
	checkEdits(t, shop, defaultConditions, map[string]editCase{
		"private range":            {standard, excludes("172.20.0.0/16"), unknown},
		"range around private one": {standard, excludes("172.0.0.0/8"), unknown},
		"shared address space":     {standard, excludes("100.64.0.0/10"), unknown},
		"IPv6 range":               {standard, excludes("fd00::/8"), unknown},
		"wider exclusion":          {excludes("10.0.0.0/16"), excludes("10.0.0.0/15"), unknown},
		"first include list":       {standard, includes("10.96.0.0/12"), unknown},
		"narrower inclusion":       {includes("10.0.0.0/8"), includes("10.0.0.0/9"), unknown},
		"link-local range":         {excludes("10.0.0.0/8"), excludes("10.0.0.0/8,169.254.0.0/16"), "passed"},
		"public range":             {standard, excludes("203.0.113.0/24"), "passed"},
		"one address":              {standard, excludes("10.1.2.3/32"), "passed"},
		"every address":            {standard, includes("0.0.0.0/0"), "passed"},
		"longer include list":      {includes("172.20.0.0/16"), includes("192.168.0.0/16,172.20.0.0/16"), "passed"},
		"range in two halves":      {includes("10.0.0.0/8"), includes("10.0.0.0/9,10.128.0.0/9"), "passed"},
		"range was not included":   {includes("10.0.0.0/8"), with("includeIPRanges: 10.0.0.0/8, excludeIPRanges: 172.20.0.0/16"), "passed"},
		"narrower exclusion":       {excludes("10.0.0.0/8"), excludes("10.96.0.0/12"), "passed"},
		"repair":                   {excludes("172.20.0.0/16"), standard, "passed"},
	})
	checkAcceptance(t, inProd(shop+standard), inProd(shop+excludes("172.20.0.0/16")), inProd(shop+excludes("172.21.0.0/16")))
}

// A TCP route forwards the bytes of an HTTP or gRPC client, and the server's sidecar accepts them.
func TestTCPRouteToHTTPPort(t *testing.T) {
	routeTo := func(destinations string) string {
		return meshtest.Object("VirtualService", "shop/pay", "hosts: ['*'], gateways: [edge/public]", "tcp: [{route: ["+destinations+"]}]")
	}
	route := routeTo("{destination: {host: pay, port: {number: 80}}}")
	weighted := routeTo("{destination: {host: raw}, weight: 50}, {destination: {host: pay}, weight: 50}")
	wrongPort := replaced(route, "number: 80", "number: 81")
	raw := replaced(payService("raw", 9000), "name: http", "name: tcp", "app: pay", "app: cart")
	denial := meshtest.Object("AuthorizationPolicy", "shop/deny", "selector: {matchLabels: {app: pay}}")
	for name, server := range map[string]string{
		"plaintext":      "port: {number: 9090, name: api, protocol: TCP}",
		"terminated TLS": "port: {number: 9090, name: api, protocol: TLS}, tls: {mode: SIMPLE, credentialName: api}",
	} {
		for _, protocol := range []string{"http", "grpc"} {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				backend := payPods + replaced(payService("pay", 8080), "name: http", "name: "+protocol)
				checkEdits(t, shop+raw+backend+gatewayWithServer(server), defaultConditions, map[string]editCase{
					"deleted":           {route, "", "failed"},
					"renamed":           {route, replaced(route, "name: pay", "name: api"), "passed"},
					"added":             {"", route, "passed"},
					"weighted, added":   {"", weighted, "passed"},
					"added, wrong port": {"", wrongPort, "failed"},
					"added, denied":     {denial, denial + route, "failed"},
					"repair":            {wrongPort, route, "passed"},
				})
			})
		}
	}
}

func TestPassthroughToNamedHost(t *testing.T) {
	hidden := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [front/*]}]")
	imported := replaced(hidden, "front/*", "front/*, ./cart.shop.svc.cluster.local")
	client := payNaming("http://cart")
	plain := meshtest.Namespace("data") + meshtest.Workload{Name: "data/store"}.String() +
		meshtest.Object("Service", "data/store", "selector: {app: store}, ports: [{name: http, port: 80}]") + payNaming("http://store.data")
	noTLS := client + meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: DISABLE}")
	rewritten := noTLS + meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
		"http: [{rewrite: {uri: /v2/}, route: [{destination: {host: cart}}]}]")
	entry := meshtest.Object("ServiceEntry", "shop/api", "hosts: [api.example.net], resolution: DNS",
		"ports: [{number: 80, name: http, protocol: HTTP}], endpoints: [{address: api.example.net}]")
	external := payNaming("http://api.example.net") + entry
	redirected := replaced(external, "address: api.", "address: proxy.")
	alias := payNaming("http://api") + entry +
		meshtest.Object("Service", "shop/api", "type: ExternalName, externalName: api.example.net, ports: [{name: http, port: 80}]")
	checkEdits(t, shop, "lost", map[string]editCase{
		"mTLS is disabled":          {noTLS, noTLS + hidden, "passed"},
		"only a route is lost":      {rewritten, rewritten + hidden, "failed"},
		"endpoint is the host":      {external, external + hidden, "passed"},
		"another endpoint":          {redirected, redirected + hidden, "failed"},
		"alias of an external host": {alias, alias + hidden, "passed"},
		"hidden":                    {client, client + hidden, "failed"},
		"imported":                  {client, client + imported, "passed"},
		"not named":                 {payPods, payPods + hidden, "passed"},
		"no longer named":           {client, payPods + hidden, "passed"},
		"server without a proxy":    {plain, plain + hidden, "passed"},
		"already hidden":            {client + hidden, client + hidden + harmless, "passed"},
		"repair":                    {client + hidden, client + imported, "passed"},
		"only other clients lose":   {client, client + replaced(hidden, "namespace: shop", "namespace: front"), "passed"},
	})

	t.Chdir(t.TempDir())
	d := compareTexts(t, shop+client, shop+client+hidden, "lost")
	namesClient := func(c result.CallChange) bool {
		return c.From.Workload == "pay" && len(c.KnownClients) == 1 && c.KnownClients[0].Client == "shop/pay"
	}
	if !slices.ContainsFunc(d.Calls, namesClient) {
		t.Errorf("got %+v, want a request from shop/pay with its evidence", d.Calls)
	}
}

func TestNewPolicyWithMistypedSelector(t *testing.T) {
	policy := func(app string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/pay", "selector: {matchLabels: {app: "+app+"}}", "rules: [{}]")
	}
	typo, chart := policy("pays"), unrenderedRelease("shop/flows")
	selector := "selector: {matchLabels: {app: pays}}"
	service := replaced(payService("pays", 8080), "app: pay}", "app: pays}")
	checkEdits(t, shop+payPods, defaultConditions, map[string]editCase{
		"pods of a Service":         {service, service + typo, "passed"},
		"typo in a new Service too": {"", service + typo, "failed"},
		"typo":                      {"", typo, "failed"},
		"PeerAuthentication":        {"", meshtest.Object("PeerAuthentication", "shop/pay", selector, "mtls: {mode: STRICT}"), "failed"},
		"Telemetry":                 {"", meshtest.Object("Telemetry", "shop/pay", selector), "passed"},
		"right selector":            {"", policy("pay"), "passed"},
		"future workload":           {"", policy("ledger"), "passed"},
		"beside a chart":            {chart, chart + typo, "passed"},
		"standing typo":             {typo, typo + harmless, "passed"},
		"renamed policy":            {typo, replaced(typo, "name: pay", "name: access"), "passed"},
		"repair":                    {typo, policy("pay"), "passed"},
	})
	checkEdits(t, shop+payPods, "lost", map[string]editCase{"only lost": {"", typo, "passed"}})
}

func TestExternalServerInMountedFile(t *testing.T) {
	closed := istioOperator("meshConfig: {outboundTrafficPolicy: {mode: REGISTRY_ONLY}}")
	client := shop + replaced(payPods, "containers:", "volumes: [{name: settings, configMap: {name: pay}}], containers:")
	file := func(host string, port int) string {
		return "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: shop, name: pay}\n" +
			fmt.Sprintf("data: {application.yml: \"db:\\n  host: %s\\n  port: %d\\n\"}\n", host, port)
	}
	local, external := file("localhost", 5432), file("db.example.net", 5432)
	entry := meshtest.Object("ServiceEntry", "shop/db", "hosts: [db.example.net], resolution: DNS",
		"ports: [{number: 5432, name: tcp, protocol: TCP}]")
	checkEdits(t, client+closed, defaultConditions, map[string]editCase{
		"blocked":           {local, external, "file-url-blocked"},
		"ServiceEntry":      {local, external + entry, "passed"},
		"public name":       {local, file("pay.example.net", 443), "passed"},
		"own name and port": {local, file("pay.example.net", 8080), "passed"},
		"own name":          {local, file("pay.example.net", 5432), "file-url-blocked"},
		"own port":          {local, file("api.example.net", 8080), "file-url-blocked"},
		"UDP":               {local, file("statsd.example.net", 8125), "passed"},
		"other namespace":   {local, file("db.data", 5432), "passed"},
		"listen address":    {local, file("0.0.0.0", 8080), "passed"},
		"loopback":          {local, file("127.0.0.1", 5432), "passed"},
		"standing":          {external, external + harmless, "passed"},
		"repair":            {external, external + entry, "passed"},
	})
	checkEdits(t, client, defaultConditions, map[string]editCase{"ALLOW_ANY": {local, external, "passed"}})
	checkAcceptance(t, inProd(client+closed+local), inProd(client+closed+external), inProd(client+closed+file("db.example.org", 5432)))
}

func TestNewServiceMissesListedPorts(t *testing.T) {
	route, wrong := siteRoute("shop/pay", "edge/public", "pay"), payService("pay", 80)
	addition := payPods + wrong + route
	withHelper := func(pods, ports string) string {
		return replaced(pods, "]}]}}", "]}, {name: helper, image: helper, ports: ["+ports+"]}]}}") + wrong + route
	}
	unlisted := meshtest.Workload{Name: "shop/pay"}.String()
	probed := replaced(addition, "image: app", "image: app, readinessProbe: {tcpSocket: {port: 80}}")
	forwarded := meshtest.Object("Sidecar", "shop/pay", "workloadSelector: {labels: {app: pay}}",
		"ingress: [{port: {number: 80, name: http, protocol: HTTP}, defaultEndpoint: '127.0.0.1:8080'}]")
	onlyPosts := meshtest.Object("AuthorizationPolicy", "shop/pay", "selector: {matchLabels: {app: pay}}",
		"rules: [{to: [{operation: {methods: [POST]}}]}]")
	const unknown = "undeclared-port"
	checkEdits(t, shop+publicGateway, defaultConditions, map[string]editCase{
		"wrong port":           {"", addition, unknown},
		"copy of a Service":    {payPods + payService("stable", 80), addition + payService("stable", 80), "passed"},
		"route exists":         {route, addition, unknown},
		"behind a policy":      {"", addition + onlyPosts, unknown},
		"helper without ports": {"", withHelper(payPods, ""), unknown},
		"right port":           {"", payPods + payService("pay", 8080) + route, "passed"},
		"no listed ports":      {"", unlisted + wrong + route, "passed"},
		"only a helper's port": {"", withHelper(unlisted, "{containerPort: 9102}"), "passed"},
		"probed port":          {"", probed, "passed"},
		"Sidecar forwards":     {"", addition + forwarded, "passed"},
		"no route":             {"", payPods + wrong, "passed"},
		"existing Service":     {payPods + wrong, addition, "passed"},
		"second Service":       {addition, payPods + wrong + payService("api", 80) + siteRoute("shop/pay", "edge/public", "api"), "passed"},
		"repair":               {addition, payPods + payService("pay", 8080) + route, "passed"},
	})
	checkEdits(t, shop, defaultConditions, map[string]editCase{"assumed gateway": {"", addition, unknown}})
	checkEdits(t, shop+publicGateway, "lost", map[string]editCase{"only lost": {"", addition, "passed"}})
	base := shop + publicGateway
	checkAcceptance(t, inProd(base), inProd(base+addition), inProd(base+payPods+payService("pay", 81)+route))
}

func TestNewRouteMissesItsNewService(t *testing.T) {
	base := shop + publicGateway + unrenderedRelease("shop/player")
	server := payPods + payService("pay-server", 8080)
	wrong, right := siteRoute("shop/pay", "edge/public", "pay"), siteRoute("shop/pay", "edge/public", "pay-server")
	checkEdits(t, base, defaultConditions, map[string]editCase{
		"wrong name":          {"", server + wrong, "misnamed-backend"},
		"right name":          {"", server + right, "passed"},
		"another port":        {"", replaced(server, "port: 80,", "port: 5432,") + wrong, "passed"},
		"Service has a route": {"", server + wrong + siteRoute("shop/api", "edge/public", "pay-server"), "passed"},
		"existing Service":    {server, server + wrong, "passed"},
		"release's own name":  {"", payPods + payService("player-local", 8080) + siteRoute("shop/player", "edge/public", "player"), "passed"},
	})
	checkEdits(t, base, "lost", map[string]editCase{"only lost": {"", server + wrong, "passed"}})
	checkAcceptance(t, inProd(base), inProd(base+server+wrong), inProd(base+payPods+payService("pay-api", 8080)+wrong))
}

func TestRouteInGitHubWorkflow(t *testing.T) {
	const path = ".github/workflows/deploy.yaml"
	route := strings.TrimPrefix(siteRoute("shop/docs", "edge/public", "cart"), "---\n")
	workflow := "on: push\njobs:\n  deploy:\n    steps:\n    - uses: actions/checkout@v5\n    - run: |\n" +
		"        kubectl apply -f - <<EOF\n        " + strings.ReplaceAll(route, "\n", "\n        ") + "EOF\n"
	withPort := func(text, port string) string { return replaced(text, "number: 80", "number: "+port) }
	inKind := replaced(workflow, "actions/checkout@v5", "engineerd/setup-kind@v0") //nolint:misspell // the owner of that action
	for name, c := range map[string]struct{ path, base, head, want string }{
		"edited route":    {path, workflow, withPort(workflow, "81"), "prod incomplete"},
		"deleted file":    {path, workflow, "", "prod incomplete"},
		"other step":      {path, workflow, replaced(workflow, "@v5", "@v6"), "prod passed"},
		"test cluster":    {path, inKind, withPort(inKind, "81"), "prod passed"},
		"test workflow":   {".github/workflows/e2e.yaml", workflow, withPort(workflow, "81"), "prod passed"},
		"other directory": {".github/fixtures/route.yaml", route, withPort(route, "81"), "prod passed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			files{settings.FileName: jobSettings, "prod/mesh.yaml": shop, c.path: c.base}.commit(t)
			files{c.path: c.head, "prod/mesh.yaml": shop + harmless}.write(t)
			checkSummary(t, name, summarize(runPlan(t, againstHEAD(), PlanOptions{})), c.want)
		})
	}
	checkAcceptance(t, files{"prod/mesh.yaml": shop, path: workflow},
		files{path: withPort(workflow, "81"), "prod/mesh.yaml": shop + harmless}, files{path: withPort(workflow, "82")})
}

func TestRouteOfSecondGateway(t *testing.T) {
	route := siteRoute("shop/cart", "edge/internal", "cart")
	both := replaced(route, "cart.example.com", "cart.example.com, basket.example.com")
	copied := replaced(route, "name: cart", "name: copy")
	apiGateway := replaced(meshtest.Object("Gateway", "shop/public", "gatewayClassName: istio",
		"listeners: [{name: http, port: 80, protocol: HTTP}]"), "networking.istio.io/v1", "gateway.networking.k8s.io/v1")
	apiRoute := meshtest.Object("HTTPRoute", "shop/cart", "parentRefs: [{name: internal}]", "rules: [{backendRefs: [{name: cart, port: 80}]}]")
	const unknown = "gateway-missing"
	checkEdits(t, shop+publicGateway, defaultConditions, map[string]editCase{
		"deleted":             {route, "", unknown},
		"one of two hosts":    {both, route, unknown},
		"same namespace":      {siteRoute("edge/cart", "internal", "cart.shop.svc.cluster.local"), "", unknown},
		"HTTPRoute":           {apiGateway + apiRoute, apiGateway, unknown},
		"tuned":               {route, replaced(route, "http: [{", "http: [{timeout: 5s, "), "passed"},
		"renamed":             {route, copied, "passed"},
		"host keeps a route":  {route + copied, copied, "passed"},
		"misspelled Gateway":  {siteRoute("shop/cart", "edge/publc", "cart"), "", "passed"},
		"backend was missing": {siteRoute("shop/cart", "edge/internal", "retired"), "", "passed"},
		"standing":            {route, route + harmless, "passed"},
		"repair":              {route, siteRoute("shop/cart", "edge/public", "cart"), "passed"},
	})
	base := shop + publicGateway
	second := replaced(route, "cart.example.com", "basket.example.com")
	checkAcceptance(t, inProd(base+both), inProd(base+second), inProd(base+route))
}

// capacity estimates a peak between 100 and 256 MiB for this mesh: the pages of istiod's binary alone take 91 MiB.
func TestIstiodMemoryLimit(t *testing.T) {
	limit := func(memory string) string {
		return istioOperator("components: {pilot: {k8s: {resources: {requests: {memory: 64Mi}, limits: {memory: " + memory + "}}}}}")
	}
	const unknown = "istiod-memory"
	checkEdits(t, shop, defaultConditions, map[string]editCase{
		"lowered":           {limit("1Gi"), limit("100Mi"), unknown},
		"set":               {istioOperator(""), limit("100Mi"), unknown},
		"still enough":      {limit("1Gi"), limit("256Mi"), "passed"},
		"raised, still low": {limit("80Mi"), limit("100Mi"), "passed"},
		"standing":          {limit("100Mi"), limit("100Mi") + harmless, "passed"},
		"removed":           {limit("100Mi"), istioOperator(""), "passed"},
	})
	checkEdits(t, shop, "lost", map[string]editCase{"only lost": {limit("1Gi"), limit("100Mi"), "passed"}})
	checkAcceptance(t, inProd(shop+limit("1Gi")), inProd(shop+limit("100Mi")), inProd(shop+limit("80Mi")))
}

func TestNewDependencyMeetsDenyPolicy(t *testing.T) {
	deny := func(rule string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/keep-out", "selector: {matchLabels: {app: cart}}, action: DENY", "rules: ["+rule+"]")
	}
	all := deny("{from: [{source: {principals: [cluster.local/ns/shop/sa/pay]}}]}")
	other := replaced(all, "sa/pay", "sa/other")
	client := payNaming("http://cart")
	unchanged := func(policy, want string) editCase { return editCase{policy, policy + client, want} }
	inAnyMode := map[string]editCase{
		"unchanged policy": unchanged(all, "failed"),
		"another client":   unchanged(other, "passed"),
		"new policy":       {"", all + client, "passed"},
		"edited policy":    {other, all + client, "passed"},
		"already named":    {all + client, all + client + payService("pay", 8080), "passed"},
		"repair":           {all + client, other + client, "passed"},
	}
	checkEdits(t, shop, "unreachable never", inAnyMode)
	checkEdits(t, strings.ReplaceAll(shop, "istio-injection: enabled", meshtest.Ambient), "unreachable never", inAnyMode)
	checkEdits(t, shop, defaultConditions, map[string]editCase{
		"existing workload": {all + payPods, all + client, "failed"},
		"root path":         unchanged(deny("{to: [{operation: {paths: ['/'], ports: ['80']}}]}"), "passed"),
		"one method":        unchanged(deny("{to: [{operation: {methods: [GET], ports: ['80']}}]}"), "passed"),
		"missing token":     unchanged(deny("{from: [{source: {notRequestPrincipals: ['*']}}]}")+jwtIssuer, "passed"),
	})
}

var jwtIssuer = meshtest.Object("RequestAuthentication", "shop/jwt", "jwtRules: [{issuer: id, jwksUri: 'https://id.example.com/keys'}]")
