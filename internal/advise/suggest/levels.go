package suggest

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Level is the unit for which Sidecars list hosts.
type Level string

// The levels. The zero value is PerNamespace, except in a namespace that has most of the mesh's services.
const (
	PerNamespace Level = "namespace" // each Sidecar keeps "./*"
	PerWorkload  Level = "workload"  // each application with good evidence gets its own host list
)

// LevelSummary compares the saving of one level with its measured risk.
type LevelSummary struct {
	Level Level `json:"level"`
	// If set, workloads get host lists only in this namespace, because it has more than three quarters of the mesh's services.
	OnlyIn string `json:"onlyIn,omitempty"`
	// True for the level of the proposals. The other level is not verified, and its saving is estimated unless the plan has it.
	Proposed   bool  `json:"proposed"`
	Sidecars   int   `json:"sidecars"`
	SavedBytes int64 `json:"savedBytes"`
	// True if this level would remove at least a tenth of the configuration that the selected sidecars keep with the proposals.
	SavesMuchMore bool `json:"savesMuchMore,omitempty"`
	// Workloads that get no new host list, because they began to use a host in the last 7 days.
	HeldBack []string `json:"heldBack,omitempty"`
	// Omitted if the level was not tested, because the traffic data has fewer than 14 dated days.
	Backtest *Backtest `json:"backtest,omitempty"`

	isPlanned bool
}

// listsWorkloads reports whether the applications of a target can get host lists.
func (dr *drafter) listsWorkloads(t *target) bool {
	view := t.scopes[0].View
	isDominant := 4*len(dr.index(view).ByNamespace[t.namespace]) > 3*len(view.Services)
	return dr.Per == PerWorkload || dr.Per == "" && isDominant
}

// getsHostList reports whether the evidence shows which services of their own namespace some clients use.
func (dr *drafter) getsHostList(t *target, clients []*client) bool {
	if dr.traffic == nil {
		return dr.listsWorkloads(t) && !dr.DeclaredOnly // the proposals only estimate the largest possible saving
	}
	return dr.listsWorkloads(t) && !slices.ContainsFunc(clients, func(c *client) bool { return !c.isWellObserved() || c.gainedHost() })
}

func (c *client) isWellObserved() bool {
	return c.coverage.Status <= traffic.Observed && c.keepsImports == "" && !c.judgedByTemplate
}

// gainedHost reports whether a client's dependencies changed in the last week, and so might still be changing.
func (c *client) gainedHost() bool {
	for _, age := range c.ages {
		if c.beganRecently(age) {
			return true
		}
	}
	return false
}

func (o *Options) comparesLevels() bool {
	hasOneLevel := o.Canary != "" || o.AddOnly || o.isPlanStep
	return !hasOneLevel && !o.DeclaredOnly
}

// IsEstimate is false if the saving of the level was predicted.
func (l *LevelSummary) IsEstimate() bool { return !l.Proposed && !l.isPlanned }

// setWorkloadSaving replaces an estimate with what the plan's workload Sidecars save in addition to the proposals.
func (r *Report) setWorkloadSaving(bytes int64) {
	for i := range r.Levels {
		if l := &r.Levels[i]; l.Level == PerWorkload && !l.Proposed {
			l.SavedBytes = r.Available.Saving.Bytes + bytes
			l.isPlanned = true
		}
	}
}

// proposedLevel returns a summary without figures.
func (p *proposer) proposedLevel() LevelSummary {
	if i := slices.IndexFunc(p.targets, p.listsWorkloads); i >= 0 && p.Per == "" {
		return LevelSummary{Level: PerWorkload, OnlyIn: p.targets[i].namespace, Proposed: true}
	}
	return LevelSummary{Level: cmp.Or(p.Per, PerNamespace), Proposed: true}
}

// compareLevels adds the saving and the backtest of both levels to the report.
func (p *proposer) compareLevels() error {
	if !p.comparesLevels() {
		return nil
	}
	if err := p.begin("comparing namespace and workload Sidecars"); err != nil {
		return err
	}
	total := p.report.Available
	proposed := p.proposedLevel()
	proposed.Sidecars = total.Sidecars
	proposed.SavedBytes = total.Saving.Bytes
	history := newHistory(p.invocation, p.evidence)
	remaining := sizesOf(p.current.Audit).of(p.sidecarClients()).bytes() - proposed.SavedBytes
	for _, own := range p.draftersToCompare(proposed) {
		summary := proposed
		var err error
		if own != p.drafter {
			summary, err = own.estimate(p.verified, total.Saving.Bytes)
			extra := summary.SavedBytes - proposed.SavedBytes
			summary.SavesMuchMore = extra > 0 && 10*extra >= remaining
		}
		repeatsProposed := own != p.drafter && own.Per == proposed.Level && !summary.SavesMuchMore
		if err == nil && repeatsProposed {
			continue
		}
		if err == nil && history != nil {
			summary.Backtest, err = history.backtest(own.Per)
		}
		if err != nil {
			return err
		}
		summary.HeldBack = own.heldBack()
		p.report.Levels = append(p.report.Levels, summary)
	}
	return nil
}

