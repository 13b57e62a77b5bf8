package calls

import (
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
)

// Anything stands in witnesses for what no matcher names.
const Anything = "x"

// Unknown is the host of witnesses for what no route and no filter chain names.
const Unknown = "unknown.invalid"

// Nowhere is an address that no service has (RFC 5737).
var Nowhere = netip.MustParseAddr("192.0.2.1")

// Caller is where witnesses come from, unless a policy asks for another address.
var Caller = Nowhere.Next()

// About narrows witnesses to the calls that a change may touch. A nil function
// stands for none.
type About struct {
	Listener    func(name string) bool         // all calls that come to it, one for each virtual host and each place where routes lead
	VirtualHost func(routes, name string) bool // all that its routes tell apart
	Cluster     func(name string) bool         // what leads to it
}

func every(string) bool { return true }

// Witnesses are calls that the proxy's matchers tell apart: infinitely many calls
// fall into classes, and each class that a matcher makes by itself has one here. To
// compare two proxies, follow the witnesses of both through both.
func (p *Proxy) Witnesses() iter.Seq[Call] {
	return p.WitnessesOf(About{Listener: every, VirtualHost: func(string, string) bool { return true }})
}

// WitnessesOf are those of the witnesses that a change may touch.
func (p *Proxy) WitnessesOf(about About) iter.Seq[Call] {
	return func(yield func(Call) bool) {
		w := &witnesses{proxy: p, about: about, seen: map[*table]bool{}, yield: yield}
		for _, l := range p.listeners {
			w.listener(l)
		}
	}
}

type witnesses struct {
	proxy *Proxy
	about About
	seen  map[*table]bool // whose routes have their witnesses
	names []string        // server names of the filter chain
	yield func(Call) bool
	done  bool

	routes []*routev3.Route // of the virtual host

	managed *manager // of the filter chain; nil: of a connection
	guarded bool     // the chain has policies
}

// add has a call, and if the proxy's own policies refuse it the same as they admit it.
func (w *witnesses) add(c Call) {
	c = w.named(c)
	if w.done = w.done || !w.yield(c); w.done || !w.guarded {
		return
	}
	from := Client
	if c.Via == Inbound {
		from = Through
	}
	as, _ := w.proxy.Admit(c, from)
	for _, one := range as.Calls {
		w.done = w.done || !w.yield(w.named(one))
	}
}

// named gives a client of a gateway one name for the host of its request and for the server, as
// far as the filter chain takes both.
func (w *witnesses) named(c Call) Call {
	host, _, _ := strings.Cut(c.Authority, ":")
	switch {
	case c.Via != Direct || c.Protocol == TCP || len(c.TLS) == 0 || host == Unknown:
	case serverName(w.names, strings.ToLower(host)) >= 0:
		c.TLS = slices.Clone(c.TLS)
		c.TLS[0].ServerName = host
	case host == Anything:
		c.Authority = c.TLS[0].ServerName
	}
	return c
}

func asks(about func(string) bool, name string) bool { return about != nil && about(name) }

// listener has a call for each of its filter chains, and those that fit none.
func (w *witnesses) listener(l *listener) {
	base := Call{Via: Outbound, Source: netip.AddrPortFrom(Caller, 1024), Authority: Unknown}
	at, ok := tcpAddress(l.message.GetAddress())
	if !ok {
		return
	}
	if at.Addr().IsUnspecified() {
		at = netip.AddrPortFrom(Nowhere, at.Port())
	}
	switch {
	case l == w.proxy.inbound:
		base.Via = Inbound
	case l != w.proxy.outbound && l.binds():
		base.Via = Direct
	}
	base.Destination = at
	whole := asks(w.about.Listener, l.message.GetName())
	for _, kind := range []Protocol{TCP, HTTP1, HTTP2} {
		if !whole {
			break
		}
		c := base
		c.Protocol = kind
		w.add(c)
		c.TLS = []TLS{{ServerName: Unknown}}
		w.add(c)
	}
	for _, c := range l.chains {
		w.chain(base, c, whole)
	}
	if l.other != nil {
		w.chain(base, l.other, whole)
	}
}

