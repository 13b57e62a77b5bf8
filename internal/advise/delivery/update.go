package delivery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Update is the checked new content of some files.
type Update struct {
	Edits []Edit
	// Places has the changes that are written.
	Places map[source.ID]Place
	// Refusals has a reason for each namespace that is not written. It can have several.
	Refusals []Refusal
	// Notes are sentences about what else the changes need or affect.
	Notes []string
	// Leftovers are the new objects that would stay in the cluster after a revert, in the order in which to delete them.
	Leftovers []source.ID

	drafts           []*draft
	createsDirectory bool
}

// Edit is a file that changes.
type Edit struct {
	Name             string
	Created, Deleted bool
	// Objects counts the objects that are added, changed or deleted in the file. Listed counts the new entries of a kustomization's resources.
	// Both are 0 if only generated comments change, or if an entry is removed.
	Objects, Listed int
	// LogSettings counts the Telemetry resources among the objects.
	LogSettings int
	// Revised counts the Sidecars whose generated acknowledgments are removed or narrowed.
	Revised int
	// Recorded counts the Sidecars of which the file changes only the origins.
	Recorded int
	// Application is the name of the new Argo CD Application in the file, or "".
	Application string
}

func (e *Edit) count(c *Change) {
	e.Objects++
	if c.isLogSetting {
		e.LogSettings++
	}
	if c.createsDirectory != "" {
		e.Application = c.Object.Name
	}
}

// Prepare places and checks the changes. It writes nothing.
func (r *Repository) Prepare(ctx context.Context, batch Batch) (*Update, error) {
	u, err := r.prepare(ctx, batch)
	if err != nil {
		return nil, err
	}
	return u, r.placer.offerSeparateDirectory(ctx, u.Refusals)
}

func (r *Repository) prepare(ctx context.Context, batch Batch) (*Update, error) {
	u := &Update{Places: map[source.ID]Place{}, createsDirectory: r.IsDir}
	placements, refusals := r.placer.placeAll(&batch)
	app, unplanned := r.placer.planApplication(withoutRefused(placements, refusals), batch.Suffix)
	u.Refusals = slices.Concat(refusals, unplanned)
	for {
		u.Refusals = append(u.Refusals, r.placer.followSidecars(withoutRefused(placements, u.Refusals))...)
		if batch.Whole && len(u.Refusals) > 0 {
			return u, nil
		}
		placements = withoutRefused(placements, u.Refusals)
		staged := placements
		if slices.ContainsFunc(placements, app.serves) {
			staged = append(slices.Clip(placements), app.placement)
		} else {
			app = nil
		}
		s := r.placer.newStage(staged, batch.Comments)
		s.application = app
		if len(s.failures) == 0 && len(placements) > 0 {
			reader := s.generalReader()
			if err := s.check(ctx); err != nil {
				return nil, err
			}
			if s.generalReader() != reader { // its controller decides what is accepted, and which annotations are needed
				return r.prepare(ctx, batch)
			}
			s.checkIgnored(ctx)
		}
		if len(s.failures) == 0 {
			s.describeUpdate(u, staged)
			return u, nil
		}
		if obstacle := app.obstacleIn(s.failures); obstacle != "" {
			u.Refusals = append(u.Refusals, r.placer.abandon(app, placements, obstacle)...)
		} else {
			u.Refusals = append(u.Refusals, s.failures.retry()...)
		}
	}
}

func (pl *placer) placeAll(batch *Batch) (placements []*placement, refusals []Refusal) {
	for i := range batch.Changes {
		var placed []*placement
		var refusal *Refusal
		if c := &batch.Changes[i]; c.isLogSetting {
			placed, refusal = pl.placeLogSetting(c, batch.Suffix, placements)
		} else {
			placed, refusal = pl.place(c, batch.Suffix)
		}
		if refusal != nil {
			refusals = append(refusals, *refusal)
			continue
		}
		for _, p := range placed {
			p.index = len(placements)
			placements = append(placements, p)
		}
	}
	return placements, refusals
}

func withoutRefused(placements []*placement, refusals []Refusal) []*placement {
	isRefused := map[string]bool{}
	for i := range refusals {
		isRefused[refusals[i].Namespace] = true
	}
	return filter(placements, func(p *placement) bool { return !isRefused[p.namespace()] })
}

