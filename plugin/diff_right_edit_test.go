package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// expectOutput checks the exit code of a command, and that its output has some texts and lacks those that start with "!".
func expectOutput(t *testing.T, args string, status int, texts ...string) {
	t.Helper()
	got, stdout, stderr := run(t, strings.Fields(args)...)
	output := strings.Join(strings.Fields(stdout+stderr), " ")
	if got != status {
		t.Errorf("%s: exit code %d, want %d:\n%s%s", args, got, status, stdout, stderr)
	}
	for _, text := range texts {
		if bare, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(output, bare) == isAbsent {
			t.Errorf("%s: want %q:\n%s%s", args, text, stdout, stderr)
		}
	}
}

const jobCheck = "diff --base HEAD^ --settings-from base --allow-network=false"

// A PERMISSIVE port accepts every connection that a STRICT one accepts. DISABLE removes the identities of clients.
func TestWiderMutualTLSForMissingPods(t *testing.T) {
	mesh := meshtest.Namespaces("shop") + storefront["route.yaml"]
	mode := func(name, spec string) string { return meshtest.Object("PeerAuthentication", name, spec) }
	strict, permissive := mode("shop/default", "mtls: {mode: STRICT}"), mode("shop/default", "mtls: {mode: PERMISSIVE}")
	meshWide := mode("istio-system/default", "mtls: {mode: STRICT}")
	for name, c := range map[string]struct {
		base, head string
		status     int
	}{
		"rollback":            {strict, permissive, passes},
		"deletion":            {strict, "", passes},
		"namespace exception": {meshWide, meshWide + permissive, passes},
		"exception is gone":   {meshWide + permissive, meshWide, noVerdict},
		"stricter":            {permissive, strict, noVerdict},
		"disabled":            {strict, mode("shop/default", "mtls: {mode: DISABLE}"), noVerdict},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(repository{"a.yaml": mesh + c.base, "b.yaml": mesh + c.head}.write(t, t.TempDir()))
			expectOutput(t, "diff a.yaml b.yaml --fail-on lost,unreachable", c.status)
			expectOutput(t, "diff a.yaml b.yaml --fail-on admitted", noVerdict)
		})
	}
}

func TestRequestFallsThroughToAnotherService(t *testing.T) {
	readOnly := func(app string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/read-"+app, "selector: {matchLabels: {app: "+app+"}}",
			"rules: [{to: [{operation: {methods: [GET]}}]}]")
	}
	toCart := "http: [{match: [{uri: {prefix: /cart}}], route: [{destination: {host: cart, port: {number: 80}}}]}, "
	retired := storefront["edge.yaml"] + storefront["shop.yaml"] + readOnly("web") + storefront["route.yaml"]
	base := replacedOnce(t, retired, "http: [", toCart) + storefront["cart.yaml"]
	t.Chdir(repository{"base.yaml": base, "retired.yaml": retired, "narrower.yaml": base + readOnly("cart")}.write(t, t.TempDir()))
	expectOutput(t, "diff base.yaml retired.yaml --fail-on lost", breaks,
		"to web.shop, which denies it, instead of cart.shop", "!apply the patch")
	expectOutput(t, "diff base.yaml narrower.yaml --fail-on lost", breaks, "shop/read-cart", "!instead of")
}

func TestOutsideFileMustDefineTheMissingService(t *testing.T) {
	service := func(name string) string {
		return meshtest.Object("Service", name, "selector: {app: web}", "ports: [{name: http, port: 80, targetPort: 8080}]")
	}
	rest := storefront["edge.yaml"] + storefront["route.yaml"] + replacedOnce(t, storefront["shop.yaml"], service("shop/web"), "")
	base := repository{
		".mesh-audit.yaml": "{fail-on: [lost], environments: {prod: deploy}}",
		"deploy/rest.yaml": rest, "deploy/service.yaml": service("shop/web"),
	}
	for _, other := range []string{"shop/metrics", "other/web"} {
		commitAll(t, base, base.with(repository{"deploy/service.yaml": service("shop/site"), "extras/service.yaml": service(other)}))
		expectOutput(t, jobCheck, breaks, "!add extras")
	}
	route := publicRoute("shop/blog", "blog.example.com", "blog")
	commitAll(t, base, base.with(repository{"deploy/blog.yaml": route, "extras/service.yaml": service("shop/blog")}))
	expectOutput(t, jobCheck+" --fail-on unreachable", breaks, "add extras")
}

