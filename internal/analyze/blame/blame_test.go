package blame_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/blame"
)

// A state is the list of reverted inputs. Inputs are letters.
type probe = blame.Probe[[]string]

func letters(text string) []string { return strings.Split(text, "") }

// repairedBy returns a probe that passes if all inputs of one alternative are reverted.
func repairedBy(suspects string, alternatives ...string) probe {
	return probe{Suspects: letters(suspects), Repaired: func(reverted []string) bool {
		return slices.ContainsFunc(alternatives, func(needed string) bool { return strings.Trim(needed, strings.Join(reverted, "")) == "" })
	}}
}

func find(ctx context.Context, inputs []string, budget int, failures ...[]probe) (answers []blame.Answer, states int) {
	revert := func(reverted []string) []string {
		states++
		return reverted
	}
	answers = blame.Find(ctx, blame.Change[[]string]{Inputs: inputs, Revert: revert, RevertDeferred: revert}, failures, budget)
	return answers, states
}

func TestDeferredProbes(t *testing.T) {
	deferred := func(suspects string, alternatives ...string) probe {
		p := repairedBy(suspects, alternatives...)
		p.Deferred = true
		return p
	}
	for name, c := range map[string]struct {
		probes []probe
		want   blame.Answer
	}{
		"the repair works for all": {
			[]probe{repairedBy("af", "f"), deferred("bf", "f"), deferred("cf", "f")}, blame.Answer{Causes: letters("f"), Confirmed: true},
		},
		"one needs its own repair": {
			[]probe{repairedBy("af", "f"), deferred("bf", "f"), deferred("cf", "cf")}, blame.Answer{Causes: letters("fc"), PerClient: true},
		},
		"a single other suspect": {
			[]probe{repairedBy("a", "a"), deferred("b", "b")}, blame.Answer{Causes: letters("ab"), PerClient: true, Confirmed: true},
		},
		"any one of two is enough for all": {
			[]probe{repairedBy("aef", "e", "f"), deferred("bef", "e", "f")}, blame.Answer{Causes: letters("ef"), Together: true, Confirmed: true},
		},
		"only one of them is enough for all": {
			[]probe{repairedBy("aef", "e", "f"), deferred("bef", "e")}, blame.Answer{Causes: letters("efb"), PerClient: true},
		},
	} {
		got, _ := find(t.Context(), letters("abcdef"), 32, c.probes)
		if !reflect.DeepEqual(got[0], c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got[0], c.want)
		}
	}
}

func TestFind(t *testing.T) {
	confirmed := func(causes string) blame.Answer { return blame.Answer{Causes: letters(causes), Confirmed: true} }
	dependent := probe{Suspects: letters("abcd"), Repaired: func(reverted []string) bool { // a and b work only together
		return slices.Contains(reverted, "d") && slices.Contains(reverted, "a") == slices.Contains(reverted, "b")
	}}
	for name, c := range map[string]struct {
		probes []probe
		budget int
		want   blame.Answer
	}{
		"one cause":                   {[]probe{repairedBy("abcde", "d")}, 32, confirmed("d")},
		"independent faults":          {[]probe{repairedBy("abcde", "be")}, 32, confirmed("be")},
		"the smaller repair":          {[]probe{repairedBy("abcde", "ab", "e")}, 32, confirmed("e")},
		"edits that need each other":  {[]probe{dependent}, 32, confirmed("d")},
		"a cause that is no suspect":  {[]probe{repairedBy("a", "f")}, 32, confirmed("f")},
		"no suspect":                  {[]probe{repairedBy("", "f")}, 32, confirmed("f")},
		"one suspect without a state": {[]probe{repairedBy("a", "a")}, 0, confirmed("a")},
		"together": {
			[]probe{repairedBy("abcde", "a", "c", "e")}, 32, blame.Answer{Causes: letters("ace"), Together: true, Confirmed: true},
		},
		"different clients": {
			[]probe{repairedBy("abc", "a"), repairedBy("bc", "b")}, 32, blame.Answer{Causes: letters("ab"), PerClient: true, Confirmed: true},
		},
		"alternative repairs": {[]probe{repairedBy("abc", "ab", "ac"), repairedBy("abcd", "ac")}, 32, confirmed("ac")},
		"the budget ends":     {[]probe{repairedBy("abcde", "d")}, 2, blame.Answer{Causes: letters("abcde")}},
		"nothing repairs":     {[]probe{repairedBy("a")}, 32, blame.Answer{Causes: letters("a")}},
		"not reproduced":      {[]probe{repairedBy("ab", "")}, 32, blame.Answer{Causes: letters("ab")}},
		"without any tests":   {[]probe{{Suspects: letters("ab")}}, 32, blame.Answer{Causes: letters("ab")}},
	} {
		got, states := find(t.Context(), letters("abcdef"), c.budget, c.probes)
		if !reflect.DeepEqual(got[0], c.want) || states > c.budget {
			t.Errorf("%s: got %+v after %d states, want %+v", name, got[0], states, c.want)
		}
	}
}

