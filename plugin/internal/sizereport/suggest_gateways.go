package sizereport

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// gatewayVerdict is the headline for a namespace that has gateways, and no sidecars.
func gatewayVerdict(r *suggest.Report) string {
	note, skipped := r.GatewayFilter()
	switch {
	case note != nil:
		return "The gateway cluster filter would cut the configuration of all gateways by " + gatewayCutText(note.GatewayBytes, percent) + "."
	case skipped != nil:
		return unsafeFilterText(r, skipped)
	}
	return "No changes to propose: the gateway cluster filter is already on, or would save nothing."
}

func gatewayCutText(size result.Growth, share func(part, total int64) string) string {
	return fmt.Sprintf("%s (%s to %s)", share(-size.Delta(), size.Base), textui.Bytes(size.Base), textui.Bytes(size.Head))
}

func unsafeFilterText(r *suggest.Report, skipped *suggest.Skipped) string {
	text := "The gateway cluster filter (PILOT_FILTER_GATEWAY_CLUSTER_CONFIG) is not safe yet. " + skipped.Reason
	if size := r.UnsafeFilterBytes(); size.Delta() < 0 {
		text += " The filter would cut the configuration of all gateways by " + gatewayCutText(size, upToPercent) +
			". After the fix, run this command again to verify the filter."
	}
	return text
}

// printUnsafeFilter explains the missing row of the ranking, unless the headline or the list of skipped proposals does.
func (r *suggestPage) printUnsafeFilter(p *textui.Printer) {
	if _, skipped := r.GatewayFilter(); skipped != nil && !r.HasOnlyGateways() && !r.listsRemarks() {
		p.Text(unsafeFilterText(r.Report, skipped))
	}
}
