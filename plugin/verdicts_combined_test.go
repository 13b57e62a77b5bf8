package plugin_test

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// rejectedCluster adds an unused cluster that Envoy rejects, because a LOGICAL_DNS cluster needs an endpoint.
func rejectedCluster(name string) string {
	return meshtest.Object("EnvoyFilter", "bank/"+name, "configPatches: [{applyTo: CLUSTER, match: {context: SIDECAR_OUTBOUND}, "+
		"patch: {operation: ADD, value: {name: "+name+", type: LOGICAL_DNS}}}]")
}

func argoApplication(name, path string) string {
	return "---\n{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: " + name + ", namespace: argocd}, spec: {source: " +
		"{repoURL: 'https://git.example.com/deploy.git', path: " + path + "}, destination: {server: 'https://kubernetes.default.svc'}}}\n"
}

func TestUndeployedPolicyHidesNoUnknownOutcome(t *testing.T) {
	base := repository{
		"apps/mesh.yaml": argoApplication("mesh", "mesh"), "drafts/nothing.yaml": meshtest.Object("AuthorizationPolicy", "edge/nothing"),
		"mesh/all.yaml": storefront["edge.yaml"] + storefront["shop.yaml"] + storefront["route.yaml"],
	}
	head := base.edited(t, "mesh/all.yaml", "host: web,", "host: ledger.pay.svc.cluster.local,")
	if status, output := checkLastCommit(t, base, head); status != noVerdict || !strings.Contains(output, "drafts") {
		t.Errorf("exit code %d, want no verdict because of the draft\n%s", status, output)
	}
}

// No combination of features lets a harmful edit pass, or makes a harmless one fail.
func TestCombinedFeaturesKeepTheVerdict(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	const edited, retired = "prod/chart/templates/vault.yaml", "prod/mesh/retired.yaml"
	vault := appWithService("bank/vault")
	route := func(fields string) string {
		return vault + meshtest.Object("VirtualService", "bank/vault", "hosts: [vault]", "http: [{"+fields+"}]")
	}
	edits := []struct {
		harmful bool
		text    string
	}{
		{true, vault + rejectedCluster("new")},
		{true, vault + rejectedCluster("new") + appWithService("bank/audit")},
		{true, strings.Replace(vault, "port: 80,", "port: 81,", 1)},
		{true, route("route: [{destination: {host: vault, subset: v9}}]")},
		{true, vault + meshtest.Object("AuthorizationPolicy", "bank/closed", "selector: {matchLabels: {app: vault}}", "action: DENY",
			"rules: [{to: [{operation: {methods: [POST]}}]}]")},
		{false, route("timeout: 5s, route: [{destination: {host: vault}}]")},
		{false, vault + appWithService("bank/audit")},
	}
	for seed := range meshtest.Seeds(1, 5) * uint64(len(edits)) {
		random, edit := rand.New(rand.NewPCG(seed, 59)), edits[seed%uint64(len(edits))]
		var features []string
		uses := func(feature string) bool {
			chosen := random.IntN(2) == 0
			if chosen {
				features = append(features, feature)
			}
			return chosen
		}
		base := repository{
			".mesh-audit.yaml":      "accepted: accepted\nfail-on: lost\nenvironments:\n  prod: prod\n",
			"prod/apps.yaml":        argoApplication("mesh", "prod/mesh") + argoApplication("vault", "prod/chart"),
			"prod/mesh/random.yaml": meshtest.NewRandom(seed).String(),
			"prod/mesh/bank.yaml": meshtest.Namespaces("bank") + appWithService("bank/teller") +
				meshtest.Object("Sidecar", "bank/default", "egress: [{hosts: ['./*']}]"),
			"prod/chart/Chart.yaml": "{apiVersion: v2, name: vault, version: 1.0.0}",
			edited:                  vault,
			retired:                 appWithService("bank/checks"),
		}
		if uses("an old fault") {
			base["prod/mesh/old.yaml"] = rejectedCluster("old") + meshtest.Object("AuthorizationPolicy", "bank/old", "action: DENY",
				"rules: [{to: [{operation: {paths: [/]}}]}]")
		}
		undeployed := uses("an undeployed file")
		if undeployed {
			base["prod/drafts/nothing.yaml"] = meshtest.Object("AuthorizationPolicy", "bank/nothing", "selector: {matchLabels: {app: vault}}")
		}
		if uses("a second environment") {
			base[".mesh-audit.yaml"] += "  dev: dev\ndefault-environment: dev\n"
			base["dev/shop.yaml"] = storefront["shop.yaml"]
		}
		commitAll(t, base)
		t.Setenv("MESH_AUDIT_CACHE_DIR", t.TempDir())
		args := []string{"diff", "--base", "HEAD"}
		if uses("a warm cache") {
			run(t, args...)
		}
		if uses("an accepted change") {
			if err := os.Remove(retired); err != nil {
				t.Fatal(err)
			}
			if status, file, stderr := run(t, append(args, "--accept", "Retired")...); status != passes || file == "" {
				t.Fatalf("seed %d: nothing was accepted\n%s", seed, stderr)
			}
		}
		if uses("a selection") {
			args = append(args, []string{"-nbank", "-lapp=teller", "bank/teller"}[random.IntN(3)])
		}
		if uses("lint options") {
			args = append(args, []string{"--lint-skip=MA1033,MA1001", "--lint-severity=MA1033=info", "--lint-rule=MA1002"}[random.IntN(3)])
		}
		repository{edited: edit.text}.write(t, ".")
		want := map[bool]int{true: breaks, false: passes}[edit.harmful]
		if got, stdout, stderr := run(t, args...); got != want && (got != noVerdict || !undeployed || !edit.harmful) {
			t.Errorf("seed %d: %v with %q: exit code %d, want %d\n%s%s", seed, args, features, got, want, stdout, stderr)
		}
	}
}

