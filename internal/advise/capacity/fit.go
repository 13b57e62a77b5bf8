package capacity

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Sample is what a pod used, and what weighed on it, on average over some time.
type Sample struct {
	Pod         string
	Memory      float64 // bytes
	Connections float64
	Endpoints   float64            // of the mesh; 0: as in the estimate
	Others      map[string]float64 // that memory may follow; Time is one of them, or not told
}

// Time is that since the sample's container began, in seconds, which memory follows if it leaks, or
// the mesh grew.
const Time = "time"

// fewest is how many samples a fit needs.
const fewest = 10

// Fit fits both models of memory to samples of the pods of an istiod, as it was estimated
// without a calibration. It refuses samples that tell nothing, and says then only what memory
// goes with.
func Fit(i *result.Istiod, samples []Sample) (*result.Fit, error) {
	out := &result.Fit{APIVersion: result.APIVersion, Kind: result.KindFitReport, Revision: i.Revision, Samples: len(samples), Candidates: candidates(samples)}
	if len(samples) < fewest {
		return out, fmt.Errorf("found %d metric samples, but calibration needs at least %d (each pod provides one sample per 15 minutes); "+
			"export the memory and connection metrics for a longer period", len(samples), fewest)
	}
	n := len(samples)
	memory, sent, product := make([]float64, n), make([]float64, n), make([]float64, n)
	pods, off, all := map[string]bool{}, 0.0, 0.0
	for k, s := range samples {
		l := weigh(i, s.Connections, s.Endpoints)
		memory[k], sent[k], product[k] = s.Memory, l.quiet(), s.Connections*l.endpoints
		off += (memory[k] - sent[k]) * (memory[k] - sent[k])
		all += s.Connections
		pods[s.Pod] = true
	}
	out.Pods, out.Before = len(pods), int64(math.Sqrt(off/float64(n)))
	var err error
	if out.Sent, err = line(sent, memory, samples); err != nil {
		return out, err
	}
	if out.Published, err = line(product, memory, samples); err != nil {
		return out, err
	}
	mean := all / float64(n)
	out.Connection = int64(out.Sent.Slope * (weigh(i, mean+1, 0).quiet() - weigh(i, mean, 0).quiet()))
	return out, nil
}

// weigh is the load of a pod of an estimated istiod; 0 endpoints: as estimated.
func weigh(i *result.Istiod, connections, endpoints float64) *podLoad {
	l := (&istiod{}).loadOf(&i.Load, connections, &i.Settings)
	l.endpoints = cmp.Or(endpoints, l.endpoints)
	return &l
}

// line fits y = base + slope × x, and a growth over time beside it, if there is one: base is that of
// the end then. It refuses x that hardly vary, and y that do not follow it.
func line(x, y []float64, samples []Sample) (result.Line, error) {
	n := float64(len(x))
	mean, spread := stat.MeanStdDev(x, nil)
	if !(spread > 0.02*mean) {
		return result.Line{}, errors.New("the number of connections varies too little to calibrate the memory model; export metrics for a " +
			"period in which the connection count changes, or differs between istiod pods")
	}
	if slices.Min(y) == slices.Max(y) {
		return result.Line{}, errors.New("the memory metric has the same value in all samples; export istiod's memory usage, " +
			"not its limit or request")
	}
	var out result.Line
	g := growthOf(x, y, samples)
	if g.clear {
		out.Growth, y = 3600*g.slope, slices.Clone(y)
		floats.AddScaled(y, -g.slope, g.times)
	}
	out.R = stat.Correlation(x, y, nil)
	out.Base, out.Slope = stat.LinearRegression(x, y, nil, false)
	squares := 0.0
	for k := range x {
		residual := y[k] - out.Base - out.Slope*x[k]
		squares += residual * residual
		if math.Abs(residual) >= math.Abs(float64(out.Worst)) {
			out.Worst, out.WorstPod = int64(residual), samples[k].Pod
		}
	}
	out.RMS = int64(math.Sqrt(squares / n))
	out.SlopeError = math.Sqrt(squares/(n-2)) / (spread * math.Sqrt(n-1))
	if g.clear {
		out.SlopeError = max(out.SlopeError, g.besideError)
	}
	out.Alike = g.times != nil && !(g.besideError <= (inexact-1)*out.Slope)
	out.BaseError = out.SlopeError * math.Sqrt(spread*spread*(n-1)/n+mean*mean)
	if !(out.R >= 0.5) || out.Slope < 4*out.SlopeError {
		return out, fmt.Errorf("cannot calibrate the memory model, because istiod's memory does not correlate with its "+
			"connections (r = %.2f)", out.R)
	}
	return out, nil
}

