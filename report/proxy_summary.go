package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

var typeNames = map[string]string{
	"lds": "listeners", "rds": "routes", "cds": "clusters", "eds": "endpoints", "nds": "names", "ecds": "extensions",
	"wds": "workloads", "wads": "authorizations",
}

// printProxySummary writes the totals and the largest parts of one proxy's configuration.
func printProxySummary(w *textui.Printer, b *because, g *result.Group, all *result.Resources, o ProxyOptions) {
	rows := [][]string{{"TYPE", "COUNT", "TOTAL", "LARGEST"}}
	for _, t := range result.Types {
		if list := *all.Of(t); len(list) > 0 {
			r := slices.MaxFunc(list, func(x, y *result.Resource) int { return cmp.Compare(x.Bytes, y.Bytes) })
			name := strings.TrimSuffix(cmp.Or(r.Name, nameTable), ".svc.cluster.local")
			rows = append(rows, []string{typeNames[t], withCommas(len(list)), bytesText(*g.Bytes.Of(t)), name + " (" + bytesText(r.Bytes) + ")"})
		}
	}
	w.Blank()
	w.AnnotatedTable(rows)
	if g.Proxies > 0 { // an assumed sidecar adds to no total
		printLargest(w, o.Summary, g.Bytes.Total, o.Width)
	}
	printImports(w, b, o.Width)
	w.Blank()
	w.Text("To list each xDS resource and why it is sent, use --type TYPE, --host HOST or --all. To rank all resources, use --by resource.")
}

// printImports counts the services that the proxy receives for each reason, unless the scope's description gives the reason.
func printImports(w *textui.Printer, b *because, width int) {
	services, seen := map[string]int{}, map[string]bool{"": true}
	var reasons []string
	for _, r := range b.scope.Resources.CDS {
		if seen[r.Service] || len(r.Because) == 0 || isScopeWide(b.a.Reasons[r.Because[0]]) {
			continue
		}
		reason := b.a.Reasons[r.Because[0]].Text
		if seen[r.Service], services[reason] = true, services[reason]+1; services[reason] == 1 {
			reasons = append(reasons, reason)
		}
	}
	slices.SortStableFunc(reasons, func(x, y string) int { return services[y] - services[x] })
	rows := [][]string{{"SERVICES", "REASON"}}
	for _, reason := range reasons[:min(len(reasons), resourceRows)] {
		rows = append(rows, []string{withCommas(services[reason]), reason})
	}
	if w.Blank(); len(reasons) > 0 {
		printWrapped(w, rows, width)
		printOmitted(w, len(reasons)+1-len(rows))
	}
}
