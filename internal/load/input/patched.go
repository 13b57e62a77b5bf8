package input

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// HeadFiles returns the options that render the head's files from the disk. The error is a clause that says why there are none.
func (p *Pair) HeadFiles(ctx context.Context) (render.Options, error) {
	s := &p.Sides
	o := render.Options{
		Settings: s.Rendering, Filenames: s.Filenames, Kustomizations: s.AllKustomizations(), Exclude: s.Exclude, Recursive: s.Recursive,
		Namespace: cmp.Or(s.Namespace, "default"),
	}
	o.Comparison = render.Comparison{}
	o.KnownHosts = slices.Concat(o.KnownHosts, p.hosts)
	_, head := s.Revisions()
	if s.Head != "" && head == "" && !s.Rendering.HeadIsCheckout {
		o.Filenames, o.Kustomizations, o.Releases, o.Copy = []string{s.Head}, nil, nil, true
	}
	if len(o.Filenames)+len(o.Kustomizations)+len(o.Releases) == 0 || slices.Contains(o.Filenames, load.Stdin) {
		return o, errors.New("the change is not in manifest files")
	}
	if head == "" {
		return o, nil
	}
	repo, err := revision.Open(ctx, ".")
	if err == nil {
		_, err = repo.Top()
	}
	if err != nil || repo.Modified(ctx, head, ":/") {
		return o, fmt.Errorf("%s is not checked out, or has uncommitted changes", head)
	}
	return o, nil
}

// Patched reads the meshes again, as if some edits of the files had been written.
func (p *Pair) Patched(ctx context.Context, files *source.Staged) (*Pair, error) {
	s := p.Sides
	s.Rendering.Staged = files
	if stdin, isKept := s.Stdin.(io.Seeker); isKept && (s.Base == load.Stdin || s.On == load.Stdin) {
		if _, err := stdin.Seek(0, io.SeekStart); err != nil {
			return nil, err
		}
	}
	return p.readAgain(ctx, s)
}
