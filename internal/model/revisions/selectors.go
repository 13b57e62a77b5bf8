package revisions

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// selector is a tag, or a namespace, Gateway or workload whose label selects a revision.
type selector snapshot.Key

const (
	tagKind       = "tag"
	namespaceKind = "namespace"
)

// selectorsOf returns the tags first, and omits the labels that select a revision through a tag.
func (x *Index) selectorsOf(revision string) (selectors []selector) {
	for _, tag := range slices.Sorted(maps.Keys(x.tags)) {
		if revisionOf(x.tags[tag]) == revision {
			selectors = append(selectors, selector{Kind: tagKind, Name: tag})
		}
	}
	selects := func(name string) bool { return name == revision && x.tags[name] == nil }
	for i := range x.cluster.Namespaces {
		if ns := &x.cluster.Namespaces[i]; selects(injection.Revision(ns.Labels)) {
			selectors = append(selectors, selector{Kind: namespaceKind, Name: ns.Name})
		}
	}
	isListed := map[snapshot.Key]bool{}
	for pod := range x.proxies {
		subject, name := inventory.WorkloadOf(pod), ""
		if gateway := x.GatewayOf(pod); gateway != nil {
			subject = snapshot.Key{Kind: "Gateway", Namespace: gateway.Namespace, Name: gateway.Name}
			name = gateway.Labels[Key]
		} else if !injection.Requested(x.namespaceLabels(pod.Namespace)) {
			name = x.selectedBy(pod)
		}
		if selects(name) && !isListed[subject] {
			isListed[subject] = true
			selectors = append(selectors, selector(subject))
		}
	}
	return selectors
}

// isSelected reports whether a tag or label that is written in the input selects a revision.
func (x *Index) isSelected(revision string) bool {
	return slices.ContainsFunc(x.selectorsOf(revision), func(s selector) bool {
		return s.Kind != namespaceKind || x.namespace(s.Name).Annotations[snapshot.AssumedAnnotation] == ""
	})
}

// describeSelectors names the first few selectors.
func describeSelectors(selectors []selector) string {
	var names []string
	for _, s := range selectors {
		if s.Namespace == "" {
			names = append(names, s.Kind+" "+s.Name)
		} else {
			names = append(names, s.Kind+" "+s.Namespace+"/"+s.Name)
		}
	}
	return textui.Examples(names, examples)
}
