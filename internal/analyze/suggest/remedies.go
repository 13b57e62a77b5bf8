package suggest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

const (
	// declaredProtocol is only a remedy. suggest does not rank it, because only the user knows the protocol.
	declaredProtocol NoteKind = "declaredProtocol"
	// minRemedyPercent is the share of the growth that a remedy must save.
	minRemedyPercent = 10
	maxRemedies      = 2
	// maxServicesForSidecars limits the time that diff spends on a remedy. Drafting Sidecars takes over 20 seconds for 3,000 services.
	maxServicesForSidecars = 2000
)

// remedyFinder measures changes against the growth that diff found.
type remedyFinder struct {
	*advisor
	sidecars *proposer
}

// Remedies returns verified ways to limit the large growth in a comparison, whose mesh after the change is snap.
// It prefers edits of the resources that grow to settings and Sidecars, which concern the whole mesh. seen can be nil.
func Remedies(ctx context.Context, snap *snapshot.Snapshot, seen *traffic.Seen, d *result.Diff) ([]result.Remedy, error) {
	causes := causesOfGrowth(d)
	if len(causes) > 0 && (causes[0].Kind == "AuthorizationPolicy" || causes[0].Kind == "RequestAuthentication") {
		return nil, nil // no lever reduces inbound configuration
	}
	// Traffic data of any length only adds known clients.
	o := Options{Traffic: seen, Force: true, All: true, NoHostNames: true}
	current, err := audit.Compute(snap, o.auditOptions())
	if err != nil {
		return nil, err
	}
	home := current.Mesh().Clusters[0]
	if home.IgnoresConfig() {
		return nil, nil
	}
	b := newBaseline(current, home, seen)
	r, ev := newInvocation(ctx, b, o), gatherEvidence(b, 0, o.Force)
	isTrafficUsable := (&trafficReview{r, ev}).observe() == nil
	if !isTrafficUsable {
		return nil, nil
	}
	sidecars := newProposer(r, ev, newDailyCheck(r, ev, nil).findOmissions())
	f := &remedyFinder{newAdvisor(sidecars), sidecars}
	minSaving := d.LargeGrowth.TotalBytes * minRemedyPercent / 100
	edits := f.declareProtocols(d.LargeGrowth.Services)
	settings := slices.Concat(f.gatewayFilter(), f.headlessListeners(), f.peerMetadata())
	if f.knowsClients() {
		users := f.usersByHost()
		edits = slices.Concat(f.exportGrown(d.LargeGrowth.Services, users), edits, f.routeExports(causes, users))
		settings = append(settings, f.unusedNamespaces(users)...)
	}
	remedies, err := f.verifiedRemedies(edits, d.LargeGrowth, minSaving)
	if err != nil || len(remedies) > 0 {
		return remedies, err
	}
	remedies, err = f.verifiedRemedies(settings, d.LargeGrowth, minSaving)
	if err != nil || len(remedies) > 0 {
		return remedies, err
	}
	return f.sidecarRemedy(minSaving)
}

func causesOfGrowth(d *result.Diff) (refs []result.Ref) {
	for _, id := range d.LargeGrowth.Inputs {
		i := slices.IndexFunc(d.Inputs, func(in result.Input) bool { return in.ID == id })
		refs = append(refs, d.Inputs[i].Head)
	}
	return refs
}

func (f *remedyFinder) verifiedRemedies(candidates []candidate, growth *result.SizeChange, minSaving int64) ([]result.Remedy, error) {
	var list []result.Remedy
	for _, c := range candidates {
		if err := f.ctx.Err(); err != nil {
			return nil, err
		}
		changed, err := f.current.Change(c.snap, nil)
		if err != nil {
			return nil, err
		}
		remedy := f.remedyOf(&c.Note, changed.Audit)
		// A setting for the gateways is no remedy for the growth of sidecars.
		isSetting := c.Kind != ExportTo && c.Kind != declaredProtocol
		isUnrelated := isSetting && !f.shrinks(growth.Workload, changed.Audit)
		if remedy.SavedBytes < minSaving || isUnrelated {
			continue
		}
		reason, err := f.checkNote(&c.Note, changed)
		if err != nil {
			return nil, err
		}
		if reason == "" {
			list = append(list, remedy)
		}
	}
	slices.SortStableFunc(list, func(a, b result.Remedy) int { return cmp.Compare(b.SavedBytes, a.SavedBytes) })
	return list[:min(len(list), maxRemedies)], nil
}

