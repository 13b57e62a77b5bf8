package sizereport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

const (
	maxNamespaces = 60 // on each axis, including others
	others        = "(others)"
	maxCellItems  = 8 // services, and Sidecars, listed for one cell
)

// axis maps a namespace to its label. Both axes and all matrices of a page share it.
type axis map[string]string

func (x axis) label(namespace string) string { return cmp.Or(x[namespace], others) }

// axisOf keeps the namespaces that receive or cause the most bytes.
func axisOf(a *result.Audit) axis {
	weight := map[string]int64{}
	for i := range a.Groups {
		weight[a.Groups[i].Namespace] += int64(a.Groups[i].Proxies) * a.Groups[i].Bytes.Total
	}
	for i := range a.Services {
		weight[a.Services[i].Namespace] += a.Services[i].Total
	}
	names := slices.SortedFunc(maps.Keys(weight), func(a, b string) int {
		return cmp.Or(cmp.Compare(weight[b], weight[a]), cmp.Compare(a, b))
	})
	if len(names) > maxNamespaces {
		names = names[:maxNamespaces-1]
	}
	out := axis{}
	for _, name := range names {
		out[name] = name
	}
	return out
}

func sortLabels(labels []string) []string {
	labels = slices.Compact(slices.Sorted(slices.Values(labels)))
	if i := slices.Index(labels, others); i >= 0 {
		labels = append(slices.Delete(labels, i, i+1), others)
	}
	return labels
}

// matrixBuilder reduces the usage of all scopes to one matrix.
type matrixBuilder struct {
	htmlreport.Matrix
	computation *audit.Computation
	texts       map[string]int
	services    [][]int // indexes in Audit.Services, by column
}

// rowUsage is the usage of all scopes in a row.
type rowUsage struct {
	bytes     []int64          // by service
	listeners []int64          // by service: the part of bytes that is listeners
	clients   []string         // by service: a workload that receives it
	importers []map[string]int // by column: the number of proxies for each Sidecar or other scope
}

// listenerSizes has the listener bytes of each service that a row receives.
type listenerSizes map[[3]string]int64 // by row, service namespace and host

// limit keeps a service from growing when it becomes the only user of a listener that was shared, and so in no cell.
// The first matrix of a page sets the limits.
func (l listenerSizes) limit(row string, usage *rowUsage, services []result.Service, first bool) {
	for i := range services {
		key := [3]string{row, services[i].Namespace, services[i].Host}
		if first && usage.bytes[i] > 0 {
			l[key] = usage.listeners[i]
		} else if before, received := l[key]; received && usage.listeners[i] > before {
			usage.bytes[i] -= usage.listeners[i] - before
		}
	}
}

// newMatrix calls adjust with the usage of each row before it adds the row's cells.
func newMatrix(c *audit.Computation, x axis, columns []string, adjust func(row string, usage *rowUsage)) *htmlreport.Matrix {
	a := c.Audit
	b := &matrixBuilder{computation: c, texts: map[string]int{}, services: make([][]int, len(columns))}
	proxies := map[string]int{}
	for i := range a.Groups {
		if g := &a.Groups[i]; g.Proxies > 0 {
			proxies[x.label(g.Namespace)] += g.Proxies
		}
	}
	b.Rows, b.Columns, b.Cells = sortLabels(slices.Collect(maps.Keys(proxies))), columns, []htmlreport.MatrixCell{}
	for i := range a.Services {
		column := slices.Index(columns, x.label(a.Services[i].Namespace))
		b.services[column] = append(b.services[column], i)
	}
	rows := map[string]*rowUsage{}
	for _, name := range b.Rows {
		b.Proxies = append(b.Proxies, proxies[name])
		rows[name] = &rowUsage{
			bytes: make([]int64, len(a.Services)), listeners: make([]int64, len(a.Services)),
			clients: make([]string, len(a.Services)), importers: make([]map[string]int, len(columns)),
		}
	}
	for usage := range c.Usage() {
		if usage.Proxies > 0 {
			rows[x.label(usage.Example.Namespace)].add(usage, b.services)
		}
	}
	for row, name := range b.Rows {
		adjust(name, rows[name])
		for column := range columns {
			b.addCell(row, column, rows[name])
		}
	}
	return &b.Matrix
}

func (r *rowUsage) add(usage audit.ScopeUsage, columns [][]int) {
	client, importer := shell.Quote(workloadOf(&usage.Example)), "the default scope"
	if usage.Example.Kind == result.Router {
		importer = "the gateway scope"
	} else if usage.Example.Kind != result.Sidecar {
		importer = "the " + usage.Example.Kind + " scope"
	} else if !usage.Sidecar.IsZero() {
		importer = refText(usage.Sidecar)
	}
	for column, services := range columns {
		imports := false
		for _, i := range services {
			if usage.Bytes[i] > 0 {
				r.bytes[i], r.clients[i], imports = r.bytes[i]+usage.Bytes[i], client, true
				r.listeners[i] += usage.Listeners[i]
			}
		}
		if !imports {
			continue
		}
		if r.importers[column] == nil {
			r.importers[column] = map[string]int{}
		}
		r.importers[column][importer] += usage.Proxies
	}
}

