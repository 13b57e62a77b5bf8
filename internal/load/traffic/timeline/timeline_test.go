package timeline_test

import (
	"math/bits"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

var newYear = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestSetAgreesWithBits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	const otherBits = 0b11<<10 | 0b111<<20
	days := func(first, last int) timeline.Set {
		return timeline.Days(newYear.AddDate(0, 0, first), newYear.AddDate(0, 0, last))
	}
	other := days(10, 11).Union(days(20, 22))
	for range 200 {
		var set, decoded timeline.Set
		var want uint64
		for range 1 + random.IntN(6) {
			first, length := random.IntN(50), 1+random.IntN(10)
			noon := newYear.AddDate(0, 0, first).Add(12 * time.Hour)
			set = set.Union(timeline.Days(noon, noon.AddDate(0, 0, length-1)))
			want |= (1<<length - 1) << first
		}
		text, _ := set.MarshalText()
		if err := decoded.UnmarshalText(text); err != nil {
			t.Fatal(err)
		}
		var weekdays uint64
		for rest := want; rest != 0; rest >>= 7 {
			weekdays |= rest & 0x7f
		}
		if decoded.HasEveryWeekday() != (weekdays == 0x7f) {
			t.Errorf("HasEveryWeekday of %s is %t", text, decoded.HasEveryWeekday())
		}
		for name, c := range map[string]struct {
			got  time.Duration
			days int
		}{
			"Length":    {decoded.Length(), bits.OnesCount64(want)},
			"Observed":  {decoded.Observed(), bits.OnesCount64(want) - 1},
			"Before":    {decoded.Before(newYear.AddDate(0, 0, 30)).Length(), bits.OnesCount64(want & (1<<30 - 1))},
			"After":     {decoded.After(newYear.AddDate(0, 0, 30)).Length(), bits.OnesCount64(want >> 30)},
			"Without":   {decoded.Without(other).Length(), bits.OnesCount64(want &^ otherBits)},
			"Intersect": {decoded.Intersect(other).Length(), bits.OnesCount64(want & otherBits)},
			"Start":     {decoded.Start().Sub(newYear), bits.TrailingZeros64(want)},
			"End":       {decoded.End().Sub(newYear), bits.Len64(want)},
		} {
			if c.got != time.Duration(c.days)*timeline.Day {
				t.Errorf("%s of %s is %s, want %d days", name, text, c.got, c.days)
			}
		}
	}
}

func TestExactTimesLoseNoDay(t *testing.T) {
	if got := timeline.Between(newYear, newYear.Add(timeline.Week)).Observed(); got != timeline.Week {
		t.Errorf("got %s", got)
	}
}
