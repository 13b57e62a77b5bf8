package gctuning

import (
	"runtime/debug"
	"testing"
)

func TestUserSettingsDisableTuning(t *testing.T) {
	const userPercent = 150
	defer debug.SetGCPercent(debug.SetGCPercent(userPercent))
	for _, c := range []struct {
		gogc, limit string
		wantPercent int
	}{{"", "", readingGrowthPercent}, {"150", "", userPercent}, {"", "1GiB", userPercent}} {
		t.Setenv("GOGC", c.gogc)
		t.Setenv("GOMEMLIMIT", c.limit)
		hasBallast := NewBallast()[0] != nil
		restore := LimitGrowth()
		during := debug.SetGCPercent(c.wantPercent)
		restore()
		after := debug.SetGCPercent(userPercent)
		if during != c.wantPercent || after != userPercent || hasBallast != (c.wantPercent != userPercent) {
			t.Errorf("%+v: GOGC was %d and then %d; ballast: %t", c, during, after, hasBallast)
		}
	}
}

func TestOverlappingLimitsEndWithTheLast(t *testing.T) {
	const original = 150
	defer debug.SetGCPercent(debug.SetGCPercent(original))
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	restoreFirst := LimitGrowth()
	restoreSecond := LimitGrowth()
	restoreFirst()
	during := debug.SetGCPercent(readingGrowthPercent)
	restoreSecond()
	after := debug.SetGCPercent(original)
	if during != readingGrowthPercent || after != original {
		t.Errorf("GOGC was %d and then %d", during, after)
	}
}

func TestMemoryLimitLeavesRoomForGarbage(t *testing.T) {
	const mib = 1 << 20
	for live, want := range map[int64]int64{0: 1930, 1400: 1930, 2000: 3500, 2900: 3700, 5000: 8000, 50000: 80000} {
		if got := memoryLimit(live*mib) / mib; got != want {
			t.Errorf("%d live MiB: got a limit of %d, want %d", live, got, want)
		}
	}
}
