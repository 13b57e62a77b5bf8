package labelindex

import (
	"slices"
	"testing"
)

func TestCandidates(t *testing.T) {
	type labels = map[string]string
	index := Index[string]{}.With("team", labels{"team": "a"}).With("all", nil).
		With("web", labels{"team": "a", "app": "web"}).With("db", labels{"team": "a", "app": "db"})
	for _, c := range []struct {
		workload labels
		want     []string
	}{
		{nil, []string{"all"}},
		{labels{"team": "a"}, []string{"team", "all"}},
		{labels{"team": "a", "app": "db"}, []string{"team", "all", "db"}},
	} {
		if got := index.Candidates(func(name string) string { return c.workload[name] }); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.workload, got, c.want)
		}
	}
}
