package update

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

const sidecarSuffix = "sidecars"

// Sidecars writes the proposals of one run.
type Sidecars struct {
	repository *delivery.Repository
	options    *suggest.Options
	batch      delivery.Batch     // of the proposals that remain
	update     *delivery.Update   // for that batch
	refusals   []delivery.Refusal // the first of each namespace
}

// NewSidecars makes the repository the destination in some options.
func NewSidecars(ctx context.Context, repository *delivery.Repository, options *suggest.Options) *Sidecars {
	s := &Sidecars{repository: repository, options: options}
	existing := repository.Sidecars()
	options.Secrets = repository.Secrets()
	options.Destination = &suggest.Destination{
		Maintained: existing.Maintained, Pending: existing.Pending, Origins: existing.Origins,
		Warnings: slices.Concat(repository.Warnings, existing.Warnings),
		Decline: func(proposals []suggest.Proposal, comments suggest.Comments) (map[string]suggest.Skipped, error) {
			return s.prepare(ctx, proposals, comments)
		},
	}
	return s
}

func (s *Sidecars) prepare(
	ctx context.Context, proposals []suggest.Proposal, comments suggest.Comments,
) (_ map[string]suggest.Skipped, err error) {
	batch := delivery.Batch{Suffix: sidecarSuffix, Comments: comments}
	for i := range proposals {
		p := &proposals[i]
		manifest, err := p.YAML()
		if err != nil {
			return nil, err
		}
		batch.Changes = append(batch.Changes,
			delivery.Change{Object: idOf(p), Manifest: manifest, Hosts: p.HostLists(), Origins: p.Origins(), HasSelector: p.HasSelector()})
	}
	s.batch = batch
	isUnplaced := func(c delivery.Change) bool { return s.update.Places[c.Object].File == "" }
	if s.update != nil && len(s.update.Places) == len(proposals) && !slices.ContainsFunc(batch.Changes, isUnplaced) {
		return nil, nil
	}
	s.update, err = s.repository.Prepare(ctx, batch)
	if err != nil {
		return nil, err
	}
	declined := map[string]suggest.Skipped{}
	// A namespace belongs elsewhere only if all of its changes do.
	for _, elsewhere := range []bool{false, true} {
		for _, refusal := range s.update.Refusals {
			if _, isKnown := declined[refusal.Namespace]; !isKnown && refusal.Elsewhere == elsewhere {
				declined[refusal.Namespace] = suggest.Skipped{Subject: refusal.Object.String(), Reason: refusal.Reason}
				s.refusals = append(s.refusals, refusal)
			}
		}
	}
	return declined, nil
}

func idOf(p *suggest.Proposal) source.ID {
	return delivery.SidecarID(p.Object.Namespace, p.Object.Name)
}

// Write returns what it has written, or nil. The error is an *Incomplete if something else belongs in the target.
func (s *Sidecars) Write(ctx context.Context, r *suggest.Report) (*delivery.Update, error) {
	refusedLogs, err := s.addLogSettings(ctx, r.NewLogSettings())
	if err != nil {
		return nil, err
	}
	reason := s.repository.Secrets().Redact(strings.TrimSpace(s.unfinishedLogs(refusedLogs) + "\n" + s.unfinished(r)))
	if reason != "" && len(s.update.Places) == 0 {
		return nil, &Incomplete{Reason: reason}
	}
	if err := s.update.Write(); err != nil {
		return nil, err
	}
	if reason != "" {
		return s.update, &Incomplete{Reason: reason, Partial: true}
	}
	return s.update, nil
}

// unfinished describes the first thing that is left to do, or returns "". Another directory's namespace is normally not one.
func (s *Sidecars) unfinished(r *suggest.Report) string {
	needsAll := s.options.AddOnly || s.options.Namespace != "" || len(r.Proposals) == 0 && !s.repository.Serves()
	refused := slices.DeleteFunc(slices.Clone(s.refusals), func(refusal delivery.Refusal) bool { return refusal.Elsewhere && !needsAll })
	if len(refused) > 0 {
		text := fmt.Sprintf("Cannot write %s. %s", refused[0].Object, refused[0].Reason)
		if len(refused) > 1 {
			text += " The Sidecars of " + textui.Count(len(refused)-1, "other namespace", "other namespaces") + " were skipped too."
		}
		return text + manifestToAdd(refused)
	}
	for _, missing := range r.Unrepaired() {
		belongsElsewhere := slices.ContainsFunc(s.refusals, func(refusal delivery.Refusal) bool { return refusal.Namespace == missing.Namespace })
		if s.options.AddOnly || !belongsElsewhere && s.options.Top == 0 {
			return fmt.Sprintf("Sidecar %s/%s still omits %s, which %s uses. To list all missing hosts, use --check.",
				missing.Sidecar.Namespace, missing.Sidecar.Name, missing.Host, missing.Client)
		}
	}
	return ""
}

// manifestToAdd returns the resource that the remedies of some refusals ask for, as a paragraph. It can be empty.
func manifestToAdd(refusals []delivery.Refusal) string {
	for i := range refusals {
		if manifest := refusals[i].ManifestToAdd; manifest != "" {
			return "\n\n" + manifest
		}
	}
	return ""
}