// shrinks reports whether a workload, named as "namespace/name", gets less configuration in a changed mesh.
func (f *remedyFinder) shrinks(workload string, changed *result.Audit) bool {
	for i := range changed.Proxies {
		proxy := &changed.Proxies[i]
		_, name, _ := strings.Cut(proxy.Workload, "/")
		if proxy.Namespace+"/"+cmp.Or(name, proxy.Name) == workload {
			before := f.current.Audit.Find(proxy.Namespace, proxy.Name)
			return before != nil && changed.GroupByID(proxy.Group).Bytes.Total < f.current.Audit.GroupByID(before.Group).Bytes.Total
		}
	}
	return false
}

// remedyOf measures a change that keeps all proxies.
func (f *remedyFinder) remedyOf(note *Note, changed *result.Audit) result.Remedy {
	r := result.Remedy{Title: note.Title, Steps: note.Steps, Risk: note.Risk}
	r.SavedBytes = f.current.Audit.Mesh.Totals.Bytes - changed.Mesh.Totals.Bytes
	before, after := sizesOf(f.current.Audit), sizesOf(changed)
	for i := range changed.Proxies { // both lists have the same order
		was, is := before.groups[before.audit.Proxies[i].Group].Bytes.Total, after.groups[changed.Proxies[i].Group].Bytes.Total
		if is < was && !changed.Proxies[i].Idle {
			r.Proxies++
			r.PerProxy.Base += was
			r.PerProxy.Head += is
		}
	}
	r.PerProxy.Base /= int64(max(1, r.Proxies))
	r.PerProxy.Head /= int64(max(1, r.Proxies))
	if f.traffic == nil && (note.Kind == ExportTo || note.Kind == DiscoverySelectors) {
		r.Risk += " Without traffic data, only the clients that the manifests name are known."
	}
	return r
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

// declareProtocols declares the ports of headless Services as HTTP, if they have no protocol. Each pod then needs no listener.
func (f *remedyFinder) declareProtocols(refs []result.Ref) []candidate {
	c := candidate{Note{
		Kind: declaredProtocol, Risk: "Do not do this for any other protocol, because its connections would fail.",
	}, withOwnServices(f.snap)}
	for _, ref := range refs {
		services := f.servicesOf(ref)
		written := snapshot.Find(c.snap.Services, inventory.KeyOf(ref))
		if written == nil || len(services) == 0 || !services[0].Headless() {
			continue
		}
		written.Spec = written.Spec.DeepCopy()
		var numbers []string
		for _, port := range services[0].Ports {
			i := slices.IndexFunc(written.Spec.Ports, func(sp corev1.ServicePort) bool { return sp.Name == port.Name })
			if i >= 0 && f.mayBeHTTP(services[0], port) {
				written.Spec.Ports[i].AppProtocol = new("http")
				numbers = append(numbers, strconv.Itoa(port.Number))
			}
		}
		if len(numbers) > 0 {
			c.Steps = append(c.Steps, fmt.Sprintf("If port %s of %s serves HTTP, set appProtocol: http for it.",
				strings.Join(numbers, " or "), refText(ref)))
		}
	}
	if len(c.Steps) == 0 {
		return nil
	}
	c.Title = "Declare the protocol of the headless ports"
	return []candidate{c}
}

// mayBeHTTP reports a port without a declared protocol that all known clients use for HTTP.
func (f *remedyFinder) mayBeHTTP(svc *mesh.Service, port mesh.Port) bool {
	return port.Protocol.IsAuto() && !slices.ContainsFunc(f.dependencies.Clients(svc.Host), func(r dependency.Record) bool {
		usesHTTP := r.Scheme == "http" || r.Kind == dependency.Scrape && r.Scheme == ""
		return !usesHTTP && (r.Port == 0 || r.Port == port.Number)
	})
}

// sidecarRemedy measures the Sidecars that suggest would propose. It names no hosts, because suggest needs traffic data for that.
func (f *remedyFinder) sidecarRemedy(minSaving int64) ([]result.Remedy, error) {
	if f.current.Audit.Mesh.Services > maxServicesForSidecars {
		return nil, nil
	}
	err := f.sidecars.proposeSidecars(configurationOnly)
	if err != nil || f.report.Selected.Saving.Bytes < minSaving {
		return nil, err
	}
	applied, err := f.report.applied()
	if err != nil {
		return nil, err
	}
	return []result.Remedy{f.remedyOf(&Note{
		Kind: Sidecars, Title: "Add or narrow " + f.report.SidecarCount(),
		Steps: []string{"To generate and verify them, run kubectl mesh-audit suggest --prometheus auto."},
		Risk:  "The saving is an upper bound, because the Sidecars must import every host in use.",
	}, applied.Audit)}, nil
}
