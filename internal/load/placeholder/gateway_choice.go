package placeholder

import (
	"maps"
	"slices"
	"strings"
)

// gatewayPods is one member of a set of identities.
type gatewayPods struct {
	namespace, account string
	labels             map[string]string
	namespaceLabels    map[string]string // that policies require
}

func (p gatewayPods) identity() identity {
	id := withLabels(podLabel, p.labels)
	if p.namespace != "" {
		id = append(id, inNamespace(p.namespace))
	}
	if p.account != "" {
		id = append(id, withAccount(p.account))
	}
	return id
}

// choose returns the likeliest pods of a reading. The guess supplies what the reading leaves open, and role is a part of their name.
func (f *fit) choose(reading identities, role string, guess gatewayPods) gatewayPods {
	hasRole := func(id identity) bool {
		return id.mentions(func(pattern string) bool { return role != "" && strings.Contains(pattern, role) })
	}
	for _, hint := range f.hints {
		reading = f.prefer(f.prefer(reading, hint.filter(hasRole)), hint)
	}
	reading = f.prefer(reading, f.labeledNamespaces(reading))
	for _, c := range slices.Backward(guess.identity()) { // the account says most, and the labels least
		reading = f.prefer(reading, identities{{c}})
	}
	id := f.prefer(reading, reading.filter(identity.isNamedLikeGateway))[0]
	pods := gatewayPods{
		namespace: id.instance(attribute{kind: namespaceName}), account: id.instance(attribute{kind: accountName}),
		labels: map[string]string{}, namespaceLabels: map[string]string{},
	}
	for _, c := range id {
		if !c.isNegated && c.kind == podLabel {
			pods.labels[c.label] = id.instance(c.attribute)
		} else if !c.isNegated && c.kind == namespaceLabel {
			pods.namespaceLabels[c.label] = id.instance(c.attribute)
		}
	}
	return pods
}

// labeledNamespaces returns the Namespaces in the input, if a reading requires labels of a namespace.
func (f *fit) labeledNamespaces(reading identities) (declared identities) {
	requiresLabel := func(c condition) bool { return c.kind == namespaceLabel && !c.isNegated }
	labeled := reading.filter(func(id identity) bool { return slices.ContainsFunc(id, requiresLabel) })
	if len(labeled) < len(reading) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(f.base.namespaces)) {
		declared = append(declared, identity{inNamespace(name)})
	}
	return declared
}

// instance returns a readable value that meets the conditions of an attribute.
func (id identity) instance(a attribute) string {
	value, _, ok := id.example(a, "gateway")
	if !ok {
		value, _, _ = id.example(a, "assumed")
	}
	return value
}
