package plugin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// fileForEach returns one file for each document, named KIND.GROUP_NAMESPACE_NAME.yaml.
func fileForEach(t *testing.T, manifests string) repository {
	t.Helper()
	files := repository{}
	for _, text := range strings.Split(manifests, "---\n")[1:] {
		var o struct {
			APIVersion, Kind string
			Metadata         struct{ Namespace, Name string }
		}
		if err := yaml.Unmarshal([]byte(text), &o); err != nil {
			t.Fatal(err)
		}
		if o.Kind == "Gateway" && strings.HasPrefix(o.APIVersion, "gateway.") {
			o.Kind += ".gateway.networking.k8s.io"
		}
		files[fmt.Sprintf("%s_%s_%s.yaml", o.Kind, o.Metadata.Namespace, o.Metadata.Name)] = text
	}
	return files
}

// randomEdit returns two versions of a mesh whose namespaces have sidecars, ambient mode or neither.
func randomEdit(t *testing.T, seed uint64, random *rand.Rand) (before, after repository) {
	t.Helper()
	mesh := meshtest.NewRandom(seed)
	if seed%2 == 1 {
		mesh = meshtest.NewRandomAmbient(seed)
	}
	labeled := func(namespace string) string {
		return meshtest.Namespace(namespace, []string{"istio-injection: enabled", meshtest.Ambient, ""}[random.IntN(3)])
	}
	batch := labeled("batch")
	edited := mesh.Edit().String() + batch
	if seed%3 == 0 {
		edited += labeled("front")
	}
	return fileForEach(t, mesh.String()+batch), fileForEach(t, edited)
}

var (
	layerDirectory = regexp.MustCompile(`\b(all-old|all-new|rest|old|new|edits)/`)
	sideLabel      = regexp.MustCompile(`"label": *"[^"]*"`)
)

// reportWithoutLayers returns the exit code and the JSON report of a command, without the names of the inputs.
func reportWithoutLayers(t *testing.T, command string) (report map[string]any) {
	t.Helper()
	status, out, errs := run(t, strings.Fields(command+" -o json")...)
	out = sideLabel.ReplaceAllString(layerDirectory.ReplaceAllString(out, ""), `"label": ""`)
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, errs)
	}
	report["exit code"] = status
	return report
}

// checkSameReport compares the reports of some commands with that of undivided, apart from the exempt keys.
func checkSameReport(t *testing.T, undivided string, exempt []string, divided ...string) {
	t.Helper()
	want := reportWithoutLayers(t, undivided)
	isExempt := func(key string, _ any) bool { return slices.Contains(exempt, key) }
	for _, command := range divided {
		if difference := cmp.Diff(want, reportWithoutLayers(t, command), cmpopts.IgnoreMapEntries(isExempt)); difference != "" {
			t.Errorf("%s differs from %s:\n%.2000s", command, undivided, difference)
		}
	}
}

// repairsOtherLayer reports whether the patch of a command edits or adjoins a file that the divided head lacks.
// A patch edits only the head's own files, so it must then add a resource elsewhere, or be omitted.
func repairsOtherLayer(t *testing.T, undivided string, files repository) bool {
	t.Helper()
	fixes, _ := reportWithoutLayers(t, undivided)["repair"].([]any)
	return slices.ContainsFunc(fixes, func(item any) bool {
		fix := item.(map[string]any)
		source, _ := fix["object"].(map[string]any)["source"].(map[string]any)
		return fix["field"] == "" || files[fmt.Sprint("rest/", source["file"])] != ""
	})
}

func TestDivisionChangesNoReport(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	for seed := range meshtest.Seeds(6, 120) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 3))
			before, after := randomEdit(t, seed, random)
			files := repository{}
			applied := ""
			for _, name := range slices.Sorted(maps.Keys(before.with(after))) {
				old, current := before[name], after[name]
				files["all-old/"+name], files["all-new/"+name] = old, current
				if old == current && random.IntN(3) > 0 {
					files["rest/"+name] = old
					continue
				}
				files["old/"+name], files["new/"+name] = old, current
				if current == "" {
					applied += " --delete " + strings.ReplaceAll(strings.TrimSuffix(name, ".yaml"), "_", "/")
				}
			}
			t.Chdir(files.with(nil).write(t, t.TempDir()))
			const diff = "diff --fail-on lost,unreachable "
			var exempt []string
			if repairsOtherLayer(t, diff+"--base all-old --head all-new", files) {
				exempt = []string{"patch", "repair"}
			}
			checkSameReport(t, diff+"--base all-old --head all-new", exempt, diff+"--on rest --base old --head new",
				diff+"--on all-old --base old --head new", diff+"--base all-old -f new/*"+applied, diff+"--on all-old -f new"+applied)
			checkSameReport(t, "scope -f all-new", nil, "scope -f new --on rest")
			checkSameReport(t, "lint -f all-new", nil, "lint -f new --on rest")
		})
	}
}

