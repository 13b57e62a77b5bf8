package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// The rule checks each pod on its own, so it also runs if some Pods are unread.
var podCannotStart = &Rule{
	ID: "MA1080", Name: "pod-cannot-start", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Namespace"},
	Run: func(p *Pass) {
		network, reported := p.Ways.Network(), map[dataplane.StartupKey]bool{}
		for _, pod := range network.Pods() {
			if pod.ObservedReady() { // the cluster shows that it works
				continue
			}
			for _, problem := range network.StartupProblems(pod) {
				if !reported[problem.Key()] && problem.Reason != dataplane.ProxyOutOfMemory { // see MA4006
					reported[problem.Key()] = true
					p.Report(startupFinding(problem))
				}
			}
		}
	},
}

func startupFinding(problem *dataplane.StartupProblem) result.Finding {
	f := result.Finding{
		Object: problem.Object, Field: problem.Field, Cause: sentence(problem.Cause) + " " + sentence(problem.Fix),
		Message: "pods of " + workloadName(problem.Pod) + " cannot start or stay ready",
	}
	switch {
	case problem.Reason == dataplane.ZtunnelUntrusted:
		f.Message = "ztunnel cannot get certificates for the pods in ambient mode"
	case problem.Reason == dataplane.ProbeMayBeBlocked: // one finding for all pods that the policy selects
		f.Severity, f.Message = result.SeverityWarning, "NetworkPolicy may block the probes of pods in ambient mode"
	case problem.Reason == dataplane.RootCertificateUnknown:
		f.Severity, f.Message = result.SeverityWarning, "pods with a sidecar may not start in namespace "+problem.Object.Name
	case problem.Object.Kind == "Namespace":
		f.Message = "pods with a sidecar cannot start in namespace " + problem.Object.Name
	case !problem.Certain():
		f.Severity, f.Message = result.SeverityWarning, "pods of "+workloadName(problem.Pod)+" may not become ready"
	}
	return f
}
