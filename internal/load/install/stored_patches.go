package install

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Stored is one cluster of a snapshot file or saved report.
type Stored struct {
	Gaps []result.Gap
	Pods []snapshot.Key
	// Snapshot is nil for a report, which has only digests of its resources.
	Snapshot *snapshot.Snapshot
	Digests  map[snapshot.Key]string
}

// AdoptPatches resolves the version ranges in a cluster of a snapshot file to the patch releases of another stored file.
// Neither file has the manifests, so it edits the resources that were derived from them.
// It reports whether the other patch release might hide an edit that only the digest of a pod template shows.
func AdoptPatches(s *snapshot.Snapshot, other Stored) (mayHideEdit bool) {
	resolved := Resolved{}
	for i := range other.Gaps {
		declared, version := resolutionIn(&other.Gaps[i])
		resolved[declared] = version
	}
	for i := range s.Gaps {
		gap := &s.Gaps[i]
		declared, version := resolutionIn(gap)
		if !isOtherPatch(version, resolved[declared]) {
			continue
		}
		u := patchUpdate{source: gap.Object.Source, from: version, to: resolved[declared], other: other}
		gap.Text = withVersion(gap.Text, declared, u.from, u.to)
		u.apply(s)
		isComparable := u.alignTemplates(s)
		mayHideEdit = mayHideEdit || !isComparable
	}
	return mayHideEdit
}

// patchUpdate replaces the Istio version in the resources that were derived from one manifest.
type patchUpdate struct {
	source   result.Source
	from, to string
	other    Stored
}

func (u patchUpdate) apply(s *snapshot.Snapshot) {
	for _, table := range s.Tables() {
		for meta := range table.All() {
			if meta.Source == u.source {
				meta.Labels = u.labels(meta.Labels)
			}
		}
	}
	hasIstiod := false
	for i := range s.Istiods {
		if istiod := &s.Istiods[i]; istiod.Source == u.source {
			istiod.PodLabels = u.labels(istiod.PodLabels)
			istiod.Image = u.image(istiod.Image)
			hasIstiod = true
		}
	}
	for i := range s.Pods {
		if pod := &s.Pods[i]; pod.Source == u.source || hasIstiod && hasInjectedImage(s, pod) {
			pod.Proxy = u.proxy(pod.Proxy)
		}
	}
}

// alignTemplates reports whether both files store enough of the pod templates to compare them without their digests.
func (u patchUpdate) alignTemplates(s *snapshot.Snapshot) (isComparable bool) {
	isComparable = true
	for i := range s.Workloads {
		w := &s.Workloads[i]
		if w.Source != u.source || w.Template == nil {
			continue
		}
		u.updateTemplate(w)
		istiod := snapshot.Find(s.Istiods, w.Key())
		omitsVariable := istiod != nil && istiod.OmitsUnmodeledValue()
		omitsContainers := istiod == nil && u.other.Snapshot == nil
		switch {
		case omitsVariable, omitsContainers:
			isComparable = false
		case u.isUnedited(w, istiod):
			u.takeDigests(s, w)
		}
	}
	return isComparable
}

// hasInjectedImage reports whether a pod's proxy has the version of its istiod, rather than one from its template.
func hasInjectedImage(s *snapshot.Snapshot, pod *snapshot.Pod) bool {
	w := snapshot.Find(s.Workloads, inventory.WorkloadOf(pod))
	hasSynthesizedProxy := pod.Assumed && pod.Proxy != nil
	hasTemplate := w != nil && w.Template != nil
	if !hasSynthesizedProxy || !hasTemplate {
		return false
	}
	return w.Template.Proxy == nil || w.Template.Proxy.Image != pod.Proxy.Image
}

