package calls

import (
	"iter"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// exactDomains has the positions of the virtual hosts with a lowercase domain. Tables with the same number of
// virtual hosts can use one index, so each must check that its own virtual host has the domain.
type exactDomains struct {
	first  map[string]int
	others map[string][]int
}

func (x *exactDomains) add(domain string, position int) {
	first, known := x.first[domain]
	switch {
	case x.first == nil:
		x.first, x.others = map[string]int{domain: position}, map[string][]int{}
	case !known:
		x.first[domain] = position
	case first != position && !slices.Contains(x.others[domain], position):
		x.others[domain] = append(x.others[domain], position)
	}
}

func (x *exactDomains) positions(domain string) iter.Seq[int] {
	return func(yield func(int) bool) {
		first, known := x.first[domain]
		if !known || !yield(first) {
			return
		}
		for _, position := range x.others[domain] {
			if !yield(position) {
				return
			}
		}
	}
}

// wildcards are the lowercase wildcard domains of one table.
type wildcards struct {
	suffixes []wildcard // longest first
	prefixes []wildcard
	any      int // -1 if no virtual host has "*"
}

type wildcard struct {
	text string
	host int
}

// add indexes virtual hosts by position, and passes their other domains to exact. It does not change earlier copies of w.
func (w *wildcards) add(hosts iter.Seq2[int, *routev3.VirtualHost], exact *exactDomains) {
	var suffixes, prefixes []wildcard
	for i, vh := range hosts {
		for _, d := range vh.GetDomains() {
			d = strings.ToLower(d)
			switch {
			case d == "*":
				w.any = i
			case strings.HasPrefix(d, "*"):
				suffixes = append(suffixes, wildcard{d[1:], i})
			case strings.HasSuffix(d, "*"):
				prefixes = append(prefixes, wildcard{d[:len(d)-1], i})
			default:
				exact.add(d, i)
			}
		}
	}
	w.suffixes = longestFirst(w.suffixes, suffixes)
	w.prefixes = longestFirst(w.prefixes, prefixes)
}

// moved returns the wildcards that a similar list keeps, at their positions in it.
func (w *wildcards) moved(delta xdslist.Delta) *wildcards {
	move := func(all []wildcard) (kept []wildcard) {
		for _, old := range all {
			if position := delta.Position(old.host); position >= 0 {
				kept = append(kept, wildcard{old.text, position})
			}
		}
		return kept
	}
	return &wildcards{suffixes: move(w.suffixes), prefixes: move(w.prefixes), any: delta.Position(w.any)}
}

func longestFirst(sorted, added []wildcard) []wildcard {
	if len(added) == 0 {
		return sorted
	}
	all := slices.Concat(sorted, added)
	slices.SortStableFunc(all, func(x, y wildcard) int { return len(y.text) - len(x.text) })
	return all
}

// match returns the position of the virtual host for a lowercase authority, or -1.
func (w *wildcards) match(authority string) int {
	for _, suffix := range w.suffixes {
		if len(authority) > len(suffix.text) && strings.HasSuffix(authority, suffix.text) {
			return suffix.host
		}
	}
	for _, prefix := range w.prefixes {
		if len(authority) > len(prefix.text) && strings.HasPrefix(authority, prefix.text) {
			return prefix.host
		}
	}
	return w.any
}
