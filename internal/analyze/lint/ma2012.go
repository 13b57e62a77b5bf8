package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Envoy takes the first route that matches; after one that takes all istiod leaves out the
// others (RDS-11).
var routeUnreachable = &Rule{
	ID: "MA2012", Name: "route-unreachable", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"VirtualService"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			if p.hasRoutes(vs) || p.gatewaysElsewhere(view, vs) {
				p.unreached(vs)
			}
			for _, f := range p.unmatched(view, vs) {
				p.Report(f)
			}
		}
	},
}

// unreached tells of the routes of a VirtualService that come after others which take their
// calls, up to the first that takes all.
func (p *Pass) unreached(vs *mesh.VirtualService) {
	before := routespec.Earlier{}
	for i := range vs.Spec.GetHttp() {
		here := routespec.Matches(vs, i)
		var taken []int
		var by *routespec.Match
		for j, at := range here {
			if first := before.Covering(at); first != nil {
				taken, by = append(taken, j), first
			}
		}
		if by != nil {
			object, field := vs.Route("http", i, "")
			if _, delegated := vs.Origins[i]; len(taken) < len(here) && !delegated {
				_, field = vs.Route("http", i, fmt.Sprintf(".match[%d]", taken[0]))
			}
			takes := "matches the same requests"
			if by.IsUnconditional() {
				takes = "matches all requests"
			}
			p.Report(result.Finding{
				Object: object, Field: field,
				Message: "route is unreachable",
				Cause:   fmt.Sprintf("The earlier route %s %s, so Envoy never reaches this route.", routeName(by, object), takes),
			})
			if by.IsUnconditional() {
				return
			}
		}
		for _, at := range here {
			before.Add(at)
		}
	}
}

// match is one of a route, of whatever kind.
type match interface {
	GetPort() uint32
	GetGateways() []string
	GetSourceLabels() map[string]string
	GetSourceNamespace() string
}

// matchesOf are the matches of the routes of one kind.
func matchesOf[M match, R interface{ GetMatch() []M }](routes []R) [][]match {
	out := make([][]match, len(routes))
	for i, route := range routes {
		for _, m := range route.GetMatch() {
			out[i] = append(out[i], m)
		}
	}
	return out
}

// unmatched tells of matches that no call can fit, whatever routes come first.
func (p *Pass) unmatched(view *mesh.View, vs *mesh.VirtualService) (out []result.Finding) {
	bound := vs.Spec.GetGateways()
	if len(bound) == 0 {
		bound = []string{"mesh"}
	}
	left := false // a route that calls can fit
	for _, of := range []struct {
		section string
		routes  [][]match
	}{{"http", matchesOf(vs.Spec.GetHttp())}, {"tls", matchesOf(vs.Spec.GetTls())}, {"tcp", matchesOf(vs.Spec.GetTcp())}} {
		for i, matches := range of.routes {
			before := len(out)
			if _, delegated := vs.Origins[i]; !delegated {
				for j, m := range matches {
					object, field := vs.Route(of.section, i, fmt.Sprintf(".match[%d]", j))
					if http, is := m.(*networking.HTTPMatchRequest); is && strings.Contains(literal(http.GetUri()), "*") {
						f := result.Finding{
							Object: object, Field: field + ".uri",
							Message: "route never matches",
							Cause:   fmt.Sprintf("The * in %s is a literal character, not a wildcard.", literal(http.GetUri())),
						}
						if prefix, ends := strings.CutSuffix(http.GetUri().GetPrefix(), "*"); ends && strings.HasPrefix(prefix, "/") && !strings.Contains(prefix, "*") {
							f.Cause += " A prefix match needs no wildcard."
							f.Fix = []result.Fix{{Object: object, Field: f.Field, YAML: yamltext.Sprintf("prefix: %s", prefix)}}
						}
						out = append(out, f)
					} else if part, why := p.neverFits(view, vs, bound, m); why != "" {
						out = append(out, result.Finding{
							Object: object, Field: field + part,
							Message: "route never matches",
							Cause:   why,
						})
					}
				}
			}
			left = left || len(out)-before < max(1, len(matches))
		}
	}
	if !left && !slices.Contains(bound, "mesh") { // who calls within the mesh comes to the host all the same
		for i := range out {
			out[i].Severity = result.SeverityError
			out[i].Cause += " This VirtualService has no route that can match a request."
		}
	}
	return out
}

