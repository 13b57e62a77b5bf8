package setup

import "testing"

func TestPin(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	for _, c := range []struct{ version, commit, want, wantAction string }{
		{"v1.2.3", commit, "v1.2.3", "v1.2.3"},
		{"v1.2.3-rc.1", "", "v1.2.3-rc.1", "v1.2.3-rc.1"},
		{"v1.2.3+dirty", commit, commit, commit},
		{"v0.0.0-20261201120000-0123456789ab", commit, commit, commit},
		{"v1.2.3-rc.1.0.20261201120000-0123456789ab", "", "0123456789ab", "main"},
		{"(devel)", commit, commit, commit},
		{"(devel)", "", "main", "main"},
	} {
		got := pinOf(c.version, c.commit)
		if got.Version != c.want || got.ActionRef != c.wantAction || (got.DevNote == "") != (c.want == c.version) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