// Both faults leave the outcome of the request as it was: the injected 500.
func TestAcceptingAHiddenFaultCoversNoOther(t *testing.T) {
	base := storefront.edited(t, "route.yaml", "timeout: 10s", "fault: {abort: {httpStatus: 500, percentage: {value: 100}}}")
	commitAll(t, base, base.edited(t, "route.yaml", "number: 80", "number: 81"))
	const diff = "diff --base HEAD^ --fail-on lost --accepted accepted"
	expectReport(t, diff, breaks, "hides a new fault")
	expectReport(t, diff+" --accept Intended", passes, "intended.yaml")
	expectReport(t, diff, passes, "ACCEPTED")
	other := base.edited(t, "route.yaml", "port: {number: 80}", "subset: v9")
	if err := os.WriteFile("route.yaml", []byte(other["route.yaml"]), 0o600); err != nil {
		t.Fatal(err)
	}
	expectReport(t, diff, breaks, "hides a new fault")
}

// rejectedRoute sets a header to a value that Envoy rejects, because BAD is not a command operator.
func rejectedRoute(name, host string) string {
	return meshtest.Object("VirtualService", "bank/"+name, "hosts: ["+host+"]",
		"http: [{headers: {request: {set: {a: '%BAD%'}}}, route: [{destination: {host: "+host+"}}]}]")
}

// In each pair, the second fault leaves the accepted outcome as it is.
func TestAcceptingAFailureCoversNoFaultBehindIt(t *testing.T) {
	vault := appWithService("bank/vault")
	base := repository{"bank.yaml": meshtest.Namespaces("bank") + appWithService("bank/ledger"), "first.yaml": vault}
	denial := meshtest.Object("AuthorizationPolicy", "bank/nothing", "selector: {matchLabels: {app: vault}}")
	subset := meshtest.Object("VirtualService", "bank/vault", "hosts: [vault]", "http: [{route: [{destination: {host: vault, subset: v9}}]}]")
	for _, c := range []struct{ first, second, message string }{
		{vault + rejectedRoute("vault", "vault"), rejectedRoute("ledger", "ledger"), "Envoy will reject"},
		{vault + subset, denial, "second new fault"},
		{strings.Replace(vault, "selector: {app: vault}", "selector: {app: fault}", 1), denial, "second new fault"},
		{strings.Replace(vault, "replicas: 1", "replicas: 0", 1), denial, "second new fault"},
	} {
		commitAll(t, base, base.with(repository{"first.yaml": c.first}))
		const diff = "diff --base HEAD^ --fail-on lost --accepted accepted"
		expectReport(t, diff+" --accept Intended", passes, "intended.yaml")
		expectReport(t, diff, passes, "ACCEPTED")
		repository{"second.yaml": c.second}.write(t, ".")
		expectReport(t, diff, breaks, c.message)
	}
}

func TestVerdictsBesideOldFaultsAndMissingCharts(t *testing.T) {
	bank := storefront.with(repository{"bank.yaml": meshtest.Namespaces("bank") + appWithService("bank/ledger")})
	first, second := repository{"a.yaml": rejectedCluster("a")}, repository{"b.yaml": rejectedCluster("b")}
	hosts := func(list string) repository { return storefront.edited(t, "edge.yaml", "'*'", "www.example.com"+list) }
	wiki := repository{"wiki.yaml": remoteRelease("shop/wiki", "{}")}
	named := func(name string) repository { return bank.with(repository{"c.yaml": rejectedRoute(name, "ledger")}) }
	checkVerdicts(t, verdictCases{
		"rejected resource renamed":    {[]repository{named("old"), named("new")}, passes},
		"second rejection of one kind": {[]repository{bank.with(first), bank.with(first).with(second)}, breaks},
		"first rejection repaired":     {[]repository{bank.with(first).with(second), bank.with(second)}, passes},
		"unused host dropped":          {[]repository{hosts(", wiki.example.com"), hosts("")}, passes},
		"chart's host dropped":         {[]repository{hosts(", wiki.example.com").with(wiki), hosts("").with(wiki)}, noVerdict},
		"chart's host widened":         {[]repository{hosts(", wiki.example.com").with(wiki), hosts(", '*.example.com'").with(wiki)}, passes},
	})
}
