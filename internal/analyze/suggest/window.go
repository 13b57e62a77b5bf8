package suggest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

const (
	day               = 24 * time.Hour
	minimumWindow     = 7 * day  // includes weekly jobs
	recommendedWindow = 31 * day // includes monthly jobs
)

// checkWindow reports the observed period, and rejects one that is too short.
// inMesh selects the records whose client and host are both in the input.
func (p *planner) checkWindow(inMesh func(traffic.Record) bool) error {
	const advice = "Collect 31 days of data to include traffic from monthly jobs."
	windows := p.Traffic.WindowsOf(inMesh)
	longest := slices.MaxFunc(windows, func(a, b traffic.FileWindow) int { return cmp.Compare(a.Length, b.Length) })
	p.report.Traffic.WindowSeconds = int64(longest.Length.Seconds())
	covered := cmp.Or(longest.File, "the traffic data") + " covers only " + durationText(longest.Length)
	if longest.Cluster != "" {
		covered += " of the cluster " + longest.Cluster + " (to choose another cluster, use --prometheus-selector)"
	}
	unknown := slices.IndexFunc(windows, func(w traffic.FileWindow) bool { return w.Length == 0 })
	switch {
	case p.Demo, p.CheckOnly, longest.Length >= recommendedWindow:
	case longest.Length == 0:
		p.warnf("The traffic data does not show how many days it covers. Make sure that it covers 31 days, so that it includes traffic from " +
			"monthly jobs.")
	case unknown >= 0:
		p.warnf("%s does not show how many days of traffic it covers, and %s. %s", windows[unknown].File, covered, advice)
	case longest.Length < minimumWindow && !p.Force:
		return fmt.Errorf("%s, so it can miss traffic from weekly jobs. Collect at least 7 days, or specify --force", covered)
	default:
		p.warnf("The traffic data might miss infrequent requests, because %s. %s", covered, advice)
	}
	return nil
}

// durationText rounds down to the largest unit.
func durationText(d time.Duration) string {
	switch {
	case d >= day:
		return textui.Count(int(d/day), "day", "days")
	case d >= time.Hour:
		return textui.Count(int(d/time.Hour), "hour", "hours")
	case d >= time.Minute:
		return textui.Count(int(d/time.Minute), "minute", "minutes")
	}
	return "a few seconds"
}
