package suggest

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/pushes"
)

// minPushShare is the fraction of the push traffic from which a resource is worth a prediction of the whole mesh.
const minPushShare = 0.05

// pushPrices has the push traffic of the current mesh. The zero value, for a run without istiod's log, prices everything at 0.
type pushPrices struct {
	workload       *pushes.Workload
	bytesPerSecond int64
}

// readPushes attributes the pushes of Options.Pushes to the current mesh, and sets the push traffic that the listed Sidecars save.
func (a *advisor) readPushes() error {
	if a.Pushes == nil {
		return nil
	}
	workload := pushes.New(a.Pushes, a.current)
	a.prices = pushPrices{workload, workload.BytesPerSecond()}
	a.report.PushBytesPerSecond = new(a.prices.bytesPerSecond)
	a.report.Warnings = append(a.report.Warnings, workload.Warnings()...)
	if len(a.report.Proposals) == 0 {
		return nil
	}
	applied, err := a.report.applied()
	if err != nil {
		return err
	}
	a.report.Selected.Saving.PushBytesPerSecond = a.prices.saving(applied)
	return nil
}

// costliest returns the resources that cause much of the push traffic, largest first.
func (p pushPrices) costliest() []result.Ref {
	if p.workload == nil {
		return nil
	}
	return p.workload.Costliest(minPushShare)
}

func (p pushPrices) saving(changed *audit.Computation) int64 {
	if p.workload == nil {
		return 0
	}
	return p.workload.Saving(changed)
}

// isSignificant reports a saving of at least 1% of the push traffic.
func (p pushPrices) isSignificant(s Saving) bool {
	return s.PushBytesPerSecond > 0 && 100*s.PushBytesPerSecond >= p.bytesPerSecond
}

// largerFirst orders savings by push traffic, if there is a log, and then by configuration size.
func largerFirst(a, b Saving) int {
	return cmp.Or(cmp.Compare(b.PushBytesPerSecond, a.PushBytesPerSecond), cmp.Compare(b.Bytes, a.Bytes))
}
