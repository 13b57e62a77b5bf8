package xdslist_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// randomList has most of 40 names. Lists of one seed mostly have the same digests.
func randomList(rng *rand.Rand) (parts []*result.Part) {
	for i := range 40 {
		if rng.IntN(10) > 0 {
			parts = append(parts, &result.Part{Name: fmt.Sprintf("h%02d", i), Digest: result.Digest(rng.IntN(10) / 9)})
		}
	}
	return parts
}

// withOverrides returns a resource with random overrides, and the parts that it stands for.
func withOverrides(rng *rand.Rand, list []*result.Part) (*result.Resource, []*result.Part) {
	r, complete := &result.Resource{Name: "80", SharedParts: list}, slices.Clone(list)
	for i, part := range list {
		if rng.IntN(30) == 0 {
			complete[i] = &result.Part{Name: part.Name, Digest: result.Digest(rng.IntN(2))}
			r.Overrides = append(r.Overrides, result.Override{Position: i, Part: complete[i]})
		}
	}
	return r, complete
}

func TestFilterAppliesOverrides(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // tests must be repeatable
	list := randomList(rng)
	var filter xdslist.Filter
	tests, wantTests := 0, len(list)
	for range 200 {
		r, complete := withOverrides(rng, list)
		if !slices.Equal(xdslist.Parts(r), complete) {
			t.Fatal("Parts ignores an override")
		}
		got := filter.Select(r, func(part *result.Part) bool {
			tests++
			return part.Digest == 1
		})
		if want := slices.DeleteFunc(complete, func(part *result.Part) bool { return part.Digest != 1 }); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		wantTests += len(r.Overrides)
	}
	if tests != wantTests {
		t.Errorf("got %d tests, want %d for one list and all overrides", tests, wantTests)
	}
}

func differingPairs(before, after []*result.Part) (pairs [][2]*result.Part) {
	for old, current := range xdslist.VirtualHostsByName(before, after) {
		if old == nil || current == nil || !xdslist.SameDigest(old, current) {
			pairs = append(pairs, [2]*result.Part{old, current})
		}
	}
	return pairs
}

func TestComparerOmitsOnlyEqualPairs(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // tests must be repeatable
	lists := [][]*result.Part{randomList(rng), randomList(rng)}
	var comparer xdslist.Comparer
	for range 400 {
		a, before := withOverrides(rng, lists[rng.IntN(2)])
		b, after := withOverrides(rng, lists[rng.IntN(2)])
		want := differingPairs(before, after)
		if got := differingPairs(comparer.Candidates(a, b, xdslist.SameDigest)); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		if got := xdslist.EqualParts(a, b, xdslist.SameDigest); got != slices.EqualFunc(before, after, xdslist.SameDigest) {
			t.Fatalf("EqualParts is %t for the differences %v", got, want)
		}
	}
}
