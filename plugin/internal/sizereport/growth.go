package sizereport

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/growth"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

const (
	growthRows           = 8
	growthNamespacesNote = "A namespace receives the configuration of its own proxies, and its resources cause configuration in all proxies."
)

func signed(n int64, format func(int64) string) string {
	switch {
	case n == 0:
		return "-"
	case n > 0:
		return "+" + format(n)
	}
	return format(n)
}

func signedBytes(n int64) string { return signed(n, textui.Bytes) }

func wholeNumber(n int64) string { return textui.Number(int(n)) }

func fromTo(c growth.Change, format func(int64) string) string {
	if c.Delta() == 0 {
		return format(c.After)
	}
	return format(c.Before) + " -> " + format(c.After)
}

func growthVerdict(r *growth.Report, file string) htmlreport.Message {
	delta := r.Bytes.Delta()
	amount := textui.Bytes(max(delta, -delta))
	if r.Bytes.Before > 0 {
		amount += fmt.Sprintf(" (%.1f%%)", math.Abs(100*float64(delta)/float64(r.Bytes.Before)))
	}
	m := htmlreport.Message{Text: "The total size of the proxy configuration has not changed since " + file + "."}
	if delta > 0 {
		m.Text = "Proxy configuration grew by " + amount + " since " + file + "."
	} else if delta < 0 {
		m.Text = "Proxy configuration shrank by " + amount + " since " + file + "."
	}
	if cause := largestCause(r); cause.bytes != 0 {
		m.Text += " The largest cause is " + cause.name + " (" + signedBytes(cause.bytes) + ")."
	}
	m.Text += otherCauses(r)
	if r.FromManifests {
		m.Style = textui.Warning
		m.Label = "MANIFESTS, NOT THE CLUSTER:"
	}
	if blocking, _ := htmlreport.Limitations(r.Diagnostics, r.Gaps); blocking.Tables[0].Len() > 0 {
		m.Style = textui.Warning
		m.Label = textui.Incomplete
		m.Text = "Part of the input was not analyzed, so these figures can be wrong. " + m.Text
	}
	return m
}

// ManifestsWarning explains a report that compares a cluster's snapshot file with manifests.
func ManifestsWarning(file string) string { return manifestsText(file) + " " + clusterCommand(file) }

func manifestsText(file string) string {
	return file + " is a snapshot of a cluster, but the current figures come from manifests, which might not be applied. " +
		"To read the cluster instead, run:"
}

func clusterCommand(file string) string {
	return "kubectl mesh-audit scope --since " + shell.Quote(file) + " --settings none"
}

// growthReasons splits the change into the number and the size of the proxies.
func growthReasons(r *growth.Report) (reasons []htmlreport.Stat) {
	add := func(bytes int64, more, less string) {
		if bytes > 0 {
			reasons = append(reasons, htmlreport.Stat{Label: more, Value: signedBytes(bytes)})
		} else if bytes < 0 {
			reasons = append(reasons, htmlreport.Stat{Label: less, Value: signedBytes(bytes)})
		}
	}
	if r.Proxies.Delta()*r.FromProxyCount > 0 {
		add(r.FromProxyCount, "More proxies", "Fewer proxies")
	} else {
		add(r.FromProxyCount, "Added and removed proxies", "Added and removed proxies")
	}
	add(r.FromProxySize, "Larger configurations", "Smaller configurations")
	return reasons
}

func growthTotals(r *growth.Report) (rows [][]string) {
	add := func(name string, c growth.Change, format func(int64) string) {
		rows = append(rows, []string{name, format(c.Before), format(c.After), signed(c.Delta(), format)})
	}
	add("Configuration", r.Bytes, textui.Bytes)
	add("Configuration per proxy", r.BytesPerProxy, textui.Bytes)
	add("Proxies", r.Proxies, wholeNumber)
	add("Proxies with a Sidecar resource", r.ScopedSidecars, wholeNumber)
	add("Services", r.Services, wholeNumber)
	add("Estimated proxy memory", r.ProxyMemory, textui.Memory)
	for _, istiod := range r.Istiods {
		revision := ""
		if len(r.Istiods) > 1 {
			revision = " (" + result.InCluster(istiod.Revision, istiod.Cluster) + ")"
		}
		add("Estimated peak per istiod pod"+revision, istiod.PeakMemory, textui.Memory)
		if istiod.VersionBefore != istiod.VersionAfter {
			rows = append(rows, []string{"Istio version" + revision, istiod.VersionBefore, istiod.VersionAfter, ""})
		}
	}
	return rows
}

