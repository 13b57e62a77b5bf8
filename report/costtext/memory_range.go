package costtext

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// MemoryRange has the lowest and the highest memory of some proxies, in bytes. It is zero if none is known.
type MemoryRange struct{ Lowest, Highest int64 }

// With adds a proxy. It ignores 0, which means unknown.
func (r MemoryRange) With(bytes int64) MemoryRange { return r.Union(MemoryRange{bytes, bytes}) }

// Union combines the proxies of two ranges.
func (r MemoryRange) Union(other MemoryRange) MemoryRange {
	switch {
	case other.Highest == 0:
		return r
	case r.Highest == 0:
		return other
	}
	return MemoryRange{min(r.Lowest, other.Lowest), max(r.Highest, other.Highest)}
}

// String returns the highest value if it is within 10% of all others, and otherwise a range such as "120-363 MiB".
func (r MemoryRange) String() string {
	if r.Highest == 0 {
		return "-"
	}
	lowest, highest := textui.Memory(r.Lowest), textui.Memory(r.Highest)
	if 10*r.Highest < 11*r.Lowest || lowest == highest {
		return highest
	}
	_, unit, _ := strings.Cut(highest, " ")
	return strings.TrimSuffix(lowest, " "+unit) + "-" + highest
}
