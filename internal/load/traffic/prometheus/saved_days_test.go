package prometheus_test

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/prometheus"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
)

// storeAt has a daily, a weekly and a single call, as it was some days ago. Only the queries' ages are relative to that time.
func storeAt(daysAgo, retention int, daily string) *store {
	s := &store{samples: map[string][]time.Time{}}
	for age := daysAgo; age < daysAgo+retention; age++ {
		at := time.Now().Add(-time.Duration(age-daysAgo)*day - time.Hour)
		for name, isSent := range map[string]bool{daily: true, "weekly": age%7 == 0, "once": age == 12} {
			if isSent {
				s.samples[name] = append(s.samples[name], at)
			}
		}
	}
	return s
}

func readWith(t *testing.T, s *store, saved *savedtraffic.File) (file []byte, queries int) {
	var count atomic.Int64
	s.intercept = func(http.ResponseWriter, *http.Request, time.Duration) bool {
		count.Add(1)
		return false
	}
	client, err := prometheus.Connect(t.Context(), optionsFor(t, serve(t, s)), prometheus.TrafficMetrics)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	read, err := client.Traffic(t.Context(), prometheus.TrafficOptions{Activity: true, Saved: saved, Progress: func(int, int) {}})
	if err != nil {
		t.Fatal(err)
	}
	return read.File.Bytes(), int(count.Load())
}

func savedDaysAgo(t *testing.T, daysAgo, retention int) *savedtraffic.File {
	text, _ := readWith(t, storeAt(daysAgo, retention, "web"), nil)
	text = regexp.MustCompile(`\d{4}-\d\d-\d\d`).ReplaceAllFunc(text, func(date []byte) []byte {
		parsed, _ := time.Parse(time.DateOnly, string(date))
		return []byte(parsed.AddDate(0, 0, -daysAgo).Format(time.DateOnly))
	})
	name := filepath.Join(t.TempDir(), "traffic.json")
	if err := os.WriteFile(name, text, 0o600); err != nil {
		t.Fatal(err)
	}
	saved, err := savedtraffic.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func TestSavedDaysAreNotReadAgain(t *testing.T) {
	const queriesPerDay = 4
	// A run reads the days since the last one, the last saved day, and one or two samples.
	for name, c := range map[string]struct {
		daysAgo, savedRetention int
		now                     *store
		format, wantDays        int
	}{
		"next day":         {1, 35, storeAt(0, 36, "web"), savedtraffic.Version, 3},
		"short retention":  {1, 15, storeAt(0, 16, "web"), savedtraffic.Version, 4},
		"a week later":     {7, 35, storeAt(0, 42, "web"), savedtraffic.Version, 9},
		"another cluster":  {1, 35, storeAt(0, 36, "api"), savedtraffic.Version, 35},
		"longer retention": {1, 15, storeAt(0, 35, "web"), savedtraffic.Version, 35},
		"older format":     {1, 35, storeAt(0, 36, "web"), 3, 35},
	} {
		saved := savedDaysAgo(t, c.daysAgo, c.savedRetention)
		saved.FormatVersion = c.format
		want, _ := readWith(t, c.now, nil)
		got, queries := readWith(t, c.now, saved)
		if string(got) != string(want) || queries != queriesPerDay*c.wantDays {
			t.Errorf("%s: %d queries, want %d\n%s\nA full read gives\n%s", name, queries, queriesPerDay*c.wantDays, got, want)
		}
	}
}
