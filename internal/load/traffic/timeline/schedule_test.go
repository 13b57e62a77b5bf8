package timeline

import (
	"testing"
	"time"
)

func TestScheduleRunsIn(t *testing.T) {
	var days Set
	if err := days.UnmarshalText([]byte("2026-03-02/2026-03-10,2026-03-20")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		text, zone string
		want       bool
	}{
		{"0 3 * * *", "", true},
		{"@monthly", "", false},
		{"0 0 2 * *", "", true},
		{"0 0 11 * *", "", false},
		{"0 3 15 * *", "", false},
		{"0 3 20 mar ?", "", true},
		{"0 3 15 * MON", "", true}, // either field can match
		{"0 3 2 3 *", "Asia/Tokyo", false},
		{"CRON_TZ=Asia/Tokyo 0 3 11 3 *", "", true},
		{"0 0 30 2 *", "", false},
	} {
		s, err := ParseSchedule(c.text, c.zone)
		if err != nil || s.RunsIn(days) != c.want {
			t.Errorf("%q in %q: want %t; error %v", c.text, c.zone, c.want, err)
		}
	}
}

func TestScheduleRunsInAny(t *testing.T) {
	for text, days := range map[string]time.Duration{"*/5 * * * *": 1, "@weekly": 7, "0 3 1 * *": 31, "0 3 1 */3 *": 92} {
		s, err := ParseSchedule(text, "")
		if err != nil || !s.RunsInAny(days*Day) || s.RunsInAny((days-1)*Day) {
			t.Errorf("%q: want a longest pause of %d days; error %v", text, days, err)
		}
	}
}

func TestInvalidSchedules(t *testing.T) {
	for text, zone := range map[string]string{"TZ=UTC": "", "${SCHEDULE}": "", "0 3 * *": "", "@daily": "Mars/Olympus"} {
		if _, err := ParseSchedule(text, zone); err == nil {
			t.Errorf("%q in %q is accepted", text, zone)
		}
	}
}
