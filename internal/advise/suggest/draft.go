package suggest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// drafter writes the host lists of the Sidecars for one level. It predicts no configuration.
type drafter struct {
	*invocation
	*requirements
	drafted   map[snapshot.Key]bool    // new workload Sidecars
	labeled   map[[3]string][]*client  // by namespace, label and value; built on first use
	imported  *importedServices        // see importedBy
	heldBy    map[*client]KeptReason   // see holdBack
	inherited map[*target]*inheritance // see inheritanceOf

	// ignoresUses omits the uses in the origins, which have no dates, and can include the week of a backtest.
	ignoresUses bool

	serviceIndexes xdslist.Recent
}

// newTrialDrafter drafts the Sidecars of a level without changing the report.
func newTrialDrafter(r *invocation, req *requirements, level Level) *drafter {
	options := r.Options
	options.Per = level
	return &drafter{invocation: &invocation{ctx: r.ctx, Options: options, report: &Report{routed: r.report.routed}}, requirements: req}
}

// draft is a Sidecar that has not been verified and measured yet.
type draft struct {
	target   *target
	clients  []*client
	needs    needs    // hosts whose configuration must not change
	missing  needs    // hosts to add to an existing Sidecar
	support  needs    // hosts imported only because verification showed that needed ones depend on them
	earlier  needs    // see earlierNeeds
	origins  string   // see originsAfter
	requires []*draft // the workload Sidecars that were split off
	sidecar  sidecar
	hosts    []Host
	risks    []Risk
	silenced []ignore.Entry // the new acknowledgments
	rejected bool
	// addOnly keeps the wildcards of the existing Sidecar, because some required hosts are unknown.
	addOnly bool
	// repairs is true if its own clients lack a host. Other missing hosts are those of canaries.
	repairs bool
	// listsOwn lists the needed hosts of the Sidecar's own namespace, instead of "./*".
	listsOwn bool
}

// newDraft starts from the Sidecar that applies today, because Sidecars do not inherit from each other.
func (dr *drafter) newDraft(t *target, clients []*client, required needs) *draft {
	d := &draft{target: t, clients: clients, needs: required, missing: needs{}, support: needs{}}
	d.missing.merge(dr.omitted[&t.hostEvidence].hosts)
	for _, c := range clients {
		d.missing.merge(dr.omitted[&c.hostEvidence].hosts)
	}
	d.repairs = len(d.missing) > 0
	d.listsOwn = dr.Exact && dr.destinationsKnown(clients) || t.hasSelector() && dr.getsHostList(t, clients)
	d.sidecar = sidecar{Meta: dr.newMeta(t.namespace, "default"), Spec: &networking.Sidecar{}}
	if t.applied != nil {
		d.sidecar.Spec = proto.CloneOf(t.applied.Spec)
	}
	if t.ownsSidecar() {
		d.sidecar.Meta = t.applied.Meta
	}
	return d
}

// newMeta picks a name that no Sidecar in the namespace has.
func (dr *drafter) newMeta(namespace, name string) snapshot.Meta {
	meta := snapshot.Meta{Kind: "Sidecar", Namespace: namespace, Name: name}
	for n := 2; dr.exists(&meta) || dr.drafted[meta.Key()]; n++ {
		meta.Name = name + "-" + strconv.Itoa(n)
	}
	return meta
}

func (b *baseline) exists(meta *snapshot.Meta) bool {
	return snapshot.Find(b.config().Sidecars, meta.Key()) != nil
}

