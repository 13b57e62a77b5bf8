package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// Envoy selects one virtual host, the most specific, and never falls back to another.
var wildcardPathsHidden = &Rule{
	ID: "MA2022", Name: "wildcard-paths-hidden", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"VirtualService", "HTTPRoute", "Gateway"},
	Run: func(p *Pass) {
		var wildcards, specific []probe
		for r := range p.gatewayProbes {
			switch {
			case r.vs == nil:
			case r.wildcard && r.Path != "/": // a wildcard's default route is meant to be overridden
				wildcards = append(wildcards, r)
			case !r.wildcard && r.route == 0:
				specific = append(specific, r)
			}
		}
		reported := map[*mesh.VirtualService]*finding{}
		for _, r := range specific {
			hidden := p.hiddenWildcards(r, wildcards)
			if len(hidden) == 0 {
				continue
			}
			if known := reported[r.vs]; known != nil {
				known.touched[r.group] = true
			} else {
				reported[r.vs] = p.Report(hiddenWildcardFinding(r, hidden), r.group)
			}
		}
	},
}

// hiddenWildcards returns one probe for each wildcard VirtualService with a path that has no route on the host of r.
func (p *Pass) hiddenWildcards(r probe, wildcards []probe) (hidden []probe) {
	found := map[*mesh.VirtualService]bool{r.vs: true}
	for _, w := range wildcards {
		if found[w.vs] || r.group != w.group || r.Port != w.Port || !strings.HasSuffix(r.Host, wildcardSuffix(w)) {
			continue
		}
		r.Path = w.Path
		if follow.Worst(p.trace(&r)).Path.Outcome.Reason == dataplane.NoRoute {
			found[w.vs] = true
			hidden = append(hidden, w)
		}
	}
	return hidden
}

func wildcardSuffix(w probe) string { return strings.TrimPrefix(w.Host, calls.Anything) }

func hiddenWildcardFinding(r probe, hidden []probe) result.Finding {
	closest := slices.MaxFunc(hidden, func(x, y probe) int { return len(x.Host) - len(y.Host) })
	owner, _ := closest.vs.Route("http", closest.route, "")
	r.Path = closest.Path
	f := result.Finding{
		Object: r.vs.Ref(), Field: r.vs.Field("spec.hosts"), Symptom: "404 NR",
		Message: "host " + r.Host + " hides the wildcard routes of " + refText(owner),
		Cause:   "Envoy uses only the routes of the most specific host, so " + r.url() + " has no route.",
	}
	if len(hidden) > 1 {
		f.Message += fmt.Sprintf(" and %d more", len(hidden)-1)
	}
	if wildcardSuffix(closest) == "" { // routes for "*" usually serve the gateway's own address, not every application's host
		f.Severity = result.SeverityInfo
	}
	return f
}