func growthResourceName(r *growth.Resource) string {
	return result.InCluster(refText(r.Object), r.Object.Cluster)
}

// followsProxyCount reports whether a resource grew or shrank only because the number of proxies did.
func followsProxyCount(r *growth.Resource, proxies growth.Change) bool {
	receivers := r.Proxies.Delta()
	return hasSameSize(r) && receivers != 0 && min(proxies.Delta(), 0) <= receivers && receivers <= max(proxies.Delta(), 0)
}

func hasSameSize(r *growth.Resource) bool {
	const tolerance = 0.05 // proxies receive different amounts for one resource, so the mean depends on which ones run
	size := r.Bytes.Per(r.Proxies)
	return math.Abs(float64(size.Delta())) <= tolerance*float64(size.Before)
}

// GrowthText writes the growth since a snapshot file.
func GrowthText(p *textui.Printer, r *growth.Report, file string, all bool) error {
	limit := growthRows
	if all {
		limit = math.MaxInt
	}
	printTable := func(rows [][]string, header ...string) {
		if len(rows) > 0 {
			p.Blank()
			p.Table(append([][]string{header}, rows[:min(len(rows), limit)]...))
			printOmitted(p, len(rows)-limit)
		}
	}
	headline := growthVerdict(r, file)
	p.Headline(headline.Style, headline.Label, headline.Text)
	for _, reason := range growthReasons(r) {
		p.Indent().Text(reason.Label + ": " + reason.Value + " in total")
	}
	if r.FromManifests {
		p.Headline(textui.Warning, "Warning:", manifestsText(file))
		p.Indent().Code(clusterCommand(file))
	}
	p.Blank()
	p.Table(append([][]string{{"TOTAL", "BEFORE", "NOW", "CHANGE"}}, growthTotals(r)...))

	var namespaces, resources [][]string
	for _, n := range r.Namespaces {
		namespaces = append(namespaces,
			[]string{n.Name, fromTo(n.Proxies, wholeNumber), signedBytes(n.Bytes.Delta()), signedBytes(n.Caused.Delta())})
	}
	printTable(namespaces, "NAMESPACE", "PROXIES", "RECEIVES", "CAUSES")
	var followingBytes int64
	for i := range r.Resources {
		resource := &r.Resources[i]
		if !all && followsProxyCount(resource, r.Proxies) {
			followingBytes += resource.Bytes.Delta()
			continue
		}
		resources = append(resources, []string{growthResourceName(resource), signedBytes(resource.Bytes.Delta()),
			fromTo(resource.Proxies, wholeNumber), fromTo(resource.Bytes.Per(resource.Proxies), textui.Bytes)})
	}
	printTable(resources, "RESOURCE", "CHANGE", "PROXIES", "PER PROXY")
	p.Blank()
	if n := len(r.Resources) - len(resources); n > 0 {
		p.Text(textui.Count(n, "resource", "resources") + " with about the same size per proxy: " + signedBytes(followingBytes))
	}
	if r.Shared.Delta() != 0 {
		p.Text("Shared or built-in configuration: " + signedBytes(r.Shared.Delta()))
	}
	printLimitations(p, r.Diagnostics, r.Gaps, limit)
	return p.Err()
}

