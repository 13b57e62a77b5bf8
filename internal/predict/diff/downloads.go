package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// reportDownloads turns the failed downloads that cannot affect the comparison into warnings, which every format shows.
// An edit that changes no known proxy, or that was not analyzed, can still affect the proxies and policies of the missing chart.
func (c *comparer) reportDownloads() {
	d := c.out
	affected := d.Summary.Changed + d.Summary.IdleChanged + d.Summary.AssumedChanged + d.Summary.AssumedGatewaysChanged +
		len(d.New) + len(d.Gone)
	reachesProxy := affected > 0 || slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		return len(in.Fields) > 0 || !c.onlyRollsOut(&in)
	}) || slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Blocking() && !effect.IsFailedDownload(g) })
	for i := range d.Gaps {
		if gap := &d.Gaps[i]; effect.IsFailedDownload(*gap) && (!gap.Blocking() || !reachesProxy && gap.Side == "") {
			gap.Blocks = ""
			name := gap.Object.Name
			if gap.Side == "base" {
				name += " (before the change)"
			}
			message := effect.MessageOf(*gap)
			message.Problem = name + ": " + message.Problem
			warning := message.Warning(gap.Object.Source)
			warning.Unchanged = gap.Side == ""
			d.Warnings = append(d.Warnings, warning)
		}
	}
}
