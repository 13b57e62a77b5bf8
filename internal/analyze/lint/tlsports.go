package lint

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// tlsPort is a cluster for a port that is declared HTTPS or TLS, with whom proxies lead to it.
type tlsPort struct {
	cluster  string
	service  *mesh.Service
	requests []leading // routes of objects that lead requests to it, which the proxies read
	// firstStream is the first scope with a filter chain that forwards the TLS connections of clients. It can be nil.
	firstStream *result.Scope
}

// leading is a part of a scope that leads to a cluster.
type leading struct {
	scope *result.Scope
	by    result.Ref // whose route it is; zero: the service's own
}

// findTLSPorts returns the clusters for ports that are declared HTTPS or TLS, in the order in which
// scopes lead to them. It reads the listeners that sidecars share only once.
func (p *Pass) findTLSPorts() []*tlsPort {
	known := map[string]*tlsPort{}
	var out []*tlsPort
	add := func(at *mesh.Proxy, name string) *tlsPort {
		if found, seen := known[name]; seen {
			return found
		}
		known[name] = nil
		c := envoy.ParseClusterName(name)
		for _, svc := range at.View.ServicesByHost(c.Host) {
			if port := svc.Port(c.Port); port != nil && port.Protocol.IsTLS() {
				known[name] = &tlsPort{cluster: name, service: svc}
				out = append(out, known[name])
				break
			}
		}
		return known[name]
	}
	var toTLSPorts xdslist.Filter
	var seen xdslist.Seen[*result.Resource]
	skipsSeen := !edits.NoShortcuts // until a sidecar has an inline route, which is listed for every scope
	for s, at := range p.scopes() {
		isTLSPort := func(to string) bool { return add(at, to) != nil }
		for _, r := range s.Resources.RDS {
			leadsToTLSPort := func(part *result.Part) bool {
				return !part.By.IsZero() && p.called(part, r.Name) && slices.ContainsFunc(part.To, isTLSPort)
			}
			for _, part := range toTLSPorts.Select(r, leadsToTLSPort) {
				for _, to := range part.To {
					if found := add(at, to); found != nil {
						found.requests = append(found.requests, leading{s, part.By})
					}
				}
			}
		}
		listeners := s.Resources.LDS
		if skipsSeen && at.Kind == mesh.SidecarProxy {
			listeners = seen.Add(listeners)
		}
		for _, r := range listeners {
			for i := range r.Parts {
				for _, name := range inlineRouteTargets(&r.Parts[i]) {
					skipsSeen = skipsSeen && at.Kind != mesh.SidecarProxy
					if found := add(at, name); found != nil {
						found.requests = append(found.requests, leading{s, r.Parts[i].By})
					}
				}
				for _, to := range r.Parts[i].To {
					name, chain := strings.CutPrefix(to, "cluster ")
					if chain && (strings.HasPrefix(name, "outbound|") || at.Kind == mesh.WaypointProxy) {
						if found := add(at, name); found != nil {
							found.firstStream = cmp.Or(found.firstStream, s)
						}
					}
				}
			}
		}
	}
	return out
}

// opens tells whether the proxies of a scope open TLS to a cluster because a rule says so;
// automatic mutual TLS is not meant. known: they have the cluster.
func (p *Pass) opens(s *result.Scope, name string) (tls, known bool) {
	at := p.Proxy(p.groups[s.ID][0])
	name = cmp.Or(waypointCluster(s, name), name)
	cluster := named(s.Resources.CDS, name)
	if cluster == nil {
		return false, false
	}
	if tls, isCached := p.originatesTLS[cluster]; isCached && !edits.NoShortcuts { // scopes share most clusters
		return tls, true
	}
	tls, known = p.Causes.OpensTLS(at, name)
	if known {
		p.originatesTLS[cluster] = tls
	}
	return tls, known
}

// ofGateway reports a service of gateways, which take what their servers say.
func (p *Pass) ofGateway(svc *mesh.Service) bool {
	for _, proxy := range p.gateways() {
		if len(svc.Selector) > 0 && proxy.Namespace == svc.Namespace && proxy.Labels.Include(svc.Selector) {
			return true
		}
	}
	return false
}

// groupsOf are the groups of scopes, without those that are there.
func (p *Pass) groupsOf(list []leading) (out []*result.Group) {
	for _, l := range list {
		for _, g := range p.groups[l.scope.ID] {
			if !slices.Contains(out, g) {
				out = append(out, g)
			}
		}
	}
	return out
}

// ruleOf names the DestinationRule of a scope's cluster, "namespace/name"; empty: it has none.
func ruleOf(s *result.Scope, cluster string) string {
	r := named(s.Resources.CDS, cmp.Or(waypointCluster(s, cluster), cluster))
	if r == nil || len(r.Parts) == 0 || r.Parts[0].Rule == nil {
		return ""
	}
	return *r.Parts[0].Rule
}

// ruleNamed finds a DestinationRule, "namespace/name", where a scope's proxies are; nil: none.
func (p *Pass) ruleNamed(s *result.Scope, name string) *destinationRule {
	if p.rules == nil {
		p.rules = map[ruleKey]*destinationRule{}
		for _, view := range p.Mesh.Views {
			for _, rule := range slices.Backward(view.DestinationRules) {
				p.rules[ruleKey{view, rule.Namespace + "/" + rule.Name}] = rule
			}
		}
	}
	return p.rules[ruleKey{p.Proxy(p.groups[s.ID][0]).View, name}]
}

type ruleKey struct {
	view *mesh.View
	name string // namespace/name
}
