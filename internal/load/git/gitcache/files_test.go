package gitcache

import "testing"

func TestFilesAreReadOnceUntilTheyCanChange(t *testing.T) {
	ctx, reads := With(t.Context()), 0
	read := func(name string, bytes int) int {
		version, _ := File(ctx, Access{Name: name}, func() (int, int, error) {
			reads++
			return reads, bytes, nil
		})
		return version
	}
	if first, second := read("a", 1), read("a", 1); first != 1 || second != 1 {
		t.Errorf("got versions %d and %d, want one read", first, second)
	}
	ForgetFiles(ctx)
	if got := read("a", 1); got != 2 {
		t.Errorf("got version %d after ForgetFiles, want 2", got)
	}
	if first, second := read("large", maxBytes), read("large", maxBytes); first == second {
		t.Error("a file beyond the limit was kept")
	}
}
