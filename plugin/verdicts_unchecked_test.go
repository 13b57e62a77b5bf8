package plugin_test

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// editCase is a commit, with the exit code of its check.
type editCase struct {
	name       string
	base, head repository
	status     int
}

func checkEdits(t *testing.T, cases []editCase, flags ...string) {
	t.Helper()
	for _, test := range cases {
		t.Run(test.name, func(t *testing.T) {
			commitAll(t, test.base, test.head)
			status, stdout, stderr := run(t, append([]string{"diff", "--base", "HEAD^", "--fail-on", "lost,unreachable"}, flags...)...)
			if status != test.status {
				t.Errorf("exit code %d, want %d:\n%s%s", status, test.status, stdout, stderr)
			}
		})
	}
}

var (
	wholeStorefront = strings.Join(slices.Sorted(maps.Values(storefront)), "")
	cartPolicy      = allowOnly("shop/cart", "cluster.local/ns/shop/sa/web")
)

const (
	istiodValues = "meshConfig:\n  outboundTrafficPolicy: {mode: ALLOW_ANY}\nautoscaleMin: 2\n"
	deployScript = "#!/bin/sh\nNS=shop\nkubectl apply -n \"$NS\" -f - <<-'EOF'\n\tapiVersion: security.istio.io/v1\n" +
		"\tkind: AuthorizationPolicy\n\tmetadata: {name: cart}\n\tspec:\n\t  action: ALLOW\n\tEOF\necho done\n"
)

func clientNaming(address string) string {
	return "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {namespace: shop, name: client}\nspec:\n" +
		"  selector: {matchLabels: {app: client}}\n  template:\n    metadata: {labels: {app: client}}\n" +
		"    spec: {containers: [{name: app, image: client, env: [{name: BACKEND_URL, value: '" + address + "'}]}]}\n"
}

