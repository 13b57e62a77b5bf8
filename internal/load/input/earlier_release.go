package input

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// alignWithEarlierRelease hides what a snapshot or saved report of an earlier release could not record,
// so that it still equals its manifests.
func (c *comparison) alignWithEarlierRelease(base, head *Mesh) {
	correctRolloutKinds(base, head)
	c.alignStoredPatches(base, head)
	alignIstiodVariables(base, head)
	updatePatches(base, head)
	if c.On == "" || c.Base == "" { // otherwise, both sides have the manifests
		c.hideUnrecorded(base, head)
		c.hideUnrecorded(head, base)
	}
	for _, pair := range [][2]*Mesh{{base, head}, {head, base}} {
		stored, other := pair[0], pair[1]
		if other.Snapshot == nil {
			continue
		}
		for name, current := range other.Snapshot.Clusters() {
			var templates map[snapshot.Key]*snapshot.Pod
			switch {
			case stored.Snapshot != nil && stored.Snapshot.In(name).MentionsUnread:
				templates = unchangedInSnapshot(stored.Snapshot.In(name), current)
			case stored.Report != nil && stored.Report.ObjectsFormat == 0:
				templates = unchangedInReport(stored.Report, current, name)
			default:
				continue
			}
			unmarkNativeSidecarPorts(current)
			useStoredInitCalls(current, templates)
			if c.On == "" || c.Base == "" { // otherwise, both sides have the manifests
				assumeFilledCABundles(current)
			}
		}
	}
}

func correctRolloutKinds(base, head *Mesh) {
	kinds := migrate.RolloutKindsIn(base.Snapshot, head.Snapshot)
	if len(kinds) == 0 {
		return
	}
	for _, m := range []*Mesh{base, head} {
		if m.Snapshot != nil {
			kinds.CorrectSnapshot(m.Snapshot)
		} else if m.Report != nil {
			kinds.CorrectReport(m.Report)
		}
	}
}

func unmarkNativeSidecarPorts(s *snapshot.Snapshot) {
	for i := range s.Pods {
		pod := &s.Pods[i]
		if !slices.ContainsFunc(pod.Ports, func(port snapshot.ContainerPort) bool { return port.NativeSidecar }) {
			continue
		}
		pod.Ports = slices.Clone(pod.Ports) // the list can be shared
		for j := range pod.Ports {
			pod.Ports[j].NativeSidecar = false
		}
	}
}

func assumeFilledCABundles(s *snapshot.Snapshot) {
	var kept []snapshot.InvalidCABundle
	for _, bundle := range s.InvalidCABundles {
		if !bundle.Empty {
			kept = append(kept, bundle)
			continue
		}
		s.Gaps = append(slices.Clip(s.Gaps), result.Gap{Kind: result.Assumed, Object: bundle.Ref(), Counted: true,
			Text: "This CA bundle is empty, which files from earlier mesh-audit releases do not record. " +
				"The comparison assumes that a controller fills it. To check it, take a new snapshot."})
	}
	s.InvalidCABundles = kept
}

// unchangedInSnapshot returns the stored pod templates whose manifests are the same in the current mesh, by workload.
func unchangedInSnapshot(stored, current *snapshot.Snapshot) map[snapshot.Key]*snapshot.Pod {
	templates := map[snapshot.Key]*snapshot.Pod{}
	for i := range current.Workloads {
		w := &current.Workloads[i]
		if old := snapshot.Find(stored.Workloads, w.Key()); old != nil && old.Written == w.Written {
			templates[w.Key()] = old.Template
		}
	}
	return templates
}

// unchangedInReport is like unchangedInSnapshot. A report has no hash of a template, but the name of a synthesized pod contains one.
func unchangedInReport(stored *result.Audit, current *snapshot.Snapshot, cluster string) map[snapshot.Key]*snapshot.Pod {
	contents := map[snapshot.Key]json.RawMessage{}
	for i := range stored.Objects {
		if o := &stored.Objects[i]; o.Cluster == cluster {
			contents[inventory.KeyOf(o.Ref)] = o.Content
		}
	}
	templates := map[snapshot.Key]*snapshot.Pod{}
	for i := range current.Pods {
		var old struct{ Template *snapshot.Pod }
		workload := inventory.WorkloadOf(&current.Pods[i])
		_, hasPod := contents[current.Pods[i].Key()]
		if hasPod && templates[workload] == nil && json.Unmarshal(contents[workload], &old) == nil {
			templates[workload] = old.Template
		}
	}
	return templates
}

// useStoredInitCalls keeps the addresses that the earlier release found in init containers. It could mistake a password for a host.
func useStoredInitCalls(s *snapshot.Snapshot, templates map[snapshot.Key]*snapshot.Pod) {
	replaced := map[snapshot.Key]*snapshot.Pod{}
	for i := range s.Workloads {
		w := &s.Workloads[i]
		old := templates[w.Key()]
		if old != nil && w.Template != nil && !slices.Equal(startupOf(old).InitCalls, startupOf(w.Template).InitCalls) {
			replaced[w.Key()] = old
			w.Template = new(*w.Template)
			copyInitCalls(w.Template, old)
		}
	}
	for i := 0; len(replaced) > 0 && i < len(s.Pods); i++ {
		if old := replaced[inventory.WorkloadOf(&s.Pods[i])]; old != nil {
			copyInitCalls(&s.Pods[i], old)
		}
	}
}

func startupOf(pod *snapshot.Pod) snapshot.PodStartup {
	return *cmp.Or(pod.Startup, &snapshot.PodStartup{})
}

func copyInitCalls(to, from *snapshot.Pod) {
	startup := startupOf(to)
	startup.InitCalls = startupOf(from).InitCalls
	to.Startup = &startup
	if reflect.ValueOf(startup).IsZero() {
		to.Startup = nil
	}
}
