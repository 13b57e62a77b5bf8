package plugin_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func applicationIn(namespace, name, path string) string {
	return strings.Replace(application(name, path), "in-cluster", "in-cluster, namespace: "+namespace, 1)
}

func TestVerdictsForMovedResources(t *testing.T) {
	remote := func(namespace string) string {
		return strings.Replace(applicationIn(namespace, "routes", "other"), "deploy.git", "other.git", 1)
	}
	change := func(base, edits repository) []repository { return []repository{base, base.with(edits)} }
	local := storefront.with(repository{"route.yaml": "", "routes/a.yaml": storefront["route.yaml"],
		"r.yaml": application("routes", "routes")})
	cart, unplaced := remoteRelease("shop/cart", "{}"), strings.ReplaceAll(appWithService("shop/pay"), "namespace: shop, ", "")
	pay, deployed := storefront.with(repository{"pay/all.yaml": unplaced}), applicationIn("shop", "pay", "pay")
	chart := chartWith("{}", unplaced)
	charts := storefront.with(chart).with(repository{"other/Chart.yaml": "{apiVersion: v2, name: other, version: 1.0.0}"})
	renamed := repository{}
	for name, text := range chart {
		renamed[name], renamed["new-"+name] = "", text
	}
	checkVerdicts(t, verdictCases{
		"route to another repository":  {change(storefront, repository{"route.yaml": "", "r.yaml": remote("shop")}), noVerdict},
		"source for another namespace": {change(storefront, repository{"route.yaml": "", "r.yaml": remote("docs")}), breaks},
		"same Application":             {change(local, repository{"routes/a.yaml": "", "r.yaml": remote("docs")}), noVerdict},
		"unchanged source":             {change(storefront.with(repository{"r.yaml": remote("shop")}), repository{"route.yaml": ""}), breaks},
		"Service to a chart":           {change(storefront, repository{"cart.yaml": cart}), noVerdict},
		"unrelated chart":              {change(storefront, repository{"cart.yaml": remoteRelease("shop/wiki", "{}")}), breaks},
		"move and a removal":           {change(storefront, repository{"cart.yaml": cart, "route.yaml": ""}), breaks},
		"directory gets a namespace":   {change(pay, repository{"r.yaml": deployed}), passes},
		"namespace and another port": {
			change(pay, pay.edited(t, "pay/all.yaml", "port: 80,", "port: 81,").with(repository{"r.yaml": deployed})), breaks},
		"renamed chart directory": {change(charts, renamed), passes},
	})
	commitAll(t, change(local.with(repository{"pay/all.yaml": appWithService("shop/pay")}),
		repository{"prod.yaml": strings.Replace(application("pay", "pay"), "in-cluster", "prod", 1)})...)
	const diff = "diff --base HEAD^ --fail-on lost --destination in-cluster --accepted accepted"
	expectReport(t, diff, noVerdict, "where it was deployed before")
	expectReport(t, diff+" --accept moved", passes, "")
	expectReport(t, diff, passes, "moved")
}

const installedIstiod = "{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, metadata: {name: istio}, spec: {profile: minimal}}"

func TestIstioOnlyAsGateway(t *testing.T) {
	base := storefront.with(repository{"istio.yaml": installedIstiod}).
		edited(t, "shop.yaml", "istio-injection: enabled", "").edited(t, "edge.yaml", "istio-injection: enabled", "").
		edited(t, "edge.yaml", "{metadata: {labels: {", `{metadata: {labels: {sidecar.istio.io/inject: "true", `)
	for name, c := range map[string]struct {
		files    repository
		sidecars bool
	}{
		"complete input":         {nil, false},
		"policy for the gateway": {repository{"policy.yaml": allowOnly("edge/ingress", "*")}, false},
		"policy for a workload":  {repository{"policy.yaml": allowOnly("shop/web", "*")}, true},
		"no istiod":              {repository{"istio.yaml": ""}, true},
		"few Namespaces":         {repository{"more.yaml": appWithService("a/a") + appWithService("b/b") + appWithService("c/c")}, true},
	} {
		_, stdout, stderr := run(t, "scope", "-A", "-o", "json", "-f", base.with(c.files).write(t, t.TempDir()))
		if strings.Contains(stdout, `"kind": "sidecar"`) != c.sidecars || strings.Contains(stderr, "only gateways") == c.sidecars {
			t.Errorf("%s: want sidecars: %t\n%.2000s%s", name, c.sidecars, stdout, stderr)
		}
	}
	mutual := base.with(repository{
		"rule.yaml": meshtest.Object("DestinationRule", "shop/web", "host: web", "trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}"),
	})
	checkVerdicts(t, verdictCases{
		"removed route":                 {[]repository{base, base.with(repository{"route.yaml": ""})}, breaks},
		"mutual TLS":                    {[]repository{base, mutual}, breaks},
		"removed route with mutual TLS": {[]repository{mutual, mutual.with(repository{"route.yaml": ""})}, noVerdict},
	})
}

