package suggest

import (
	"strings"
	"testing"
)

func TestOldFailures(t *testing.T) {
	// Spaces separate the weeks, and a bar marks the creation of the first Sidecar.
	for name, c := range map[string]struct {
		days  string
		isOld bool
	}{
		"one day of data":               {"x", true},
		"as old as the data":            {"xxxxxxx xxx", true},
		"with a gap in the data":        {"xxx???? ?????xx", true},
		"began on the second day":       {".xxxxxx xxxxxxx xxxxxxx", false},
		"began in a gap of the data":    {"..????? ?xxxxxx", false},
		"began again":                   {"xxxxxxx xxxx... xx", false},
		"began again, long ago":         {"xxx..xx xxxxxxx xxxxxxx", false},
		"a third outage":                {"xxxxxxx x..xx.. .xx...x", false},
		"only the oldest counter":       {"x...... x", false},
		"weekly":                        {"...x... ...x... ...x", true},
		"weekly, with the oldest day":   {"x..x... ...x", true},
		"weekly, since the second week": {"....... ...x... ...x... ...x", false},
		"weekly, with a repaired blip":  {"...x... .x.x... ...x", true},
		"weekly, and a later outage":    {"...x... ...x... ..xx", false},
		"weekly, and a later task":      {"...x... ...x.x. ...x.x", false},
		"weekly, after a good run":      {"...x... ....... ...x", false},
		"daily, from a late weekday":    {".....xx xxxxxxx .....xx", false},
		"weekdays":                      {"xxx..xx xxx..xx xx", true},
		"weekdays, and a later outage":  {"xxx..xx xxx..xx xxxx", false},
		"twice a week, and an outage":   {".x..x.. .x..x.. .xx", false},
		"every other day":               {".x.x.x. x.x.x.x .x.x", true},
		"irregular":                     {"xx.x..x xx.x.xx ..x...x x", true},
		"irregular, then an outage":     {".x.x.x. x.x.x.x .x.xxx", false},
		"irregular, after a long pause": {"xx.x..x xx.x.xx .....x", false},
		"irregular, since a week":       {"....... x.x.x.x .x.x", false},
		"older than the Sidecar":        {"....xx|x xxxxxxx", true},
		"as old as the Sidecar":         {"......|x xxxxxxx", false},
		"before and after the Sidecar":  {"...xxxx .|....x", false},
		"one quiet day":                 {"xxxxxxx xx.xxxx xxxxxxx", true},
		"two separate quiet days":       {"xxxx.xx xx.xxxx xxxxx.x", true},
		"quiet days around a gap":       {"xxxxxxx xx.???? ???.xxx", true},
		"a quiet day after the Sidecar": {"....xx|x xxx.xxx", true},
		"a quiet day in an outage":      {"...xxxx xxx.xxx", false},
		"a blip before the Sidecar":     {"....x.|x xxxxxxx", false},
		"six weekdays, then an outage":  {"xxxxxx. xxxxxx. xxxxxxx", false},
		"alternating, then an outage":   {"xx.x.x. x.x.x.x .xxxxxx", false},
		"weekly before the Sidecar":     {"....... ...x..|. ...x... ...x", true},
	} {
		days := strings.ReplaceAll(c.days, " ", "")
		h := failureHistory(strings.ReplaceAll(days, "|", ""))
		if got := h.endsWithOldFailure(strings.Index(days, "|")); got != c.isOld {
			t.Errorf("%s: got %t for %s", name, got, c.days)
		}
	}
}

func TestOnset(t *testing.T) {
	// X marks the day on which the current failure began.
	for _, days := range []string{"..Xxx", "..Xx.xx", "xxxx...Xxx", "..xx.......Xx", "........X......x......x", "..???Xx"} {
		if got, want := failureHistory(strings.ToLower(days)).onset(0), strings.Index(days, "X"); got != want {
			t.Errorf("%s: got day %d, want %d", days, got, want)
		}
	}
}
