package verdict

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// files maps paths to their content. An empty content deletes the file.
type files map[string]string

func (f files) write(t testing.TB) {
	t.Helper()
	for name, text := range f {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.RemoveAll(name))
		if err == nil && text != "" {
			err = os.WriteFile(name, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// commit writes the files to the current directory, which it makes a Git repository.
func (f files) commit(t *testing.T) {
	t.Helper()
	f.write(t)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, args := range []string{"init -q --template=", "add -A", "-c user.name=test -c user.email=test@example.com commit -qm test"} {
		if out, err := exec.CommandContext(t.Context(), "git", strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", args, err, out)
		}
	}
}

// The expected results in these tables follow docs/verdicts.md, docs/diff.md and docs/configuration.md.

var (
	shop = meshtest.Namespaces("shop", "front") + meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Workload{Name: "front/web"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80}]")
	denyAll  = meshtest.Object("AuthorizationPolicy", "shop/deny")
	harmless = meshtest.Object("DestinationRule", "shop/cart", "host: cart, trafficPolicy: {loadBalancer: {simple: RANDOM}}")
)

func runPlan(t testing.TB, r settings.Request, o PlanOptions) (*Outcome, error) {
	t.Helper()
	r.Sides.Loaded, r.Sides.Notef = func(*load.Result) {}, func(string, ...any) {}
	r.Sides.Istiod.KeySetBytes = 426 // the default of --jwks-bytes
	ctx := gitcache.With(t.Context())
	plan, err := settings.Open(ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	defer plan.Close()
	return RunAll(ctx, plan, o)
}

// summarize lists the result of each environment, or returns the error.
func summarize(outcome *Outcome, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	var results []string
	for _, c := range outcome.Checks {
		text := string(c.Report.Result)
		if c.Report.Unchanged && c.Report.Result == result.GatePassed {
			text = "unchanged"
		}
		results = append(results, strings.TrimSpace(c.Report.Environment+" "+text))
	}
	return strings.Join(append(results, outcome.NotChecked...), ", ")
}

func checkSummary(t *testing.T, name, got, want string) {
	t.Helper()
	isExpectedError := strings.HasPrefix(want, "error: ") && strings.HasPrefix(got, want)
	if got != want && !isExpectedError {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestConditions(t *testing.T) {
	t.Chdir(t.TempDir())
	unanalyzed := strings.Replace(shop, "containers:", "hostAliases: [{ip: 192.0.2.1, hostnames: [db]}], containers:", 1)
	badRoute := meshtest.Object("VirtualService", "shop/cart", "hosts: [cart], http: [{route: [{destination: {host: cart, subset: v9}}]}]")
	for name, c := range map[string]struct{ head, failOn, want string }{
		"no difference":          {shop, "", "passed"},
		"any difference":         {shop + harmless, "", "failed"},
		"harmless":               {shop + harmless, "lost,finding,unsafe-order", "passed"},
		"denied":                 {shop + denyAll, "rerouted,lost", "failed"},
		"other condition":        {shop + denyAll, "rerouted", "failed"},
		"never":                  {shop + denyAll, "rerouted,never", "passed"},
		"lint error":             {shop + badRoute, "finding", "failed"},
		"not analyzed":           {unanalyzed, "lost", "incomplete"},
		"failure outranks a gap": {unanalyzed + denyAll, "lost", "failed"},
		"unknown condition":      {shop, "lots", `error: --fail-on "lots"`},
	} {
		files{"old.yaml": shop, "new.yaml": c.head}.write(t)
		r := settings.Request{NoFile: true}
		r.Sides.Base, r.Sides.Head, r.FailOn = "old.yaml", "new.yaml", strings.Fields(c.failOn)
		checkSummary(t, name, summarize(runPlan(t, r, PlanOptions{})), c.want)
	}
}

func TestSelection(t *testing.T) {
	t.Chdir(t.TempDir())
	// Only clients in other namespaces lose access.
	own := meshtest.Object("Sidecar", "front/own", "egress: [{hosts: [./*]}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	files{"old.yaml": shop, "change.yaml": own + strings.Replace(harmless, "namespace: shop, ", "", 1)}.write(t)
	in := func(namespace string, byFlag bool) PlanOptions {
		return PlanOptions{Select: audit.Selection{Namespace: namespace}, Filter: "-n " + namespace, ByNamespace: byFlag}
	}
	unresolved := func(_, _ *input.Mesh) (audit.Selection, error) { return audit.Selection{}, os.ErrNotExist }
	for name, c := range map[string]struct {
		options PlanOptions
		want    string
	}{
		"affected proxies":            {in("front", false), "failed"},
		"other proxies":               {in("shop", false), "passed"},
		"-n also describes the input": {in("shop", true), "incomplete"},
		"no proxies":                  {in("typo", false), "error: no proxy"},
		"unknown proxy":               {PlanOptions{Resolve: unresolved}, "error: " + os.ErrNotExist.Error()},
		"nowhere to accept":           {PlanOptions{Reason: "intended"}, "error: --accept needs a directory"},
	} {
		r := settings.Request{NoFile: true}
		r.Sides.Base, r.Sides.Filenames, r.Sides.Namespace, r.FailOn = "old.yaml", []string{"change.yaml"}, "shop", []string{"lost"}
		checkSummary(t, name, summarize(runPlan(t, r, c.options)), c.want)
	}
}

const onlyProd = "fail-on: [lost]\naccepted: accepted\ndefault-environment: prod\nenvironments:\n  prod: prod\n"

func againstHEAD() (r settings.Request) {
	r.Sides.Base, r.FromBase = "HEAD", true
	return r
}

func TestEnvironments(t *testing.T) {
	t.Chdir(t.TempDir())
	committed := files{settings.FileName: onlyProd + "  stage: stage\n", "prod/mesh.yaml": shop, "stage/mesh.yaml": shop}
	committed.commit(t)
	for name, c := range map[string]struct {
		change       files
		reason, want string
	}{
		"no change":     {want: "prod passed, stage unchanged"},
		"default fails": {change: files{"prod/mesh.yaml": shop + denyAll}, want: "prod failed, stage unchanged"},
		"other fails":   {change: files{"stage/mesh.yaml": shop + denyAll}, want: "prod unchanged, stage failed"},
		"accepted":      {change: files{"stage/mesh.yaml": shop + denyAll}, reason: "intended", want: "prod unchanged, stage passed"},
		"invalid manifest": {change: files{"stage/mesh.yaml": shop + meshtest.Object("Sidecar", "shop/a")},
			want: "prod unchanged, stage incomplete"},
	} {
		committed.write(t)
		c.change.write(t)
		checkSummary(t, name, summarize(runPlan(t, againstHEAD(), PlanOptions{Reason: c.reason})), c.want)
	}
}

func TestReportLocatesChangedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	files{settings.FileName: onlyProd, "prod/mesh.yaml": shop, "prod/rule.yaml": harmless, "other/mesh.yaml": shop + harmless}.commit(t)
	edited := strings.Replace(harmless, "RANDOM", "ROUND_ROBIN", 1)
	files{"prod/rule.yaml": edited, "other/mesh.yaml": shop + edited}.write(t)
	outcome, err := runPlan(t, againstHEAD(), PlanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	const specLine = 5 // after the separator, apiVersion, kind and metadata
	d := outcome.Checks[0].Report
	if len(d.Inputs) != 1 || d.Inputs[0].EditedLine != specLine {
		t.Errorf("got inputs %+v, want one edit in line %d", d.Inputs, specLine)
	}
	if !slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Blocking() && g.Object.Name == "other/mesh.yaml" }) {
		t.Errorf("got gaps %v, want one that names the file outside the environment", d.Gaps)
	}
}

func TestValuesTrials(t *testing.T) {
	t.Chdir(t.TempDir())
	files{
		settings.FileName: onlyProd, "prod/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
		"prod/values.yaml": "mode: a", "prod/values-eu.yaml": "mode: b",
		"prod/templates/mesh.yaml": shop + "{{ if eq .Values.mode `deny` }}\n" + denyAll + "{{ end }}\n" +
			"{{ if eq .Values.mode `random` }}\n" + harmless + "{{ end }}\n",
	}.commit(t)
	for mode, want := range map[string]struct{ summary, gap string }{
		"random": {"prod passed", passesWithValues},
		"deny":   {"prod incomplete", "with the Helm values in prod/values-eu.yaml"},
	} {
		files{"prod/values-eu.yaml": "mode: " + mode}.write(t)
		outcome, err := runPlan(t, againstHEAD(), PlanOptions{})
		checkSummary(t, mode, summarize(outcome, err), want.summary)
		explains := func(g result.Gap) bool { return strings.HasPrefix(g.Text, want.gap) }
		if err == nil && !slices.ContainsFunc(outcome.Checks[0].Report.Gaps, explains) {
			t.Errorf("%s: got gaps %v, want %q", mode, outcome.Checks[0].Report.Gaps, want.gap)
		}
	}
}

func TestDroppedEnvironmentKeepsItsName(t *testing.T) {
	t.Chdir(t.TempDir())
	files{
		settings.FileName: "{fail-on: lost, environments: {prod: {filename: [prod]}, staging: {filename: [staging]}}}",
		"prod/shop.yaml":  shop, "staging/shop.yaml": shop,
	}.commit(t)
	files{settings.FileName: "{fail-on: lost, environments: {prod: {filename: [prod]}}}"}.write(t)
	outcome, err := runPlan(t, againstHEAD(), PlanOptions{})
	if got := summarize(outcome, err); got != "prod passed, staging incomplete" {
		t.Fatal(got)
	}
	if got := outcome.Sources()[1].Environment; got != "staging" {
		t.Errorf("the header names environment %q, want staging", got)
	}
	if got := outcome.Checks[1].Report.Reasons; len(got) != 1 || !got[0].Decides || !got[0].Acceptable {
		t.Errorf("got %+v, want one deciding reason that can be accepted", got)
	}
}