// configuredClient returns a workload whose manifest shows that it needs a host.
func configuredClient(name, url string) string {
	return strings.Replace(meshtest.Workload{Name: name}.String(), "image: app,", "image: app, env: [{name: URL, value: '"+url+"'}],", 1)
}

// checkStatuses runs diff with each set of flags. It returns the output of the last.
func checkStatuses(t *testing.T, want int, commands ...string) (output string) {
	t.Helper()
	for _, flags := range commands {
		status, out, errs := run(t, strings.Fields("diff --fail-on lost,unreachable "+flags)...)
		if status != want {
			t.Errorf("%s: exit status %d, want %d\n%s%s", flags, status, want, out, errs)
		}
		output = strings.Join(strings.Fields(out), " ")
	}
	return output
}

// The injector reads the Namespace's label, whichever repository deploys the workload.
func TestNamespacesInAnotherLayer(t *testing.T) {
	namespaces := meshtest.Namespaces("shop", "front") + meshtest.GatewayWorkload("edge/ingress")
	apps := appWithService("shop/cart") + configuredClient("front/ui", "http://cart.shop")
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "front/default", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}", "egress: [{hosts: ["+hosts+"]}]")
	}
	before := repository{
		"apps/all.yaml": apps, "platform/all.yaml": namespaces + sidecar("./*, shop/*"), "narrow.yaml": sidecar("./*"),
		"whole/all.yaml":  namespaces + apps + sidecar("./*, shop/*"),
		"shared/all.yaml": meshtest.Namespace("front", "team: front") + apps + meshtest.Namespaces("shop"),
		"secret/all.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {namespace: shop, name: key}\n",
		"old/all.yaml":    meshtest.Namespace("front") + sidecar("./*, shop/*"), "new/all.yaml": meshtest.Namespace("front") + sidecar("./*"),
	}
	commitAll(t, before, before.edited(t, "platform/all.yaml", "./*, shop/*", "./*"))
	checkStatuses(t, 1,
		"--base HEAD~ -f platform --on apps",
		"--base HEAD~ -f platform --on shared",
		"--base whole -f narrow.yaml",
		"--on whole --base old --head new") // the label of whole's Namespace stays
	checkStatuses(t, 0, "--on whole --base secret --head secret")
}

func TestDeletionsFromManifests(t *testing.T) {
	mesh := meshtest.Namespaces("front", "edge") + appWithService("shop/cart") + configuredClient("front/ui", "http://cart.shop") +
		strings.ReplaceAll(gatewayAPIFeature, "name: web", "name: cart")
	west := meshtest.Namespaces("shop") + appWithService("shop/pay")
	t.Chdir(repository{
		"mesh.yaml": mesh, "west.yaml": west, "west-after.yaml": meshtest.Namespaces("shop") + meshtest.Workload{
			Name: "shop/pay", Ports: "{containerPort: 8080}"}.String(),
	}.write(t, t.TempDir()))
	// Neither the Namespace nor the gateway's Service has a manifest.
	checkStatuses(t, 1, "--base mesh.yaml --delete ns/shop", "--base mesh.yaml --delete svc/edge/front-istio")
	checkStatuses(t, 2, "--base mesh.yaml --delete svc/edge/typo")
	deleted := reportWithoutLayers(t, "diff --base mesh.yaml --remote west=west.yaml --delete svc/shop/pay@west")
	removed := reportWithoutLayers(t, "diff --base mesh.yaml --head mesh.yaml --base-remote west=west.yaml --head-remote west=west-after.yaml")
	for _, field := range []string{"exit code", "summary", "calls", "gaps"} {
		if difference := cmp.Diff(removed[field], deleted[field]); difference != "" {
			t.Errorf("--delete in a remote cluster changes %s:\n%s", field, difference)
		}
	}
}

