package migration

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
)

func (m manifests) copyFindings(t testing.TB) []result.Finding {
	t.Helper()
	report, err := lint.Run(meshtest.Load(t, "---\n"+m.String())[0], lint.Options{Rules: []*lint.Rule{lint.Find("MA2034")}})
	must(t, err)
	return report.Findings
}

func (m manifests) isReported(t testing.TB, policy Resource) bool {
	t.Helper()
	return slices.ContainsFunc(m.copyFindings(t), func(f result.Finding) bool { return f.Object.Name == policy.Name })
}

func policyTarget(name string) Resource {
	return Resource{"security.istio.io/v1", "AuthorizationPolicy", "shop", name}
}

func cartRequest(client, method, servers string) request {
	return request{client, method, "shop/cart", "/", servers}
}

func TestOriginalWithOnlyWaypointClientsIsDeleted(t *testing.T) {
	const byNamespace = "{from: [{source: {namespaces: [front]}}]}"
	named := "{" + fromClient("front/web") + "}"
	monitor := "---\n{apiVersion: monitoring.coreos.com/v1, kind: PodMonitor, metadata: {name: cart, namespace: shop}, " +
		"spec: {selector: {matchLabels: {app: cart}}, podMetricsEndpoints: [{targetPort: 8080}]}}\n"
	for name, c := range map[string]struct {
		added  string
		isKept bool
	}{
		"named clients":       {authorize("shop/cart", "ALLOW", named), false},
		"a whole namespace":   {authorize("shop/cart", "ALLOW", byNamespace), true},
		"replicas":            {authorize("shop/cart", "ALLOW", named, "{"+fromClient("shop/cart")+"}"), true},
		"client with sidecar": {authorize("shop/cart", "ALLOW", named) + envoyFilter("front/limit", "ANY") + app("shop/pay"), true},
		"Prometheus in a mesh": {
			authorize("shop/cart", "ALLOW", named, "{"+fromClient("front/prometheus")+"}") + app("front/prometheus") + monitor, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, twoNamespaces+subsets("shop/cart")+c.added)
			plan := m.plan(t, Options{})
			end := m.after(t, plan.Steps...)
			end.check(t, "at the end", []request{cartRequest("front/web", "GET", "cart")})
			if isKept := end[policyTarget("cart-allow")] != ""; isKept != c.isKept || !plan.Namespaces[1].Planned {
				t.Errorf("the original is kept: %t\n%s", isKept, toJSON(plan))
			}
		})
	}
}

func TestEditsOfOriginalsReachTheWaypoint(t *testing.T) {
	const front, both = "{from: [{source: {namespaces: [front]}}]}", "{from: [{source: {namespaces: [front, other]}}]}"
	allow := func(rules ...string) string { return authorize("shop/cart", "ALLOW", rules...) }
	m := parse(t, twoNamespaces+meshtest.Namespaces("other")+app("other/job")+app("shop/pay")+allow(front, getFrom("shop/pay")))
	unchanged := []request{cartRequest("shop/pay", "GET", "cart"), cartRequest("shop/pay", "POST", "")} // only the copy has this rule
	_, end := m.migrate(t, Options{}, unchanged)
	for name, c := range map[string]struct {
		edited string
		want   request
	}{
		"add a client":    {allow(both), cartRequest("other/job", "POST", "cart")},
		"remove a client": {allow(), cartRequest("front/web", "GET", "")},
		"new policy":      {authorize("shop/cart", "DENY", front), cartRequest("front/web", "GET", "")},
		"new policy that matches the waypoint": {
			authorize("shop/cart", "DENY", "{from: [{source: {notPrincipals: [cluster.local/ns/shop/sa/pay]}}]}"),
			cartRequest("front/web", "GET", ""),
		},
	} {
		t.Run(name, func(t *testing.T) {
			edited := parse(t, "---\n"+end.String()+c.edited)
			if findings := edited.copyFindings(t); len(findings) != 1 {
				t.Fatalf("want one finding, got %s", toJSON(findings))
			}
			steps := edited.plan(t, Options{}).Steps
			updated := edited.after(t, steps...)
			updated.check(t, "after the update", append(unchanged, c.want))
			if len(steps[0].Effects) == 0 || len(updated.copyFindings(t))+len(updated.plan(t, Options{}).Steps) > 0 {
				t.Errorf("the update must list its effects and leave nothing to do: %s", toJSON(steps))
			}
		})
	}
}

func TestNoStepMakesCopiesDisagree(t *testing.T) {
	m := parse(t, twoNamespaces+subsets("shop/cart")+meshtest.Object("AuthorizationPolicy", "istio-system/default-deny")+
		authorize("shop/cart", "ALLOW", "{from: [{source: {namespaces: [front]}}]}")+
		authorize("shop/cart", "DENY", "{to: [{operation: {paths: [/admin]}}]}", "{from: [{source: {notNamespaces: [front]}}]}"))
	steps := m.plan(t, Options{}).Steps
	for i := range steps {
		if findings := m.after(t, steps[:i+1]...).copyFindings(t); len(findings) > 0 {
			t.Errorf("%s: %s", steps[i].Title, toJSON(findings))
		}
	}
	if len(steps) < 5 {
		t.Errorf("want the waypoint, its use, two waves and the cleanup: %s", toJSON(steps))
	}
}

