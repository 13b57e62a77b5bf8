package traffic_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

func TestDropEndedCalls(t *testing.T) {
	type data = map[string][]int // for each series, the first and last days of its periods, counted back from the end
	call := func(reporter, client, server, protocol string) string {
		return fmt.Sprintf(`{"reporter":%q,"source_workload_namespace":"shop","source_workload":%q,"request_protocol":%q,`+
			`"destination_service":"%s.shop.svc.cluster.local","destination_workload_namespace":"shop","destination_workload":%[4]q}`,
			reporter, client, protocol, server)
	}
	pod := func(name string) string { return `{"namespace":"shop","pod":"` + name + `-*-*"}` }
	in := func(cluster, series string) string { return `{"cluster":"` + cluster + `",` + series[1:] }
	grew := func(series string) string { return `{"mesh_audit_activity":"grew",` + series[1:] }
	var (
		always        = []int{900, 0}
		old           = []int{300, 200}
		web           = pod("web")
		tax           = call("source", "web", "tax", "http")
		taxAtServer   = call("destination", "web", "tax", "http")
		other         = call("source", "cart", "stock", "http")
		otherAtServer = call("destination", "cart", "stock", "http")
	)
	for name, c := range map[string]struct {
		saved, flags data
		hasEnded     bool
	}{
		"100 days":            {saved: data{tax: {129, 100}, web: always}, hasEnded: true},
		"seen on 29 days":     {saved: data{tax: {128, 100}, web: always}},
		"one request":         {saved: data{tax: old, grew(tax): {300, 300}, grew(other): always, web: always}},
		"grew on 29 days":     {saved: data{tax: old, grew(tax): {300, 272}, grew(other): always, web: always}},
		"grew on 30 days":     {saved: data{tax: old, grew(tax): {300, 271}, grew(other): always, web: always}, hasEnded: true},
		"saved before growth": {saved: data{tax: old, grew(other): {150, 0}, web: always}, hasEnded: true},
		"99 days":             {saved: data{tax: {200, 99}, web: always}},
		"rare, 399 days":      {saved: data{tax: {404, 399}, web: always}},
		"rare, 400 days":      {saved: data{tax: {405, 400}, web: always}, hasEnded: true},
		"paused for 100 days": {saved: data{tax: {340, 311, 210, 200}, web: always}},
		"paused for 99 days":  {saved: data{tax: {340, 310, 210, 200}, web: always}, hasEnded: true},
		"gaps in the scrapes": {saved: data{tax: old, web: {900, 141, 139, 71, 69, 0}}},
		"similar pod name":    {saved: data{tax: old, pod("web-api"): always}},
		"TCP counter dropped": {saved: data{call("source", "web", "tax", "tcp"): old, web: always}},
		"client metrics off":  {saved: data{tax: old, web: always, call("destination", "web", "stock", "http"): always}},
		"server still has it": {saved: data{tax: old, web: always, taxAtServer: {5, 5}}},
		"retired client":      {saved: data{tax: old, taxAtServer: old, pod("tax"): always, otherAtServer: always}, hasEnded: true},
		"server metrics off":  {saved: data{tax: old, taxAtServer: old, pod("tax"): always}},
		"another cluster":     {saved: data{in("east", tax): old, in("west", web): always}},
		"days of the flags":   {saved: data{tax: {200, 110}, web: {900, 30}}, flags: data{web: {29, 0}}, hasEnded: true},
		"call of the flags":   {saved: data{web: always}, flags: data{tax: old}},
	} {
		t.Run(name, func(t *testing.T) {
			end := time.Date(2026, time.March, 31, 12, 0, 0, 0, time.UTC)
			var seen traffic.Seen
			for name, all := range map[string]data{"saved": c.saved, "flags": c.flags} {
				var file savedtraffic.File
				add := func(labels string, ages []int) {
					series := savedtraffic.Series{Metric: []byte(labels)}
					for age := range slices.Chunk(ages, 2) {
						series.Days = series.Days.Union(timeline.Days(end.AddDate(0, 0, -age[0]), end.AddDate(0, 0, -age[1])))
					}
					file.Data.Result = append(file.Data.Result, series)
				}
				add(other, always)
				for labels, ages := range all {
					add(labels, ages)
				}
				err := seen.ReadNamed(name, bytes.NewReader(file.Bytes()))
				if err != nil {
					t.Fatal(err)
				}
			}
			seen.DropEndedCalls([]string{"saved"})
			if seen.Called("tax.shop.svc.cluster.local", []string{"shop/web"}) == c.hasEnded {
				t.Fatalf("want ended = %t, got %v", c.hasEnded, seen.EndedCalls())
			}
			if !seen.Called("stock.shop.svc.cluster.local", []string{"shop/cart"}) {
				t.Error("a current call was dropped")
			}
			mightRecur := c.hasEnded && slices.Min(c.saved[tax]) < 400
			if got := seen.MightRecur(); (len(got) > 0) != mightRecur {
				t.Errorf("want a call that might recur = %t, got %v", mightRecur, got)
			}
			if c.hasEnded {
				want := end.AddDate(0, 0, -slices.Min(c.saved[tax])).Format(time.DateOnly)
				if ended := seen.EndedCalls(); len(ended) != 1 || ended[0].LastDay.Format(time.DateOnly) != want {
					t.Errorf("got %v, want one call that ended on %s", ended, want)
				}
			}
		})
	}
}

func TestConflictMarkers(t *testing.T) {
	const start = `{"formatVersion":4,"status":"success","data":{"result":[` + "\n"
	const conflict = "<<<<<<< HEAD\n{\"metric\":{}}\n=======\n{\"metric\":{}}\n>>>>>>> main\n]}}\n"
	for text, line := range map[string]int{start + conflict: 2, conflict: 1, strings.ReplaceAll(start+conflict, "\n", "\r\n"): 2} {
		err := new(traffic.Seen).Read(strings.NewReader(text))
		if want := fmt.Sprintf("line %d has a Git conflict marker. Take either side", line); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

// A yearly call can fall in a gap of the metrics. The last call was 420 days ago.
func TestCallMightRecurAfterGap(t *testing.T) {
	end := time.Date(2026, time.March, 31, 12, 0, 0, 0, time.UTC)
	days := func(first, last int) timeline.Set {
		return timeline.Days(end.AddDate(0, 0, -first), end.AddDate(0, 0, -last))
	}
	call := func(server string) []byte {
		return fmt.Appendf(nil, `{"reporter":"source","source_workload_namespace":"shop","source_workload":"web",`+
			`"request_protocol":"http","destination_service":"%s.shop.svc.cluster.local"}`, server)
	}
	for name, c := range map[string]struct {
		scraped    timeline.Set
		mightRecur bool
	}{
		"no gap":                 {days(500, 0), false},
		"400 days after the gap": {days(500, 410).Union(days(399, 0)), false},
		"399 days after the gap": {days(500, 410).Union(days(398, 0)), true},
		"a gap of 41 days":       {days(500, 301).Union(days(259, 0)), true},
	} {
		var file savedtraffic.File
		file.Data.Result = []savedtraffic.Series{{Metric: call("tax"), Days: days(480, 420)}, {Metric: call("cart"), Days: c.scraped}}
		var seen traffic.Seen
		err := seen.ReadNamed("saved", bytes.NewReader(file.Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		seen.DropEndedCalls([]string{"saved"})
		if len(seen.EndedCalls()) != 1 || (len(seen.MightRecur()) > 0) != c.mightRecur {
			t.Errorf("%s: ended %v, might recur %v", name, seen.EndedCalls(), seen.MightRecur())
		}
	}
}
