package gatewayapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// httpPart is what one route makes for one host of one listener.
type httpPart struct {
	key     string // of what is merged
	kind    string
	of      *snapshot.Meta
	gateway string
	host    string
	routes  []madeRoute
}

// madeRoute is an http route with what it was made of.
type madeRoute struct {
	*networking.HTTPRoute
	Origin
}

// httpRule is a rule of an HTTPRoute or a GRPCRoute.
type httpRule struct {
	name     *gw.SectionName
	matches  []*networking.HTTPMatchRequest // none: all requests
	filters  []gw.HTTPRouteFilter
	backends []gw.HTTPBackendRef
	retry    *gw.HTTPRouteRetry
	timeouts *gw.HTTPRouteTimeouts
}

// httpRoutes makes VirtualServices of HTTPRoutes and GRPCRoutes: one for each
// host of each listener, and of all that are for it (GWA-41).
func (t *translation) httpRoutes() {
	taken := map[snapshot.Key]int{} // parts of HTTPRoutes
	for _, o := range of[*gw.HTTPRouteSpec](t) {
		parts := t.httpParts(httpRoute, o.Meta, o.spec.ParentRefs, o.spec.Hostnames, rulesOfHTTP(o.spec))
		taken[snapshot.Key{Namespace: o.Namespace, Name: o.Name}] = len(parts)
		t.notePoolGateways(o.Namespace, o.spec)
		t.collect(parts)
	}
	for _, o := range of[*gw.GRPCRouteSpec](t) {
		parts := t.httpParts(grpcRoute, o.Meta, o.spec.ParentRefs, o.spec.Hostnames, rulesOfGRPC(o.spec))
		t.collect(parts[t.hidden(o.Meta, len(parts), taken[snapshot.Key{Namespace: o.Namespace, Name: o.Name}]):])
	}
	for _, key := range slices.Sorted(maps.Keys(t.merged)) {
		for _, group := range t.byKind(t.merged[key]) {
			t.merge(key, group)
		}
	}
}

// hidden is how many parts of a GRPCRoute istiod leaves out because of the HTTPRoute of
// the same name: it tells their parts apart by that and their number alone. One may come
// back when something else of its host changes (Istio pkg/kube/krt/join.go).
func (t *translation) hidden(m *snapshot.Meta, parts, taken int) int {
	n := min(parts, taken)
	if n == 0 || !t.Behaviours.MergedKinds {
		return 0
	}
	t.out.Gaps = append(t.out.Gaps, result.Gap{Kind: result.Unmodelled, Object: m.Ref(), All: true,
		Text: fmt.Sprintf("this GRPCRoute has the same name as an HTTPRoute, "+
			"so istiod ignores the GRPCRoute for %d of its %d listener hostnames. Rename one of the routes", n, parts)})
	return n
}

func (t *translation) collect(parts []*httpPart) {
	for _, p := range parts {
		t.merged[p.key] = append(t.merged[p.key], p)
	}
}

// httpParts are what a route makes for each of its hosts and listeners, in istiod's
// order. To other namespaces a route leads only with a grant, but in the mesh.
func (t *translation) httpParts(kind string, m *snapshot.Meta, refs []gw.ParentReference, hostnames []gw.Hostname, rules []httpRule) []*httpPart {
	var parts []*httpPart
	converted := map[bool][]madeRoute{} // by whether it is for the mesh
	for _, b := range t.bind(kind, m, refs, hostnames) {
		routes, done := converted[b.mesh()]
		if !done {
			var err error
			if routes, err = t.convert(kind, m, rules, b.mesh()); err != nil {
				t.dropped(m, err)
			}
			converted[b.mesh()] = routes
		}
		if len(routes) == 0 {
			continue
		}
		key, hosts := b.gateway, hostsOr(hostnames)
		if b.mesh() {
			key, hosts = m.Namespace, b.hosts
			if b.ref.Port != nil {
				key += "/" + strconv.Itoa(int(*b.ref.Port))
				routes = onPort(routes, uint32(*b.ref.Port))
			}
		}
		kept := false
		for _, host := range hosts {
			if b.keeps(host) {
				kept = true
				parts = append(parts, &httpPart{key + "/" + host, kind, m, b.gateway, host, ranked(routes)})
			}
		}
		if !kept {
			t.idle(m, "spec.hostnames", "GWA-34", true, "listener "+b.section+" of "+string(b.ref.Name)+
				" does not serve this route, because other listeners are a more specific match for the route's hostnames")
		}
	}
	return parts
}

// byKind groups the routes for a host into those of each VirtualService, oldest first (GWA-41). Some versions make one
// for each kind, in the namespace of its oldest route. Both have the same name, so in one namespace the GRPCRoutes' is lost.
func (t *translation) byKind(parts []*httpPart) [][]*httpPart {
	slices.SortStableFunc(parts, func(a, b *httpPart) int { return byAge(a.of, b.of) })
	http := slices.DeleteFunc(slices.Clone(parts), func(p *httpPart) bool { return p.kind != httpRoute })
	grpc := slices.DeleteFunc(slices.Clone(parts), func(p *httpPart) bool { return p.kind != grpcRoute })
	switch {
	case t.Behaviours.MergedKinds, t.Behaviours.JointConversion, len(http) == 0, len(grpc) == 0:
		return [][]*httpPart{parts}
	case http[0].of.Namespace != grpc[0].of.Namespace:
		return [][]*httpPart{http, grpc}
	}
	for _, p := range grpc {
		t.idle(p.of, "", "GWA-41", true, fmt.Sprintf("HTTPRoute %s/%s has the same hostname on this listener. "+
			"Istio 1.26.2 to 1.29 serves only one kind of route for a hostname", http[0].of.Namespace, http[0].of.Name))
	}
	return [][]*httpPart{http}
}

