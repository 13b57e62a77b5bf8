package suggest

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const (
	// minRemedyPercent is the share of the growth that a remedy must save.
	minRemedyPercent = 10
	maxRemedies      = 3 // exportTo and both protocols
	// maxServicesForSidecars limits the time that diff spends on a remedy. Drafting Sidecars takes over 20 seconds for 3,000 services.
	maxServicesForSidecars = 2000
)

// remedyFinder measures changes against the growth that diff found.
type remedyFinder struct {
	*advisor
	sidecars  *proposer
	grown     map[podID]bool // the proxies with large growth
	minSaving int64
	growth    Growth
}

// Growth is a comparison with growth that is large or exceeds a limit.
type Growth struct {
	Diff *result.Diff
	Size *result.SizeChange
	Head *snapshot.Snapshot
	// BaseHosts has the hosts of all services before the change, and BaseRouteHosts those of all VirtualServices.
	// BaseRouteHosts is nil if they are unknown.
	BaseHosts, BaseRouteHosts sets.Set[string]
	Traffic                   *traffic.Seen // can be nil
	// ExceedsLimit reports whether the sizes in a comparison fail the check.
	ExceedsLimit func(*result.Diff) bool
}

type podID struct{ cluster, namespace, name string }

func grownPods(d *result.Diff, size *result.SizeChange) map[podID]bool {
	isGrown := map[string]bool{}
	for _, id := range size.Groups {
		isGrown[id] = true
	}
	pods := map[podID]bool{}
	for i := range d.Groups {
		g := &d.Groups[i]
		for _, name := range g.Proxies {
			pods[podID{g.Cluster, g.Namespace, name}] = isGrown[g.ID]
		}
	}
	return pods
}

func (f *remedyFinder) grew(p *result.Proxy) bool {
	return !p.Idle && f.grown[podID{p.Cluster, p.Namespace, p.Name}]
}

// Remedies returns verified ways to limit the growth in a comparison.
// It prefers edits of the resources that grow to settings and Sidecars, which concern the whole mesh.
func Remedies(ctx context.Context, growth Growth) ([]result.Remedy, error) {
	d, size := growth.Diff, growth.Size
	causes := causesOfGrowth(d, size)
	if len(causes) > 0 && (causes[0].Kind == "AuthorizationPolicy" || causes[0].Kind == "RequestAuthentication") {
		return nil, nil // no lever reduces inbound configuration
	}
	if len(causes) > 0 && effect.MoveWithSettings(d, size.Inputs[:1]) != nil {
		return nil, nil // the report names the settings in which the new revision differs
	}
	// Traffic data of any length only adds known clients.
	o := Options{Traffic: growth.Traffic, Force: true, All: true, NoHostNames: true}
	current, err := audit.Compute(growth.Head, o.auditOptions())
	if err != nil {
		return nil, err
	}
	home := current.Mesh().Clusters[0]
	if home.IgnoresConfig() {
		return nil, nil
	}
	b := newBaseline(current, home, growth.Traffic)
	r, ev := newInvocation(ctx, b, o), gatherEvidence(b, 0, o.Force)
	isTrafficUsable := (&trafficReview{r, ev}).observe() == nil
	if !isTrafficUsable {
		return nil, nil
	}
	sidecars := newProposer(r, ev, newDailyCheck(r, ev, nil).findOmissions())
	minSaving := max(1, size.TotalBytes*minRemedyPercent/100)
	f := &remedyFinder{newAdvisor(sidecars), sidecars, grownPods(d, size), minSaving, growth}
	if len(causes) > 0 && causes[0].Kind == "Sidecar" { // a widened or removed Sidecar imports services that did not change
		return f.sidecarRemedy()
	}
	edits := f.declareProtocols(size.Services)
	settings := slices.Concat(f.gatewayFilter(), f.headlessListeners(), f.peerMetadata())
	if f.knowsClients() {
		users := f.usersByHost()
		edits = slices.Concat(f.exportRemedies(size.Services, causes, users), edits)
		if f.traffic != nil {
			settings = append(settings, f.unusedNamespaces(users)...)
		}
	}
	remedies, err := f.verifiedRemedies(edits)
	if err != nil || len(remedies) > 0 {
		return remedies, err
	}
	remedies, err = f.verifiedRemedies(settings)
	if err != nil || len(remedies) > 0 {
		return remedies, err
	}
	return f.sidecarRemedy()
}

func causesOfGrowth(d *result.Diff, size *result.SizeChange) (refs []result.Ref) {
	for _, id := range size.Inputs {
		i := slices.IndexFunc(d.Inputs, func(in result.Input) bool { return in.ID == id })
		refs = append(refs, d.Inputs[i].Ref())
	}
	return refs
}

func (f *remedyFinder) verifiedRemedies(candidates []candidate) ([]result.Remedy, error) {
	var list []result.Remedy
	for _, c := range candidates {
		if err := f.ctx.Err(); err != nil {
			return nil, err
		}
		changed, err := f.current.Change(c.snap, nil)
		if err != nil {
			return nil, err
		}
		remedy, limitsGrowth := f.remedyOf(&c.Note, changed.Audit)
		if !limitsGrowth {
			continue
		}
		reason, err := f.checkNote(&c.Note, changed)
		if err != nil {
			return nil, err
		}
		if reason != "" {
			continue
		}
		isSafe, err := f.keepsExistingHosts(&c.Note, changed)
		if err != nil {
			return nil, err
		}
		if isSafe {
			list = append(list, remedy)
		}
	}
	slices.SortStableFunc(list, func(a, b result.Remedy) int { return cmp.Compare(b.SavedBytes, a.SavedBytes) })
	return list[:min(len(list), maxRemedies)], nil
}