func (b *matrixBuilder) addCell(row, column int, usage *rowUsage) {
	services := slices.DeleteFunc(slices.Clone(b.services[column]), func(i int) bool { return usage.bytes[i] == 0 })
	if len(services) == 0 {
		return
	}
	slices.SortFunc(services, func(i, j int) int { return cmp.Or(cmp.Compare(usage.bytes[j], usage.bytes[i]), i-j) })
	cell := htmlreport.MatrixCell{Row: row, Column: column, Services: len(services)}
	for n, i := range services {
		cell.Bytes += usage.bytes[i]
		if n < maxCellItems {
			cell.Largest = append(cell.Largest, [2]int64{int64(b.text(b.serviceLabel(i))), usage.bytes[i] / int64(b.Proxies[row])})
		}
	}
	importers := usage.importers[column]
	for n, importer := range slices.Sorted(maps.Keys(importers)) {
		if n == maxCellItems {
			cell.ImportedBy = append(cell.ImportedBy, b.text("and others"))
			break
		}
		cell.ImportedBy = append(cell.ImportedBy, b.text(importer+" ("+textui.Count(importers[importer], "proxy", "proxies")+")"))
	}
	cell.Explain = [2]int{b.text(usage.clients[services[0]]), b.text(shell.Quote(b.explainTarget(services[0])))}
	b.Cells = append(b.Cells, cell)
	if b.Columns[column] != others { // the sum of many namespaces would wash out all other cells
		b.Max = max(b.Max, cell.Bytes/int64(b.Proxies[row]))
	}
}

func (b *matrixBuilder) text(s string) int {
	i, ok := b.texts[s]
	if !ok {
		i = len(b.Texts)
		b.texts[s], b.Texts = i, append(b.Texts, textui.Clean(s))
	}
	return i
}

func (b *matrixBuilder) serviceLabel(i int) string {
	cost := &b.computation.Audit.Services[i]
	for _, view := range b.computation.Mesh().Views {
		if svc := view.Service(cost.Host, cost.Namespace); svc != nil && len(svc.ExportTo) > 0 {
			return cost.Host + " (exportTo: " + strings.Join(svc.ExportTo, ",") + ")"
		}
	}
	return cost.Host
}

func (b *matrixBuilder) explainTarget(i int) string {
	cost := &b.computation.Audit.Services[i]
	for _, view := range b.computation.Mesh().Views {
		if svc := view.Service(cost.Host, cost.Namespace); svc != nil && len(svc.Ports) > 0 {
			return strings.Replace(cost.Host, "*", "example", 1) + ":" + strconv.Itoa(svc.Ports[0].Number)
		}
	}
	return cost.Host
}

// visibility returns a section with a matrix for each computation, all on the same axes and scale.
func visibility(titles []string, computations ...*audit.Computation) htmlreport.Section {
	x := axisOf(computations[0].Audit)
	var columns []string
	for _, c := range computations {
		for i := range c.Audit.Services {
			columns = append(columns, x.label(c.Audit.Services[i].Namespace))
		}
	}
	columns = sortLabels(columns)
	if len(columns) == 0 || computations[0].Audit.RunningProxies() == 0 {
		return htmlreport.Section{}
	}
	section := htmlreport.Section{
		Title: "Service visibility",
		Text: "Each cell shows how much configuration the proxies in one namespace (row) receive for the services in another namespace " +
			"(column). In a well-scoped mesh, only the diagonal and the columns of a few shared namespaces are filled. " +
			"Select a cell to list its services.",
	}
	if slices.Contains(columns, others) {
		section.Text += " The " + others + " column is the total for all remaining namespaces, so its values can exceed the color scale."
	}
	if len(computations) > 1 {
		section.Text += " Listeners that are currently shared by several services are not counted in either chart."
	}
	scale, listeners := int64(1), listenerSizes{}
	for i, c := range computations {
		m := newMatrix(c, x, columns, func(row string, usage *rowUsage) {
			if len(computations) > 1 {
				listeners.limit(row, usage, c.Audit.Services, i == 0)
			}
		})
		scale = max(scale, m.Max)
		section.Charts = append(section.Charts, htmlreport.Chart{Title: titles[i], Finding: visibilityFinding(c.Audit), Matrix: m})
		section.Tables = append(section.Tables, matrixTable(strings.TrimSpace("Table of bytes per proxy "+strings.ToLower(titles[i])), m))
	}
	for _, chart := range section.Charts {
		chart.Matrix.Max = scale
	}
	return section
}

func visibilityFinding(a *result.Audit) string {
	return fmt.Sprintf("The average proxy receives configuration for %s of the mesh's %s.",
		textui.Number(a.MeanServices()), textui.Count(a.Mesh.Services, "service", "services"))
}

func matrixTable(title string, m *htmlreport.Matrix) *htmlreport.Table {
	rows := make([][]htmlreport.Cell, len(m.Rows))
	for i, name := range m.Rows {
		rows[i] = slices.Repeat([]htmlreport.Cell{htmlreport.Number(0, "-")}, len(m.Columns)+1)
		rows[i][0] = htmlreport.Text(name)
	}
	for _, c := range m.Cells {
		rows[c.Row][c.Column+1] = htmlreport.Bytes(c.Bytes / int64(m.Proxies[c.Row]))
	}
	table := htmlreport.NewTable(title, append([]string{"Proxy namespace"}, m.Columns...)...)
	table.Collapsed = true
	for _, row := range rows {
		table.Add(row...)
	}
	return table
}
