package migration

import (
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/overlay"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// The settings of Istio's ambient profile (AMB-7, AMB-9).
const (
	ambientVariable = "PILOT_ENABLE_AMBIENT"
	hboneVariable   = "ISTIO_META_ENABLE_HBONE"
)

// knowsInstallation is false for manifests without istiod. Like diff, the plan then assumes the ambient profile.
func (s *survey) knowsInstallation() bool { return len(s.snap.Istiods) > 0 || s.snap.Running() }

func (s *survey) hasZtunnel() bool {
	return slices.ContainsFunc(s.snap.Pods, func(p snapshot.Pod) bool {
		return p.Proxy != nil && slices.Contains(p.Proxy.Args, result.Ztunnel)
	})
}

// lacksGatewayAPI is known only for a mesh that was read from an API server.
func (s *survey) lacksGatewayAPI() bool {
	isLive := s.snap.Whole() && !slices.ContainsFunc(s.snap.Pods, func(p snapshot.Pod) bool { return p.Source.File != "" })
	return isLive && len(s.snap.CRDs["Gateway"].Served)+len(s.snap.CRDs[snapshot.GatewayKind].Served) == 0
}

func disablesAmbient(cm snapshot.ConfigMap) bool {
	return cm.Name == snapshot.CNIConfigMap && cm.Data[snapshot.CNIAmbientEnabled] == "false"
}

// installStep has no commands if the installation is ready.
func (d *draft) installStep() Step {
	step := newStep(Install, "Install the components of ambient mode")
	if !d.knowsInstallation() {
		return step
	}
	if len(d.needs) > 0 && d.lacksGatewayAPI() {
		step.run("# Install the Gateway API CRDs, which waypoints require.")
	}
	sidecars := filter(d.workloads, hasSidecar)
	outdated := filter(sidecars, func(w *workload) bool { return w.running > 0 && !w.proxy.Metadata.IsTrue("ENABLE_HBONE") })
	lacksProfile := len(d.snap.Istiods) > 0 && slices.ContainsFunc(sidecars, func(w *workload) bool { return w.proxy.View.Ambient == nil })
	if lacksProfile {
		step.run("# Upgrade istiod with --set profile=ambient, which sets " + ambientVariable + "=true. Keep your other values.")
	}
	if lacksProfile || d.snap.Whole() && !d.hasZtunnel() || slices.ContainsFunc(d.snap.ConfigMaps, disablesAmbient) {
		step.run("# Install istio-cni with --set profile=ambient, and ztunnel. See https://istio.io/latest/docs/ambient/migrate/")
	}
	if len(outdated) > 0 {
		step.run("# Check that meshConfig.defaultConfig.proxyMetadata has "+hboneVariable+`: "true", as in that profile.`,
			"# Then restart the sidecars, so that they accept connections from ambient mode:")
	}
	for _, w := range outdated {
		step.run(slices.Concat(restartCommands(w), awaitCommands(w))...)
	}
	step.undoWith("# Restore the previous installation, and restart the same workloads.")
	return step
}

func withAmbientSettings(snap *snapshot.Snapshot) *snapshot.Snapshot {
	state := *snap
	state.Overrides = snapshot.Overrides{Env: map[string]string{ambientVariable: "true"}}.On(snap.Overrides)
	state.ConfigMaps = slices.Clone(snap.ConfigMaps)
	for i, cm := range state.ConfigMaps {
		if disablesAmbient(cm) {
			state.ConfigMaps[i].Data = labels.Merge(cm.Data, labels.Set{snapshot.CNIAmbientEnabled: "true"})
		}
	}
	return &state
}

// withAmbientProfile returns the mesh after the installation step.
func (s *survey) withAmbientProfile() *snapshot.Snapshot {
	if s.installed != nil {
		return s.installed
	}
	state := withAmbientSettings(s.snap)
	state.Pods = slices.Clone(state.Pods)
	hbone := snapshot.EnvVar{Name: hboneVariable, Value: "true"}
	for i := range state.Pods {
		if pod := &state.Pods[i]; pod.Proxy != nil && slices.Contains(pod.Proxy.Args, result.Sidecar) && !slices.Contains(pod.Proxy.Env, hbone) {
			pod.Proxy = new(*pod.Proxy)
			pod.Proxy.Env = append(slices.Clip(pod.Proxy.Env), hbone)
			pod.Labels = labels.Merge(pod.Labels, labels.Set{"networking.istio.io/tunnel": "http"})
		}
	}
	s.installed = s.withZtunnels(state)
	return s.installed
}

// withZtunnels adds the ztunnels that diff assumes for a mesh with ambient pods.
func (s *survey) withZtunnels(state *snapshot.Snapshot) *snapshot.Snapshot {
	if s.hasZtunnel() {
		return state
	}
	usedAddresses := func(yield func(string) bool) {
		for i := range state.Pods {
			if len(state.Pods[i].IPs) > 0 && !yield(state.Pods[i].IPs[0]) {
				return
			}
		}
	}
	around := &complete.Around{
		NeedsZtunnel: true, Nodes: len(state.Nodes), NodeList: state.Nodes, Addresses: usedAddresses,
	}
	installation := overlay.ControlPlane(state)
	complete.Apply(installation, complete.Options{Overrides: state.Overrides, Around: around})
	completed := installation.Snapshot()
	out := *state
	out.Pods = slices.Concat(state.Pods, filter(completed.Pods, func(p snapshot.Pod) bool { return inventory.IsAssumedZtunnel(&p) }))
	slices.SortFunc(out.Pods, func(a, b snapshot.Pod) int { return a.Key().Compare(b.Key()) })
	out.Namespaces = slices.Clone(out.Namespaces)
	out.ImplyNamespaces()
	return &out
}