func TestEditsOutsideTheEnvironments(t *testing.T) {
	const (
		settings      = ".mesh-audit.yaml"
		policy        = "team/policy.yaml"
		kustomization = "team/kustomization.yaml"
		patch         = "patches:\n- {path: patch.yaml, target: {kind: AuthorizationPolicy}}\n"
		namespace     = "{apiVersion: v1, kind: Namespace, metadata: {name: pay, labels: {istio-injection: enabled, team: a}}}"
	)
	openPolicy := meshtest.Object("AuthorizationPolicy", "shop/cart", "rules: [{}]")
	service := func(name string) string {
		return meshtest.Object("Service", name, "selector: {app: a}", "ports: [{name: http, port: 80}]")
	}
	base := repository{
		settings:        "environments: {prod: prod, staging: staging}\n",
		"prod/all.yaml": wholeStorefront, "staging/all.yaml": wholeStorefront + clientNaming("http://ledger.pay:80") + appWithService("pay/web"),
		policy: cartPolicy, "team/app.yaml": appWithService("team/app"), "team/spare.yaml": meshtest.Object("AuthorizationPolicy", "shop/deny"),
		kustomization:     "resources:\n- policy.yaml\n- app.yaml\n" + patch,
		"team/patch.yaml": "- {op: add, path: /spec/action, value: ALLOW}\n",
		"pay/ledger.yaml": service("pay/ledger"), "pay/unused.yaml": service("pay/unused"), "pay/namespace.yaml": namespace,
		"istio/control-plane.yaml": istiodValues, "bin/deploy": deployScript, "traefik/values.yaml": "pilot: {enabled: true}",
		"team/inner/kustomization.yaml": "resources: [policy.yaml]", "team/inner/policy.yaml": allowOnly("shop/inner", "*"),
	}.with(chartWith("{client: web, note: a}", allowOnly("shop/web", "cluster.local/ns/shop/sa/{{ .Values.client }}")))
	edit := func(name, file, old, replacement string, status int) editCase {
		return editCase{name, base, base.edited(t, file, old, replacement), status}
	}
	with := func(name string, files repository, status int) editCase {
		return editCase{name, base, base.with(files), status}
	}
	checkEdits(t, []editCase{
		edit("policy", policy, "sa/web", "sa/other", noVerdict),
		edit("layout of a policy", policy, "{matchLabels: {app: cart}}", "{ matchLabels: { 'app': cart } }", passes),
		with("policy moves into an environment", repository{policy: "", "staging/policy.yaml": openPolicy}, passes),
		with("NetworkPolicy", repository{"net/deny.yaml": "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\n" +
			"metadata: {namespace: shop, name: deny}\nspec: {podSelector: {}}\n"}, noVerdict),

		edit("kustomization lists a policy", kustomization, "- app.yaml", "- app.yaml\n- spare.yaml", noVerdict),
		edit("kustomization sets a namespace", kustomization, patch, patch+"namespace: other\n", noVerdict),
		edit("kustomization sets an image", kustomization, patch, patch+"images: [{name: app, newTag: v2}]\n", passes),
		edit("kustomization repeats a namespace", "team/inner/kustomization.yaml", "resources", "namespace: shop\nresources", passes),
		edit("kustomization adds a label", kustomization, patch, patch+"commonLabels: {team: a}\n", passes),
		edit("kustomization sets a revision", kustomization, patch, patch+"labels: [{pairs: {istio.io/rev: a}}]\n", noVerdict),
		edit("kustomization scales any kind", kustomization, patch,
			patch+"- {target: {name: app}, patch: '[{op: add, path: /spec/replicas, value: 2}]'}\n", passes),
		edit("kustomization patches any kind", kustomization, patch,
			patch+"- {target: {name: cart}, patch: '[{op: remove, path: /spec/rules}]'}\n", noVerdict),
		with("kustomization is split", repository{
			kustomization: strings.Replace(base[kustomization], "policy.yaml", "sub", 1), policy: "",
			"team/sub/kustomization.yaml": "resources: [policy.yaml]", "team/sub/policy.yaml": cartPolicy,
		}, passes),
		edit("spacing of a template", "chart/templates/all.yaml", "{{ .Values.client }}", "{{.Values.client}}", passes),
		edit("value in a template", "chart/templates/all.yaml", ".Values.client", ".Values.note", noVerdict),
		with("Telemetry", repository{"team/traces.yaml": meshtest.Object("Telemetry", "shop/traces", "tracing: [{}]")}, passes),
		edit("another program's pilot", "traefik/values.yaml", "true", "false", passes),
		with("another program's meshConfig", repository{"osm/settings.yaml": "osm: {meshConfig: {logLevel: debug}}"}, passes),
		edit("patch of a policy", "team/patch.yaml", "ALLOW", "DENY", noVerdict),
		edit("value of a policy", "chart/values.yaml", "client: web", "client: other", noVerdict),
		edit("other value", "chart/values.yaml", "note: a", "note: b", passes),

		edit("port that only staging uses", "pay/ledger.yaml", "port: 80", "port: 81", noVerdict),
		edit("defaults of a Service port", "pay/ledger.yaml", "port: 80", "port: 80, protocol: TCP, targetPort: 80", passes),
		with("deleted Service", repository{"pay/ledger.yaml": ""}, noVerdict),
		edit("additional port", "pay/ledger.yaml", "port: 80}", "port: 80}, {name: grpc, port: 90}", passes),
		edit("port that nothing uses", "pay/unused.yaml", "port: 80", "port: 81", passes),
		edit("injection label", "pay/namespace.yaml", "enabled", "disabled", noVerdict),
		edit("other label", "pay/namespace.yaml", "team: a", "team: b", passes),

		edit("istiod's values", "istio/control-plane.yaml", "ALLOW_ANY", "REGISTRY_ONLY", noVerdict),
		edit("istiod's autoscaler", "istio/control-plane.yaml", "Min: 2", "Min: 3", passes),
		edit("policy in a script", "bin/deploy", "ALLOW", "DENY", noVerdict),
		edit("other line of a script", "bin/deploy", "done", "finished", passes),

		{"removed environment", base, base.with(repository{settings: "environments: {prod: prod}\n", "staging/all.yaml": ""}), passes},
	})
}

