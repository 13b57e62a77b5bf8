package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var virtualServiceNotBound = &Rule{
	ID: "MA2001", Name: "virtualservice-not-bound", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "Pod"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			if doubt := inventory.VariableHost(p.Mesh.Snapshot, vs.Key(), inventory.GatewaysOf(vs)...); doubt != "" && !p.hasRoutes(vs) {
				p.NotJudged(vs.Ref(), "%s", doubt)
				continue
			}
			unexposed := p.hostsWithoutServer(view, vs)
			p.withoutMesh(view, vs)
			p.hiddenFromGateways(view, vs)
			if !p.misnamed(view, vs) && !unexposed && !p.hasRoutes(vs) && len(p.unmatched(view, vs)) == 0 { // else see MA2012
				if why := p.notRouted(view, vs); why != nil && why.Word != "host-shadowed" && why.Rule != "RDS-4" && !(onlyForSidecars(vs) && portAskedFor(vs) != 0) {
					f := result.Finding{
						Object: vs.Ref(), Field: why.Field,
						Message: "VirtualService applies to no proxies",
						Cause:   sentence(why.Text),
					}
					forClients := len(vs.Spec.GetGateways()) > 0 && !slices.Contains(vs.Spec.GetGateways(), "mesh")
					if forClients && (strings.HasSuffix(why.Field, "exportTo") || !p.leadClients(view, vs.Spec.GetGateways())) {
						f.Severity = result.SeverityError
					}
					reported := p.Report(f)
					if forClients {
						reported.decidedAt = p.serving(view, vs)
					}
				}
			}
		}
	},
}

// hiddenFromGateways reports a VirtualService that some proxies use, but that exportTo hides from one of its gateways.
func (p *Pass) hiddenFromGateways(view *mesh.View, vs *mesh.VirtualService) {
	if slices.Contains(vs.ExportTo, "*") || onlyForSidecars(vs) || !p.hasRoutes(vs) {
		return
	}
	// A Gateway can select pods in several namespaces, and exportTo can choose among them on purpose.
	served := map[string]bool{}
	for _, proxy := range p.gateways() {
		for _, s := range p.serversOf(proxy, vs) {
			visible := p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, s.GatewayName())
			hasHosts := func(other *mesh.VirtualService) bool { return slices.Equal(other.Spec.GetHosts(), vs.Spec.GetHosts()) }
			served[s.GatewayName()] = served[s.GatewayName()] || slices.ContainsFunc(visible, hasHosts)
		}
	}
	for g, proxy := range p.gateways() {
		for _, s := range p.serversOf(proxy, vs) {
			if proxy.View != view || served[s.GatewayName()] || !slices.Contains(sections(vs), sectionOf(s)) || !p.ask(view) {
				continue
			}
			for _, c := range p.Causes.HiddenRoutes(proxy, s, func(other *mesh.VirtualService) bool { return other == vs }) {
				p.Report(result.Finding{
					Severity: result.SeverityError, Object: vs.Ref(), Field: c.Field, Symptom: "no route",
					Message: "VirtualService is not exported to the pods of Gateway " + s.GatewayName(),
					Cause:   sentence(c.Text), Fix: p.Causes.Edits(&c, cause.Site{Proxy: proxy}),
				}, g)
			}
		}
	}
}

// leadClients reports a VirtualService by which the clients of one of the Gateways come somewhere.
func (p *Pass) leadClients(view *mesh.View, gateways []string) bool {
	return slices.ContainsFunc(view.VirtualServices, func(vs *mesh.VirtualService) bool {
		return slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return name != "mesh" && slices.Contains(gateways, name) }) && p.hasRoutes(vs)
	})
}

// hostsWithoutServer tells of hosts that no server of a VirtualService's Gateways has, where others of
// it have one. It returns true if it reported that no host is exposed.
func (p *Pass) hostsWithoutServer(view *mesh.View, vs *mesh.VirtualService) (unexposed bool) {
	names, known := vs.Spec.GetGateways(), 0
	var served []string
	for _, g := range view.Gateways {
		if !slices.Contains(names, g.Namespace+"/"+g.Name) {
			continue
		}
		known++
		for _, server := range g.Spec.GetServers() {
			for _, host := range server.GetHosts() {
				served = append(served, host[strings.Index(host, "/")+1:])
			}
		}
	}
	if known == 0 || known < len(names) { // or it is for sidecars, too
		return false
	}
	var without []int
	for i, host := range vs.Spec.GetHosts() {
		if !slices.ContainsFunc(served, func(of string) bool { return hostname.Overlap(of, host) }) {
			without = append(without, i)
		}
	}
	severity := result.SeverityInfo
	if len(without) == len(vs.Spec.GetHosts()) {
		if !p.gatewaysElsewhere(view, vs) { // else see notRouted
			return false
		}
		severity = result.SeverityError
	}
	for _, i := range without {
		if host := vs.Spec.GetHosts()[i]; !view.OfCluster(host) {
			p.Report(result.Finding{
				Severity: severity, Object: vs.Ref(), Field: fmt.Sprintf("spec.hosts[%d]", i),
				Message: fmt.Sprintf("host %s is not exposed by a Gateway", host),
				Cause:   "None of the Gateways in spec.gateways has a server for this host.",
			})
			unexposed = severity == result.SeverityError
		}
	}
	return unexposed
}

