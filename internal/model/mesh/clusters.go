package mesh

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// defaultCluster is the cluster ID of an installation that sets none.
const defaultCluster = "Kubernetes"

// Cluster is one Kubernetes cluster of the mesh.
type Cluster struct {
	Name     string // Istio's cluster ID
	Snapshot *snapshot.Snapshot
	Primary  bool // it runs an istiod, or is assumed to

	hasPeers, remote bool
}

// RemoteName is the cluster's name in Snapshot.In and Ref.Cluster. It is empty for the local cluster.
func (c *Cluster) RemoteName() string {
	if c == nil || !c.remote {
		return ""
	}
	return c.Name
}

// ReportedName is the name that reports show. It is empty if the mesh has only one cluster.
func (c *Cluster) ReportedName() string {
	if c == nil || !c.hasPeers {
		return ""
	}
	return c.Name
}

// IgnoresConfig reports whether no istiod reads the cluster's Istio resources. If the input lacks the primary of such a cluster,
// the prediction still uses those resources, in place of the primary's.
func (c *Cluster) IgnoresConfig() bool {
	own := c.Snapshot.Membership()
	return !c.Primary || own.Role == snapshot.RoleRemote && !own.ConfigCluster
}

// ClusterName is the cluster in which the proxy runs. It is empty if the mesh has only one cluster.
func (p *Proxy) ClusterName() string { return p.Home.ReportedName() }

// Multicluster reports whether the mesh has several clusters.
func (m *Mesh) Multicluster() bool { return len(m.Clusters) > 1 }

// Multicluster reports whether the mesh has several clusters.
func (v *View) Multicluster() bool { return len(v.Clusters) > 1 }

// LocalCluster returns the ID of a snapshot's own cluster, which is Istio's default if nothing declares one.
func LocalCluster(snap *snapshot.Snapshot) string {
	return cmp.Or(snap.Overrides.Env["CLUSTER_ID"], DeclaredCluster(snap), defaultCluster)
}

// DeclaredCluster returns istiod's CLUSTER_ID, otherwise the cluster ID in the remote profile, otherwise the first
// ISTIO_META_CLUSTER_ID of a proxy, otherwise "".
func DeclaredCluster(snap *snapshot.Snapshot) string {
	for _, istiod := range usualFirst(snap.Istiods) {
		if id := valuesOf(istiod.Env)["CLUSTER_ID"]; id != "" {
			return id
		}
	}
	if id := snap.Membership().ClusterID; id != "" {
		return id
	}
	for i := range snap.Pods {
		if proxy := snap.Pods[i].Proxy; proxy != nil {
			for _, e := range proxy.Env {
				if e.Name == metaPrefix+"CLUSTER_ID" && e.Value != "" {
					return e.Value
				}
			}
		}
	}
	return ""
}

// ReferenceToCluster returns a mesh ConfigMap or a DestinationRule, in any cluster, whose effect depends on a cluster's ID.
func ReferenceToCluster(snap *snapshot.Snapshot, id string) (ref result.Ref, found bool) {
	fromRegistry := regexp.MustCompile(`fromRegistry"?:\s*["']?` + regexp.QuoteMeta(id) + `([^-.\w]|$)`)
	for _, cluster := range snap.Clusters() {
		for i := range cluster.ConfigMaps {
			if fromRegistry.MatchString(cluster.ConfigMaps[i].Data["meshNetworks"]) {
				return cluster.ConfigMaps[i].Ref(), true
			}
		}
		for i := range cluster.DestinationRules {
			for _, subset := range cluster.DestinationRules[i].Spec.GetSubsets() {
				if subset.GetLabels()["topology.istio.io/cluster"] == id {
					return cluster.DestinationRules[i].Ref(), true
				}
			}
		}
	}
	return result.Ref{}, false
}

// clustersOf lists the local cluster, then the remotes by name.
//
// Manifests often omit istiod, so the local cluster counts as a primary unless another cluster has an istiod
// and the local cluster evidently has none: it is complete and running, or has the remote profile.
func clustersOf(snap *snapshot.Snapshot) []*Cluster {
	local := &Cluster{Name: LocalCluster(snap), Snapshot: snap, Primary: true, hasPeers: len(snap.Remotes) > 0}
	out := []*Cluster{local}
	for _, remote := range snap.Remotes {
		own := *remote.Snapshot
		own.Overrides = snap.Overrides.On(own.Overrides)
		primary := len(own.Istiods) > 0
		out = append(out, &Cluster{Name: remote.Name, Snapshot: &own, Primary: primary, hasPeers: true, remote: true})
		if primary && len(snap.Istiods) == 0 && (snap.Whole() || snap.Membership().Role == snapshot.RoleRemote) {
			local.Primary = false
		}
	}
	return out
}