func TestEditsThatRenderOmits(t *testing.T) {
	base := storefront.with(repository{"policy.yaml": cartPolicy})
	newTimeout := base.edited(t, "route.yaml", "10s", "20s")
	checkEdits(t, []editCase{
		{"printed", base, newTimeout, passes},
		{"printed and broken", base, base.edited(t, "route.yaml", "number: 80", "number: 81"), breaks},
		{"omitted", base, base.edited(t, "policy.yaml", "sa/web", "sa/other"), noVerdict},
		{"omitted beside a printed edit", base, newTimeout.edited(t, "policy.yaml", "sa/web", "sa/other"), noVerdict},
		{"new beside a printed edit", base, newTimeout.with(repository{"new.yaml": allowOnly("shop/web", "*")}), noVerdict},
	}, "--render", "cat edge.yaml shop.yaml cart.yaml route.yaml")
}

func TestEditsInSkippedSubdirectories(t *testing.T) {
	const kustomization = "team/kustomization.yaml"
	base := storefront.with(repository{
		kustomization: "resources:\n- app.yaml\n", "team/app.yaml": appWithService("shop/app"), "team/policy.yaml": cartPolicy,
		"team/notes.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: notes}}", "istio/settings.yaml": istiodValues,
	})
	checkEdits(t, []editCase{
		{"policy", base, base.edited(t, kustomization, "app.yaml", "app.yaml\n- policy.yaml"), noVerdict},
		{"workload", base, base.edited(t, kustomization, "app.yaml", "notes.yaml"), noVerdict},
		{"ConfigMap", base, base.edited(t, kustomization, "app.yaml", "app.yaml\n- notes.yaml"), passes},
		{"istiod's values", base, base.edited(t, "istio/settings.yaml", "ALLOW_ANY", "REGISTRY_ONLY"), noVerdict},
	}, "-f", ".")
}