func TestBothSidesAreUpgrades(t *testing.T) {
	onUpgrade := func(manifest string) string { return "{{- if .Release.IsUpgrade }}\n" + manifest + "{{- end }}\n" }
	base := storefront.with(chartWith("{}", storefront["cart.yaml"]+onUpgrade(asHelmHook(migrationJob, "pre-upgrade", "0")))).with(repository{
		"cart.yaml":        "",
		".mesh-audit.yaml": "environments: {prod: {filename: [.], recursive: true, releases: [{name: cart, namespace: shop, chart: ./chart}]}}",
	})
	commitAll(t, base, base.edited(t, "chart/Chart.yaml", "1.0.0", "1.0.1"))
	expectOutput(t, jobCheck+" --fail-on lost,istiod>1%", passes, "!added", "!is not a manifest")
	commitAll(t, base, base.with(repository{"chart/templates/deny.yaml": onUpgrade(meshtest.Object("AuthorizationPolicy", "shop/deny"))}))
	expectOutput(t, jobCheck+" --fail-on lost", breaks, "shop/deny")
}

func TestConflictIsAcceptedOnlyIfResolved(t *testing.T) {
	const overlay = "{resources: [../../base], replicas: [{name: web, count: %d}]}"
	const settings = "fail-on: [lost]\naccepted: accepted\nenvironments:\n  prod:\n    filename: [.]\n    recursive: true\n"
	base := repository{
		".mesh-audit.yaml": settings, "base/kustomization.yaml": "resources: [all.yaml]",
		"base/all.yaml":                     storefront["edge.yaml"] + storefront["shop.yaml"] + storefront["route.yaml"],
		"overlays/large/kustomization.yaml": fmt.Sprintf(overlay, 5),
	}
	head := base.with(repository{"overlays/small/kustomization.yaml": fmt.Sprintf(overlay, 2)})
	commitAll(t, base, head)
	expectOutput(t, jobCheck+" --accept Reviewed", noVerdict)
	expectOutput(t, jobCheck, noVerdict, "!--accept")

	commitAll(t, base, head.with(repository{".mesh-audit.yaml": settings + "    exclude: [overlays/small]\n"}))
	expectOutput(t, jobCheck, noVerdict, "The new settings resolve this conflict")
	expectOutput(t, jobCheck+" --accept Reviewed", passes)
	expectOutput(t, jobCheck, passes)
}

// kubectl applies nothing from an invalid document.
func TestUnreadResourceCausesNoClaim(t *testing.T) {
	policy := allowOnly("shop/cart", "cluster.local/ns/shop/sa/web")
	route := storefront["route.yaml"]
	base := storefront.with(repository{"policy.yaml": policy, "client.yaml": appWithService("shop/blog")})
	for name, head := range map[string]repository{
		"policy": base.with(repository{"policy.yaml": policy + "  - [\n"}),
		"route":  base.with(repository{"route.yaml": route + "  - [\n"}),
	} {
		t.Run(name, func(t *testing.T) {
			dirs := base.write(t, t.TempDir()) + " " + head.write(t, t.TempDir())
			for _, format := range []string{"text", "markdown", "html"} {
				expectOutput(t, "diff "+dirs+" --fail-on lost -o "+format, noVerdict, name+".yaml", "!is opened", "!now allowed", "!404 NR")
			}
		})
	}
	expectOutput(t, "diff "+base.write(t, t.TempDir())+" "+base.with(repository{"policy.yaml": ""}).write(t, t.TempDir())+" --fail-on lost",
		passes, "is opened")
}

// Only the server's policy decides who is admitted, because a client's team can change its Sidecar.
func TestOpenedAccessBehindSidecar(t *testing.T) {
	const teller, blog = "cluster.local/ns/bank/sa/teller", "cluster.local/ns/front/sa/blog"
	mesh := meshtest.Namespaces("front", "bank") + appWithService("front/blog") + appWithService("bank/teller") +
		appWithService("bank/vault") + meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}")
	with := func(principals, hosts string) string {
		return mesh + allowOnly("bank/vault", principals) + meshtest.Object("Sidecar", "front/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	both := teller + "', '" + blog
	t.Chdir(repository{
		"base.yaml": with(teller, "./*"), "granted.yaml": with(both, "./*"),
		"imported.yaml": with(teller, "./*, bank/*"), "both.yaml": with(both, "./*, bank/*"),
	}.write(t, t.TempDir()))
	expectOutput(t, "diff base.yaml granted.yaml --fail-on admitted", breaks, "front/blog", "AuthorizationPolicy bank/vault")
	expectOutput(t, "diff base.yaml both.yaml --fail-on admitted", breaks, "front/blog")
	expectOutput(t, "diff base.yaml both.yaml --fail-on lost,unreachable", passes, "is opened")
	expectOutput(t, "diff base.yaml imported.yaml --fail-on admitted", passes)
	expectOutput(t, "diff granted.yaml base.yaml --fail-on lost,unreachable,admitted", passes)
}
