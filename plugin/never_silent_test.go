package plugin_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
)

// guardedServer has a route to the first application of the first team, and the policies that protect it.
var guardedServer = []string{
	"apiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata:\n  name: guarded\n" +
		"spec: {hosts: [billing-app0], http: [{route: [{destination: {host: billing-app0, port: {number: 8080}}}]}]}\n",
	"apiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata:\n  name: guarded\n" +
		"spec: {selector: {matchLabels: {app: billing-app0}}, rules: [{from: [{source: {namespaces: [billing]}}]}]}\n",
	"apiVersion: security.istio.io/v1\nkind: PeerAuthentication\nmetadata:\n  name: guarded\n" +
		"spec: {selector: {matchLabels: {app: billing-app1}}, mtls: {mode: STRICT}}\n",
}

// riskyEdits replace a text in guardedServer.
var riskyEdits = []struct{ name, old, new string }{
	{"opens a policy", "rules: [{from: [{source: {namespaces: [billing]}}]}]", "rules: [{}]"},
	{"denies a client", "namespaces: [billing]", "namespaces: [other]"},
	{"accepts plaintext", "mode: STRICT", "mode: PERMISSIVE"},
	{"breaks a route", "port: {number: 8080}", "port: {number: 9090}"},
}

// hidingPlaces are the habits of repositories behind which an edit can go unnoticed.
var hidingPlaces = []struct {
	name string
	// chart has the files, other than Chart.yaml, of a chart without a release. It then has guardedServer instead of the team.
	chart   repository
	rewrite func(text string) string // each file; can be nil
	added   string                   // a manifest
}{
	{name: "none"},
	{name: "duplicated chart", chart: repository{"templates/mesh.yaml": guardedTemplate + duplicatedService}},
	{name: "duplicated subchart", chart: repository{
		"templates/service.yaml": duplicatedService, "charts/mesh/Chart.yaml": "{apiVersion: v2, name: mesh, version: 1.0.0}",
		"charts/mesh/templates/mesh.yaml": guardedTemplate,
	}},
	{name: "off by default", chart: repository{
		"templates/mesh.yaml": "{{- if .Values.mesh }}\n" + guardedTemplate + "{{- end }}\n",
		"values.yaml":         "mesh: false\n", "values-prod.yaml": "mesh: true\n",
	}},
	{
		name: "only an opt-out", rewrite: strings.NewReplacer("istio-injection: enabled", "team: owner").Replace,
		added: meshtest.Namespace("metrics", "istio-injection: disabled"),
	},
	{name: "ambient pods elsewhere", added: storefront["edge.yaml"], rewrite: func(text string) string {
		deployment := regexp.MustCompile(`(?s)apiVersion: apps/v1\n.*?---\n`)
		return strings.ReplaceAll(deployment.ReplaceAllString(text, ""), "istio-injection: enabled", "istio.io/dataplane-mode: ambient")
	}},
}

var (
	guardedTemplate   = strings.ReplaceAll(strings.Join(guardedServer, "---\n"), "metadata:\n", "metadata:\n  namespace: billing\n")
	duplicatedService = "---\napiVersion: v1\nkind: Service\nmetadata: {name: billing-app0, namespace: billing}\n" +
		"spec: {selector: {app: billing-app0}, ports: [{name: http, port: 8080}]}\n"
)

// An edit that opens or breaks a route or policy gets a comment, fails or is INCOMPLETE. An unrelated edit gets no comment.
func TestRiskyEditIsNeverSilent(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	for i, layout := range repotest.Layouts {
		for j, place := range hidingPlaces {
			t.Run(fmt.Sprint(layout, "/", place.name), func(t *testing.T) {
				extra := func(team *repotest.Team, _ *rand.Rand) []string {
					if place.chart != nil || team.Name != "billing" {
						return nil
					}
					return slices.Clone(guardedServer)
				}
				repo := repotest.New(t, repotest.Options{Layout: layout, Seed: uint64(j), Teams: 2, NoPrefixes: true, Extra: extra})
				dir := inputDirectory(repo)
				for name, text := range place.chart {
					repo.Write(t, path.Join(dir, "guard", name), text)
					repo.Write(t, path.Join(dir, "guard", "Chart.yaml"), "{apiVersion: v2, name: guard, version: 1.0.0}")
				}
				if place.rewrite != nil {
					rewriteFiles(t, repo, repo.Files(t), place.rewrite)
				}
				repo.Write(t, path.Join(dir, "added.yaml"), place.added)
				repo.Commit(t)
				t.Chdir(repo.Dir)
				repo.Write(t, path.Join(dir, "README.md"), "notes\n")
				if isReviewed, output := needsReview(t, "HEAD", repo.Input...); isReviewed {
					t.Fatalf("a README gets a comment:\n%s", output)
				}
				files := repo.Files(t)
				for k, edit := range riskyEdits {
					needsWaypoint := place.name == "ambient pods elsewhere" && edit.name == "breaks a route"
					if needsWaypoint || !meshtest.Thorough() && (i+j+k)%2 == 1 {
						continue
					}
					rewriteFiles(t, repo, files, strings.NewReplacer(edit.old, edit.new).Replace)
					if isReviewed, output := needsReview(t, "HEAD", repo.Input...); !isReviewed {
						t.Errorf("an edit that %s is silent:\n%s", edit.name, output)
					}
				}
			})
		}
	}
}

