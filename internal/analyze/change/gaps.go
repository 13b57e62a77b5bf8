package change

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

var limitMessages = map[reach.Limit]string{
	reach.BudgetExhausted: "not all requests to %s were checked: the host's routes and policies have too many combinations of match " +
		"conditions",
	reach.TooManyAlternatives: "not all requests to %s were checked: a regular expression has too many alternatives",
	reach.IrreversibleRewrite: "not all requests to %s were checked: a route rewrites paths with a regular expression, " +
		"and mesh-audit could not generate a test request for every rewritten path",
	reach.UnobtainableToken: "a policy requires a JWT for some requests to %s, but no analyzed RequestAuthentication accepts such a token. " +
		"mesh-audit assumes that those requests have a valid JWT",
}

// searchGaps describes the limits that the search reached. A truncated search must not pass a gate.
func searchGaps(limits []reach.Gap) (gaps []result.Gap) {
	for _, limit := range limits {
		gap := effect.Unknown("search-limit", result.Ref{}, effect.Problem(limitMessages[limit.Limit], limit.Host+":"+strconv.Itoa(limit.Port)))
		if limit.Limit == reach.UnobtainableToken {
			gap = result.Gap{Kind: result.Unmodelled, Text: gap.Text}
		}
		gaps = append(gaps, gap)
	}
	return gaps
}

// inputAssumptions describes the changed fields that tracing cannot fully check.
func inputAssumptions(inputs []result.Input) (gaps []result.Gap) {
	isRegex := func(f result.FieldChange) bool {
		return strings.HasSuffix(strings.ToLower(f.Path), "regex") || strings.Contains(f.Before+f.After, `"regex":`)
	}
	for i := range inputs {
		in := &inputs[i]
		if slices.ContainsFunc(in.Fields, isRegex) {
			gaps = append(gaps, result.Gap{
				Kind: result.Assumed, Object: in.Ref(),
				Text: "regex matches are tested with sample requests, so a change that affects only unusual paths or header values can be missed",
			})
		}
	}
	return gaps
}
