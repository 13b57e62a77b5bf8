package xdslist_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// similarLists returns sorted lists that each lack one of 1,000 common resources, and have one of their own.
func similarLists(seed uint64, count int) (lists [][]*result.Resource) {
	rng := rand.New(rand.NewPCG(seed, 3)) //nolint:gosec // tests must be repeatable
	var common []*result.Resource
	for i := range 1000 {
		common = append(common, &result.Resource{Name: fmt.Sprintf("%03d", i), Bytes: int64(rng.IntN(100) / 99)})
	}
	for range count {
		own := []*result.Resource{{Name: fmt.Sprintf("%03d-own", rng.IntN(1000))}}
		byName := func(x, y *result.Resource) int { return strings.Compare(x.Name, y.Name) }
		lists = append(lists, xdslist.Splice(common, []int{rng.IntN(1000)}, own, byName))
	}
	return lists
}

func TestSplice(t *testing.T) {
	got := xdslist.Splice([]int{2, 4, 6, 8}, []int{0, 2, 3}, []int{1, 5, 6, 9}, cmp.Compare)
	if want := []int{1, 4, 5, 6, 9}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSegmentsReadSharedElementsOnce(t *testing.T) {
	const count = 50
	var segments xdslist.Segments[*result.Resource, []*result.Resource]
	read := 0
	summarize := func(segment []*result.Resource) []*result.Resource {
		read += len(segment)
		return segment
	}
	for _, list := range similarLists(1, count) {
		var joined []*result.Resource
		for position, segment := range segments.Of(list, summarize) {
			if position != len(joined) {
				t.Fatalf("got position %d after %d elements", position, len(joined))
			}
			joined = append(joined, segment...)
		}
		if !slices.Equal(joined, list) {
			t.Fatal("the segments do not add up to the list")
		}
	}
	if most := 1000 + count*4*xdslist.SegmentLength; read > most { // each list differs from the first in four places
		t.Errorf("read %d elements, want at most %d", read, most)
	}
}

func TestDeltaFindsEachPosition(t *testing.T) {
	lists := similarLists(2, 20)
	for _, list := range lists {
		delta, isSimilar := xdslist.DeltaOf(lists[0], list, xdslist.NameOf)
		if !isSimilar {
			t.Fatal("the lists are not similar")
		}
		for i, r := range lists[0] {
			if got, want := delta.Position(i), slices.Index(list, r); got != want {
				t.Fatalf("got %s at %d, want %d", r.Name, got, want)
			}
		}
	}
	if _, isSimilar := xdslist.DeltaOf(lists[0], similarLists(2, 1)[0], xdslist.NameOf); isSimilar {
		t.Error("lists that share no element are similar")
	}
}

func TestPairsOmitOnlyEqualResources(t *testing.T) {
	same := func(x, y *result.Resource) bool { return x.Bytes == y.Bytes }
	differing := func(before, after []*result.Resource) (pairs [][2]*result.Resource) {
		for old, current := range xdslist.ByName(before, after) {
			if old == nil || current == nil || !same(old, current) {
				pairs = append(pairs, [2]*result.Resource{old, current})
			}
		}
		return pairs
	}
	var pairs xdslist.Pairs[result.Resource]
	heads := similarLists(4, 20)
	for i, base := range similarLists(3, 20) {
		if got, want := differing(pairs.Candidates(base, heads[i], xdslist.NameOf, same)), differing(base, heads[i]); !slices.Equal(got, want) {
			t.Fatalf("pair %d: got %d differences, want %d", i, len(got), len(want))
		}
	}
}

func TestPairsReturnEachDifferenceAtLeastOnce(t *testing.T) {
	same := func(x, y *result.Resource) bool { return x.Bytes == y.Bytes }
	pairs := xdslist.Pairs[result.Resource]{OnlyNew: true}
	returned := map[[2]*result.Resource]bool{}
	heads := similarLists(4, 20)
	for i, base := range similarLists(3, 20) {
		for old, current := range xdslist.ByName(pairs.Candidates(base, heads[i], xdslist.NameOf, same)) {
			returned[[2]*result.Resource{old, current}] = true
		}
		for old, current := range xdslist.ByName(base, heads[i]) {
			differs := old == nil || current == nil || !same(old, current)
			if differs && !returned[[2]*result.Resource{old, current}] {
				t.Fatalf("pair %d: no call returned %v and %v", i, old, current)
			}
		}
	}
}

func TestRecentKeepsOnlyTheLastLists(t *testing.T) {
	var recent xdslist.Recent
	computed := 0
	length := func(list []int) int {
		computed++
		return len(list)
	}
	const long, others = 1000, 50
	shared, first := make([]int, long), make([]int, long)
	xdslist.Cached(&recent, first, length)
	for i := range others {
		if xdslist.Cached(&recent, shared, length) != long || xdslist.Cached(&recent, shared[:long-1-i], length) != long-1-i {
			t.Fatal("got the value of another list")
		}
	}
	xdslist.Cached(&recent, first, length)
	if want := 2 + 1 + others; computed != want {
		t.Errorf("computed %d values, want %d: the first list twice, and all others once", computed, want)
	}
}

func TestConvertEqualsOneCall(t *testing.T) {
	namesOfLarge := func(list []*result.Resource) (names []string) {
		for _, r := range list {
			if r.Bytes > 0 || strings.HasSuffix(r.Name, "-own") {
				names = append(names, r.Name)
			}
		}
		return names
	}
	var segments xdslist.Segments[*result.Resource, []string]
	for _, list := range similarLists(2, 50) {
		for _, length := range []int{0, 10, len(list)} {
			got := xdslist.Convert(&segments, list[:length], namesOfLarge)
			if want := namesOfLarge(list[:length]); !slices.Equal(got, want) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	}
}
