package calls

import (
	"maps"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// table is the route configuration of one proxy.
type table struct {
	*hostList
	overrides map[int]*routev3.VirtualHost // see Messages.Overrides
	wildcards *wildcards                   // including those of the overrides; nil until they are indexed
}

// hostList is a route configuration without overrides, which proxies can share.
type hostList struct {
	message *routev3.RouteConfiguration
	exact   *exactDomains
	listed  *wildcards  // nil until the virtual hosts are indexed
	targets targetIndex // nil until hostsTo needs it

	// base is a similar list, or nil. exact then has only the virtual hosts that base lacks.
	base  *hostList
	delta xdslist.Delta
}

func newTable(message *routev3.RouteConfiguration, overrides map[int]*routev3.VirtualHost) *table {
	return &table{hostList: &hostList{message: message, exact: &exactDomains{}}, overrides: overrides}
}

func (t *table) size() int { return len(t.message.GetVirtualHosts()) }

func (t *table) at(position int) *routev3.VirtualHost {
	if override := t.overrides[position]; override != nil {
		return override
	}
	return t.message.GetVirtualHosts()[position]
}

// hosts yields the virtual hosts in order, with their positions.
func (t *table) hosts(yield func(int, *routev3.VirtualHost) bool) {
	for i := range t.size() {
		if !yield(i, t.at(i)) {
			return
		}
	}
}

// index runs when the first call needs the table.
func (t *table) index() {
	t.indexListed()
	t.wildcards = t.listed
	if len(t.overrides) > 0 {
		t.wildcards = new(*t.listed)
		t.wildcards.add(maps.All(t.overrides), t.exact)
	}
}

func (l *hostList) indexListed() {
	if l.listed != nil {
		return
	}
	hosts := l.message.GetVirtualHosts()
	if l.base == nil {
		l.listed = &wildcards{any: -1}
		l.listed.add(slices.All(hosts), l.exact)
		return
	}
	l.base.indexListed()
	l.listed = l.base.listed.moved(l.delta)
	for _, position := range l.delta.Added {
		l.listed.add(func(yield func(int, *routev3.VirtualHost) bool) { yield(position, hosts[position]) }, l.exact)
	}
}

// host finds the virtual host of an authority: exact, longest suffix, longest
// prefix, any (Envoy source/common/router/config_impl.cc). -1: none.
func (t *table) host(authority string) int {
	if t.wildcards == nil {
		t.index()
	}
	if t.message.GetIgnorePortInHostMatching() {
		authority, _ = splitPort(authority)
	}
	authority = strings.ToLower(authority)
	isAuthority := func(domain string) bool { return strings.ToLower(domain) == authority }
	last := -1
	try := func(position int) {
		if position > last && slices.ContainsFunc(t.at(position).GetDomains(), isAuthority) {
			last = position
		}
	}
	for position := range t.exact.positions(authority) {
		try(position)
	}
	if t.base != nil {
		for position := range t.base.exact.positions(authority) {
			try(t.delta.Position(position))
		}
	}
	if last >= 0 {
		return last
	}
	return t.wildcards.match(authority)
}
