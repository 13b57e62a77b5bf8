package plugin_test

import (
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// expectReport runs a command on the current directory. No output may contain MARKER, which stands for a secret.
func expectReport(t *testing.T, command string, want int, pattern string) {
	t.Helper()
	status, stdout, stderr := run(t, strings.Fields(command+" -f . -R")...)
	text := strings.Join(strings.Fields(stdout), " ")
	if status != want || !regexp.MustCompile(pattern).MatchString(text) || strings.Contains(stdout+stderr, "MARKER") {
		t.Errorf("%s: exit code %d, want %d and %q:\n%.3000s%s", command, status, want, pattern, stdout, stderr)
	}
}

func cartTest(expectation string) string {
	return "calls: [{from: shop/web, call: 'http://cart/', expect: {answeredBy: cart, " + expectation + "}}]"
}

func TestFailedDownloadsAreReported(t *testing.T) {
	t.Setenv("MESH_AUDIT_CACHE_DIR", t.TempDir())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code, _ := strconv.Atoi(r.URL.Path[1:4])
		w.WriteHeader(code)
	}))
	defer server.Close()
	base := storefront.with(repository{"calls.txt": cartTest(""), "wiki.yaml": remoteRelease("shop/wiki", "{}") +
		"---\n{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: vendor, namespace: shop}, " +
		"spec: {url: '" + server.URL + "/404?token=MARKER'}}"})
	checkLastCommit(t, base, base.edited(t, "route.yaml", "10s", "20s"))
	const diff = "diff --base HEAD^ --fail-on lost"
	for command, formats := range map[string]string{
		diff: "text json markdown sarif github html", "lint": "text json markdown sarif github junit html",
		"test calls.txt": "text json github junit", "access": "text json markdown html", "scope": "json html",
		"explain shop/web http://cart/": "text json", "capacity": "text markdown",
	} {
		for format := range strings.FieldsSeq(formats) {
			expectReport(t, command+" --allow-network -q -o "+format, passes, "404 Not Found")
		}
	}
	expectReport(t, "lint --all", passes, "helm pull")
	remote := base.with(repository{"wiki.yaml": "", "wiki/kustomization.yaml": "resources: ['" + server.URL + "/503?token=MARKER']"})
	for _, outage := range []repository{base.edited(t, "wiki.yaml", "/404", "/503"), remote} {
		checkLastCommit(t, outage, outage.edited(t, "route.yaml", "10s", "20s"))
		expectReport(t, diff+" --allow-network", noVerdict,
			`INCOMPLETE: the download from (127[\d.:]+|a remote Kustomize resource) failed\. .*Why: Error: .*503.*Next: .*retry`)
		expectReport(t, diff+" --allow-network --accepted accepted --accept Outage", noVerdict, "^$")
	}
	maintenance := base.edited(t, "wiki.yaml", "/404", "/200")
	commitAll(t, maintenance, maintenance.edited(t, "route.yaml", "10s", "20s"))
	expectReport(t, diff+" --allow-network", noVerdict, "not a valid chart repository index.*retry")
	outage := base.edited(t, "wiki.yaml", "/404", "/503")
	commitAll(t, outage, outage.edited(t, "wiki.yaml", "1.0.0", "1.1.0"))
	expectReport(t, diff+" --allow-network --accepted accepted --accept Upgrade", noVerdict, "^$")
	commitAll(t, base.with(repository{"wiki.yaml": ""}), base)
	expectReport(t, diff+" --allow-network=known", noVerdict, "Next: Allow the host with --known-host 127")
	checkLastCommit(t, remote, remote.edited(t, "cart.yaml", "image: ", "image: new-"))
	expectReport(t, diff+" --allow-network", passes, "503")
}