func TestGatewaySelectsNoInstalledGateway(t *testing.T) {
	right := storefront.with(repository{"istio.yaml": installedIstiod})
	wrong := right.edited(t, "edge.yaml", "{app: ingress}, servers", "{istio: public}, servers")
	checkVerdicts(t, verdictCases{
		"mistake":       {[]repository{right, wrong}, breaks},
		"correction":    {[]repository{wrong, right}, passes},
		"harmless edit": {[]repository{wrong, wrong.edited(t, "route.yaml", "10s", "20s")}, passes},
		"removed route": {[]repository{wrong, wrong.with(repository{"route.yaml": ""})}, noVerdict},
	})
	commitAll(t, wrong)
	expectReport(t, "lint", breaks, "MA2008.*Gateway edge/public")
	commitAll(t, wrong.edited(t, "edge.yaml", meshtest.GatewayWorkload("edge/ingress"), "").with(repository{
		"stale.yaml": application("istio-addons", "missing"),
		"api.yaml": "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: api, namespace: edge}, " +
			"spec: {gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]}}",
	}))
	expectReport(t, "lint", noVerdict, "error.MA2008.*Gateway edge/public") // the Application cannot be read
	for _, files := range []repository{{"istio.yaml": ""}, {"more.yaml": remoteRelease("edge/istio-gateways", "{}")}} {
		commitAll(t, wrong.with(files))
		expectReport(t, "lint", passes, "assumes a gateway")
	}
}

func TestVerdictsForFluxSources(t *testing.T) {
	base := storefront.with(repository{
		"route.yaml": "", "routes/a.yaml": strings.Replace(storefront["route.yaml"], "host: web", "host: '${BACKEND}'", 1),
		"settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: original, namespace: flux}, data: {BACKEND: web}}",
		"flux.yaml": `{apiVersion: fluxcd.controlplane.io/v1, kind: ResourceSet, metadata: {name: set, namespace: flux}, spec: {resources: [
  {apiVersion: v1, kind: ConfigMap, metadata: {name: copy, namespace: shop, annotations: {fluxcd.controlplane.io/copyFrom: flux/original}}},
  {apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: git, namespace: shop}, spec: {interval: 1m}},
  {apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: routes, namespace: shop}, spec: {path: ../routes,
    prune: true, sourceRef: {kind: GitRepository, name: git}, postBuild: {substituteFrom: [{kind: ConfigMap, name: copy}]}}}]}}`,
	})
	timeout := func(r repository) repository { return r.edited(t, "routes/a.yaml", "10s", "20s") }
	more := repository{"pay.yaml": appWithService("shop/pay")}
	suspended := base.edited(t, "flux.yaml", "prune:", "suspend: true, prune:")
	stale := base.edited(t, "flux.yaml", "interval: 1m", "suspend: true")
	cycle := base.edited(t, "flux.yaml", "flux/original", "shop/copy")
	checkVerdicts(t, verdictCases{
		"original ConfigMap":   {[]repository{base, base.edited(t, "settings.yaml", "web", "absent")}, breaks},
		"copy of itself":       {[]repository{cycle, cycle.with(more)}, passes},
		"only suspended edits": {[]repository{suspended, timeout(suspended)}, passes},
		"only applied edits":   {[]repository{suspended, suspended.with(more)}, passes},
		"partly applied":       {[]repository{suspended, timeout(suspended).with(more)}, noVerdict},
		"suspended source":     {[]repository{stale, timeout(stale).with(more)}, noVerdict},
		"resumed":              {[]repository{suspended, timeout(base).with(more)}, passes},
	})
}

func TestOCIArtifactWithPlainManifests(t *testing.T) {
	t.Setenv("MESH_AUDIT_CACHE_DIR", t.TempDir())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
		_, _ = w.Write([]byte(`{"schemaVersion": 2, "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip"}]}`))
	}))
	defer server.Close()
	base := storefront.with(repository{"oci.yaml": applicationIn("shop", "extras", "., targetRevision: 1.0.0")}).
		edited(t, "oci.yaml", "https://git.example.com/deploy.git", "oci://"+server.Listener.Addr().String()+"/extras")
	const diff = "diff --base HEAD^ --fail-on lost --allow-network --all"
	commitAll(t, base, base.edited(t, "route.yaml", "10s", "20s"))
	expectReport(t, diff, passes, "its manifests were not analyzed. Pull it")
	commitAll(t, base, base.edited(t, "oci.yaml", "1.0.0", "1.0.1"))
	expectReport(t, diff, noVerdict, "might contain routes or policies")
}

// Only the last values file enables the route. The trials that a preview skips must not include that one.
func TestVerdictsWithPreviewedValues(t *testing.T) {
	base := storefront.with(chartWith("{}", storefront["cart.yaml"]+"{{ if .Values.public }}\n"+storefront["route.yaml"]+"{{ end }}")).
		with(repository{"cart.yaml": "", "route.yaml": "", "chart/values-a.yaml": "public: false", "chart/values-b.yaml": "public: true"})
	const template = "chart/templates/all.yaml"
	checkVerdicts(t, verdictCases{
		"image": {[]repository{base, base.edited(t, template, "image: app", "image: new")}, passes},
		"port":  {[]repository{base, base.edited(t, template, "number: 80", "number: 81")}, noVerdict},
		"image and the Gateway's hosts": {
			[]repository{base, base.edited(t, template, "image: app", "image: new").edited(t, "edge.yaml", "['*']", "[a.test]")}, noVerdict},
	})
}
