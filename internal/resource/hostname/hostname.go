// Package hostname compares Istio host names. A name that starts with "*" matches every name with
// the same suffix (Istio pkg/config/host/name.go).
package hostname

import "strings"

// IsWildcard reports a wildcard.
func IsWildcard(host string) bool { return strings.HasPrefix(host, "*") }

// Within reports that every name that a stands for is one of b's.
func Within(a, b string) bool {
	switch {
	case IsWildcard(a) && IsWildcard(b):
		return len(a) >= len(b) && strings.HasSuffix(a[1:], b[1:])
	case IsWildcard(b):
		return strings.HasSuffix(a, b[1:])
	}
	return a == b
}

// Overlap reports that a and b have a name in common.
func Overlap(a, b string) bool { return Within(a, b) || Within(b, a) }

// MoreSpecific orders host names as istiod does: exact names before wildcards, longer
// before shorter, then by the alphabet (Istio pkg/config/host/names.go).
func MoreSpecific(a, b string) bool {
	if wa, wb := IsWildcard(a), IsWildcard(b); wa != wb {
		return wb
	}
	if len(a) != len(b) {
		return len(a) > len(b)
	}
	return a < b
}

// MostSpecific returns the most specific of hosts that name is within, and whether there
// is one.
func MostSpecific(name string, hosts []string) (string, bool) {
	best, found := "", false
	for _, h := range hosts {
		if Within(name, h) && (!found || MoreSpecific(h, best)) {
			best, found = h, true
		}
	}
	return best, found
}
