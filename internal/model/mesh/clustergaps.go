package mesh

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// clusterGaps reports the assumptions and limitations of a mesh with several clusters.
func (m *Mesh) clusterGaps(g *gaps) {
	g.add(result.Gap{Kind: result.Assumed, All: true,
		Text: "every istiod is assumed to watch the Services and endpoints of all clusters, " +
			"because mesh-audit does not read Istio's remote secrets"})
	if local := m.Clusters[0]; !local.Primary {
		g.add(result.Gap{Kind: result.Assumed, All: true,
			Text: "cluster " + local.Name + " has no istiod, so its proxies are assumed to connect to istiod in cluster " + m.Views[0].Cluster})
	}
	for _, c := range m.Clusters[1:] {
		m.remoteObjectGaps(c, g)
	}
	for _, view := range m.Views {
		if view.Flags.Ambient && !view.SharesGlobalServices() {
			g.all("ambient mode across clusters is not modeled. Predictions for ztunnels, waypoints and ambient pods may be wrong")
		}
		view.serviceConflictGaps(g)
		for _, p := range view.Proxies {
			if p.Cluster != p.Home.Name {
				g.forProxy(result.Gap{Kind: result.Unmodelled, Object: p.Pod.Ref(),
					Text: "proxies in cluster " + p.Home.Name + " have ISTIO_META_CLUSTER_ID " + p.Cluster +
						", so istiod cannot find the pods and Services of these proxies. If you use --remote NAME=SOURCE, set NAME to the Istio cluster ID",
				}, p.Namespace+"/"+p.Name)
			}
		}
	}
}

// remoteObjectGaps reports the unsupported resources that some istiod reads from a remote cluster.
func (m *Mesh) remoteObjectGaps(c *Cluster, g *gaps) {
	if c.Primary {
		(&Mesh{Snapshot: c.Snapshot, Views: m.ViewsOf(c)}).objectGaps(g)
		return
	}
	for i := range c.Snapshot.Unmodelled {
		object := &c.Snapshot.Unmodelled[i]
		if kind, _, _ := strings.Cut(object.Kind, "."); kind == "ServiceExport" || kind == "ServiceImport" {
			g.unmodelled(object.Ref(), object.Kind+" is not modeled")
		}
	}
}

// serviceConflictGaps reports the Services whose definition depends on the order of istiod's remote secrets (MC-4).
func (v *View) serviceConflictGaps(g *gaps) {
	for _, s := range v.Services {
		if s.Cluster == v.Cluster {
			continue
		}
		for _, other := range s.definitions {
			if slices.Equal(s.Ports, other.Ports) && slices.Equal(s.ExportTo, other.ExportTo) && s.Resolution == other.Resolution {
				continue
			}
			g.add(result.Gap{Kind: result.Assumed, Object: s.Ref, All: true,
				Text: "the Service's ports, type or exportTo differ between clusters " + s.Cluster + " and " + other.Cluster +
					". istiod in cluster " + v.Cluster + " uses whichever Service definition it reads first. " +
					"mesh-audit uses the definition from cluster " + s.Cluster})
			break
		}
	}
}

// sameNameGap reports the ServiceEntries that select a workload that another workload with the same name can hide (MC-14).
func (v *View) sameNameGap(hidden, kept *workloadInstance, effect string, g *gaps) {
	entries := v.Home.Snapshot.ServiceEntries
	for i := range entries {
		entry := &entries[i]
		if entry.Namespace == hidden.namespace && hidden.row.Labels.selectedBy(entry.Spec.GetWorkloadSelector().GetLabels()) {
			g.add(result.Gap{Kind: result.Assumed, Object: entry.Ref(), All: true,
				Text: "workloadSelector matches workloads that have the same name in clusters " + hidden.row.Cluster + " and " +
					kept.row.Cluster + ". " + effect})
		}
	}
}