// withoutMesh tells of routes for calls within the mesh that only gateways take: their servers are for any
// host, and nobody outside knows the name of a Service. It may be called through a gateway from inside.
func (p *Pass) withoutMesh(view *mesh.View, vs *mesh.VirtualService) {
	names := vs.Spec.GetGateways()
	if len(names) == 0 || slices.Contains(names, "mesh") || !p.hasRoutes(vs) || slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool {
		return !view.OfCluster(host) || len(view.ServicesByHost(host)) == 0
	}) {
		return
	}
	for _, g := range view.Gateways {
		if slices.Contains(names, g.Namespace+"/"+g.Name) && slices.ContainsFunc(g.Spec.GetServers(), func(s *networking.Server) bool {
			return slices.ContainsFunc(s.GetHosts(), func(host string) bool { return host[strings.Index(host, "/")+1:] != "*" })
		}) {
			return
		}
	}
	if slices.ContainsFunc(view.VirtualServices, func(other *mesh.VirtualService) bool {
		return forSidecars(other) && slices.ContainsFunc(other.Spec.GetHttp(), func(route *networking.HTTPRoute) bool {
			return slices.ContainsFunc(route.GetRoute(), func(to *networking.HTTPRouteDestination) bool {
				return slices.ContainsFunc(view.ServicesByHost(to.GetDestination().GetHost()), p.ofGateway)
			})
		})
	}) {
		return
	}
	p.Report(result.Finding{
		Object: vs.Ref(), Field: "spec.gateways", Fix: []result.Fix{{Object: vs.Ref(), Field: "spec.gateways", YAML: "- mesh"}},
		Message: "routes do not apply to traffic inside the mesh",
		Cause:   "The hosts are Kubernetes Services, but spec.gateways does not include \"mesh\".",
	})
}

// misnamed reports the gateways of a VirtualService that are not there.
func (p *Pass) misnamed(view *mesh.View, vs *mesh.VirtualService) (found bool) {
	names, right := vs.Spec.GetGateways(), slices.Clone(vs.Spec.GetGateways())
	served := false // by one that is there
	for i, name := range names {
		if name == "mesh" || slices.ContainsFunc(view.Gateways, func(g *snapshot.Config[*networking.Gateway]) bool { return g.Namespace+"/"+g.Name == name }) {
			served = true
			continue
		}
		_, short, _ := strings.Cut(name, "/")
		right[i] = ""
		for _, g := range view.Gateways {
			if full := g.Namespace + "/" + g.Name; snapshot.Nearly(full, name) || g.Name == short && right[i] == "" {
				right[i] = full
			}
		}
	}
	for i, name := range names {
		if right[i] == name {
			continue
		}
		found = true
		f := result.Finding{Object: vs.Ref(), Field: fmt.Sprintf("spec.gateways[%d]", i), Message: "Gateway " + name + " not found"}
		if right[i] == "" && !p.whole() {
			p.NotJudged(vs.Ref(), "Gateway %s is not in the input", name)
			continue
		}
		if right[i] != "" {
			f.Cause += didYouMean(right[i])
			if !served { // its hosts are for clients of these alone
				f.Severity = result.SeverityError
			}
			all := slices.DeleteFunc(slices.Clone(right), func(name string) bool { return name == "" })
			f.Fix = []result.Fix{{Object: vs.Ref(), Field: "spec", YAML: yamltext.Sprintf("gateways: %s", all)}}
		}
		namespace, short, _ := strings.Cut(name, "/")
		p.Report(f).missing = missingObject(result.Ref{Kind: "Gateway", Namespace: namespace, Name: short})
	}
	return found
}

// notRouted says why no proxy has a route of a VirtualService; nil: it is not known, or
// nobody is there to have one.
func (p *Pass) notRouted(view *mesh.View, vs *mesh.VirtualService) *result.Reason {
	why, known := p.unrouted[vs]
	if !known {
		why = p.whyNotRouted(view, vs)
		if why != nil || !p.reachedLimit() { // otherwise the next rule tries again
			p.unrouted[vs] = why
		}
	}
	return why
}

func (p *Pass) whyNotRouted(view *mesh.View, vs *mesh.VirtualService) *result.Reason {
	names := vs.Spec.GetGateways()
	if len(names) == 0 || slices.Contains(names, "mesh") {
		if at := sidecarNear(view, vs.Namespace); !p.noteUndefinedHost(view, vs) && at != nil {
			return p.notRoutedAt(at, vs)
		}
		return nil
	}
	for _, proxy := range p.gateways() {
		merged := p.merged(proxy)
		if proxy.View == view && merged != nil && slices.ContainsFunc(names, func(name string) bool { return slices.Contains(merged.Names, name) }) {
			return p.notRoutedAt(proxy, vs)
		}
	}
	return nil
}

// noteUndefinedHost reports whether a VirtualService names a Service that the input may omit, and notes that it was not analyzed.
func (p *Pass) noteUndefinedHost(view *mesh.View, vs *mesh.VirtualService) bool {
	for _, host := range vs.Spec.GetHosts() {
		if view.OfCluster(host) && !p.holds(host) {
			p.NotJudged(vs.Ref(), "host %s is not defined in the input", host)
			return true
		}
	}
	return false
}
