package gitcache

import "testing"

func TestGetReadsSmallOutputOnce(t *testing.T) {
	for size, want := range map[int]int{1: 1, maxBytes + 1: 3} {
		ctx, reads := With(t.Context()), 0
		for range 3 {
			data, _ := Get(ctx, "key", func() ([]byte, error) { reads++; return make([]byte, size), nil })
			if data[0]++; data[0] != 1 {
				t.Error("a caller sees the edit of another")
			}
		}
		if reads != want {
			t.Errorf("%d bytes were read %d times, want %d", size, reads, want)
		}
	}
}