// merge makes the VirtualService of all routes for a host (GWA-41, GWA-42).
func (t *translation) merge(key string, parts []*httpPart) {
	first := parts[0]
	var routes []madeRoute
	var parents []string
	for _, p := range parts {
		routes = append(routes, p.routes...)
		parents = append(parents, p.kind+"/"+p.of.Name+"."+p.of.Namespace)
	}
	t.assignPickers(parts, routes)
	vs := VirtualService{Config: snapshot.Config[*networking.VirtualService]{
		Meta: madeRoutes(first.of, first.gateway, strings.ReplaceAll(key, "/", "~"), strings.Join(parents, ",")),
		Spec: &networking.VirtualService{Hosts: []string{first.host}, Gateways: []string{first.gateway}},
	}}
	for _, r := range ranked(routes) {
		vs.Spec.Http = append(vs.Spec.Http, r.HTTPRoute)
		vs.Origins = append(vs.Origins, r.Origin)
	}
	t.out.VirtualServices = append(t.out.VirtualServices, vs)
}

// onPort copies routes for one port of a parent alone.
func onPort(routes []madeRoute, port uint32) []madeRoute {
	out := slices.Clone(routes)
	for i := range out {
		out[i].HTTPRoute = proto.CloneOf(out[i].HTTPRoute)
		if len(out[i].Match) == 0 {
			out[i].Match = []*networking.HTTPMatchRequest{{}}
		}
		for _, match := range out[i].Match {
			match.Port = port
		}
	}
	return out
}

// ranked puts the most specific match first.
func ranked(routes []madeRoute) []madeRoute {
	out := slices.Clone(routes)
	slices.SortStableFunc(out, func(a, b madeRoute) int {
		if len(a.Match) == 0 || len(b.Match) == 0 {
			return cmp.Compare(len(b.Match), len(a.Match))
		}
		x, y := a.Match[0], b.Match[0]
		return cmp.Or(
			cmp.Compare(pathRank(y), pathRank(x)),
			cmp.Compare(pathLength(y), pathLength(x)),
			cmp.Compare(min(1, len(y.GetMethod().GetExact())), min(1, len(x.GetMethod().GetExact()))),
			cmp.Compare(len(y.GetHeaders()), len(x.GetHeaders())),
			cmp.Compare(len(y.GetQueryParams()), len(x.GetQueryParams())),
		)
	})
	return out
}

func pathRank(m *networking.HTTPMatchRequest) int {
	switch m.GetUri().GetMatchType().(type) {
	case *networking.StringMatch_Exact:
		return 3
	case *networking.StringMatch_Prefix:
		return 2
	case *networking.StringMatch_Regex:
		return 1
	}
	return 0
}

func pathLength(m *networking.HTTPMatchRequest) int {
	return len(m.GetUri().GetExact()) + len(m.GetUri().GetPrefix()) + len(m.GetUri().GetRegex())
}

// convert makes an http route of each match of each rule (GWA-35 to GWA-39).
func (t *translation) convert(kind string, m *snapshot.Meta, rules []httpRule, mesh bool) ([]madeRoute, error) {
	to := &backends{translation: t, kind: kind, namespace: m.Namespace, mesh: mesh}
	var out []madeRoute
	for n := range rules {
		r := &rules[n]
		field := fieldOf("spec.rules", n)
		route, err := to.httpRoute(r)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", field, err)
		}
		if r.retry != nil && !t.keepsRetries(kind) {
			t.idle(m, field+".retry", "GWA-14",
				false, "the cluster's "+kind+" CRD is from the standard channel of the Gateway API, so the API server drops this experimental field")
		}
		unreachedBackends(to, m, field, r.backends, httpBackend)
		for i := range r.filters {
			if mirror := r.filters[i].RequestMirror; mirror != nil {
				to.unreached(m, fieldOf(field+".filters", i)+".requestMirror.backendRef", &mirror.BackendRef, "requests are not mirrored", "")
			}
		}
		destinations := weighted(field, r.backends, httpBackend)
		pools := to.pools(r.backends)
		route.Name = m.Namespace + "." + m.Name + "." + strconv.Itoa(n)
		if r.name != nil {
			route.Name = string(*r.name)
		}
		if len(r.matches) == 0 {
			out = append(out, madeRoute{route, Origin{m, field, destinations, pools}})
		}
		for i, match := range r.matches {
			if bad := badRegex(match); bad != "" {
				t.tellIdle(result.Idle{Object: m.Ref(), Field: fieldOf(field+".matches", i), Rule: "GWA-35",
					Accepted: true, Fails: "stale or missing routes",
					Text: "Envoy rejects " + strconv.Quote(bad) + " as an invalid regular expression, " +
						"and therefore rejects every route configuration that contains it"})
			}
			one := proto.CloneOf(route)
			one.Match = []*networking.HTTPMatchRequest{match}
			out = append(out, madeRoute{one, Origin{m, fieldOf(field+".matches", i), destinations, pools}})
		}
	}
	return out, nil
}
