package gitenv

import (
	"slices"
	"testing"
)

func TestWithoutRepository(t *testing.T) {
	got := WithoutRepository([]string{"GIT_DIR=.git", "GIT_SSH_COMMAND=ssh -i key", "GIT_INDEX_FILE=.git/index", "NOTE=GIT_DIR=x"})
	if want := []string{"GIT_SSH_COMMAND=ssh -i key", "NOTE=GIT_DIR=x"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