func TestEditsThatNoRequestShows(t *testing.T) {
	const (
		task = "- name: Install\n  helm:\n    chart_ref: istio/istiod\n    values: {revision: a, autoscaleMin: 2}\n"
		echo = "echo '\napiVersion: security.istio.io/v1\nkind: PeerAuthentication\nmetadata: {name: all}\n" +
			"spec: {mtls: {mode: PERMISSIVE}}\n' | kubectl apply -f -\n"
	)
	gatewayAPI := func(text string) string {
		return strings.ReplaceAll(text, "networking.istio.io", "gateway.networking.k8s.io")
	}
	files := repository{
		"deploy.sh": deployScript, "echo.sh": echo, "smoke-test.sh": deployScript,
		"mesh-settings.yaml": istiodValues, "tasks/main.yaml": task, "fleet.yaml": "helm:\n  values:\n    pilot: {env: {PILOT_X: a}}\n",
		"delegate.yaml": meshtest.Object("VirtualService", "shop/part", "http: [{route: [{destination: {host: cart, port: {number: 80}}}]}]"),
		"agent.yaml": gatewayAPI(
			meshtest.Object("Gateway", "shop/ai", "gatewayClassName: istio-agentgateway", "listeners: [{name: a, port: 8080, protocol: HTTP}]") +
				meshtest.Object("HTTPRoute", "shop/ai", "parentRefs: [{name: ai}]", "rules: [{backendRefs: [{name: cart, port: 80}]}]")),
	}
	edit := func(name, file, old, replacement string, status int) editCase {
		base := storefront.with(repository{file: files[file]})
		return editCase{name, base, base.edited(t, file, old, replacement), status}
	}
	wrongDelegate := storefront.with(repository{"delegate.yaml": strings.Replace(files["delegate.yaml"], "80", "81", 1)})
	installed := storefront.with(repository{
		"mesh-settings.yaml": istiodValues,
		"istio.yaml":         "{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, metadata: {name: a}, spec: {profile: minimal}}",
	})
	stores := storefront.with(repository{
		"client.yaml": clientNaming("redis://cache-master:6379"),
		"cache.yaml":  remoteRelease("shop/cache", "{}"), "other.yaml": remoteRelease("shop/other", "{}"),
	})
	chart := storefront.with(repository{"route.yaml": ""}).with(chartWith("{port: 80, image: a}",
		strings.Replace(storefront["route.yaml"], "number: 80", "number: {{ .Values.port }} ", 1)))
	withHook := func(name, hook string, status int) editCase {
		base := chart.with(repository{"helmfile.yaml": "releases:\n- name: shop\n  namespace: shop\n  chart: ./chart\n"})
		return editCase{name, base, base.with(repository{"helmfile.yaml": base["helmfile.yaml"] + "  hooks: [" + hook + "]\n"}), status}
	}
	checkEdits(t, []editCase{
		edit("here-document", "deploy.sh", "ALLOW", "DENY", noVerdict),
		edit("variable of a here-document", "deploy.sh", "NS=shop", "NS=edge", noVerdict),
		edit("other line of a script", "deploy.sh", "done", "finished", passes),
		edit("quoted manifest", "echo.sh", "PERMISSIVE", "STRICT", noVerdict),
		edit("script of a test", "smoke-test.sh", "ALLOW", "DENY", passes),

		edit("istiod's values", "mesh-settings.yaml", "ALLOW_ANY", "REGISTRY_ONLY", noVerdict),
		edit("istiod's values in a task", "tasks/main.yaml", "revision: a", "revision: b", noVerdict),
		edit("istiod's autoscaler in a task", "tasks/main.yaml", "Min: 2", "Min: 3", passes),
		edit("istiod's values under another key", "fleet.yaml", "PILOT_X: a", "PILOT_X: b", noVerdict),

		edit("delegate without a root", "delegate.yaml", "number: 80", "number: 81", noVerdict),
		edit("route of an agentgateway", "agent.yaml", "port: 80}", "port: 81}", noVerdict),
		edit("listener of an agentgateway", "agent.yaml", "8080", "8081", noVerdict),
		{"new delegate", storefront, storefront.with(repository{"delegate.yaml": files["delegate.yaml"]}), passes},
		{"new delegate with a wrong port", storefront, wrongDelegate, noVerdict},
		{"repaired delegate", wrongDelegate, wrongDelegate.edited(t, "delegate.yaml", "81", "80"), passes},
		edit("timeout of a delegate", "delegate.yaml", "[{route", "[{timeout: 5s, route", passes),

		{"unused values beside istiod", installed, installed.edited(t, "mesh-settings.yaml", "ALLOW_ANY", "REGISTRY_ONLY"), noVerdict},
		{"unused autoscaler beside istiod", installed, installed.edited(t, "mesh-settings.yaml", "Min: 2", "Min: 3"), passes},

		{"removed release that a client names", stores, stores.with(repository{"cache.yaml": ""}), noVerdict},
		{"removed with its client", stores, stores.with(repository{"cache.yaml": "", "client.yaml": clientNaming("http://cart")}), passes},
		{"removed release that nothing names", stores, stores.with(repository{"other.yaml": ""}), passes},
		{"upgraded release", stores, stores.edited(t, "cache.yaml", "1.0.0", "1.0.1"), passes},

		{"new values of a route", chart, chart.with(repository{"chart/values-prod.yaml": "port: 81"}), noVerdict},
		{"new values in a subdirectory", chart, chart.with(repository{"chart/values/prod.yaml": "port: 81"}), noVerdict},
		{"new image in a subdirectory", chart, chart.with(repository{"chart/values/prod.yaml": "image: b"}), passes},
		{"new values that repeat a default", chart, chart.with(repository{"chart/values-prod.yaml": "{port: 80, image: b}"}), passes},

		withHook("hook deletes a route", "{events: [postsync], command: kubectl, args: [-n, shop, delete, vs, web]}", noVerdict),
		withHook("hook deletes a Job", "{events: [presync], command: kubectl, args: [delete, job, migrate]}", passes),
		withHook("hook deletes a budget", "{events: [presync], command: kubectl, args: [delete, -n, shop, 'pdb,hpa', web]}", passes),
		withHook("hook deletes a route named pod", "{events: [presync], command: kubectl, args: [delete, vs, pod]}", noVerdict),
		withHook("hook deletes a Secret and a route", "{events: [presync], command: kubectl, args: [delete, secret/a, vs/web]}", noVerdict),
		withHook("hook cleans up", "{events: [postuninstall], command: kubectl, args: [delete, ns, shop]}", passes),
	}, "-f", ".", "-R", "--allow-network=false")
}

