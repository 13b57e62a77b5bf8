package setup

import (
	"os"
	"strings"
	"testing"
)

func TestManualShowsTheGeneratedWorkflow(t *testing.T) {
	page, err := os.ReadFile("../../../docs/ci.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```yaml\n")
	shown, _, _ := strings.Cut(rest, "```")
	repository := &Repository{Root: t.TempDir()}
	if want := repository.Jobs("github", "v0.1.0").Text; shown != want {
		t.Errorf("docs/ci.md starts with:\n%s\nbut init writes:\n%s", shown, want)
	}
}

func TestPin(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	for _, c := range []struct{ version, commit, want, wantAction string }{
		{"v1.2.3", commit, "v1.2.3", "v1.2.3"},
		{"v1.2.3-rc.1", "", "v1.2.3-rc.1", "v1.2.3-rc.1"},
		{"v1.2.3+dirty", commit, commit, commit},
		{"v0.0.0-20261201120000-0123456789ab", commit, commit, commit},
		{"v1.2.3-rc.1.0.20261201120000-0123456789ab", "", "0123456789ab", "main"},
		{"(devel)", commit, commit, commit},
		{"(devel)", commit[:7], commit[:7], "main"},
		{"(devel)", "", "main", "main"},
	} {
		got := pinOf(c.version, c.commit)
		if got.Version != c.want || got.ActionRef != c.wantAction || (got.DevNote == "") != (c.want == c.version) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
