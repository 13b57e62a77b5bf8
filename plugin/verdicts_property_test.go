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

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// wholeMesh returns a mesh in which every request from the gateway works. A file is the unit that a repository can lack.
func wholeMesh(random *rand.Rand) repository {
	domain := []string{"cluster.local", "corp.example"}[random.IntN(2)]
	clusterDomain := []string{"cluster.local", "corp.internal"}[random.IntN(2)]
	return wholeMeshIn(random, domain, clusterDomain)
}

func wholeMeshIn(random *rand.Rand, domain, clusterDomain string) repository {
	r := storefront.with(repository{
		"istio.yaml":      meshtest.MeshConfig("trustDomain: "+domain) + istiodWithPools(clusterDomain),
		"edge.yaml":       storefront["edge.yaml"] + partnersGateway + localGateway,
		"models.yaml":     meshtest.Namespace("models") + poolWithTLSPicker,
		"chat-route.yaml": poolRoute,
		"pay.yaml":        meshtest.Namespaces("pay") + appWithService("pay/ledger") + appWithService("pay/refunds"),
		"pay-route.yaml":  publicRoute("shop/pay", "pay.example.com", "ledger.pay.svc."+clusterDomain),
		"wiki.yaml":       appWithService("shop/wiki") + appWithService("shop/search"),
		"wiki-route.yaml": publicRoute("shop/wiki", "wiki.example.com", "wiki"),
		"staging.yaml":    meshtest.Namespaces("staging") + appWithService("staging/wiki") + appWithService("staging/ledger"),
		"pay-rules.yaml": meshtest.Object("DestinationRule", "pay/ledger", "host: ledger", "trafficPolicy: {loadBalancer: {simple: RANDOM}}") +
			meshtest.Object("RequestAuthentication", "shop/tokens", "selector: {matchLabels: {app: cart}}",
				"jwtRules: [{issuer: id, jwksUri: 'http://ledger.pay.svc."+clusterDomain+"/keys'}]"),
	})
	if random.IntN(2) == 0 {
		r["allow.yaml"] = allowOnly("shop/web", domain+"/ns/edge/sa/ingress")
		r["deny.yaml"] = meshtest.Object("AuthorizationPolicy", "shop/deny", "selector: {matchLabels: {app: web}}")
	}
	if random.IntN(2) == 0 {
		r["strict.yaml"] = meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	}
	r["new-route.txt"] = publicRoute("shop/new", "new.example.com", "refunds.pay.svc."+clusterDomain)
	r["new-client.txt"] = clientOf("shop/job", "http://cart", "")
	r["new-allow.txt"] = allowOnly("shop/cart", domain+"/ns/shop/sa/*") + strings.Replace(
		allowOnly("shop/cart", "*"), "name: cart}", "name: mesh}", 1)
	return r
}

// hiding turns a whole mesh into the repository that lacks one part of it.
type hiding func(repository) repository

// replacing puts what a repository has in the place of what it lacks.
func replacing(files repository) hiding {
	return func(r repository) repository { return r.with(files) }
}

// withoutDocuments removes the documents that match a pattern from all files.
func withoutDocuments(pattern string) hiding {
	matches := regexp.MustCompile(pattern).MatchString
	return func(r repository) repository {
		edited := repository{}
		for name, text := range r {
			edited[name] = strings.Join(slices.DeleteFunc(strings.Split(text, "---\n"), matches), "---\n")
		}
		return r.with(edited)
	}
}

