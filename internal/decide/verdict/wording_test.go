package verdict

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

func reword(gaps []result.Gap) []result.Gap {
	gaps = slices.Clone(gaps)
	for i := range gaps {
		gaps[i].Text = strings.ToUpper(gaps[i].Text) + " reworded"
		gaps[i].Accepted = nil
	}
	return gaps
}

// rewording analyzes a change with other texts in the loaded gaps, and then decides again with other texts in all gaps.
func rewording(t *testing.T) func(*input.Mesh, Options, Analysis) (*result.Diff, error) {
	return func(head *input.Mesh, o Options, analyze Analysis) (*result.Diff, error) {
		head.Snapshot.Gaps = reword(head.Snapshot.Gaps)
		d, err := analyze(o)
		if err != nil {
			return nil, err
		}
		again := *d
		again.Gaps, again.Gates = reword(d.Gaps), nil
		accept.Apply(&again, o.Accepted, o.Paths)
		if got, want := gate.Decide(&again, o.Conditions).Result, gate.Decide(d, o.Conditions).Result; got != want {
			t.Errorf("rewording turns %s into %s", want, got)
		}
		return d, nil
	}
}

func TestAcceptanceCoversOneEditInAnyWording(t *testing.T) {
	route := meshtest.Object("VirtualService", "shop/cart", "hosts: [cart], http: [{timeout: 1s, route: [{destination: {host: cart}}]}]")
	policy := meshtest.Object("AuthorizationPolicy", "shop/paths", "rules: [{to: [{operation: {paths: [/VALUE]}}]}]")
	for name, edited := range map[string]files{
		"pod field":             {"m/shop.yaml": strings.Replace(shop, "containers:", "runtimeClassName: VALUE, containers:", 1)},
		"generator":             {"m/main.jsonnet": "{apiVersion: 'networking.istio.io/v1', kind: 'VirtualService', spec: {hosts: ['VALUE']}}"},
		"overridden definition": {"m/a.yaml": policy, "m/b.yaml": strings.ReplaceAll(policy, "VALUE", "*")},
		"invalid document":      {"m/a.yaml": meshtest.Object("Service", "shop/cart", "ports: [{name: VALUE, port: -1}]")},
		"failed build":          {"m/app/kustomization.yaml": "resources: [VALUE.yaml]"},
		"unknown provider":      {"m/a.yaml": strings.Replace(policy, "rules:", "action: CUSTOM, provider: {name: VALUE}, rules:", 1)},
		"values file": {
			"m/chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}", "m/chart/values.yaml": "path: '*'",
			"m/chart/templates/a.yaml": strings.ReplaceAll(policy, "/VALUE", "'{{ .Values.path }}'"),
			"m/chart/values-prod.yaml": "path: /VALUE",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			set := func(value string) {
				for file, text := range edited {
					files{file: strings.ReplaceAll(text, "VALUE", value)}.write(t)
				}
			}
			request := againstHEAD()
			expect := func(step, want string) {
				checkSummary(t, step, summarize(runPlan(t, request, PlanOptions{Around: rewording(t)})), "prod "+want)
			}
			files{
				settings.FileName: "{fail-on: lost, accepted: accepted, environments: {prod: {filename: [m], recursive: true}}}",
				"m/shop.yaml":     shop, "m/route.yaml": route,
			}.write(t)
			set("one")
			files{}.commit(t)
			set("two")
			expect("edit", "incomplete")
			outcome, err := runPlan(t, request, PlanOptions{Reason: "reviewed"})
			if err != nil {
				t.Fatal(err)
			}
			file, err := outcome.Checks[0].Accepted.Write("accepted")
			text, _ := os.ReadFile(file)
			if err != nil || bytes.Contains(text, []byte("message:")) || !bytes.Contains(text, []byte("digest:")) {
				t.Fatalf("want entries with a digest and no message, got %v:\n%s", err, text)
			}
			files{"m/route.yaml": strings.Replace(route, "1s", "2s", 1)}.write(t)
			expect("accepted, beside a harmless edit", "passed")
			set("three")
			expect("next edit", "incomplete")
		})
	}
}
