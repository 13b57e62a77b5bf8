package change

import (
	"context"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/overlay"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/injector"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// An in-place upgrade has two phases: the new istiod first serves the old proxies, and then the pods restart with new proxies.
// The head mesh shows only one of them.
const (
	beforeRestart = "until the pods restart with the new proxy version"
	afterRestart  = "after the pods restart with the new proxy version"
)

// upgradePhase describes one of the two phases by its differences from the head mesh.
type upgradePhase struct {
	name     string
	versions map[*snapshot.Pod]mesh.Version
	changes  map[versionChange]bool
}

// versionChange is the version that some proxies have in the head mesh, and the one that they have in the other phase.
type versionChange struct {
	view        *mesh.View
	head, other mesh.Version
}

func (p *upgradePhase) set(proxy *mesh.Proxy, version mesh.Version) {
	p.versions[proxy.Pod], p.changes[versionChange{proxy.View, proxy.Version, version}] = version, true
}

func (p *upgradePhase) anyChange(test func(versionChange) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(p.changes)), test)
}

// changesConfig reports whether the configuration that has been generated for the head mesh can be different in this phase.
func (p *upgradePhase) changesConfig() bool {
	return p.anyChange(func(c versionChange) bool { return c.view.DistinguishedVersions(c.head, c.other) })
}

// changesOnlyReleases reports whether the proxies have the same configuration in this phase, but can apply it differently.
func (p *upgradePhase) changesOnlyReleases() bool {
	return !p.changesConfig() && p.anyChange(func(c versionChange) bool {
		return dataplane.EnvoyIn(c.head).Simulated() != dataplane.EnvoyIn(c.other).Simulated()
	})
}

// addOtherPhase adds the findings that appear only in the phase that the head mesh does not show. If the proxies receive and accept
// the same configuration in both phases, it compares only the destinations for which the release of Envoy mattered.
func (a *Analysis) addOtherPhase(ctx context.Context, head Side, other *upgradePhase) error {
	changesRejections := func(c versionChange) bool {
		return a.networks[reach.Head].RejectionsDiffer(dataplane.EnvoyIn(c.head), dataplane.EnvoyIn(c.other))
	}
	var options reach.Options
	if other.changesConfig() || edits.NoShortcuts && len(other.changes) > 0 {
		head.Audit = nil
	} else if !other.anyChange(changesRejections) {
		if options.Only = a.comparison.ReleaseDependent(); options.Only == nil || !other.changesOnlyReleases() {
			return nil
		}
	}
	snap := head.Mesh.Snapshot
	for name, cluster := range head.Mesh.Snapshot.Clusters() {
		snap = snap.WithCluster(name, withProxyVersions(cluster, other.versions))
	}
	return a.addPhase(ctx, a.newNetwork(mesh.New(snap), head.Audit), other.name, options)
}

// addRestarts adds the findings that appear when running pods restart under the changed injection labels of their Namespace.
func (a *Analysis) addRestarts(ctx context.Context, base, head *snapshot.Snapshot) error {
	snap := head
	for name, cluster := range head.Clusters() {
		if restarted := overlay.Restarted(base.In(name), cluster); restarted != nil {
			snap = snap.WithCluster(name, restarted)
		}
	}
	if snap == head {
		return nil
	}
	return a.addPhase(ctx, a.newNetwork(mesh.New(snap), nil), "after the pods restart", reach.Options{})
}

// addPhase adds the findings that another state of the head mesh has in addition.
func (a *Analysis) addPhase(ctx context.Context, network *dataplane.Network, name string, options reach.Options) error {
	network.ShareCaches(a.networks[reach.Head])
	a.dependsOnReadiness = true // tryWithEndpoints does not repeat the phases
	findings, gaps, err := a.compare(ctx, network, withCauses, "tracing requests "+name, options)
	for _, g := range gaps {
		if d := a.diff(); !slices.ContainsFunc(d.Gaps, func(k result.Gap) bool { return k.Object == g.Object && k.Text == g.Text }) {
			d.Gaps = append(d.Gaps, g)
		}
	}
	hasRunningClient := map[findingKey]bool{} // an idle client shows at once what running pods show only after a restart
	identity := func(f *finding) findingKey {
		key := f.key
		key.causes = ""
		return key
	}
	for _, f := range a.findings {
		key := identity(f)
		hasRunningClient[key] = hasRunningClient[key] || f.Callers > 0 || f.IdleCallers == 0
	}
	for _, f := range findings {
		if running, known := hasRunningClient[identity(f)]; !known || !running && f.Callers > 0 {
			f.After.Text += ", " + name
			a.findings = append(a.findings, f)
		}
	}
	slices.SortStableFunc(a.findings, func(x, y *finding) int { return slices.Compare(x.rank[:], y.rank[:]) })
	return err
}

// otherPhaseOf returns the phase that the head mesh does not show. It has no changes if no istiod changes its version.
func otherPhaseOf(base, head *mesh.Mesh) *upgradePhase {
	before := &upgradePhase{beforeRestart, map[*snapshot.Pod]mesh.Version{}, map[versionChange]bool{}}
	after := &upgradePhase{afterRestart, map[*snapshot.Pod]mesh.Version{}, map[versionChange]bool{}}
	for _, view := range head.Views {
		i := slices.IndexFunc(base.Views, func(v *mesh.View) bool { return v.Revision == view.Revision && v.Home.Name == view.Home.Name })
		if i < 0 || base.Views[i].Version == view.Version {
			continue
		}
		for _, p := range view.Proxies {
			switch old := base.Views[i].Version; {
			case p.Pod.Annotations["sidecar.istio.io/proxyImage"] != "":
			case p.Version == view.Version:
				before.set(p, old)
			case injector.Injected(p) || p.Version == old:
				after.set(p, view.Version)
			}
		}
	}
	if len(after.versions) > len(before.versions) {
		return after
	}
	return before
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
