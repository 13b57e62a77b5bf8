package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

var sidecarOmitsNamedHost = &Rule{
	ID: "MA3013", Name: "sidecar-omits-named-host", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Sidecar", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for g, proxy := range p.sidecars() {
			workload, services := dataplane.NamedServices(p.Mesh.Snapshot, proxy)
			for _, svc := range services {
				s, call := p.Audit.ScopeByID(g.Scope), callTo(proxy, svc)
				if s.By.Kind != "Sidecar" || p.leadsToHost(s, svc.Host) || follow.PassesBy(proxy, call.Destination) || !p.ask(proxy.View) {
					continue
				}
				causes := p.Causes.TurnedAway(proxy, svc.Host)
				if len(causes) == 0 || causes[0].Object.Kind != "Sidecar" {
					continue
				}
				impact := "requests pass through without mTLS or routing rules"
				if end, err := p.Ways.Call(proxy, call); err == nil && follow.Worst(end).Outcome.Fate >= calls.Refused {
					impact = symptom(follow.Worst(end).Outcome)
				}
				p.Report(result.Finding{
					Object: workload.Ref(), Symptom: impact, Fix: p.Causes.Edits(&causes[0], siteOf(proxy, svc)),
					Message: fmt.Sprintf("%s names %s, which %s does not import", p.nameOf(g), svc.Host, refText(causes[0].Object)),
					Cause:   "The host appears in a container's env, command or args.",
				}, g)
			}
		}
	},
}

// sameNamedHosts compares what only MA3013 reads. An edit of a container's env is not a changed input, because istiod ignores it.
func sameNamedHosts(base, head *snapshot.Snapshot) bool {
	return len(head.Sidecars) == 0 || slices.EqualFunc(base.Workloads, head.Workloads, func(a, b snapshot.Workload) bool {
		return a.Written == b.Written || slices.Equal(a.NamedHosts, b.NamedHosts)
	})
}

// namedOnOneSide reports a finding on an unchanged workload whose hosts one side lacks, because that side is a snapshot file.
func namedOnOneSide(before, after *Pass, f *finding) bool {
	key := objectKey(f.Object)
	a, b := snapshot.Find(before.Mesh.Snapshot.Workloads, key), snapshot.Find(after.Mesh.Snapshot.Workloads, key)
	return f.Rule == "MA3013" && a != nil && b != nil && a.Written == b.Written && len(a.NamedHosts) != len(b.NamedHosts)
}
