package snapshot

import (
	"cmp"
	"iter"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Clusters yields the local cluster, whose name is empty, and then each remote cluster.
func (s *Snapshot) Clusters() iter.Seq2[string, *Snapshot] {
	return func(yield func(string, *Snapshot) bool) {
		if !yield("", s) {
			return
		}
		for _, remote := range s.Remotes {
			if !yield(remote.Name, remote.Snapshot) {
				return
			}
		}
	}
}

// In returns the cluster that Meta.Cluster or Ref.Cluster names. An unknown cluster is empty.
func (s *Snapshot) In(cluster string) *Snapshot {
	for name, snap := range s.Clusters() {
		if name == cluster {
			return snap
		}
	}
	return &Snapshot{}
}

// WithCluster returns a copy of the mesh in which a cluster is added or replaced. The empty name is the local cluster.
func (s *Snapshot) WithCluster(name string, cluster *Snapshot) *Snapshot {
	if name == "" {
		out := *cluster
		out.Remotes = s.Remotes
		return &out
	}
	out := *s
	out.Remotes = slices.DeleteFunc(slices.Clone(s.Remotes), func(r Remote) bool { return r.Name == name })
	out.Remotes = append(out.Remotes, Remote{name, cluster})
	slices.SortFunc(out.Remotes, func(a, b Remote) int { return cmp.Compare(a.Name, b.Name) })
	return &out
}

// MarkRemote records a remote cluster's name in its objects. Call it before the snapshot is shared.
func (s *Snapshot) MarkRemote(name string) {
	for _, t := range s.Tables() {
		for m := range t.All() {
			if m.Cluster != name {
				m.Cluster = name
			}
		}
	}
}

// AllGaps returns the gaps of all clusters.
func (s *Snapshot) AllGaps() (gaps []result.Gap) {
	for _, cluster := range s.Clusters() {
		gaps = append(gaps, cluster.Gaps...)
	}
	return gaps
}

// ClusterKind is the object kind in the gap for a remote cluster that could not be read.
const ClusterKind = "Cluster"

// OfCluster is like In for the cluster IDs that reports show: any ID other than a remote cluster's selects the local cluster.
func (s *Snapshot) OfCluster(id string) *Snapshot {
	if slices.ContainsFunc(s.Remotes, func(r Remote) bool { return r.Name == id }) {
		return s.In(id)
	}
	return s
}
