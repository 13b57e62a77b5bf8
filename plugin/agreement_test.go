package plugin_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// rarelyTested has a gateway without a Gateway, and a namespace whose running and idle proxies have different scopes.
var rarelyTested = meshtest.GatewayWorkload("edge/unused") + meshtest.Namespaces("jobs") + meshtest.Workload{Name: "jobs/worker"}.String() +
	strings.Replace(meshtest.Workload{Name: "jobs/nightly"}.String(), "replicas: 1", "replicas: 0", 1) +
	meshtest.Object("Sidecar", "jobs/nightly", "workloadSelector: {labels: {app: nightly}}", "egress: [{hosts: [shop/*]}]") +
	meshtest.Namespaces("reports") + strings.Replace(meshtest.Workload{Name: "reports/weekly"}.String(), "replicas: 1", "replicas: 0", 1) +
	meshtest.Namespaces("stock") + meshtest.Workload{Name: "stock/items"}.String()

// withoutWorkloads removes the workloads of all namespaces, except those that keep matches.
func withoutWorkloads(manifests string, keep *regexp.Regexp) string {
	documents := slices.DeleteFunc(strings.SplitAfter(manifests, "---\n"), func(document string) bool {
		return strings.HasPrefix(document, "apiVersion: apps/v1") && !keep.MatchString(document)
	})
	return strings.Join(documents, "")
}

// TestCommandsAgree compares the answers of different commands about random meshes.
func TestCommandsAgree(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	t.Chdir(t.TempDir())
	inputs := []*regexp.Regexp{regexp.MustCompile(`.`), regexp.MustCompile(`namespace: edge`), regexp.MustCompile(`namespace: (edge|front)`)}
	for seed := range meshtest.Seeds(6, 30) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			random := meshtest.NewRandom(seed)
			keep := inputs[seed%3]
			base := withoutWorkloads(random.String()+rarelyTested, keep)
			write(t, "base.yaml", base)
			checkNoCrash(t, "base.yaml")
			for _, host := range []string{"cart.shop", "db.shop", "shop.example.com", "api.partner.example"} {
				checkHostReport(t, "base.yaml", host)
			}
			narrowed := base + meshtest.Object("Sidecar", "jobs/default", "egress: [{hosts: [./*]}]")
			for _, head := range []string{narrowed, withoutWorkloads(random.Edit().String()+rarelyTested, keep)} {
				write(t, "head.yaml", head)
				checkDiff(t, "base.yaml", "head.yaml")
			}
		})
	}
}

// answer returns the output of a command that must succeed. Only diff and lint can report a problem with their exit code.
func answer(t *testing.T, command string, args ...any) string {
	t.Helper()
	words := strings.Fields(fmt.Sprintf(command, args...))
	status, stdout, stderr := run(t, words...)
	reportsProblem := words[0] == "lint" && status == plugin.ExitYes || words[0] == "diff" && status != plugin.ExitUsage
	if status != plugin.ExitOK && !reportsProblem || strings.Contains(stderr, "because of a bug") {
		t.Fatalf("%s: exit code %d: %s", words, status, stderr)
	}
	return stdout
}

func decodeAnswer[T any](t *testing.T, command string, args ...any) (document T) {
	t.Helper()
	if err := json.Unmarshal([]byte(answer(t, command+" -o json", args...)), &document); err != nil {
		t.Fatalf("%s %v: %v", command, args, err)
	}
	return document
}

func checkNoCrash(t *testing.T, file string) {
	t.Helper()
	for _, flags := range []string{
		"--by resource", "--by service", "--by namespace", "-o wide", "-o yaml --details", "-o html", "-o name",
		"edge/unused -o envoy", "edge/unused --type listeners", "edge/unused --type routes -o wide", "edge/ingress --type clusters -o wide",
		"edge/ingress --type endpoints", "edge/ingress --type names", "edge/ingress --type extensions", "--host db.shop --all",
	} {
		if answer(t, "scope -f %s %s", file, flags) == "" {
			t.Errorf("scope %s prints nothing", flags)
		}
	}
}

// checkHostReport compares each row with the resources that scope lists for the row's first proxy.
func checkHostReport(t *testing.T, file, host string) {
	t.Helper()
	status, stdout, stderr := run(t, "scope", "-f", file, "--host", host)
	if status == plugin.ExitUsage && strings.Contains(stderr, "the mesh has no host "+host) {
		return
	}
	if status != plugin.ExitOK || stdout == "" {
		t.Fatalf("scope --host %s: exit code %d: %s%s", host, status, stdout, stderr)
	}
	type row struct {
		Proxies, MissingClusters []string
		Counts                   result.XDS[int]
	}
	report := decodeAnswer[struct{ Groups, Assumed []row }](t, "explain -f %s --host %s", file, host)
	for _, r := range slices.Concat(report.Groups, report.Assumed) {
		text := answer(t, "scope %s -f %s --host %s", r.Proxies[0], file, host)
		listed := func(pattern string) int { return len(regexp.MustCompile("(?m)^"+pattern).FindAllString(text, -1)) }
		got := result.XDS[int]{
			LDS: listed(`[\d.]+_\d+ `), RDS: listed("ROUTE CONFIGURATION"), CDS: listed(`outbound\|`) - r.Counts.EDS, EDS: r.Counts.EDS,
		}
		want := r.Counts
		want.RDS = min(want.RDS, 1)
		if got != want || (listed("The proxy has a route to this host but") > 0) != (len(r.MissingClusters) > 0) {
			t.Errorf("%s: the host report has %+v, but scope PROXY lists:\n%s", host, r, text)
		}
	}
}

// checkDiff compares both sides of a diff with scope, and its new findings with lint.
func checkDiff(t *testing.T, base, head string) {
	t.Helper()
	d := decodeAnswer[result.Diff](t, "diff %s %s", base, head)
	statuses := map[int]string{}
	for _, format := range []string{"text", "markdown", "sarif", "github", "html"} {
		status, _, stderr := run(t, "diff", base, head, "-o", format)
		statuses[status] = format
		if len(statuses) > 1 || status == plugin.ExitUsage || strings.Contains(stderr, "because of a bug") {
			t.Errorf("the exit codes of diff are %v: %s", statuses, stderr)
		}
	}
	if totals := decodeAnswer[result.Audit](t, "scope -f %s", base).Mesh.Totals; d.Base.Mesh.Totals != totals {
		t.Errorf("the totals of the base are %+v, but scope reports %+v", d.Base.Mesh.Totals, totals)
	}
	// The addresses of the head's pods, and so its sizes, depend on the base.
	if totals := decodeAnswer[result.Audit](t, "scope -f %s", head).Mesh.Totals; d.Head.Mesh.Totals.Connections != totals.Connections {
		t.Errorf("the totals of the head are %+v, but scope reports %+v", d.Head.Mesh.Totals, totals)
	}
	findings := decodeAnswer[result.Lint](t, "lint -f %s", head).Findings
	for _, added := range d.Findings.New {
		// Without workloads, only the base's DestinationRule shows which labels the pods of a subset have.
		needsBase := added.Rule == "MA1006" && d.Summary.AssumedSidecars > 0
		if !needsBase && !slices.ContainsFunc(findings, func(f result.Finding) bool { return f.SameObject(&added) }) {
			t.Errorf("lint lacks the new finding %s on %+v: %s", added.Rule, added.Object, added.Message)
		}
	}
}
