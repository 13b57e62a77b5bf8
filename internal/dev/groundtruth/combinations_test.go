package groundtruth

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	shortcuts "github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// combination has one value of each of the dimensions.
type combination struct{ mode, state, input, traffic, editedKind string }

var dimensions = [5][]string{
	{"sidecars", "ambient", "waypoints", "both-modes", "two-clusters"},
	{"running", "unready", "pending", "idle", "absent"},
	{"files", "snapshot", "overlay"},
	{"no-traffic", "csv", "metrics", "one-reporter", "expired"},
	{"VirtualService", "Service", "AuthorizationPolicy", "Sidecar", "Deployment"},
}

// The first levels × levels seeds form an orthogonal array, so they cover all pairs. levels must be a prime.
const (
	levels        = 5
	pairwiseSeeds = levels * levels
)

func valuesOf(seed int, d dice) (values [5]string) {
	for i, choices := range dimensions {
		if seed < pairwiseSeeds {
			values[i] = choices[(seed/levels+i*seed)%levels%len(choices)]
		} else {
			values[i] = pick(d, choices)
		}
	}
	return values
}

func TestCombinationsCoverAllPairs(t *testing.T) {
	covered := map[[2]string]bool{}
	for seed := range pairwiseSeeds {
		values := valuesOf(seed, dice{})
		for i, first := range values {
			for _, second := range values[:i] {
				covered[[2]string{first, second}] = true
			}
		}
	}
	want := 0
	for i, choices := range dimensions {
		want += len(choices) * len(slices.Concat(dimensions[:i]...))
	}
	if len(covered) != want {
		t.Errorf("the seeds cover %d of %d pairs", len(covered), want)
	}
}

// TestCombinations checks what must hold for any input. It does not know the right verdicts.
func TestCombinations(t *testing.T) {
	verdicts := map[int]int{}
	seeds := cmp.Or(*meshCount, meshtest.Seeds(pairwiseSeeds, 200))
	for seed := range seeds {
		diceFor := func(stream uint64) dice { return dice{rand.New(rand.NewPCG(seed, stream))} }
		v := valuesOf(int(seed), diceFor(1))
		t.Run(fmt.Sprint(seed, "_", strings.Join(v[:], "_")), func(t *testing.T) {
			c := combination{v[0], v[1], v[2], v[3], v[4]}
			var status int
			withFixedClock(t, func(t *testing.T) { status = checkCommands(t, c.write(t, diceFor(0))) })
			verdicts[status]++
			if c.state == "unready" || c.state == "pending" { // a temporary outage must not decide the verdict
				c.state = "running"
				t.Run("running", func(t *testing.T) {
					withFixedClock(t, func(t *testing.T) { checkVerdict(t, c.write(t, diceFor(0)), status) })
				})
			}
		})
	}
	t.Logf("exit codes of diff: %v", verdicts)
	if verdicts[plugin.ExitOK] >= pairwiseSeeds && len(verdicts) == 1 {
		t.Error("no edit broke a request, so the verdicts show nothing")
	}
}

var pullRequestCheck = []string{"diff", "--fail-on", "lost,unreachable"}

func checkVerdict(t *testing.T, in inputFlags, want int) {
	status, stdout, stderr := run(t, slices.Concat(pullRequestCheck, in.changed, in.traffic)...)
	if status != want {
		t.Errorf("got exit code %d, want %d:\n%s%s", status, want, stdout, stderr)
	}
}

// checkCommands returns the exit code of diff for the edit.
func checkCommands(t *testing.T, in inputFlags) int {
	command := func(args ...[]string) (int, string) {
		line := append(slices.Concat(args...), in.traffic...)
		status, stdout, stderr := run(t, line...)
		report := fmt.Sprintf("%s exits with %d:\n%s%s", strings.Join(line, " "), status, stdout, stderr)
		mayRefuse := line[0] == "suggest" && in.lacksClientMetrics
		hasReport := status != plugin.ExitUsage && stdout != ""
		if !hasReport && !mayRefuse || strings.Contains(stderr, "runtime error") {
			t.Fatal(report)
		}
		return status, report
	}
	for _, name := range []string{"scope", "lint", "suggest"} {
		command([]string{name}, in.head)
	}
	status, report := command([]string{"diff", "--fail-on", "any,unreachable"}, in.unchanged)
	if status != plugin.ExitOK {
		t.Errorf("the mesh differs from itself. %s", report)
	}
	status, report = command(pullRequestCheck, in.changed)
	shortcuts.NoShortcuts = true
	defer func() { shortcuts.NoShortcuts = false }()
	want, complete := command(pullRequestCheck, in.changed)
	if status != want {
		t.Errorf("%s\nWithout shortcuts, %s", report, complete)
	}
	return status
}
