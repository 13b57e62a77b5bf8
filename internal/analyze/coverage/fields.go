package coverage

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkFields looks up each edited field of a Service or pod template. The specs of Istio and the Gateway API are modeled.
func (c *Comparison) checkFields() {
	for i := range c.edits {
		in := &c.edits[i]
		for _, field := range in.Fields {
			if path, inSpec := strings.CutPrefix(field.Path, "spec."); inSpec && in.Head.Kind == "Service" {
				c.checkField(in.Head, "service."+path, field.Path, field.After)
			}
		}
	}
	for cluster, head := range c.Head.Mesh.Snapshot.Clusters() {
		base := c.Base.Mesh.Snapshot.In(cluster)
		for i := range head.Workloads {
			after := &head.Workloads[i]
			before := snapshot.Find(base.Workloads, after.Key())
			if before == nil && after.Provenance != nil && after.Provenance.Related.Kind == "" { // the name of a ReplicaSet has a hash
				before = base.FindWorkload(keyOf(after.Definition()))
			}
			if before != nil && before.Written != after.Written {
				c.checkTemplate(before, after)
			}
		}
	}
}

func (c *Comparison) checkTemplate(before, after *snapshot.Workload) {
	if before.Untraced == nil || after.Untraced == nil {
		if len(before.Untraced)+len(after.Untraced) > 0 {
			c.gaps.Add(result.Gap{Kind: result.Assumed, Object: after.Definition(),
				Text: "The snapshot predates the check of pod fields such as hostAliases, so they are assumed to be unchanged. Take a new snapshot."})
		}
		return
	}
	if maps.Equal(before.Untraced, after.Untraced) {
		return
	}
	inMesh := c.isInMesh(after)
	if !inMesh && !c.isBehindService(after) {
		return
	}
	all := maps.Clone(before.Untraced)
	maps.Copy(all, after.Untraced)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if effect.Differs(path, before.Untraced[path], after.Untraced[path], inMesh) {
			c.checkField(after.Definition(), path, "spec.template.spec"+strings.TrimPrefix(path, "pod"), after.Untraced[path])
		}
	}
}

func (c *Comparison) isInMesh(w *snapshot.Workload) bool {
	return slices.ContainsFunc(c.Head.In(w.Cluster).Pods(), func(pod *dataplane.Pod) bool {
		return pod.Namespace == w.Namespace && pod.InMesh() && !idle.MayBeRetired(pod.Pod) && snapshot.Selects(w.PodLabels, pod.Labels)
	})
}

func (c *Comparison) isBehindService(w *snapshot.Workload) bool {
	for _, svc := range c.Head.In(w.Cluster).Services() {
		if svc.Namespace == w.Namespace && snapshot.Selects(svc.Spec.Selector, w.PodLabels) {
			return true
		}
	}
	return false
}

func (c *Comparison) checkField(object result.Ref, path, displayed, value string) {
	switch row := effect.Of(path); row.Status {
	case effect.NotAnalyzed:
		gap := effect.Unknown("unanalyzed-field", object,
			effect.Problem("%s changed, and mesh-audit does not analyze this field.", displayed).
				Explain("%s", effect.Wording(row.Advice)).
				Next("Test the change in a cluster."))
		gap.Field = displayed
		gap.Digest = effect.Digest(value)
		c.gaps.Add(gap)
	case effect.Unverifiable:
		c.warn(object, displayed+" changed. "+row.Advice)
	case effect.Modeled, effect.Inert:
	}
}

var (
	selectorField = regexp.MustCompile(`^spec\.selector\b`)
	portField     = regexp.MustCompile(`^spec\.ports(\[\d+\](\.(port|targetPort))?)?$`)
)

// checkServicesWithoutPods covers the Services whose pods come from outside the input. Requests to them fail on both sides,
// or reach a placeholder that accepts everything.
func (c *Comparison) checkServicesWithoutPods() {
	for i := range c.edits {
		in := &c.edits[i]
		ref, base := in.Base, c.Base.In(in.Base.Cluster)
		svc := base.Service(ref.Namespace, ref.Name)
		if ref.Kind != "Service" || svc == nil || svc.Placeholder() || len(svc.Spec.Selector) == 0 || svc.IsAlias() {
			continue
		}
		narrows := in.Head.IsZero() || slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
			return selectorField.MatchString(f.Path) && f.After != "" || portField.MatchString(f.Path) && f.Before != ""
		})
		selectsWorkload := func(s *snapshot.Snapshot, selector map[string]string) bool {
			return slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool {
				return !p.Idle && p.Namespace == ref.Namespace && snapshot.Selects(selector, p.Labels)
			})
		}
		if !narrows || selectsWorkload(c.Base.Mesh.Snapshot.Combined(), svc.Spec.Selector) {
			continue
		}
		head := c.Head.In(ref.Cluster)
		if now := head.Service(ref.Namespace, ref.Name); now != nil && selectsWorkload(c.Head.Mesh.Snapshot.Combined(), now.Spec.Selector) {
			continue
		}
		if pods := head.Inventory().Workloads(ref.Namespace); pods.Presence == inventory.Unknown {
			c.gaps.Block("service-pods-missing", in.Ref(),
				effect.Problem("the change removes this Service or edits its selector or ports, so requests might no longer reach its pods.").
					Explain("The input has no workload that its selector matches, and %s.", effect.Wording(pods.Reason)).
					Next("%s", effect.Wording(pods.NextStep)))
		}
	}
}
