package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// deadEnd is a destination of an object's routes at which calls fail, for some proxies.
type deadEnd struct {
	envoy.ClusterName
	cluster string
	route   result.Ref     // the object with the route
	causes  []result.Cause // why the cluster is not there, or has no endpoints; the deciding one first
	groups  []*result.Group
	call    calls.Call // that fails, from the first proxy of the first group
	outcome calls.Outcome
}

// suspect is a dead end that no call has confirmed yet.
type suspect struct {
	cluster string
	route   result.Ref
	hosts   map[[2]string][]string // domains of the virtual hosts that lead there, by route configuration and name; nil: a filter chain does
	port    int                    // that callers call; 0: not known
	scope   *result.Scope
}

// deadEnds are the routes that objects make and that lead to a cluster which their
// proxies lack or which has no endpoints. Routes that no call takes are left out.
func (p *Pass) deadEnds() []*deadEnd {
	if p.swept {
		return p.dead
	}
	p.swept = true
	known := map[endKey]*deadEnd{}
	judged := map[suspectKey][]*deadEnd{} // nil: no call confirmed it
	for i := range p.Audit.Scopes {
		suspects := p.suspects(&p.Audit.Scopes[i])
		p.askAbout(slices.DeleteFunc(slices.Clone(suspects), func(s suspect) bool { return len(judged[suspectKey{s.cluster, s.route}]) == mostJudged }))
		for _, s := range suspects {
			groups := p.groups[s.scope.ID]
			same := suspectKey{s.cluster, s.route}
			if list := judged[same]; len(list) == mostJudged {
				if i := slices.IndexFunc(list, func(d *deadEnd) bool { return d != nil }); i >= 0 {
					list[i].groups = append(list[i].groups, groups...)
				}
				continue
			}
			d := p.judgeSuspect(&s, known)
			if d != nil {
				d.groups = append(d.groups, groups...)
			}
			judged[same] = append(judged[same], d)
		}
	}
	return p.dead
}

// askAbout finds out at once why the clusters of many suspects are not there.
func (p *Pass) askAbout(suspects []suspect) {
	if len(suspects) < 2 {
		return
	}
	var subjects []string
	for _, s := range suspects {
		subjects = append(subjects, envoy.ParseClusterName(s.cluster).Host, s.cluster)
	}
	p.Causes.Ask(p.Proxy(p.groups[suspects[0].scope.ID][0]), subjects)
}

// mostJudged is for how many scopes the cause of one dead end is looked for: that of the
// first is taken for all others.
const mostJudged = 5

// endKey is equal for dead ends that are one finding.
type endKey struct {
	suspectKey
	object      result.Ref
	field, word string
}

// judgeSuspect finds the cause and a call that fails; nil: there is none.
func (p *Pass) judgeSuspect(s *suspect, known map[endKey]*deadEnd) *deadEnd {
	at := p.Proxy(p.groups[s.scope.ID][0])
	var causes []result.Cause
	if named(s.scope.Resources.CDS, s.cluster) == nil {
		causes = p.Causes.NoCluster(at, s.cluster, s.port)
	} else {
		causes = p.Causes.NoEndpoints(at, s.cluster)
	}
	if len(causes) == 0 || p.restsOnPlaceholder(causes[0], at) {
		return nil
	}
	k := endKey{suspectKey{s.cluster, s.route}, causes[0].Object, causes[0].Field, causes[0].Word}
	if d := known[k]; d != nil {
		return d
	}
	d := &deadEnd{ClusterName: envoy.ParseClusterName(s.cluster), cluster: s.cluster, route: s.route, causes: causes}
	if !p.confirm(at, d, s) {
		return nil
	}
	known[k] = d
	p.dead = append(p.dead, d)
	return d
}

// suspects compares what the routes of a scope lead to with its clusters.
func (p *Pass) suspects(s *result.Scope) (out []suspect) {
	g := p.groups[s.ID][0]
	if g.Kind == result.Waypoint {
		return p.waypointSuspects(s, p.Proxy(g))
	}
	common := p.usableClustersFor(s, g.Kind)
	seen := map[suspectKey]int{} // places in out
	add := func(routes string, part *result.Part, name string, owner result.Ref) {
		k := suspectKey{name, owner}
		i, known := seen[k]
		if !known {
			i = len(out)
			seen[k] = i
			port, _ := strconv.Atoi(routes) // of a listener or a gateway's routes: 0
			out = append(out, suspect{name, owner, nil, port, s})
		}
		if part.Domains != nil {
			if out[i].hosts == nil {
				out[i].hosts = map[[2]string][]string{}
			}
			out[i].hosts[[2]string{routes, part.Name}] = part.Domains
		}
	}
	for _, r := range p.routingResources(s) {
		isSuspect := func(part *result.Part) bool {
			isChecked := !part.By.IsZero() && !p.focus.skipsRoutes(g.Kind, part) && p.called(part, r.Name)
			return isChecked && slices.ContainsFunc(part.To, common.lacks)
		}
		for _, part := range common.suspects.Select(r, isSuspect) {
			for _, to := range part.To {
				name := strings.TrimPrefix(to, "cluster ")
				if !common.lacks(to) || leadsSomewhere(s, name) {
					continue
				}
				for _, owner := range p.routeOwners(part, name) {
					add(r.Name, part, name, owner)
				}
			}
		}
	}
	return out
}

