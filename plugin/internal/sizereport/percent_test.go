package sizereport

import "testing"

func TestRoughPercent(t *testing.T) {
	for part, want := range map[int64]string{0: "less than 1%", 9: "less than 1%", 10: "about 1%", 259: "about 25%"} {
		if got := roughPercent(part, 1000); got != want {
			t.Errorf("%d of 1000: got %q, want %q", part, got, want)
		}
	}
}
