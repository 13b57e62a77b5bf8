package report

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

// printAssumed lists the assumed sidecars. Beside real proxies, it only names them, unless every row is wanted.
func printAssumed(w *textui.Printer, a *result.Audit, o ScopeOptions) {
	sidecars := unseen.SidecarsOf(a)
	if len(sidecars) == 0 {
		return
	}
	if !listsAssumed(a, o) {
		places := mapped(sidecars, func(p result.Proxy) string { return p.AssumedFor })
		w.Text("Not counted: " + unseen.Sidecars(places, namedClients) + ", where the input lacks the workloads. For the sizes, use --all.")
		return
	}
	w.Blank()
	w.Paragraph(costtext.AssumedSidecars)
	shown := min(len(sidecars), limit(o.All, listRows))
	if shown < len(sidecars) {
		sizes := map[string]int64{}
		for i := range a.Groups {
			sizes[a.Groups[i].ID] = a.Groups[i].Bytes.Total
		}
		slices.SortStableFunc(sidecars, func(x, y result.Proxy) int { return cmp.Compare(sizes[y.Group], sizes[x.Group]) })
	}
	rows := [][]string{{"ASSUMED SIDECAR", "SERVICES", "LISTENERS", "CLUSTERS", "BYTES", "SCOPE"}}
	for i := range sidecars[:shown] {
		p := &sidecars[i]
		g := a.GroupByID(p.Group)
		s := a.ScopeByID(g.Scope)
		rows = append(rows, []string{
			p.Namespace + "/" + p.QualifiedName(), withCommas(s.Services), withCommas(g.Counts.LDS), withCommas(g.Counts.CDS),
			bytesText(g.Bytes.Total), s.Text,
		})
	}
	withoutServices := textui.WithoutColumn(rows, "SERVICES")
	needsRoom := o.Width > 0 && tableWidth(rows) > o.Width
	if needsRoom && tableWidth(withoutServices) <= o.Width {
		rows = withoutServices
	}
	w.Blank()
	printWrapped(w, rows, o.Width)
	printOmitted(w, len(sidecars)-shown)
	w.Blank()
}

// listsAssumed reports whether the assumed sidecars get a table, whose introduction recommends --on.
func listsAssumed(a *result.Audit, o ScopeOptions) bool {
	hasRealSidecar := slices.ContainsFunc(a.Proxies, func(p result.Proxy) bool { return p.Kind == result.Sidecar && p.AssumedFor == "" })
	return (o.All || !hasRealSidecar) && len(unseen.SidecarsOf(a)) > 0
}

// hasOnlyAssumed reports whether an audit has sidecars to list, but no totals to divide.
func hasOnlyAssumed(a *result.Audit) bool {
	return len(a.Proxies) > 0 && len(unseen.SidecarsOf(a)) == len(a.Proxies)
}

// proxyRole describes a proxy, such as "sidecar of deployment/web".
func proxyRole(p *result.Proxy) string {
	if p.AssumedFor != "" {
		return unseen.Sidecars([]string{p.AssumedFor}, 1)
	}
	return proxyKindText(p.Kind) + " of " + cmp.Or(p.Workload, "no workload")
}

// proxyKindText replaces "router", which is istiod's name for a gateway.
func proxyKindText(kind string) string {
	if kind == result.Router {
		return "gateway"
	}
	return kind
}