func (dr *drafter) drafts() ([]*draft, error) {
	dr.drafted = map[snapshot.Key]bool{}
	dr.heldBy = map[*client]KeptReason{}
	dr.inherited = map[*target]*inheritance{}
	if dr.Canary != "" {
		return dr.canary()
	}
	var out []*draft
	unmodeled, missingPods := dr.unmodeledSidecars(), dr.missingPods()
	for _, t := range dr.targets {
		dr.warnOfLoneCanary(t)
		forCanaries := dr.missingForCanaries(t)
		d := dr.newDraft(t, t.clients, dr.needsOfTarget(t))
		d.missing.merge(forCanaries)
		d.addOnly = dr.AddOnly
		changed, workloads := dr.writeHosts(d), dr.split(t)
		if dr.AddOnly {
			changed, workloads = len(d.missing) > 0, nil
		}
		if !changed && len(workloads) == 0 {
			continue
		}
		if reason := dr.obstacle(t, unmodeled[t.namespace]); reason != "" {
			dr.report.hasUnverified = true
			dr.skip(refText(d.sidecar.Ref()), reason)
			dr.holdBack(t.clients, KeptSharedSidecar)
			continue
		}
		onlyPrintsHosts := dr.AddOnly && dr.Destination == nil
		if reason := t.ownerReason(); reason != "" && !onlyPrintsHosts {
			dr.skip(refText(d.sidecar.Ref()), reason+" Change its hosts through the owner.")
			dr.holdBack(t.clients, KeptOwned)
			continue
		}
		reason := dr.blindSpot(t.clients)
		if reason == "" && missingPods.has(t.namespace) && !t.hasSelector() {
			reason = "The Sidecar would also apply to the pods of " + missingPods[t.namespace] + ", which are not in the input. " +
				"Use --on with a cluster snapshot, or specify --force."
		}
		if reason != "" {
			dr.report.hasUnverified = true
			dr.holdBack(t.clients, KeptMissingInput)
			changed = dr.keepWildcards(d, reason)
			workloads = nil
		}
		out = append(out, dr.withWorkloads(d, changed, workloads, forCanaries)...)
	}
	return out, nil
}

// withWorkloads returns the workload Sidecars of a target, then the Sidecar for its other clients if that one changes.
func (dr *drafter) withWorkloads(d *draft, changed bool, workloads []*draft, forCanaries needs) []*draft {
	t := d.target
	rest := without(t.clients, clientsOf(workloads))
	keptReason := func() string { return importsKept(slices.Concat(rest, t.canaryClients())) }
	if len(rest) == 0 || keptReason() != "" { // exemptions would save nothing
		workloads = slices.DeleteFunc(workloads, func(w *draft) bool { return w.addOnly })
		rest = without(t.clients, clientsOf(workloads))
	}
	if len(rest) == 0 && len(forCanaries) > 0 { // the namespace's Sidecar must change, and only a client can verify it
		workloads = nil
		rest = t.clients
	}
	for _, w := range workloads {
		if w.addOnly {
			dr.holdBackNeighbors(t, w.clients)
		}
	}
	if len(workloads) > 0 {
		d = dr.newDraft(t, rest, dr.needsOf(t, rest, &t.absent))
		d.missing.merge(forCanaries)
		d.requires = workloads
		changed = len(rest) > 0 && dr.writeHosts(d)
	}
	if reason := keptReason(); changed && reason != "" {
		dr.holdBackNeighbors(t, rest)
		changed = dr.keepWildcards(d, reason)
	}
	if !changed {
		return workloads
	}
	return append(slices.Clone(workloads), d)
}

// keepWildcards reduces a draft to adding its missing hosts, and reports whether it has any.
func (dr *drafter) keepWildcards(d *draft, reason string) bool {
	if len(d.missing) == 0 {
		dr.skip(refText(d.sidecar.Ref()), reason)
		return false
	}
	narrowed := d.hosts
	d.addOnly = true
	dr.writeHosts(d)
	if !slices.Equal(narrowed, d.hosts) {
		dr.skip("Narrowing the wildcards of "+refText(d.sidecar.Ref()), reason)
	}
	return true
}

// obstacle explains why a target's Sidecar would affect proxies that cannot be verified with it.
func (dr *drafter) obstacle(t *target, unmodeledPod string) string {
	if unmodeledPod != "" {
		return "Pod " + unmodeledPod + " belongs to an istiod revision that was not analyzed."
	}
	if t.hasSelector() {
		return ""
	}
	for _, view := range dr.views {
		if view.RootNamespace == t.namespace {
			return "This is Istio's root namespace, where a Sidecar without a workloadSelector applies to the whole mesh."
		}
	}
	hidden := !t.ownsSidecar() && slices.ContainsFunc(dr.config().Sidecars, func(s sidecar) bool {
		return s.Namespace == t.namespace && s.Spec.GetWorkloadSelector() == nil
	})
	if hidden || slices.ContainsFunc(dr.targets, func(o *target) bool { return o != t && o.namespace == t.namespace && !o.hasSelector() }) {
		return "This namespace's default Sidecar does not apply to every proxy in the namespace. " +
			"Check whether the Sidecar and the pods have different istio.io/rev labels."
	}
	return ""
}

