package snapshot

import (
	"maps"
	"slices"
)

// Combined returns the objects of all clusters in one snapshot, for questions such as whether a workload exists anywhere.
// A key can appear once for each cluster, so the result cannot be used to build a mesh.
func (s *Snapshot) Combined() *Snapshot {
	if len(s.Remotes) == 0 {
		return s
	}
	out := &Snapshot{Gaps: s.AllGaps(), Partial: s.Partial, Overrides: s.Overrides, Elsewhere: map[Key]bool{}}
	out.Credentials = s.AllCredentials()
	tables := out.Tables()
	for _, cluster := range s.Clusters() {
		for i, t := range cluster.Tables() {
			tables[i].absorb(t)
		}
		maps.Copy(out.Elsewhere, cluster.Elsewhere)
		out.NetworkPoliciesUnread = out.NetworkPoliciesUnread || cluster.NetworkPoliciesUnread
	}
	for _, t := range tables {
		t.sort()
	}
	return out
}

func (t table[T, P]) sort() {
	rows := make([]*T, len(*t.list))
	for i := range rows {
		rows[i] = &(*t.list)[i]
	}
	slices.SortStableFunc(rows, func(a, b *T) int { return compareMeta(P(a).meta(), P(b).meta()) })
	*t.list = make([]T, len(rows))
	for i, row := range rows {
		(*t.list)[i] = *row
	}
}

// Has reports whether the cluster itself has an object.
func (s *Snapshot) Has(k Key) bool {
	return slices.ContainsFunc(s.Tables(), func(t Table) bool { return t.Find(k) != nil })
}

// IsConfigKind reports whether istiod reads a kind of Istio resource only from its own cluster.
func IsConfigKind(kind string) bool {
	return slices.Contains([]string{
		"VirtualService", "DestinationRule", "ServiceEntry", "Sidecar", "Gateway", "EnvoyFilter", "ProxyConfig",
		"PeerAuthentication", "RequestAuthentication", "AuthorizationPolicy", "Telemetry", "WasmPlugin",
	}, kind)
}

// AnyNetworkPoliciesUnread reports whether NetworkPoliciesUnread is set in any cluster.
func (s *Snapshot) AnyNetworkPoliciesUnread() bool {
	return s.NetworkPoliciesUnread || slices.ContainsFunc(s.Remotes, func(r Remote) bool { return r.Snapshot.NetworkPoliciesUnread })
}