// chain has a call for each server name of a filter chain, for each policy of its
// filters, and what its routes tell apart.
func (w *witnesses) chain(base Call, c *chain, whole bool) {
	c.decode()
	m := c.message.GetFilterChainMatch()
	w.names = m.GetServerNames()
	to := base.Destination
	if port := m.GetDestinationPort(); port != nil {
		to = netip.AddrPortFrom(to.Addr(), uint16(port.GetValue()))
	}
	for _, r := range m.GetPrefixRanges() {
		if a, err := netip.ParseAddr(r.GetAddressPrefix()); err == nil {
			to = netip.AddrPortFrom(a.Unmap(), to.Port())
			break
		}
	}
	base.Destination = to
	var manages *manager
	leads := false
	for _, f := range c.filters {
		switch f := f.(type) {
		case *hcmv3.HttpConnectionManager:
			manages = c.http(f)
			base.Protocol = HTTP1
			whole = whole || slices.ContainsFunc(manages.filters, func(f httpFilter) bool { // it decides on all calls
				config, _ := f.config.(*authzv3.ExtAuthz)
				return config != nil && asks(w.about.Cluster, authorizer(config))
			})
		case *tcpv3.TcpProxy:
			leads = w.leadsTCP(f)
		}
	}
	rules := c.rules()
	var methods []string
	if whole {
		methods = w.proxy.methodsOf(rules)
	}
	w.managed, w.guarded = manages, len(rules)+len(manages.providers()) > 0
	defer func() { w.managed, w.guarded = nil, false }()
	names := w.names
	if len(names) == 0 {
		names = []string{""}
	}
	for _, name := range names {
		call := base
		if m.GetTransportProtocol() == "tls" || name != "" || c.tls != nil {
			call.TLS = []TLS{secure(m, under(name), c)}
		}
		if whole || leads {
			w.add(call)
		}
		if manages != nil {
			w.manager(call, manages, whole)
		}
		if whole {
			for _, c := range w.tokens(call, manages) {
				w.add(c)
			}
			for _, rules := range rules {
				w.policies(call, rules, manages)
			}
			for _, method := range methods { // with a path that policies do not name
				call := call
				call.Method, call.Path = method, "/"+Anything
				for _, c := range w.routed(call, manages) {
					w.add(c)
				}
			}
		}
	}
}

func (w *witnesses) leadsTCP(f *tcpv3.TcpProxy) bool {
	for _, c := range f.GetWeightedClusters().GetClusters() {
		if asks(w.about.Cluster, c.GetName()) {
			return true
		}
	}
	return asks(w.about.Cluster, f.GetCluster())
}

// secure is the layer of TLS that a chain waits for.
func secure(m *listenerv3.FilterChainMatch, name string, c *chain) TLS {
	out := TLS{ServerName: name, Certificate: c.tls.GetRequireClientCertificate().GetValue()}
	if list := m.GetApplicationProtocols(); len(list) > 0 {
		out.ALPN = list[:1]
	}
	return out
}

// under is a name that a domain stands for.
func under(domain string) string {
	if name, ok := strings.CutPrefix(domain, "*"); ok {
		return Anything + name
	}
	if name, ok := strings.CutSuffix(domain, "*"); ok {
		return name + Anything
	}
	return domain
}

// requestableDomains omits the domains that no valid Host header matches, such as a ServiceEntry's CIDR address.
func requestableDomains(domains []string) []string {
	invalid := func(domain string) bool { return !validAuthority(domain) }
	if !slices.ContainsFunc(domains, invalid) {
		return domains
	}
	return slices.DeleteFunc(slices.Clone(domains), invalid)
}

// manager has what the virtual hosts of a route configuration tell apart.
func (w *witnesses) manager(call Call, m *manager, whole bool) {
	routes := w.proxy.routesOf(m)
	if routes == nil {
		return
	}
	again, led := w.seen[routes], map[string]bool{}
	w.seen[routes] = true
	for _, host := range routes.hosts {
		changed := w.about.VirtualHost != nil && w.about.VirtualHost(routes.message.GetName(), host.GetName())
		w.routes = host.GetRoutes()
		for i, domain := range requestableDomains(host.GetDomains()) {
			call := call
			call.Authority = under(domain)
			if changed || whole && i == 0 {
				w.add(call)
			}
			for n, route := range host.GetRoutes() {
				if w.done || i > 0 && n > 0 || again { // the other names have the same routes
					break
				}
				to := clustersOf(route.GetRoute())
				first := whole && !led[strings.Join(to, " ")] // another server may want what the listener adds
				led[strings.Join(to, " ")] = true
				if changed || whole && n == 0 || first || slices.ContainsFunc(to, func(name string) bool { return asks(w.about.Cluster, name) }) {
					w.route(call, route.GetMatch())
				}
				if first {
					call.Path = w.proxy.paths(route.GetMatch())[0]
					for _, c := range w.tokens(call, m) {
						w.add(c)
					}
				}
			}
		}
	}
}

