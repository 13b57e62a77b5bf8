package effect

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// EgressUnrestricted is the code of the gap for workloads that lose REGISTRY_ONLY by moving to ambient mode.
const EgressUnrestricted result.GapCode = "egress-unrestricted"

// UnknownPushCode marks an edit for which istiod might push more than the push cost shows.
const UnknownPushCode result.GapCode = "unknown-pushes"

// Unknown returns the gap for a part of a change whose effect is unknown. It keeps a check of requests from passing.
// Acceptance files depend on the code and on the arguments of the message.
func Unknown(code result.GapCode, object result.Ref, m Message) result.Gap {
	return m.Describe(result.Gap{Kind: result.Unmodelled, Code: code, Object: object, Blocks: result.BlocksRequests, Facts: m.facts})
}

// Bind states that a gap's facts and the values identify the edit, so that accepting the gap covers only that edit.
// Without it, an acceptance depends on the gap's object if the change edits that, and otherwise on all edited resources.
func Bind(gap result.Gap, values ...any) result.Gap {
	gap.Digest = Digest(gap.Code, gap.Facts, values)
	return gap
}

// The gap for a change of input that no reader evaluates has one of these as its only fact.
const (
	InputEdited  = "input edited"
	InputRemoved = "input removed"
)

// SetDigests binds each gap to the versions of its object's unanalyzed parts, so that accepting the gap covers no later edit.
func SetDigests(gaps []result.Gap, versions map[result.Ref][]string) {
	for i := range gaps {
		if parts := versions[gaps[i].Object]; len(parts) > 0 {
			gaps[i].Digest = fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, slices.Sorted(slices.Values(parts)))))
		}
	}
}

// Replacement pairs a gap of an earlier release with the current gaps for the same input.
type Replacement struct {
	Old result.Gap
	New []result.Gap
}

// Gaps collects gaps without duplicates.
type Gaps struct {
	List []result.Gap
	seen map[[2]any]bool // by object and text
}

// Add records a gap.
func (g *Gaps) Add(gap result.Gap) {
	if g.seen == nil {
		g.seen = map[[2]any]bool{}
	}
	if key := [2]any{gap.Object, gap.Text}; !g.seen[key] {
		g.seen[key], g.List = true, append(g.List, gap)
	}
}

// Block records the result of Unknown.
func (g *Gaps) Block(code result.GapCode, object result.Ref, m Message) {
	g.Add(Unknown(code, object, m))
}

// Unmatched returns the items of one revision whose key is not that of any item in the other revision.
func Unmatched[T any, K comparable](items, other []T, key func(T) K) []T {
	known := map[K]bool{}
	for _, item := range other {
		known[key(item)] = true
	}
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return known[key(item)] })
}
