package capacity_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// fitted is a mesh with 5,000 endpoints, of which each connection is sent 1,000 clusters, and
// pods with 10 to 400 connections.
func fitted(t *testing.T) capacity.Question {
	t.Helper()
	read, err := load.Bytes(t.Context(), "istiod.yaml", []byte(fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "memory: 4Gi")), "")
	if err != nil {
		t.Fatal(err)
	}
	a := &result.Audit{Groups: []result.Group{{ID: "g"}}, Proxies: []result.Proxy{{Revision: "default", Group: "g"}}}
	a.Groups[0].Counts.CDS, a.Groups[0].Bytes.Total, a.Mesh.EndpointRows = 1000, 1_000_000, 5000
	a.Mesh.ControlPlanes = []result.ControlPlane{{Revision: "default", Version: "1.31.0", Ref: result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"}}}
	q := capacity.Question{Snapshot: read.Snapshot(), Audit: a}
	for n := range 40 {
		q.Scrapes = append(q.Scrapes, capacity.Scrape{Pod: fmt.Sprintf("pod-%d", n), Connections: 10 * (n + 1)})
	}
	return q
}

// TestFit: coefficients that were put in come out of noisy samples, each within three of the
// standard errors that are told, and these are small; and an estimate uses them.
func TestFit(t *testing.T) {
	q := fitted(t)
	i := capacity.Estimate(q).Istiods[0]
	random := rand.New(rand.NewPCG(1, 2))
	noisy := func(memory func(*result.ScrapedPod) float64) []capacity.Sample {
		var out []capacity.Sample
		for n := range i.Scraped.Pods {
			p := &i.Scraped.Pods[n]
			m := memory(p) + 20e6*random.NormFloat64()
			out = append(out, capacity.Sample{Pod: p.Name, Connections: float64(p.Connections), Memory: m, Others: map[string]float64{"same order": math.Exp(float64(n)), "noise": random.Float64()}})
		}
		return out
	}
	near := func(what string, have, failure, want, most float64) {
		t.Helper()
		if math.Abs(have-want) > 3*failure || failure > most*want {
			t.Errorf("%s: %.4g ± %.2g, want %.4g", what, have, failure, want)
		}
	}
	f, err := capacity.Fit(&i, noisy(func(p *result.ScrapedPod) float64 { return 100e6 + 1.5*float64(p.Quiet) }))
	if err != nil {
		t.Fatal(err)
	}
	near("base", f.Sent.Base, f.Sent.BaseError, 100e6, 0.15)
	near("factor", f.Sent.Slope, f.Sent.SlopeError, 1.5, 0.03)
	if c := f.Candidates[0]; c.Name != "same order" || c.Spearman < 0.97 || math.Abs(f.Candidates[1].Spearman) > 0.5 {
		t.Errorf("%+v", f.Candidates)
	}
	q.Calibration = f.Calibration()
	for n, p := range capacity.Estimate(q).Istiods[0].Scraped.Pods {
		if want := 100e6 + 1.5*float64(i.Scraped.Pods[n].Quiet); math.Abs(float64(p.Quiet)-want) > 0.03*want {
			t.Errorf("%d connections: %d bytes after the calibration, want %.0f", p.Connections, p.Quiet, want)
		}
	}

	if f, err = capacity.Fit(&i, noisy(func(p *result.ScrapedPod) float64 { return 240e6 + 400*5000*float64(p.Connections) })); err != nil {
		t.Fatal(err)
	}
	near("published base", f.Published.Base, f.Published.BaseError, 240e6, 0.05)
	near("published slope", f.Published.Slope, f.Published.SlopeError, 400, 0.05)
}

func TestFitRefuses(t *testing.T) {
	i := capacity.Estimate(fitted(t)).Istiods[0]
	random := rand.New(rand.NewPCG(3, 4))
	for want, of := range map[string]func(n int) capacity.Sample{
		"found 9 metric samples":    func(n int) capacity.Sample { return capacity.Sample{Memory: float64(n), Connections: float64(n)} },
		"varies too little":         func(int) capacity.Sample { return capacity.Sample{Memory: random.Float64() * 1e9, Connections: 100} },
		"same value in all samples": func(n int) capacity.Sample { return capacity.Sample{Memory: 1e9, Connections: float64(n)} },
		"memory does not correlate": func(n int) capacity.Sample {
			return capacity.Sample{Memory: random.Float64() * 1e9, Connections: float64(n)}
		},
		"does not correlate with its connections": func(n int) capacity.Sample {
			return capacity.Sample{Memory: 1e9 - 1e6*float64(n), Connections: float64(n)}
		},
	} {
		many := 60
		if strings.HasPrefix(want, "found 9") {
			many = 9
		}
		var list []capacity.Sample
		for n := range many {
			list = append(list, of(n))
		}
		if _, err := capacity.Fit(&i, list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// TestLeak: four pods whose connections grow over a day leak 20 MB an hour each. The factor that
// was put in comes out all the same, with the base of the last hour. Where all pods have the same
// connections, as many more each hour, nobody can tell a leak from them, which is said.
func TestLeak(t *testing.T) {
	i := capacity.Estimate(fitted(t)).Istiods[0]
	random := rand.New(rand.NewPCG(5, 6))
	samples := func(apart int) []capacity.Sample {
		var out []capacity.Sample
		for hour := range 24 {
			for pod := range 4 {
				p := i.Scraped.Pods[4+apart*pod+hour]
				out = append(out, capacity.Sample{Connections: float64(p.Connections), Memory: 1.5*float64(p.Quiet) + 20e6*float64(hour) + 5e6*random.NormFloat64(),
					Others: map[string]float64{capacity.Time: 1.7e9 + 3600*float64(hour)}})
			}
		}
		return out
	}
	f, err := capacity.Fit(&i, samples(4))
	if err != nil || math.Abs(f.Sent.Slope-1.5) > 3*f.Sent.SlopeError || f.Sent.SlopeError > 0.05 || math.Abs(f.Sent.Growth-20e6) > 1e6 || math.Abs(f.Sent.Base-23*20e6) > 3*f.Sent.BaseError || f.Sent.Alike {
		t.Errorf("%v, %+v; want 1.5, and 20 MB an hour", err, f.Sent)
	}
	if f, err = capacity.Fit(&i, samples(0)); err != nil || !f.Sent.Alike {
		t.Errorf("%v, %+v: connections are like time", err, f.Sent)
	}
}
