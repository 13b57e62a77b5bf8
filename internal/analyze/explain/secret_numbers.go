package explain

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// routeRule matches the part of a field's path that identifies one rule of a route.
var routeRule = regexp.MustCompile(`^spec\.(http|tcp|tls|rules)\[\d+\]`)

// hasSecretNumbers reports whether hideSecretNumbers, which reads the causes, can change an outcome.
func hasSecretNumbers(m *mesh.Mesh) bool {
	return slices.ContainsFunc(m.Snapshot.AllGaps(), func(gap result.Gap) bool { return gap.Code == effect.SecretNumberCode })
}

// hideSecretNumbers removes the results that would state a placeholder number as a fact, and lists the unknown fields instead.
func (x *explainer) hideSecretNumbers(e *result.Explanation) {
	for _, gap := range x.mesh.Snapshot.AllGaps() {
		field, ok := effect.SecretField(gap)
		applies := func(c result.Cause) bool {
			rule := routeRule.FindString(c.Field)
			return inventory.KeyOf(c.Object) == inventory.KeyOf(gap.Object) && strings.HasPrefix(field, rule)
		}
		if !ok || !slices.ContainsFunc(e.Why, applies) {
			continue
		}
		e.Gaps = append(e.Gaps, gap)
		if !routeRule.MatchString(field) || strings.Contains(field, ".port") && e.Outcome.Works {
			continue // a limit of a DestinationRule, or a port that the Service takes from the same value
		}
		hideDetail(&e.Outcome, field)
		for i := range e.Others {
			hideDetail(&e.Others[i].Outcome, field)
		}
	}
}

func hideDetail(o *result.Outcome, field string) {
	detail := effect.RouteDetail(field)
	if o.Reason == dataplane.RequestTimeout && detail != "header" {
		detail = ""
	}
	switch detail {
	case "timeout":
		o.Timeout = ""
	case "retries":
		o.Retries = nil
	case "delay":
		o.Delay = nil
	case "mirrors":
		o.Mirrors = nil
	case "weights":
		dataplane.HideShares(o)
	case "":
		*o = result.Outcome{Fate: dataplane.Unknown.String(), Share: 1, Text: "depends on " + field + ", which comes from a Secret"}
	default:
		o.Text += ", with a placeholder for " + field
	}
}
