package report_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/report"
)

// headline returns the first line of the text report.
func headline(t *testing.T, d *result.Diff) string {
	t.Helper()
	var out strings.Builder
	if err := report.Diff(&out, d, report.DiffOptions{Width: 10000}); err != nil {
		t.Fatal(err)
	}
	line, _, _ := strings.Cut(out.String(), "\n")
	return line
}

// TestHeadlineAgreesWithExitCode tries every combination of some results with each condition.
func TestHeadlineAgreesWithExitCode(t *testing.T) {
	call := func(c result.CallChange) func(*result.Diff) {
		return func(d *result.Diff) { d.Calls = append(d.Calls, c) }
	}
	gap := func(g result.Gap) func(*result.Diff) { return func(d *result.Diff) { d.Gaps = append(d.Gaps, g) } }
	accepted := &result.Acceptance{Reason: "Intended"}
	results := []func(*result.Diff){
		call(result.CallChange{Fate: result.CallFails, Host: "a", Causes: []string{"i1"}}),
		call(result.CallChange{Fate: result.CallFails, Host: "b", Accepted: accepted}),
		call(result.CallChange{Fate: result.CallUnjudged, Host: "c"}),
		call(result.CallChange{Fate: result.CallWorks, Host: "d", Before: result.Outcome{Status: 403}}),
		gap(result.Gap{Kind: result.Unread, Side: "head"}),
		gap(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksRequests}),
		gap(result.Gap{Kind: result.Unread, Accepted: accepted}),
		func(d *result.Diff) { d.Findings.New = []result.Finding{{Severity: result.SeverityError}} },
		func(d *result.Diff) { d.Summary.WithoutProxy = 1 },
	}
	implied := map[string]result.GateResult{"BREAKING": result.GateFailed, "FAILED": result.GateFailed, "INCOMPLETE": result.GateIncomplete}
	for _, name := range gate.Names() {
		condition, err := gate.Parse(name)
		if err != nil {
			t.Fatal(err)
		}
		for chosen := range 1 << len(results) {
			d := &result.Diff{Summary: result.DiffSummary{Proxies: 1}, Inputs: []result.Input{{ID: "i1", Base: result.Ref{Name: "removed"}}}}
			for i, add := range results {
				if chosen>>i&1 == 1 {
					add(d)
				}
			}
			want := gate.Diff(d, []gate.Condition{condition})
			label, _, _ := strings.Cut(headline(t, d), ":")
			got := implied[label]
			if got != want && (got != "" || want != result.GatePassed) {
				t.Errorf("--fail-on %s with results %b is %s, but the headline is %q", name, chosen, want, headline(t, d))
			}
		}
	}
}

func TestHeadlineNamesHostsAndClients(t *testing.T) {
	fails := func(host, kind, client string) result.CallChange {
		from := result.Caller{Namespace: "shop", Name: client, Kind: kind}
		return result.CallChange{Fate: result.CallFails, Host: host, From: from, After: result.Outcome{Text: "403"}}
	}
	cart := fails("cart.shop.svc.cluster.local", result.Sidecar, "web")
	public := fails("a.example", result.Router, "ingress")
	for want, calls := range map[string][]result.CallChange{
		"cart.shop (from shop/web)":                               {cart, cart},
		"cart.shop (from shop/web, shop/admin)":                   {cart, fails(cart.Host, result.Sidecar, "admin")},
		"a.example (via a gateway) and cart.shop (from shop/web)": {public, cart},
		"a.example (via a gateway) and 2 more hosts":              {public, cart, fails("*", result.Sidecar, "web")},
	} {
		d := &result.Diff{Summary: result.DiffSummary{Proxies: 13, Changed: 12}, Calls: calls}
		if got := headline(t, d); got != "BREAKING: requests to "+want+" will fail (403)." {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

// However many lint findings there are, the comment must say what to do.
func TestCommentGivesEffectCauseFixAndAcceptance(t *testing.T) {
	const coupons = `{"match":[{"uri":{"prefix":"/coupons"}}],"route":[{"destination":{"host":"coupons"}}]}`
	for want, fields := range map[string][]result.FieldChange{
		"route /coupons removed": {{Path: "spec.http[1]", Before: coupons}},
		"route /a, /b added":     {{Path: "spec.rules[0]", After: `{"matches":[{"path":{"value":"/a"}},{"path":{"value":"/b"}}]}`}},
		"route /a removed":       {{Path: "spec.rules[0].http.paths[1]", Before: `{"path":"/a"}`}},
		"route to web removed":   {{Path: "spec.http[1]", Before: `{"route":[{"destination":{"host":"web"}}]}`}},
		`spec.rules\S+ {"from"`:  {{Path: "spec.rules[0]", Before: `{"from":[]}`}},
		`spec.http\S+ {"match"`:  {{Path: "spec.http[1]", Before: coupons}, {Path: "spec.http[0].match[0].uri.prefix", After: "/coupons"}},
	} {
		ref := result.Ref{Kind: "Route", Name: "front", Source: result.Source{File: "routes.yaml", Line: 10}}
		d := &result.Diff{
			Environment: "production", AcceptCommand: "diff --accept REASON", Summary: result.DiffSummary{Proxies: 1},
			Result: result.GateFailed, Gates: []result.Gate{{Condition: "lost", Result: result.GateFailed}},
			Inputs: []result.Input{{ID: "i1", Kind: result.InputObject, Change: "changed", Base: ref, Head: ref, Fields: fields}},
			Calls:  []result.CallChange{{Fate: result.CallFails, Host: "a", Causes: []string{"i1"}}},
		}
		d.Findings.New = make([]result.Finding, 10000)
		var out strings.Builder
		err := report.DiffMarkdown(&out, d)
		order := `(?s)^### mesh-audit: production\s+\*\*BREAKING.*Cause:.*routes.yaml:10\): ` + want + `.*revert the edit.*--accept`
		if err != nil || !regexp.MustCompile(order).MatchString(out.String()) {
			t.Errorf("want %s, got %v:\n%.600s", want, err, out.String())
		}
	}
}

func TestCommentStartsWithTheNewFinding(t *testing.T) {
	finding := result.Finding{
		Rule: "MA2007", Severity: result.SeverityWarning, Message: "egress host data/db matches no service",
		Object: result.Ref{Kind: "Sidecar", Namespace: "shop", Name: "default"},
	}
	d := &result.Diff{
		Summary: result.DiffSummary{Proxies: 1}, Findings: result.FindingChanges{New: []result.Finding{finding, finding}},
		Result: result.GateFailed, Gates: []result.Gate{{Condition: "finding", Result: result.GateFailed}},
	}
	var out strings.Builder
	err := report.DiffMarkdown(&out, d)
	const want = "**FAILED: new lint finding MA2007 in Sidecar shop/default: egress host data/db matches no service (1 more finding below)."
	if err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("want %s, got %v:\n%s", want, err, out.String())
	}
}
