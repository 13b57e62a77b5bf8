package accept_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
)

// Earlier releases omitted an added Rollout from the inputs if another resource changed.
func TestTrialWithARollout(t *testing.T) {
	const code = "trial"
	added := func(kind, digest string) result.Input {
		return result.Input{
			ID: kind, Kind: result.InputObject, Change: "added", Head: result.Ref{Kind: kind, Namespace: "shop", Name: "cart"}, Digest: digest,
		}
	}
	digestOf := func(inputs ...result.Input) string { return accept.TrialDigest(code, &result.Diff{Inputs: inputs}) }
	service := added("Service", "1")
	current := digestOf(service, added("Rollout", "2"))
	for stored, want := range map[string]bool{
		current:                                  true,
		digestOf(service):                        true,
		digestOf(service, added("Rollout", "3")): false,
		digestOf(added("Service", "4")):          false,
	} {
		d := &result.Diff{Gaps: []result.Gap{{Kind: result.Unmodelled, Blocks: result.BlocksAll, Code: code, Digest: current}}}
		accept.Apply(d, []*accept.File{{Unanalyzed: []accept.Name{{Text: code, Digest: stored}}}}, strings.Clone)
		if got := d.Gaps[0].Accepted != nil; got != want {
			t.Errorf("the stored digest %s covers %s: got %t, want %t", stored, current, got, want)
		}
	}
}
