package input

import (
	"cmp"
	"context"
	"io/fs"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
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

// Trial repeats the last comparison with another assumption about whether some files are deployed.
type Trial struct {
	Files []string // empty if there is nothing to try
	Read  func(context.Context) (base, head *Mesh, err error)
}

// DeploymentTrials returns two comparisons without paths that might not be deployed, and that can hide a failure.
// The first omits unconfirmed paths from both meshes. A policy can hide only a change to proxy configuration, so proxiesChange
// tells whether such paths count. The second omits from the base the paths that the change starts to deploy.
func (s *Sides) DeploymentTrials(proxiesChange bool) (unconfirmed, adopted Trial) {
	unconfirmed.Read, adopted.Read = s.Read, s.Read
	for _, t := range s.Rendering.Trials {
		if t.Assumes == render.WithoutAdopted {
			adopted = s.trial(t)
		} else if t.Assumes == render.WithoutOverlays || t.Assumes == render.WithoutUnconfirmed && proxiesChange {
			unconfirmed = s.trial(t)
		}
	}
	return unconfirmed, adopted
}

// ValuesTrials returns the ways in which the changed charts that no release refers to might be deployed with values files.
// Together, the trials show the effect of the edits whose gaps match awaitsTrials.
func (s *Sides) ValuesTrials() (trials []Trial, awaitsTrials func(result.Gap) bool) {
	var last render.Trial
	for _, t := range s.Rendering.Trials {
		if t.Assumes == render.WithValues {
			trials, last = append(trials, s.trial(t)), t
		}
	}
	return trials, last.Resolves
}

func (s *Sides) trial(t render.Trial) Trial {
	again := *s
	again.Rendering.Trial = t
	return Trial{t.Files, again.Read}
}

// reread reads a side again from a tree. The user has already seen what the side contains.
func (c *comparison) reread(ctx context.Context, r *reading, tree fs.FS) (*reading, error) {
	defer func(loaded func(*load.Result)) { c.Loaded = loaded }(c.Loaded)
	c.Loaded = func(*load.Result) {}
	return c.readTree(ctx, &reading{label: r.label, tree: tree, revision: r.revision, submodules: r.submodules})
}
