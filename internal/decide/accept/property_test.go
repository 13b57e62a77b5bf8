package accept_test

import (
	"cmp"
	"flag"
	"path/filepath"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

var seeds = flag.Uint64("seeds", 0, "the number of random meshes, instead of the default")

func diff(t *testing.T, base, head string) *result.Diff {
	t.Helper()
	var sides []change.Side
	for _, snap := range meshtest.Load(t, base, head) {
		computed, err := audit.Compute(snap, audit.Options{Details: true, Messages: true})
		if err != nil {
			t.Fatal(err)
		}
		sides = append(sides, change.SideOf(computed, ""))
	}
	d, err := change.Diff(t.Context(), sides[0], sides[1], change.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func failingHosts(d *result.Diff) map[string]bool {
	hosts := map[string]bool{}
	for _, c := range d.Calls {
		if c.Fate == result.CallFails && c.Accepted == nil {
			hosts[c.Host] = true
		}
	}
	return hosts
}

// TestAcceptingHidesNoOtherHost accepts a random breaking edit, and then makes a second edit on top of it.
func TestAcceptingHidesNoOtherHost(t *testing.T) {
	lost, err := gate.Parse("lost")
	if err != nil {
		t.Fatal(err)
	}
	conditions, accepted, second := []gate.Condition{lost}, 0, 0
	count := cmp.Or(*seeds, meshtest.Seeds(6, 15))
	for seed := uint64(1); seed <= count; seed++ {
		base := meshtest.NewRandom(seed)
		if seed%3 == 0 {
			base = meshtest.NewRandomAmbient(seed)
		}
		first := base.Edit()
		d := diff(t, base.String(), first.String())
		if len(failingHosts(d)) == 0 {
			continue
		}
		accepted++
		written := &accept.File{Reason: "Intended"}
		written.Cover(d, gate.Blocks(conditions), filepath.ToSlash)
		text, err := written.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		file, err := accept.Parse("accepted.yaml", text)
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		named := map[string]bool{}
		for _, c := range d.Calls {
			named[c.Host] = named[c.Host] || c.Fate == result.CallFails || c.Fate == result.CallUnjudged
		}
		if unused := accept.Apply(d, []*accept.File{file}, filepath.ToSlash); len(unused) > 0 || gate.Diff(d, conditions) != result.GatePassed {
			t.Errorf("seed %d: the file does not cover exactly the first edit: %v\n%s", seed, unused, text)
		}
		for range 3 {
			d = diff(t, base.String(), first.Edit().String())
			failing := failingHosts(d)
			accept.Apply(d, []*accept.File{file}, filepath.ToSlash)
			for host := range failing {
				if named[host] {
					continue
				}
				if second++; !failingHosts(d)[host] || gate.Diff(d, conditions) == result.GatePassed {
					t.Errorf("seed %d: the file hides a failure of %s:\n%s", seed, host, text)
				}
			}
		}
	}
	if t.Logf("%d accepted edits, %d later failures on other hosts", accepted, second); second < int(count)/6 {
		t.Error("too few second edits break another host")
	}
}
