package input

import (
	"cmp"
	"context"
	"io/fs"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// listTrials records how the comparison can be repeated, and keeps what the trials can reuse.
func (c *comparison) listTrials(head *Mesh) {
	if slices.Contains(append([]string{c.Base, c.Head, c.On}, c.Filenames...), load.Stdin) {
		return
	}
	before, after := cmp.Or(c.baseRead.summary(), &render.Summary{}), cmp.Or(c.headRead.summary(), &render.Summary{})
	gateways, moves := render.Trial{Assumes: render.WithGatewayPods}, render.Trial{Assumes: render.WithMoves}
	for i := 0; head.Snapshot != nil && i < len(head.Snapshot.Gateways) && gateways.Files == nil; i++ {
		if g := &head.Snapshot.Gateways[i]; inventory.LacksGatewayPods(head.Snapshot, g.Ref()) {
			gateways.Files = []string{g.Source.File}
		}
	}
	trials := slices.DeleteFunc(append(render.Trials(before, after), gateways), func(t render.Trial) bool { return len(t.Files) == 0 })
	moves.Variables, moves.Gaps = render.RenamedVariables(before, after)
	overlays, gaps := render.NewOverlays(before, after)
	moves.Files = overlays
	moves.Gaps = append(moves.Gaps, gaps...)
	if c.hasMoves || len(moves.Variables)+len(moves.Files) > 0 {
		trials = append(trials, moves)
	}
	if c.Rendering.Trials = trials; len(trials) > 0 && trials[0].Assumes == render.WithValues {
		c.trialCache = c.cache
	}
}

// reread reads a side again from a tree. The user has already seen what the side contains.
func (c *comparison) reread(ctx context.Context, r *reading, tree fs.FS) (*reading, error) {
	defer func(loaded func(*load.Result)) { c.Loaded = loaded }(c.Loaded)
	c.Loaded = func(*load.Result) {}
	return c.readTree(ctx, &reading{label: r.label, tree: tree, revision: r.revision, submodules: r.submodules})
}
