package report

import (
	"cmp"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// compareImportance orders changed requests, the worst first. Every part of a report that chooses among them uses this order.
func (v *diffView) compareImportance(x, y *result.CallChange) int {
	prefer := func(matches func(*result.CallChange) bool) int {
		switch first, second := matches(x), matches(y); {
		case first == second:
			return 0
		case first:
			return -1
		}
		return 1
	}
	return cmp.Or(
		prefer(func(c *result.CallChange) bool { return v.failsOnlyOnDeclared && isDeclared(c) }),
		prefer(func(c *result.CallChange) bool { return effect.IsLost(c) || c.Rerouted() }),
		prefer(affectsAllRequests),
		prefer(func(c *result.CallChange) bool { return hasKnownClient(c) || isViaGateway(c) }),
		prefer(func(c *result.CallChange) bool { return !isTelemetry(c) }),
		cmp.Compare(roundedShare(y), roundedShare(x)),
		prefer(func(c *result.CallChange) bool { return !mightBeUnused(c) }),
		prefer(isViaGateway),
		prefer(isPlainRequest),
	)
}

// isPlainRequest reports whether a request needs no particular path or header, so that it stands for most of its host.
func isPlainRequest(c *result.CallChange) bool {
	return (c.Call.Path == "" || c.Call.Path == "/") && len(c.Call.Headers) == 0
}

func isDeclared(c *result.CallChange) bool { return c.Declaration != nil }

// isTelemetry reports whether a host is only known to receive the telemetry of proxies.
func isTelemetry(c *result.CallChange) bool {
	return len(c.KnownClients) > 0 && !slices.ContainsFunc(c.KnownClients, func(k result.KnownClient) bool { return !k.Telemetry })
}

// roundedShare is the share of the requests that have the new outcome, in millionths, because sums of weights are inexact.
func roundedShare(c *result.CallChange) int { return int(math.Round(c.After.Share * wholeShare)) }

const wholeShare = 1_000_000

func affectsAllRequests(c *result.CallChange) bool { return roundedShare(c) == wholeShare }

// worstFirst returns the matching requests that are not accepted. Equally important ones keep the order of the analysis.
func (v *diffView) worstFirst(matches func(*result.CallChange) bool) (calls []*result.CallChange) {
	if v.ranked == nil {
		for i := range v.Calls {
			v.ranked = append(v.ranked, &v.Calls[i])
		}
		slices.SortStableFunc(v.ranked, v.compareImportance)
	}
	for _, c := range v.ranked {
		if c.Accepted == nil && matches(c) {
			calls = append(calls, c)
		}
	}
	return calls
}
