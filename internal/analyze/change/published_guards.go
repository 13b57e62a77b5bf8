package change

import (
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/access"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// guards is the set of things that an external request has or passes on its way. A higher bit is a stronger guard.
type guards uint

const (
	guardHeader guards = 1 << iota
	guardAddress
	guardFilter
	guardAuthorizer
	guardCertificate
	guardToken
)

// strongest returns 0 for the empty set.
func (g guards) strongest() guards { return 1 << bits.Len(uint(g)) >> 1 }

var guardTexts = map[guards]string{
	guardHeader:      "only with certain headers or parameters",
	guardAddress:     "without a token, but only from certain addresses",
	guardFilter:      "behind a filter that might require a token",
	guardAuthorizer:  "behind external authorization",
	guardCertificate: "only with a client certificate",
	guardToken:       "only with a token",
}

// The parts of a path that the input can lack.
const (
	unknownGateway = "its gateway"
	unknownIngress = "its Ingress"
	unknownInput   = "the input that could not be read"
	unknownPods    = "its workload, which is not in the input,"
)

const (
	rootPath = "/"
	withPort = "if the Host header includes the port"
)

// arrival is an external request that a Service receives.
type arrival struct {
	method, path string
	host         string // empty unless a route or policy singles it out below a wildcard
	guards       guards
	spellsPort   bool // in its Host header
}

func arrivalOf(r *dataplane.Request, p *dataplane.Path) arrival {
	path, _, hasQuery := strings.Cut(r.Path, "?")
	if path == "" {
		path = rootPath
	}
	a := arrival{method: reach.MethodOf(r), path: path, spellsPort: r.Header.Get("Host") != ""}
	summary := reach.Summarize([]dataplane.Path{*p})
	hasHeader := slices.ContainsFunc(slices.Collect(maps.Keys(r.Header)), func(name string) bool { return name != "Host" })
	for guard, applies := range map[guards]bool{
		guardHeader:      hasHeader || hasQuery,
		guardAddress:     r.Source.Address.IsValid() && r.Source.Address != calls.Caller,
		guardFilter:      len(summary.Filters) > 0,
		guardAuthorizer:  summary.Authorized > 0,
		guardCertificate: r.Certificate,
		guardToken:       access.HasToken(r),
	} {
		if applies {
			a.guards |= guard
		}
	}
	return a
}

func selectArrivals(list []arrival, keeps func(arrival) bool) []arrival {
	return slices.DeleteFunc(slices.Clone(list), func(a arrival) bool { return !keeps(a) })
}

func onPath(list []arrival, path string) []arrival {
	return selectArrivals(list, func(a arrival) bool { return a.path == path })
}

// commonGuards returns the guards that every request has. Without requests, that is all of them.
func commonGuards(list []arrival) guards {
	common := ^guards(0)
	for _, a := range list {
		common &= a.guards
	}
	return common
}

// guardsByPath returns the commonGuards of each path.
func guardsByPath(list []arrival) map[string]guards {
	byPath := map[string]guards{}
	for _, a := range list {
		if common, isKnown := byPath[a.path]; isKnown {
			a.guards &= common
		}
		byPath[a.path] = a.guards
	}
	return byPath
}

// isWeakerThan ignores headers, which usually only select a route.
func (g guards) isWeakerThan(other guards) bool {
	return (g &^ guardHeader).strongest() < (other &^ guardHeader).strongest()
}

// isWeaker reports whether a request needs less than its path did before. A new path is compared with all earlier requests.
func isWeaker(after, before []arrival) bool {
	byPath, common := guardsByPath(before), commonGuards(before)
	return slices.ContainsFunc(after, func(a arrival) bool {
		required, isKnown := byPath[a.path]
		if !isKnown {
			required = common
		}
		return a.guards.isWeakerThan(required)
	})
}

func usuallySpelled(list []arrival) []arrival {
	return selectArrivals(list, func(a arrival) bool { return !a.spellsPort })
}

// hasBypass reports whether a path needs less with the port in the Host header, or arrives only with it.
func hasBypass(list []arrival) bool {
	usual := guardsByPath(usuallySpelled(list))
	return slices.ContainsFunc(list, func(a arrival) bool {
		required, arrives := usual[a.path]
		return a.spellsPort && (!arrives || a.guards.isWeakerThan(required))
	})
}

// someNeedToken reports whether a method and path arrive only with a token.
func someNeedToken(list []arrival) bool {
	isAnonymous := map[[2]string]bool{}
	for _, a := range list {
		request := [2]string{a.method, a.path}
		isAnonymous[request] = isAnonymous[request] || a.guards&guardToken == 0
	}
	return slices.Contains(slices.Collect(maps.Values(isAnonymous)), false)
}

// condition says what the requests need. It names a guard only if every request has it.
func (p *publication) condition() string {
	if common := commonGuards(p.arrivals); common != 0 {
		return guardTexts[common.strongest()]
	}
	anonymous := selectArrivals(p.arrivals, func(a arrival) bool { return a.guards&guardToken == 0 })
	if commonGuards(anonymous)&guardAddress != 0 {
		return guardTexts[guardAddress]
	}
	text := "without a token"
	usual := usuallySpelled(p.arrivals)
	open := selectArrivals(usual, func(a arrival) bool { return a.guards == 0 })
	isPartlyOpen := len(open) > 0 && len(onPath(open, usual[0].path)) == 0
	opensWithPort := hasBypass(p.arrivals) && slices.ContainsFunc(p.arrivals, func(a arrival) bool { return a.spellsPort && a.guards == 0 })
	switch {
	case opensWithPort && len(open) == 0:
		text += " " + withPort
	case opensWithPort && isPartlyOpen:
		text += " for paths such as " + open[0].path + ", or " + withPort
	case someNeedToken(p.arrivals) && isPartlyOpen:
		return "and only some requests need a token (not " + open[0].path + ")"
	case someNeedToken(p.arrivals):
		return "and only some requests need a token"
	case isPartlyOpen:
		text += " for paths such as " + open[0].path
	}
	if len(p.unknowns) > 0 {
		text += " unless " + strings.Join(slices.Sorted(slices.Values(p.unknowns)), " or ") + " requires one"
	}
	return text
}