// literal is a text that a match takes letter by letter; empty: it takes others.
func literal(m *networking.StringMatch) string { return m.GetPrefix() + m.GetExact() }

// neverFits says which part of a match no call can fit, and why; empty: some may.
func (p *Pass) neverFits(view *mesh.View, vs *mesh.VirtualService, bound []string, m match) (part, why string) {
	at := bound
	if len(m.GetGateways()) > 0 {
		at = slices.DeleteFunc(slices.Clone(bound), func(name string) bool { return !slices.Contains(m.GetGateways(), name) })
	}
	if len(at) == 0 {
		return ".gateways", fmt.Sprintf("The match requires gateway %s, but spec.gateways lists only %s.",
			strings.Join(m.GetGateways(), ", "), strings.Join(bound, ", "))
	}
	// A sidecar adds the HTTP routes of hosts without port 80 to that port's listener (RDS-4).
	_, isHTTP := m.(*networking.HTTPMatchRequest)
	onPort80 := isHTTP && m.GetPort() == 80 && slices.ContainsFunc(p.partsOf(vs.Ref()), func(at placedPart) bool {
		return strings.HasSuffix(at.part.Name, ":80") && p.groups[at.scope.ID][0].Kind == result.Sidecar
	})
	if ports := portsAt(view, vs, at); !onPort80 && m.GetPort() != 0 && len(ports) > 0 && !slices.Contains(ports, int(m.GetPort())) {
		return ".port", fmt.Sprintf("The VirtualService's hosts receive traffic on port %s, but the route matches only port %d.",
			strings.Trim(fmt.Sprint(ports), "[]"), m.GetPort())
	}
	if len(m.GetSourceLabels()) == 0 {
		return "", ""
	}
	text := labels.FormatLabels(m.GetSourceLabels())
	switch found := p.selected(m.GetSourceNamespace(), m.GetSourceLabels()); {
	case found.any:
		return "", ""
	case found.meant != nil:
		return ".sourceLabels", "No workload has the labels " + text + "." + didYouMean(labels.FormatLabels(found.meant))
	case !p.whole():
		p.NotJudged(vs.Ref(), "no workload in the input matches sourceLabels %s", text)
		return "", ""
	}
	return ".sourceLabels", "No workload has the labels " + text + "."
}

// portsAt are the ports on which the hosts of a VirtualService are called, in the mesh or at
// gateways; nil: that is not known.
func portsAt(view *mesh.View, vs *mesh.VirtualService, gateways []string) (out []int) {
	for _, name := range gateways {
		if i := slices.IndexFunc(view.Gateways, func(g *snapshot.Config[*networking.Gateway]) bool { return g.Namespace+"/"+g.Name == name }); i >= 0 {
			for _, server := range view.Gateways[i].Spec.GetServers() {
				out = append(out, int(server.GetPort().GetNumber()))
			}
			continue
		} else if name != "mesh" {
			return nil
		}
		for _, host := range vs.Spec.GetHosts() {
			found := view.ServicesByHost(host)
			if len(found) == 0 {
				return nil
			}
			for _, svc := range found {
				for _, port := range svc.Ports {
					out = append(out, port.Number)
				}
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// routeName names a route as seen from an object: by its field alone where it is in the same.
func routeName(at *routespec.Match, object result.Ref) string {
	in, field := at.VirtualService.Route("http", at.Route, "")
	if in == object {
		return field
	}
	return refText(in) + " " + field
}
