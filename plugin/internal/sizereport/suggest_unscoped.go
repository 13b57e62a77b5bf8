package sizereport

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

// printUnscoped names the namespaces without a Sidecar.
func printUnscoped(p *textui.Printer, r *suggest.Report, rows int) {
	printSome(p, r.Unscoped, rows, func(u suggest.Unscoped) {
		state := "has no Sidecar, and receives"
		if u.Partial {
			state = "has workloads without a Sidecar, which receive"
		}
		next := "To propose one, run suggest -n " + u.Namespace + "."
		if u.NeedsData {
			next = "It needs a week of traffic data first."
		}
		share := costtext.Share(u.Bytes, r.Bytes)
		p.Text(fmt.Sprintf("Namespace %s %s %s (%s of the mesh). %s", u.Namespace, state, textui.Bytes(u.Bytes), share, next))
	})
}