// unmodeledSidecars returns, by namespace, a pod whose proxy --revision excludes.
func (dr *drafter) unmodeledSidecars() map[string]string {
	out := map[string]string{}
	if dr.snap.Overrides.Revision == "" {
		return out
	}
	all := *dr.snap
	all.Overrides.Revision = ""
	for _, view := range dr.viewsIn(mesh.New(&all)) {
		for _, proxy := range view.Proxies {
			if proxy.Kind == mesh.SidecarProxy && dr.current.Audit.Find(proxy.Namespace, proxy.QualifiedName()) == nil {
				out[proxy.Namespace] = proxy.Name
			}
		}
	}
	return out
}

func clientsOf(drafts []*draft) (out []*client) {
	for _, d := range drafts {
		out = append(out, d.clients...)
	}
	return out
}

// canary drafts the host list that a workload would get, for that workload alone.
func (dr *drafter) canary() ([]*draft, error) {
	var t *target
	var c *client
	var matches []string
	for _, candidate := range dr.targets {
		for _, member := range candidate.clients {
			if member.name == dr.Canary || member.workload() == dr.Canary {
				t, c, matches = candidate, member, append(matches, member.workload()+" in "+member.namespace)
			}
		}
	}
	switch {
	case c == nil:
		return nil, fmt.Errorf("--canary %s: no workload with this name has a sidecar proxy", dr.Canary)
	case len(matches) > 1:
		return nil, fmt.Errorf("--canary %s matches %s. Specify -n and TYPE/NAME", dr.Canary, examples(matches))
	case t.hasSelector():
		return nil, fmt.Errorf("--canary %s: %s already selects this workload. Choose another workload", dr.Canary, refText(t.applied.Ref()))
	}
	if reason := cmp.Or(dr.blindSpot([]*client{c}), importsKept([]*client{c})); reason != "" {
		dr.skip("Canary Sidecar for "+c.workload(), reason)
		return nil, nil
	}
	selector := dr.selectorFor(c)
	if selector == nil {
		return nil, fmt.Errorf("--canary %s: this workload's pod labels also match another workload, so a Sidecar cannot select it alone. "+
			"Choose a different workload", dr.Canary)
	}
	required, listsOwn := dr.needsOfTarget(t), false
	for _, d := range dr.split(t) {
		if d.listsOwn && slices.Contains(d.clients, c) {
			required, listsOwn = d.needs, true
		}
	}
	return []*draft{dr.workloadDraft(t, &application{selector, []*client{c}}, canarySuffix, required, listsOwn)}, nil
}

// selectorFor finds labels that select all pods of the client and no other workload, or nil.
func (dr *drafter) selectorFor(c *client) map[string]string {
	for _, selector := range []map[string]string{c.selector, commonLabels(c)} {
		if len(selector) > 0 && dr.selectsOnly(selector, []*client{c}) {
			return selector
		}
	}
	return nil
}

// commonLabels returns the labels that all current and future pods of a client have.
func commonLabels(c *client) map[string]string {
	common := maps.Clone(c.samples[0].Pod.Labels)
	maps.DeleteFunc(common, func(key, value string) bool {
		return value == "" || generatedLabel(key) ||
			slices.ContainsFunc(c.proxies, func(proxy *mesh.Proxy) bool { return proxy.Labels.Get(key) != value })
	})
	return common
}

// generatedLabel reports a label that a controller or the injector sets, which the next pod may not have.
func generatedLabel(key string) bool {
	return strings.Contains(key, "istio.io/") || strings.HasPrefix(key, "topology.") ||
		slices.ContainsFunc([]string{"-hash", "-uid", "-index", "-generation", "pod-name", "job-name"}, func(suffix string) bool {
			return strings.HasSuffix(key, suffix)
		})
}
