package plugin_test

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// repository has the content of each file.
type repository map[string]string

func (r repository) with(files repository) repository {
	out := maps.Clone(r)
	maps.Copy(out, files)
	maps.DeleteFunc(out, func(_, content string) bool { return content == "" })
	return out
}

func (r repository) edited(t *testing.T, file, old, replacement string) repository {
	t.Helper()
	if !strings.Contains(r[file], old) {
		t.Fatalf("%s does not contain %q", file, old)
	}
	return r.with(repository{file: strings.Replace(r[file], old, replacement, 1)})
}

func (r repository) write(t testing.TB, dir string) string {
	t.Helper()
	for name, content := range r {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// checkLastCommit commits the revisions in order, and checks the last one as CI would.
func checkLastCommit(t *testing.T, revisions ...repository) (status int, output string) {
	t.Helper()
	commitAll(t, revisions...)
	status, stdout, stderr := run(t, "diff", "--base", "HEAD^", "-f", ".", "-R", "--fail-on", "lost", "--allow-network=false", "--all")
	return status, stdout + stderr
}

// commitAll changes to a new repository with a commit for each revision.
func commitAll(t testing.TB, revisions ...repository) {
	t.Helper()
	t.Chdir(t.TempDir())
	git := func(args ...string) {
		config := []string{
			"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", "-c", "maintenance.auto=false",
		}
		if out, err := exec.Command("git", append(config, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	repository{ // as after "git init" and "git remote add"
		"HEAD": "ref: refs/heads/main\n", "objects/info/packs": "", "refs/.keep": "",
		"config": "[remote \"origin\"]\nurl = https://git.example.com/deploy.git\n",
	}.write(t, ".git")
	for _, revision := range revisions {
		emptyWorkTree(t)
		revision.write(t, ".")
		git("add", "-A")
		git("commit", "-q", "--allow-empty", "-m", "change")
	}
}

// emptyWorkTree is like "git rm -r", without the cost of a process.
func emptyWorkTree(t testing.TB) {
	t.Helper()
	entries, err := os.ReadDir(".")
	for _, entry := range entries {
		if entry.Name() != ".git" {
			err = errors.Join(err, os.RemoveAll(entry.Name()))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func appWithService(name string) string {
	_, app, _ := strings.Cut(name, "/")
	return meshtest.Workload{Name: name, Ports: "{containerPort: 8080}"}.String() +
		meshtest.Object("Service", name, "selector: {app: "+app+"}", "ports: [{name: http, port: 80, targetPort: 8080}]")
}

func publicRoute(name, host, backend string) string {
	return meshtest.Object("VirtualService", name, "hosts: ['"+host+"']", "gateways: [edge/public]",
		"http: [{timeout: 10s, route: [{destination: {host: "+backend+", port: {number: 80}}}]}]")
}

func allowOnly(name, principal string) string {
	_, app, _ := strings.Cut(name, "/")
	return meshtest.Object("AuthorizationPolicy", name, "selector: {matchLabels: {app: "+app+"}}",
		"rules: [{from: [{source: {principals: ['"+principal+"']}}]}]")
}

func helmRelease(name, spec string) string {
	namespace, name, _ := strings.Cut(name, "/")
	return "---\napiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {namespace: " + namespace + ", name: " + name + "}\n" +
		"spec: {" + spec + "}\n"
}

func remoteRelease(name, values string) string {
	_, chart, _ := strings.Cut(name, "/")
	spec := "chart: {spec: {chart: " + chart + ", version: 1.0.0, sourceRef: {kind: HelmRepository, name: vendor}}}"
	return helmRelease(name, spec+", values: "+values)
}

func localRelease(name, valuesFrom string) string {
	return helmRelease(name, "chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: deploy}}}, valuesFrom: ["+valuesFrom+"]")
}

func chartWith(values, template string) repository {
	return repository{
		"chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}", "chart/values.yaml": values, "chart/templates/all.yaml": template,
	}
}

func secretValues(values string) string {
	return "---\napiVersion: v1\nkind: Secret\nmetadata: {namespace: shop, name: values}\nstringData: {values.yaml: '" + values + "'}\n"
}

var storefront = repository{
	"edge.yaml": meshtest.Namespaces("edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Object("Service", "edge/ingress", "type: LoadBalancer", "selector: {app: ingress}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]"),
	"shop.yaml":  meshtest.Namespaces("shop") + appWithService("shop/web"),
	"cart.yaml":  appWithService("shop/cart"),
	"route.yaml": publicRoute("shop/web", "www.example.com", "web"),
}

const passes, breaks, noVerdict = 0, 1, 3

func TestVerdicts(t *testing.T) {
	const chartRoute = "route: {gateways: [edge/public], hosts: [wiki.example.com]}"
	wiki := storefront.with(repository{
		"wiki.yaml":       remoteRelease("docs/wiki", "{service: {port: 80}, env: {LEVEL: info}, replicas: 1}"),
		"wiki-route.yaml": publicRoute("docs/wiki", "wiki.example.com", "wiki"),
	})
	ownRoute := storefront.with(repository{"wiki.yaml": remoteRelease("docs/wiki", "{"+chartRoute+"}")})
	cilium := wiki.with(repository{"wiki-route.yaml": strings.ReplaceAll(
		meshtest.Object("Gateway", "docs/lan", "gatewayClassName: cilium", "listeners: [{name: http, port: 80, protocol: HTTP}]")+
			meshtest.Object("HTTPRoute", "docs/wiki", "parentRefs: [{name: lan}]", "rules: [{backendRefs: [{name: wiki, port: 80}]}]"),
		"networking.istio.io", "gateway.networking.k8s.io")})
	variable := storefront.with(repository{"route.yaml": publicRoute("shop/web", "www.${DOMAIN}", "web")})
	managed := storefront.with(repository{
		"deny.yaml":  meshtest.Object("AuthorizationPolicy", "shop/deny"),
		"allow.yaml": allowOnly("shop/web", "acme.svc.id.goog/ns/edge/sa/ingress"),
	})
	discovery := storefront.with(repository{
		"shop.yaml": appWithService("shop/web"), "edge.yaml": strings.Replace(storefront["edge.yaml"], "labels: {", "labels: {mesh: member, ", 1),
		"mesh.yaml": meshtest.MeshConfig("discoverySelectors: [{matchLabels: {mesh: member}}]"),
	})
	frozen := storefront.with(repository{
		"cart.yaml": "", "cart/all.yaml": storefront["cart.yaml"], "cart/kustomization.yaml": "resources: [all.yaml]",
		"freeze/kustomization.yaml": "{resources: [../cart], replicas: [{name: cart, count: 0}]}",
	})
	draft := repository{
		"live/all.yaml": strings.Join(slices.Sorted(maps.Values(storefront)), ""), "drafts/deny.yaml": managed["deny.yaml"],
		"argo.yaml": "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: live, namespace: argocd}, " +
			"spec: {destination: {name: in-cluster}, source: {repoURL: 'https://git.example.com/deploy.git', path: live}}}",
	}
	required := storefront.with(repository{"route.yaml": ""}).with(chartWith("{port: 80, note: a}", strings.NewReplacer(
		"www.example.com", `{{ required "host is required" .Values.host }}`, "number: 80", "number: {{ .Values.port }} ",
	).Replace(storefront["route.yaml"])))
	switchedOff := storefront.with(repository{
		"route.yaml": "", "release.yaml": localRelease("shop/routes", "{kind: ConfigMap, name: absent}"),
	}).
		with(chartWith("{}", "{{ if .Values.host }}\n"+storefront["route.yaml"]+"{{ end }}"))
	secret := storefront.with(repository{
		"route.yaml": "", "release.yaml": localRelease("shop/routes", "{kind: Secret, name: values}"),
		"secret.yaml": secretValues("{token: MARKER-1, client: MARKER-web}"),
	}).with(chartWith("{}", allowOnly("shop/cart", "cluster.local/ns/shop/sa/{{ .Values.client }}")+strings.Replace(
		storefront["route.yaml"], "timeout: 10s", "headers: {request: {set: {authorization: '{{ .Values.token }}'}}}", 1)))
	const toCart = "route: [{destination: {host: cart}}]}, {timeout"
	paths := storefront.edited(t, "route.yaml", "{timeout", "{match: [{uri: {prefix: /cart}}, {uri: {prefix: /pay}}], "+toCart)
	invalid := storefront.edited(t, "route.yaml", "hosts: [", "hosts: [[")
	oldAutoscaler := storefront.with(repository{"hpa.yaml": "apiVersion: autoscaling/v2beta1\nkind: HorizontalPodAutoscaler\n" +
		"metadata: {name: web, namespace: shop}\nspec:\n  scaleTargetRef:\n    kind: Deployment\n    name: web\n"})
	const patch = "{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: edge, name: other}, " +
		"spec: {template: {spec: {priorityClassName: a}}}}"
	const pod = "serviceAccountName: web"

	checkVerdicts(t, verdictCases{
		"environment of an unrendered release": {[]repository{wiki, wiki.edited(t, "wiki.yaml", "info", "debug")}, passes},
		"port of an unrendered release":        {[]repository{wiki, wiki.edited(t, "wiki.yaml", "port: 80", "port: 81")}, noVerdict},
		"unrendered release scaled to zero":    {[]repository{wiki, wiki.edited(t, "wiki.yaml", "replicas: 1", "replicas: 0")}, noVerdict},
		"new release and route":                {[]repository{storefront, wiki}, passes},
		"new release with its own host":        {[]repository{storefront, ownRoute}, passes},
		"new release with a served host": {
			[]repository{storefront, ownRoute.edited(t, "wiki.yaml", "wiki.example", "www.example")}, noVerdict},
		"route moves into values": {[]repository{wiki, ownRoute}, noVerdict},
		"route is deleted":        {[]repository{wiki, wiki.with(repository{"wiki-route.yaml": ""})}, breaks},
		"another unknown backend": {
			[]repository{wiki, wiki.edited(t, "wiki-route.yaml", "host: wiki,", "host: pages,")}, noVerdict},
		"another port of an unknown backend": {[]repository{wiki, wiki.edited(t, "wiki-route.yaml", "number: 80", "number: 81")}, noVerdict},
		"absent backend":                     {[]repository{wiki, wiki.edited(t, "route.yaml", "host: web,", "host: pages,")}, breaks},
		"release behind another controller":  {[]repository{cilium, cilium.edited(t, "wiki.yaml", "1.0.0", "2.0.0")}, passes},
		"variable host, new timeout":         {[]repository{variable, variable.edited(t, "route.yaml", "10s", "20s")}, passes},
		"variable host, wrong port":          {[]repository{variable, variable.edited(t, "route.yaml", "number: 80", "number: 81")}, breaks},
		"inferred trust domain":              {[]repository{managed, managed.with(repository{"allow.yaml": ""})}, breaks},
		"unknown namespace labels":           {[]repository{discovery, discovery.with(repository{"route.yaml": ""})}, breaks},
		"spare overlay, wrong selector": {
			[]repository{frozen, frozen.edited(t, "cart/all.yaml", "{app: cart}", "{app: bag}")}, breaks},
		"spare overlay, new timeout":            {[]repository{frozen, frozen.edited(t, "route.yaml", "10s", "20s")}, passes},
		"draft policy, wrong port":              {[]repository{draft, draft.edited(t, "live/all.yaml", "number: 80", "number: 81")}, breaks},
		"draft policy, new timeout":             {[]repository{draft, draft.edited(t, "live/all.yaml", "10s", "20s")}, passes},
		"required value, unrelated value":       {[]repository{required, required.edited(t, "chart/values.yaml", "note: a", "note: b")}, passes},
		"required value, wrong port":            {[]repository{required, required.edited(t, "chart/values.yaml", "80", "81")}, breaks},
		"release that renders nothing":          {[]repository{switchedOff, switchedOff.with(repository{"release.yaml": ""})}, noVerdict},
		"rotated token":                         {[]repository{secret, secret.edited(t, "secret.yaml", "MARKER-1", "MARKER-2")}, passes},
		"secret client":                         {[]repository{secret, secret.edited(t, "secret.yaml", "MARKER-web", "MARKER-api")}, noVerdict},
		"repair":                                {[]repository{storefront, invalid, storefront}, passes},
		"repair of a file that was never valid": {[]repository{invalid, storefront}, passes},
		"invalid autoscaler of the backend":     {[]repository{oldAutoscaler, oldAutoscaler.edited(t, "route.yaml", "10s", "20s")}, passes},
		"repair with a wrong port": {
			[]repository{storefront, invalid, storefront.edited(t, "route.yaml", "number: 80", "number: 81")}, breaks},
		"old copy hides an edit": {
			[]repository{storefront,
				storefront.edited(t, "cart.yaml", "port: 80,", "port: 81,").with(repository{"old/cart.yaml": storefront["cart.yaml"]})},
			noVerdict},
		"path falls through to the default": {[]repository{paths, paths.edited(t, "route.yaml", ", {uri: {prefix: /pay}}", "")}, noVerdict},
		"only route of a Service":           {[]repository{paths, storefront}, noVerdict},
		"paths move to the default":         {[]repository{paths, paths.edited(t, "route.yaml", "host: cart", "host: web")}, passes},
		"scheduling patch":                  {[]repository{storefront, storefront.with(repository{"patch.yaml": patch})}, passes},
		"unanalyzed field": {
			[]repository{storefront, storefront.edited(t, "shop.yaml", pod, pod+", runtimeClassName: gvisor")}, noVerdict},
		"misspelled release": {
			[]repository{storefront, wiki.edited(t, "wiki.yaml", "HelmRelease", "Helmrelease")}, noVerdict},
	})
}

type verdictCases map[string]struct {
	history []repository
	want    int
}

func checkVerdicts(t *testing.T, cases verdictCases) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			status, output := checkLastCommit(t, c.history...)
			if status != c.want || strings.Contains(output, "BREAKING") != (status == breaks) || strings.Contains(output, "MARKER") {
				t.Errorf("exit code %d, want %d, a matching headline and no secret:\n%s", status, c.want, output)
			}
		})
	}
}

// Each row of the inventory gives the same answer in every command, except that lint only warns of a probable absence.
func TestCommandsAgreeOnMissingService(t *testing.T) {
	const host = "ledger.pay.svc.cluster.local"
	namespace, other := meshtest.Namespaces("pay"), appWithService("pay/invoices")
	for name, c := range map[string]struct {
		pay            string
		direct, routed int
	}{
		"nothing":            {"", noVerdict, noVerdict},
		"only the Namespace": {namespace, noVerdict, noVerdict},
		"other Services":     {other, breaks, breaks},
		"whole namespace":    {namespace + other, breaks, breaks},
		"similar name":       {appWithService("pay/ledgers") + remoteRelease("pay/tools", "{}"), breaks, breaks},
		"unrendered release": {namespace + other + remoteRelease("pay/tools", "{}"), noVerdict, passes}, // with a placeholder
	} {
		t.Run(name, func(t *testing.T) {
			direct := storefront.with(repository{"pay.yaml": c.pay})
			routed := direct.edited(t, "route.yaml", "host: web,", "host: "+host+",")
			before, after := direct.write(t, t.TempDir()), routed.write(t, t.TempDir())
			tests := repository{"calls.yaml": "calls: [{from: edge/ingress, call: 'http://www.example.com/', expect: {answeredBy: " +
				host + "}}]"}.write(t, t.TempDir())
			isMissing := c.routed == breaks
			lint, diff := passes, noVerdict
			if isMissing {
				diff = breaks
			}
			if isProven := isMissing && c.pay != other; isProven {
				lint = breaks
			}
			for _, command := range []struct {
				args []string
				want int
			}{
				{[]string{"explain", "shop/web", "http://" + host, "-f", before}, c.direct},
				{[]string{"explain", "edge/ingress", "http://www.example.com", "-f", after}, c.routed},
				{[]string{"test", filepath.Join(tests, "calls.yaml"), "-f", after}, c.routed},
				{[]string{"lint", "-f", after}, lint},
				{[]string{"diff", before, after, "--fail-on", "lost"}, diff},
			} {
				if status, stdout, stderr := run(t, command.args...); status != command.want {
					t.Errorf("%v: exit code %d, want %d\n%s%s", command.args, status, command.want, stdout, stderr)
				}
			}
		})
	}
}