var hiddenParts = map[string]hiding{
	"namespace":     replacing(repository{"pay.yaml": ""}),
	"chart":         replacing(repository{"wiki.yaml": remoteRelease("shop/wiki", "{}")}),
	"gateway":       replacing(repository{"edge.yaml": ""}),
	"control plane": replacing(repository{"istio.yaml": ""}),
	"values": replacing(chartWith("{}", "{{ if .Values.enabled }}\n"+appWithService("shop/wiki")+appWithService("shop/search")+"{{ end }}").
		with(repository{"wiki.yaml": localRelease("shop/wiki", "{kind: ConfigMap, name: absent}")})),
	"release": replacing(chartWith("{}",
		strings.ReplaceAll(appWithService("shop/wiki")+appWithService("shop/search"), "shop", "{{ .Release.Namespace }}")).
		with(repository{"wiki.yaml": ""})),
	"Namespace and a Service": replacing(repository{"pay.yaml": appWithService("pay/refunds")}),
	"Gateways":                withoutDocuments(`kind: Gateway\nmetadata: \{namespace: edge,`),
	"gateway's own Service":   withoutDocuments(`namespace: edge, name: ingress\}`),
	"injection labels":        withoutDocuments(`kind: Namespace\n`),
}

// checkPartialLint expects no error in part of a healthy mesh, and no advice to use the Services of staging.
func checkPartialLint(t *testing.T, r repository, description string) {
	t.Helper()
	status, stdout, stderr := run(t, "lint", "-f", r.write(t, t.TempDir()), "-R", "-o", "json")
	var report result.Lint
	err := json.Unmarshal([]byte(stdout), &report)
	if err != nil || status != passes {
		t.Errorf("%s: lint exits with %d (%v)\n%s%s", description, status, err, stdout, stderr)
	}
	for _, f := range report.Findings {
		namesStaging := func(fix result.Fix) bool { return strings.Contains(fix.YAML, "staging") }
		if slices.ContainsFunc(f.Fix, namesStaging) || strings.Contains(f.Cause, ".staging") {
			t.Errorf("%s: %s suggests another namespace: %s %v", description, f.Rule, f.Cause, f.Fix)
		}
	}
}

// visibleEdits returns harmless and harmful changes to the files that are never hidden.
func visibleEdits(t *testing.T, r repository) map[string]repository {
	edits := map[string]repository{}
	for file, backends := range map[string][2]string{
		"route.yaml": {"web", "cart"}, "wiki-route.yaml": {"wiki", "search"}, "pay-route.yaml": {"ledger", "refunds"},
	} {
		host := "host: " + backends[0]
		edits["delete "+file] = repository{file: ""}
		for name, change := range map[string][2]string{
			"timeout": {"10s", "20s"}, "port": {"number: 80", "number: 81"}, "host": {"example.com", "example.org"},
			"other backend": {host, "host: " + backends[1]}, "absent backend": {host, "host: nothing"},
			"subset": {"port: {number", "subset: v9, port: {number"}, "prefix": {"timeout:", "match: [{uri: {prefix: /app}}], timeout:"},
			"gateway": {"edge/public", "edge/private"},
		} {
			edits[name+" in "+file] = repository{file: r.edited(t, file, change[0], change[1])[file]}
		}
	}
	for name, change := range map[string][2]string{
		"image": {"image: app", "image: app:2"}, "selector": {"{app: web}", "{app: site}"}, "Service port": {"port: 80,", "port: 81,"},
	} {
		edits[name] = repository{"shop.yaml": r.edited(t, "shop.yaml", change[0], change[1])["shop.yaml"]}
	}
	edits["new route"] = repository{"new.yaml": r["new-route.txt"]}
	edits["new client"] = repository{"new.yaml": r["new-client.txt"]}
	edits["first route"] = repository{"new.yaml": partnersRoute}
	edits["broken first route"] = repository{"new.yaml": strings.Replace(partnersRoute, "number: 80", "number: 81", 1)}
	edits["delete the pool's route"] = repository{"chat-route.yaml": ""}
	edits["picker port"] = repository{"models.yaml": r.edited(t, "models.yaml", "port: 9002", "port: 9003")["models.yaml"]}
	edits["allow the mesh"] = repository{"new.yaml": r["new-allow.txt"]}
	edits["delete the ALLOW policy"] = repository{"allow.yaml": ""}
	edits["deny all"] = repository{"new.yaml": meshtest.Object("AuthorizationPolicy", "shop/closed", "action: DENY", "rules: [{}]")}
	return edits
}

