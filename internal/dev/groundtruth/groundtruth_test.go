package groundtruth

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

var meshCount = flag.Uint64("meshes", 0, "the number of meshes to generate, instead of the default")

const editsPerMesh = 10

// forEachWorld runs a subtest for some seeds from the first, with the flag that names its Prometheus. The damage can be nil.
func forEachWorld(t *testing.T, first, count uint64, change damage, test func(t *testing.T, w *world, d dice, traffic string)) {
	for i := range cmp.Or(*meshCount, count) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			d := dice{rand.New(rand.NewPCG(first+i, 0))}
			w := newWorld(d, change)
			test(t, w, d, "--prometheus="+w.serve(t))
		})
	}
}

func forEachSeed(t *testing.T, count uint64, test func(t *testing.T, d dice)) {
	for seed := range cmp.Or(*meshCount, count) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, dice{rand.New(rand.NewPCG(seed, 0))}) })
	}
}

// now is the time that the commands see in withFixedClock. Inputs that are dated from it depend only on their seed, and never expire.
var now = time.Date(2026, time.September, 16, 15, 0, 0, 0, time.UTC)

// withFixedClock runs a test that needs neither subtests nor the network.
func withFixedClock(t *testing.T, test func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		test(t)
	})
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

// tally counts the edits of each kind, and those that diff passes.
type tally struct{ total, passed [provenHarmless + 1]int }

// tryEdits runs diff on random edits. All sources of traffic must give the same exit code.
func (c *tally) tryEdits(t *testing.T, w *world, d dice, count uint64, sources ...string) {
	base := save(t, "base.yaml", w.manifests(w.base))
	for i := range count {
		edited, description := w.randomEdit(d)
		truth, broken := w.judge(edited)
		c.total[truth]++
		head := save(t, fmt.Sprintf("head-%d.yaml", i), w.manifests(edited))
		diff := func(traffic string) (int, string, string) {
			return run(t, "diff", "--base", base, "--head", head, "--fail-on", "lost,unreachable", traffic)
		}
		status, stdout, stderr := diff(sources[0])
		report := fmt.Sprintf("edit %d: %s\nmonitoring: %q\nexit code %d\n%s%s", i, description, w.gaps, status, stdout, stderr)
		if status == plugin.ExitOK {
			c.passed[truth]++
		}
		switch {
		case status == plugin.ExitUsage:
			t.Errorf("diff rejects its input. %s", report)
		case truth == breaking && status == plugin.ExitOK:
			t.Errorf("diff passes, but %s fails. %s", broken, report)
		case truth == provenHarmless && status != plugin.ExitOK:
			t.Logf("false alarm. %s", report)
		}
		for _, other := range sources[1:] {
			if got, stdout, _ := diff(other); got != status {
				t.Errorf("%s gives exit code %d:\n%s\nPrometheus gives: %s", other, got, stdout, report)
			}
		}
	}
}

func (c *tally) check(t *testing.T) {
	t.Logf("diff passed %d of %d breaking edits, %d of %d edits that the data proves harmless, and %d of %d others",
		c.passed[breaking], c.total[breaking], c.passed[provenHarmless], c.total[provenHarmless], c.passed[undecided], c.total[undecided])
	if c.total[breaking] == 0 || c.total[provenHarmless] == 0 {
		t.Error("the edits must include both kinds")
	}
	if 100*c.passed[provenHarmless] < 97*c.total[provenHarmless] {
		t.Error("fewer than 97% of the harmless edits pass")
	}
}

func TestDiff(t *testing.T) {
	var edits tally
	forEachWorld(t, 0, meshtest.Seeds(4, 40), nil, func(t *testing.T, w *world, d dice, traffic string) {
		edits.tryEdits(t, w, d, editsPerMesh, traffic)
	})
	edits.check(t)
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

// trySidecars checks that the Sidecars of a level break no call, and returns them.
func trySidecars(t *testing.T, w *world, level string, flags ...string) string {
	base := save(t, "base.yaml", w.manifests(w.base))
	status, stdout, stderr := run(t, append([]string{"suggest", "-f", base, "--all", "--per", level, "-o", "yaml"}, flags...)...)
	if status != plugin.ExitOK && w.isComplete() {
		t.Errorf("--per %s refuses complete data: %s", level, stderr)
	}
	head := withSidecars(t, w.base, stdout)
	for _, c := range w.calls {
		if !head.deliver(c.pair).works && !w.isHidden(c) {
			t.Errorf("--per %s breaks %s, which is sent every %d days\nmonitoring: %q\n%s%s", level, c.pair, c.interval, w.gaps, stdout, stderr)
		}
	}
	return stdout
}

func testSuggest(t *testing.T, count uint64, change damage) {
	runs, narrowed := 0, 0
	forEachWorld(t, 0, count, change, func(t *testing.T, w *world, _ dice, traffic string) {
		for _, level := range []string{"namespace", "workload"} {
			runs++
			if strings.Contains(trySidecars(t, w, level, traffic), "kind: Sidecar") {
				narrowed++
			}
		}
	})
	t.Logf("%d of %d runs suggested Sidecars", narrowed, runs)
	if 2*narrowed < runs {
		t.Error("most meshes have enough data for a Sidecar")
	}
}

func TestSuggest(t *testing.T) { testSuggest(t, meshtest.Seeds(4, 40), nil) }