// clustersOf are those that a route leads to.
func clustersOf(to *routev3.RouteAction) []string {
	out := []string{to.GetCluster()}
	for _, c := range to.GetWeightedClusters().GetClusters() {
		out = append(out, c.GetName())
	}
	return out
}

// route has calls that a route's path tells apart, with what else it asks for, and calls
// that differ in that.
func (w *witnesses) route(call Call, m *routev3.RouteMatch) {
	paths := w.proxy.paths(m)
	for nth, more := 0, true; nth < len(paths) || more && nth < mostChoices; nth++ {
		c := call
		c.Path = paths[nth%len(paths)]
		more = w.asked(&c, m, nth)
		w.add(c)
	}
	for _, h := range m.GetHeaders() { // what the route does not take
		c := call
		c.Path = paths[0]
		w.asked(&c, m, 0)
		if h.GetInvertMatch() {
			w.set(&c, h, 0)
			w.add(c)
		}
		if h.GetName() != ":method" {
			continue
		}
		for _, c.Method = range w.proxy.methodsOfRoutes(w.routes) {
			if w.proxy.method(h, c.Method) == no {
				w.add(c)
			}
		}
	}
}

// asked gives a call what a route asks for beside the path, with the nth of the values;
// more: there are others.
func (w *witnesses) asked(c *Call, m *routev3.RouteMatch, nth int) (more bool) {
	c.Header = http.Header{}
	if m.GetGrpc() != nil {
		c.Protocol, c.Method = HTTP2, "POST"
		c.Header.Set("Content-Type", "application/grpc")
	}
	for _, h := range m.GetHeaders() {
		more = w.satisfy(c, h, nth) || more
	}
	var claims []term
	for _, d := range m.GetDynamicMetadata() {
		f := w.proxy.metadataFormula(d, true)
		claims, more = append(claims, f.pick(nth)...), more || nth+1 < f.choices
	}
	if as := w.having(*c, claims, w.managed); len(claims) > 0 && len(as) > 0 {
		*c = as[0]
	}
	for i, q := range m.GetQueryParameters() {
		values := w.proxy.samples(q.GetStringMatch())
		more = more || nth+1 < len(values)
		c.Path += []string{"?", "&"}[min(i, 1)] + q.GetName() + "=" + values[nth%len(values)]
	}
	return more
}

// satisfy gives a call the header that a matcher asks for, with the nth of its values;
// more: there are others.
func (w *witnesses) satisfy(c *Call, h *routev3.HeaderMatcher, nth int) (more bool) {
	if h.GetInvertMatch() {
		return false // it is not there
	}
	return w.set(c, h, nth)
}

// set gives a call the header that a matcher names, with the nth of its values; more: there
// are others.
func (w *witnesses) set(c *Call, h *routev3.HeaderMatcher, nth int) (more bool) {
	values := []string{Anything}
	if m := h.GetStringMatch(); m != nil {
		values = w.proxy.samples(m)
	}
	value := values[nth%len(values)]
	switch h.GetName() {
	case ":method":
		c.Method = value
	case ":authority":
		c.Authority = value
	case ":path", ":scheme":
	default:
		c.Header.Set(h.GetName(), value)
	}
	return nth+1 < len(values)
}

// paths are those that a match tells apart.
func (p *Proxy) paths(match *routev3.RouteMatch) []string {
	out := p.pathsAsWritten(match)
	if sensitive := match.GetCaseSensitive(); sensitive != nil && !sensitive.GetValue() {
		out = append(out, strings.ToUpper(out[0]))
	}
	return out
}

func (p *Proxy) pathsAsWritten(m *routev3.RouteMatch) []string {
	switch m := m.GetPathSpecifier().(type) {
	case *routev3.RouteMatch_Path:
		return []string{m.Path, m.Path + Anything}
	case *routev3.RouteMatch_Prefix:
		return []string{m.Prefix, strings.TrimSuffix(m.Prefix, "/") + "/" + Anything, m.Prefix + Anything}
	case *routev3.RouteMatch_PathSeparatedPrefix:
		return []string{m.PathSeparatedPrefix, m.PathSeparatedPrefix + "/" + Anything, m.PathSeparatedPrefix + Anything}
	case *routev3.RouteMatch_SafeRegex:
		if list := p.examples(m.SafeRegex.GetRegex()); len(list) > 0 {
			return list
		}
	}
	return []string{"/" + Anything}
}
