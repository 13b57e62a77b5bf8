package main

import "testing"

func TestMemoryLimitLeavesRoomForGarbage(t *testing.T) {
	const gib = 1 << 30
	for live, want := range map[int64]int64{0: 3 * gib, gib: 3 * gib, 5 * gib: 8 * gib, 50 * gib: 80 * gib} {
		if got := memoryLimit(live); got != want {
			t.Errorf("%d live bytes: got a limit of %d, want %d", live, got, want)
		}
	}
}
