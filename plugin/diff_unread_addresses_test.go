package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const settingsFile = ".mesh-audit.yaml"

// payChart has a client that gets the variables under "env", and a server that allows the service account "client".
var payChart = chartWith("{client: web, env: {PAY_URL: 'http://pay'}}", meshtest.Namespaces("shop")+appWithService("shop/pay")+
	allowOnly("shop/pay", "cluster.local/ns/shop/sa/{{ .Values.client }}")+`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      serviceAccountName: web
      containers:
      - name: app
        image: app
        env:
        {{- range $name, $value := .Values.env }}
        - {name: {{ $name }}, value: {{ $value | quote }}}
        {{- end }}
`)

// initialized returns a repository with the settings that init writes for it.
func initialized(t *testing.T, r repository) repository {
	t.Helper()
	commitAll(t, r)
	status, stdout, stderr := run(t, "init")
	text, err := os.ReadFile(settingsFile)
	if err != nil {
		t.Fatalf("init gave exit code %d: %s%s", status, stdout, stderr)
	}
	return r.with(repository{settingsFile: string(text)})
}

// expectPullRequest checks a change as a CI job does, and returns the output.
func expectPullRequest(t *testing.T, name string, want int, base, head repository) (output string) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		commitAll(t, base, head)
		status, stdout, stderr := run(t, "diff", "--base", "HEAD^", "--fail-on", recommendedCheck, "--allow-network=false")
		output = stdout + stderr
		if status != want {
			t.Errorf("exit code %d, want %d:\n%s", status, want, output)
		}
	})
	return output
}

func TestAddressInAnUnlistedValuesFile(t *testing.T) {
	const file = "chart/values-prod.yaml"
	base := initialized(t, payChart.with(repository{file: "client: web\nenv: {LOG_LEVEL: info, PAY_URL: 'http://pay:80'}\n"}))
	expectPullRequest(t, "wrong port", noVerdict, base, base.edited(t, file, "pay:80", "pay:8080"))
	expectPullRequest(t, "host and port", noVerdict, base, base.edited(t, file, "LOG_LEVEL: info", "DB_HOST: pay, DB_PORT: 81"))
	expectPullRequest(t, "working URL", passes, base, base.edited(t, file, "LOG_LEVEL: info", "API_URL: 'http://pay.shop'"))
	expectPullRequest(t, "log level", passes, base, base.edited(t, file, "info", "debug"))

	listed := base.with(repository{settingsFile: "environments: {prod: {releases: [{name: pay, namespace: shop, chart: ./chart}]}}"})
	expectPullRequest(t, "beside a release", noVerdict, listed, listed.edited(t, file, "pay:80", "pay:8080"))
	expectPullRequest(t, "log level beside a release", passes, listed, listed.edited(t, file, "info", "debug"))
}

func TestAddressInACopiedRelease(t *testing.T) {
	for file, text := range map[string]string{
		"deploy.sh": "helm upgrade --install pay ./chart -n shop --set env.PAY_URL=http://pay:80 --set env.LOG_LEVEL=info\n",
		"main.tf": `resource "helm_release" "pay" {
  name      = "pay"
  namespace = "shop"
  chart     = "./chart"
  set = [{ name = "env.PAY_URL", value = "http://pay:80" }, { name = "env.LOG_LEVEL", value = "info" }]
}
`,
	} {
		base := initialized(t, payChart.with(repository{file: text}))
		wrong, right := base.edited(t, file, "pay:80", "pay:8080"), base.edited(t, file, "pay:80", "pay.shop")
		expectPullRequest(t, file+"/only there", noVerdict, base, wrong)
		expectPullRequest(t, file+"/in the settings too", breaks, base, wrong.edited(t, settingsFile, "pay:80", "pay:8080"))
		expectPullRequest(t, file+"/working URL", passes, base, right.edited(t, settingsFile, "pay:80", "pay.shop"))
		expectPullRequest(t, file+"/log level", passes, base, base.edited(t, file, "info", "debug"))
	}
}

func TestAddressInTheValuesOfAnUnrenderedRelease(t *testing.T) {
	with := func(url string) repository {
		return repository{
			settingsFile: "environments: {prod: .}", "shop.yaml": meshtest.Namespaces("shop") + appWithService("shop/pay"),
			"wiki.yaml": remoteRelease("shop/wiki", "{env: {PAY_URL: '"+url+"'}}"),
		}
	}
	base, wrong := with("http://pay"), with("http://pay:8080")
	expectPullRequest(t, "wrong port", noVerdict, base, wrong)
	expectPullRequest(t, "repair", passes, wrong, base)
	expectPullRequest(t, "wrong before", passes, wrong, with("http://pay.shop:8080"))
	expectPullRequest(t, "right port", passes, base, with("http://pay.shop.svc.cluster.local:80"))
	expectPullRequest(t, "the chart's own Service", passes, base, with("http://wiki-pay:8080"))
}

