package effect

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// HasProxies reports whether there was anything to compare.
func HasProxies(d *result.Diff) bool {
	return d.Unchanged || KeepsProxy(&d.Summary) || d.Summary.Added+d.Summary.Removed > 0
}

// KeepsProxy reports whether a proxy exists on both sides. An idle one is not counted, but it has a size.
func KeepsProxy(s *result.DiffSummary) bool { return s.Proxies > 0 || s.MostGrowth.Base > 0 }
