package snapshot

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Build returns the snapshot. The Builder must not be used afterwards.
func (b *Builder) Build() *Snapshot {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.snap
	for _, t := range s.Tables() {
		t.settle()
	}
	if more := mirrored(b.endpoints, s.Slices); len(more) > 0 {
		s.Slices = append(s.Slices, more...)
		slices.SortStableFunc(s.Slices, func(a, c EndpointSlice) int { return compareMeta(&a.Meta, &c.Meta) })
	}
	s.ConfigMaps = meshConfigs(s.ConfigMaps, s.Istiods)
	s.MaskCredentials()
	s.settleAppConfigs()
	s.settleCABundles(b.hasCA)
	slices.SortStableFunc(s.Gaps, compareGaps)
	s.ImplyNamespaces()
	return s
}

func compareGaps(a, b result.Gap) int {
	return cmp.Or(
		cmp.Compare(a.Kind, b.Kind),
		cmp.Compare(a.Object.Kind, b.Object.Kind),
		cmp.Compare(a.Object.Namespace, b.Object.Namespace),
		cmp.Compare(a.Object.Name, b.Object.Name),
		cmp.Compare(a.Object.Source.File, b.Object.Source.File),
		cmp.Compare(a.Text, b.Text),
	)
}

// ImplyNamespaces adds the namespaces that objects are in and that were not
// read, and drops those of them that no object is in any more.
func (s *Snapshot) ImplyNamespaces() {
	s.Namespaces = slices.DeleteFunc(slices.Clone(s.Namespaces), func(n Namespace) bool { return n.Implied })
	known := map[string]bool{"": true}
	for i := range s.Namespaces {
		known[s.Namespaces[i].Name] = true
	}
	implied := map[string]bool{}
	for _, t := range s.Tables() {
		for m := range t.All() {
			if !known[m.Namespace] {
				implied[m.Namespace] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(implied)) {
		s.Namespaces = append(s.Namespaces, Namespace{Meta: Meta{Kind: "Namespace", Name: name}, Implied: true})
	}
	slices.SortFunc(s.Namespaces, func(a, b Namespace) int { return compareMeta(&a.Meta, &b.Meta) })
}
