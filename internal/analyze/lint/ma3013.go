package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var sidecarOmitsNamedHost = &Rule{
	ID: "MA3013", Name: "sidecar-omits-named-host", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Sidecar", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, o := range p.omittedHosts() {
			if o.Kind == dependency.Observed || o.Kind == dependency.Proxy {
				continue
			}
			cause := "The host appears in a container's env, command or args."
			if o.Kind == dependency.ConfigMap {
				cause = "The host appears in this ConfigMap, which the workload reads."
			}
			omission := p.omission(o.group, o.Host)
			p.Report(result.Finding{
				Object: o.Source, Symptom: omission.Symptom, Fix: omission.Fix, Cause: cause,
				Message: fmt.Sprintf("%s names %s, which %s does not import", o.client, o.Host, refText(o.sidecar)),
			}, o.group)
		}
	},
}

// sameNamedHosts compares what only MA3013 reads. An edit of a container's env is not a changed input, because istiod ignores it.
func sameNamedHosts(base, head *mesh.Mesh) bool {
	same := func(a, b dependency.Record) bool { return a.Client == b.Client && a.Host == b.Host }
	return len(head.Snapshot.Sidecars) == 0 || slices.EqualFunc(dependency.New(base, nil).Named(), dependency.New(head, nil).Named(), same)
}

// namedOnOneSide reports a finding that one side cannot have, because it is an older snapshot file or lacks the ConfigMap.
// A change to the pod template can still cause such a finding.
func namedOnOneSide(before, after *Pass, f *finding) bool {
	if f.Rule != "MA3013" {
		return false
	}
	key := objectKey(f.Object)
	a, b := before.Mesh.Snapshot.FindWorkload(key), after.Mesh.Snapshot.FindWorkload(key)
	if a != nil && b != nil && a.Written != b.Written {
		return false
	}
	return slices.ContainsFunc(slices.Concat(before.dependencies.Named(), after.dependencies.Named()), func(r dependency.Record) bool {
		base, head := before.dependencies, after.dependencies
		return objectKey(r.Source) == key && !r.Undefined && (base.MayOmit(r, head) || head.MayOmit(r, base))
	})
}