func TestSecretKeysAndNumbers(t *testing.T) {
	base := storefront.with(chartWith("{}", meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
		"http: [{{ range $key, $_ := .Values.owners }}{match: [{headers: {x-key: {exact: {{ $key }} }}}], redirect: {uri: /a}}, {{ end }}"+
			"{timeout: {{ mul .Values.minutes 60 }}s, retries: {{ toJson .Values.policy }}, route: [{destination: {host: cart}}]}]"))).
		with(repository{
			"release.yaml": localRelease("shop/app", "{kind: Secret, name: values}"),
			"secret.yaml":  secretValues("{owners: {MARKER-a: true}, minutes: 1, policy: {attempts: 0}}"),
			"true.txt":     cartTest("timeout: 1m"), "placeholder.txt": cartTest("timeout: 17m"), "known.txt": cartTest("retries: {attempts: 0}"),
		})
	checkLastCommit(t, base, base.edited(t, "secret.yaml", "MARKER-a", "MARKER-b"))
	expectReport(t, "diff --base HEAD^ --fail-on lost -o json", noVerdict, "Helm value owners")
	expectReport(t, "complete", passes, "x-key")
	expectReport(t, "test true.txt", noVerdict, "Secret")
	expectReport(t, "test placeholder.txt", noVerdict, "Secret")
	expectReport(t, "test known.txt", passes, "1 passed")
	expectReport(t, "explain shop/web http://cart/", passes, "timeout depends on a number from a Secret")
}

func TestDiffStatesNoPlaceholderNumber(t *testing.T) {
	chart := func(first, second string) repository {
		return chartWith("{}", meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
			"http: [{route: [{destination: {host: cart}, weight: "+first+" }, {destination: {host: cart, subset: v2}, weight: "+second+" }]}]"))
	}
	base := storefront.with(chart("100", "0")).
		with(repository{"release.yaml": localRelease("shop/app", "{kind: Secret, name: values}"), "secret.yaml": secretValues("{canary: 5}")})
	commitAll(t, base, base.with(chart("{{ sub 100 .Values.canary }}", "{{ .Values.canary }}")))
	expectReport(t, "diff --base HEAD^ --fail-on lost", breaks, "for an unknown share of requests")
	expectReport(t, "explain shop/web http://cart/", breaks, "for an unknown share of requests")
	expectReport(t, "diff --base HEAD^ --fail-on lost -o json", breaks, `"after": "\(depends on a Secret\)"`)
	expectReport(t, "diff --base HEAD^ --fail-on lost -o json", breaks, `"reason": "NoCluster", "share": 0,.*"sees": "[^"%]*unknown share`)
}

func TestPlaceholderPortIsNoFact(t *testing.T) {
	pay := strings.Replace(appWithService("shop/pay"), "port: 80,", "port: {{ .Values.port }} ,", 1)
	commitAll(t, storefront.with(chartWith("{}", pay)).with(repository{
		"release.yaml": localRelease("shop/app", "{kind: Secret, name: values}"), "secret.yaml": secretValues("{port: 9000}"),
		"wiki.yaml": remoteRelease("shop/wiki", "{}") + publicRoute("shop/wiki", "wiki.example.com", "wiki"),
	}))
	expectReport(t, "explain shop/web http://pay:9000/", noVerdict, "placeholders")
	expectReport(t, "access", passes, "placeholders")
	expectReport(t, "explain shop/web http://wiki:9000/", noVerdict, "might have this port")
	expectReport(t, "explain shop/web http://cart:9000/", breaks, "no such port")
}

