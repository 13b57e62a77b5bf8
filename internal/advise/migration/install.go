package migration

import (
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The settings of Istio's ambient profile (AMB-7, AMB-9).
const (
	ambientVariable = "PILOT_ENABLE_AMBIENT"
	hboneVariable   = "ISTIO_META_ENABLE_HBONE"
	tunnelLabel     = "networking.istio.io/tunnel"
)

// knowsInstallation is false for manifests without istiod. Like diff, the plan then assumes the ambient profile.
func (s *survey) knowsInstallation() bool { return len(s.snap.Istiods) > 0 || s.snap.Running() }

// isLive reports whether the mesh was read from an API server, possibly through a snapshot.
func (s *survey) isLive() bool {
	return s.snap.Running() && !slices.ContainsFunc(s.snap.Pods, func(p snapshot.Pod) bool { return p.Source.File != "" })
}

// lacksGatewayAPI is known only for a mesh that was read from an API server.
func (s *survey) lacksGatewayAPI() bool {
	return s.snap.Whole() && s.isLive() && len(s.snap.CRDs["Gateway"].Served)+len(s.snap.CRDs[snapshot.GatewayKind].Served) == 0
}

func disablesAmbient(cm snapshot.ConfigMap) bool {
	return cm.Name == snapshot.CNIConfigMap && cm.Data[snapshot.CNIAmbientEnabled] == "false"
}

// hasIstioOperator reports whether an istiod was derived from an IstioOperator. That resource also decides whether istio-cni and
// ztunnel are installed, so their absence is a fact.
func (s *survey) hasIstioOperator() bool {
	return slices.ContainsFunc(s.snap.Gaps, func(gap result.Gap) bool {
		isDerived := func(istiod snapshot.Istiod) bool { return istiod.Source == gap.Object.Source }
		return gap.Object.Kind == "IstioOperator" && slices.ContainsFunc(s.snap.Istiods, isDerived)
	})
}

// addInstallSteps adds what the installation lacks. Components that are only missing from manifests may be installed from elsewhere.
func (d *draft) addInstallSteps() {
	step := newStep(Install, "Install the components of ambient mode")
	step.isAssumed = true
	lacksProfile := len(d.snap.Istiods) > 0 && slices.ContainsFunc(d.workloads, func(w *workload) bool {
		return (hasSidecar(w) || slices.Contains(d.footing.uncaptured, w)) && w.proxy.View.Ambient == nil
	})
	isDisabled := slices.ContainsFunc(d.snap.ConfigMaps, disablesAmbient)
	isOmitted := (!d.footing.hasCNI || !d.footing.hasZtunnel) && d.hasIstioOperator()
	isKnown := d.snap.Whole() || lacksProfile || isDisabled || isOmitted
	if !isKnown && d.footing.hasAmbientPods {
		return
	}
	if lacksProfile || !isKnown && len(d.snap.Istiods) == 0 {
		step.run("# Upgrade istiod with --set profile=ambient, which sets " + ambientVariable + "=true. Keep your other values.")
	}
	if !d.footing.hasCNI || isDisabled || lacksProfile {
		step.run("# Install istio-cni with --set profile=ambient.")
	}
	if !d.footing.hasZtunnel {
		step.run("# Install ztunnel.")
	}
	if isOmitted {
		step.run("# In the IstioOperator, enable components.cni and components.ztunnel. If you install them separately, add them to the input.")
	}
	if len(d.needs) > 0 && (d.lacksGatewayAPI() || !d.snap.Whole() && !step.isEmpty()) {
		step.run("# Install the Gateway API CRDs, which waypoints require.")
	}
	if !step.isEmpty() {
		step.run("# See https://istio.io/latest/docs/ambient/migrate/")
	}
	if !isKnown {
		step.Title += ", unless the cluster has them. The input does not show them"
		step.Unconfirmed = true
	}
	step.Ready = []string{"istiod runs with the ambient profile, and istio-cni and ztunnel are ready on every node."}
	if !d.snap.Running() {
		step.Ready = append(step.Ready, "Every sidecar has restarted since then. Later runs on manifests cannot check this.")
	}
	step.undoWith("# Restore the previous installation.")
	d.add(step)
	if len(d.stages) > 0 && d.knowsInstallation() {
		d.add(d.restartStep())
	}
}

// restartStep restarts the sidecars that started without the ambient profile.
func (d *draft) restartStep() Step {
	outdated := filter(d.workloads, func(w *workload) bool {
		return hasSidecar(w) && w.running > 0 && !w.proxy.Metadata.IsTrue("ENABLE_HBONE")
	})
	step := newStep(Install, "Restart "+examples(namesOf(outdated))+", so that the sidecars accept connections from ambient mode")
	step.isAssumed = true
	restartsWithoutHBONE := func(w *workload) bool {
		return w.proxy.View.Config.GetDefaultConfig().GetProxyMetadata()[hboneVariable] != "true"
	}
	step.repeats = slices.ContainsFunc(outdated, restartsWithoutHBONE) || !d.snap.Running() // manifests do not show a restart
	step.Requires = []string{"meshConfig.defaultConfig.proxyMetadata has " + hboneVariable + `: "true", as in the ambient profile.`}
	step.Ready = []string{"Every pod with a sidecar has the label " + tunnelLabel + "=http."}
	for _, w := range outdated {
		d.restart(&step, w)
	}
	d.awaitPods(&step, outdated)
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
			pod.Labels = labels.Merge(pod.Labels, labels.Set{tunnelLabel: "http"})
		}
	}
	s.installed = s.withZtunnels(state)
	return s.installed
}

// withZtunnels adds the ztunnels that diff assumes for a mesh with ambient pods.
func (s *survey) withZtunnels(state *snapshot.Snapshot) *snapshot.Snapshot {
	if slices.ContainsFunc(state.Pods, func(p snapshot.Pod) bool { return isZtunnel(&p) }) {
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
	out.Pods = slices.Concat(state.Pods, filter(completed.Pods, func(p snapshot.Pod) bool { return p.IsAssumedZtunnel() }))
	slices.SortFunc(out.Pods, func(a, b snapshot.Pod) int { return a.Key().Compare(b.Key()) })
	out.Namespaces = slices.Clone(out.Namespaces)
	out.ImplyNamespaces()
	return &out
}