// called reports that somebody in the mesh may call a virtual host on the port of its
// route configuration: those of port 80 have virtual hosts of services without that
// port, too.
func (p *Pass) called(part *result.Part, routes string) bool {
	known, has := p.onPort(part, routes)
	nowhere := func(domain string) bool {
		return slices.ContainsFunc(p.Mesh.Views, func(view *mesh.View) bool { return view.OfCluster(domain) })
	}
	return has || !known && !p.forGateways(part.By) && !slices.ContainsFunc(part.Domains, nowhere) // see MA2003
}

// onPort tells whether services have the hosts of a virtual host, and one of them the port
// of its route configuration. Those of gateways have no port in their name, and all.
func (p *Pass) onPort(part *result.Part, routes string) (known, has bool) {
	if host, port, _ := strings.Cut(part.Name, ":"); port == routes && host == part.Service && host != "" {
		return true, true // the virtual host was built for this port of the service
	}
	key := portKey{service: part.Service, routes: routes, domains: len(part.Domains)}
	if len(part.Domains) > 0 {
		key.first = &part.Domains[0]
	}
	answer, found := p.ports[key]
	if !found {
		answer[0], answer[1] = routespec.ServesPort(p.Mesh.Views, part, routes)
		p.ports[key] = answer
	}
	return answer[0], answer[1]
}

// portKey identifies a virtual host in a route configuration. Scopes share the lists of domains.
type portKey struct {
	service, routes string
	first           *string
	domains         int
}

// forGateways reports a VirtualService that is bound to a gateway: who calls a host that
// no service has is outside, though sidecars have routes for it on port 80.
func (p *Pass) forGateways(ref result.Ref) bool {
	if p.bound == nil {
		p.bound = routespec.BoundToGateways(p.Mesh.Views)
	}
	return p.bound[ref]
}

type suspectKey struct {
	cluster string
	route   result.Ref
}

// leadsSomewhere reports a cluster that is there; one of a subset must have endpoints.
// That a whole service has none is the business of who runs it.
func leadsSomewhere(s *result.Scope, cluster string) bool {
	if named(s.Resources.CDS, cluster) == nil {
		return false
	}
	assigned := named(s.Resources.EDS, cluster)
	return assigned == nil || assigned.Endpoints > 0 || envoy.ParseClusterName(cluster).Subset == ""
}

func named(list []*result.Resource, name string) *result.Resource { return xdslist.Find(list, name) }

// confirm looks for a call that ends at the dead end.
func (p *Pass) confirm(at *mesh.Proxy, d *deadEnd, s *suspect) bool {
	if at.Kind == mesh.WaypointProxy {
		d.outcome = waypointFailure(s)
		return true
	}
	e := p.Ways.Client(at)
	confirms := func(call calls.Call) bool {
		for _, b := range e.Follow(call) {
			if b.Outcome.Fate == calls.Refused && b.Outcome.Cluster == d.cluster && (s.hosts == nil || s.hosts[virtualHostOf(&b)] != nil) {
				d.call, d.outcome = call, b.Outcome
				return true
			}
		}
		return false
	}
	if call, known := p.witnesses[witnessKey{suspectKey{s.cluster, s.route}, at.Kind}]; known && confirms(call) {
		return true
	}
	for call := range reach.TowardFirstHop(p.Ways.Network(), at, d.cluster) {
		if confirms(call) {
			return true
		}
	}
	return false
}

type witnessKey struct {
	suspectKey
	kind mesh.ProxyKind
}

// witnessesOfDeadEnds returns a failing request for each dead end. An edited mesh mostly has the same dead ends, so it tries those first.
func (p *Pass) witnessesOfDeadEnds() map[witnessKey]calls.Call {
	witnesses := map[witnessKey]calls.Call{}
	for _, d := range slices.Backward(p.dead) {
		witnesses[witnessKey{suspectKey{d.cluster, d.route}, p.Proxy(d.groups[0]).Kind}] = d.call
	}
	return witnesses
}

// symptom is what callers see, in the words of Envoy's access log.
func symptom(o calls.Outcome) string {
	if o.Status == 0 {
		return strings.TrimSpace("connection closed " + o.Flag)
	}
	return strings.TrimSpace(strconv.Itoa(o.Status) + " " + o.Flag)
}

// String is where it leads, as users write it.
func (d *deadEnd) String() string { return d.Host + ":" + strconv.Itoa(d.Port) }
