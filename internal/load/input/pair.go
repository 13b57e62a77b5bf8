package input

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Pair has the meshes before and after a change, and what rendering them found.
type Pair struct {
	Base, Head *Mesh
	// Sides are the options that were read.
	Sides Sides

	Trials    []render.Trial
	HookJobs  []string            // see render.Summary.HookJobs
	EarlyJobs []render.EarlyJob   // see render.Summary.EarlyJobs
	Unused    []render.UnusedFile // see render.Account
	// ChangedFiles is as in render.Settings. It can be nil.
	ChangedFiles func() ([]string, error)
	// GeneratorEdits lists the changed files of two Git revisions with --render.
	GeneratorEdits []string
	Replacements   []effect.Replacement // see render.Change.Replacements
	Warnings       []result.Warning
	// UsesNamespace reports that -n describes the input, as it does for kubectl apply and helm install. Otherwise, it is only a filter.
	UsesNamespace bool
	// GuessesNamespace reports that some manifests are in namespace default only because nothing specifies theirs.
	GuessesNamespace bool

	hosts      []string            // from which the base downloads
	live       *snapshot.Snapshot  // so that a trial does not read the cluster again
	trialCache *load.DocumentCache // nil unless there are values trials or hook phases
	hiddenGaps []result.Gap        // see hiddenChanges
}

// Read reads both meshes.
func (s *Sides) Read(ctx context.Context) (*Pair, error) {
	p := &Pair{Sides: *s}
	if _, rev := s.Revisions(); s.Head == "" && rev != "" {
		p.Sides.Head = "git:" + rev
	}
	return p, p.read(ctx)
}

// InHookPhase reads the meshes again, at one moment of their deployment.
func (p *Pair) InHookPhase(ctx context.Context, phase render.HookPhase) (*Pair, error) {
	s := p.Sides
	s.Rendering.HookPhase = phase
	return p.readAgain(ctx, s)
}

// Under reads the meshes again, under the assumption of a trial.
func (p *Pair) Under(ctx context.Context, t render.Trial) (*Pair, error) {
	if t.Assumes == render.SameInput {
		return p, nil
	}
	s := p.Sides
	s.Rendering.Trial = t
	s.Rendering.KeepsMoves = s.Rendering.KeepsMoves || t.Assumes == render.WithMoves
	s.Rendering.Variables = slices.Concat(s.Rendering.Variables, t.Variables)
	s.SettingsGaps = slices.Concat(s.SettingsGaps, t.Gaps)
	s.BaseUsesHeadSettings = s.BaseUsesHeadSettings || len(t.Variables) > 0 // their values can come from the head
	if s.BaseInput != nil {
		s.BaseInput = new(*s.BaseInput)
		s.BaseInput.Rendering.Variables = slices.Concat(s.BaseInput.Rendering.Variables, t.Variables)
	}
	return p.readAgain(ctx, s)
}

// readAgain is silent, because the user has already seen what the sides contain.
func (p *Pair) readAgain(ctx context.Context, s Sides) (*Pair, error) {
	s.Loaded, s.Notef = nil, nil
	s.Rendering.SkipUnchanged = false
	again := &Pair{Sides: s, live: p.live, trialCache: p.trialCache, hiddenGaps: p.hiddenGaps}
	return again, again.read(ctx)
}

// With returns a copy whose meshes have other snapshots.
func (p *Pair) With(base, head *snapshot.Snapshot) *Pair {
	edited := *p
	edited.Base, edited.Head = new(*p.Base), new(*p.Head)
	edited.Base.Snapshot, edited.Head.Snapshot = base, head
	return &edited
}

// HasSnapshots is false if a side is a saved report.
func (p *Pair) HasSnapshots() bool { return p.Base.Snapshot != nil && p.Head.Snapshot != nil }
