package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
)

// mostWorkloads is how many workloads of a group are named without All.
const mostWorkloads = 4

// Host writes which proxies know a host, and which do not.
func Host(out io.Writer, h *result.HostReport, all bool, width int) error {
	w := textui.New(out, width, false)
	printHost(w, nil, h, ScopeOptions{All: all, Width: width})
	return w.Err()
}

// ScopeOfHost is like Host, and adds the cost for the audit's proxies.
func ScopeOfHost(out io.Writer, a *result.Audit, h *result.HostReport, o ScopeOptions) error {
	return ScopeOfHosts(out, a, []*result.HostReport{h}, o)
}

// ScopeOfHosts is like ScopeOfHost for several hosts, such as those of a ServiceEntry.
func ScopeOfHosts(out io.Writer, a *result.Audit, hosts []*result.HostReport, o ScopeOptions) error {
	w := textui.New(out, o.Width, o.Color)
	a = unseen.WithoutSidecars(a)
	printFirst(w, hosts, o.All, namedClients, func(h *result.HostReport) {
		printHost(w, a, h, o)
		w.Blank()
	})
	if slices.ContainsFunc(hosts, func(h *result.HostReport) bool { return h.Cost != nil }) {
		printAdvice(w, a, o)
	}
	return finishScope(w, a, o)
}

// printHost omits the cost if the audit is nil.
func printHost(w *textui.Printer, a *result.Audit, h *result.HostReport, o ScopeOptions) {
	hasCost := a != nil && h.Cost != nil
	switch {
	case hasCost:
		printHostCost(w, a, h)
	case h.Proxies > 0 || len(h.Assumed) == 0:
		w.Text(fmt.Sprintf("%s is sent to %s of %s.", h.Host, withCommas(h.Known), count(h.Proxies, "proxy", "proxies")))
	}
	printAssumedReceivers(w, h)
	if hasCost {
		printNeed(w, h.Need, o.All)
	}
	w.Text("Defined by " + listText(mapped(h.Objects, refText), limit(o.All, resourceRows)))
	if hasCost {
		printHostBytes(w, a, h, o)
	}
	printHostGroups(w, "Proxies that receive configuration for this host", h, true, o.All)
	printHostGroups(w, "Proxies that do not receive configuration for this host", h, false, o.All)
}

func printHostCost(w *textui.Printer, a *result.Audit, h *result.HostReport) {
	c := h.Cost
	proxies, byKind := 0, map[string]int{}
	for _, r := range c.Receivers {
		byKind[cmp.Or(r.Sidecar.Kind, r.Kind)] += r.Proxies
		proxies += r.Proxies
	}
	var kinds []string
	for _, k := range [][3]string{
		{result.Sidecar, "has no Sidecar", "have no Sidecar"}, {"Sidecar", "has a Sidecar", "have a Sidecar"},
		{result.Router, "is a gateway", "are gateways"}, {result.Waypoint, "is a waypoint", "are waypoints"},
		{result.Ztunnel, "is a ztunnel", "are ztunnels"},
	} {
		if n := byKind[k[0]]; n > 0 {
			kinds = append(kinds, count(n, k[1], k[2]))
		}
	}
	w.Paragraph(fmt.Sprintf("%s is sent to %s of %s, %s in total. %s.", h.Host, withCommas(proxies),
		count(a.RunningProxies(), "proxy", "proxies"), bytesText(c.Total), strings.Join(kinds, "; ")))
	push := "When one of its endpoints changes, istiod pushes " + bytesText(c.PushBytes) + "."
	switch {
	case c.DNSProxies > 0:
		w.Paragraph(count(c.DNSProxies, "proxy polls", "proxies poll") + " DNS for this host, even without traffic to it.")
	case c.Headless:
		w.Paragraph(push + " The Service is headless, so the push also includes the configuration of other services.")
	case c.PushBytes > 0:
		w.Paragraph(push)
	}
}

func printAssumedReceivers(w *textui.Printer, h *result.HostReport) {
	all, receivers := 0, 0
	for i := range h.Assumed {
		all += len(h.Assumed[i].Proxies)
		if h.Assumed[i].Knows {
			receivers += len(h.Assumed[i].Proxies)
		}
	}
	if all > 0 {
		w.Paragraph(fmt.Sprintf("Where the input lacks workloads, %s of %s would receive %s.",
			withCommas(receivers), count(all, "assumed sidecar", "assumed sidecars"), h.Host))
	}
}

// printHostBytes divides a host's size by namespace, and explains why the table of resources has another size.
func printHostBytes(w *textui.Printer, a *result.Audit, h *result.HostReport, o ScopeOptions) {
	receivers := h.Cost.Receivers
	rows := [][]string{{"NAMESPACE", "PROXIES", "TOTAL", "REASON"}}
	for _, r := range receivers[:min(len(receivers), limit(o.All, listRows))] {
		rows = append(rows, []string{r.Namespace, withCommas(r.Proxies), bytesText(r.Total), r.Reason})
	}
	w.Blank()
	printWrapped(w, rows, o.Width)
	printOmitted(w, len(receivers)+1-len(rows))
	if a.Costs == nil {
		return
	}
	var names []string
	var charged int64
	for _, r := range a.Costs.Resources {
		if (r.Object.Kind == "Service" || r.Object.Kind == "ServiceEntry") && slices.Contains(h.Objects, r.Object) {
			names = append(names, refName(r.Object))
			charged += r.Total
		}
	}
	if len(names) > 0 && bytesText(charged) != bytesText(h.Cost.Total) {
		w.Paragraph("The table of resources has " + bytesText(charged) + " for " + listText(names, namedClients) + ". " + hostAndResourceSizes)
	}
}

const hostAndResourceSizes = "A host's size is what its clients receive. A resource's size covers all its hosts and the inbound " +
	"configuration of its pods, and omits what is listed under a route, DestinationRule or EnvoyFilter."

func printHostGroups(w *textui.Printer, heading string, h *result.HostReport, receive, all bool) {
	type entry struct {
		who   string
		group *result.HostGroup
	}
	var entries []entry
	for i := range h.Groups {
		g := &h.Groups[i]
		names := g.Workloads
		if !all && len(names) > mostWorkloads+1 {
			names = append(slices.Clone(names[:mostWorkloads]), fmt.Sprintf("%d more workloads", len(names)-mostWorkloads))
		}
		entries = append(entries, entry{count(len(g.Proxies), "proxy: ", "proxies: ") + strings.Join(names, ", "), g})
	}
	for i := range h.Assumed {
		g := &h.Assumed[i]
		who := upperFirst(unseen.Sidecars(g.Workloads, limit(all, 2*mostWorkloads)))
		if g.Bytes > 0 {
			who += ": " + bytesText(g.Bytes)
		}
		entries = append(entries, entry{who, g})
	}
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.group.Knows != receive })
	if len(entries) == 0 {
		return
	}
	section := w.Section(heading)
	printFirst(section, entries, all, groupRows, func(e entry) {
		because := causeText(e.group.Because)
		if !e.group.Rule.IsZero() {
			because += "; " + refText(e.group.Rule) + " applies"
		}
		if e.group.Sidecars > 1 {
			because += fmt.Sprintf(" (the same applies to %s)", count(e.group.Sidecars-1, "more Sidecar", "more Sidecars"))
		}
		section.Text(e.who)
		section.Indent().Notes(textui.Note{Label: "cause", Text: because})
	})
}