// inputDirectory returns the directory that the selected environment reads recursively.
func inputDirectory(repo *repotest.Repository) string {
	for _, dir := range []string{"teams", "clusters/" + repotest.Selected} {
		if _, err := os.Stat(repo.Path(dir)); err == nil {
			return dir
		}
	}
	return "envs/" + repotest.Selected
}

func rewriteFiles(t *testing.T, repo *repotest.Repository, files map[string]string, rewrite func(string) string) {
	t.Helper()
	for name, text := range files {
		repo.Write(t, name, rewrite(text))
	}
}

// needsReview checks the work tree as a CI job does, and reports whether the job comments.
func needsReview(t *testing.T, base string, input ...string) (isReviewed bool, output string) {
	t.Helper()
	dir := t.TempDir()
	_, stdout, stderr := run(t, append([]string{"diff", "--base", base, "--report-dir", dir, "--allow-network=false"}, input...)...)
	env, err := os.ReadFile(filepath.Join(dir, "result.env"))
	if err != nil {
		t.Fatal(err, stdout, stderr)
	}
	return strings.Contains(string(env), "review=true"), strings.Join(strings.Fields(stdout+stderr), " ")
}

func TestPassingTrialKeepsItsWarnings(t *testing.T) {
	apps := meshtest.Namespaces("shop") + appWithService("shop/web") + appWithService("shop/cart")
	policy := "{{- if .Values.policy }}\n" + allowOnly("shop/cart", "cluster.local/ns/shop/sa/web") + "{{- end }}\n"
	const opened = "WARNING: with the Helm values in chart/values-prod.yaml, access to cart.shop is opened."
	for name, c := range map[string]struct {
		defaults, before, after string // the values, and the production values before and after the change
		want                    string
	}{
		"the values turn it off":   {"policy: false", "policy: true", "policy: false", opened},
		"a first values file":      {"policy: true", "", "policy: false", opened},
		"the values change little": {"policy: false", "policy: true", "policy: true\nreplicas: 3", ""},
	} {
		t.Run(name, func(t *testing.T) {
			base := chartWith(c.defaults, apps+policy)
			if c.before != "" {
				base["chart/values-prod.yaml"] = c.before
			}
			commitAll(t, base, base.with(repository{"chart/values-prod.yaml": c.after}))
			isReviewed, output := needsReview(t, "HEAD^", "-f", ".", "-R")
			if isReviewed != (c.want != "") || !strings.Contains(output, c.want) {
				t.Errorf("review=%t, want %q:\n%s", isReviewed, c.want, output)
			}
		})
	}
}

func TestWarningOfATrialNamesItsFile(t *testing.T) {
	apps := meshtest.Namespaces("shop") + appWithService("shop/web") + appWithService("shop/cart")
	withMode := func(mode string) repository {
		policy := "{{- if .Values.policy }}\n" + meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: "+mode+"}") + "{{- end }}\n"
		return chartWith("policy: false", apps+policy).with(repository{"chart/values-prod.yaml": "policy: true"})
	}
	commitAll(t, withMode("STRICT"), withMode("PERMISSIVE"))
	if isReviewed, output := needsReview(t, "HEAD^", "-f", ".", "-R"); !isReviewed || !strings.Contains(output, " is opened (chart/") {
		t.Errorf("review=%t, want a warning with its file:\n%s", isReviewed, output)
	}
}

func TestRemovedOptOutAddsNoSidecar(t *testing.T) {
	apps := appWithService("shop/web") + appWithService("metrics/agent")
	base := manifestFile(t, apps+meshtest.Namespace("metrics", "istio-injection: disabled"))
	expectOutput(t, "diff "+base+" "+manifestFile(t, apps+meshtest.Namespace("metrics")), passes, "No difference", "namespaces: metrics.")
}