// remedyOf measures a change that keeps all proxies. limitsGrowth reports that it saves enough on those that grew.
func (f *remedyFinder) remedyOf(note *Note, changed *result.Audit) (r result.Remedy, limitsGrowth bool) {
	var savedOnGrown int64
	r = result.Remedy{Title: note.Title, Steps: note.Steps, Risk: note.Risk}
	before, after := sizesOf(f.current.Audit), sizesOf(changed)
	savings := map[podID]int64{}
	totalSaving := f.current.Audit.Mesh.Totals.Bytes - changed.Mesh.Totals.Bytes
	grownNamespaces := sets.New[string]()
	for pod, isGrown := range f.grown {
		if isGrown {
			grownNamespaces.Insert(pod.namespace)
		}
	}
	for i := range changed.Proxies { // both lists have the same order
		p := &changed.Proxies[i]
		was, is := before.groups[before.audit.Proxies[i].Group].Bytes.Total, after.groups[p.Group].Bytes.Total
		isNamed := note.Kind != Sidecars || grownNamespaces.Has(p.Namespace) // see sidecarTitle
		if isNamed {
			savings[podID{p.Cluster, p.Namespace, p.Name}] = was - is
		} else if !p.Idle {
			totalSaving -= was - is
		}
		if f.grew(p) {
			savedOnGrown += was - is
		}
		if !isNamed || p.Idle {
			continue
		}
		r.SavedBytes += was - is
		if is < was {
			r.Proxies++
			r.PerProxy.Base += was
			r.PerProxy.Head += is
		}
	}
	r.PerProxy.Base /= int64(max(1, r.Proxies))
	r.PerProxy.Head /= int64(max(1, r.Proxies))
	r.ExceedsLimit = f.growth.ExceedsLimit(withSavings(f.growth.Diff, savings, totalSaving))
	if f.traffic == nil && note.Kind == ExportTo {
		r.Risk += " Without traffic data, only the clients that the manifests name are known."
	}
	return r, savedOnGrown >= f.minSaving
}

// withSavings returns a copy of a comparison in which the head has smaller sizes.
func withSavings(d *result.Diff, byPod map[podID]int64, total int64) *result.Diff {
	reduced := *d
	reduced.Summary.Istiod.Head -= total
	reduced.Groups = slices.Clone(d.Groups)
	for i := range reduced.Groups {
		g := &reduced.Groups[i]
		g.HeadBytes.Total -= byPod[podID{g.Cluster, g.Namespace, g.Proxies[0]}]
	}
	return &reduced
}

// exportGrown restricts all given Services and ServiceEntries in one change.
func (f *remedyFinder) exportGrown(refs []result.Ref, users map[string]map[string]bool) []candidate {
	c := candidate{Note{Kind: ExportTo}, withOwnServices(f.snap)}
	var first result.Ref
	for _, ref := range refs {
		if others, ok := f.clientNamespaces(ref, users); ok {
			c.Steps = append(c.Steps, exportService(c.snap, ref, others))
			first = cmp.Or(first, ref)
		}
	}
	switch len(c.Steps) {
	case 0:
		return nil
	case 1:
		c.Title = "Export " + refText(first) + " only to its known clients"
	default:
		c.Title = "Export " + textui.Count(len(c.Steps), "service", "services") + " only to their known clients"
	}
	c.Risk = exportRisk(first)
	return []candidate{c}
}

// sidecarRemedy measures the Sidecars that suggest would propose for the proxies that grew.
// It names no hosts, because suggest needs traffic data for that.
func (f *remedyFinder) sidecarRemedy() ([]result.Remedy, error) {
	if f.current.Audit.Mesh.Services > maxServicesForSidecars {
		return nil, nil
	}
	err := f.sidecars.proposeSidecars(configurationOnly)
	if err != nil || len(f.report.Proposals) == 0 {
		return nil, err
	}
	applied, err := f.report.applied()
	if err != nil {
		return nil, err
	}
	remedy, limitsGrowth := f.remedyOf(&Note{
		Kind: Sidecars, Title: f.sidecarTitle(applied.Audit),
		Steps: []string{"To generate and verify the imports, run " + suggestWithTraffic + "."},
		Risk:  "The saving is an upper bound, because a Sidecar must import every host in use.",
	}, applied.Audit)
	if !limitsGrowth {
		return nil, nil
	}
	return []result.Remedy{remedy}, nil
}

// sidecarTitle counts only the proposals that apply to the proxies that grew.
func (f *remedyFinder) sidecarTitle(applied *result.Audit) string {
	groups, scopes := sizesOf(applied).groups, map[string]bool{}
	for i := range applied.Proxies {
		if proxy := &applied.Proxies[i]; f.grew(proxy) {
			scopes[groups[proxy.Group].Scope] = true
		}
	}
	used := map[snapshot.Key]bool{}
	for i := range applied.Scopes {
		if scope := &applied.Scopes[i]; scopes[scope.ID] {
			used[inventory.KeyOf(scope.By)] = true
		}
	}
	proposals := slices.DeleteFunc(slices.Clone(f.report.Proposals), func(p Proposal) bool { return !used[inventory.KeyOf(p.Object)] })
	if len(proposals) == 1 && proposals[0].Update {
		return "Import only the hosts in use in " + refText(proposals[0].Object)
	}
	return "Add or narrow " + (&Report{Proposals: proposals}).SidecarCount()
}
