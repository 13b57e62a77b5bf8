package effect

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// HasProxies reports whether there was anything to compare.
func HasProxies(d *result.Diff) bool { return HasRealProxies(d) || d.Summary.AssumedSidecars > 0 }

// HasRealProxies is like HasProxies, without the assumed sidecars.
func HasRealProxies(d *result.Diff) bool {
	s := &d.Summary
	return d.Unchanged || KeepsProxy(s) || s.Added+s.Removed+s.IdleAdded+s.IdleRemoved > 0
}

// KeepsProxy reports whether a running or idle proxy exists on both sides.
func KeepsProxy(s *result.DiffSummary) bool { return s.Proxies+s.Idle > 0 }
