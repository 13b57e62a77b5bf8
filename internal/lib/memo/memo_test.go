package memo

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestFuncComputesOnceForEachText(t *testing.T) {
	var calls atomic.Int32
	upper := Func(func(text string) string {
		calls.Add(1)
		return strings.ToUpper(text)
	})
	lower := Func(strings.ToLower)
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			if got := upper("aB") + lower("aB") + upper("") + upper("c"); got != "ABabC" {
				t.Errorf("got %q", got)
			}
		})
	}
	group.Wait()
	if calls.Load() != 3 {
		t.Errorf("got %d calls for 3 texts", calls.Load())
	}
}

func TestKeysDependOnOrderAndBoundaries(t *testing.T) {
	seen := map[Key][]string{}
	for _, texts := range [][]string{{}, {""}, {"", ""}, {"ab"}, {"a", "b"}, {"b", "a"}, {"ab", ""}, {"", "ab"}} {
		if other, isRepeated := seen[KeyOf(texts...)]; isRepeated {
			t.Errorf("%q and %q have the same key", texts, other)
		}
		seen[KeyOf(texts...)] = texts
	}
}

func TestResultsAreDroppedAtTheLimit(t *testing.T) {
	var table Table[int]
	get := func(key Key, fresh int) int { return table.Get(key, func() int { return fresh }) }
	get(KeyOf("small"), 1)
	if got := get(KeyOf("small"), 2); got != 1 {
		t.Errorf("below the limit: got %d, want the first result", got)
	}
	get(Key{bytes: maxBytes}, 0)
	get(KeyOf("next"), 0)
	if got := get(KeyOf("small"), 3); got != 3 {
		t.Errorf("beyond the limit: got %d, want a new result", got)
	}
}
