package calls

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// refusal is where policies refuse a call, with the call as it was there.
type refusal struct {
	walk    walk
	request *request     // nil: of a connection
	rules   *rbacv3.RBAC // nil: it has no valid token
	policy  string       // of the rules, that decided; "none": none matches
}

// refuse notes on the last branch why policies ended it.
func (w *walk) refuse(r *request, rules *rbacv3.RBAC, policy string) {
	here := *w
	here.branches = nil
	w.branches[len(w.branches)-1].refusal = &refusal{here, r, rules, policy}
}

// value is what the call has there of an attribute.
func (r *refusal) value(a attribute) any {
	switch a.of {
	case ofHeader:
		if value, ok := r.request.orEmpty().header(a.name); ok {
			return value
		}
	case ofPath:
		if r.request != nil {
			return withoutQuery(r.request.path)
		}
	case ofClaim:
		left, _ := r.request.orEmpty().data[jwtFilter].(map[string]any)
		payload, _ := left["payload"].(map[string]any) // Istio's name for it
		if a.name == "" && payload != nil {
			return payload
		}
		return claimOf(payload, a.name)
	case ofPeer:
		if tunnel := r.walk.call.Tunnel; tunnel != nil {
			return tunnel.Identity
		}
		if r.walk.peer != nil {
			return r.walk.peer.Identity
		}
	case ofSource:
		return r.walk.call.Source.Addr()
	case ofClient:
		return r.walk.remote(r.request)
	case ofServerName:
		return r.walk.sni
	case ofDestination:
		return r.walk.call.Destination.Addr()
	case ofPort:
		return uint32(r.walk.call.Destination.Port())
	}
	return nil
}

// ruling is what refuses calls: rules, and of such that deny the policy.
type ruling struct {
	rules  *rbacv3.RBAC
	policy string
}

// formula is when the rules would not have refused the call.
func (r *refusal) formula(p *Proxy) formula {
	by, policies := ruling{r.rules, r.policy}, r.rules.GetPolicies()
	denies := r.rules.GetAction() == rbacv3.RBAC_DENY
	if !denies {
		by.policy = ""
	}
	out, known := p.formulas[by]
	switch {
	case known:
		return out
	case denies:
		out = p.policyFormula(policies[r.policy], false)
	default:
		out = join(slices.Sorted(maps.Keys(policies)), true, func(name string) formula { return p.policyFormula(policies[name], true) })
	}
	p.formulas[by] = out
	return out
}

// providers are whose tokens the manager's filters take, in the order of their names; of a
// connection without HTTP, where m is nil, there are none.
func (m *manager) providers() (out []*jwtv3.JwtProvider) {
	if m == nil {
		return nil
	}
	for _, f := range m.filters {
		config, _ := f.config.(*jwtv3.JwtAuthentication)
		for _, name := range slices.Sorted(maps.Keys(config.GetProviders())) {
			out = append(out, config.GetProviders()[name])
		}
	}
	return out
}

// Admission is what the policies of a proxy admit of a call that they refuse.
type Admission struct {
	// Calls are like it, but for what the policies ask for; the first ones differ least. If
	// one has the same method and path it is the only one. None: nobody may call so.
	Calls []Call
	// Missing is what else they ask for that cannot be made; empty: nothing.
	Missing string
}

const (
	mostTries    = 64 // calls that are followed for one that is refused
	mostAdmitted = 16
	rounds       = 4 // by which choices of different parts of a policy are combined
)

// Admit finds how the policies of the proxy admit a call; refused: they refuse it as it is.
// by tells what else than the request its caller may choose.
func (p *Proxy) Admit(c Call, by Origin) (out Admission, refused bool) {
	key := fmt.Sprint(by, c.Via, c.Protocol, c.text())
	known, again := p.admissions[key]
	if !again {
		known.Admission, known.refused = p.admit(c, by)
		p.admissions[key] = known
	}
	return known.Admission, known.refused
}

// admission is an answer of Admit.
type admission struct {
	Admission
	refused bool
}