// addViews builds the views of a primary cluster, one for each revision.
func (m *Mesh) addViews(primary *Cluster, g *gaps) {
	var idleInAll []result.Idle
	for i, view := range viewsOf(primary.Snapshot, g) {
		view.joinClusters(primary, m.Clusters, g)
		idle := view.build(primary.Snapshot, g)
		if i == 0 {
			idleInAll = idle
		}
		idleInAll = slices.DeleteFunc(idleInAll, func(i result.Idle) bool { return !slices.Contains(idle, i) })
		m.Views = append(m.Views, view)
	}
	m.Idle = append(m.Idle, idleInAll...)
}

// joinClusters sets the view's config cluster and the aliases of cluster IDs (MC-10).
func (v *View) joinClusters(home *Cluster, all []*Cluster, g *gaps) {
	v.Home = home
	v.Clusters = all
	aliases := clusterAliasesOf(v.Istiod)
	v.ClusterAliases = aliases
	if !v.Multicluster() || v.Cluster == home.Name {
		return
	}
	if v.Istiod != nil && valuesOf(v.Istiod.Env)["CLUSTER_ID"] == v.Cluster {
		aliases[v.Cluster] = home.Name
		g.add(result.Gap{Kind: result.Assumed, Object: v.Istiod.Ref(), All: true,
			Text: "istiod in cluster " + home.Name + " has CLUSTER_ID " + v.Cluster + ". The prediction uses the ID " + home.Name +
				" instead. If you use --remote NAME=SOURCE, set NAME to the Istio cluster ID"})
	}
	v.Cluster = home.Name
}

// clusterAliasesOf merges all occurrences of --clusterAliases, as pflag's StringToString does. The istiod can be nil.
func clusterAliasesOf(istiod *snapshot.Istiod) map[string]string {
	aliases := map[string]string{}
	if istiod == nil {
		return aliases
	}
	for _, list := range arguments(istiod.Args, "--clusterAliases") {
		for pair := range strings.SplitSeq(list, ",") {
			if alias, id, ok := strings.Cut(pair, "="); ok {
				aliases[alias] = id
			}
		}
	}
	return aliases
}

// clusterID resolves the cluster ID that a proxy reports.
func (v *View) clusterID(reported string) string {
	return cmp.Or(v.ClusterAliases[reported], reported, v.Cluster)
}

// ViewsOf returns the views that serve a cluster's proxies: its own if it is a primary, otherwise those of the first primary.
func (m *Mesh) ViewsOf(c *Cluster) []*View {
	if !c.Primary {
		c = m.Clusters[slices.IndexFunc(m.Clusters, func(c *Cluster) bool { return c.Primary })]
	}
	return slices.DeleteFunc(slices.Clone(m.Views), func(v *View) bool { return v.Home != c })
}

// connectProxies assigns the proxies of all clusters to their views. A proxy's labels and inbound
// ports come from the registry of its own cluster (MC-8).
func (m *Mesh) connectProxies(g *gaps) {
	if !m.Multicluster() {
		m.proxies(g)
		return
	}
	for _, view := range m.Views {
		view.shareConfiguration()
	}
	for _, c := range m.Clusters {
		serving := m.ViewsOf(c)
		single := &Mesh{Snapshot: c.Snapshot}
		for _, view := range serving {
			single.Views = append(single.Views, view.In(c.Name))
		}
		single.proxies(g)
		for i, view := range serving {
			own := single.Views[i]
			for _, p := range slices.Concat(own.Proxies, own.Ztunnels) {
				p.View = view
			}
			view.Proxies, view.Ztunnels = append(view.Proxies, own.Proxies...), append(view.Ztunnels, own.Ztunnels...)
		}
	}
	for _, view := range m.Views {
		slices.SortStableFunc(view.Proxies, compareProxies)
		slices.SortStableFunc(view.Ztunnels, compareProxies)
		for _, r := range view.registries {
			r.work = nil
		}
	}
	m.clusterGaps(g)
}
