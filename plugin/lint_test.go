package plugin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestRulePages runs the examples of each rule's page: the command prints the finding
// that the page shows, and nothing of what is right.
func TestRulePages(t *testing.T) {
	if !slices.IsSortedFunc(lint.Rules, func(x, y *lint.Rule) int { return strings.Compare(x.ID, y.ID) }) {
		t.Error("the rules are not sorted by id")
	}
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("COLUMNS", "")
	write(t, "mesh.yaml", lint.Mesh())
	for _, rule := range lint.Rules {
		t.Run(rule.ID, func(t *testing.T) {
			page := rule.Page()
			if page.Title == "" || len(page.About) < 40 || page.Bad == "" || page.Good == "" || rule.Run == nil || rule.Since == "" || rule.Needs == nil {
				t.Fatal("the page or the rule is not complete")
			}
			write(t, "seen.csv", page.Seen)
			write(t, "west.yaml", page.Remote)
			write(t, "bad.yaml", page.Bad)
			write(t, "good.yaml", page.Good)
			status, out, errs := run(t, append([]string{"lint", "-f", "mesh.yaml", "-f", "bad.yaml", "--fail-on", "info"}, page.Flags...)...)
			if out != page.Finding && *update {
				recordFinding(t, rule.ID, out)
			} else if out != page.Finding {
				t.Errorf("the example gives\n%s\nthe page says\n%s", out, page.Finding)
			}
			if status != plugin.ExitYes || !strings.Contains(out, rule.ID) {
				t.Errorf("exit status %d\n%s%s", status, out, errs)
			}
			if status, out, errs := run(t, append([]string{"lint", "-f", "mesh.yaml", "-f", "good.yaml", "--fail-on", "info"}, page.Flags...)...); status != plugin.ExitOK {
				t.Errorf("what is right has findings, exit status %d\n%s%s", status, out, errs)
			}
		})
	}
}

var pages, _ = filepath.Abs("../internal/analyze/lint/doc")

