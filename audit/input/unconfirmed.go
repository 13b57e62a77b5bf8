package input

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/render"
)

// lastRead is what ReadConfirmed needs from Read.
type lastRead struct {
	unconfirmed []render.Unconfirmed
	live        *snapshot.Snapshot
}

func (c *comparison) rememberRead() {
	c.last = &lastRead{live: c.live}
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
	if s.last == nil || slices.Contains(append([]string{s.Base, s.Head, s.On}, s.Filenames...), load.Stdin) {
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
	again := *s
	again.Exclude, again.Loaded, again.Notef = slices.Concat(s.Exclude, patterns), func(*load.Result) {}, func(string, ...any) {}
	if live := s.last.live; live != nil {
		again.Live = func(context.Context) (*snapshot.Snapshot, error) { return live, nil }
	}
	base, head, err = again.Read(ctx)
	return base, head, omitted, err
}
