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
	const gib = 1 << 30
	for live, want := range map[int64]int64{0: 2.5 * gib, gib: 2.5 * gib, 3 * gib: 4500 << 20, 5 * gib: 8 * gib, 50 * gib: 80 * gib} {
		if got := memoryLimit(live); got != want {
			t.Errorf("%d live bytes: got a limit of %d, want %d", live, got, want)
		}
	}
}
