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
		"one day of data":               {"x", false},
		"as old as the data":            {"xxxxxxx xxx", false},
		"weekly, as old as the data":    {"...x... ...x... ...x", false},
		"began on the second day":       {".xxxxxx xxxxxxx xxxxxxx", false},
		"older than the Sidecar":        {"....xx|x xxxxxxx", true},
		"newer Sidecar than the data":   {"....xxx|", true},
		"with a gap in the data":        {"xxx|???? ?????xx", true},
		"began in a gap of the data":    {"..|????? ?xxxxxx", false},
		"as old as the Sidecar":         {"......|x xxxxxxx", false},
		"before and after the Sidecar":  {"...xxxx .|....x", false},
		"began again":                   {"xxx|xxxx xxxx... xx", false},
		"a quiet day after the Sidecar": {"....xx|x xxx.xxx", true},
		"one day before the Sidecar":    {".....x|x xxx.???x", true},
		"a gap before the Sidecar":      {"..xx??|x xxx.xxx", true},
		"a gap without a failure":       {"....??|x xxx.xxx", false},
		"a blip, then a later outage":   {".....x|. xxxxxxx", false},
		"quiet days around a gap":       {"xxxxxxx| xx.???? ???.xxx", true},
		"a blip before the Sidecar":     {"....x.|x xxxxxxx", false},
		"weekly before the Sidecar":     {"....... ...x..|. ...x... ...x", true},
		"weekly, and a later outage":    {"...x... |...x... ..xx", false},
		"weekly, and a later task":      {"...x... |...x.x. ...x.x", false},
		"weekly, after a good run":      {"...x... |....... ...x", false},
		"irregular":                     {"xx.x..x xx.x.xx |..x...x x", true},
		"irregular, then an outage":     {".x.x.x. x.x.x.x |.x.xxx", false},
		"irregular, after a long pause": {"xx.x..x xx.x.xx |.....x", false},
		"alternating, then every day":   {".x.x.x. x.x.x.x |x.xxxxx", false},
		"six days a week":               {"xxxxx.x xxxxx.x |xxxxx.x xxxx", true},
		"six days a week, then seven":   {"xxxxx.x xxxxx.x |xxxxx.x xxxxxxx", false},
		"weekdays":                      {"xxx..xx |xxx..xx xx", true},
		"weekdays, and a later outage":  {"xxx..xx |xxx..xx xxxx", false},
	} {
		days := strings.ReplaceAll(c.days, " ", "")
		h := failureHistory(strings.ReplaceAll(days, "|", ""))
		if got := h.continuesFrom(strings.Index(days, "|")); got != c.isOld {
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

func TestFailuresAsOldAsTheData(t *testing.T) {
	for days, want := range map[string]bool{
		"x": true, "??xx?x": true, "...x......x": true, "xxx..xxxxx..xx": true, ".xx": false, "...x": false, "x......x": false,
		"x..x......x": true, "x......x......x": true, "xxxxxxxxxxx...xx": false,
	} {
		if got := failureHistory(days).isAsOldAsData(); got != want {
			t.Errorf("%s: got %t", days, got)
		}
	}
}