func TestHookThatAppliesManifests(t *testing.T) {
	const helmfile = "releases:\n- name: shop\n  namespace: shop\n  chart: ./chart\n"
	base := chartWith("{}", wholeStorefront).with(repository{
		"helmfile.yaml": helmfile, "extra/policy.yaml": cartPolicy, "read/policy.yaml": allowOnly("shop/web", "*"),
		"notes.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: notes}}",
	})
	applying := func(path string, status int) editCase {
		hooks := "  hooks: [{events: [postsync], command: kubectl, args: [apply, -f, '" + path + "']}]\n"
		return editCase{path, base, base.with(repository{"helmfile.yaml": helmfile + hooks}), status}
	}
	checkEdits(t, []editCase{
		applying("extra", noVerdict), applying("./extra/policy.yaml", noVerdict),
		applying("read", passes), applying("notes.yaml", passes), applying("https://example.com/crds.yaml", passes),
	}, "-f", "helmfile.yaml", "-f", "read")
}

func TestOverriddenOverlayInTheSettings(t *testing.T) {
	base := repository{
		".mesh-audit.yaml":             "environments: {prod: {kustomize: [api/prod, site/prod]}}",
		"site/prod/kustomization.yaml": "resources: [all.yaml]", "site/prod/all.yaml": wholeStorefront,
		"api/prod/kustomization.yaml": "resources: [all.yaml]", "api/prod/all.yaml": publicRoute("shop/api", "api.example.com", "cart"),
	}
	copied := base.edited(t, "api/prod/all.yaml", "---", publicRoute("shop/web", "new.example.com", "cart")+"---")
	checkEdits(t, []editCase{
		{"copy with the same name", base, copied, noVerdict},
		{"repair", copied, copied.edited(t, "api/prod/all.yaml", "name: web", "name: new"), passes},
		{"edit beside an old copy", copied, copied.edited(t, "site/prod/all.yaml", "10s", "20s"), passes},
	})
}

func TestUntrackedCheckoutHasNoBase(t *testing.T) {
	commitAll(t, repository{"mesh/all.yaml": wholeStorefront})
	repository{"other/client.yaml": clientNaming("http://cart")}.write(t, ".")
	args := []string{"diff", "--base", "HEAD", "-f", "mesh", "-f", "other", "--fail-on", "lost"}
	if status, stdout, _ := run(t, args...); status != passes {
		t.Errorf("a new directory gives exit code %d:\n%s", status, stdout)
	}
	if out, err := exec.Command("git", "init", "-q", "other").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if status, stdout, _ := run(t, args...); status != noVerdict || !strings.Contains(stdout, "--on") {
		t.Errorf("a checkout gives exit code %d:\n%s", status, stdout)
	}
}

func TestPlaceholderValueGivesNoLintError(t *testing.T) {
	route := strings.Replace(storefront["route.yaml"], "host: web,", "host: web, subset: {{ .Values.color }},", 1)
	for targetPath, want := range map[string]int{"color": passes, "password": breaks} {
		release := localRelease("shop/routes", "{kind: ConfigMap, name: absent, valuesKey: value, targetPath: "+targetPath+"}")
		commitAll(t, storefront.with(repository{"route.yaml": "", "release.yaml": release}).
			with(chartWith("{color: red}", route+meshtest.Object("DestinationRule", "shop/web", "host: web"))))
		status, stdout, stderr := run(t, "lint", "-f", ".", "-R")
		if status != want || !strings.Contains(stdout, "MA1004") {
			t.Errorf("without %s, the exit code is %d, want %d with MA1004:\n%s%s", targetPath, status, want, stdout, stderr)
		}
	}
}

func TestSOPSMetadataIsNoUnknownField(t *testing.T) {
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: a}, sops: {version: 3.9.0}, dta: {}}"
	_, output := checkLastCommit(t, storefront, storefront.with(repository{"settings.yaml": configMap}))
	if strings.Contains(output, "field sops") || !strings.Contains(output, "no field dta") {
		t.Errorf("want a warning for only the misspelled field:\n%s", output)
	}
}
