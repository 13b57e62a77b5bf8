package calls

import (
	"math"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// table is a route configuration, indexed by domain once a call needs it.
type table struct {
	message  *routev3.RouteConfiguration
	indexed  bool
	exact    map[string]int // to virtual hosts
	suffixes []wildcard     // longest first
	prefixes []wildcard
	any      int

	// similar has the tables whose index others can extend. It can be nil.
	similar map[tableShape]*table
	// parent indexes the virtual hosts that both tables have at the same position. It can be nil.
	parent *table
	// irregular has the virtual hosts with wildcard or duplicate domains, which each table indexes itself.
	irregular map[int]bool
}

type tableShape struct {
	name  string
	hosts int
}

type wildcard struct {
	text string
	host int
}

// domainsPerService is the usual number of domains in the virtual host of a Kubernetes Service.
const domainsPerService = 5

func (t *table) index() {
	if t.indexed {
		return
	}
	hosts := t.message.GetVirtualHosts()
	shape, own := tableShape{t.message.GetName(), len(hosts)}, 0
	t.parent = t.similar[shape]
	for i := range hosts {
		if !t.inherits(i) {
			own++
		}
	}
	// The table of a large namespace is a poor parent, because all other namespaces lack its short names.
	// The limit is that of xdslist.Similar, which this package cannot import because the conformance module also compiles it.
	isBetterParent := t.parent == nil || own > 8+2*int(math.Sqrt(float64(len(hosts))))
	if isBetterParent && t.similar != nil {
		t.parent, t.similar[shape], own = nil, t, len(hosts)
	}
	t.indexed, t.exact, t.any, t.irregular = true, make(map[string]int, domainsPerService*own), -1, map[int]bool{}
	for i, vh := range hosts {
		if t.inherits(i) {
			continue
		}
		for _, d := range vh.GetDomains() {
			d = strings.ToLower(d)
			if earlier, duplicate := t.exact[d]; duplicate {
				t.irregular[earlier] = true
			} else if strings.Contains(d, "*") {
				t.irregular[i] = true
			}
			switch {
			case d == "*":
				t.any = i
			case strings.HasPrefix(d, "*"):
				t.suffixes = append(t.suffixes, wildcard{d[1:], i})
			case strings.HasSuffix(d, "*"):
				t.prefixes = append(t.prefixes, wildcard{d[:len(d)-1], i})
			default:
				t.exact[d] = i
			}
		}
	}
	longest := func(x, y wildcard) int { return len(y.text) - len(x.text) }
	slices.SortStableFunc(t.suffixes, longest)
	slices.SortStableFunc(t.prefixes, longest)
}

func (t *table) inherits(host int) bool {
	return t.parent != nil && t.parent.message.GetVirtualHosts()[host] == t.message.GetVirtualHosts()[host] && !t.parent.irregular[host]
}

// exactHost returns the last virtual host that has a domain.
func (t *table) exactHost(domain string) (host int, found bool) {
	if host, found = t.exact[domain]; t.parent != nil {
		if i, ok := t.parent.exact[domain]; ok && t.inherits(i) {
			return max(host, i), true
		}
	}
	return host, found
}

// host finds the virtual host of an authority: exact, longest suffix, longest
// prefix, any (Envoy source/common/router/config_impl.cc). -1: none.
func (t *table) host(authority string) int {
	t.index()
	if t.message.GetIgnorePortInHostMatching() {
		authority, _ = splitPort(authority)
	}
	authority = strings.ToLower(authority)
	if i, ok := t.exactHost(authority); ok {
		return i
	}
	for _, w := range t.suffixes {
		if len(authority) > len(w.text) && strings.HasSuffix(authority, w.text) {
			return w.host
		}
	}
	for _, w := range t.prefixes {
		if len(authority) > len(w.text) && strings.HasPrefix(authority, w.text) {
			return w.host
		}
	}
	return t.any
}