func recordFinding(t *testing.T, id, out string) {
	t.Helper()
	file := filepath.Join(pages, id+".txtar")
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i := range archive.Files {
		if archive.Files[i].Name == "finding.txt" {
			archive.Files[i].Data = []byte(out)
		}
	}
	if err := os.WriteFile(file, append(bytes.TrimSpace(txtar.Format(archive)), '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestLintCases: what people asked about has its finding on the object that was to
// blame (testdata/cases tells how that is known), and all else there has none.
func TestLintCases(t *testing.T) {
	want := map[string]string{
		"01-input": "MA1002 Service shop/pricing", "05-input": "MA3003 Sidecar pay/ledger-inbound",
		"07-input":  "MA2011 ServiceEntry fleet/maps, MA2011 Sidecar fleet/default",
		"101-input": "MA1003 VirtualService shop/cart", "103-input": "MA2013 Sidecar frontends/default",
		"107-input": "MA1011 Service models/jina", "109-input": "MA2008 Gateway edge/site", "113-input": "MA1012 ServiceEntry vpn/proxy-pac-vip",
		"117-input": "MA2030 VirtualService istio-system/cart-timeout", "119-input": "MA2032 Service shop/cart",
		"11-base": "MA3010 EnvoyFilter edge/call-quota", "123-input": "MA1014 Gateway.gateway.networking.k8s.io infra/public",
		"11-head":  "MA3010 EnvoyFilter edge/call-quota", // this version of istiod drops the annotated cluster again (istio/istio#62067)
		"15-input": "MA1013 Service store/cache", "17-input": "MA3002 ServiceEntry bi/db-west", "19-input": "MA3001 ServiceEntry web/partner",
		"23-base": "MA1005 DestinationRule egress-config/news", "25-input": "MA2001 VirtualService demo/hello",
		"27-head":  "MA2008 Gateway test/mine", // the change that was asked about
		"37-input": "MA1008 Gateway app/site-gw", "39-input": "MA2009 ServiceEntry t1/site-100-all", "41-input": "MA1003 VirtualService shop/books", "43-head": "MA1002 Service billing/invoice, MA3007 Namespace /istio-system",
		"45-input": "MA2014 Gateway.gateway.networking.k8s.io infra/edge", "51-input": "MA2002 VirtualService beta-team/redirects",
		"53-base": "MA3006 Sidecar nsa/default", "53-head": "MA2007 Sidecar nsa/default", "57-input": "MA1005 DestinationRule team-a/egress-own",
	}
	files, _ := filepath.Glob("../testdata/cases/*/*.yaml")
	if len(files) < 50 {
		t.Fatalf("%d meshes", len(files))
	}
	for _, file := range files {
		number, _, _ := strings.Cut(filepath.Base(filepath.Dir(file)), "-")
		name := number + "-" + strings.TrimSuffix(filepath.Base(file), ".yaml")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if text, err := os.ReadFile(filepath.Join(filepath.Dir(file), "expect.json")); err != nil {
				t.Fatal(err)
			} else if want[name] == "" && strings.HasSuffix(name, "-input") && findable(t, text) {
				t.Error("the case has a finding that is not expected here")
			}
			_, out, errs := run(t, "lint", "-f", file, "-o", "json")
			l := &result.Lint{}
			if err := json.Unmarshal([]byte(out), l); err != nil {
				t.Fatal(err, errs)
			}
			var have []string
			for _, f := range l.Findings {
				have = append(have, f.Rule+" "+f.Object.Kind+" "+f.Object.Namespace+"/"+f.Object.Name)
			}
			if got := strings.Join(have, ", "); got != want[name] {
				t.Errorf("found %q, want %q", got, want[name])
			}
		})
	}
}

// findable reports a case of which lint has to say something.
func findable(t *testing.T, expect []byte) bool {
	t.Helper()
	var c struct{ Feature, Finding string }
	if err := json.Unmarshal(expect, &c); err != nil {
		t.Fatal(err)
	}
	return (c.Feature == "lint" || c.Feature == "explain") && c.Finding != "" && c.Finding != "none"
}

// TestLintIsSilent: what other checkers took for mistakes has no finding.
func TestLintIsSilent(t *testing.T) {
	mesh := filepath.Join(t.TempDir(), "mesh.yaml")
	write(t, mesh, lint.Mesh())
	status, out, errs := run(t, "lint", "-f", mesh, "-f", "testdata/lint/healthy.yaml", "--fail-on", "info")
	if status != plugin.ExitOK || out != "No findings.\n" {
		t.Errorf("exit status %d\n%s%s", status, out, errs)
	}
	status, out, errs = run(t, "lint", "-f", mesh, "-f", "testdata/lint/locked.yaml", "--fail-on", "info")
	if status != plugin.ExitOK || out != "No findings.\n" {
		t.Errorf("exit status %d\n%s%s", status, out, errs)
	}
	status, out, errs = run(t, "lint", "-f", "testdata/lint/shop.yaml", "--fail-on", "info")
	if status != plugin.ExitOK || out != "No findings.\n" {
		t.Errorf("exit status %d\n%s%s", status, out, errs)
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestLintBesideRedirect: a server that redirects to HTTPS does not make up for one that
// takes other routes.
func TestLintBesideRedirect(t *testing.T) {
	mesh := filepath.Join(t.TempDir(), "mesh.yaml")
	write(t, mesh, lint.Mesh())
	status, out, errs := run(t, "lint", "-f", mesh, "-f", "testdata/lint/redirect.yaml")
	if status != plugin.ExitYes || !regexp.MustCompile(`error\[MA1007\].*\n.* VirtualService shop/site`).MatchString(out) {
		t.Errorf("exit status %d\n%s%s", status, out, errs)
	}
}

// TestLintManyErrors: of thousands of findings with one cause each is told, and how many
// fixes were not tried; that each is followed by itself must not take minutes.
func TestLintManyErrors(t *testing.T) {
	var mesh strings.Builder
	mesh.WriteString(lint.Mesh())
	const n = 1000
	for i := range n {
		fmt.Fprintf(&mesh, "---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: v%d, namespace: shop}\nspec:\n  hosts: [v%d.example.com]\n  http:\n  - route: [{destination: {host: cart, port: {number: %d}}}]\n", i, i, 10_000+i)
	}
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	write(t, file, mesh.String())
	status, out, errs := run(t, "lint", "-f", file, "--all")
	if want := "\nFound 1,000 errors. 981 findings may have fixes"; status != plugin.ExitYes || !strings.Contains(out, want) {
		t.Errorf("exit status %d, …%s\n%s", status, out[max(0, len(out)-200):], errs)
	}
}
