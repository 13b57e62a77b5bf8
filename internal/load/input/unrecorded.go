package input

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// hideUnrecorded removes from one side what the other side cannot show, because it is a cluster or predates format 19.
func (c *comparison) hideUnrecorded(stored, other *Mesh) {
	const format = 19
	if other.Snapshot == nil {
		return
	}
	for name, current := range other.Snapshot.Clusters() {
		recorded := &snapshot.Snapshot{PredatesFormat19: stored.Report != nil && stored.Report.ObjectsFormat < format}
		if stored.Snapshot != nil {
			recorded = stored.Snapshot.In(name)
		}
		c.hideCaptureDefaults(recorded, current)
		if recorded.PredatesFormat19 {
			hideFilteredScrapes(current)
			useStoredZtunnels(recorded, current)
		}
	}
}

// hideCaptureDefaults also applies to an istiod from a cluster, whose injector's values are not read.
func (c *comparison) hideCaptureDefaults(stored, current *snapshot.Snapshot) {
	for i := range current.Istiods {
		istiod := current.Istiods[i]
		old := snapshot.Find(stored.Istiods, istiod.Key())
		isFromCluster := old != nil && (old.Created > 0 || old.Source.File == "")
		isUnknown := stored.PredatesFormat19 || isFromCluster
		if !isUnknown || !istiod.HasCaptureDefaults() || old != nil && old.HasCaptureDefaults() {
			continue
		}
		if c.isOverlaidInstallation(istiod.Source) {
			current.Gaps = append(slices.Clip(current.Gaps), effect.Bind(effect.Unknown("capture-defaults-unknown", istiod.Ref(),
				effect.Problem("the installation excludes traffic from all sidecars, but the base does not show its exclusions.").
					Next("Compare two revisions of the manifests with --base.")), istiod.Annotations))
		}
		istiod.Annotations = maps.Clone(istiod.Annotations)
		for _, setting := range snapshot.CaptureDefaults {
			delete(istiod.Annotations, setting.OnIstiod())
		}
		if len(istiod.Annotations) == 0 {
			istiod.Annotations = nil
		}
		current.Istiods = slices.Clone(current.Istiods)
		current.Istiods[i] = istiod
	}
}

// isOverlaidInstallation reports whether the overlaid files have a release or an installer's resource, not a Deployment, at a location.
func (c *comparison) isOverlaidInstallation(at result.Source) bool {
	return c.overlaid != nil && slices.ContainsFunc(c.overlaid.files.Gaps, func(g result.Gap) bool {
		return g.Object.Source == at && g.Object.Kind != "Deployment"
	})
}

func hideFilteredScrapes(s *snapshot.Snapshot) {
	var kept []snapshot.Caller
	for _, caller := range s.Callers {
		hadTargets := len(caller.Targets) > 0
		caller.Targets = slices.DeleteFunc(slices.Clone(caller.Targets), func(t snapshot.CallerTarget) bool { return t.Filtered })
		if len(caller.Targets) > 0 || !hadTargets {
			kept = append(kept, caller)
		}
	}
	s.Callers = kept
}

// useStoredZtunnels keeps the stored container of an unchanged ztunnel, which lacks istiod's address if it had no arguments.
func useStoredZtunnels(stored, current *snapshot.Snapshot) {
	for i := range current.Workloads {
		w := &current.Workloads[i]
		if w.Kind != "DaemonSet" || w.Template == nil || w.Template.Proxy == nil {
			continue
		}
		old := snapshot.Find(stored.Workloads, w.Key())
		isUnchanged := old != nil && old.Written == w.Written && old.Template != nil && old.Template.Proxy != nil
		if !isUnchanged || !slices.Contains(w.Template.Proxy.Args, result.Ztunnel) || slices.Equal(old.Template.Proxy.Env, w.Template.Proxy.Env) {
			continue
		}
		w.Template = new(*w.Template)
		w.Template.Proxy = old.Template.Proxy
		for j := range current.Pods {
			if pod := &current.Pods[j]; pod.Assumed && inventory.WorkloadOf(pod) == w.Key() {
				pod.Proxy = old.Template.Proxy
			}
		}
	}
}
