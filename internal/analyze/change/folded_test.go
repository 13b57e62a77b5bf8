package change_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
	"github.com/mesh-audit/mesh-audit/report"
)

// teams returns three namespaces with HTTP, TCP, headless and sniffed services. With edits, some resources differ or are missing.
func teams(rng *rand.Rand, edits bool) string {
	text := meshtest.Namespaces("a", "b", "c")
	edited := func() bool { return edits && rng.IntN(8) == 0 }
	for _, namespace := range []string{"a", "b", "c"} {
		for i, ports := range []string{
			"ports: [{name: http, port: 80}]", "ports: [{name: http, port: 80}, {name: grpc, port: 90}]",
			"clusterIP: None, ports: [{name: tcp, port: 5432}]", "ports: [{name: other, port: 70}]",
		} {
			app := fmt.Sprint("app", i)
			name := namespace + "/" + app
			text += meshtest.Workload{Name: name, Replicas: 2}.String()
			if !edited() {
				text += meshtest.Object("Service", name, "selector: {app: "+app+"}", ports)
			}
		}
		subset := "old"
		if edited() {
			subset = "new"
		}
		text += meshtest.Object("DestinationRule", namespace+"/app0", "host: app0", "subsets: [{name: "+subset+", labels: {app: app0}}]")
		if !edited() {
			text += meshtest.Object("VirtualService", namespace+"/app0", "hosts: [app0]",
				"http: [{route: [{destination: {host: app0, subset: "+subset+"}}]}]")
		}
	}
	return text
}

// someSidecars returns mesh-wide, namespace and workload Sidecars.
func someSidecars(rng *rand.Rand) (text string) {
	hosts := []string{"./*", "a/*", "b/app0.b.svc.cluster.local", "c/app2.c.svc.cluster.local", "c/app3.c.svc.cluster.local", "'*/*'"}
	for _, name := range []string{"istio-system/default", "a/default", "b/default", "a/app0", "b/app2", "c/app2"} {
		spec := []string{fmt.Sprintf("egress: [{hosts: [%s, %s]}]", hosts[rng.IntN(3)], hosts[3+rng.IntN(3)])}
		if _, app, _ := strings.Cut(name, "/"); app != "default" {
			spec = append(spec, "workloadSelector: {labels: {app: "+app+"}}")
		}
		if rng.IntN(4) == 0 {
			spec = append(spec, "outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
		}
		if rng.IntN(5) < 2 {
			text += meshtest.Object("Sidecar", name, spec...)
		}
	}
	return text
}

func auditsOf(t *testing.T, base, head string) (audits []*result.Audit) {
	t.Helper()
	for _, snap := range meshtest.Load(t, base, head) {
		a, err := audit.Run(snap, audit.Options{Details: true})
		if err != nil {
			t.Fatal(err)
		}
		audits = append(audits, a)
	}
	return audits
}

func TestFoldingChangesNoReport(t *testing.T) {
	for seed := range meshtest.Seeds(5, 40) {
		rng := rand.New(rand.NewPCG(seed, 0))
		audits := auditsOf(t, teams(rng, false)+someSidecars(rng), teams(rng, seed%2 == 1)+someSidecars(rng))
		printed := func(fold bool) string {
			var text strings.Builder
			d := diff.Compare(audits[0], audits[1], diff.Options{Fold: fold})
			d.SummarizeImpact(true)
			err := errors.Join(report.Diff(&text, d, report.DiffOptions{}), report.Diff(&text, d, report.DiffOptions{All: true}),
				report.DiffMarkdown(&text, d))
			d.OtherEnvironments = []*result.Diff{report.OnlyType(d, "ecds"), report.OnlyType(d, "eds")}
			if err := errors.Join(err, report.DocumentJSON(&text, d)); err != nil {
				t.Fatal(err)
			}
			return text.String()
		}
		if difference := cmp.Diff(printed(false), printed(true)); difference != "" {
			t.Fatalf("seed %d: (-want +got)\n%s", seed, difference)
		}
	}
}

func TestSidecarIsOneChange(t *testing.T) {
	base := teams(nil, false)
	audits := auditsOf(t, base, base+meshtest.Object("Sidecar", "a/default", "egress: [{hosts: [./*]}]"))
	d := diff.Compare(audits[0], audits[1], diff.Options{Fold: true})
	// Each of the two other namespaces has 6 clusters, 5 endpoint lists, 3 virtual hosts, 1 route configuration and 3 listeners.
	if want := 2 * (6 + 5 + 3 + 1 + 3); len(d.Changes) != 1 || d.Summary.Lost != want || d.Inputs[0].Changes != want {
		t.Errorf("got %d changes for %d lost items, want 1 for %d", len(d.Changes), d.Summary.Lost, want)
	}
	d.OtherEnvironments = []*result.Diff{report.OnlyType(d, "ecds"), report.OnlyType(d, "eds")}
	var asJSON, asYAML strings.Builder
	var want, got any
	err := errors.Join(report.DocumentJSON(&asJSON, d), report.DocumentYAML(&asYAML, d))
	err = errors.Join(err, yaml.Unmarshal([]byte(asJSON.String()), &want), yaml.Unmarshal([]byte(asYAML.String()), &got))
	if difference := cmp.Diff(want, got); err != nil || difference != "" {
		t.Errorf("YAML differs from JSON: %v\n%s", err, difference)
	}
}
