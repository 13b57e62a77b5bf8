package reason

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// List is the result of Of while the conditions are evaluated.
type List []result.DiffReason

// IsUnknown reports whether a reason can make a check incomplete, but cannot fail it.
func IsUnknown(r result.DiffReason) bool {
	return r.Kind != result.ReasonFailure && r.Kind != result.ReasonCondition && r.Kind != result.ReasonDifference
}

// matchesOutcomes reports whether a condition matches changed requests, which an acceptance file can list.
func matchesOutcomes(condition string) bool {
	return slices.Contains([]string{"lost", "unreachable", "rerouted", "admitted"}, condition)
}

// checksRequests reports whether a --fail-on condition depends on the traced requests.
func checksRequests(condition string) bool {
	return matchesOutcomes(condition) || condition == "any" || condition == "unsafe-order"
}

// Has reports whether the list has a reason of a kind.
func (l List) Has(kind result.ReasonKind) bool {
	return slices.ContainsFunc(l, func(r result.DiffReason) bool { return r.Kind == kind })
}

// markDeciding returns the reasons that it marks.
func (l List) markDeciding(decides func(result.DiffReason) bool) (marked List) {
	for i := range l {
		if decides(l[i]) {
			l[i].Decides = true
			marked = append(marked, l[i])
		}
	}
	return marked
}

func isFailure(r result.DiffReason) bool { return r.Kind == result.ReasonFailure }

// WithMatch adds a condition that matches in d.
func (l List) WithMatch(d *result.Diff, condition, text string) List {
	isDeclaredFailure := func(c result.CallChange) bool {
		return c.Fate == result.CallFails && c.Declaration != nil && c.Accepted == nil
	}
	matchesFailure := condition == "lost" || condition == "any" ||
		condition == "unreachable" && slices.ContainsFunc(d.Calls, isDeclaredFailure)
	if matchesFailure {
		l.markDeciding(isFailure)
	}
	return append(l, result.DiffReason{
		Kind: result.ReasonCondition, Condition: condition, Text: text, Decides: true, Acceptable: isAcceptable(d, condition),
	})
}

// isAcceptable reports whether --accept can cover all that a condition matches. It writes no entry for a rejection or a lint finding.
func isAcceptable(d *result.Diff, condition string) bool {
	switch condition {
	case "lost":
		return d.Summary.Rejected == 0
	case "unreachable":
		return len(Mistakes(d)) == 0
	}
	return matchesOutcomes(condition) || slices.ContainsFunc(d.Overruns, func(o result.Overrun) bool { return o.Condition == condition })
}

// Mistakes returns the new lint findings that match --fail-on unreachable, most severe first.
func Mistakes(d *result.Diff) []result.Finding {
	return slices.DeleteFunc(slices.Clone(d.Findings.New), func(f result.Finding) bool { return !f.Mistake })
}

// MarkObstacles marks and returns the unknowns that leave a condition undecided. Call it only if the condition does not match.
func (l List) MarkObstacles(condition string) List {
	return l.markDeciding(func(r result.DiffReason) bool {
		if r.Blocks == result.BlocksAccess {
			return condition == "admitted" || condition == "any"
		}
		return r.Blocks != "" && (r.Blocks != result.BlocksRequests || checksRequests(condition))
	})
}

// WithMissingInput adds an unknown that only some conditions have, unless another condition has already added it.
func (l List) WithMissingInput(missing result.DiffReason) List {
	if slices.ContainsFunc(l, func(r result.DiffReason) bool { return r.Kind == missing.Kind && r.Text == missing.Text }) {
		return l
	}
	missing.Decides = true
	return append(l, missing)
}

// WithoutConditions decides a check in which any difference fails. difference is empty if there is none.
// Unread input can look like a difference, so the difference then decides nothing.
func (l List) WithoutConditions(difference string) List {
	fails := difference != "" && !l.Has(result.ReasonUnread)
	if fails {
		l.markDeciding(isFailure)
	} else {
		l.markDeciding(func(r result.DiffReason) bool {
			return r.Kind == result.ReasonUnread || r.Kind == result.ReasonGap || r.Code == NotTracedCode
		})
	}
	if difference == "" {
		return l
	}
	return append(l, result.DiffReason{Kind: result.ReasonDifference, Text: difference, Decides: fails})
}

// Result fails a check if a failure, a condition or a difference decides. Any other deciding reason makes it incomplete.
func (l List) Result() result.GateResult {
	outcome := result.GatePassed
	for _, r := range l {
		if r.Decides && !IsUnknown(r) {
			return result.GateFailed
		}
		if r.Decides {
			outcome = result.GateIncomplete
		}
	}
	return outcome
}

// Finish puts the reasons in the order of every report: proven failures, deciding reasons, other unknowns, and a mere difference.
// After a failed download, it marks them all as not acceptable, because a retry gives other results.
func (l List) Finish() List {
	if slices.ContainsFunc(l, isFailedDownload) {
		for i := range l {
			l[i].Acceptable = false
		}
	}
	slices.SortStableFunc(l, func(a, b result.DiffReason) int { return cmp.Or(group(a)-group(b), rankInGroup(a)-rankInGroup(b)) })
	return l
}

func isFailedDownload(r result.DiffReason) bool {
	return effect.IsFailedDownload(result.Gap{Code: r.Code})
}

func group(r result.DiffReason) int {
	switch {
	case r.Kind == result.ReasonFailure:
		return 0
	case r.Kind == result.ReasonCondition:
		return 1
	case r.Kind == result.ReasonDifference:
		return 4
	case r.Decides:
		return 2
	}
	return 3
}

// rankInGroup starts with a failed download, because it causes other gaps. Among conditions, those on requests lead.
func rankInGroup(r result.DiffReason) int {
	switch {
	case isFailedDownload(r), r.Kind == result.ReasonCondition && matchesOutcomes(r.Condition):
		return 0
	case r.Kind == result.ReasonNoProxies:
		return 1
	case r.Kind == result.ReasonUnknownEffect, r.Kind == result.ReasonUnknownOutcome:
		return 3
	}
	return 2
}
