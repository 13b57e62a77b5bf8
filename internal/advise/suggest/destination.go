package suggest

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Destination describes the Sidecars that the proposals will update.
type Destination struct {
	// Maintained are the Sidecars that it already has.
	Maintained map[snapshot.Key]bool
	// Pending replace the Sidecars of the mesh, so that edits which are not applied yet are verified too.
	Pending []snapshot.Config[*networking.Sidecar]
	// Origins has the annotation in the manifest of each maintained Sidecar. A nil value means that it cannot be edited.
	Origins  map[snapshot.Key]*string
	Warnings []string
	// Decline returns the reason for each namespace whose proposals it does not take. The report then omits those. It can be nil.
	Decline func([]Proposal, Comments) (map[string]Skipped, error)
}

func (d *Destination) has(s *sidecar) bool { return d != nil && s != nil && d.Maintained[s.Key()] }

// originsOf returns the annotation in a Sidecar's manifest.
func (d *Destination) originsOf(s *sidecar) (text string, isEditable bool) {
	if d == nil || d.Origins[s.Key()] == nil {
		return "", false
	}
	return *d.Origins[s.Key()], true
}

// cannotAnnotate reports a maintained Sidecar whose manifest is shared or generated.
func (d *Destination) cannotAnnotate(s *sidecar) bool {
	if d == nil {
		return false
	}
	text, isKnown := d.Origins[s.Key()]
	return isKnown && text == nil
}

// keeps reports whether a maintained Sidecar imports another namespace by name. Someone might have added it for calls that no data shows.
func (d *Destination) keeps(s *sidecar, e entry) bool {
	if !d.has(s) || e.namespace == "*" || e.namespace == s.Namespace {
		return false
	}
	// A plan starts from the deployed Sidecar, which an earlier update can already have narrowed in the destination.
	i := slices.IndexFunc(d.Pending, func(pending sidecar) bool { return pending.Key() == s.Key() })
	lists := func(l *networking.IstioEgressListener) bool {
		return slices.Contains(l.GetHosts(), e.namespace+"/"+e.host)
	}
	return i < 0 || slices.ContainsFunc(d.Pending[i].Spec.GetEgress(), lists)
}

func (d *Destination) decline(proposals []Proposal, comments Comments) (map[string]Skipped, error) {
	if d == nil || d.Decline == nil {
		return nil, nil
	}
	return d.Decline(proposals, comments)
}

// chooseDeliverable selects the proposals again until the destination takes all of them. Namespaces do not depend on each other.
func (p *proposer) chooseDeliverable(all []Proposal) error {
	for {
		chosen, warnings := p.choose(all)
		declined, err := p.Destination.decline(chosen, p.report.Comments())
		if err != nil {
			return err
		}
		if len(declined) == 0 {
			p.addProposals(all, chosen, warnings)
			p.warnOfVariables()
			return nil
		}
		for _, namespace := range sortedKeys(declined) {
			p.skip(declined[namespace].Subject, declined[namespace].Reason)
		}
		for _, d := range p.verified {
			if _, isDeclined := declined[d.target.namespace]; isDeclined {
				p.holdBack(slices.DeleteFunc(slices.Clone(d.clients), func(c *client) bool { return c.keepsImports != "" }), KeptNotWritable)
			}
		}
		all = slices.DeleteFunc(all, func(proposal Proposal) bool { return declined[proposal.Object.Namespace] != Skipped{} })
		p.report.declined = append(p.report.declined, sortedKeys(declined)...)
	}
}

// HasDeclined reports whether the destination has declined some proposals.
func (r *Report) HasDeclined() bool { return len(r.declined) > 0 }

// HasUnverified reports whether a Sidecar was skipped because the input cannot verify it.
func (r *Report) HasUnverified() bool { return r.hasUnverified }

// Unrepaired returns the missing hosts that no proposal adds.
func (r *Report) Unrepaired() []MissingHost {
	byNamespace := map[string][]*Proposal{}
	for i := range r.Proposals {
		p := &r.Proposals[i]
		byNamespace[p.Object.Namespace] = append(byNamespace[p.Object.Namespace], p)
	}
	return slices.DeleteFunc(slices.Clone(r.Missing), func(m MissingHost) bool {
		return slices.ContainsFunc(byNamespace[m.Namespace], func(p *Proposal) bool { return p.replaces == m.Sidecar && p.adds.has(m.Host) })
	})
}

// HasSelector reports whether the proposed Sidecar has a workloadSelector.
func (p *Proposal) HasSelector() bool { return p.sidecar.Spec.GetWorkloadSelector() != nil }

// HostLists returns the hosts of each egress listener, with their evidence.
func (p *Proposal) HostLists() [][]yamledit.Item {
	lists := make([][]yamledit.Item, len(p.sidecar.Spec.GetEgress()))
	for _, h := range p.Hosts {
		lists[h.Listener] = append(lists[h.Listener], yamledit.Item{Value: h.Host, Comment: textui.Clean(h.Evidence)})
	}
	return lists
}
