package groundtruth

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// schedule selects days of a history. Day 0 is the first day of the data.
type schedule func(day int) bool

func never(int) bool { return false }

// repeating selects the first day, and every interval days until the last.
func repeating(first, last, interval int) schedule {
	return func(day int) bool { return first <= day && day <= last && (day-first)%interval == 0 }
}

func (s schedule) or(other schedule) schedule {
	return func(day int) bool { return s(day) || other(day) }
}

func (s schedule) and(other schedule) schedule {
	return func(day int) bool { return s(day) && other(day) }
}

// inPodsOf returns the days on which a counter exists, if the pods are replaced at an interval. It lasts as long as its pod.
func (s schedule) inPodsOf(interval int) schedule {
	return func(day int) bool {
		for earlier := day - day%interval; earlier <= day; earlier++ {
			if s(earlier) {
				return true
			}
		}
		return false
	}
}

// trafficFile builds what --save-traffic would have written between the start and today.
type trafficFile struct {
	savedtraffic.File
	start time.Time
	today int
}

func (f *trafficFile) add(list *[]savedtraffic.Series, l labels, on schedule) {
	var s savedtraffic.Series
	s.Metric, _ = json.Marshal(l) // strings always have an encoding
	for day := range f.today + 1 {
		if date := f.start.AddDate(0, 0, day); on(day) {
			s.Days = s.Days.Union(timeline.Days(date, date))
		}
	}
	if !s.Days.IsZero() {
		*list = append(*list, s)
	}
}

func (f *trafficFile) addProxy(w *workload, scraped schedule) {
	f.add(&f.Proxies, labels{"namespace": w.namespace, "pod": w.name + "-*-*"}, scraped)
}

// addSeries adds a client's series of HTTP requests. The other labels replace the defaults.
func (f *trafficFile) addSeries(client *workload, host string, on schedule, other ...labels) {
	l := labels{
		"reporter": "source", "request_protocol": "http", "destination_service": host,
		"source_workload_namespace": client.namespace, "source_workload": client.name,
	}
	for _, more := range other {
		maps.Copy(l, more)
	}
	f.add(&f.Data.Result, l, on)
}

func activity(a savedtraffic.Activity) labels { return labels{savedtraffic.ActivityLabel: string(a)} }
