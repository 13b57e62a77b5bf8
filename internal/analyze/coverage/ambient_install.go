package coverage

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkNodeAgents reports each change that probably stops ztunnel or the CNI plugin. Traces assume that
// both run, because another repository can install them.
func (c *Comparison) checkNodeAgents() {
	base, head := c.Base.Mesh, c.Head.Mesh
	if !head.Snapshot.UsesAmbient() || !slices.ContainsFunc(head.Views, func(v *mesh.View) bool { return v.Ambient != nil }) {
		return
	}
	isCNI := func(w *snapshot.Workload) bool { return w.Name == snapshot.CNIDaemonSet }
	if removed := findDaemonSet(base, isCNI); removed != nil && findDaemonSet(head, isCNI) == nil &&
		slices.ContainsFunc(c.Head.Pods(), func(p *dataplane.Pod) bool { return p.Ambient }) {
		c.gaps.Block("cni-removed", removed.Ref(),
			effect.Problem("istio-cni is removed.").
				Explain("Unless it is installed elsewhere, new pods are not added to ambient mode.").
				Next("Restore istio-cni, or add its new manifests "+effect.ToInput+"."))
	}
	switch before, after := findDaemonSet(base, dataplane.IsZtunnel), findDaemonSet(head, dataplane.IsZtunnel); {
	case before == nil:
	case after == nil:
		c.gaps.Block("ztunnel-removed", before.Ref(),
			effect.Problem("ztunnel is removed.").
				Explain("Unless it is installed elsewhere, all traffic of the pods in ambient mode fails.").
				Next("Restore ztunnel, or add its new manifests "+effect.ToInput+"."))
	default:
		for _, name := range []string{"XDS_ADDRESS", "CA_ADDRESS"} {
			was, is := dataplane.ZtunnelSetting(before, name), dataplane.ZtunnelSetting(after, name)
			if was != "" && is != "" && !matchesIstiod(head, is) && (was != is || matchesIstiod(base, was)) {
				c.gaps.Block("ztunnel-address", after.Ref(),
					effect.Problem("ztunnel has %s=%s, which matches no istiod in the input.", name, is).
						Explain("If ztunnel cannot connect, all traffic of the pods in ambient mode fails.").
						Next("Correct the address, or add the manifests of that istiod "+effect.ToInput+"."))
				break
			}
		}
	}
}

// checkZtunnelRevision reports a change after which istiod rejects ztunnel (Istio pilot/pkg/xds/ads.go).
// Traces show that only if the input has the workloads.
func (c *Comparison) checkZtunnelRevision() {
	head := c.Head.Mesh
	rejects := func(v *mesh.View) bool { return v.Istiod != nil && v.Ambient == nil && len(v.Ztunnels) > 0 }
	i := slices.IndexFunc(head.Views, rejects)
	if i < 0 || slices.ContainsFunc(c.Base.Mesh.Views, rejects) {
		return
	}
	ztunnel := findDaemonSet(head, dataplane.IsZtunnel)
	mayBeUsed := head.Snapshot.UsesAmbient() || slices.ContainsFunc(head.Views, func(v *mesh.View) bool { return v.Ambient != nil })
	if ztunnel == nil || !mayBeUsed {
		return
	}
	revision := head.Views[i].Revision
	c.gaps.Block("ztunnel-revision", ztunnel.Ref(),
		effect.Problem("ztunnel uses revision %s, which does not have ambient mode enabled (PILOT_ENABLE_AMBIENT).", revision).
			Explain("That istiod rejects ztunnel. Without its configuration, the traffic of the pods in ambient mode fails.").
			Next("Install revision %s with the ambient profile, or connect ztunnel to a revision that has it.", revision))
}

func findDaemonSet(m *mesh.Mesh, matches func(*snapshot.Workload) bool) *snapshot.Workload {
	for i := range m.Snapshot.Workloads {
		if w := &m.Snapshot.Workloads[i]; w.Kind == "DaemonSet" && matches(w) {
			return w
		}
	}
	return nil
}

// matchesIstiod reports whether a variable of ztunnel has the address of an istiod in the mesh.
func matchesIstiod(m *mesh.Mesh, value string) bool {
	const xdsPort = ":15012"
	return slices.ContainsFunc(m.Views, func(view *mesh.View) bool {
		if view.Istiod == nil {
			return false
		}
		host, hasPort := strings.CutSuffix(strings.TrimPrefix(value, "https://"), xdsPort)
		service, found := strings.CutSuffix(strings.TrimSuffix(host, "."+view.Domain), "."+view.Namespace+".svc")
		tag, isTag := strings.CutPrefix(service, "istiod-revision-tag-")
		return hasPort && found && (service == view.Istiod.Name || isTag && slices.Contains(view.Tags, tag))
	})
}
