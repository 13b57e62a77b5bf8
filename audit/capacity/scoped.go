package capacity

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// Scoped is the mesh with a Sidecar for each namespace whose sidecars are sent
// what all namespaces show, and how many were added. Each imports its own namespace and
// istiod's, as where memory was measured. The root namespace gets none: its Sidecar is the
// whole mesh's. many is as in Other, with the proxies that have to be audited.
//
// Deprecated: these Sidecars can break requests. The capacity command uses the verified proposals of the suggest command.
func Scoped(snap *snapshot.Snapshot, a *result.Audit) (scoped *snapshot.Snapshot, many map[string]int, added int) {
	scoped = snap
	done := map[string]bool{}
	for _, c := range a.Mesh.ControlPlanes {
		if done[c.Cluster] {
			continue
		}
		done[c.Cluster] = true
		before := snap.In(c.Ref.Cluster)
		after := withDefaultSidecars(before, c.Cluster, a)
		scoped, added = scoped.WithCluster(c.Ref.Cluster, after), added+len(after.Sidecars)-len(before.Sidecars)
	}
	if added > 0 {
		many = samples(a)
	}
	return scoped, many, added
}

// withDefaultSidecars adds those Sidecars to one primary cluster, for the proxies that it serves.
func withDefaultSidecars(snap *snapshot.Snapshot, primary string, a *result.Audit) *snapshot.Snapshot {
	has := map[string]bool{}
	hosts := []string{"./*"}
	for _, c := range a.Mesh.ControlPlanes {
		has[c.RootNamespace], has[c.Namespace] = true, true
		hosts = append(hosts, c.Namespace+"/*")
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	wide := map[string]bool{"/": true} // istiod's default scope has no Sidecar
	for i := range snap.Sidecars {
		s := &snap.Sidecars[i]
		wide[s.Namespace+"/"+s.Name] = importsAll(s.Spec)
		has[s.Namespace] = has[s.Namespace] || s.Spec.GetWorkloadSelector() == nil
	}
	unscoped := map[string]bool{}
	for i := range a.Scopes {
		unscoped[a.Scopes[i].ID] = wide[a.Scopes[i].By.Namespace+"/"+a.Scopes[i].By.Name]
	}
	out := *snap
	out.Sidecars = slices.Clone(snap.Sidecars)
	for i := range a.Groups {
		g := &a.Groups[i]
		if g.Kind != result.Sidecar || has[g.Namespace] || !unscoped[g.Scope] || primaryOf(a, g.Cluster) != primary {
			continue
		}
		has[g.Namespace] = true
		out.Sidecars = append(out.Sidecars, snapshot.Config[*networking.Sidecar]{
			Meta: snapshot.Meta{Kind: "Sidecar", Namespace: g.Namespace, Name: "mesh-audit"},
			Spec: &networking.Sidecar{Egress: []*networking.IstioEgressListener{{Hosts: hosts}}},
		})
	}
	slices.SortStableFunc(out.Sidecars, func(a, b snapshot.Config[*networking.Sidecar]) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return &out
}

// importsAll reports whether a Sidecar imports from every namespace.
func importsAll(s *networking.Sidecar) bool {
	return len(s.GetEgress()) == 0 || slices.ContainsFunc(s.GetEgress(), func(l *networking.IstioEgressListener) bool {
		return slices.ContainsFunc(l.GetHosts(), func(host string) bool { return strings.HasPrefix(host, "*/") })
	})
}

// samples has one proxy for each of an audit's groups and revisions, by "namespace/name",
// with how many it stands for: what changes the scope of a whole namespace changes theirs
// alike.
func samples(a *result.Audit) map[string]int {
	type kind struct{ group, revision string }
	first, many := map[kind]string{}, map[string]int{}
	for i := range a.Proxies {
		p := &a.Proxies[i]
		if p.Idle {
			continue
		}
		k := kind{p.Group, p.Revision}
		if first[k] == "" {
			first[k] = sampleID(p)
		}
		many[first[k]]++
	}
	return many
}
