package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"sync/atomic"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// ErrUnchanged reports that two revisions have the same input.
var ErrUnchanged = errors.New("the input is the same in both revisions")

// ErrAlreadyBroken reports an unchanged input that cannot be rendered completely.
var ErrAlreadyBroken = errors.New("unchanged, but already broken")

// probe is the tree of a run that might only need to show that the input is unchanged.
type probe struct {
	*source.PairedTree
	skippedBuild atomic.Bool
}

// RunIfChanged is like Run. If o.Tree is a source.PairedTree, it returns ErrUnchanged for complete input that is the same in
// both revisions. Rendering is deterministic, so the other revision would read the same files and deploy the same resources.
func RunIfChanged(ctx context.Context, o Options) (*Result, error) {
	paired, ok := o.Tree.(*source.PairedTree)
	if !ok {
		return Run(ctx, o)
	}
	p, probing := &probe{PairedTree: paired}, o
	probing.Tree = p
	out, err := Run(ctx, probing)
	isInstalled := func(r release.Release) bool { return r.Chart != "" || r.Gap.Kind != result.Unread }
	// Flux and Argo CD can use a skipped build's ConfigMaps and sources to find more files.
	if p.skippedBuild.Load() && (err != nil || !out.isSameIn(paired) ||
		out.Summary.FluxKustomizations+out.Summary.Applications > 0 || slices.ContainsFunc(out.Releases, isInstalled)) {
		out, err = Run(ctx, o)
	}
	if err != nil || !out.isSameIn(paired) {
		return out, err
	}
	if i := slices.IndexFunc(out.Gaps, func(g result.Gap) bool { return g.Blocking() }); i >= 0 {
		return nil, fmt.Errorf("%w: %s", ErrAlreadyBroken, out.Gaps[i].Text)
	}
	return nil, ErrUnchanged
}

func (r *Result) isSameIn(paired *source.PairedTree) bool {
	for _, skipped := range r.Skipped {
		// Later stages look for Helm values in these files.
		if skipped.Reason != Excluded && paired.Same() && source.Open(paired, skipped.Name).IsFile() {
			_, _ = fs.ReadFile(paired, skipped.Name) // an error counts as a difference
		}
	}
	if !paired.Same() || r.Summary.hasChangedSubdirectory() {
		return false
	}
	return len(r.Missing) == 0 && !slices.ContainsFunc(r.Files, func(f File) bool { return f.Err != nil }) &&
		!slices.ContainsFunc(r.Gaps, func(g result.Gap) bool {
			return g.Blocking() && g.Kind != result.Unread || effect.IsFailedDownload(g)
		})
}

var controllerGroup = regexp.MustCompile(`fluxcd\.|argoproj\.io`)

// skipsBuild reports whether a probe can omit a named kustomization: its files are unchanged, and its output refers to no others.
// A placeholder does, because any file can have its value.
func (s *step) skipsBuild(files map[string][]byte, err error) bool {
	p, ok := s.Tree.(*probe)
	if !ok || !p.Same() || s.parent != nil || s.entry.own != nil || s.entry.kind != kustomizationEntry || !s.entry.named {
		return false
	}
	for _, text := range files {
		if controllerGroup.Match(text) || bytes.Contains(text, []byte("${")) {
			return false
		}
	}
	if p.skippedBuild.Store(true); err != nil {
		s.fail(err, s.entry.path)
	}
	return true
}
