// Package sizereport presents configuration sizes: the HTML page of scope, and the text and
// HTML reports of suggest. Unlike package report, it needs the model as well as its result.
package sizereport

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/report"
	"github.com/mesh-audit/mesh-audit/report/costtext"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// ScopeHTML writes the size of every proxy's configuration and the services that cause it. input describes the source and filters.
// The computation must have costs.
func ScopeHTML(w io.Writer, c *audit.Computation, input string, o report.ScopeOptions) error {
	a := unseen.WithoutSidecars(c.Audit)
	page := &htmlreport.Page{Command: "scope", Subject: meshText(&a.Mesh), Input: input}
	page.Verdict.Text = "No proxies were found. Check the input files, the -n and -l filters, and --inject."
	if len(a.Proxies) > 0 {
		page.Verdict.Text, page.Stats = costtext.Headline(a), scopeStats(a)
	} else if len(c.Audit.Proxies) > 0 {
		page.Verdict.Text = "The input has no workloads, so every sidecar is assumed."
	}
	blocking, limitations := htmlreport.Limitations(a.Diagnostics, a.Gaps)
	addUsageLimitations(limitations.Tables[0], a, c.Mesh().Snapshot)
	if advice, subcommand := costtext.NextStep(a, o.UnfitTraffic); len(a.Proxies) > 0 {
		page.Next = advice
		if subcommand != "" {
			page.Next = strings.TrimSpace(o.InputStep + " " + advice)
			page.NextCommand = o.Command(subcommand)
		}
	}
	if blocking.Tables[0].Len() > 0 {
		page.Verdict.Style, page.Verdict.Label = textui.Warning, "INCOMPLETE:"
	}
	if a.Mesh.Partial != "" {
		page.Alerts = []htmlreport.Message{{Style: textui.Warning, Label: "PARTIAL:", Text: "Only namespace " + a.Mesh.Partial + " was read."}}
	}
	if text := costtext.NotMarked(a); text != "" {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: textui.Info, Text: text})
	}
	for _, text := range costtext.MemoryWarnings(a.Proxies) {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: textui.Warning, Label: "WARNING:", Text: text})
	}
	for _, m := range a.Costs.LargeMessages {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: textui.Warning, Label: "WARNING:", Text: costtext.Warning(&m)})
	}
	matrix := visibility([]string{""}, c)
	for i := range matrix.Charts {
		matrix.Charts[i].Finding = "Bytes that each proxy receives, by namespace." // the cards have the average
	}
	page.Add(blocking, largestResources(a), unusedServices(a), matrix, namespaceCosts(a.Costs), services(a), proxies(a),
		assumedSidecars(c.Audit), unusedSubsets(a.Costs), limitations)
	return page.Write(w)
}

func addUsageLimitations(table *htmlreport.Table, a *result.Audit, snap *snapshot.Snapshot) {
	if text := costtext.UsageLimitation(a); text != "" {
		table.Add(htmlreport.Text("not counted"), htmlreport.Text(""), htmlreport.Text(text))
	}
	if costtext.HasUnused(a) && livecluster.HasUnreadConfigMaps(snap) {
		table.Add(htmlreport.Text("not read"), htmlreport.Text("ConfigMap"),
			htmlreport.Text("The cluster's ConfigMaps were not read, so a host that only they name can be marked as unused."))
	}
}

func assumedSidecars(a *result.Audit) htmlreport.Section {
	table := htmlreport.NewTable("Assumed sidecars", "A sidecar in", "Services", "Clusters", "Listeners", "Size", "Scope")
	for _, p := range unseen.SidecarsOf(a) {
		g := a.GroupByID(p.Group)
		s := a.ScopeByID(g.Scope)
		table.Add(htmlreport.Text(p.AssumedFor), htmlreport.Int(s.Services), htmlreport.Int(g.Counts.CDS), htmlreport.Int(g.Counts.LDS),
			htmlreport.Bytes(g.Bytes.Total), htmlreport.Text(s.Text))
	}
	return table.Section(costtext.AssumedSidecars)
}

func meshText(m *result.MeshInfo) string {
	parts := []string{textui.Count(m.Namespaces, "namespace", "namespaces"), textui.Count(m.Services, "service", "services")}
	for _, c := range m.ControlPlanes {
		if c.VersionAssumed {
			c.Version += " assumed"
		}
		parts = append(parts, "Istio "+c.Version+" (revision "+result.InCluster(c.Revision, c.Cluster)+")")
	}
	return strings.Join(parts, ", ")
}