// checkHiddenVerdict compares the verdicts on an edit with and without some parts of a mesh, and returns the latter.
func checkHiddenVerdict(t *testing.T, whole repository, edit string, parts ...string) int {
	t.Helper()
	hide := func(r repository) repository {
		for _, part := range parts {
			r = hiddenParts[part](r)
		}
		return r
	}
	check := func(before, after repository) (int, string) {
		status, stdout, stderr := run(t, "diff", before.write(t, t.TempDir()), after.write(t, t.TempDir()), "-R", "--fail-on", recommendedCheck)
		return status, stdout + stderr
	}
	checkPartialLint(t, hide(whole), fmt.Sprintf("without %q", parts))
	edited := whole.with(visibleEdits(t, whole)[edit])
	want, wholeReport := check(whole, edited)
	got, report := check(hide(whole), hide(edited))
	if want != passes && want != breaks || got != want && got != noVerdict {
		t.Errorf("%s without %q: exit code %d, but %d for the whole mesh\n%s\nWhole mesh:\n%s", edit, parts, got, want, report, wholeReport)
	}
	return got
}

// Hiding part of a mesh can turn a verdict into no verdict, but never into the opposite verdict, or into a lint error.
func TestHiddenPartsNeverReverseAVerdict(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	parts, verdicts := slices.Sorted(maps.Keys(hiddenParts)), map[int]int{}
	for _, part := range parts {
		checkPartialLint(t, hiddenParts[part](wholeMesh(rand.New(rand.NewPCG(0, 41)))), "without "+part)
	}
	for _, c := range []struct {
		part, edit string
		want       int
	}{
		{"injection labels", "delete the pool's route", breaks},
		{"injection labels", "picker port", breaks},
		{"chart", "new client", passes},
		{"control plane", "port in pay-route.yaml", noVerdict},
	} {
		t.Run(c.edit+" without "+c.part, func(t *testing.T) {
			whole := wholeMeshIn(rand.New(rand.NewPCG(0, 41)), "cluster.local", "corp.internal")
			whole["strict.yaml"] = meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
			if got := checkHiddenVerdict(t, whole, c.edit, c.part); got != c.want {
				t.Errorf("exit code %d, want %d", got, c.want)
			}
		})
	}
	t.Run("network label", checkHiddenNetworkLabel)
	for seed := range meshtest.Seeds(15, 120) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 41))
			whole := wholeMesh(random)
			edits := slices.Sorted(maps.Keys(visibleEdits(t, whole)))
			edit := edits[random.IntN(len(edits))]
			var hidden []string
			for _, i := range random.Perm(len(parts))[:1+random.IntN(2)] {
				hidden = append(hidden, parts[i])
			}
			verdicts[checkHiddenVerdict(t, whole, edit, hidden...)]++
		})
	}
	if verdicts[noVerdict] > verdicts[passes]+verdicts[breaks] {
		t.Errorf("most changes have no verdict: %v", verdicts)
	}
}

// checkHiddenNetworkLabel omits the label that Istio's guide sets with kubectl. Each edit of west cuts off the client in east.
func checkHiddenNetworkLabel(t *testing.T) {
	withoutLabel := withoutObject("kind: Namespace\nmetadata:\n  name: istio-system")
	for name, hide := range map[string]func(cluster string) manifestEdit{
		"IstioOperator": func(string) manifestEdit { return withoutLabel },
		"rendered chart": func(cluster string) manifestEdit {
			return allEdits(withoutLabel, renderedInstallation(cluster, cluster+"-network"))
		},
		"only a gateway": func(cluster string) manifestEdit { return allEdits(withoutLabel, renderedInstallation(cluster, "")) },
	} {
		remote := "--remote=east=" + exampleCluster(t, "east", hide("east"))
		for edit, change := range map[string]manifestEdit{
			"delete the gateway": withoutEastWestGateway, "deny at the gateway": denyAtGateway, "local Service": notGlobal("payment"),
		} {
			status, _, text := diffClusters(t, exampleCluster(t, "west", hide("west")), exampleCluster(t, "west", hide("west"), change), remote)
			if status != breaks && status != noVerdict {
				t.Errorf("%s, %s: exit code %d\n%s", name, edit, status, text)
			}
		}
	}
}
