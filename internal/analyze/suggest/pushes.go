package suggest

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/pushes"
)

// minPushShare is the fraction of the push traffic from which a resource is worth a prediction of the whole mesh.
const minPushShare = 0.05

// readPushes attributes the pushes of Options.Pushes to the current mesh.
func (p *planner) readPushes() {
	if p.Pushes == nil {
		return
	}
	p.workload = pushes.New(p.Pushes, p.current)
	p.report.PushBytesPerSecond = new(p.workload.BytesPerSecond())
	p.report.Warnings = append(p.report.Warnings, p.workload.Warnings()...)
}

// pushedMost returns the resources that cause much of the push traffic, largest first.
func (p *planner) pushedMost() []result.Ref {
	if p.workload == nil {
		return nil
	}
	return p.workload.Costliest(minPushShare)
}

// pushSaving is 0 without a log.
func (p *planner) pushSaving(changed *audit.Computation) int64 {
	if p.workload == nil {
		return 0
	}
	return p.workload.Saving(changed)
}

// savesPushes reports a saving of at least 1% of the push traffic.
func (p *planner) savesPushes(s Saving) bool {
	return s.PushBytesPerSecond > 0 && 100*s.PushBytesPerSecond >= *p.report.PushBytesPerSecond
}

// priceSidecars sets the push traffic that the listed Sidecars save together.
func (p *planner) priceSidecars() error {
	if p.workload == nil || len(p.report.Proposals) == 0 {
		return nil
	}
	applied, err := p.report.applied()
	if err != nil {
		return err
	}
	p.report.Selected.Saving.PushBytesPerSecond = p.pushSaving(applied)
	return nil
}

// largerFirst orders savings by push traffic, if there is a log, and then by configuration size.
func largerFirst(a, b Saving) int {
	return cmp.Or(cmp.Compare(b.PushBytesPerSecond, a.PushBytesPerSecond), cmp.Compare(b.Bytes, a.Bytes))
}
