package declared

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const meshGateway = "mesh"

// route is one match of a VirtualService's route, for one host and gateway. The model has already converted
// Gateway API routes and Istio's Ingresses to VirtualServices.
type route struct {
	routespec.Match // for a TCP or TLS route, it has only the conditions that HTTP routes share
	requests
	view     *mesh.View
	gateway  string
	object   result.Ref
	field    string
	backends []*networking.Destination // those that receive traffic
	hiddenBy *route
}

// requests identifies the requests that a route matches, in either mesh.
type requests struct {
	host       string
	scheme     dataplane.Scheme // HTTP, TLS or TCP
	conditions string
	inMesh     bool
}

// virtualServices calls visit for each VirtualService, with the first control plane that reads it.
func virtualServices(m *mesh.Mesh, visit func(*mesh.View, *mesh.VirtualService)) {
	seen := map[snapshot.Key]bool{}
	for _, view := range m.Views {
		for _, vs := range view.VirtualServices {
			if !seen[vs.Key()] && !vs.Placeholder() {
				seen[vs.Key()] = true
				visit(view, vs)
			}
		}
	}
}

// editedHosts returns the hosts of the added and changed VirtualServices.
func editedHosts(base, head *mesh.Mesh) map[string]bool {
	specs, hosts := map[snapshot.Key]*networking.VirtualService{}, map[string]bool{}
	virtualServices(base, func(_ *mesh.View, vs *mesh.VirtualService) { specs[vs.Key()] = vs.Spec })
	virtualServices(head, func(_ *mesh.View, vs *mesh.VirtualService) {
		if !proto.Equal(specs[vs.Key()], vs.Spec) {
			for _, host := range vs.Spec.GetHosts() {
				hosts[host] = true
			}
		}
	})
	return hosts
}

func listRoutes(m *mesh.Mesh, hosts map[string]bool) (routes []*route) {
	virtualServices(m, func(view *mesh.View, vs *mesh.VirtualService) {
		for _, host := range vs.Spec.GetHosts() {
			if hosts[host] && !snapshot.HasVariable(host) {
				routes = append(routes, routesOf(view, vs, strings.ToLower(host))...)
			}
		}
	})
	return routes
}

func gatewaysOf(vs *mesh.VirtualService) []string {
	if names := vs.Spec.GetGateways(); len(names) > 0 {
		return names
	}
	return []string{meshGateway}
}

func routesOf(view *mesh.View, vs *mesh.VirtualService, host string) (routes []*route) {
	add := func(scheme dataplane.Scheme, i int, conditions *networking.HTTPMatchRequest, backends []*networking.Destination) {
		object, field := vs.Route(string(scheme), i, "")
		for _, gateway := range gatewaysOf(vs) {
			if only := conditions.GetGateways(); len(only) == 0 || slices.Contains(only, gateway) {
				routes = append(routes, &route{
					Match:    routespec.Match{VirtualService: vs, Route: i, Conditions: conditions},
					requests: requests{host, scheme, conditionsKey(conditions), gateway == meshGateway},
					view:     view, gateway: gateway, object: object, field: field, backends: backends,
				})
			}
		}
	}
	for i, rule := range vs.Spec.GetHttp() {
		for _, m := range routespec.Matches(vs, i) {
			add(dataplane.HTTP, i, m.Conditions, activeBackends(rule.GetRoute()))
		}
	}
	for i, rule := range vs.Spec.GetTls() {
		for _, m := range rule.GetMatch() {
			if slices.Contains(m.GetSniHosts(), host) {
				add(dataplane.TLS, i, sharedConditions(m), activeBackends(rule.GetRoute()))
			}
		}
	}
	for i, rule := range vs.Spec.GetTcp() {
		for _, m := range rule.GetMatch() {
			add(dataplane.TCP, i, sharedConditions(m), activeBackends(rule.GetRoute()))
		}
		if len(rule.GetMatch()) == 0 {
			add(dataplane.TCP, i, &networking.HTTPMatchRequest{}, activeBackends(rule.GetRoute()))
		}
	}
	return routes
}

func conditionsKey(m *networking.HTTPMatchRequest) string {
	key := proto.CloneOf(m)
	key.Name, key.StatPrefix, key.Gateways = "", "", nil
	if key.GetUri().GetPrefix() == "/" {
		key.Uri = nil
	}
	encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(key) // the message was decoded from valid input
	return string(encoded)
}

type layer4Match interface {
	GetPort() uint32
	GetGateways() []string
	GetSourceLabels() map[string]string
	GetSourceNamespace() string
}

