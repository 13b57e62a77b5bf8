package calls

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// settling makes a call one for which terms hold, and leaves as much of it as can be.
type settling struct {
	call      Call
	value     func(attribute) any // of the call, where the terms are judged
	fixed     func(attribute) bool
	providers []*jwtv3.JwtProvider // whose tokens the proxy verifies

	missing string // what the terms ask for and cannot be made; empty: nothing
}

// settle has the calls for which all terms hold: one, or one with a token of each provider.
func (s *settling) settle(terms []term) []Call {
	var order []attribute
	about := map[attribute][]term{}
	for _, t := range terms {
		if about[t.attribute] == nil {
			order = append(order, t.attribute)
		}
		about[t.attribute] = append(about[t.attribute], t)
	}
	out := s.call
	out.Header, out.TLS = out.Header.Clone(), slices.Clone(out.TLS)
	if out.Header == nil {
		out.Header = http.Header{}
	}
	claims := false
	for _, a := range order {
		current := s.value(a)
		if holdAll(about[a], current) {
			continue
		}
		if a.of == ofUnknown {
			s.missing = a.name
			return nil
		}
		if claims = claims || a.of == ofClaim; a.of == ofClaim {
			continue
		}
		value, ok := below(about[a], current)
		if !ok {
			value, ok = sampleOf(about[a])
		}
		if !ok || s.fixed(a) {
			return nil
		}
		out.set(a, value)
	}
	if !claims {
		return []Call{out}
	}
	return s.withTokens(out, order, about)
}

func holdAll(terms []term, value any) bool {
	return !slices.ContainsFunc(terms, func(t term) bool { return t.holds(value) != yes })
}

// sampleOf is a value for which all terms hold.
func sampleOf(terms []term) (any, bool) {
	for _, t := range terms {
		for _, value := range t.samples {
			if holdAll(terms, value) {
				return value, true
			}
		}
	}
	return nil, false
}

// below is a path for which all terms hold and that ends as one which something has asked for.
func below(terms []term, path any) (any, bool) {
	if terms[0].of != ofPath || textOf(path) == "" || slices.Contains(otherPaths, path) {
		return nil, false
	}
	for _, t := range terms {
		for _, sample := range t.samples {
			if longer := strings.TrimSuffix(textOf(sample), "/") + textOf(path); holdAll(terms, longer) {
				return longer, true
			}
		}
	}
	return nil, false
}

// withTokens gives a call a token of each provider by which the terms about claims hold.
func (s *settling) withTokens(call Call, order []attribute, about map[attribute][]term) (out []Call) {
	for _, p := range s.providers {
		claims := claimsFor(p, s.value)
		ok := true
		for _, a := range order {
			if a.of != ofClaim || holdAll(about[a], claimOf(claims, a.name)) {
				continue
			}
			value, found := sampleOf(about[a])
			if a.name == "aud" && len(p.GetAudiences()) > 0 { // the provider asks for one of its own
				value = []any{p.GetAudiences()[0], value}
			}
			if ok = found && (a.name != "iss" || p.GetIssuer() == "") && holdAll(about[a], value); !ok {
				break
			}
			setClaim(claims, a.name, value)
		}
		if ok {
			one := call
			one.Header = call.Header.Clone()
			one.carry(p, claims)
			out = append(out, one)
		}
	}
	if len(out) == 0 {
		s.missing = "a JWT that no RequestAuthentication in the input accepts"
	}
	return out
}

// set gives a call a value; nil takes the header away.
func (c *Call) set(a attribute, value any) {
	switch a.of {
	case ofPath:
		_, query, asks := strings.Cut(c.Path, "?")
		if c.Path = textOf(value); c.GRPC() {
			c.Path = GRPCPath(c.Path)
		}
		if asks {
			c.Path += "?" + query
		}
	case ofHeader:
		switch a.name {
		case ":method":
			c.Method = textOf(value)
		case ":authority", "host":
			c.Authority = textOf(value)
		case ":path":
			c.Path = textOf(value)
		case ":scheme":
		case ExternalAddressHeader:
			if address, err := netip.ParseAddr(textOf(value)); err == nil {
				c.comeFrom(address)
			}
		default:
			if c.Header.Del(a.name); value != nil {
				c.Header.Set(a.name, textOf(value))
			}
			if a.name == "upgrade" && value != nil { // otherwise Envoy removes the header
				c.Header.Set("Connection", "Upgrade")
			}
		}
	case ofQuery:
		c.Path = withParameter(c.Path, a.name, value)
	case ofPeer:
		c.TLS[0].Identity = textOf(value)
	case ofServerName:
		c.TLS[0].ServerName = textOf(value)
	case ofSource, ofClient:
		c.comeFrom(value.(netip.Addr))
	case ofDestination:
		c.Destination = netip.AddrPortFrom(value.(netip.Addr), c.Destination.Port())
	case ofPort:
		c.Destination = netip.AddrPortFrom(c.Destination.Addr(), uint16(value.(uint32)))
	}
}

const forwardedFor = "X-Forwarded-For"

// perHop are the headers that proxies add or change on the way of every request.
var perHop = []string{"X-Forwarded-Client-Cert", "X-Request-Id", "X-Envoy-Attempt-Count", "X-Envoy-Original-Path", "X-Envoy-Original-Host"}

// Differing are the names of headers that differ, but for what proxies tell of the client.
func Differing(x, y http.Header) (names []string) {
	for _, h := range []http.Header{x, y} {
		for name := range h {
			if !slices.Equal(x[name], y[name]) && !slices.Contains(names, name) && name != forwardedFor && !slices.Contains(perHop, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// CameFrom is the address of the client that made the call, as far as the proxy before tells.
func (c *Call) CameFrom() netip.Addr {
	list := addresses(c.Header.Get(forwardedFor))
	if len(list) == 0 {
		return c.Source.Addr()
	}
	return list[len(list)-1]
}

// From is the same call of a client with another address.
func (c Call) From(a netip.Addr) Call {
	c.Header = c.Header.Clone()
	c.comeFrom(a)
	return c
}

func (c *Call) comeFrom(a netip.Addr) {
	list := strings.Split(c.Header.Get(forwardedFor), ",")
	if list[0] == "" {
		c.Source = netip.AddrPortFrom(a, c.Source.Port())
		return
	}
	list[len(list)-1] = a.String()
	c.Header.Set(forwardedFor, strings.Join(list, ","))
}

// addresses are those in a value of X-Forwarded-For; not valid: such as are not known.
func addresses(list string) (out []netip.Addr) {
	if list == "" {
		return nil
	}
	for text := range strings.SplitSeq(list, ",") {
		a, _ := netip.ParseAddr(strings.TrimSpace(text))
		out = append(out, a)
	}
	return out
}
