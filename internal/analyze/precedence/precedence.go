// Package precedence finds the resources that compete for a host, port or workload while their ages are unknown.
// istiod prefers the oldest resource, and manifests have no creation time, so a prediction orders them by name.
// If istiod orders another kind by age, add its claims to claimsOf, and a row to TestRenamingChangesNoVerdict in package verdict.
package precedence

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Contest has the existing resources whose order can affect one change.
type Contest struct {
	// Pairs are the competing resources. If the change edits one of them, it comes first.
	Pairs [][2]result.Ref

	edited map[result.Ref]bool // by identity
}

// identity omits the location, which can differ between the sides.
func identity(ref result.Ref) result.Ref {
	ref.Source = result.Source{}
	return ref
}

// Find returns the competing resources that a change edits, or that are near its edits.
func Find(base, head *snapshot.Snapshot, d *result.Diff) *Contest {
	reach := reachOf(d)
	c := &Contest{edited: reach.edited}
	if len(reach.namespaces) == 0 {
		return c
	}
	known := map[[2]result.Ref]bool{}
	for _, side := range []*snapshot.Snapshot{head, base} {
		for _, cluster := range side.Clusters() {
			eachConflict(claimsOf(cluster, reach.roots), reach.includes, func(a, b result.Ref) {
				if !c.isListedFirst(a, b) {
					a, b = b, a
				}
				if key := [2]result.Ref{identity(a), identity(b)}; !known[key] {
					known[key] = true
					c.Pairs = append(c.Pairs, [2]result.Ref{a, b})
				}
			})
		}
	}
	return c
}

func (c *Contest) isListedFirst(a, b result.Ref) bool {
	if c.edited[identity(a)] != c.edited[identity(b)] {
		return c.edited[identity(a)]
	}
	return byName(a, b) < 0
}

// reach is the part of a mesh in which a change can make the order of resources matter.
type reach struct {
	edited     map[result.Ref]bool
	namespaces map[string]bool // the empty name means all
	roots      []string
}

// wideKinds decide which resources of other namespaces a proxy uses, or whether their routes work.
var wideKinds = []string{"Sidecar", "Gateway", snapshot.GatewayKind, "ListenerSet", "ReferenceGrant", "Service"}

func reachOf(d *result.Diff) *reach {
	r := &reach{edited: map[result.Ref]bool{}, namespaces: map[string]bool{}}
	for i := range d.Head.Mesh.ControlPlanes {
		r.roots = append(r.roots, d.Head.Mesh.ControlPlanes[i].RootNamespace)
	}
	for _, in := range effect.Edits(d) {
		if effect.OnlyReplacesPods(&in) {
			continue
		}
		ref := in.Ref()
		r.edited[identity(ref)] = true
		r.namespaces[ref.Namespace] = true
		isNewService := ref.Kind == "Service" && in.Base.IsZero()
		if slices.Contains(wideKinds, ref.Kind) && !isNewService || slices.Contains(r.roots, ref.Namespace) {
			r.namespaces[""] = true
		}
	}
	return r
}

func (r *reach) includes(m *snapshot.Meta) bool { return r.namespaces[""] || r.namespaces[m.Namespace] }

// eachConflict visits the owners of conflicting claims, if at least one of them is selected.
func eachConflict(claims []claim, selects func(*snapshot.Meta) bool, visit func(a, b result.Ref)) {
	// Most claims name one host, so they need to be compared only with those for the same host, and with the wide ones.
	type subject struct{ topic, host string }
	narrow, wide, all := map[subject][]*claim{}, map[string][]*claim{}, map[string][]*claim{}
	for i := range claims {
		c := &claims[i]
		all[c.topic] = append(all[c.topic], c)
		if c.isWide() {
			wide[c.topic] = append(wide[c.topic], c)
		} else {
			narrow[subject{c.topic, c.host}] = append(narrow[subject{c.topic, c.host}], c)
		}
	}
	for i := range claims {
		c := &claims[i]
		if !selects(c.owner) {
			continue
		}
		candidates := all[c.topic]
		if !c.isWide() {
			candidates = slices.Concat(narrow[subject{c.topic, c.host}], wide[c.topic])
		}
		for _, other := range candidates {
			if c.owner != other.owner && c.conflictsWith(other) {
				visit(c.owner.Ref(), other.owner.Ref())
			}
		}
	}
}
