package history

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// zones tells which times rest on a zone that no file has, with the one that would have them
// begin when the others do.
func zones(sources []Source) []string {
	out := []string{}
	told := int64(math.MaxInt64)
	for _, src := range sources {
		if src.Zone == nil {
			told = min(told, src.begins())
		}
	}
	files := map[string][]string{} // by what is said of them
	for _, src := range sources {
		if src.Zone == nil {
			continue
		}
		text := fmt.Sprintf("are in time zone %s (use --time-zone to change this)", src.Zone)
		const step = 30 * time.Minute // nearly all zones differ by a multiple
		exactly := time.Duration(src.begins()-told) * time.Millisecond
		if off := exactly.Round(step); told != math.MaxInt64 && off != 0 && off.Abs() <= 14*time.Hour && (exactly-off).Abs() <= 2*time.Minute {
			text += fmt.Sprintf("; this time zone may be wrong, because the other files begin %g h %s",
				off.Abs().Hours(), map[bool]string{true: "earlier", false: "later"}[off > 0])
		}
		files[text] = append(files[text], src.Name)
	}
	for _, text := range slices.Sorted(maps.Keys(files)) {
		out = append(out, fmt.Sprintf("the timestamps in %s %s", strings.Join(files[text], ", "), text))
	}
	return out
}

// begins is the time of the first point of a file.
func (src *Source) begins() int64 {
	first := int64(math.MaxInt64)
	for _, s := range src.Series {
		first = min(first, s.Points[0].Time)
	}
	return first
}
