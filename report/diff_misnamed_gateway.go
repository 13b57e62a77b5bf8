package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// misnamedGateways returns the Gateways that the input lacks, that a changed route names, and for which the input has a likelier one.
func (v *diffView) misnamedGateways() (list []*result.MisnamedGateway) {
	gaps, _ := v.concerns()
	for _, g := range gaps {
		if g.Misnamed != nil && g.Side != "base" {
			list = append(list, g.Misnamed)
		}
	}
	return list
}

// namesDoubtfulGateway reports whether the route at a location names one of those Gateways.
func (v *diffView) namesDoubtfulGateway(route result.Source) bool {
	return slices.ContainsFunc(v.misnamedGateways(), func(m *result.MisnamedGateway) bool {
		return slices.ContainsFunc(m.Routes, func(r result.Ref) bool { return r.Source == route })
	})
}

// callsThrough returns the requests that work only if such a Gateway exists.
func (v *diffView) callsThrough(m *result.MisnamedGateway) []*result.CallChange {
	return v.worstFirst(func(c *result.CallChange) bool {
		isRouted := slices.ContainsFunc(m.Routes, func(route result.Ref) bool { return v.isCause(route, c) })
		return c.From.AssumedGateway && c.After.Works && isRouted
	})
}

// misnamedGatewayNotes replace the notes about the new routes of those Gateways, which would state an assumption as a fact.
func (v *diffView) misnamedGatewayNotes() []*changeFinding {
	return mapped(v.misnamedGateways(), func(m *result.MisnamedGateway) *changeFinding {
		hosts := mapped(groupBy(v.callsThrough(m), hostOfCall), shortHost)
		if len(hosts) == 0 {
			hosts = []string{m.Host}
		}
		text := refName(m.Named) + " is not in the input, but " + refName(m.Likelier) + " accepts " + m.Host +
			". Check which one you meant. If the first exists, it publishes " + listText(hosts, diffTargets)
		files := mapped(m.Routes, func(route result.Ref) string { return route.Source.File })
		topic := topicOf(m.Named, m.Likelier, m.Host, hosts)
		return &changeFinding{kind: exposureNote, topic: topic, text: text, subjects: hosts, places: distinct(files)}
	})
}