// An earlier plan held later waves with a pod label, and created its guards as dry runs.
func TestContinuesEarlierPlan(t *testing.T) {
	const generated = `mesh-audit/ambient-migration: "true"`
	const noAdmin = "action: DENY, rules: [{to: [{operation: {paths: [/admin]}}]}]"
	guard := meshtest.Object("AuthorizationPolicy", "shop/cart-require-waypoint", "selector: {matchLabels: {app: cart}}, action: DENY",
		"rules: [{from: [{source: {notPrincipals: [cluster.local/ns/shop/sa/waypoint]}}]}]")
	m := parse(t, ambientProfile+meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient")+app("shop/web")+
		meshtest.Workload{Name: "shop/cart", Labels: podInjectLabel + `: "true"`, Ports: "{containerPort: 8080}"}.String()+
		meshtest.Labeled(httpService("shop/cart"), useWaypointLabel+": waypoint", ingressUseWaypointLabel+`: "true"`)+
		meshtest.Waypoint("shop/waypoint", generated)+
		meshtest.Object("AuthorizationPolicy", "shop/admin", "selector: {matchLabels: {app: cart}}", noAdmin)+
		meshtest.Labeled(meshtest.Object("AuthorizationPolicy", "shop/admin-at-cart", `targetRefs: [{group: "", kind: Service, name: cart}]`,
			noAdmin), generated)+
		strings.Replace(guard, "metadata: {", "metadata: {labels: {"+generated+`}, annotations: {istio.io/dry-run: "true"}, `, 1))
	plan, end := m.migrate(t, Options{}, []request{cartRequest("shop/web", "GET", "cart"), {"shop/web", "GET", "shop/cart", "/admin", ""}})
	isDryRun := strings.Contains(end[policyTarget("cart-require-waypoint")], "dry-run")
	if !plan.Namespaces[0].Planned || isDryRun || end[policyTarget("admin")] != "" {
		t.Errorf("the guard must replace the original:\n%s", end)
	}
}

func copyFindingsOfChange(t *testing.T, base, head manifests) []result.Finding {
	t.Helper()
	sides := meshtest.Load(t, "---\n"+base.String(), "---\n"+head.String())
	before, err := audit.Compute(sides[0], audit.Options{Details: true, Messages: true, Watch: lint.Watched})
	must(t, err)
	after, err := before.Change(sides[1], nil)
	must(t, err)
	compared := diff.Compare(before.Audit, after.Audit, diff.Options{})
	lint.Compare(before, after, compared, lint.Options{Rules: []*lint.Rule{lint.Find("MA2034")}})
	return compared.Findings.New
}

func TestDeletedOriginalNamesItsCopy(t *testing.T) {
	const selector = "selector: {matchLabels: {app: cart}}"
	m := parse(t, twoNamespaces+subsets("shop/cart")+app("shop/pay")+
		meshtest.Object("AuthorizationPolicy", "shop/kept", selector, "rules: [{from: [{source: {namespaces: [front]}}]}]")+
		meshtest.Object("AuthorizationPolicy", "shop/l4", selector, "rules: [{"+fromClient("shop/pay")+"}]")+
		meshtest.Object("AuthorizationPolicy", "shop/http", selector, "rules: ["+getFrom("front/web")+"]"))
	without := func(m manifests, names ...string) manifests {
		edited := maps.Clone(m)
		for _, name := range names {
			delete(edited, policyTarget(name))
		}
		return edited
	}
	for _, step := range m.plan(t, Options{}).Steps {
		next := m.after(t, step)
		if findings := copyFindingsOfChange(t, m, next); len(findings) > 0 {
			t.Errorf("%s: %s", step.Title, toJSON(findings))
		}
		m = next
		for _, name := range filter([]string{"kept", "l4", "http"}, func(name string) bool { return m[policyTarget(name)] != "" }) {
			findings := copyFindingsOfChange(t, m, without(m, name))
			if len(findings) != 1 || findings[0].Object.Name != name+"-at-cart" {
				t.Errorf("%s, then deleting %s: %s", step.Title, name, toJSON(findings))
			}
		}
	}
	if m[policyTarget("kept")] == "" || m[policyTarget("l4")]+m[policyTarget("http")] != "" {
		t.Fatalf("the plan must delete two originals:\n%s", m)
	}
	findings := append(copyFindingsOfChange(t, m, without(m, "kept", "kept-at-cart")), without(m, "kept").copyFindings(t)...)
	if len(findings) > 0 {
		t.Errorf("neither deleting both policies nor lint may report a copy: %s", toJSON(findings))
	}
}
