package suggest

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// pushLoad is the part of istiod's work and of the proxies' memory that scoping changes, summed over proxies.
type pushLoad struct{ clusters, bytes, memory int64 }

// loads has an entry for each istiod revision.
type loads map[string]pushLoad

func (l loads) add(other loads, sign int64) loads {
	for revision, o := range other {
		l[revision] = pushLoad{l[revision].clusters + sign*o.clusters, l[revision].bytes + sign*o.bytes, l[revision].memory + sign*o.memory}
	}
	return l
}

func (l loads) bytes() (sum int64) {
	for _, one := range l {
		sum += one.bytes
	}
	return sum
}

// sizes looks up the configuration size of proxies in an audit.
type sizes struct {
	audit  *result.Audit
	groups map[string]*result.Group
}

func sizesOf(a *result.Audit) sizes {
	s := sizes{a, make(map[string]*result.Group, len(a.Groups))}
	for i := range a.Groups {
		s.groups[a.Groups[i].ID] = &a.Groups[i]
	}
	return s
}

func (s sizes) of(clients []*client) loads {
	out := loads{}
	for _, c := range clients {
		for _, proxy := range c.proxies {
			audited := s.audit.Find(proxy.Namespace, proxy.QualifiedName())
			g := s.groups[audited.Group]
			out.add(loads{proxy.View.Revision: {int64(g.Counts.CDS), g.Bytes.Total, audited.Memory.StartBytes}}, 1)
		}
	}
	return out
}

func (s sizes) byNamespace(clients []*client) map[string]int64 {
	bytes := map[string]int64{}
	for _, c := range clients {
		bytes[c.namespace] += s.of([]*client{c}).bytes()
	}
	return bytes
}

// inAll includes ztunnels.
func (s sizes) inAll(views []*mesh.View) loads {
	var all client
	for _, view := range views {
		all.proxies = slices.Concat(all.proxies, view.Proxies, view.Ztunnels)
	}
	all.proxies = slices.DeleteFunc(all.proxies, func(proxy *mesh.Proxy) bool { return proxy.Pod.Idle })
	return s.of([]*client{&all})
}

// saving reports the memory of the revision that is affected most.
func (b *baseline) saving(saved loads) Saving {
	out := Saving{Bytes: saved.bytes()}
	for _, one := range saved {
		out.ProxyMemory += one.memory
	}
	for i := range b.capacity.Istiods {
		istiod := &b.capacity.Istiods[i]
		if istiod.Cluster != b.home.ReportedName() {
			continue
		}
		reduced, connections := *istiod, istiod.Cases[0].Connections
		reduced.Load.Names -= saved[istiod.Revision].clusters
		reduced.Load.Bytes -= saved[istiod.Revision].bytes
		memory := capacity.PeakMemory(istiod, connections) - capacity.PeakMemory(&reduced, connections)
		if max(memory, -memory) > max(out.IstiodMemory, -out.IstiodMemory) {
			out.IstiodMemory = memory
		}
	}
	return out
}

// rank orders proposals by urgency, then by the completeness of their evidence.
type rank int

const (
	addsMissingHost rank = iota
	fullyObserved
	partlyObserved
	unobserved // a silent CronJob, or no traffic from any workload
)

// measure turns the drafts that save bytes or add a missing host into proposals.
func (p *proposer) measure(drafts []*draft, applied *result.Audit) []Proposal {
	required := map[*draft]bool{}
	before, after := sizesOf(p.current.Audit), sizesOf(applied)
	shrinks := func(clients ...*client) bool { return before.of(clients).bytes() > after.of(clients).bytes() }
	saves := func(d *draft) bool { return shrinks(d.clients...) || shrinks(p.connectingIdle(d)) }
	for _, d := range drafts {
		proposed := saves(d) || len(d.missing) > 0
		for _, workload := range d.requires {
			required[workload] = proposed
		}
	}
	var out []Proposal
	for i, d := range drafts {
		was, is := before.of(d.clients), after.of(d.clients)
		isNeeded := len(d.missing) > 0 || required[d] || p.Canary != ""
		if !saves(d) && !isNeeded {
			if was.bytes() == 0 && !d.target.ownsSidecar() && len(p.connectingIdle(d).proxies) == 0 {
				p.remarkf("%s is not proposed, because none of its workloads has a running pod.", refText(d.sidecar.Ref()))
			}
			continue
		}
		if d.addOnly && d.isSplit() {
			p.skip("Narrowing "+refText(d.sidecar.Ref()), importsKept(d.clients))
		}
		proposal := Proposal{Object: d.sidecar.Ref(), Update: p.exists(&d.sidecar.Meta), Hosts: d.hosts, Risks: d.risks, sidecar: d.sidecar}
		if len(d.missing) > 0 {
			proposal.adds = d.missing
			proposal.repairs = d.repairs
			proposal.replaces = d.target.applied.Ref()
		}
		proposal.silenced = d.silenced
		proposal.origins = d.origins
		proposal.ManagedBy = p.managerOf(d.target)
		for _, c := range d.clients {
			proposal.Proxies += len(c.proxies)
		}
		n := int64(max(proposal.Proxies, 1))
		proposal.PerProxy = result.Growth{Base: was.bytes() / n, Head: is.bytes() / n}
		if idle := p.connectingIdle(d); proposal.Proxies == 0 && len(idle.proxies) > 0 {
			n = int64(len(idle.proxies))
			proposal.PerProxy = result.Growth{Base: before.of([]*client{idle}).bytes() / n, Head: after.of([]*client{idle}).bytes() / n}
		}
		proposal.saved = was.add(is, -1)
		if d.target.applied == nil && (i+1 == len(drafts) || drafts[i+1].target != d.target) {
			// With the namespace's last Sidecar, gateways stop sharing the default scope (TRAP-3).
			gateways := p.gatewaysIn(d.target.namespace)
			proposal.saved.add(before.of(gateways), 1).add(after.of(gateways), -1)
		}
		proposal.Saving = p.saving(proposal.saved)
		proposal.Silent, proposal.rank = p.silentWorkloads(d)
		for _, workload := range d.requires {
			proposal.RequiresAll = append(proposal.RequiresAll, workload.sidecar.Name)
			proposal.Requires = proposal.RequiresAll[0]
		}
		out = append(out, proposal)
	}
	return out
}

