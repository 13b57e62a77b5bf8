package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
)

var proxyOutOfMemory = &Rule{
	ID: "MA4006", Name: "proxy-out-of-memory", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Namespace", "Pod"},
	Run: func(p *Pass) {
		network, reported := p.Ways.Network(), map[[2]string]bool{}
		for _, pod := range network.Pods() {
			pod, excess := network.MemoryExcess(pod)
			if excess == nil {
				continue
			}
			workload := [2]string{pod.Cluster, workloadName(pod)}
			if reported[workload] {
				continue
			}
			reported[workload] = true
			f := result.Finding{
				Message: "the proxy of " + workloadName(pod) + " cannot start within its memory limit",
				Cause:   sentence(excess.Cause) + " " + sentence(excess.Fix),
			}
			if !excess.CannotStart || pod.ObservedReady() {
				f.Severity, f.Message = result.SeverityWarning, "the proxy of "+workloadName(pod)+" may exceed its memory limit"
			}
			if audited := p.Audit.Find(pod.Namespace, pod.Proxy().QualifiedName()); audited != nil {
				f.Unproven = audited.Memory.LimitAssumed
			}
			f.Object, f.Field = pod.MemoryDefinition(excess)
			p.Report(f)
		}
	},
}
