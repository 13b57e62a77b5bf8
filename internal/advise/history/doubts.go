package history

import (
	"fmt"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// rounded is how far above 1 a quotient of two rates may be that is 1.
const rounded = 1.05

// scale makes parts of 1 of a file's throttled periods; as is like in result.Taken. Grafana
// exports either: a panel's unit may be percent (0 to 100) or percentunit (0 to 1), and raw
// values do not tell which.
func (src *Source) scale() (by float64, as string) {
	most := 0.0
	for _, s := range src.Series {
		if s.Percent {
			return 1, ""
		}
		if _, named := known[s.Name]; !named {
			most = max(most, highestOf(s.Points))
		}
	}
	switch {
	case src.What == ThrottledPercent:
		return 0.01, ""
	case src.What != Throttled || most < 0.01:
		return 1, ""
	case most > rounded:
		return 0.01, "percentages, because some values exceed 1"
	}
	return 1, fmt.Sprintf(
		"ratios from 0 to 1, so the peak of %.2g means that %.0f%% of CPU periods were throttled. If the values are percentages, use %s=%s",
		most, 100*most, ThrottledPercent, src.Name)
}

func highestOf(points []series.Point) float64 {
	most := 0.0
	for _, p := range points {
		most = max(most, p.Value)
	}
	return most
}

func scaled(points []series.Point, by float64) []series.Point {
	out := slices.Clone(points)
	for i := range out {
		out[i].Value *= by
		if out[i].Value > 1 && out[i].Value <= rounded {
			out[i].Value = 1
		}
	}
	return out
}

// twins are series that are called the same, though they are of no one metric, as those of a
// panel with several queries; by their index, with the reason.
func (src *Source) twins() map[int]string {
	out, seen := map[int]string{}, map[string]int{}
	for i := range src.Series {
		s := &src.Series[i]
		if s.Name != "" {
			continue
		}
		name := fmt.Sprint(s.Legend, s.Labels)
		if before, twice := seen[name]; twice && overlap(s.Points, src.Series[before].Points) {
			out[i] = "several series have the same name; export each query to a separate file"
			out[before] = out[i]
		}
		seen[name] = i
	}
	return out
}

// overlap says whether two series, neither of them empty, are of the same time.
func overlap(a, b []series.Point) bool {
	return a[0].Time <= b[len(b)-1].Time && b[0].Time <= a[len(a)-1].Time
}

// impossible says why the values of a series cannot be what it is said to be of; empty: they
// can be.
func (t *taken) impossible() string {
	if t.counter || len(t.points) == 0 {
		return ""
	}
	least, most := t.points[0].Value, t.points[0].Value
	for _, p := range t.points {
		least, most = min(least, p.Value), max(most, p.Value)
	}
	const someMemory = 1 << 20 // bytes; the smallest istiod has a multiple of it
	switch {
	case least < 0:
		return "the time series has negative values"
	case t.what == Connections && slices.ContainsFunc(t.points, func(p series.Point) bool { return p.Value != math.Trunc(p.Value) }):
		return "connection counts must be whole numbers; check that the query does not average them"
	case t.what == Connections && most > 1e6:
		return "connection counts exceed one million; check that the query uses pilot_xds"
	case (t.what == Memory || t.what == MemoryLimit) && most > 0 && most < someMemory:
		return "memory values are below 1 MB; export them in bytes"
	case (t.what == Memory || t.what == MemoryLimit) && most > 1e15:
		return "memory values exceed 1 PB; check the query"
	case (t.what == CPU || t.what == CPULimit) && most > 256:
		return "CPU usage values exceed 256 cores; if the metric is a counter, use rate() in the query"
	case t.what == Throttled && most > 1:
		return "throttling exceeds 100%; if the metric is a counter, use rate() in the query"
	}
	return ""
}
