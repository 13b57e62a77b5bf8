package accept

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestStoredDigestMustIncludeTheCauses(t *testing.T) {
	d := &result.Diff{Inputs: []result.Input{
		{ID: "i1", Digest: "a"}, {ID: "i2", Digest: "b"}, {ID: "i3", Digest: "c"}, {ID: "i4", Digest: "d"},
	}}
	call := &result.CallChange{Fate: result.CallUnjudged, Causes: []string{"i2"}, Suspects: []string{"i1", "i2", "i3"}}
	stored := func(digests string) string {
		return fmt.Sprintf("unknown after edit %.6x", sha256.Sum256([]byte(digests)))
	}
	if got := outcomeOf(d, call); got != stored("abc") {
		t.Errorf("a new file stores %q, want the digest of all suspects", got)
	}
	for digests, want := range map[string]bool{"b": true, "ab": true, "bc": true, "abc": true, "": false, "ac": false, "bd": false} {
		if got := slices.Contains(acceptedOutcomes(d, call), stored(digests)); got != want {
			t.Errorf("the digest of %q matches: %v, want %v", digests, got, want)
		}
	}
	call.Causes = []string{"i1", "i2"}
	for _, call.Together = range []bool{false, true} {
		outcomes := acceptedOutcomes(d, call)
		if slices.Contains(outcomes, stored("a")) != call.Together || slices.Contains(outcomes, stored("c")) {
			t.Errorf("together is %v: got %v", call.Together, outcomes)
		}
	}
}
