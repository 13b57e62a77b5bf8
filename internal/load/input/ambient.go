package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// assumeAmbientProfile enables ambient mode on both sides if either uses it and neither has an istiod.
// Otherwise, labeling the first namespace would look like a reinstallation of Istio.
func (c *comparison) assumeAmbientProfile(inputs ...*reading) {
	used := false
	for _, r := range inputs {
		if r.files == nil || slices.ContainsFunc(r.files.Objects, isIstiod) || !r.manifests() && len(r.files.Saved.Snapshot.Istiods) > 0 {
			return
		}
		used = used || complete.UsesAmbient(r.files) || !r.manifests() && r.files.Saved.Snapshot.UsesAmbient()
	}
	if used {
		profile := snapshot.Overrides{Env: map[string]string{"PILOT_ENABLE_AMBIENT": "true"}}
		c.forBase, c.forHead = c.forBase.On(profile), c.forHead.On(profile)
	}
}

// inAmbientMesh decides on the namespaces that have workloads but no Namespace manifest. Those with a waypoint or
// Istio configuration in any version are assumed to be in ambient mode. Only labels request sidecars.
func inAmbientMesh(files []*load.Result, versions [][]*reading) (out complete.Injection) {
	all := manifestsOf(slices.Concat(versions...))
	isConfigured := func(name string) bool {
		return hasWaypoint(name, all) || complete.ForSidecars(name, all...)
	}
	for _, name := range complete.Unsaid(files...) {
		if isConfigured(name) {
			out.Ambient = append(out.Ambient, name)
		} else {
			out.Unknown = append(out.Unknown, name)
		}
	}
	for _, name := range complete.Unsaid(all...) { // it also has the namespaces that a change adds
		if isConfigured(name) && !slices.Contains(out.Ambient, name) {
			out.Ambient = append(out.Ambient, name)
		}
	}
	out.Waypoints = map[string]string{} // a change cannot alter the labels of a Namespace that it does not contain
	for _, name := range out.Ambient {
		for _, r := range files {
			if len(complete.WaypointsIn(name, r)) > 0 {
				out.Waypoints[name] = complete.NamespaceWaypoint(name, r)
			}
		}
	}
	return out
}

func hasWaypoint(namespace string, files []*load.Result) bool {
	return slices.ContainsFunc(files, func(r *load.Result) bool { return len(complete.WaypointsIn(namespace, r)) > 0 })
}

func hasAmbientWorkload(files *load.Result) bool {
	return slices.ContainsFunc(files.Objects, func(o load.Object) bool {
		template := effect.PodTemplate(o.Obj)
		return template != nil && snapshot.RequestsAmbient(nil, template.Labels)
	})
}

// withWaypoints assumes ambient mode for each namespace that gets its first waypoint in a later version than files,
// unless some version specifies its mode.
func (o *Options) withWaypoints(in complete.Injection, files []*load.Result, versions [][]*reading) complete.Injection {
	if o.AssumeSidecars {
		return in
	}
	all := slices.Concat(files, manifestsOf(slices.Concat(versions...)))
	for _, name := range complete.Unsaid(all...) {
		if hasWaypoint(name, all) {
			in.Ambient = append(in.Ambient, name)
			in.Unknown = slices.DeleteFunc(in.Unknown, func(other string) bool { return other == name })
		}
	}
	return in
}