func scopesByID(a *result.Audit) map[string]*result.Scope {
	out := map[string]*result.Scope{}
	for i := range a.Scopes {
		out[a.Scopes[i].ID] = &a.Scopes[i]
	}
	return out
}

func scopeStats(a *result.Audit) []htmlreport.Stat {
	var largest int64
	for i := range a.Groups {
		largest = max(largest, a.Groups[i].Bytes.Total)
	}
	received := htmlreport.Stat{
		Label: "Services in the average proxy", Value: textui.Number(a.MeanServices()) + " of " + textui.Number(a.Mesh.Services),
	}
	if used := costtext.MeanUsed(a); used != "" {
		received.Detail = "It is known to use " + used
	}
	size := htmlreport.Stat{
		Label: "Average proxy", Value: textui.Bytes(costtext.MeanBytes(a.Mesh.Totals)),
		Detail: "The largest receives " + textui.Bytes(largest),
	}
	stats := []htmlreport.Stat{size, received}
	if costtext.HasUnused(a) {
		stats = append(stats, htmlreport.Stat{
			Label: unusedServicesHeading, Value: textui.Number(a.Usage.UnusedServices), Detail: costtext.UnusedShare(a),
			Section: unusedServicesHeading,
		})
	}
	if costtext.HasScopedCount(a) {
		scoped := textui.Number(a.Costs.Scoped) + " of " + textui.Number(a.Costs.Sidecars)
		stats = append(stats, htmlreport.Stat{Label: "Sidecars with a Sidecar resource", Value: scoped})
	}
	return stats
}

// mostResources keeps the page of 5,000 Services below 3 MB.
const mostResources = 1000

func largestResources(a *result.Audit) htmlreport.Section {
	total := a.Mesh.Totals.Bytes
	share := func(bytes int64) htmlreport.Cell { return htmlreport.Share(bytes, total, costtext.Share(bytes, total)) }
	table := htmlreport.NewTable("Largest resources", withUnused(a, []string{"Resource", "Total", "Share", "Why"}, 3, "Unused")...)
	ranking := costtext.CompleteRanking(a.Costs)
	for _, r := range ranking[:min(len(ranking), mostResources)] {
		name := htmlreport.Abbreviated(r.Name, r.Members)
		if len(r.Members) > mostResources { // "Size by service" lists them
			name = htmlreport.Text(r.Name)
		}
		cells := []htmlreport.Cell{name, htmlreport.Bytes(r.Total), share(r.Total), htmlreport.Text(r.Why)}
		table.Add(withUnused(a, cells, 3, htmlreport.Number(int64(r.Unused), costtext.UnusedResources(r.ResourceCost)))...)
	}
	section := table.Section("")
	if costtext.HasUnused(a) {
		section.Text = costtext.UnusedAdvice(a)
	} else if costtext.ScopingHelps(a.Proxies) {
		section.Text = costtext.OutsideMesh(a.Costs, total)
	}
	if len(ranking) > mostResources {
		section.Text = strings.TrimSpace(section.Text + " The table has the " + textui.Number(mostResources) + " largest resources.")
	}
	if table.Len() == 0 {
		return section
	}
	kinds := htmlreport.NewTable("Totals by kind", "Kind", "Total", "Share")
	kinds.Collapsed = true
	for _, kind := range costtext.TotalsByKind(a.Costs) {
		kinds.Add(htmlreport.Text(kind.Name), htmlreport.Bytes(kind.Bytes), share(kind.Bytes))
	}
	section.Tables = append(section.Tables, kinds)
	return section
}

const unusedServicesHeading = "Unused services"

func unusedServices(a *result.Audit) htmlreport.Section {
	table := htmlreport.NewTable(unusedServicesHeading, "Service", "Defined by", "Proxies", "Per proxy", "Total")
	for i := range a.Services {
		if s := &a.Services[i]; s.Unused {
			table.Add(htmlreport.Text(s.Host), htmlreport.Text(refText(s.Ref)), htmlreport.Int(s.Proxies),
				htmlreport.Bytes(s.Bytes), htmlreport.Bytes(s.Total))
		}
	}
	return table.Section("No proxy is known to need these services. " + costtext.UnusedAdvice(a))
}

