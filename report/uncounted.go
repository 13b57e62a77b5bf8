package report

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// printUncounted names the resources whose pods the totals omit.
func printUncounted(w *textui.Printer, list []result.Uncounted, all bool) {
	for _, alike := range groupBy(list, func(u result.Uncounted) result.UncountedReason { return u.Reason }) {
		names := listText(mapped(alike, func(u result.Uncounted) string { return refName(u.Object) }), limit(all, namedClients))
		switch alike[0].Reason {
		case result.CreatedByOperator:
			w.Text("Not counted: any pods and Services that an operator creates for " + names +
				". To include them, add --on with a cluster or its snapshot.")
		case result.NodesUnknown:
			w.Text("Not counted: more than one pod of " + names + ", because the input has no Nodes.")
		case result.NoReplicas:
			w.Text("Not counted: " + names + ", which " + verb(len(alike), "has", "have") + " 0 replicas.")
		case result.HeadlessPods:
			w.Text("Not counted: the pods of headless " + names + ". Each pod adds a listener for each TCP port to every sidecar that " +
				"receives the Service.")
		}
	}
}
