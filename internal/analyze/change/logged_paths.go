package change

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// withoutPrivateData replaces the tokens and email addresses in the path of a replayed request, so that no report gets them.
// A segment stays only if every stand-in has another outcome, which means that the configuration itself names it.
func (c *classifier) withoutPrivateData(v *verdict) *verdict {
	path, query, hasQuery := strings.Cut(v.Request.Path, "?")
	if hasQuery {
		query = "?" + query
	}
	logged := strings.Split(path, "/")
	segments := slices.Clone(logged)
	for i := range logged {
		for _, standIn := range credential.StandIns(logged, i) {
			segments[i] = standIn
			trial, request := *v, v.Request
			request.Path = strings.Join(segments, "/") + query
			if c.retrace(&trial, request) && endsAlike(&v.Before, &trial.Before) && endsAlike(&v.After, &trial.After) {
				v = &trial
				break
			}
			segments[i] = logged[i]
		}
	}
	return v
}

func endsAlike(a, b *reach.Summary) bool {
	x, y := &a.Worst.Outcome, &b.Worst.Outcome
	return x.Reason == y.Reason && x.Status == y.Status && a.Failed() == b.Failed() && slices.Equal(a.Backends, b.Backends)
}
