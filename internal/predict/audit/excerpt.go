package audit

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Excerpt predicts only the xDS resources that some changes name. It hides its audit, whose sums are wrong.
// With 360 nodes, that saves a fifth of the CPU time of a new Service's diff.
type Excerpt struct{ computed *Computation }

// ProxyResources has the resources of one proxy, in the fields of result.Scope and result.Group.
type ProxyResources struct {
	Shared, Own result.Resources
	Without     result.Lists[string]
	Resized     result.Lists[result.Resized]
}

// ComputeExcerpt predicts the selected proxies of a mesh. The meshes for Change can take resources only from other.
func ComputeExcerpt(snap, other *snapshot.Snapshot, selected Selection, changes []*result.Change) (Excerpt, error) {
	options := Options{Select: selected, Details: true, SharedRoutes: true, BriefReasons: true, Head: other, only: namesIn(changes)}
	computed, err := Compute(snap, options)
	return Excerpt{computed}, err
}

// namesIn returns nil if all resources are needed.
func namesIn(changes []*result.Change) map[string]bool {
	if edits.NoShortcuts {
		return nil
	}
	names := map[string]bool{}
	for _, c := range changes {
		if c.Type == "ecds" { // any listener can refer to one
			return nil
		}
		for _, name := range []string{c.Resource, c.To} {
			names[name] = true
			names[envoy.ParseClusterName(name).Host] = true
		}
	}
	return names
}

// Change predicts the same resources for a similar mesh.
func (e Excerpt) Change(snap *snapshot.Snapshot) (Excerpt, error) {
	computed, err := e.computed.Change(snap, nil)
	return Excerpt{computed}, err
}

// Find returns nil if the proxy does not exist.
func (e Excerpt) Find(namespace, name string) *ProxyResources {
	a := e.computed.Audit
	proxy := a.Find(namespace, name)
	if proxy == nil {
		return nil
	}
	group := a.GroupByID(proxy.Group)
	return &ProxyResources{Shared: a.ScopeByID(group.Scope).Resources, Own: group.Resources, Without: group.Without, Resized: group.Resized}
}
