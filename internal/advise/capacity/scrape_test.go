package capacity_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// scraped is what istiod's port 15014 gives, as far as it is read.
const scraped = `# HELP pilot_info Pilot version and build information.
# TYPE pilot_info gauge
pilot_info{version="1.31.0"} 1
# TYPE pilot_xds gauge
pilot_xds{version="1.30.0"} %d
pilot_xds{version="1.31.0"} 10
# TYPE process_resident_memory_bytes gauge
process_resident_memory_bytes 1.5e+08
`

// TestScrapes: three pods with 20, 20 and 80 connections vary by √800 of a mean of 40, and
// chance would leave √(3/120). With one lost the fullest gets half of 20 more.
func TestScrapes(t *testing.T) {
	read, err := load.Bytes(t.Context(), "istiod.yaml", []byte(fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "memory: 4Gi")), "")
	if err != nil {
		t.Fatal(err)
	}
	a := &result.Audit{Groups: []result.Group{{ID: "g"}}, Proxies: []result.Proxy{{Revision: "default", Group: "g"}, {Revision: "default", Group: "g"}}}
	a.Groups[0].Counts.CDS, a.Groups[0].Bytes.Total = 100, 1000
	a.Mesh.ControlPlanes = []result.ControlPlane{{Revision: "default", Version: "1.31.0", Ref: result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"}}}
	q := capacity.Question{Snapshot: read.Snapshot(), Audit: a}
	for n, connections := range []int{10, 10, 70} {
		s, err := capacity.ParseScrape(fmt.Sprintf("dir/istiod-%d.txt", n), []byte(fmt.Sprintf(scraped, connections)))
		if err != nil {
			t.Fatal(err)
		}
		q.Scrapes = append(q.Scrapes, s)
	}
	i := capacity.Estimate(q).Istiods[0]
	if i.Load.Connections != 120 || i.Load.Names != 12000 || i.Settings.Replicas.Value != 3 {
		t.Errorf("%+v on %+v, want 120 connections with 100 clusters each on 3 pods", i.Load, i.Settings.Replicas)
	}
	if s := i.Scraped; s.Pods[2].Name != "istiod-2" || s.Pods[2].Connections != 80 || s.Pods[2].Resident != 150_000_000 ||
		fmt.Sprintf("%.3f %.3f", s.Variation, s.Floor) != "0.707 0.158" {
		t.Errorf("%+v", s)
	}
	if i.Scraped.Times != 0 {
		t.Errorf("150 MB are %v times what is predicted", i.Scraped.Times)
	}
	// A pod that uses three times what it is predicted to have at a peak is believed.
	peak := i.Scraped.Pods[2].Peak
	q.Scrapes[2].Resident = 3 * peak
	withPush := 3*peak + peak - i.Scraped.Pods[2].Quiet
	if now := capacity.Estimate(q).Istiods[0]; math.Abs(float64(now.Cases[0].Peak)/float64(withPush)-1) > 0.001 ||
		!strings.Contains(strings.Join(now.Assumed, "\n"), "3.0 times the predicted memory. The metrics show that istiod-2") {
		t.Errorf("%+v, %q, want a peak of %d", now.Cases[0], now.Assumed, withPush)
	}
	if now, lost := i.Cases[0], i.Cases[2]; now.Connections != 80 || lost.Connections != 90 {
		t.Errorf("the fullest has %d connections, and %d with one lost; want 80 and 90", now.Connections, lost.Connections)
	}
}

// TestScrapedPods: the fullest pod, and that with the next fullest lost, whose connections go to all
// others: 1400 + 1400/3. Where only some of the Deployment's pods were asked, the others have the
// rest of the mesh's connections, (400 - 40)/3, or as many as those that are known.
func TestScrapedPods(t *testing.T) {
	for _, c := range []struct {
		mesh          int
		scraped       []int
		now, lost     int
		unseenAssumed bool
	}{
		{3000, []int{1400, 1400, 100, 100}, 1400, 1867, false},
		{400, []int{40}, 120, 160, true},
		{4, []int{300}, 300, 400, true},
	} {
		read, err := load.Bytes(t.Context(), "istiod.yaml", []byte(fmt.Sprintf(istiodYAML, 4, "1", "0", "1.31.0", "", "cpu: 2, memory: 4Gi")), "")
		if err != nil {
			t.Fatal(err)
		}
		a := &result.Audit{Groups: []result.Group{{ID: "g"}}, Proxies: slices.Repeat([]result.Proxy{{Revision: "default", Group: "g"}}, c.mesh)}
		a.Mesh.ControlPlanes = []result.ControlPlane{{Revision: "default", Version: "1.31.0", Ref: result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"}}}
		q := capacity.Question{Snapshot: read.Snapshot(), Audit: a}
		for n, connections := range c.scraped {
			q.Scrapes = append(q.Scrapes, capacity.Scrape{Pod: fmt.Sprint(n), Connections: connections})
		}
		i := capacity.Estimate(q).Istiods[0]
		if now, lost := i.Cases[0], i.Cases[2]; i.Settings.Replicas.Value != 4 || now.Connections != c.now || lost.Connections != c.lost || len(i.Assumed) > 0 != c.unseenAssumed {
			t.Errorf("%v: %d, and %d with one lost, of %+v (%q); want %d and %d", c.scraped, now.Connections, lost.Connections, i.Settings.Replicas, i.Assumed, c.now, c.lost)
		}
	}
}

// TestScrapedMemory: what pods use more than is predicted counts in all cases, and no limit
// is advised below it.
func TestScrapedMemory(t *testing.T) {
	read, err := load.Bytes(t.Context(), "istiod.yaml", []byte(fmt.Sprintf(istiodYAML, 1, "1", "0", "1.31.0", "", "memory: 1Gi")), "")
	if err != nil {
		t.Fatal(err)
	}
	a := &result.Audit{Groups: []result.Group{{ID: "g"}}, Proxies: []result.Proxy{{Revision: "default", Group: "g"}}}
	a.Mesh.ControlPlanes = []result.ControlPlane{{Revision: "default", Version: "1.31.0", Ref: result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"}}}
	i := capacity.Estimate(capacity.Question{Snapshot: read.Snapshot(), Audit: a, Scrapes: []capacity.Scrape{{Pod: "a", Connections: 1, Resident: 1000 << 20}}}).Istiods[0]
	const push = 126 - 112 // MiB, from the constants of the two formulas
	if i.Verdict != result.Tight || i.Cases[0].Peak>>20 != 1000+push || i.Enough.Limit < 1000<<20 {
		t.Errorf("a pod uses 1000 of 1024 MiB: %s, %+v, %+v", i.Verdict, i.Cases[0], i.Enough)
	}
}

// The model predicts about 153 MiB between pushes for these 100 connections, and 168 MiB at the peak.
func TestMeasurementsDecideTheVerdict(t *testing.T) {
	read, err := load.Bytes(t.Context(), "istiod.yaml", []byte(fmt.Sprintf(istiodYAML, 1, "1", "0", "1.31.0", "", "memory: 2Gi")), "")
	if err != nil {
		t.Fatal(err)
	}
	a := &result.Audit{Groups: []result.Group{{ID: "g"}}, Proxies: slices.Repeat([]result.Proxy{{Revision: "default", Group: "g"}}, 100)}
	deployment := result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"}
	a.Mesh.ControlPlanes = []result.ControlPlane{{Revision: "default", Version: "1.31.0", Ref: deployment}}
	for name, c := range map[string]struct {
		resident, high int64 // MiB
		whatIf         capacity.WhatIf
		want           result.Verdict
	}{
		"calm week":                     {150, 300, capacity.WhatIf{}, result.Fits},
		"high near the limit":           {150, 2030, capacity.WhatIf{}, result.Tight},
		"high above the limit":          {150, 2100, capacity.WhatIf{}, result.Tight},
		"higher limit":                  {150, 2030, capacity.WhatIf{Memory: 4 << 30}, result.Fits},
		"limit near the high":           {150, 1000, capacity.WhatIf{Memory: 1 << 30}, result.Tight},
		"fewer connections":             {150, 2030, capacity.WhatIf{Connections: capacity.Amount{Times: 0.5}}, result.Fits},
		"more connections":              {150, 2030, capacity.WhatIf{Connections: capacity.Amount{Times: 2}}, result.Tight},
		"as predicted":                  {150, 0, capacity.WhatIf{Memory: 210 << 20}, result.Fits},
		"slightly above the prediction": {180, 0, capacity.WhatIf{Memory: 210 << 20}, result.Tight},
	} {
		pod := capacity.Scrape{Pod: "a", Connections: 100, Resident: c.resident << 20, Highest: c.high << 20}
		q := capacity.Question{Snapshot: read.Snapshot(), Audit: a, Scrapes: []capacity.Scrape{pod}, WhatIf: c.whatIf}
		got := capacity.Estimate(q).Istiods[0]
		if got.Verdict != c.want {
			t.Errorf("%s: got %q, want %q: %+v", name, got.Verdict, c.want, got.Cases)
		}
		if peak := got.Cases[0].Peak; peak < max(pod.Resident, pod.Highest) || got.Enough.Limit < peak {
			t.Errorf("%s: the peak %d or the limit %d is below a measurement", name, peak, got.Enough.Limit)
		}
	}

	// A change that removes 1 of 100 proxies saves at most 1% of the high.
	smaller := *a
	smaller.Proxies = a.Proxies[1:]
	got := capacity.Estimate(capacity.Question{
		Snapshot: read.Snapshot(), Audit: &smaller, Before: &capacity.Question{Snapshot: read.Snapshot(), Audit: a},
		Scrapes: []capacity.Scrape{{Pod: "a", Connections: 100, Resident: 150 << 20, Highest: 2000 << 20}},
	}).Istiods[0]
	if peak := got.Change.Peak; got.Verdict != result.Tight || peak.Base != 2000<<20 || peak.Head < 1980<<20 || peak.Head >= peak.Base {
		t.Errorf("a small change: got %q and %+v", got.Verdict, peak)
	}
}

func TestScrapeErrors(t *testing.T) {
	for text, want := range map[string]string{
		"kind: Pod\n":                   "not in Prometheus text format",
		"up 1\n":                        "not istiod metrics",
		"":                              "not istiod metrics",
		"pilot_info 1\npilot_xds NaN\n": "pilot_xds=NaN",
		"pilot_info 1\npilot_xds -4\n":  "pilot_xds=-4",
	} {
		if _, err := capacity.ParseScrape("a.txt", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
