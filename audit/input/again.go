package input

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/render"
)

// lastRead is what a repeated comparison needs from Read.
type lastRead struct {
	trials       []render.ValuesTrial
	awaitsTrials func(result.Gap) bool
	unconfirmed  []render.Unconfirmed
	live         *snapshot.Snapshot
}

func (c *comparison) rememberRead() {
	c.last = &lastRead{live: c.live}
	if base, head := c.baseRead.summary(), c.headRead.summary(); base != nil && head != nil {
		c.last.trials, c.last.awaitsTrials = render.ValuesTrials(base, head), head.AwaitsValuesTrials
	}
	for _, r := range []*reading{c.baseRead, c.headRead} {
		if summary := r.summary(); summary != nil {
			c.last.unconfirmed = append(c.last.unconfirmed, summary.Unconfirmed...)
		}
	}
}

var globCharacter = regexp.MustCompile(`[*?\[\]{}\\]`)

// ReadConfirmed reads both meshes again, without the paths that nothing is known to deploy and that can hide a failure.
// It returns no paths if the last Read found none. A policy can hide only a change to proxy configuration,
// so proxiesChange tells whether such paths count.
func (s *Sides) ReadConfirmed(ctx context.Context, proxiesChange bool) (base, head *Mesh, omitted []string, err error) {
	if !s.canReadAgain() {
		return nil, nil, nil, nil
	}
	var patterns []string
	for _, u := range s.last.unconfirmed {
		if (u.IsOverlay || proxiesChange) && !slices.Contains(omitted, u.Path) {
			omitted, patterns = append(omitted, u.Path), append(patterns, "./"+globCharacter.ReplaceAllString(filepath.ToSlash(u.Path), `\$0`))
		}
	}
	if len(omitted) == 0 {
		return nil, nil, nil, nil
	}
	again := s.again()
	again.Exclude = slices.Concat(s.Exclude, patterns)
	base, head, err = again.Read(ctx)
	return base, head, omitted, err
}

// ValuesTrial is a comparison in which the charts that no release refers to get values files from the repository.
type ValuesTrial struct {
	Files []string
	Read  func(context.Context) (base, head *Mesh, err error)
}

// ValuesTrials returns the ways in which the charts and values files that changed in the last Read might be deployed.
// Together, the trials show the effect of the edits whose gaps match awaitsTrials.
func (s *Sides) ValuesTrials() (trials []ValuesTrial, awaitsTrials func(result.Gap) bool) {
	if !s.canReadAgain() {
		return nil, nil
	}
	for _, trial := range s.last.trials {
		again := s.again()
		again.Rendering.ValuesTrial = trial
		trials = append(trials, ValuesTrial{trial.Files, again.Read})
	}
	return trials, s.last.awaitsTrials
}

func (s *Sides) canReadAgain() bool {
	return s.last != nil && !slices.Contains(append([]string{s.Base, s.Head, s.On}, s.Filenames...), load.Stdin)
}

// again returns a copy that prints nothing and does not read the live cluster a second time.
func (s *Sides) again() *Sides {
	again := *s
	again.Loaded, again.Notef = func(*load.Result) {}, func(string, ...any) {}
	if live := s.last.live; live != nil {
		again.Live = func(context.Context) (*snapshot.Snapshot, error) { return live, nil }
	}
	return &again
}
