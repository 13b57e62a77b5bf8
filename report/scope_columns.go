package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// proxyColumn is a column in the table of proxies.
type proxyColumn struct {
	header  string
	isShown bool
	cell    func(*row) string
}

// proxyColumns returns the columns for some rows, in their order.
func proxyColumns(rows []row, isWide, isMulticluster bool) []proxyColumn {
	clusters := "CLUSTERS"
	if isMulticluster {
		clusters = "ENVOY CLUSTERS"
	}
	columns := []proxyColumn{
		{"PROXIES", true, func(r *row) string { return withCommas(r.proxies) }},
		{"WORKLOAD", true, (*row).label},
		{"CLUSTER", isMulticluster, func(r *row) string { return Clean(r.cluster) }},
		{"SERVICES", true, func(r *row) string { return r.services.String() }},
		{"LISTENERS", true, func(r *row) string { return r.envoyCount(r.listeners) }},
		{"ROUTES", true, func(r *row) string { return r.envoyCount(r.routes) }},
		{clusters, true, func(r *row) string { return r.envoyCount(r.clusters) }},
		{"ENDPOINTS", true, func(r *row) string { return r.envoyCount(r.endpoints) }},
		{"BYTES/PROXY", true, func(r *row) string { return r.size }},
	}
	hasAmbient := slices.ContainsFunc(rows, func(r row) bool { return r.counts.WDS > 0 })
	for _, xdsType := range result.Types {
		isUsed := hasAmbient || xdsType != "wds" && xdsType != "wads"
		bytes := func(r *row) string { return fmt.Sprint(*r.bytes.Of(xdsType)) }
		columns = append(columns, proxyColumn{strings.ToUpper(xdsType), isWide && isUsed, bytes})
	}
	isMeasured := slices.ContainsFunc(rows, func(r row) bool { return r.measured.Highest > 0 })
	columns = append(columns, []proxyColumn{
		{"TOTAL", true, func(r *row) string { return bytesText(r.total) }},
		{"MEMORY", true, func(r *row) string { return r.memory.String() }},
		{"MEASURED", isMeasured, func(r *row) string { return r.measured.String() }},
		{"SCOPE", true, func(r *row) string { return r.scope }},
		{"KIND", isWide, func(r *row) string { return proxyKindText(r.kind) }},
		{"REVISION", isWide, func(r *row) string { return r.revision }},
		{"VERSION", isWide, func(r *row) string { return r.version }},
	}...)
	return slices.DeleteFunc(columns, func(c proxyColumn) bool { return !c.isShown })
}

func (r *row) label() string {
	switch {
	case r.namespaces != "":
		return r.namespaces
	case r.others > 0:
		return r.where + " +" + withCommas(r.others)
	}
	return r.where
}

func (r *row) envoyCount(n countRange) string {
	if r.kind == result.Ztunnel {
		return "-"
	}
	return n.String()
}

// tableOf returns the headers, and the cells of each row.
func tableOf(columns []proxyColumn, rows []row) [][]string {
	table := [][]string{mapped(columns, func(c proxyColumn) string { return c.header })}
	for i := range rows {
		table = append(table, mapped(columns, func(c proxyColumn) string { return c.cell(&rows[i]) }))
	}
	return table
}

// fit omits the least important columns of the table of proxies, and then shortens names, until the table fits the width.
// The listeners, clusters and bytes always stay.
func fit(rows [][]string, width int, keepNames bool) {
	excess := func() int { return tableWidth(rows) - width }
	omit := func(spare int, headers ...string) {
		for _, header := range headers {
			if excess() > spare {
				copy(rows, textui.WithoutColumn(rows, header))
			}
		}
	}
	omit(0, "ROUTES", "ENDPOINTS", "TOTAL", "SERVICES")
	if excess() > 0 {
		column := slices.Index(rows[0], "SCOPE")
		for _, r := range rows {
			r[column], _, _ = strings.Cut(strings.TrimPrefix(r[column], "entire "), " ") // only its kind
		}
	}
	if keepNames {
		omit(0, "SCOPE")
		return
	}
	name := slices.Index(rows[0], "WORKLOAD")
	const readableName, shortestName = 28, 20 // in columns
	omit(max(0, columnWidth(rows, name)-readableName), "MEMORY")
	omit(max(0, columnWidth(rows, name)-shortestName), "SCOPE")
	room := max(len("WORKLOAD"), columnWidth(rows, name)-excess())
	for _, r := range rows {
		r[name] = shorten(r[name], room)
	}
}