// draftersToCompare returns a drafter for each level. If the proposals list workloads in only one namespace, the last drafter
// lists them in all namespaces.
func (p *proposer) draftersToCompare(proposed LevelSummary) []*drafter {
	trial := func(level Level) *drafter { return newTrialDrafter(p.invocation, p.requirements, level) }
	hasOtherNamespaces := slices.ContainsFunc(p.targets, func(t *target) bool { return t.namespace != proposed.OnlyIn })
	switch {
	case proposed.Level == PerNamespace:
		return []*drafter{p.drafter, trial(PerWorkload)}
	case proposed.OnlyIn != "" && hasOtherNamespaces && !p.SidecarsOnly:
		return []*drafter{trial(PerNamespace), p.drafter, trial(PerWorkload)}
	}
	return []*drafter{trial(PerNamespace), p.drafter}
}

func (dr *drafter) heldBack() (names []string) {
	for _, t := range dr.targets {
		if !dr.listsWorkloads(t) || !t.importsOwnNamespace() {
			continue
		}
		for _, c := range t.clients {
			if c.isWellObserved() && c.gainedHost() {
				names = append(names, c.id())
			}
		}
	}
	return names
}

// estimate predicts no configuration. It adjusts the exact saving of the proposals by the services that this level also omits, or keeps.
func (dr *drafter) estimate(proposed []*draft, proposedBytes int64) (LevelSummary, error) {
	summary, err := dr.summarizeDrafts()
	if summary.SavedBytes > 0 {
		summary.SavedBytes += max(proposedBytes-dr.omittedServices(proposed).SavedBytes, 0) // shared listeners, for example
	}
	return summary, err
}

// summarizeDrafts returns omittedServices for the drafts of this level.
func (dr *drafter) summarizeDrafts() (LevelSummary, error) {
	if known, isCached := dr.byLevel[dr.Per]; isCached {
		return known, nil
	}
	drafts, err := dr.drafts()
	if err != nil {
		return LevelSummary{}, err
	}
	dr.byLevel[dr.Per] = dr.omittedServices(drafts)
	return dr.byLevel[dr.Per], nil
}

// omittedServices adds up the mean sizes of the services that some drafts omit.
func (dr *drafter) omittedServices(drafts []*draft) LevelSummary {
	summary := LevelSummary{Level: dr.Per}
	costs := map[entry]int64{}
	for _, cost := range dr.current.Audit.Services {
		costs[entry{cost.Namespace, cost.Host}] = cost.Bytes
	}
	sumUp := func(services []*scope.Service) namespaceCosts { return namespaceCosts{}.add(services, costs, 1) }
	var shared xdslist.Recent
	var imported namespaceCosts
	for i, d := range drafts {
		if i == 0 || drafts[i-1].target != d.target {
			o := overlayOf(d.target.scopes[0])
			imported = maps.Clone(xdslist.Cached(&shared, o.shared.Services, sumUp))
			imported.add(o.removed, costs, -1).add(o.added, costs, 1)
		}
		saved := imported["*"]
		list := hostList{namespace: d.target.namespace}
		for _, h := range d.hosts {
			kept := list.parse(h.Host)
			svc := d.target.scopes[0].Service(kept.host)
			if kept.host == "*" {
				saved -= imported[kept.namespace]
			} else if svc != nil && (kept.namespace == "*" || kept.namespace == svc.Namespace) {
				saved -= costs[entry{svc.Namespace, svc.Host}]
			}
		}
		for _, c := range d.clients {
			summary.SavedBytes += max(saved, 0) * int64(len(c.proxies))
		}
		if saved > 0 || d.addOnly || len(d.missing) > 0 {
			summary.Sidecars++
		}
	}
	return summary
}

// namespaceCosts has the bytes of the services in each namespace. The key "*" has their sum.
type namespaceCosts map[string]int64

func (sums namespaceCosts) add(services []*scope.Service, costs map[entry]int64, sign int64) namespaceCosts {
	for _, svc := range services {
		bytes := sign * costs[entry{svc.Namespace, svc.Host}]
		sums[svc.Namespace] += bytes
		sums["*"] += bytes
	}
	return sums
}
