package traffic

import (
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// presence is the time for which the data has some proxy or some kind of series. The zero value means never.
// Undated days count as consecutive, and as the most recent ones.
type presence struct {
	period
	unknown bool // a file has it without showing for how long
}

func presenceOf(observed period, file *source) presence {
	observed = observed.or(file.period)
	if observed.isUnknown() && file.format == logFormat { // lines without a time can be from a single second
		observed.undated = time.Second
	}
	return presence{observed, observed.isUnknown()}
}

func (p presence) isEmpty() bool { return !p.unknown && p.isUnknown() }

func (p presence) length() time.Duration { return max(p.undated, p.dates.Observed()) }

func (p presence) union(other presence) presence {
	return presence{p.period.union(other.period), p.unknown || other.unknown}
}

// during returns the part of p in which the other is present too. end is the end of the dated data.
func (p presence) during(other presence, end time.Time) presence {
	switch {
	case other.unknown:
		return p
	case other.isEmpty():
		return presence{}
	}
	dates := p.dates.Intersect(other.dates)
	if other.undated > 0 {
		dates = dates.Union(p.dates.After(end.Add(-other.undated)))
	}
	return presence{period{dates, min(p.undated, max(other.undated, other.dates.Length()))}, p.unknown}
}

func (p presence) without(other presence) presence {
	return presence{period{p.dates.Without(other.dates), max(p.undated-other.undated, 0)}, p.unknown && !other.unknown}
}

// isCurrent reports whether the presence might include the week before the end of the data.
func (p presence) isCurrent(end time.Time) bool {
	return p.unknown || p.undated > 0 || !p.dates.IsZero() && end.Sub(p.dates.End()) < timeline.Week
}

// byCluster is keyed by the result of clusterOf.
type byCluster map[string]presence

// in returns the presence in one cluster, or in any cluster for "". Series without a cluster label count for each.
func (b byCluster) in(cluster string) (p presence) {
	for name, own := range b {
		if name == cluster || name == "" || cluster == "" {
			p = p.union(own)
		}
	}
	return p
}

func addPresence[K comparable](m map[K]byCluster, key K, cluster string, p presence) {
	if m[key] == nil {
		m[key] = byCluster{}
	}
	m[key][cluster] = m[key][cluster].union(p)
}
