package cost

import (
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// sharedTransfers applies a list of transfers once for all consecutive scopes that have it. Scopes without a Sidecar
// differ in only a few lists, so the work does not grow with the product of namespaces and services.
type sharedTransfers struct {
	open    map[xdslist.Key[transfer]]*openList // the lists of the last scope
	kind    string                              // of its proxies
	scopes  int                                 // added so far
	proxies int                                 // in those scopes
}

// openList is a list of transfers that is not applied yet.
type openList struct {
	transfers     []transfer
	proxiesBefore int // sharedTransfers.proxies when the list was opened
	lastScope     int
}

// add records the lists of the next scope.
func (s *sharedTransfers) add(lists [][]transfer, kind string, proxies int) {
	if kind != s.kind || edits.NoShortcuts {
		s.applyAll()
	}
	s.kind = kind
	s.scopes++
	for _, transfers := range lists {
		key := xdslist.KeyOf(transfers)
		if s.open[key] == nil {
			s.open[key] = s.newList(transfers)
		}
		s.open[key].lastScope = s.scopes
	}
	for key, list := range s.open {
		if list.lastScope != s.scopes {
			s.apply(list)
			delete(s.open, key)
		}
	}
	s.proxies += proxies
}

func (s *sharedTransfers) newList(transfers []transfer) *openList {
	for i := range transfers {
		to := transfers[i].to
		if to.openTransfers == 0 {
			to.proxiesBefore = s.proxies
		}
		to.openTransfers++
	}
	return &openList{transfers: transfers, proxiesBefore: s.proxies}
}

// apply counts a proxy once for an account, however many transfers it has.
func (s *sharedTransfers) apply(list *openList) {
	for i := range list.transfers {
		t := &list.transfers[i]
		t.apply(s.proxies - list.proxiesBefore)
		t.to.openTransfers--
		if t.to.openTransfers == 0 {
			t.to.addProxies(s.kind, s.proxies-t.to.proxiesBefore)
		}
	}
}

func (s *sharedTransfers) applyAll() {
	for _, list := range s.open {
		s.apply(list)
	}
	s.open = map[xdslist.Key[transfer]]*openList{}
}