// retry moves the suspects of each failure to their next method, and refuses them if none has one.
func (list failures) retry() (refusals []Refusal) {
	isHandled := map[*placement]bool{}
	for _, f := range list {
		if slices.ContainsFunc(f.placements, func(p *placement) bool { return isHandled[p] || isHandled[p.follows] }) {
			continue
		}
		retried := filter(f.placements, func(p *placement) bool { return len(p.methods) > 1 || len(p.fallbacks) > 0 })
		if deletions := filter(retried, func(p *placement) bool { return p.Delete }); len(deletions) > 0 { // a patch can need the object
			retried = deletions
		}
		for _, p := range retried {
			p.advance()
		}
		for _, p := range f.placements {
			if len(retried) == 0 && !isHandled[p] {
				refusal := p.refuse("%s", f.reason)
				refusal.isOfPlace = p.belongsWithSidecars() && p.Manifest != ""
				refusals = append(refusals, *refusal)
			}
			isHandled[p] = true
		}
	}
	return refusals
}

func (p *placement) advance() {
	p.methods = p.methods[1:]
	if len(p.methods) == 0 {
		p.deployer = p.fallbacks[0].deployer
		p.methods = p.fallbacks[0].methods
		p.fallbacks = p.fallbacks[1:]
	}
}

// checkIgnored refuses a new file that a commit would omit.
func (s *stage) checkIgnored(ctx context.Context) {
	var created []string
	for _, d := range s.sorted() {
		if d.raw == nil && !d.placements[0].deployer.evidence().isPlain() {
			created = append(created, d.path)
		}
	}
	for _, name := range gitignore.Matching(ctx, s.top().Key(), created) {
		s.failures.add(fmt.Sprintf("It would be in %s, which Git ignores. Change .gitignore.", s.nameOf(name)), s.drafts[name].placements...)
	}
}

func (s *stage) describeUpdate(u *Update, placements []*placement) {
	for _, d := range s.sorted() {
		if d.content != nil && bytes.Equal(d.content, d.raw) {
			continue
		}
		u.drafts = append(u.drafts, d)
		edit := Edit{Name: d.name, Created: d.raw == nil, Deleted: d.removes, Revised: d.revised, Recorded: d.recorded}
		isCounted := map[*Change]bool{}
		for _, p := range d.placements {
			if isCounted[p.Change] {
				continue
			}
			isCounted[p.Change] = true
			if p.methods[0].file == d.file {
				edit.count(p.Change)
			} else if p.methods[0].list == d.file {
				edit.Listed++
			}
		}
		u.Edits = append(u.Edits, edit)
	}
	u.Notes = append(u.Notes, s.notes...)
	isNoted := map[string]bool{"": true}
	for _, p := range placements {
		u.Places[p.Object] = s.placeOf(p)
		if p.existing == nil && u.Places[p.Object].NoPruning != "" {
			at := 0
			if p.HasSelector { // its workload needs it until the namespace's Sidecar is deleted
				at = len(u.Leftovers)
			}
			u.Leftovers = slices.Insert(u.Leftovers, at, p.Object)
		}
		for _, note := range []string{s.noteOnSharing(p), s.noteOnDeployer(p)} {
			if !isNoted[note] {
				isNoted[note] = true
				u.Notes = append(u.Notes, note)
			}
		}
	}
}

// Write replaces the files. It writes none if one has changed meanwhile, and restores the earlier ones if a write fails.
func (u *Update) Write() error {
	for _, d := range u.drafts {
		if err := d.watched.Check(); err != nil {
			return err
		}
	}
	var undo []func() error
	for _, d := range u.drafts {
		if dir := slashpath.Dir(d.path); u.createsDirectory && os.Mkdir(dir, 0o777) == nil { // otherwise it exists, or the write fails
			undo = append(undo, func() error { return os.Remove(dir) })
		}
		restore, err := d.write()
		if err != nil {
			for _, restore := range slices.Backward(undo) {
				err = errors.Join(err, restore())
			}
			return err
		}
		undo = append(undo, restore)
	}
	return nil
}

// write returns the function that restores the file, unless someone has edited it since.
func (d *draft) write() (restore func() error, err error) {
	if d.removes {
		err = os.Remove(d.name)
	} else {
		err = d.watched.Write(d.content, 0o644)
	}
	if err != nil {
		return nil, err
	}
	written, err := userfile.Watch(d.name)
	return func() error {
		if d.raw != nil {
			return written.Write(d.raw, 0o644)
		}
		if err := written.Check(); err != nil {
			return err
		}
		return os.Remove(d.name)
	}, err
}