func (ev *evidence) gatewaysIn(namespace string) []*client {
	return slices.DeleteFunc(slices.Clone(ev.gateways), func(c *client) bool { return c.namespace != namespace })
}

func (p *proposer) silentWorkloads(d *draft) ([]string, rank) {
	var cronJobs, others []string
	for _, c := range d.clients {
		switch {
		case c.reported || p.traffic == nil:
		case c.kind == "cronjob":
			cronJobs = append(cronJobs, c.workload())
		default:
			others = append(others, c.workload())
		}
	}
	slices.Sort(cronJobs)
	slices.Sort(others)
	silent := slices.Concat(cronJobs, others)
	switch {
	case len(d.missing) > 0:
		return silent, addsMissingHost
	case len(cronJobs) > 0 || len(silent) == len(d.clients):
		return silent, unobserved
	case len(silent) > 0:
		return silent, partlyObserved
	}
	return nil, fullyObserved
}

// significant reports a saving of at least 1% of all configuration.
func (b *baseline) significant(bytes int64) bool {
	return bytes > 0 && 100*bytes >= b.current.Audit.Mesh.Totals.Bytes
}

// choose sorts the proposals, and returns the selected ones with their warnings.
func (p *proposer) choose(all []Proposal) (chosen []Proposal, warnings []string) {
	slices.SortStableFunc(all, func(a, b Proposal) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.Saving.Bytes, a.Saving.Bytes))
	})
	position := map[[2]string]int{}
	for i := range all {
		position[[2]string{all[i].Object.Namespace, all[i].Object.Name}] = i
	}
	isChosen := map[int]bool{}
	add := func(i int) {
		if !isChosen[i] && (p.Top == 0 || len(chosen) < p.Top) {
			isChosen[i] = true
			chosen = append(chosen, all[i])
		}
	}
	for i, proposal := range all {
		for _, name := range proposal.RequiresAll {
			add(position[[2]string{proposal.Object.Namespace, name}])
		}
		add(i)
	}
	if slices.ContainsFunc(chosen, func(o Proposal) bool { return o.repairs }) {
		warnings = append(warnings, "Adding a missing host to a Sidecar changes how requests to that host are handled. "+
			"These requests are currently passed through or blocked. After you add the host, they will use its routes and TLS settings.")
	}
	unknown := p.restoreAnnotations(chosen)
	if len(unknown) > 0 {
		warnings = append(warnings, "The snapshot has only the Istio annotations of Sidecar "+examples(unknown)+". "+
			"To keep any other annotations, read the cluster or the Sidecar's manifest.")
	}
	p.rememberReplaced(chosen)
	return chosen, warnings
}

func (p *proposer) addProposals(available, chosen []Proposal, warnings []string) {
	r := p.report
	r.Proposals = append(r.Proposals, chosen...)
	for _, text := range warnings {
		r.addWarning(Remark, text)
	}
	for i := range chosen {
		for _, text := range silenceWarnings(&chosen[i]) {
			r.addWarning(MightOmitHost, text)
		}
	}
	r.Available = p.total(available)
	r.Selected = p.total(chosen)
	if len(chosen) > 0 {
		r.WatchQuery = watchQuery
	}
}

func (b *baseline) total(proposals []Proposal) Total {
	saved := loads{}
	for i := range proposals {
		saved.add(proposals[i].saved, 1)
	}
	return Total{Sidecars: len(proposals), Saving: b.saving(saved)}
}