// growth is by how much y grows in a second beside its line over x.
type growth struct {
	times       []float64 // before the last; nil: not known
	slope       float64
	clear       bool    // it is more than chance, and more than nothing
	besideError float64 // of the slope over x, as far as time may stand for x
}

// growthOf fits y to x and time together: what of each is not in the other is fitted to the rest
// of y.
func growthOf(x, y []float64, samples []Sample) growth {
	var times []float64
	for _, s := range samples {
		at, told := s.Others[Time]
		if !told {
			return growth{}
		}
		times = append(times, at)
	}
	last := slices.Max(times)
	for k := range times {
		times[k] -= last
	}
	if slices.Min(times) == 0 {
		return growth{}
	}
	rest := func(of, over []float64) []float64 {
		base, slope := stat.LinearRegression(over, of, nil, false)
		out := make([]float64, len(of))
		for k := range of {
			out[k] = of[k] - base - slope*over[k]
		}
		return out
	}
	if math.Abs(stat.Correlation(x, times, nil)) > 0.999 { // nothing of either is its own
		return growth{times: times, besideError: math.Inf(1)}
	}
	ownX, ownTime := rest(x, times), rest(times, x)
	left := rest(rest(y, times), ownX)
	failure := math.Sqrt(floats.Dot(left, left) / float64(len(y)-3))
	out := growth{times: times, besideError: failure / floats.Norm(ownX, 2)}
	out.slope = floats.Dot(ownTime, y) / floats.Dot(ownTime, ownTime)
	out.clear = math.Abs(out.slope) > 4*failure/floats.Norm(ownTime, 2) && math.Abs(out.slope*slices.Min(times)) > 0.05*stat.Mean(y, nil)
	return out
}

// candidates says how memory is ranked as each of the other values is.
func candidates(samples []Sample) []result.Candidate {
	names := map[string]bool{}
	for _, s := range samples {
		for name := range s.Others {
			names[name] = true
		}
	}
	out := []result.Candidate{}
	for name := range names {
		var x, y []float64
		for _, s := range samples {
			if v, ok := s.Others[name]; ok {
				x, y = append(x, v), append(y, s.Memory)
			}
		}
		if r := stat.Correlation(ranks(x), ranks(y), nil); len(x) >= fewest && !math.IsNaN(r) {
			out = append(out, result.Candidate{Name: name, Spearman: r, Samples: len(x)})
		}
	}
	slices.SortFunc(out, func(a, b result.Candidate) int {
		return cmp.Or(cmp.Compare(math.Abs(b.Spearman), math.Abs(a.Spearman)), cmp.Compare(a.Name, b.Name))
	})
	return out
}

// ranks are the places of values in their order; equal ones share theirs.
func ranks(values []float64) []float64 {
	order := make([]int, len(values))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(values[a], values[b]) })
	out := make([]float64, len(values))
	for from := 0; from < len(order); {
		to := from + 1
		for to < len(order) && values[order[to]] == values[order[from]] {
			to++
		}
		for _, i := range order[from:to] {
			out[i] = float64(from+to-1) / 2
		}
		from = to
	}
	return out
}