// withUnused inserts the header or a cell of the column Unused, if any service is marked.
func withUnused[T any](a *result.Audit, row []T, column int, cell T) []T {
	if !costtext.HasUnused(a) {
		return row
	}
	return slices.Insert(row, column, cell)
}

func unusedSubsets(c *result.Costs) htmlreport.Section {
	table := htmlreport.NewTable("Subsets without a route", "Resource", "Total", "Subsets")
	for _, u := range c.UnusedSubsets {
		table.Add(htmlreport.Text(refText(u.Object)), htmlreport.Bytes(u.Total), htmlreport.Text(strings.Join(u.Names, ", ")))
	}
	return table.Section("")
}

func namespaceCosts(c *result.Costs) htmlreport.Section {
	table := htmlreport.NewTable("Size by namespace", "Namespace", "Proxies", "No Sidecar resource", "Memory", "Receives", "Causes")
	for _, n := range c.Namespaces {
		table.Add(htmlreport.Text(n.Name), htmlreport.Int(n.Proxies), htmlreport.Int(n.Unscoped), memoryCell(n.MemoryBytes),
			htmlreport.Bytes(n.Received), htmlreport.Bytes(n.Caused))
	}
	return table.Section(costtext.Namespaces)
}

// notService groups the bytes that belong to no single service.
const notService = "(not per service)"

func services(a *result.Audit) htmlreport.Section {
	total := a.Mesh.Totals.Bytes
	type cost struct {
		namespace string
		result.Remainder
		memory   int64
		isUnused bool
	}
	var costs []cost
	for _, s := range a.Services {
		size := result.Remainder{Name: s.Host, Proxies: s.Proxies, Bytes: s.Bytes, Total: s.Total}
		costs = append(costs, cost{s.Namespace, size, s.MemoryBytes, s.Unused})
	}
	for _, r := range a.Remainder {
		costs = append(costs, cost{notService, r, 0, false})
	}
	slices.SortStableFunc(costs, func(a, b cost) int { return cmp.Compare(b.Total, a.Total) })
	columns := []string{"Service or shared part", "Namespace", "Proxies", "Per proxy", "Total", "Total memory"}
	table := htmlreport.NewTable("Size by service", withUnused(a, columns, 2, "Unused")...)
	tiles := map[string][]htmlreport.Tile{}
	for _, c := range costs {
		cells := []htmlreport.Cell{
			htmlreport.Text(c.Name), htmlreport.Text(c.namespace), htmlreport.Int(c.Proxies),
			htmlreport.Bytes(c.Bytes), htmlreport.Bytes(c.Total), memoryCell(c.memory),
		}
		table.Add(withUnused(a, cells, 2, htmlreport.Text(costtext.UnusedService(c.isUnused)))...)
		tiles[c.namespace] = append(tiles[c.namespace], htmlreport.Tile{Name: c.Name, Bytes: c.Total})
	}
	section := table.Section("Unlike the largest resources above, these sizes exclude inbound configuration.")
	top := a.Services[:min(len(a.Services), 10)]
	var topBytes int64
	for i := range top {
		topBytes += top[i].Total
	}
	finding := fmt.Sprintf("The %s for %s of all configuration.",
		textui.Count(len(top), "service accounts", "largest services account"), percent(topBytes, total))
	if 5*topBytes > total { // otherwise all tiles look alike
		section.Charts = []htmlreport.Chart{{Finding: finding, Treemap: treemap(tiles, total)}}
	} else if len(top) > 0 {
		section.Text = finding
	}
	return section
}

// treemap merges each namespace's tiles that would be too small to see. Tiles are sorted by size.
func treemap(tiles map[string][]htmlreport.Tile, total int64) *htmlreport.Tile {
	root := &htmlreport.Tile{}
	for _, namespace := range slices.Sorted(maps.Keys(tiles)) {
		list := tiles[namespace]
		if i := slices.IndexFunc(list, func(t htmlreport.Tile) bool { return 1000*t.Bytes < total }); i >= 0 && i < len(list)-1 {
			merged := htmlreport.Tile{Name: textui.Number(len(list)-i) + " smaller"}
			for _, t := range list[i:] {
				merged.Bytes += t.Bytes
			}
			list = append(list[:i], merged)
		}
		root.Children = append(root.Children, htmlreport.Tile{Name: namespace, Children: list})
	}
	return root
}