func TestOrderOfInputsDecidesBetweenRepairs(t *testing.T) {
	for inputs, want := range map[string]string{"abc": "ac", "bac": "bc"} {
		got, _ := find(t.Context(), letters(inputs), 32, []probe{repairedBy("abc", "ac", "bc")})
		if !slices.Equal(got[0].Causes, letters(want)) {
			t.Errorf("inputs %s: got %+v, want %s", inputs, got[0], want)
		}
	}
}

func TestSharedStateHidesNoCause(t *testing.T) {
	got, _ := find(t.Context(), letters("ab"), 32, []probe{repairedBy("a", "b")}, []probe{repairedBy("b", "b")})
	if !slices.Equal(got[0].Causes, []string{"b"}) || !got[0].Confirmed {
		t.Errorf("got %+v, want b", got[0])
	}
}

func TestSharedStateAddsNoCause(t *testing.T) {
	// Reverting a is enough, unless c is reverted too. The second failure shares states, and reverts c in some of them.
	depends := probe{Suspects: letters("ab"), Repaired: func(reverted []string) bool {
		return slices.Contains(reverted, "a") && (!slices.Contains(reverted, "c") || slices.Contains(reverted, "b"))
	}}
	got, _ := find(t.Context(), letters("abcd"), 32, []probe{depends}, []probe{repairedBy("cd", "c")})
	if !slices.Equal(got[0].Causes, []string{"a"}) || !got[0].Confirmed {
		t.Errorf("got %+v, want a", got[0])
	}
}

func TestImpliedRevertAddsNoCause(t *testing.T) {
	// The first failure suspects d, which also reverts a. That must not make b or c look like a repair of the second failure.
	change := blame.Change[[]string]{Inputs: letters("abcde"), Implied: map[string][]string{"d": {"a"}}}
	change.Revert = func(reverted []string) []string {
		if slices.Contains(reverted, "d") {
			return append(slices.Clone(reverted), "a")
		}
		return reverted
	}
	failures := [][]probe{{repairedBy("de", "d")}, {repairedBy("abc", "a")}}
	for budget := range 20 {
		got := blame.Find(t.Context(), change, failures, budget)[1]
		isWrong := got.Confirmed && !slices.Equal(got.Causes, []string{"a"})
		if isWrong || !got.Confirmed && budget == 19 {
			t.Errorf("budget %d: got %+v, want a", budget, got)
		}
	}
}

func TestProbesShareStates(t *testing.T) {
	inputs := []string{"harmless"}
	var probes []probe
	for i := range 100 {
		own := fmt.Sprint("own", i)
		inputs = append(inputs, own)
		probes = append(probes, probe{
			Suspects: []string{"harmless", own}, Repaired: func(reverted []string) bool { return slices.Contains(reverted, own) },
		})
	}
	// Two suspects have four combinations.
	got, states := find(t.Context(), inputs, 32, probes)
	if len(got[0].Causes) != 100 || slices.Contains(got[0].Causes, "harmless") || !got[0].Confirmed || states > 4 {
		t.Errorf("got %+v after %d states", got[0], states)
	}
}

func TestCanceledSearchBuildsNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, states := find(ctx, letters("ab"), 32, []probe{repairedBy("ab", "a")}); got[0].Confirmed || states > 0 {
		t.Errorf("got %+v after %d states", got[0], states)
	}
}

// Any truth table is possible, because a revert can break what another one repairs.
func TestConfirmedCausesRepair(t *testing.T) {
	inputs := letters("abcde")
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		results := map[string]bool{"": false, "abcde": true}
		repaired := func(reverted []string) bool {
			key := strings.Join(reverted, "")
			if _, known := results[key]; !known {
				results[key] = rng.IntN(3) == 0
			}
			return results[key]
		}
		answers, _ := find(t.Context(), inputs, 200, []probe{{Suspects: inputs, Repaired: repaired}})
		got := answers[0]
		if !got.Confirmed || !repaired(got.Causes) {
			t.Fatalf("seed %d: %+v is no repair", seed, got)
		}
		for i, cause := range got.Causes {
			others := slices.Delete(slices.Clone(got.Causes), i, i+1)
			if got.Together && !repaired([]string{cause}) || !got.Together && repaired(others) {
				t.Errorf("seed %d: %s does not matter in %+v", seed, cause, got)
			}
		}
	}
}