func (p *Proxy) admit(c Call, by Origin) (out Admission, refused bool) {
	type try struct {
		call  Call
		terms []term
	}
	queue, seen := []try{{call: c}}, map[string]bool{c.text(): true}
	for i := 0; i < len(queue); i++ {
		if i == mostTries {
			if len(out.Calls) == 0 {
				out.Missing = cmp.Or(out.Missing, "more combinations of policy conditions than mesh-audit can check")
			}
			break
		}
		if slices.ContainsFunc(out.Calls, func(as Call) bool { return as.Path == queue[i].call.Path }) {
			continue // that one differs less
		}
		at := p.Follow(queue[i].call).refusal()
		switch {
		case at == nil && i == 0:
			return out, false
		case at == nil:
			one := queue[i].call
			if one.Method == c.Method && one.Path == c.Path {
				return Admission{Calls: []Call{one}}, true
			}
			if out.Calls = append(out.Calls, one); len(out.Calls) == mostAdmitted {
				return out, true
			}
			continue
		}
		var next []try
		for call, terms := range at.ways(p, queue[i].call, queue[i].terms, by, &out.Missing) {
			if text := call.text(); !seen[text] {
				seen[text] = true
				next = append(next, try{call, terms})
			}
		}
		slices.SortStableFunc(next, func(x, y try) int { return x.call.unlike(&c) - y.call.unlike(&c) })
		queue = append(queue, next...)
	}
	return out, true
}

// ByPolicy tells whether policies ended the call, or may have.
func (b *Branch) ByPolicy() bool { return b.refusal != nil }

// refusal is that of the first branch which policies end; nil: they end none.
func (w Walk) refusal() *refusal {
	for i := range w {
		if w[i].refusal != nil {
			return w[i].refusal
		}
	}
	return nil
}

// ways visits the calls that the refusing filter lets pass, which hold the terms of other
// filters, too, with all their terms.
func (r *refusal) ways(p *Proxy, c Call, terms []term, by Origin, missing *string) func(func(Call, []term) bool) {
	return func(yield func(Call, []term) bool) {
		providers := r.walk.manager.providers()
		if r.rules == nil {
			for _, provider := range providers {
				one := c
				one.Header = c.Header.Clone()
				one.carry(provider, claimsFor(provider, r.value))
				if !yield(one, terms) {
					return
				}
			}
			return
		}
		fixed := func(a attribute) bool { return by.fixed(&c, a) }
		all := r.formula(p)
		all = all.given(fixed, r.value)
		for nth := range min(rounds*all.choices, mostChoices) {
			asked := slices.Concat(terms, all.pick(nth))
			s := settling{call: c, value: r.value, fixed: fixed, providers: providers}
			for _, one := range s.settle(asked) {
				if !yield(one, asked) {
					return
				}
			}
			*missing = cmp.Or(*missing, s.missing)
		}
	}
}

// Origin is what whoever makes a call may choose beside the request.
type Origin int8

// Origins.
const (
	Client  Origin = iota // of the proxy itself: the address and the certificate, too
	Through               // who comes by another proxy, which has both of its own
	anybody               // whom a witness stands for: another host and port, too
)

func (by Origin) fixed(c *Call, a attribute) bool {
	switch a.of {
	case ofHeader:
		return c.Protocol == TCP || a.name == ":method" && c.GRPC() || (a.name == ":authority" || a.name == "host") && !by.names(c.Authority)
	case ofPath, ofClaim:
		return c.Protocol == TCP
	case ofPeer:
		return by == Through || len(c.TLS) == 0 || !c.TLS[0].Certificate
	case ofSource:
		return by == Through
	case ofClient:
		return by == Through && c.Header.Get(forwardedFor) == ""
	case ofServerName:
		return len(c.TLS) == 0 || !by.names(c.TLS[0].ServerName)
	case ofPort:
		return by != anybody
	}
	return a.of != ofUnknown
}

// names tells whether who calls a host may as well call another one.
func (by Origin) names(host string) bool { return by == anybody || madeUp(host) }

// madeUp tells of a host that stands for others.
func madeUp(host string) bool {
	host, _ = splitPort(host)
	return host == Anything || host == Unknown || strings.HasPrefix(host, Anything+".")
}

// unlike counts in what calls differ; another path is the worst.
func (c *Call) unlike(other *Call) (n int) {
	for _, differs := range []bool{c.Method != other.Method, c.Source != other.Source, len(c.TLS) > 0 && c.TLS[0].Identity != other.TLS[0].Identity} {
		if differs {
			n++
		}
	}
	if c.Path != other.Path {
		n += 100
	}
	return n + len(Differing(c.Header, other.Header))
}

// Like tells whether two calls are the same for all policies.
func (c *Call) Like(other *Call) bool { return c.text() == other.text() }

// text is equal for calls that are.
func (c *Call) text() string {
	var b strings.Builder
	for _, s := range []string{c.Source.Addr().String(), c.Destination.String(), c.Method, c.Authority, c.Path} {
		b.WriteString(s)
		b.WriteByte(' ')
	}
	if c.Tunnel != nil {
		b.WriteString(c.Tunnel.Identity + " ")
	}
	for _, layer := range c.TLS {
		b.WriteString(layer.ServerName + " " + layer.Identity + " ")
	}
	_ = c.Header.Write(&b)
	return b.String()
}
