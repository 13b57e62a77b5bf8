package reach

import "github.com/mesh-audit/mesh-audit/internal/dataplane"

// Unchanged remembers the searches that found no difference, and in which no outcome depended on the release of Envoy.
// A comparison of the same base with another head skips them if that head differs only in the releases of Envoy on their paths.
// It does not report their gaps and StillFails again. The zero value is empty.
type Unchanged struct{ searches map[searchKey]bool }

// searchKey identifies the search for the requests from one client to one destination.
type searchKey struct {
	sources [2]dataplane.Source
	request requestKey
	scheme  dataplane.Scheme
	host    hostPort
	configs [2]uint64
}

func searchKeyOf(d *Destination, client *Client, g group) searchKey {
	r := &d.Request
	return searchKey{client.Sources, keyOf(r), r.Scheme, hostPort{r.Host, r.Port}, g.configs}
}

func (u *Unchanged) add(key searchKey) {
	if u.searches == nil {
		u.searches = map[searchKey]bool{}
	}
	u.searches[key] = true
}
