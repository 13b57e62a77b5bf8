package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var referenceRefused = &Rule{
	ID: "MA1014", Name: "reference-refused", Severity: result.SeverityError, Since: "0.1.0",
	Needs: gatewayAPI,
	Run: func(p *Pass) {
		for i := range p.Mesh.Idle {
			idle := &p.Mesh.Idle[i]
			groups := p.failing(idle)
			switch {
			case len(groups) == 0 || p.isDeadEnd(idle):
			case !p.known(idle.Missing):
				p.NotJudged(idle.Object, "%s (the missing resource may be defined outside the input)", idle.Text)
			default:
				reported := p.Report(result.Finding{Object: idle.Object, Field: idle.Field, Message: idle.Text, Symptom: idle.Fails,
					Fix: p.Causes.Edits(&result.Cause{Object: idle.Object, Field: idle.Field}, cause.Site{Proxy: p.Proxy(groups[0])})}, groups...)
				reported.missing = missingObject(idle.Missing)
			}
		}
	},
}

// gatewayAPI are the kinds that decide on what istiod makes of the Gateway API.
var gatewayAPI = []string{"Gateway", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "ReferenceGrant", "Namespace"}

// failing are the groups at whose proxies calls fail by a part of an object of which
// istiod makes nothing.
func (p *Pass) failing(idle *result.Idle) (out []*result.Group) {
	if idle.Fails == "" {
		return nil
	}
	if idle.Object.Kind == snapshot.GatewayKind {
		for g, proxy := range p.gateways() {
			if proxy.Namespace == idle.Object.Namespace && proxy.Labels.Include(map[string]string{"gateway.networking.k8s.io/gateway-name": idle.Object.Name}) {
				out = append(out, g)
			}
		}
		return out
	}
	for _, at := range p.partsOf(idle.Object) {
		if ofRule(at.part, idle) && !slices.Contains(out, p.groups[at.scope.ID][0]) {
			out = append(out, p.groups[at.scope.ID]...)
		}
	}
	return out
}

// placedPart is a virtual host or filter chain of a scope.
type placedPart struct {
	scope *result.Scope
	part  *result.Part
}

// partsOf are the virtual hosts and filter chains that are made of an object.
func (p *Pass) partsOf(object result.Ref) []placedPart {
	if p.parts == nil {
		p.parts = map[string][]placedPart{}
		for s := range p.scopes() {
			for _, r := range slices.Concat(s.Resources.RDS, s.Resources.LDS) {
				for _, part := range r.AllParts() {
					p.place(placedPart{s, part})
				}
			}
		}
	}
	return p.parts[refText(object)]
}

// place enters a part by the objects that it is made of: "HTTPRoute shop/cart rules[0]".
func (p *Pass) place(at placedPart) {
	enter := func(name string) {
		if list := p.parts[name]; len(list) == 0 || list[len(list)-1] != at {
			p.parts[name] = append(list, at)
		}
	}
	if at.part.From == nil && !at.part.By.IsZero() {
		enter(refText(at.part.By))
	}
	for _, from := range at.part.From {
		kind, rest, _ := strings.Cut(from, " ")
		name, _, _ := strings.Cut(rest, " ")
		enter(kind + " " + name)
	}
}

// ofRule reports a part with a route or chain of the rule that is told of.
func ofRule(part *result.Part, idle *result.Idle) bool {
	rule, field, _ := strings.Cut(strings.TrimPrefix(idle.Field, "spec."), ".")
	refused := slices.ContainsFunc(part.To, func(to string) bool { return strings.TrimPrefix(to, "cluster ") == envoy.UnknownService })
	switch {
	case strings.HasPrefix(field, "backendRefs") && !refused:
		return false
	case part.From == nil:
		return part.By == idle.Object
	}
	from := refText(idle.Object) + " " + rule
	return slices.ContainsFunc(part.From, func(s string) bool { return s == from || strings.HasPrefix(s, from+".") })
}

// isDeadEnd reports a backend of which MA1003 says whose calls fail.
func (p *Pass) isDeadEnd(idle *result.Idle) bool {
	if idle.Missing.Kind != "Service" {
		return false
	}
	if p.leading == nil {
		p.leading = map[result.Ref]bool{}
		for _, d := range p.deadEnds() {
			p.leading[d.route], p.leading[p.destinationOf(d).object] = true, true
		}
	}
	return p.leading[idle.Object]
}
