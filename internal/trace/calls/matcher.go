package calls

import (
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	networkv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
)

// addressRanges caches decoded IP matchers. A waypoint's matcher lists all of its services.
type addressRanges map[*xdsmatcherv3.Matcher_MatcherTree]*xdsmatcherv3.IPMatcher

// tree evaluates a matcher tree for one connection.
type tree struct {
	on      *connection
	ranges  addressRanges
	problem string // what it cannot judge
}

// evaluate gives the name of the filter chain that a matcher tree leads to (Envoy
// docs: Matching Filter Chains in Listeners). ok is false if nothing matches.
func evaluate(m *xdsmatcherv3.Matcher, on *connection, ranges addressRanges) (chain string, ok bool, problem string) {
	t := &tree{on: on, ranges: ranges}
	chain, ok = t.match(m)
	return chain, ok, t.problem
}

func (t *tree) match(m *xdsmatcherv3.Matcher) (string, bool) {
	for _, next := range t.candidates(m) {
		if name, ok := t.follow(next); ok {
			return name, true
		}
	}
	if m.GetOnNoMatch() == nil {
		return "", false
	}
	return t.follow(m.GetOnNoMatch())
}

// follow takes a match to its action. A nested tree without a match is none.
func (t *tree) follow(next *xdsmatcherv3.Matcher_OnMatch) (string, bool) {
	if nested := next.GetMatcher(); nested != nil {
		return t.match(nested)
	}
	name := &wrapperspb.StringValue{}
	if next.GetAction().GetTypedConfig().UnmarshalTo(name) != nil {
		t.problem = "matcher action " + next.GetAction().GetName()
		return "", false
	}
	return name.GetValue(), true
}

// candidates are what matches, best first.
func (t *tree) candidates(m *xdsmatcherv3.Matcher) (out []*xdsmatcherv3.Matcher_OnMatch) {
	for _, field := range m.GetMatcherList().GetMatchers() {
		if t.holds(field.GetPredicate()) {
			out = append(out, field.GetOnMatch())
		}
	}
	if by := m.GetMatcherTree(); by != nil {
		out = append(out, t.branch(by)...)
	}
	return out
}

func (t *tree) branch(by *xdsmatcherv3.Matcher_MatcherTree) (out []*xdsmatcherv3.Matcher_OnMatch) {
	value, ok := t.input(by.GetInput())
	if !ok {
		return nil
	}
	switch {
	case by.GetExactMatchMap() != nil:
		if next := by.GetExactMatchMap().GetMap()[value]; next != nil {
			out = append(out, next)
		}
	case by.GetPrefixMatchMap() != nil:
		for n := len(value); n >= 0; n-- {
			if next := by.GetPrefixMatchMap().GetMap()[value[:n]]; next != nil {
				out = append(out, next)
			}
		}
	default:
		return t.addresses(by)
	}
	return out
}

// addresses are the ranges that an address is in, longest first.
func (t *tree) addresses(by *xdsmatcherv3.Matcher_MatcherTree) (out []*xdsmatcherv3.Matcher_OnMatch) {
	ranges := t.ranges[by]
	if ranges == nil {
		ranges, _ = unpack(by.GetCustomMatch().GetTypedConfig(), ranges).(*xdsmatcherv3.IPMatcher)
		t.ranges[by] = ranges
	}
	if ranges == nil {
		t.problem = "matcher " + by.GetCustomMatch().GetName()
		return nil
	}
	a := t.on.destination.Addr()
	if strings.Contains(by.GetInput().GetTypedConfig().GetTypeUrl(), "Source") {
		a = t.on.source.Addr()
	}
	var longest []uint32
	for _, matcher := range ranges.GetRangeMatchers() {
		for _, r := range matcher.GetRanges() {
			if !inRange(&corev3.CidrRange{AddressPrefix: r.GetAddressPrefix(), PrefixLen: r.GetPrefixLen()}, a) {
				continue
			}
			at := 0
			for at < len(longest) && longest[at] >= r.GetPrefixLen().GetValue() {
				at++
			}
			longest = append(longest[:at], append([]uint32{r.GetPrefixLen().GetValue()}, longest[at:]...)...)
			out = append(out[:at], append([]*xdsmatcherv3.Matcher_OnMatch{matcher.GetOnMatch()}, out[at:]...)...)
		}
	}
	return out
}

// input reads what the tree asks for; false: the connection has none.
func (t *tree) input(what *xdscorev3.TypedExtensionConfig) (string, bool) {
	config := what.GetTypedConfig()
	name := config.GetTypeUrl()[strings.LastIndexByte(config.GetTypeUrl(), '.')+1:]
	switch name {
	case "DestinationIPInput":
		return t.on.destination.Addr().String(), true
	case "DestinationPortInput":
		return strconv.Itoa(int(t.on.destination.Port())), true
	case "SourceIPInput", "DirectSourceIPInput":
		return t.on.source.Addr().String(), t.on.source.IsValid()
	case "SourcePortInput":
		return strconv.Itoa(int(t.on.source.Port())), t.on.source.IsValid()
	case "ServerNameInput":
		return t.on.serverName, t.on.serverName != ""
	case "TransportProtocolInput":
		return t.on.transport, true
	case "ApplicationProtocolInput":
		return "'" + strings.Join(t.on.protocols, "','") + "'", len(t.on.protocols) > 0
	case "FilterStateInput":
		state := &networkv3.FilterStateInput{}
		if config.UnmarshalTo(state) == nil {
			value, ok := t.on.state[state.GetKey()]
			return value, ok
		}
	}
	t.problem = "matcher input " + name
	return "", false
}

func (t *tree) holds(p *xdsmatcherv3.Matcher_MatcherList_Predicate) bool {
	switch {
	case p.GetAndMatcher() != nil:
		for _, each := range p.GetAndMatcher().GetPredicate() {
			if !t.holds(each) {
				return false
			}
		}
		return true
	case p.GetOrMatcher() != nil:
		for _, each := range p.GetOrMatcher().GetPredicate() {
			if t.holds(each) {
				return true
			}
		}
		return false
	case p.GetNotMatcher() != nil:
		return !t.holds(p.GetNotMatcher())
	}
	single := p.GetSinglePredicate()
	value, ok := t.input(single.GetInput())
	want := single.GetValueMatch()
	lower := func(s string) string { return s }
	if want.GetIgnoreCase() {
		lower = strings.ToLower
	}
	value = lower(value)
	switch m := want.GetMatchPattern().(type) {
	case *xdsmatcherv3.StringMatcher_Exact:
		return ok && value == lower(m.Exact)
	case *xdsmatcherv3.StringMatcher_Prefix:
		return ok && strings.HasPrefix(value, lower(m.Prefix))
	case *xdsmatcherv3.StringMatcher_Suffix:
		return ok && strings.HasSuffix(value, lower(m.Suffix))
	case *xdsmatcherv3.StringMatcher_Contains:
		return ok && strings.Contains(value, lower(m.Contains))
	}
	t.problem = "matcher predicate"
	return false
}