// GrowthHTML writes the growth since a snapshot file, with a chart of each workload's size.
func GrowthHTML(w io.Writer, r *growth.Report, file, input string) error {
	page := &htmlreport.Page{
		Command: "scope", Subject: "Growth since " + file, Input: input, Verdict: growthVerdict(r, file), Stats: growthReasons(r),
	}
	if r.FromManifests {
		page.Alerts = []htmlreport.Message{{Style: textui.Warning, Label: "Warning:", Text: ManifestsWarning(file)}}
	}
	text := htmlreport.Text
	change := func(bytes int64) htmlreport.Cell { return htmlreport.Number(bytes, signedBytes(bytes)) }
	count := func(c growth.Change) htmlreport.Cell { return htmlreport.Number(c.After, fromTo(c, wholeNumber)) }
	totals := htmlreport.NewTable("Totals", "Total", "Before", "Now", "Change")
	for _, row := range growthTotals(r) {
		totals.Add(text(row[0]), text(row[1]), text(row[2]), text(row[3]))
	}
	namespaces := htmlreport.NewTable("Namespaces", "Namespace", "Proxies", "Receives", "From proxy count", "From proxy size", "Causes")
	for _, n := range r.Namespaces {
		namespaces.Add(text(n.Name), count(n.Proxies), change(n.Bytes.Delta()), change(n.FromProxyCount), change(n.FromProxySize),
			change(n.Caused.Delta()))
	}
	resources := htmlreport.NewTable("Resources", "Resource", "Change", "Proxies", "Change per proxy", "Details")
	for i := range r.Resources {
		resource := &r.Resources[i]
		resources.Add(text(growthResourceName(resource)), change(resource.Bytes.Delta()), count(resource.Proxies),
			change(resource.Bytes.Per(resource.Proxies).Delta()), text(resource.Why))
	}
	if r.Shared.Delta() != 0 {
		resources.Add(text("Shared or built in"), change(r.Shared.Delta()), count(r.Proxies), change(r.Shared.Per(r.Proxies).Delta()), text(""))
	}
	var sizes []htmlreport.SizeChange
	for _, workload := range r.Workloads {
		_, name, _ := strings.Cut(workload.Name, "/")
		if size := workload.Bytes.Per(workload.Proxies); size.Before > 0 && size.After > 0 {
			sizes = append(sizes, htmlreport.SizeChange{
				Workload: workload.Namespace + "/" + name, Proxies: int(workload.Proxies.After), Before: size.Before, After: size.After,
			})
		}
	}
	blocking, limitations := htmlreport.Limitations(r.Diagnostics, r.Gaps)
	page.Add(blocking, totals.Section("Pod restarts and new addresses are ignored."), growthChart(r), htmlreport.SizeChanges(sizes),
		namespaces.Section(growthNamespacesNote), resources.Section(""), limitations)
	return page.Write(w)
}

// growthChart shows the workloads that changed in the same direction as the total.
func growthChart(r *growth.Report) htmlreport.Section {
	const maxTiles = 300
	direction, noun := int64(1), "growth"
	if r.Bytes.Delta() < 0 {
		direction, noun = -1, "saving"
	}
	tiles := map[string][]htmlreport.Tile{}
	for _, w := range r.Workloads[:min(len(r.Workloads), maxTiles)] {
		if bytes := direction * w.Bytes.Delta(); bytes > 0 {
			_, name, _ := strings.Cut(w.Name, "/")
			tiles[w.Namespace] = append(tiles[w.Namespace], htmlreport.Tile{Name: name, Bytes: bytes})
		}
	}
	root := &htmlreport.Tile{}
	for _, n := range r.Namespaces {
		if len(tiles[n.Name]) > 0 {
			root.Children = append(root.Children, htmlreport.Tile{Name: n.Name, Children: tiles[n.Name]})
		}
	}
	if len(root.Children) == 0 {
		return htmlreport.Section{}
	}
	finding := "Each area is the " + noun + " of one workload, summed over its proxies."
	if len(r.Workloads) > maxTiles {
		finding += fmt.Sprintf(" The chart covers the %d largest of %s changes.", maxTiles, textui.Number(len(r.Workloads)))
	}
	return htmlreport.Section{Title: "Where the " + noun + " is", Charts: []htmlreport.Chart{{Finding: finding, Treemap: root}}}
}
