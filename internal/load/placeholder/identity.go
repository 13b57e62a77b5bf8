package placeholder

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

type attributeKind int

const (
	namespaceName attributeKind = iota
	accountName
	podLabel
	namespaceLabel
)

// attribute is a property of a gateway's pods that a policy or an exportTo can test.
type attribute struct {
	kind  attributeKind
	label string
}

// condition tests an attribute. The pattern has at most one wildcard, and "*" alone matches any label that is present.
type condition struct {
	attribute
	pattern   string
	isNegated bool
}

func inNamespace(pattern string) condition {
	return condition{attribute: attribute{kind: namespaceName}, pattern: pattern}
}

func withAccount(pattern string) condition {
	return condition{attribute: attribute{kind: accountName}, pattern: pattern}
}

func withLabels(kind attributeKind, labels map[string]string) (id identity) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		id = append(id, condition{attribute: attribute{kind, key}, pattern: labels[key]})
	}
	return id
}

func (c condition) negated() condition {
	c.isNegated = !c.isNegated
	return c
}

func (c condition) holds(value string, isPresent bool) bool {
	prefix, suffix, hasWildcard := strings.Cut(c.pattern, "*")
	rest, hasPrefix := strings.CutPrefix(value, prefix)
	matches := isPresent && (value == c.pattern || hasWildcard && hasPrefix && strings.HasSuffix(rest, suffix))
	return matches != c.isNegated
}

// identity is the set of gateway pods that meet all its conditions.
type identity []condition

// identities is the union of its elements, so nil has no pods.
type identities []identity

// anyGateway has no conditions.
func anyGateway() identities { return identities{nil} }

// anyText stands for the free part of a name. No pattern contains it.
const anyText = "\x00"

// example returns a value of an attribute, and whether it meets the conditions. The filler replaces what they leave open.
func (id identity) example(a attribute, filler string) (value string, isPresent, ok bool) {
	var prefix, suffix string
	isExact := false
	isPresent = a.kind == namespaceName || a.kind == accountName
	for _, c := range id {
		if c.attribute != a || c.isNegated {
			continue
		}
		isPresent = true
		before, after, hasWildcard := strings.Cut(c.pattern, "*")
		if !hasWildcard {
			value, isExact = c.pattern, true
		}
		prefix, suffix = longer(prefix, before), longer(suffix, after)
	}
	if !isExact {
		value = prefix + filler + suffix
	}
	return value, isPresent, !slices.ContainsFunc(id, func(c condition) bool { return c.attribute == a && !c.holds(value, isPresent) })
}

func longer(a, b string) string {
	if len(b) > len(a) {
		return b
	}
	return a
}

// exact returns the only value that an attribute can have, or "".
func (id identity) exact(a attribute) string {
	if value, isPresent, _ := id.example(a, anyText); isPresent && !strings.Contains(value, anyText) {
		return value
	}
	return ""
}

func (id identity) and(other ...condition) identity {
	out := slices.Clip(id)
	for _, c := range other {
		if !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out
}

func (id identity) mentions(matches func(pattern string) bool) bool {
	return slices.ContainsFunc(id, func(c condition) bool { return !c.isNegated && matches(c.pattern) })
}

// gatewayWord matches the names that installations usually give to a gateway or to its namespace.
var gatewayWord = regexp.MustCompile(`istio|ingress|gateway|\b(egress|edge\b|gw\b)`)

func (id identity) isNamedLikeGateway() bool { return id.mentions(gatewayWord.MatchString) }

// otherSoftware has the usual names of Istio's other components, its add-ons and their namespaces. Policies list them beside gateways.
var otherSoftware = sets.New("istiod", "pilot", "ztunnel", "istio-cni-node", "ingress-nginx",
	"monitoring", "observability", "prometheus", "grafana", "kiali", "jaeger")

// namesOtherSoftware reports whether the pods that meet a condition are no gateway.
func (c condition) namesOtherSoftware() bool {
	isName := c.kind != podLabel || slices.Contains([]string{"app", "app.kubernetes.io/name", "k8s-app", "istio"}, c.label)
	return isName && !c.isNegated && otherSoftware.Has(c.pattern)
}

// maxIdentities bounds a union, whose size can double with each policy.
const maxIdentities = 64

// universe has the facts that rule out some identities.
type universe struct {
	// ownNames are exceptions from otherSoftware, because the input uses them for this gateway.
	ownNames sets.Set[string]
	// homes are exceptions from isApplication.
	homes sets.Set[string]
	// isApplication reports a namespace of applications, in which the gateway does not run.
	isApplication func(namespace string) bool
	// labelsOf returns nil if the input lacks the Namespace.
	labelsOf func(namespace string) map[string]string
}

func (u universe) isPossible(id identity) bool {
	for _, c := range id {
		if _, _, ok := id.example(c.attribute, anyText); !ok || c.namesOtherSoftware() && !u.ownNames.Has(c.pattern) {
			return false
		}
	}
	namespace := id.exact(attribute{kind: namespaceName})
	if namespace == "" {
		return true
	}
	labels := u.labelsOf(namespace)
	contradictsManifest := func(c condition) bool {
		value, isPresent := labels[c.label]
		return c.kind == namespaceLabel && labels != nil && !c.holds(value, isPresent)
	}
	isExcluded := u.isApplication(namespace) && !u.homes.Has(namespace)
	return !isExcluded && !slices.ContainsFunc(id, contradictsManifest)
}

// has reports whether one element of a union has all the pods of an identity.
func (u universe) has(set identities, id identity) bool {
	canViolate := func(c condition) bool { return !slices.Contains(id, c) && u.isPossible(id.and(c.negated())) }
	return slices.ContainsFunc(set, func(wide identity) bool { return !slices.ContainsFunc(wide, canViolate) })
}

func (u universe) includes(wide, narrow identities) bool {
	return !slices.ContainsFunc(narrow, func(id identity) bool { return !u.has(wide, id) })
}

func (u universe) intersect(a, b identities) (both identities) {
	add := func(id identity) {
		if len(both) < maxIdentities && u.isPossible(id) && !u.has(both, id) {
			both = append(both, id)
		}
	}
	for _, id := range a {
		if u.has(b, id) {
			add(id)
			continue
		}
		for _, other := range b {
			add(id.and(other...))
		}
	}
	return both
}

func (u universe) without(set, removed identities) identities {
	for _, id := range removed {
		var others identities
		for _, c := range id {
			others = append(others, identity{c.negated()})
		}
		set = u.intersect(set, others)
	}
	return set
}

// prefer returns the intersection, or the first set if that is empty.
func (u universe) prefer(set, preferred identities) identities {
	if both := u.intersect(set, preferred); len(both) > 0 {
		return both
	}
	return set
}

func (set identities) filter(keep func(identity) bool) identities {
	return slices.DeleteFunc(slices.Clone(set), func(id identity) bool { return !keep(id) })
}
