package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// stats counts the hosts for each kind of result that occurs.
func (v *diffView) stats() []htmlreport.Stat {
	stat := func(label string, style textui.Style, n int) htmlreport.Stat {
		return htmlreport.Stat{Label: label, Value: textui.Number(n), Style: style}
	}
	stats := []htmlreport.Stat{
		stat("Hosts with new failures", textui.Error, v.hostsOf(hasFate(result.CallFails))),
		v.gainedStat(),
		stat("Hosts rerouted", textui.Info, v.hostsOf(hasFate(result.CallElsewhere))),
		stat("New lint findings", textui.Warning, len(v.Findings.New)),
		stat("Hosts that do not work as declared", textui.Error, v.hostsOf(isUnreachable)),
		stat(acceptedHeading, textui.Info, len(v.accepted())),
		stat("Proxies changed", textui.Plain, v.Summary.Changed),
	}
	return slices.DeleteFunc(stats, func(s htmlreport.Stat) bool { return s.Value == textui.Number(0) })
}

// gainedStat counts every host that the map can show with gained access. Only access that a policy denied before is a warning.
func (v *diffView) gainedStat() htmlreport.Stat {
	isOnMap := map[*result.CallChange]bool{}
	for i := range v.Access {
		if a := &v.Access[i]; a.Change == result.AccessGained {
			for _, c := range v.openCalls(a) {
				isOnMap[c] = true
			}
		}
	}
	hosts := v.hostsOf(func(c *result.CallChange) bool { return c.Fate == result.CallWorks || isOnMap[c] || c.Admitted() })
	stat := htmlreport.Stat{Label: "Hosts with gained access", Value: textui.Number(hosts)}
	if opened := v.hostsOf((*result.CallChange).Admitted); opened > 0 {
		stat.Style = textui.Warning
		stat.Detail = textui.Number(opened) + " with less protection"
	}
	return stat
}

// changedLinks returns the access that clients lose or gain, unless it is accepted.
func (v *diffView) changedLinks() (links []htmlreport.Link) {
	link := func(target result.AccessTarget, kind result.ClientKind, group string, c *result.CallChange) htmlreport.Link {
		l := placedLink(target, kind, v.clients[group])
		l.Path = c.PathAfter
		return l
	}
	for i := range v.Access {
		a := &v.Access[i]
		if calls := v.openCalls(a); len(calls) > 0 {
			l := link(a.AccessTarget, a.ClientKind, a.ClientGroup, calls[0])
			l.Change, l.Allowed = string(a.Change), accessChangeText(a, namedRequests)
			links = append(links, l)
		}
	}
	changes := map[result.CallFate]result.AccessChangeKind{result.CallFails: result.AccessLost, result.CallWorks: result.AccessGained}
	for _, c := range v.worstFirst(func(c *result.CallChange) bool { return changes[c.Fate] != "" && v.accessOf[c] == nil }) {
		target, kind := targetOf(c), result.ClientWorkload
		if target.Port = c.Call.Port; c.From.Kind == result.Router {
			kind = result.ClientExternal
		}
		l := link(target, kind, c.ClientGroup, c)
		l.Change, l.Allowed = string(changes[c.Fate]), requestText(&c.Call)+similarText(c)+": "+withFlagName(c.After.Text)
		l.Target += strings.TrimSuffix(c.Call.Path, "/")
		links = append(links, l)
	}
	return slices.Concat(groupBy(links, func(l htmlreport.Link) string { return l.Target })...)
}

func (v *diffView) htmlSection(s *section) htmlreport.Section {
	out := htmlreport.Section{Title: s.title}
	for _, g := range s.groups {
		group := htmlreport.Group{Cause: g.cause, Possible: g.possible}
		for _, it := range g.items {
			example, suffix := it.request()
			finding := textui.Finding{Style: s.style, Headline: example + suffix, Notes: v.notes(it, namedClients)}
			group.Items = append(group.Items, v.htmlItem(finding, it))
		}
		for _, t := range g.targets {
			it := &item{t.calls}
			entry := v.htmlItem(textui.Finding{Style: s.style, Headline: t.title(namedClients, false), Notes: v.exampleNotes(it)}, it)
			entry.Lists = entry.Lists[:0]
			if len(t.targets) > 1 {
				entry.Lists = append(entry.Lists, htmlreport.List{Title: "Destinations", Lines: t.names(false)})
			}
			for _, a := range t.rows {
				clients := v.rowClients(t, a, namedClients)
				entry.Rows = append(entry.Rows, htmlreport.AccessRow{
					Change: string(a.Change), Clients: clients, Access: accessChangeText(a, unlimited),
				})
				if members := v.clients[a.ClientGroup].Clients; len(members) > namedClients {
					entry.Lists = append(entry.Lists, htmlreport.List{Title: "Clients (" + string(a.Change) + ")", Lines: members})
				}
			}
			entry.Lists = append(entry.Lists, htmlreport.List{Title: "Simulated requests", Lines: it.requests()})
			group.Items = append(group.Items, entry)
		}
		out.Groups = append(out.Groups, group)
	}
	return out
}

func (v *diffView) htmlItem(finding textui.Finding, it *item) htmlreport.Item {
	first := it.calls[0]
	entry := htmlreport.Item{Finding: finding, Request: requestText(&first.Call), Before: first.PathBefore, After: first.PathAfter}
	if hosts := it.hosts(); len(hosts) > 1 {
		entry.Lists = append(entry.Lists, htmlreport.List{Title: "Hosts", Lines: hosts})
	}
	entry.Lists = append(entry.Lists,
		htmlreport.List{Title: "Clients", Lines: v.clientsOf(it)}, htmlreport.List{Title: "Simulated requests", Lines: it.requests()})
	return entry
}

func (v *diffView) reviewSections() (sections []htmlreport.Section) {
	for _, edits := range v.editsToReview() {
		table := htmlreport.NewTable(edits.heading, "Change")
		for _, text := range edits.texts {
			table.Add(htmlreport.Text(text))
		}
		sections = append(sections, table.Section(""))
	}
	return sections
}

func (v *diffView) acceptedSection() htmlreport.Section {
	table := htmlreport.NewTable(acceptedHeading, "Result", "Reason", "File")
	for _, c := range v.accepted() {
		for _, text := range c.results {
			table.Add(htmlreport.Text(text), htmlreport.Text(c.Reason), htmlreport.Text(c.Source.File))
		}
	}
	return table.Section("")
}

// costText summarizes the sizes, which matter less than the requests.
func (v *diffView) costText() string {
	texts := []string{v.sizeHeading() + "."}
	if v.Push.Proxies > 0 {
		texts = append(texts, "Push cost: "+v.pushBound()+pushText(v.Push.Bytes, v.Push.Proxies)+".")
	}
	return strings.Join(texts, " ")
}