func TestCauseIsTheEditedLine(t *testing.T) {
	const target = "  target: {kind: VirtualService}\n"
	overlay := storefront.with(repository{"route.yaml": "", "app/route.yaml": storefront["route.yaml"],
		"app/kustomization.yaml": "resources:\n- route.yaml\npatches:\n- path: patch.yaml\n" + target +
			"- patch: '- {op: replace, path: /spec/hosts/0, value: a.example.com}'\n" + target + "namespace: shop\n",
		"app/patch.yaml": "- op: replace\n  path: /spec/gateways/0\n  value: edge/public\n"})
	chart := storefront.with(chartWith("unused: 1\nother: 1\nhost: a.example.com\n", publicRoute("shop/web", "{{ .Values.host }}", "web"))).
		with(repository{"route.yaml": "", "release.yaml": localRelease("shop/app", "")})
	for cause, revisions := range map[string][]repository{
		"app/kustomization.yaml:6": {overlay, overlay.edited(t, "app/kustomization.yaml", "a.example", "b.example")},
		"app/kustomization.yaml:1": {overlay, overlay.edited(t, "app/kustomization.yaml", "- route.yaml\n", "")},
		"app/kustomization.yaml:8": {overlay, overlay.edited(t, "app/kustomization.yaml", "shop", "edge")},
		"app/patch.yaml:3":         {overlay, overlay.edited(t, "app/patch.yaml", "edge/public", "mesh")},
		"app/route.yaml":           {overlay, overlay.edited(t, "app/route.yaml", "80", "81").edited(t, "app/patch.yaml", "replace", "test")},
		"chart/values.yaml:3":      {chart, chart.with(repository{"chart/values.yaml": "unused: 2\nother: 1\nhost: b.example.com\n"})},
		"release.yaml:5":           {chart, chart.edited(t, "release.yaml", "valuesFrom: []", "values: {host: b.example.com}")},
	} {
		if _, output := checkLastCommit(t, revisions...); !regexp.MustCompile(`(?i)cause:[^(]*\(` + cause).MatchString(output) {
			t.Errorf("want the cause in %s:\n%s", cause, output)
		}
	}
}

func TestDroppingRecursionHidesNoManifests(t *testing.T) {
	for file, want := range map[string]int{"more/search.yaml": noVerdict, "more/README.md": passes} {
		base := storefront.with(repository{".mesh-audit.yaml": "environments: {prod: {filename: ., recursive: true}}", file: "# empty"})
		checkLastCommit(t, base, base.edited(t, ".mesh-audit.yaml", "true", "false"))
		status, stdout, _ := run(t, strings.Fields("diff --base HEAD^ --fail-on lost --settings-from base --environment prod")...)
		if status != want {
			t.Errorf("%s: exit code %d, want %d:\n%s", file, status, want, stdout)
		}
	}
}

// The server redirects as GitLab does, and requires the credentials that a Git setting adds.
func TestRemoteBaseOnKnownHost(t *testing.T) {
	hosted := repository{"kustomization.yaml": "resources: [cart.yaml]", "cart.yaml": storefront["cart.yaml"]}
	checkLastCommit(t, hosted, hosted)
	root, _ := os.Getwd()
	git, _ := exec.LookPath("git")
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Root: "/team/base.git",
		Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, _, _ := r.BasicAuth(); {
		case user != "ci":
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasPrefix(r.URL.Path, backend.Root):
			backend.ServeHTTP(w, r)
		default:
			http.Redirect(w, r, backend.Root+"/info/refs", http.StatusMovedPermanently)
		}
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	t.Setenv("GIT_CONFIG_COUNT", "1")
	t.Setenv("GIT_CONFIG_KEY_0", "url.http://ci:MARKER@"+host+".insteadOf")
	t.Setenv("GIT_CONFIG_VALUE_0", server.URL)
	t.Chdir(repository{"kustomization.yaml": "resources: ['" + server.URL + "/team/base']"}.write(t, t.TempDir()))
	expectReport(t, "complete --allow-network=known --known-host "+host, passes, "name: cart")
}

func TestCommentCitesTheEditedLine(t *testing.T) {
	route := strings.Replace(storefront["route.yaml"], "port: {number: 80}", "\n  port: {number: 80}", 1) // on line 6
	base := storefront.with(repository{"route.yaml": route})
	commitAll(t, base, base.edited(t, "route.yaml", "number: 80", "number: 81"))
	expectReport(t, "diff --base HEAD^ --fail-on lost -o markdown", breaks, `Cause:\*\* VirtualService shop/web changed \(route.yaml:6\)`)
}
