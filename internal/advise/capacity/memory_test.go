package capacity

import (
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// point is one measurement of a real istiod.
type point struct {
	name              string
	load              podLoad
	live, quiet, peak float64 // MB, MiB, MiB
}

// rows reads the numbers of a table of conformance/measurements.md whose lines begin with one of
// the names, and have as many cells.
func rows(t *testing.T, cells int, names ...string) (out []string, numbers [][]float64) {
	t.Helper()
	text, err := os.ReadFile("../../../conformance/measurements.md")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		row := strings.Split(strings.Trim(line, "| \n"), " | ")
		if len(row) != cells || !slices.Contains(names, row[0]) {
			continue
		}
		n := make([]float64, cells)
		for i, cell := range row[1:] {
			if cell != "–" {
				if n[i+1], err = strconv.ParseFloat(cell, 64); err != nil {
					t.Fatal(err)
				}
			}
		}
		out, numbers = append(out, row[0]), append(numbers, n)
	}
	return out, numbers
}

// measurements reads the table of 28 points.
func measurements(t *testing.T) []point {
	t.Helper()
	var out []point
	names, numbers := rows(t, 8, "unscoped", "scoped", "wide")
	for i, n := range numbers {
		services := n[1] / 3
		if names[i] == "wide" {
			services = 200
		}
		out = append(out, point{fmt.Sprintf("%s %.0f %.0f", names[i], n[1], n[2]), podLoad{
			services: services, endpoints: n[1], connections: n[2], names: n[3], bytes: 1000 * n[4], inFlight: 25,
		}, n[5], n[6], n[7]})
	}
	return out
}

// TestMeasured holds the formulas against what was measured.
func TestMeasured(t *testing.T) {
	points := measurements(t)
	if len(points) != 28 {
		t.Fatalf("%d points, want 28", len(points))
	}
	for _, c := range []struct {
		name       string
		have       func(*podLoad) float64
		want       func(*point) float64
		unit       float64
		rms, worst float64
	}{
		{"live", (*podLoad).live, func(p *point) float64 { return p.live }, mega, 2.5, 6},
		{"quiet", (*podLoad).quiet, func(p *point) float64 { return p.quiet }, mebi, 25, 70},
		{"peak", (*podLoad).peak, func(p *point) float64 { return p.peak }, mebi, 40, 70},
	} {
		sum := 0.0
		for i := range points {
			p := &points[i]
			off := c.have(&p.load)/c.unit - c.want(p)
			sum += off * off
			if math.Abs(off) > c.worst {
				t.Errorf("%s of %s: off by %.0f", c.name, p.name, off)
			}
		}
		if rms := math.Sqrt(sum / float64(len(points))); rms > c.rms {
			t.Errorf("%s: rms %.1f, want %.0f at the most", c.name, rms, c.rms)
		}
	}
}

// TestFurtherRuns holds the formulas against runs with other settings, or to which all
// connected at once. The columns with what they say are current.
func TestFurtherRuns(t *testing.T) {
	open := podLoad{services: 2000, endpoints: 6000, names: 2009, bytes: 4_424_000, inFlight: 25}
	scoped, encrypted, throttle, often := open, open, open, open
	scoped.names, scoped.bytes = 108, 248_000
	encrypted.tls = true
	throttle.extraInFlight = 75
	often.gcPercent = 50
	runs := map[string]podLoad{
		"unscoped": open, "unscoped, 300 more": open, "unscoped, TLS": encrypted,
		"unscoped, PILOT_PUSH_THROTTLE=100": throttle, "unscoped, GOGC=50": often, "scoped": scoped,
	}
	names, numbers := rows(t, 6, slices.Collect(maps.Keys(runs))...)
	if len(names) != len(runs) {
		t.Fatalf("%q, want %d runs", names, len(runs))
	}
	for i, n := range numbers {
		l := runs[names[i]]
		l.connections = n[1]
		for _, c := range []struct{ real, said, have float64 }{{n[2], n[3], l.quiet() / mebi}, {n[4], n[5], l.peak() / mebi}} {
			if math.Round(c.have) != c.said || math.Abs(c.have-c.real) > 0.19*c.real {
				t.Errorf("%s: %.0f MiB, measured were %.0f, and the table says %.0f", names[i], c.have, c.real, c.said)
			}
		}
	}
}

// TestPeakIsNoLess: far beyond what was measured, too, a push takes no memory away.
func TestPeakIsNoLess(t *testing.T) {
	for _, endpoints := range []float64{0, 6000, 100_000} {
		if l := (&podLoad{endpoints: endpoints}); l.peak() < l.quiet() {
			t.Errorf("%.0f endpoints: %.0f at the peak, %.0f between pushes", endpoints, l.peak(), l.quiet())
		}
	}
}
