package calls

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// policyIndex finds the RBAC policies that can match a host and a path. Without it, checking every
// policy of a gateway would take time quadratic in their number.
type policyIndex struct {
	names  []string // sorted, which is Envoy's order of evaluation
	all    []int
	byHost *prefixMap[prefixMap[[]int]] // positions in names, by host prefix and path prefix; nil for few policies
}

const (
	minIndexedPolicies = 8
	maxKeysPerPolicy   = 4096
)

func (p *Proxy) policyIndex(rules *rbacv3.RBAC) *policyIndex {
	if known := p.policyIndexes[rules]; known != nil {
		return known
	}
	x := &policyIndex{names: slices.Sorted(maps.Keys(rules.GetPolicies()))}
	p.policyIndexes[rules] = x
	if len(x.names) >= minIndexedPolicies {
		x.byHost = &prefixMap[prefixMap[[]int]]{}
	}
	for i, name := range x.names {
		if x.all = append(x.all, i); x.byHost == nil {
			continue
		}
		for _, permission := range rules.GetPolicies()[name].GetPermissions() {
			hosts, paths := requiredPrefixes(permission, hostMatcher), requiredPrefixes(permission, pathMatcher)
			if len(hosts)*len(paths) > maxKeysPerPolicy {
				paths = anyPrefix
			}
			for _, host := range hosts {
				for _, path := range paths {
					positions := x.byHost.at(host).at(credential.BeforeMask(path))
					*positions = append(*positions, i)
				}
			}
		}
	}
	return x
}

// candidates returns the positions of the policies that can match a request, in ascending order.
func (x *policyIndex) candidates(authority, path string) []int {
	if credential.HasMask(path) { // a prefix can end inside the masked segment
		return x.candidatesForHost(authority)
	}
	return x.collect(authority, func(byPath *prefixMap[[]int]) iter.Seq[*[]int] { return byPath.prefixesOf(path) })
}

// candidatesForHost is like candidates, for any path.
func (x *policyIndex) candidatesForHost(authority string) []int {
	return x.collect(authority, func(byPath *prefixMap[[]int]) iter.Seq[*[]int] { return maps.Values(byPath.values) })
}

func (x *policyIndex) collect(authority string, lists func(*prefixMap[[]int]) iter.Seq[*[]int]) (positions []int) {
	if x.byHost == nil {
		return x.all
	}
	for byPath := range x.byHost.prefixesOf(authority) {
		for list := range lists(byPath) {
			positions = append(positions, *list...)
		}
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

func hostMatcher(p *rbacv3.Permission) *nameMatcher {
	if header := p.GetHeader(); header.GetName() == ":authority" && !header.GetInvertMatch() {
		return header.GetStringMatch()
	}
	return nil
}

func pathMatcher(p *rbacv3.Permission) *nameMatcher { return p.GetUrlPath().GetPath() }

var anyPrefix = []string{""}

// requiredPrefixes returns prefixes of which an attribute must have one for a permission to match.
func requiredPrefixes(p *rbacv3.Permission, matcherOf func(*rbacv3.Permission) *nameMatcher) (prefixes []string) {
	if m := matcherOf(p); m != nil {
		return []string{cmp.Or(m.GetExact(), m.GetPrefix())}
	}
	for _, part := range p.GetAndRules().GetRules() {
		if required := requiredPrefixes(part, matcherOf); !slices.Contains(required, "") {
			return required
		}
	}
	for _, alternative := range p.GetOrRules().GetRules() {
		prefixes = append(prefixes, requiredPrefixes(alternative, matcherOf)...)
	}
	if len(prefixes) == 0 {
		return anyPrefix
	}
	return prefixes
}

// prefixMap is a case-insensitive map that finds the keys that are prefixes of a string.
type prefixMap[V any] struct {
	values  map[string]*V
	lengths []int // of the keys
}

func (m *prefixMap[V]) at(key string) *V {
	if key = strings.ToLower(key); m.values[key] == nil {
		if m.values == nil {
			m.values = map[string]*V{}
		}
		if m.values[key] = new(V); !slices.Contains(m.lengths, len(key)) {
			m.lengths = append(m.lengths, len(key))
		}
	}
	return m.values[key]
}

func (m *prefixMap[V]) prefixesOf(text string) iter.Seq[*V] {
	text = strings.ToLower(text)
	return func(yield func(*V) bool) {
		for _, n := range m.lengths {
			if n <= len(text) && m.values[text[:n]] != nil && !yield(m.values[text[:n]]) {
				return
			}
		}
	}
}
