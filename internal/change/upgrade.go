package change

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/injector"
	"github.com/mesh-audit/mesh-audit/internal/reach"
)

// An in-place upgrade has two phases: the new istiod first serves the old proxies, and then the pods restart with new proxies.
// The head mesh shows only one of them.
const (
	beforeRestart = "until the pods restart with the new proxy version"
	afterRestart  = "after the pods restart with the new proxy version"
)

// upgradePhase is the data plane during one of the two phases.
type upgradePhase struct {
	name    string
	network *dataplane.Network
}

// prepareOtherPhase returns the phase of an upgrade that the head mesh does not show, or nil. It can run during the first comparison.
func (a *Analysis) prepareOtherPhase(base, head Side) *upgradePhase {
	snap, name := otherPhase(base.Mesh, head.Mesh)
	if snap == nil {
		return nil
	}
	other, computed := mesh.New(snap), head.Audit
	if !sameConfiguration(head.Mesh, other) {
		computed = nil
	}
	network := a.newNetwork(other, computed)
	network.BuildIndexes()
	return &upgradePhase{name, network}
}

// addOtherPhase adds the findings that appear only in that phase.
func (a *Analysis) addOtherPhase(ctx context.Context, other *upgradePhase) error {
	if other == nil {
		return nil
	}
	other.network.Analyzer = a.networks[reach.Head].Analyzer
	findings, _, err := a.compare(ctx, other.network, newEvidence(a.diff), "tracing requests "+other.name)
	known := map[findingKey]bool{}
	identity := func(f *finding) findingKey {
		key := f.key
		key.causes = ""
		return key
	}
	for _, f := range a.findings {
		known[identity(f)] = true
	}
	for _, f := range findings {
		if !known[identity(f)] {
			f.After.Text, f.replays = f.After.Text+", "+other.name, nil // the meshes for replays have the head's proxies
			a.findings = append(a.findings, f)
		}
	}
	slices.SortStableFunc(a.findings, func(x, y *finding) int { return slices.Compare(x.rank[:], y.rank[:]) })
	return err
}

// sameConfiguration reports whether the configuration that was generated for a mesh also applies to a copy with other proxy versions.
func sameConfiguration(generated, other *mesh.Mesh) bool {
	return slices.EqualFunc(generated.Views, other.Views, func(view, otherView *mesh.View) bool {
		return slices.EqualFunc(view.Proxies, otherView.Proxies, func(p, q *mesh.Proxy) bool {
			return p.Version == q.Version || !view.DistinguishedVersions(p.Version, q.Version)
		})
	})
}

// changesVersion reports whether any istiod has another version in the head mesh.
func changesVersion(base, head *mesh.Mesh) bool {
	return slices.ContainsFunc(head.Views, func(view *mesh.View) bool {
		return slices.ContainsFunc(base.Views, func(v *mesh.View) bool { return v.Revision == view.Revision && v.Version != view.Version })
	})
}

// otherPhase returns the head mesh with the proxies of the other phase, or nil if no istiod changes its version.
func otherPhase(base, head *mesh.Mesh) (snap *snapshot.Snapshot, phase string) {
	versions := map[string]map[*snapshot.Pod]mesh.Version{beforeRestart: {}, afterRestart: {}}
	for _, view := range head.Views {
		i := slices.IndexFunc(base.Views, func(v *mesh.View) bool { return v.Revision == view.Revision && v.Home.Name == view.Home.Name })
		if i < 0 || base.Views[i].Version == view.Version {
			continue
		}
		for _, p := range view.Proxies {
			switch old := base.Views[i].Version; {
			case p.Pod.Annotations["sidecar.istio.io/proxyImage"] != "":
			case p.Version == view.Version:
				versions[beforeRestart][p.Pod] = old
			case injector.Injected(p) || p.Version == old:
				versions[afterRestart][p.Pod] = view.Version
			}
		}
	}
	if phase = beforeRestart; len(versions[afterRestart]) > len(versions[beforeRestart]) {
		phase = afterRestart
	}
	if len(versions[phase]) == 0 {
		return nil, ""
	}
	snap = head.Snapshot
	for name, cluster := range head.Snapshot.Clusters() {
		snap = snap.WithCluster(name, withProxyVersions(cluster, versions[phase]))
	}
	return snap, phase
}

func withProxyVersions(cluster *snapshot.Snapshot, versions map[*snapshot.Pod]mesh.Version) *snapshot.Snapshot {
	out := *cluster
	out.Pods = slices.Clone(cluster.Pods)
	for i := range cluster.Pods {
		if version, replaced := versions[&cluster.Pods[i]]; replaced {
			proxy := *cluster.Pods[i].Proxy
			proxy.Image = "proxyv2:" + version.String()
			proxy.Env = slices.DeleteFunc(slices.Clone(proxy.Env), func(e snapshot.EnvVar) bool { return e.Name == "ISTIO_META_ISTIO_VERSION" })
			out.Pods[i].Proxy = &proxy
		}
	}
	return &out
}
