package groundtruth

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

var meshCount = flag.Uint64("meshes", 0, "the number of meshes to generate, instead of the default")

const editsPerMesh = 10

// forEachWorld runs a subtest for each seed, with the flag that names its Prometheus.
func forEachWorld(t *testing.T, test func(t *testing.T, w *world, d dice, traffic string)) {
	count := *meshCount
	if count == 0 {
		count = meshtest.Seeds(20, 40)
	}
	for seed := range count {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := dice{rand.New(rand.NewPCG(seed, 0))}
			w := newWorld(d)
			test(t, w, d, "--prometheus="+w.serve(t))
		})
	}
}

func run(t *testing.T, args ...string) (status int, stdout, stderr string) {
	var out, errs bytes.Buffer
	status = plugin.Main(t.Context(), args, genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &errs})
	return status, out.String(), errs.String()
}

// save keeps the file after the test if go test has the flag -artifacts.
func save(t *testing.T, name, text string) string {
	name = filepath.Join(t.ArtifactDir(), name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestDiff(t *testing.T) {
	total, passed := map[verdict]int{}, map[verdict]int{}
	forEachWorld(t, func(t *testing.T, w *world, d dice, traffic string) {
		base := save(t, "base.yaml", w.manifests(w.base))
		for i := range editsPerMesh {
			edited, description := w.randomEdit(d)
			truth, broken := w.judge(edited)
			total[truth]++
			head := save(t, fmt.Sprintf("head-%d.yaml", i), w.manifests(edited))
			status, stdout, stderr := run(t, "diff", "--base", base, "--head", head, "--fail-on", "lost,unreachable", traffic)
			report := fmt.Sprintf("edit %d: %s\nmonitoring: %q\nexit code %d\n%s%s", i, description, w.gaps, status, stdout, stderr)
			if status == plugin.ExitOK {
				passed[truth]++
			}
			switch {
			case status == plugin.ExitUsage:
				t.Errorf("diff rejects its input. %s", report)
			case truth == breaking && status == plugin.ExitOK:
				t.Errorf("diff passes, but %s fails. %s", broken, report)
			case truth == provenHarmless && status != plugin.ExitOK:
				t.Logf("false alarm. %s", report)
			}
		}
	})
	t.Logf("diff passed %d of %d breaking edits, %d of %d edits that the data proves harmless, and %d of %d others",
		passed[breaking], total[breaking], passed[provenHarmless], total[provenHarmless], passed[undecided], total[undecided])
	if total[breaking] == 0 || total[provenHarmless] == 0 {
		t.Error("the edits must include both kinds")
	}
	if 100*passed[provenHarmless] < 97*total[provenHarmless] {
		t.Error("fewer than 97% of the harmless edits pass")
	}
}

// withSidecars returns a config with the Sidecars of a YAML stream.
func withSidecars(t *testing.T, base *config, text string) *config {
	c := base.clone()
	for document := range strings.SplitSeq(text, "\n---\n") {
		var s struct {
			Kind     string
			Metadata struct{ Namespace, Name string }
			Spec     struct {
				WorkloadSelector struct{ Labels map[string]string }
				Egress           []struct{ Hosts []string }
			}
		}
		if err := yaml.Unmarshal([]byte(document), &s); err != nil {
			t.Fatal(err)
		}
		if s.Kind == "" {
			continue
		}
		selector := s.Spec.WorkloadSelector.Labels
		if s.Kind != "Sidecar" || len(s.Spec.Egress) != 1 || len(selector) > 0 && selector["app"] == "" {
			t.Fatalf("the test's model does not support this resource:\n%s", document)
		}
		c.sidecars[s.Metadata.Namespace+"/"+s.Metadata.Name] = sidecarResource{s.Metadata.Namespace, selector["app"], s.Spec.Egress[0].Hosts}
	}
	return c
}

func TestSuggest(t *testing.T) {
	runs, narrowed := 0, 0
	forEachWorld(t, func(t *testing.T, w *world, _ dice, traffic string) {
		base := save(t, "base.yaml", w.manifests(w.base))
		for _, level := range []string{"namespace", "workload"} {
			status, stdout, stderr := run(t, "suggest", "-f", base, "--all", "--per", level, "-o", "yaml", traffic)
			if status != plugin.ExitOK && w.isComplete() {
				t.Errorf("--per %s refuses complete data: %s", level, stderr)
			}
			runs++
			if strings.Contains(stdout, "kind: Sidecar") {
				narrowed++
			}
			head := withSidecars(t, w.base, stdout)
			for _, c := range w.calls {
				if !head.deliver(c.pair).works && !w.isHidden(c) {
					t.Errorf("--per %s breaks %s, which is sent every %d days\nmonitoring: %q\n%s%s", level, c.pair, c.interval, w.gaps, stdout, stderr)
				}
			}
		}
	})
	t.Logf("%d of %d runs suggested Sidecars", narrowed, runs)
	if 2*narrowed < runs {
		t.Error("most meshes have enough data for a Sidecar")
	}
}