// withOverlays returns the files of an application for the environments prod and staging.
func withOverlays(name, manifests string) repository {
	dir := "apps/" + name
	overlay := func(replicas string) string {
		return "{resources: [../../base], replicas: [{name: " + name + ", count: " + replicas + "}]}"
	}
	return repository{
		dir + "/base/app.yaml": manifests, dir + "/base/kustomization.yaml": "resources: [app.yaml]",
		dir + "/overlays/prod/kustomization.yaml": overlay("3"), dir + "/overlays/staging/kustomization.yaml": overlay("2"),
	}
}

func TestNewApplicationAfterInit(t *testing.T) {
	cart := withOverlays("cart", meshtest.Namespaces("shop")+appWithService("shop/cart")+
		allowOnly("shop/cart", "cluster.local/ns/shop/sa/web"))
	mailer := func(variable string) repository { return withOverlays("mailer", appWithEnv("shop/mailer", variable)) }
	two := initialized(t, cart.with(withOverlays("web", appWithEnv("shop/web", "CART_URL=http://cart"))))
	if !strings.Contains(two[settingsFile], "apps/*/overlays/prod") {
		t.Errorf("init wrote no pattern:\n%s", two[settingsFile])
	}
	expectPullRequest(t, "in the pattern", breaks, two, two.with(mailer("CART_URL=http://cart")))

	one := initialized(t, cart)
	outside := one.with(mailer("CART_URL=http://cart"))
	expectPullRequest(t, "outside the environments", noVerdict, one, outside)
	expectPullRequest(t, "another Service", passes, one, one.with(mailer("CART_URL=http://cart.store")))
	expectPullRequest(t, "no address", passes, one, one.with(mailer("LOG_LEVEL=info")))
	unplaced := func(manifests string) string {
		return strings.ReplaceAll(manifests, "namespace: shop", "namespace: ''")
	}
	wiki := one.with(repository{"tools/wiki/app.yaml": unplaced(appWithEnv("shop/wiki", "CART_URL=http://cart"))})
	expectPullRequest(t, "no namespace", noVerdict, one, wiki)
	expectPullRequest(t, "its own Service", passes, one, wiki.with(repository{"tools/wiki/cart.yaml": unplaced(appWithService("shop/cart"))}))
	const file = "apps/mailer/base/app.yaml"
	expectPullRequest(t, "new image", passes, outside, outside.edited(t, file, "image: app", "image: 'app:2'"))
	expectPullRequest(t, "moved file", passes, outside, outside.with(repository{file: "", "apps/mailer/base/all.yaml": outside[file]}))
	expectPullRequest(t, "removed application", passes, outside, one)
}

func TestVariableSelectsTheValuesFile(t *testing.T) {
	const command, prod = "helm upgrade --install pay ./chart -n shop -f ", "environments/prod/values.yaml"
	files := payChart.with(repository{prod: "client: web\n", "environments/staging/values.yaml": "{client: web, debug: true}"})
	for name, script := range map[string]repository{
		"default":  {"deploy.sh": "ENV=${1:-staging}\n" + command + "environments/$ENV/values.yaml\n"},
		"Makefile": {"Makefile": "ENV ?= staging\ndeploy:\n\t" + command + "\"environments/$(ENV)/values.yaml\"\n"},
	} {
		base := initialized(t, files.with(script))
		expectPullRequest(t, name+"/breaks prod", breaks, base, base.edited(t, prod, "web", "batch"))
		expectPullRequest(t, name+"/harmless", passes, base, base.edited(t, prod, "web", "web\ndebug: false"))
	}
	constant := initialized(t, files.with(repository{"deploy.sh": "ENV=staging\n" + command + "environments/$ENV/values.yaml\n"}))
	if strings.Contains(constant[settingsFile], prod) {
		t.Errorf("the script never selects %s:\n%s", prod, constant[settingsFile])
	}
}

