package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

var envoyRejectsConfig = &Rule{
	ID: "MA1033", Name: "envoy-rejects-config", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"EnvoyFilter", "VirtualService", "Gateway"},
	Run: func(p *Pass) {
		search, reported := p.Ways.Network().SearchRejections(), map[*dataplane.CheckedConfig][]*finding{}
		for s := range p.scopes() {
			for _, g := range p.groups[s.ID] {
				for _, via := range []calls.Via{calls.Outbound, calls.Inbound} {
					config := search.Check(p.Proxy(g), s, via)
					if _, done := reported[config]; config == nil {
						p.NotJudged(result.Ref{}, dataplane.RejectionSearchLimit)
					} else if !done {
						reported[config] = p.reportRejections(p.Proxy(g), config.Rejections)
					}
					for _, f := range reported[config] {
						f.touched[g] = true
					}
				}
			}
		}
	},
}

func (p *Pass) reportRejections(proxy *mesh.Proxy, rejections []*dataplane.Rejection) (out []*finding) {
	seen := map[string]bool{}
	for _, r := range rejections {
		if r.MissingCluster != "" || seen[r.Text] || !p.ask(proxy.View) { // MA1001 reports a missing cluster
			continue
		}
		seen[r.Text] = true
		for _, c := range p.Causes.Rejected(proxy, r) {
			resource := r.Resource()
			if c.Object.Kind == "ConfigMap" { // one finding for a mesh-wide setting
				resource = "each " + r.Stage.String()
			}
			out = append(out, p.Report(result.Finding{
				Object: c.Object, Field: c.Field, Message: "Envoy rejects the generated " + r.Stage.String(), Symptom: "an outage after the next " +
					"proxy restart",
				Cause: fmt.Sprintf("%s Envoy rejects %s. %s.", sentence(c.Text), resource, r.Effect()),
			}))
		}
	}
	return out
}

// untracedRejections supplies Summary.Rejected to library callers of Compare. The verdict of diff does not use it.
func untracedRejections(added []*finding, changes []result.CallChange) (n int) {
	if slices.ContainsFunc(changes, func(c result.CallChange) bool { return c.Fate == result.CallFails }) {
		return 0
	}
	for _, f := range added {
		if f.Rule == envoyRejectsConfig.ID {
			n++
		}
	}
	return n
}
