package calls

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	httprbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	networkrbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/rbac/v3"
)

// mostChoices bounds the witnesses of one policy: one for each of its values.
const mostChoices = 1000

// rules are the policies that the manager's filters enforce, and those by which they ask others.
func (m *manager) rules() (out []*rbacv3.RBAC) {
	for _, f := range m.filters {
		config, _ := f.config.(*httprbacv3.RBAC)
		for _, rules := range []*rbacv3.RBAC{config.GetRules(), config.GetShadowRules()} {
			if rules != nil {
				out = append(out, rules)
			}
		}
	}
	return out
}

// policies has calls that the policies of a filter tell apart: one for each value that a
// policy names, and for each that it excepts.
func (w *witnesses) policies(base Call, rules *rbacv3.RBAC, m *manager) {
	for _, name := range slices.Sorted(maps.Keys(rules.GetPolicies())) {
		policy := rules.GetPolicies()[name]
		w.asking(base, w.proxy.policyFormula(policy, true), m)
		if excepts(policy) {
			w.asking(base, w.proxy.policyFormula(policy, false), m)
		}
	}
}

// excepts tells whether a policy has values that it is not for.
func excepts(p *rbacv3.Policy) bool {
	return slices.ContainsFunc(p.GetPermissions(), func(each *rbacv3.Permission) bool {
		return slices.ContainsFunc(each.GetAndRules().GetRules(), func(one *rbacv3.Permission) bool { return one.GetNotRule() != nil })
	}) || slices.ContainsFunc(p.GetPrincipals(), func(each *rbacv3.Principal) bool {
		return slices.ContainsFunc(each.GetAndIds().GetIds(), func(one *rbacv3.Principal) bool { return one.GetNotId() != nil })
	})
}

// asking has calls for which a formula holds, as far as they can have what it asks for.
func (w *witnesses) asking(base Call, f formula, m *manager) {
	for nth := 0; nth < min(f.choices, mostChoices) && !w.done; nth++ {
		for _, c := range w.having(base, f.pick(nth), m) {
			for _, c := range w.routed(c, m) {
				w.add(c)
			}
		}
	}
}

// mostHosts bounds the virtual hosts for each value of a policy that names none: it treats them
// alike.
const mostHosts = 8

// routed are a call to a gateway as routes take it: policies need not name a host or a path.
func (w *witnesses) routed(c Call, m *manager) (out []Call) {
	if m == nil || c.Via == Inbound || w.proxy.routesOf(m) == nil {
		return []Call{c}
	}
	routes := w.proxy.routesOf(m)
	for i, host := range routes.hosts {
		domains := requestableDomains(host.GetDomains())
		if c.Authority != Unknown && routes.host(c.Authority) != i || len(domains) == 0 || len(out) == mostHosts {
			continue
		}
		route, path := w.taking(host.GetRoutes(), c)
		if route == nil {
			continue
		}
		match, as := route.GetMatch(), c
		if c.Authority == Unknown {
			as.Authority = under(domains[0])
		}
		as.Path = path
		w.asked(&as, match, 0)
		as.Method = cmp.Or(c.Method, as.Method)
		maps.Copy(as.Header, c.Header)
		out = append(out, as)
	}
	if len(out) == 0 {
		return []Call{c}
	}
	return out
}

// taking is the first route that takes the path of a call, else the first that takes it below its
// own, with that path; nil: none does.
func (w *witnesses) taking(routes []*routev3.Route, c Call) (*routev3.Route, string) {
	reader := &walk{proxy: w.proxy}
	for _, below := range []bool{false, true} {
		for _, r := range routes {
			path := c.Path
			if path == "" {
				path = w.proxy.paths(r.GetMatch())[0]
			} else if below {
				path = strings.TrimSuffix(w.proxy.paths(r.GetMatch())[0], "/") + path
			}
			if reader.pathMatches(r.GetMatch(), &request{method: c.Method, path: path}) != no {
				return r, path
			}
		}
	}
	return nil, ""
}

// having are calls like one for which terms hold, as far as it can have what they ask for.
func (w *witnesses) having(c Call, terms []term, m *manager) []Call {
	fixed := func(a attribute) bool { return anybody.fixed(&c, a) }
	terms = slices.DeleteFunc(terms, func(t term) bool { return t.of == ofUnknown || fixed(t.attribute) })
	s := settling{call: c, value: nothing, fixed: fixed, providers: m.providers()}
	if out := s.settle(terms); len(out) > 0 {
		return out
	}
	return s.settle(slices.DeleteFunc(terms, func(t term) bool { return t.of == ofClaim }))
}

// rules are the policies that the chain's filters enforce.
func (c *chain) rules() (out []*rbacv3.RBAC) {
	c.decode()
	for _, f := range c.filters {
		switch f := f.(type) {
		case *hcmv3.HttpConnectionManager:
			out = append(out, c.http(f).rules()...)
		case *networkrbacv3.RBAC:
			out = append(out, f.GetRules())
			if shadow := f.GetShadowRules(); shadow != nil {
				out = append(out, shadow)
			}
		}
	}
	return out
}
