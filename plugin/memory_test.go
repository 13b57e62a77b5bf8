package plugin

import "testing"

func TestNextCollection(t *testing.T) {
	const wanted = 1000
	for live, want := range map[uint64]uint64{100: wanted, 860: wanted, 900: 1035, 1100: 1265, 1200: 1400, 10_000: 19_000} {
		if got := nextCollection(live, wanted); got != want {
			t.Errorf("with %d bytes alive: got %d, want %d", live, got, want)
		}
	}
}
