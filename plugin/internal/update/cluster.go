package update

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// WhyClusterIsUnusable returns a clause that explains why the cluster of Prometheus cannot complete an environment, or "".
func WhyClusterIsUnusable(cluster *snapshot.Snapshot, seen *traffic.Seen) string {
	unread := slices.DeleteFunc(slices.Clone(cluster.Gaps), func(g result.Gap) bool { return g.Kind != result.Unread })
	switch {
	case len(unread) > 0 && unread[0].Code == livecluster.Forbidden:
		return "you may not list its " + livecluster.DescribeKinds(unread)
	case len(unread) > 0:
		return "part of it could not be read (" + unread[0].Text + ")"
	case livecluster.LacksIstio(cluster), !runsObservedClients(cluster, seen):
		return "it runs none of the observed clients"
	}
	return ""
}

// runsObservedClients accepts gateways only if there are no other clients, because most clusters have a gateway with the same name.
func runsObservedClients(cluster *snapshot.Snapshot, seen *traffic.Seen) bool {
	isGateway := map[[2]string]bool{} // by namespace and workload
	for i := range cluster.Pods {
		pod := &cluster.Pods[i]
		_, name := mesh.OwnerOf(pod)
		isGateway[[2]string{pod.Namespace, name}] = pod.Proxy != nil && slices.Contains(pod.Proxy.Args, "router")
	}
	runsAll := true
	for _, record := range seen.Records() {
		gateway, isRunning := isGateway[[2]string{record.Namespace, record.Workloads[0]}]
		if isRunning && !gateway {
			return true
		}
		runsAll = runsAll && (isRunning || record.DestinationOnly)
	}
	return runsAll
}

// Overlay describes manifests that were applied to a cluster or its snapshot.
type Overlay struct {
	Cluster  *input.Mesh
	Releases []release.Release // of the manifests
	// IsEnvironment reports that the settings select the manifests. A path on the command line must be readable.
	IsEnvironment bool
}

// RelyOnCluster treats the cluster's resources as the output of every source that could not be rendered, so that such a source
// no longer makes the mesh incomplete. It returns the invalid documents that it has removed from the mesh's diagnostics.
func (o *Overlay) RelyOnCluster(overlaid *input.Mesh) (invalid []result.Diagnostic) {
	if !o.Cluster.Snapshot.Whole() {
		return nil
	}
	const assumption = "The cluster's resources are used instead of this source: "
	isReplaced := map[result.Ref]bool{}
	for i := range o.Releases {
		r := &o.Releases[i]
		isTypedPath := !o.IsEnvironment && r.Object.Name == r.Object.Source.File
		isReplaced[r.Object] = isReplaced[r.Object] || !r.Rendered && !isTypedPath
	}
	var gaps []result.Gap
	for _, gap := range overlaid.Snapshot.Gaps {
		switch {
		case !isReplaced[gap.Object]:
			gaps = append(gaps, gap)
		case slices.Contains(gap.Facts, effect.InputEdited): // without an earlier revision, every release appears to be new
		case gap.Blocking():
			gaps = append(gaps, result.Gap{Kind: result.Assumed, Object: gap.Object, Text: assumption + gap.Text})
		default:
			gaps = append(gaps, gap)
		}
	}
	var remaining []result.Diagnostic
	for _, d := range overlaid.Diagnostics {
		if !o.IsEnvironment || !d.Blocking() || slices.Contains(o.Cluster.Diagnostics, d) {
			remaining = append(remaining, d)
			continue
		}
		invalid = append(invalid, d)
		file := result.Ref{Kind: "File", Name: d.Source.File, Source: d.Source}
		gaps = append(gaps, result.Gap{Kind: result.Assumed, Object: file, Text: assumption + d.Text})
	}
	overlaid.Snapshot.Gaps = gaps
	overlaid.Diagnostics = remaining
	return invalid
}
