package input_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func FuzzParseRemotes(f *testing.F) {
	for _, seed := range []string{"west=dir", "west=context:prod", "west=context:", "=x", "a@b=x", "west=-", "west=a=b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		remotes, err := input.ParseRemotes([]string{value})
		if err != nil {
			return
		}
		r := remotes[0]
		if (r.Path == "") == (r.Context == "") || strings.Contains(r.Name, "@") || r.Name+"="+cmp.Or(r.Path, "context:"+r.Context) != value {
			t.Errorf("%q is parsed as %+v", value, r)
		}
	})
}

// TestClustersAreReadConcurrently blocks each reader until all have started, so sequential reading would never finish.
func TestClustersAreReadConcurrently(t *testing.T) {
	var started sync.WaitGroup
	started.Add(3)
	read := func(_ context.Context, name string) (*snapshot.Snapshot, error) {
		started.Done()
		if started.Wait(); name == "down" {
			return nil, errors.New("connection refused")
		}
		return &snapshot.Snapshot{}, nil
	}
	o := input.Options{
		Remotes:     []input.Remote{{Name: "west", Context: "up"}, {Name: "north", Context: "down"}},
		Live:        func(ctx context.Context) (*snapshot.Snapshot, error) { return read(ctx, "") },
		LiveContext: read, Loaded: func(*load.Result) {},
	}
	m, err := o.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if remotes := m.Snapshot.Remotes; len(remotes) != 1 || remotes[0].Name != "west" {
		t.Errorf("remote clusters: %v, want only west", remotes)
	}
	if gaps := m.Snapshot.Gaps; len(gaps) != 1 || gaps[0].Kind != result.Unread || gaps[0].Object.Name != "north" {
		t.Errorf("gaps: %v, want north to be unread", gaps)
	}
}
