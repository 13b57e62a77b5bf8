package suggest

import (
	"cmp"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// minPushShare is the fraction of the push traffic from which a resource is worth a prediction of the whole mesh.
const minPushShare = 0.05

// pushPrices has the push traffic of the current mesh. The zero value, for a run without istiod's log, prices everything at 0.
type pushPrices struct {
	workload       *pushes.Workload
	bytesPerSecond int64
}

// readPushes sets the current push traffic, and the part that the listed Sidecars save.
func (a *advisor) readPushes() error {
	workload := a.pushes
	if workload == nil {
		return nil
	}
	a.prices = pushPrices{workload, workload.BytesPerSecond()}
	a.report.PushBytesPerSecond = new(a.prices.bytesPerSecond)
	for _, text := range workload.Warnings() {
		a.report.addWarning(Remark, text)
	}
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

// connectingIdle returns a simulated proxy for each client of a draft that has no running pod, but whose pods connect in istiod's log.
func (b *baseline) connectingIdle(d *draft) *client {
	connecting := &client{}
	if b.pushes == nil {
		return connecting
	}
	hasUnknown := d.sidecar.Spec.GetWorkloadSelector() == nil && b.pushes.ConnectsUnknown(d.target.namespace)
	for _, c := range d.clients {
		isIdle := len(c.proxies) == 0 && len(c.samples) > 0 && c.samples[0].Pod.Idle
		if isIdle && (hasUnknown || b.pushes.Connects(c.namespace, c.name)) {
			connecting.proxies = append(connecting.proxies, c.samples[0])
		}
	}
	return connecting
}

// warnOfNewPods names the namespaces whose new pods cause much of the push traffic, if no Sidecar limits their configuration.
func (p *proposer) warnOfNewPods() {
	const minShare = 0.1
	if p.pushes == nil || p.Canary != "" {
		return
	}
	shares, targets := p.pushes.NewPodShares(), p.targetsByNamespace()
	for _, namespace := range sortedKeys(shares) {
		isProposed := slices.ContainsFunc(p.report.Proposals, func(o Proposal) bool { return o.Object.Namespace == namespace })
		isScoped := slices.ContainsFunc(targets[namespace], func(t *target) bool { return t.applied != nil })
		isSelected := p.Namespace == "" || p.Namespace == namespace
		hasOnlyGateways := len(targets[namespace]) == 0 && len(p.gatewaysIn(namespace)) > 0
		lacksSidecar := !isProposed && !isScoped && !hasOnlyGateways
		if shares[namespace] < minShare || !isSelected || !lacksSidecar {
			continue
		}
		next := "For details, add -n " + namespace + " --all."
		if len(targets[namespace]) == 0 {
			next = "The input has no sidecar workload there: add the manifests of those pods to the input."
		}
		p.remarkf("New pods in namespace %s cause about %.0f%% of the push traffic, but no Sidecar is proposed for them. %s "+
			"To price your own Sidecar, use scope --pushes with --on.", namespace, 5*math.Round(20*shares[namespace]), next)
	}
}