func TestUnanalyzedEditNeverPassesInAPreview(t *testing.T) {
	custom := func(apiVersion, kind, metadata, spec string) string {
		return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {%s}\nspec: {%s}\n", apiVersion, kind, metadata, spec)
	}
	const named = "namespace: shop, name: extra"
	cilium := custom("cilium.io/v2", "CiliumNetworkPolicy", named, "endpointSelector: {matchLabels: {app: cart}}")
	calico := custom("projectcalico.org/v3", "GlobalNetworkPolicy", "name: all", "selector: app == 'cart'")
	backend := custom("cloud.google.com/v1", "BackendConfig", "namespace: edge, name: probe", "healthCheck: {requestPath: /cart}")
	knative := custom("serving.knative.dev/v1", "Service", named+", labels: {tier: cart}", "")
	embedded := custom("kubernetes.crossplane.io/v1alpha2", "Object", "name: extra", "forProvider: {manifest: {"+
		"apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {namespace: shop, name: cart}, spec: {}}}")
	field := meshtest.Object("Service", "shop/extra", "ports: [{name: http, port: 80}]", "newRouting: cart")
	mesh := meshtest.Namespaces("shop", "edge") + appWithService("shop/cart") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Annotated(meshtest.Object("Service", "edge/ingress", "type: LoadBalancer", "selector: {app: ingress}",
			"ports: [{name: http, port: 80}]"), `cloud.google.com/backend-config: '{"default": "probe"}'`)

	for name, old := range map[string]string{
		"Cilium": cilium, "Calico": calico, "load balancer": backend, "Knative": knative, "embedded": embedded,
		"unknown field": field,
	} {
		t.Run(name, func(t *testing.T) {
			edited := strings.NewReplacer("tier: cart", "networking.knative.dev/visibility: cluster-local", "cart", "pay").Replace(old)
			t.Chdir(repository{
				"rest/mesh.yaml": mesh, "old/extra.yaml": old, "new/extra.yaml": edited,
				"all-old/mesh.yaml": mesh, "all-old/extra.yaml": old, "all-new/mesh.yaml": mesh, "all-new/extra.yaml": edited,
			}.write(t, t.TempDir()))
			if status, _, errs := run(t, "snapshot", "-f", "all-old", "-o", "mesh.snap"); status != 0 {
				t.Fatal(errs)
			}
			output := checkStatuses(t, 3, "--base all-old --head all-new", "--on rest --base old --head new",
				"--base all-old -f new", "--on all-old -f new", "--base mesh.snap -f new", "--on mesh.snap -f new")
			if !strings.Contains(output, "with --base, or skip its file with --exclude") {
				t.Errorf("the advice is missing: %s", output)
			}
			checkStatuses(t, 0, "--base all-old -f old", "--on all-old -f old", "--on mesh.snap -f rest", "--on mesh.snap --base old --head old",
				"--on mesh.snap -f rest -f old/extra.yaml --exclude extra.yaml")
		})
	}
}

func TestPruningAnUnanalyzedResource(t *testing.T) {
	const cilium = "---\napiVersion: cilium.io/v2\nkind: CiliumNetworkPolicy\nmetadata: {namespace: shop, name: in, labels: {team: a}}\n" +
		"spec: {endpointSelector: {}, ingress: [{fromEntities: [all]}]}\n"
	cart := appWithService("shop/cart")
	t.Chdir(repository{
		"mesh.yaml": meshtest.Namespaces("shop", "front") + cart + appWithService("front/ui") + cilium,
		"cart.yaml": cart, "both.yaml": cart + cilium, "front.yaml": appWithService("front/ui"),
	}.write(t, t.TempDir()))
	checkStatuses(t, 3, "--base mesh.yaml -f cart.yaml --prune -l team=a", "--on mesh.yaml -f cart.yaml --prune -l team=a")
	checkStatuses(t, 0, "--base mesh.yaml -f cart.yaml --prune -l team=b", "--base mesh.yaml -f both.yaml --prune -l team=a",
		"--base mesh.yaml -f front.yaml --prune -l team=a")
}

// istioctl install and helm upgrade delete the resources that the new settings no longer generate.
func TestReinstalledResourcesInAPreview(t *testing.T) {
	operator := func(name, gateway string) string {
		return "---\napiVersion: install.istio.io/v1alpha1\nkind: IstioOperator\nmetadata: {namespace: istio-system, name: " + name + "}\n" +
			"spec: {profile: minimal, components: {ingressGateways: [{name: istio-ingressgateway, enabled: " + gateway + "}]}}\n"
	}
	mesh := meshtest.Namespaces("shop") + appWithService("shop/web") +
		strings.Replace(ingressFeature, "app: ingress", "istio: ingressgateway", 1)
	t.Chdir(repository{
		"old/mesh.yaml": mesh, "old/istio.yaml": operator("main", "true"),
		"new/mesh.yaml": mesh, "new/istio.yaml": operator("main", "false"), "other.yaml": operator("other", "false"),
	}.write(t, t.TempDir()))
	checkStatuses(t, 1, "--base old --head new", "--base old -f new/istio.yaml")
	checkStatuses(t, 0, "--base old -f old/istio.yaml", "--base old -f other.yaml")
}

func TestIstiodVariablesFromAnotherLayer(t *testing.T) {
	istiod := meshtest.Object("Deployment", "istio-system/istiod", "selector: {matchLabels: {app: istiod}}",
		"template: {metadata: {labels: {app: istiod}}, spec: {containers: "+
			"[{name: discovery, image: 'istio/pilot:1.31.0', envFrom: [{configMapRef: {name: flags}}]}]}}")
	flags := "apiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: istio-system, name: flags}\n" +
		"data: {PILOT_FILTER_GATEWAY_CLUSTER_CONFIG: 'true'}\n"
	mesh := istiod + lawMesh + ingressFeature
	t.Chdir(repository{
		"rest/mesh.yaml": mesh, "new/flags.yaml": flags, "all-new/mesh.yaml": mesh, "all-new/flags.yaml": flags,
		"all-old/mesh.yaml": mesh, "all-old/flags.yaml": strings.Replace(flags, "true", "false", 1),
	}.write(t, t.TempDir()))
	checkSameReport(t, "scope -f all-new", nil, "scope -f new --on rest", "scope -f new --on all-old")
	checkSameReport(t, "diff --base all-old --head all-new", nil, "diff --base all-old -f new/flags.yaml")
}
