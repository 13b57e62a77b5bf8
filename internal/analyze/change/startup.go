package change

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// skipLastingStartupProblems assumes that a pod runs if it has the same start-up problem in both meshes.
// Otherwise, its requests would fail on both sides, which would hide every change to them. lint reports these problems.
func (a *Analysis) skipLastingStartupProblems() {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	inBase := map[dataplane.StartupKey]bool{}
	for _, pod := range base.Pods() {
		for _, p := range base.StartupProblems(pod) {
			inBase[p.Key()] = true
		}
	}
	a.lastingProblems = map[dataplane.StartupKey]bool{}
	for _, pod := range head.Pods() {
		for _, p := range head.StartupProblems(pod) {
			if p.Reason == dataplane.RootCertificateUnknown && base.In(pod.Cluster).HasRootCertificate(pod.Namespace) {
				a.lastingProblems[p.Key()] = true // the namespace keeps its ConfigMap
			}
			if !inBase[p.Key()] || a.lastingProblems[p.Key()] {
				continue
			}
			if a.lastingProblems[p.Key()] = true; p.Certain() && !pod.ObservedReady() {
				a.diff().Gaps = append(a.diff().Gaps, result.Gap{Kind: result.Assumed, Object: p.Object,
					Text: workloadName(pod) + " is assumed to run, although both before and after the change " + p.Cause})
			}
		}
	}
	base.CompareStartup(a.lastingProblems)
	head.CompareStartup(a.lastingProblems)
}
