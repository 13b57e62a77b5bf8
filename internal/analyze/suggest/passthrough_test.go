package suggest

import (
	"strconv"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/shared/timeline"
)

func TestBeginningOfAFailure(t *testing.T) {
	// The last digit is the last day.
	for name, c := range map[string]struct {
		failed string
		days   time.Duration
	}{
		"never":                      {"0", 0},
		"today":                      {"1", 1},
		"for a week":                 {"1111111", 7},
		"for 8 days":                 {"11111111", 0},
		"ended 3 days ago":           {"111000", 6},
		"ended a week ago":           {"10000000", 0},
		"every other day":            {"1010101", 7},
		"every other day, for long":  {"101010101", 0},
		"weekly":                     {"1_0000001", 0},
		"weekly, for long":           {"1_0000001_0000001", 0},
		"again after 9 quiet days":   {"11111_000000000_11", 2},
		"a second outage in a week":  {"111_000_111", 3},
		"the whole width of the set": {"11111111_11111111_11111111_11111111_11111111_11111111_11111111_11111111", 0},
	} {
		failed, err := strconv.ParseUint("0b"+c.failed, 0, 64)
		if got := beginning(traffic.Days(failed)); err != nil || got != c.days*timeline.Day {
			t.Errorf("%s: got %v, %v, want %d days", name, got, err, c.days)
		}
	}
}