// proxies has a row for each workload and scope. It shows the largest proxy if their sizes differ.
func proxies(a *result.Audit) htmlreport.Section {
	type key struct{ workload, scope, cluster string }
	groups, scopes := groupsByID(a), scopesByID(a)
	largest, count := map[key]*result.Group{}, map[key]int{}
	memory, measured := map[key]costtext.MemoryRange{}, map[key]costtext.MemoryRange{}
	var keys []key
	for i := range a.Proxies {
		g := groups[a.Proxies[i].Group]
		k := key{workloadOf(&a.Proxies[i]), scopes[g.Scope].Text, g.Cluster}
		if count[k]++; count[k] == 1 {
			keys = append(keys, k)
		}
		memory[k] = memory[k].With(a.Proxies[i].Memory.StartBytes)
		if bytes := a.Proxies[i].Memory.MeasuredBytes; bytes > 0 {
			measured[k] = measured[k].With(bytes)
		}
		if largest[k] == nil || g.Bytes.Total > largest[k].Bytes.Total {
			largest[k] = g
		}
	}
	slices.SortStableFunc(keys, func(a, b key) int { return cmp.Compare(largest[b].Bytes.Total, largest[a].Bytes.Total) })
	columns := []string{"Workload", "Scope", "Proxies", "Services", "Listeners", "Clusters", "Endpoints", "Per proxy", "Memory"}
	if len(measured) > 0 {
		columns = append(columns, "Measured memory")
	}
	if len(a.Mesh.Clusters) > 0 {
		columns[slices.Index(columns, "Clusters")] = "Envoy clusters"
		columns = slices.Insert(columns, 1, "Cluster")
	}
	table := htmlreport.NewTable("Size by workload", columns...)
	for _, k := range keys {
		g := largest[k]
		cells := []htmlreport.Cell{htmlreport.Text(k.workload), htmlreport.Text(k.scope), htmlreport.Int(count[k]),
			htmlreport.Int(scopes[g.Scope].Services), htmlreport.Int(g.Counts.LDS),
			htmlreport.Int(g.Counts.CDS), htmlreport.Int(g.Counts.Endpoints), htmlreport.Bytes(g.Bytes.Total), rangeCell(memory[k])}
		if len(measured) > 0 {
			cells = append(cells, rangeCell(measured[k]))
		}
		if len(a.Mesh.Clusters) > 0 {
			cells = slices.Insert(cells, 1, htmlreport.Text(k.cluster))
		}
		table.Add(cells...)
	}
	return table.Section("For each workload, the table shows the proxy with the largest configuration. " + report.MemoryCaveat(&a.Mesh))
}

func memoryCell(bytes int64) htmlreport.Cell { return rangeCell(costtext.MemoryRange{}.With(bytes)) }

func rangeCell(memory costtext.MemoryRange) htmlreport.Cell {
	return htmlreport.Number(memory.Highest/1024, memory.String()) // KiB are enough for sorting, and keep a large page small
}

func groupsByID(a *result.Audit) map[string]*result.Group {
	out := map[string]*result.Group{}
	for i := range a.Groups {
		out[a.Groups[i].ID] = &a.Groups[i]
	}
	return out
}

func workloadOf(p *result.Proxy) string {
	_, name, _ := strings.Cut(p.Workload, "/")
	return p.Namespace + "/" + cmp.Or(name, p.Name)
}

func refText(r result.Ref) string { return r.Kind + " " + r.Namespace + "/" + r.Name }

// percent rounds down, so that a saving is never overstated.
func percent(part, total int64) string {
	if isBelowOnePercent(part, total) {
		return "less than 1%"
	}
	return fmt.Sprintf("%d%%", 100*part/total)
}

// roughPercent is like percent, for an estimate.
func roughPercent(part, total int64) string {
	if isBelowOnePercent(part, total) {
		return percent(part, total)
	}
	return "about " + percent(part, total)
}

// upToPercent is like percent, for an upper bound.
func upToPercent(part, total int64) string {
	if isBelowOnePercent(part, total) {
		return percent(part, total)
	}
	return "up to " + percent(part, total)
}

func isBelowOnePercent(part, total int64) bool { return total == 0 || 100*part < total }
