package textui

import "testing"

func TestMemoryUnits(t *testing.T) {
	for n, want := range map[int64]string{1 << 30: "1024 MiB", 10 << 30: "10.0 GiB", 1 << 40: "1.0 TiB", -36 << 40: "-36.0 TiB"} {
		if got := Memory(n); got != want {
			t.Errorf("%d: got %s, want %s", n, got, want)
		}
	}
}
