package update

import (
	"context"
	"os"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Preview tells the plan which Sidecars a later --update keeps or declines. It writes nothing, and leaves all errors to that command.
type Preview struct {
	ctx        context.Context
	in         Input
	path       string
	once       sync.Once
	target     *delivery.Target     // can be nil
	repository *delivery.Repository // can be nil
}

// NewPreview reads the path only when a step needs it. The caller must close the preview.
func NewPreview(ctx context.Context, in Input, path string) *Preview {
	return &Preview{ctx: ctx, in: in, path: path}
}

// Close stops the rendering processes.
func (p *Preview) Close() {
	if p.target != nil {
		p.target.Close()
	}
}

func (p *Preview) open() {
	if _, err := os.Stat(p.path); err != nil {
		return
	}
	target, err := delivery.NewTarget(p.path)
	if err != nil {
		return
	}
	p.target = target
	p.repository, _ = Open(p.ctx, target, p.in, false)
}

// SetOptions implements suggest.Options.AsUpdate.
func (p *Preview) SetOptions(o *suggest.Options) {
	if isElsewhere := p.in.Directory() != p.in.repositoryRoot(); isElsewhere { // that repository can have any of the cluster's Sidecars
		o.Destination = &suggest.Destination{Maintained: map[snapshot.Key]bool{}}
		for i := range p.in.Mesh.Sidecars {
			o.Destination.Maintained[p.in.Mesh.Sidecars[i].Key()] = true
		}
		return
	}
	p.once.Do(p.open)
	if p.repository == nil {
		return
	}
	NewSidecars(p.ctx, p.repository, o)
	decline := o.Destination.Decline
	o.Destination.Decline = func(proposals []suggest.Proposal, comments suggest.Comments) (map[string]suggest.Skipped, error) {
		if len(proposals) == 0 {
			return nil, nil
		}
		declined, _ := decline(proposals, comments)
		for namespace, s := range declined {
			declined[namespace] = suggest.Skipped{Subject: s.Subject, Reason: o.Secrets.Redact(s.Reason)}
		}
		return declined, nil
	}
}
