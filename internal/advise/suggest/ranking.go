package suggest

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// rankChanges lists the Sidecars and the notes together, by saving.
func (a *advisor) rankChanges() {
	r := a.report
	slices.SortStableFunc(r.Notes, func(a, b Note) int { return largerFirst(a.Saving, b.Saving) })
	hasAmbient := slices.ContainsFunc(a.views, func(view *mesh.View) bool { return len(view.Ztunnels) > 0 })
	lacksEvidence := slices.ContainsFunc(a.sidecarClients(), func(c *client) bool { return c.lacksEvidence })
	unreported := lacksEvidence || a.traffic != nil && hasAmbient && !a.dependencies.Coverage().IncludesAmbient()
	add := func(kind NoteKind, name string, saving Saving) {
		evidence := ClientsUnknown
		affectsUnreported := kind == DiscoverySelectors && unreported || a.force && lacksEvidence
		if a.traffic != nil && !affectsUnreported {
			evidence = ObservedTraffic
		} else if kind == GatewayClusterFilter || kind == HeadlessListeners || kind == PeerMetadataDiscovery {
			evidence = ConfiguredRoutes
		}
		r.Ranking = append(r.Ranking, Change{Kind: kind, Name: name, Saving: saving, Evidence: evidence})
	}
	if r.Selected.Saving.Bytes > 0 || r.Selected.Saving.PushBytesPerSecond > 0 {
		add(Sidecars, r.SidecarCount(), r.Selected.Saving)
	}
	for i := range r.Notes {
		add(r.Notes[i].Kind, r.Notes[i].name, r.Notes[i].Saving)
	}
	slices.SortStableFunc(r.Ranking, func(a, b Change) int { return largerFirst(a.Saving, b.Saving) })
}

// SidecarCount describes the listed proposals, such as "3 Sidecars" or "200 workload Sidecars".
func (r *Report) SidecarCount() string {
	if slices.ContainsFunc(r.Proposals, func(p Proposal) bool { return p.sidecar.Spec.GetWorkloadSelector() == nil }) {
		return textui.Count(len(r.Proposals), "Sidecar", "Sidecars")
	}
	return textui.Count(len(r.Proposals), "workload Sidecar", "workload Sidecars")
}

// Recommendations returns the ranked changes for each primary cluster, without traffic data, for a capacity estimate.
// The audit needs Costs, Parts and Digests.
func Recommendations(ctx context.Context, current *audit.Computation) ([]capacity.Other, error) {
	var out []capacity.Other
	for _, cluster := range current.Mesh().Clusters {
		if !cluster.Primary || cluster.IgnoresConfig() {
			continue
		}
		a, err := rankForCapacity(ctx, newBaseline(current, cluster, nil))
		if err != nil {
			return nil, err
		}
		served := map[string]int{}
		for _, view := range a.views {
			for _, proxy := range slices.Concat(view.Proxies, view.Ztunnels) {
				served[proxy.Namespace+"/"+proxy.QualifiedName()] = 1
			}
		}
		for _, change := range a.report.Ranking {
			other, err := a.recommendation(change)
			if err != nil {
				return nil, err
			}
			other.Many = served
			out = append(out, other)
		}
	}
	return out, nil
}

// rankForCapacity returns an advisor whose report has the ranking.
func rankForCapacity(ctx context.Context, b *baseline) (*advisor, error) {
	r := newInvocation(ctx, b, Options{All: true, NoHostNames: true})
	ev := gatherEvidence(b, 0, false)
	p := newProposer(r, ev, newDailyCheck(r, ev, nil).findOmissions())
	if err := p.proposeSidecars(configurationOnly); err != nil {
		return nil, err
	}
	a := newAdvisor(p)
	if err := a.addNotes(); err != nil {
		return nil, err
	}
	a.rankChanges()
	return a, nil
}

func (a *advisor) recommendation(c Change) (capacity.Other, error) {
	const check = "To verify it and get the steps, run kubectl mesh-audit suggest --prometheus auto"
	if c.Kind == Sidecars {
		_, after, err := a.report.BeforeAndAfter()
		if err != nil {
			return capacity.Other{}, err
		}
		return capacity.Other{Audit: after.Audit, Scopes: capacity.ScopeSizesOf(after.Audit), Text: "Apply " + c.Name,
			Needs: "The saving is an upper bound, because the Sidecars must import every host in use. " + check}, nil
	}
	note := a.report.Notes[slices.IndexFunc(a.report.Notes, func(n Note) bool { return n.name == c.Name })]
	needs := strings.Join(note.Steps, " ") + " " + note.Risk
	if c.Evidence == ClientsUnknown {
		needs = "Without traffic data, this change can break unknown clients. " + check
	}
	// No change shrinks istiod's caches, so the mesh keeps its size.
	after := &result.Audit{Mesh: a.current.Audit.Mesh, Proxies: note.proxies, Groups: note.groups}
	return capacity.Other{Audit: after, Scopes: note.scopes, Text: note.Title, Needs: strings.TrimSuffix(needs, ".")}, nil
}
