package diff

import (
	"encoding/binary"
	"iter"
	"math/big"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// sharedSegments summarizes what the wide scopes of one side share. Private hosts give each namespace its own complete lists.
type sharedSegments struct {
	resources xdslist.Segments[*result.Resource, itemSegment]
	parts     xdslist.PartSegments[itemSegment]
	hosts     xdslist.PartSegments[hostSegment]
}

func (c *catalog) segmentsOf(w *wideScope) *sharedSegments {
	segments, _ := oriented(w.kind, &c.lost, &c.gained)
	return segments
}

// itemSegment has the items of some consecutive resources or parts.
type itemSegment struct {
	items             []item
	firstKey, lastKey string
	isUnsorted        bool // also if a key repeats; the segment then has no items
}

func newItemSegment[E any](elements []E, keyOf func(E) string, itemOf func(E) item) (s itemSegment) {
	for i, element := range elements {
		key := keyOf(element)
		if i == 0 {
			s.firstKey = key
		} else if s.lastKey >= key {
			return itemSegment{isUnsorted: true}
		}
		s.lastKey = key
	}
	s.items = make([]item, len(elements))
	for i, element := range elements {
		s.items[i] = itemOf(element)
	}
	return s
}

// sortedSegments returns the items of a list if its keys are sorted and unique.
func sortedSegments(segments iter.Seq2[int, itemSegment]) (items [][]item, isSorted bool) {
	lastKey := ""
	for position, segment := range segments {
		if segment.isUnsorted || position > 0 && lastKey >= segment.firstKey {
			return nil, false
		}
		lastKey = segment.lastKey
		items = append(items, segment.items)
	}
	return items, true
}

func (s itemSets) addItems(segments [][]item) {
	var lastCause *cause
	var numbers *big.Int
	for _, items := range segments {
		for _, it := range items {
			if numbers == nil || it.cause != lastCause {
				lastCause = it.cause
				numbers = s.of(it.cause)
			}
			numbers.SetBit(numbers, it.number, 1)
		}
	}
}

// hostSegment describes some consecutive virtual hosts.
type hostSegment struct {
	digests  []byte
	evidence []*result.Part // all of them if any names a changed input, and otherwise none
}

// itemOfSharedList is like itemOf for a complete route configuration, but does not copy all its virtual hosts.
func (c *comparer) itemOfSharedList(w *wideScope, xdsType string, r *result.Resource) item {
	changeOf := func(hosts []*result.Part) *found {
		return w.oneSided(xdsType, &result.Resource{Name: r.Name, SharedParts: hosts}, nil)
	}
	// A grant is evidence if one host leads nowhere and any other leads to its namespace.
	editsGrant := slices.ContainsFunc(c.out.Inputs, func(in result.Input) bool { return in.Ref().Kind == "ReferenceGrant" })
	summarize := func(hosts []*result.Part) (s hostSegment) {
		for _, host := range hosts {
			s.digests = binary.BigEndian.AppendUint64(s.digests, uint64(host.Digest))
		}
		if editsGrant || c.contentCause(w, changeOf(hosts)) != nil {
			s.evidence = hosts
		}
		return s
	}
	all := hostSegment{digests: make([]byte, 0, 8*len(r.SharedParts))}
	for _, segment := range c.catalog.segmentsOf(w).hosts.Of(r, summarize) {
		all.digests = append(all.digests, segment.digests...)
		all.evidence = append(all.evidence, segment.evidence...)
	}
	change := changeOf(nil).Change
	identity := change
	identity.Fields = []string{string(all.digests)}
	return item{c.catalog.add(keyOf(&identity), change, r), c.contentCause(w, changeOf(all.evidence))}
}
