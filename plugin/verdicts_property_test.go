package plugin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// wholeMesh returns a mesh in which every request from the gateway works. A file is the unit that a repository can lack.
func wholeMesh(random *rand.Rand) repository {
	domain := []string{"cluster.local", "corp.example"}[random.IntN(2)]
	r := storefront.with(repository{
		"istio.yaml":      meshtest.MeshConfig("trustDomain: " + domain),
		"pay.yaml":        meshtest.Namespaces("pay") + appWithService("pay/ledger") + appWithService("pay/refunds"),
		"pay-route.yaml":  publicRoute("shop/pay", "pay.example.com", "ledger.pay.svc.cluster.local"),
		"wiki.yaml":       appWithService("shop/wiki") + appWithService("shop/search"),
		"wiki-route.yaml": publicRoute("shop/wiki", "wiki.example.com", "wiki"),
		"staging.yaml":    meshtest.Namespaces("staging") + appWithService("staging/wiki") + appWithService("staging/ledger"),
		"pay-rules.yaml": meshtest.Object("DestinationRule", "pay/ledger", "host: ledger", "trafficPolicy: {loadBalancer: {simple: RANDOM}}") +
			meshtest.Object("RequestAuthentication", "shop/tokens", "selector: {matchLabels: {app: cart}}",
				"jwtRules: [{issuer: id, jwksUri: 'http://ledger.pay.svc.cluster.local/keys'}]"),
	})
	if random.IntN(2) == 0 {
		r["allow.yaml"] = allowOnly("shop/web", domain+"/ns/edge/sa/ingress")
		r["deny.yaml"] = meshtest.Object("AuthorizationPolicy", "shop/deny", "selector: {matchLabels: {app: web}}")
	}
	if random.IntN(2) == 0 {
		r["strict.yaml"] = meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	}
	r["new-allow.txt"] = allowOnly("shop/cart", domain+"/ns/shop/sa/*") + strings.Replace(
		allowOnly("shop/cart", "*"), "name: cart}", "name: mesh}", 1)
	return r
}

// hiddenParts replace what a repository does not contain with what it has instead.
var hiddenParts = map[string]repository{
	"namespace":     {"pay.yaml": ""},
	"chart":         {"wiki.yaml": remoteRelease("shop/wiki", "{}")},
	"gateway":       {"edge.yaml": ""},
	"control plane": {"istio.yaml": ""},
	"values": chartWith("{}", "{{ if .Values.enabled }}\n"+appWithService("shop/wiki")+appWithService("shop/search")+"{{ end }}").
		with(repository{"wiki.yaml": localRelease("shop/wiki", "{kind: ConfigMap, name: absent}")}),
	"release": chartWith("{}",
		strings.ReplaceAll(appWithService("shop/wiki")+appWithService("shop/search"), "shop", "{{ .Release.Namespace }}")).
		with(repository{"wiki.yaml": ""}),
	"Namespace and a Service": {"pay.yaml": appWithService("pay/refunds")},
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
	edits["new route"] = repository{"new.yaml": publicRoute("shop/new", "new.example.com", "refunds.pay.svc.cluster.local")}
	edits["allow the mesh"] = repository{"new.yaml": r["new-allow.txt"]}
	edits["delete the ALLOW policy"] = repository{"allow.yaml": ""}
	edits["deny all"] = repository{"new.yaml": meshtest.Object("AuthorizationPolicy", "shop/closed", "action: DENY", "rules: [{}]")}
	return edits
}

// Hiding part of a mesh can turn a verdict into no verdict, but never into the opposite verdict, or into a lint error.
func TestHiddenPartsNeverReverseAVerdict(t *testing.T) {
	parts, verdicts := slices.Sorted(maps.Keys(hiddenParts)), map[int]int{}
	for _, part := range parts {
		checkPartialLint(t, wholeMesh(rand.New(rand.NewPCG(0, 41))).with(hiddenParts[part]), "without "+part)
	}
	for seed := range meshtest.Seeds(15, 120) {
		random := rand.New(rand.NewPCG(seed, 41))
		whole := wholeMesh(random)
		edits := visibleEdits(t, whole)
		edit := slices.Sorted(maps.Keys(edits))[random.IntN(len(edits))]
		partial, hidden := whole, ""
		for _, i := range random.Perm(len(parts))[:1+random.IntN(2)] {
			partial, hidden = partial.with(hiddenParts[parts[i]]), hidden+" "+parts[i]
		}
		checkPartialLint(t, partial, fmt.Sprintf("seed %d: without%s", seed, hidden))
		check := func(r repository) (int, string) {
			before, after := r.write(t, t.TempDir()), r.with(edits[edit]).write(t, t.TempDir())
			status, stdout, stderr := run(t, "diff", before, after, "-R", "--fail-on", "lost")
			return status, stdout + stderr
		}
		want, wholeReport := check(whole)
		got, report := check(partial)
		if verdicts[got]++; want != passes && want != breaks || got != want && got != noVerdict {
			t.Errorf("seed %d: %s without%s: exit code %d, but %d for the whole mesh\n%s", seed, edit, hidden, got, want,
				fmt.Sprintf("%s\nWhole mesh:\n%s", report, wholeReport))
		}
	}
	if verdicts[noVerdict] > verdicts[passes]+verdicts[breaks] {
		t.Errorf("most changes have no verdict: %v", verdicts)
	}
}