func TestReleaseClaimsItsChart(t *testing.T) {
	const settings = "environments: {prod: {filename: [chart], releases: [{name: pay, chart: ./chart, namespace: shop, values: [{tag: a}]}]}}"
	base := payChart.with(repository{settingsFile: settings, "chart/values.schema.json": `{"type": "object"}`})
	expectPullRequest(t, "required value", passes, base,
		base.edited(t, "chart/templates/all.yaml", "image: app\n", "image: {{ required \"set it\" .Values.tag }}\n"))
	output := expectPullRequest(t, "schema", passes, base, base.edited(t, "chart/values.schema.json", "{", `{"title": "pay", `))
	if strings.Contains(output, "values.schema.json") {
		t.Errorf("the schema deploys nothing:\n%s", output)
	}
}

func TestUnreadPolicyOfAnIngressController(t *testing.T) {
	site := repository{
		settingsFile: "environments: {live: sites}",
		"sites/shop.yaml": storefront["shop.yaml"] + "---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, " +
			"metadata: {name: web, namespace: shop}, spec: {ingressClassName: nginx, defaultBackend: {service: {name: web, port: {number: 80}}}}}\n",
	}
	closed := func(namespace string) repository {
		return repository{"platform/deny.yaml": meshtest.Object("NetworkPolicy", namespace+"/deny", "podSelector: {}", "policyTypes: [Egress]")}
	}
	for name, controller := range map[string]string{
		"manifest": meshtest.Workload{Name: "front/controller", Labels: "app.kubernetes.io/name: ingress-nginx"}.String(),
		"chart":    remoteRelease("front/ingress-nginx", "{}"),
	} {
		base := site.with(repository{"platform/controller.yaml": controller})
		expectPullRequest(t, name+"/its namespace", noVerdict, base, base.with(closed("front")))
		expectPullRequest(t, name+"/another namespace", passes, base, base.with(closed("builds")))
	}
}

func TestNoTemporaryDirectoryIsAnError(t *testing.T) {
	base := storefront.with(repository{
		settingsFile:    "environments: {prod: {filename: [edge.yaml, shop.yaml], kustomize: [cart]}}",
		"cart/app.yaml": appWithService("shop/cart"), "cart/route.yaml": publicRoute("shop/cart", "cart.example.com", "cart"),
		"cart/kustomization.yaml": "resources: [app.yaml, route.yaml]",
	})
	head := base.edited(t, "cart/kustomization.yaml", ", route.yaml", "").with(repository{"cart/route.yaml": ""})
	expectPullRequest(t, "control", breaks, base, head)
	commitAll(t, base, head)
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("TMPDIR", missing)
	t.Setenv("TMP", missing)
	status, stdout, stderr := run(t, "diff", "--base", "HEAD^", "--fail-on", recommendedCheck)
	if status != noVerdict || !strings.Contains(stdout+stderr, "TMPDIR") {
		t.Errorf("exit code %d, want 3 and advice:\n%s%s", status, stdout, stderr)
	}
}

func TestCredentialsOfAnUnrenderedRelease(t *testing.T) {
	const token, password = "q7Lw2Zr9TbX4nV8cKd1M", "Harbor77x"
	const source = "---\n{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: vendor, namespace: shop}, " +
		"spec: {url: 'https://charts.example/" + token + "/helm'}}\n"
	base := storefront.with(repository{
		"release.yaml": source + remoteRelease("shop/wiki", "{route: {gateways: [edge/public], "+
			"host: 'https://user:"+password+"@wiki.example.com', hostname: 'user:"+password+"@wiki.example.com'}}"),
		"extra/kustomization.yaml": "resources: ['https://files.example/" + token + "/all.yaml']",
	})
	commitAll(t, base, base.edited(t, "release.yaml", "1.0.0", "1.1.0"))
	out := t.TempDir()
	_, stdout, stderr := run(t, "diff", "--base", "HEAD^", "-f", ".", "-R", "--allow-network=false", "--all", "--report-dir", out)
	run(t, "snapshot", "-f", ".", "-R", "--allow-network=false", "-o", filepath.Join(out, "mesh.snap"))
	all := stdout + stderr + strings.Join(writtenTexts(t, out), "")
	if strings.Contains(all, "helm pull") {
		t.Error("the output advises a command with a masked URL")
	}
	if !strings.Contains(all, "files.example/REDACTED") || !strings.Contains(all, "@wiki.example.com") {
		t.Fatalf("the output lacks the masked values:\n%s%s", stdout, stderr)
	}
	for _, secret := range []string{token, password} {
		if at := strings.Index(all, secret); at >= 0 {
			t.Errorf("the output has %q", all[max(0, at-100):at+len(secret)])
		}
	}
}