func sharedConditions(m layer4Match) *networking.HTTPMatchRequest {
	return &networking.HTTPMatchRequest{
		Port: m.GetPort(), Gateways: m.GetGateways(), SourceLabels: m.GetSourceLabels(), SourceNamespace: m.GetSourceNamespace(),
	}
}

type weighted interface {
	GetDestination() *networking.Destination
	GetWeight() int32
}

// activeBackends omits the invalid references of a Gateway API route, which have no host. newlyIgnored reports them.
func activeBackends[T weighted](targets []T) (backends []*networking.Destination) {
	for _, t := range targets {
		if (t.GetWeight() > 0 || len(targets) == 1) && t.GetDestination().GetHost() != "" {
			backends = append(backends, t.GetDestination())
		}
	}
	return backends
}

func (c *checker) routesByRequests() map[requests][]*route {
	routes := map[requests][]*route{}
	for _, r := range c.routes {
		routes[r.requests] = append(routes[r.requests], r)
	}
	return routes
}

// rejects reports whether the route is written to answer every request with an error.
func (r *route) rejects() bool {
	if r.scheme != dataplane.HTTP {
		return false
	}
	rule := r.VirtualService.Spec.Http[r.Route]
	return rule.GetDirectResponse().GetStatus() >= http.StatusBadRequest || rule.GetFault().GetAbort().GetPercentage().GetValue() == 100
}

// hasRelativePath reports a literal path without a leading slash. The value of a variable might supply the slash.
func (r *route) hasRelativePath() bool {
	path := r.Conditions.GetUri().GetPrefix() + r.Conditions.GetUri().GetExact()
	return path != "" && 'a' <= path[0] && path[0] <= 'z' && !snapshot.HasVariable(path)
}

func (r *route) appliesToPort(port int) bool {
	return r.Conditions.GetPort() == 0 || int(r.Conditions.GetPort()) == port
}

// example returns a request that the route is meant for, without a client.
func (c *checker) example(r *route) dataplane.Request {
	m := r.Conditions
	request := requestTo(r.host)
	request.Scheme = r.scheme
	request.Port = cmp.Or(int(m.GetPort()), request.Port)
	if r.scheme != dataplane.HTTP {
		return request
	}
	request.Path = "/" + strings.TrimPrefix(c.sample(m.GetUri()), "/")
	request.Method = c.sample(m.GetMethod())
	request.Header = http.Header{}
	for name, condition := range m.GetHeaders() {
		if isPlainHeader(name) {
			request.Header.Set(name, cmp.Or(c.sample(condition), calls.Anything))
		}
	}
	query := url.Values{}
	for name, condition := range m.GetQueryParams() {
		query.Set(name, c.sample(condition))
	}
	request.Path = strings.TrimSuffix(request.Path+"?"+query.Encode(), "?")
	return request
}

func requestTo(host string) dataplane.Request {
	return dataplane.Request{Scheme: dataplane.HTTP, Host: exampleHost(host), Port: 80, Path: "/"}
}

func exampleHost(pattern string) string {
	if pattern == "*" {
		return calls.Unknown
	}
	return strings.Replace(pattern, "*", calls.Anything, 1)
}

// isPlainHeader excludes JWT claims and pseudo-headers.
func isPlainHeader(name string) bool { return !strings.ContainsAny(name, "@:") }

func (c *checker) sample(condition *networking.StringMatch) string {
	if pattern := condition.GetRegex(); pattern != "" {
		return cmp.Or(c.Analyzer.Examples(pattern)...)
	}
	return condition.GetExact() + condition.GetPrefix()
}

// accepts tests the path, method and headers of a request.
func (r *route) accepts(request *dataplane.Request) bool {
	call := request.Call()
	for name, condition := range r.Conditions.GetHeaders() {
		if isPlainHeader(name) && !routespec.Accepts(condition, call.Header.Get(name)) {
			return false
		}
	}
	return r.AcceptsPath(pathOf(request)) && routespec.Accepts(r.Conditions.GetMethod(), cmp.Or(call.Method, http.MethodGet))
}

func pathOf(r *dataplane.Request) string {
	path, _, _ := strings.Cut(r.Path, "?")
	return cmp.Or(path, "/")
}

// leadsTo reports whether a proxy on the path selected a backend.
func leadsTo(p *dataplane.Path, backend *networking.Destination) bool {
	port := int(backend.GetPort().GetNumber())
	return slices.ContainsFunc(p.Steps, func(step *dataplane.Step) bool {
		selected := step.Backend()
		return selected.Host == backend.GetHost() && selected.Subset == backend.GetSubset() && (port == 0 || port == selected.Port)
	})
}