func (u patchUpdate) updateTemplate(w *snapshot.Workload) {
	w.PodLabels = u.labels(w.PodLabels)
	w.Template = new(*w.Template)
	w.Template.Labels = u.labels(w.Template.Labels)
	w.Template.Proxy = u.proxy(w.Template.Proxy)
	w.Untraced = maps.Clone(w.Untraced)
	for path, value := range w.Untraced {
		w.Untraced[path] = strings.ReplaceAll(value, ":"+u.from+`"`, ":"+u.to+`"`) // an image, as JSON
	}
}

// isUnedited compares a workload with that of the other file. istiod is nil for other workloads, and has the container that its
// workload's template omits.
func (u patchUpdate) isUnedited(w *snapshot.Workload, istiod *snapshot.Istiod) bool {
	if u.other.Snapshot == nil {
		return istiod.Digest() == u.other.Digests[w.Key()]
	}
	other := snapshot.Find(u.other.Snapshot.Workloads, w.Key())
	if other == nil || istiod != nil && !isSameIstiod(istiod, snapshot.Find(u.other.Snapshot.Istiods, w.Key())) {
		return false
	}
	template, _ := json.Marshal(w.Template) // plain values cannot fail
	otherTemplate, _ := json.Marshal(other.Template)
	return bytes.Equal(template, otherTemplate) && maps.Equal(w.Untraced, other.Untraced)
}

// isSameIstiod also compares the values of unmodeled flags, which the digest omits.
func isSameIstiod(istiod, other *snapshot.Istiod) bool {
	return other != nil && istiod.Digest() == other.Digest() && slices.Equal(istiod.Env, other.Env)
}

// takeDigests copies the other file's digests of a template, which cannot be computed again.
func (u patchUpdate) takeDigests(s *snapshot.Snapshot, w *snapshot.Workload) {
	if u.other.Snapshot != nil {
		w.Written = snapshot.Find(u.other.Snapshot.Workloads, w.Key()).Written
	}
	for _, pod := range u.other.Pods {
		suffix, hasPrefix := strings.CutPrefix(pod.Name, w.Name+"-")
		if parts := strings.Split(suffix, "-"); hasPrefix && len(parts) == 2 && pod.Namespace == w.Namespace { // hash and index
			setTemplateHash(s, w.Key(), parts[0])
			return
		}
	}
}

// setTemplateHash renames the synthesized pods of a Deployment.
func setTemplateHash(s *snapshot.Snapshot, workload snapshot.Key, hash string) {
	renamed := map[string]string{}
	for i := range s.Pods {
		pod := &s.Pods[i]
		if pod.Owner.Kind != "ReplicaSet" || inventory.WorkloadOf(pod) != workload {
			continue
		}
		replicaSet := workload.Name + "-" + hash
		renamed[pod.Name] = replicaSet + strings.TrimPrefix(pod.Name, pod.Owner.Name)
		pod.Name, pod.Owner.Name = renamed[pod.Name], replicaSet
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = hash
	}
	slices.SortFunc(s.Pods, func(a, b snapshot.Pod) int { return a.Key().Compare(b.Key()) })
	for _, slice := range s.Slices {
		for i := range slice.Endpoints {
			if name, isRenamed := renamed[slice.Endpoints[i].TargetName]; isRenamed && slice.Namespace == workload.Namespace {
				slice.Endpoints[i].TargetName = name
			}
		}
	}
}

// labels returns a copy, because resources share their labels.
func (u patchUpdate) labels(labels map[string]string) map[string]string {
	labels = maps.Clone(labels)
	for _, key := range []string{versionLabel, mesh.CanonicalRevisionLabel} {
		if labels[key] == u.from {
			labels[key] = u.to
		}
	}
	return labels
}

func (u patchUpdate) image(image string) string {
	if imageref.Tag(image) != u.from {
		return image
	}
	return imageref.WithTag(image, u.to)
}

func (u patchUpdate) proxy(container *snapshot.ProxyContainer) *snapshot.ProxyContainer {
	if container == nil {
		return nil
	}
	container = new(*container)
	container.Image = u.image(container.Image)
	return container
}
