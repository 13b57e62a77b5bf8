package report

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

var envoyNouns = map[string]string{"lds": "listener", "rds": "route", "cds": "cluster"}

// subjectOf names the host, or the cluster or listener. setCase applies only to the noun.
func subjectOf(h *result.HostReport, setCase func(string) string) string {
	if h.Object != nil {
		return refName(*h.Object)
	}
	if h.Resource == nil {
		return h.Host
	}
	return setCase(envoyNouns[h.Resource.Type]) + " " + h.Resource.Name
}

func totalBytes(h *result.HostReport) (total int64) {
	if h.Cost != nil {
		return h.Cost.Total
	}
	for i := 0; (h.Resource != nil || h.Object != nil) && i < len(h.Groups); i++ {
		total += h.Groups[i].TotalBytes
	}
	return total
}

// printConflicts names the winner of a listener, which can depend on the proxy.
func printConflicts(w *textui.Printer, h *result.HostReport, all bool) {
	type loss struct {
		result.ListenerConflict
		clients []string
	}
	var losses []loss
	for _, row := range hostRows(h) {
		for _, c := range row.Conflicts {
			losses = append(losses, loss{c, row.names})
		}
	}
	byHosts := groupBy(losses, func(l loss) [2]string { return [2]string{l.Winner, l.Loser} })
	printFirst(w, byHosts, all, resourceRows, func(same []loss) {
		clients := slices.Concat(mapped(same, func(l loss) []string { return l.clients })...)
		slices.Sort(clients)
		w.Headline(textui.Warning, "Conflict:", fmt.Sprintf("%s wins over %s in %s.",
			same[0].Winner, same[0].Loser, listText(slices.Compact(clients), limit(all, namedClients))))
		w.Indent().Indent().Text("why: " + hostCauseText(same[0].Because))
	})
}

// printHostResources names what the host table counts.
func printHostResources(w *textui.Printer, resources []result.HostResource) {
	if len(resources) == 0 {
		return
	}
	rows := [][]string{{"TYPE", "PROXIES", "ENVOY NAME"}}
	for _, r := range resources {
		name := r.Name
		if r.VirtualHost != "" {
			name += " (virtual host " + r.VirtualHost + ")"
		}
		proxies := "assumed"
		if r.Proxies > 0 {
			proxies = withCommas(r.Proxies)
		}
		rows = append(rows, []string{envoyNouns[r.Type], proxies, unseen.Reword(name)})
	}
	w.Table(rows)
	w.Blank()
}
