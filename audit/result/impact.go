package result

import (
	"slices"
	"strings"
)

// SummarizeImpact attributes the request outcomes in d.Calls to configuration changes.
// It sets Fails, Recovers, Sees and Harmless on each change, and the Lose and LoseUnused
// totals. If requests were not traced, no removal is considered harmless.
func (d *Diff) SummarizeImpact(traced bool) {
	relevant := indexCalls(d.Calls)
	setImpact := func(c *Change) {
		calls := slices.Clip(relevant[impactKey{"", c.Service}])
		for _, input := range c.Inputs {
			calls = append(calls, relevant[impactKey{input, c.Service}]...)
		}
		c.setImpact(calls, traced)
	}
	noticed := map[string]bool{} // by audience; an entry means that the audience loses something
	record := func(c *Change) {
		setImpact(c)
		if c.Loses() {
			noticed[c.Audience] = noticed[c.Audience] || c.Noticed()
		}
	}
	var inCatalog map[string][]int
	for i := range d.Changes {
		change := &d.Changes[i]
		record(change)
		folded := change.Folded
		if folded == nil {
			continue
		}
		folded.edit(setImpact)
		if inCatalog == nil {
			inCatalog = positionsByCause(folded.Catalog, relevant)
		}
		for _, cause := range append(slices.Clip(change.Inputs), "") {
			for _, position := range inCatalog[cause] {
				if !noticed[change.Audience] && folded.Has(position) {
					record(&Change{Kind: change.Kind, Service: folded.Catalog[position].Service, Inputs: change.Inputs, Audience: change.Audience})
				}
			}
		}
	}
	d.countLosses(noticed)
}

// setImpact summarizes the requests that have a cause in common with the change.
func (c *Change) setImpact(calls []*CallChange, traced bool) {
	var fails, recovers, passthrough []string
	for _, call := range calls {
		switch call.Fate {
		case CallFails:
			fails = append(fails, call.After.Text)
		case CallPassedOn:
			passthrough = append(passthrough, call.After.Text)
		case CallWorks:
			recovers = append(recovers, call.Before.Text)
		case CallUnjudged:
			traced = false
		default: // No known client is affected.
		}
	}
	unique := func(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }
	c.Fails, c.Recovers = unique(fails), unique(recovers)
	c.Sees = strings.Join(slices.Concat(c.Fails, unique(passthrough)), "; ")
	c.Harmless = traced && c.Loses() && c.Sees == ""
}

// impactKey selects requests by a cause and by a service that they involve. The empty cause stands
// for requests without one, and the empty service for any.
type impactKey struct{ cause, service string }

// indexCalls keeps one request for each distinct impact under each key.
func indexCalls(calls []CallChange) map[impactKey][]*CallChange {
	type impact struct {
		impactKey
		fate CallFate
		text string
	}
	index, seen := map[impactKey][]*CallChange{}, map[impact]bool{}
	for i := range calls {
		call := new(calls[i]) // folded changes use it after the list is sorted or edited
		text, causes := call.After.Text, call.Causes
		if call.Fate == CallWorks {
			text = call.Before.Text
		}
		if len(causes) == 0 {
			causes = []string{""}
		}
		for _, service := range call.services() {
			for _, cause := range causes {
				if key := (impact{impactKey{cause, service}, call.Fate, text}); !seen[key] {
					seen[key], index[key.impactKey] = true, append(index[key.impactKey], call)
				}
			}
		}
	}
	return index
}

// services returns the hosts and wildcards that a request involves, and "".
func (c *CallChange) services() []string {
	names := []string{"", c.Call.Host, "*"}
	for i, r := range c.Call.Host {
		if r == '.' || r == '-' {
			names = append(names, "*"+c.Call.Host[i:])
		}
	}
	for _, answer := range slices.Concat(c.Before.AnsweredBy, c.After.AnsweredBy) {
		names = append(names, answer.Service)
	}
	return names
}

func (d *Diff) countLosses(noticedByAudience map[string]bool) {
	noticedByGroup := map[string]bool{}
	for _, audience := range d.Audiences {
		if noticed, loses := noticedByAudience[audience.ID]; loses {
			for _, group := range audience.Groups {
				noticedByGroup[group] = noticedByGroup[group] || noticed
			}
		}
	}
	d.Summary.Lose, d.Summary.LoseUnused = 0, 0
	for i := range d.Groups {
		group := &d.Groups[i]
		noticed, loses := noticedByGroup[group.ID]
		group.Lose = noticed
		if noticed {
			d.Summary.Lose += group.RunningProxies()
		} else if loses {
			d.Summary.LoseUnused += group.RunningProxies()
		}
	}
}

// Loses reports whether the change removes configuration or a domain, or breaks a request.
func (c *Change) Loses() bool { return c.Kind == Lost || len(c.LostDomains)+len(c.Fails) > 0 }

// Noticed reports whether the change is a loss that can affect clients.
func (c *Change) Noticed() bool { return c.Loses() && !c.Harmless }
