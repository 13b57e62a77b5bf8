package routespec

import (
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Match is one match of an HTTP route.
type Match struct {
	VirtualService *mesh.VirtualService
	Route          int                          // index in Spec.Http
	Conditions     *networking.HTTPMatchRequest // empty if the route has no match
}

// Matches returns the matches of an HTTP route. There is at least one.
func Matches(vs *mesh.VirtualService, route int) (matches []Match) {
	for _, m := range vs.Spec.GetHttp()[route].GetMatch() {
		if m != nil {
			matches = append(matches, Match{vs, route, m})
		}
	}
	if len(matches) == 0 {
		return []Match{{vs, route, &networking.HTTPMatchRequest{}}}
	}
	return matches
}

// IsUnconditional reports whether the match accepts every request on every proxy.
func (m Match) IsUnconditional() bool {
	c := m.Conditions
	return m.IsCatchAll() && c.GetPort() == 0 && len(c.GetGateways())+len(c.GetSourceLabels()) == 0 && c.GetSourceNamespace() == ""
}

// IsCatchAll reports whether istiod treats the match as accepting every request, on the proxies and ports that receive it.
func (m Match) IsCatchAll() bool {
	c := m.Conditions
	return m.paths() == allPaths && c.GetScheme() == nil && c.GetMethod() == nil && c.GetAuthority() == nil &&
		len(c.GetHeaders())+len(c.GetWithoutHeaders())+len(c.GetQueryParams()) == 0
}

// SameAction reports whether two routes handle their requests in the same way.
func (m Match) SameAction(other Match) bool { return proto.Equal(m.action(), other.action()) }

func (m Match) action() *networking.HTTPRoute {
	route := proto.CloneOf(m.VirtualService.Spec.Http[m.Route])
	route.Match, route.Name = nil, ""
	return route
}

// AcceptsPath reports whether a path without a query meets the condition on the URI.
func (m Match) AcceptsPath(path string) bool {
	own := m.paths()
	if own.kind == regexPath {
		return Accepts(m.Conditions.GetUri(), path)
	}
	if own.folded {
		path = strings.ToLower(path)
	}
	return slices.Contains(pathSet{exactPath, path, own.folded}.supersets(), own)
}

// Accepts reports whether a value meets a condition, which can be nil.
func Accepts(condition *networking.StringMatch, value string) bool {
	switch c := condition.GetMatchType().(type) {
	case *networking.StringMatch_Exact:
		return value == c.Exact
	case *networking.StringMatch_Regex:
		matches, _ := regexp.MatchString("^(?:"+c.Regex+")$", value) // an invalid expression matches nothing
		return matches
	}
	return strings.HasPrefix(value, condition.GetPrefix())
}

// pathSet is the set of paths that one match accepts.
type pathSet struct {
	kind   pathKind
	text   string // in lowercase if folded
	folded bool   // the match ignores case
}

type pathKind int8

const (
	exactPath   pathKind = iota
	prefixPath           // every path that starts with the text
	segmentPath          // the text and the paths below it, as in a prefix of the Gateway API or an Ingress
	regexPath
)

var allPaths = pathSet{kind: prefixPath, text: "/"}

// paths follows Istio pilot/pkg/networking/core/route/route.go.
func (m Match) paths() pathSet {
	set := allPaths
	switch uri := m.Conditions.GetUri().GetMatchType().(type) {
	case *networking.StringMatch_Exact:
		set = pathSet{kind: exactPath, text: uri.Exact}
	case *networking.StringMatch_Regex:
		if uri.Regex == ".*" {
			return allPaths
		}
		return pathSet{kind: regexPath, text: uri.Regex}
	case *networking.StringMatch_Prefix:
		set.text = uri.Prefix
		if m.VirtualService.MadeOf != nil && uri.Prefix != "/" {
			set = pathSet{kind: segmentPath, text: strings.TrimSuffix(uri.Prefix, "/")}
		}
	}
	if set.text != "/" && m.Conditions.GetIgnoreUriCase() {
		return pathSet{set.kind, strings.ToLower(set.text), true}
	}
	return set
}

// prefixRegex matches a regular expression that is equivalent to a prefix, such as ^/api/.*$.
var prefixRegex = regexp.MustCompile(`^\^?(/[\w/-]*)(?:\.\*|\(\.\*\))\$?$`)

// supersets returns sets that contain all paths of s.
func (s pathSet) supersets() []pathSet {
	sets := []pathSet{allPaths, s}
	start := s.text // of every path in s
	if s.kind == regexPath {
		start = ""
		if compiled, err := regexp.Compile(strings.TrimPrefix(s.text, "^")); err == nil {
			start, _ = compiled.LiteralPrefix()
		}
	} else if s.kind != prefixPath {
		sets = append(sets, pathSet{segmentPath, start, s.folded})
	}
	for i := 1; i <= len(start); i++ {
		sets = append(sets, pathSet{prefixPath, start[:i], s.folded})
		if i < len(start) && start[i] == '/' {
			sets = append(sets, pathSet{segmentPath, start[:i], s.folded})
		}
	}
	return sets
}

// Earlier indexes the matches that Envoy tries before some other match.
type Earlier map[pathSet][]Match

// Add appends a match.
func (e Earlier) Add(m Match) {
	paths := m.paths()
	if found := prefixRegex.FindStringSubmatch(m.Conditions.GetUri().GetRegex()); found != nil {
		paths = pathSet{kind: prefixPath, text: found[1]}
	}
	e[paths] = append(e[paths], m)
}

// Covering returns a match that accepts every request of m, or nil if none is known to.
func (e Earlier) Covering(m Match) *Match {
	for _, larger := range m.paths().supersets() {
		for i := range e[larger] {
			if implied(e[larger][i].Conditions, m.Conditions) {
				return &e[larger][i]
			}
		}
	}
	return nil
}

// implied reports whether narrow has every condition of wide, apart from the URI.
func implied(wide, narrow *networking.HTTPMatchRequest) bool {
	request := repeats(wide.GetScheme(), narrow.GetScheme()) && repeats(wide.GetMethod(), narrow.GetMethod()) &&
		repeats(wide.GetAuthority(), narrow.GetAuthority()) && repeatsAll(wide.GetHeaders(), narrow.GetHeaders()) &&
		repeatsAll(wide.GetWithoutHeaders(), narrow.GetWithoutHeaders()) && repeatsAll(wide.GetQueryParams(), narrow.GetQueryParams())
	port := wide.GetPort() == 0 || wide.GetPort() == narrow.GetPort()
	isExcluded := func(gateway string) bool { return !slices.Contains(wide.GetGateways(), gateway) }
	gateways := len(wide.GetGateways()) == 0 || len(narrow.GetGateways()) > 0 && !slices.ContainsFunc(narrow.GetGateways(), isExcluded)
	return request && port && gateways && SelectsSource(wide, narrow.GetSourceNamespace(), narrow.GetSourceLabels())
}

// SelectsSource reports whether a match applies to the clients with a namespace and labels.
func SelectsSource(m *networking.HTTPMatchRequest, namespace string, podLabels map[string]string) bool {
	inNamespace := m.GetSourceNamespace() == "" || m.GetSourceNamespace() == namespace
	return inNamespace && labels.ValidatedSetSelector(m.GetSourceLabels()).Matches(labels.Set(podLabels))
}

func repeats(wide, narrow *networking.StringMatch) bool {
	return wide == nil || proto.Equal(wide, narrow)
}

func repeatsAll(wide, narrow map[string]*networking.StringMatch) bool {
	for name, m := range wide {
		if other, has := narrow[name]; !has || !proto.Equal(m, other) {
			return false
		}
	}
	return true
}
