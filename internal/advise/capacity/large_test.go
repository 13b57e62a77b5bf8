package capacity

import (
	"math"
	"testing"
)

// TestLargeCluster checks the formulas against the table of the same name in conformance/measurements.md.
func TestLargeCluster(t *testing.T) {
	const fittedError = 1.3 // the model was fitted to these meshes
	scoped := podLoad{services: 1000, endpoints: 10_000, injectedPods: 10_000, names: 33, bytes: 115_000, largestAssignment: 1600}
	scoped.inFlight, scoped.tls = 25, true
	unscoped, wide := scoped, scoped
	unscoped.names, unscoped.bytes = 1259, 4_200_000
	wide.endpoints, wide.names, wide.bytes, wide.largestAssignment = 20_000, 34, 1_790_000, 1_600_000
	loads := map[string]podLoad{"Sidecars": scoped, "No Sidecars": unscoped, "Large Service": wide, "Start-up": scoped}
	names, numbers := rows(t, 6, "Sidecars", "No Sidecars", "Large Service", "Start-up")
	if len(names) != 12 {
		t.Fatalf("found %d rows, want 12", len(names))
	}
	for i, row := range numbers {
		l := loads[names[i]]
		l.connections = row[1]
		peak, live := l.peak()/mebi, l.live()/mega
		if names[i] == "Start-up" {
			peak = l.startup() / mebi
		}
		if row[2] > fittedError*peak || math.Round(peak) != row[3] || l.beyondMeasured() {
			t.Errorf("%s %v: predicted a peak of %.0f MiB", names[i], row[1:], peak)
		}
		if row[4] > 0 && (math.Abs(live-row[4]) > 0.1*row[4] || math.Round(live) != row[5]) {
			t.Errorf("%s %v: predicted a live heap of %.0f MB", names[i], row[1:], live)
		}
	}
}
