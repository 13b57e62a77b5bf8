package cause

import (
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// MeshSetting returns a cause in the mesh config. Its object is zero if the input has no ConfigMap that sets the field.
func (f *Finder) MeshSetting(view *mesh.View, field, text string) result.Cause {
	return result.Cause{Object: view.SettingSource(view.Home.Snapshot, field), Field: field, Text: text}
}

// Locate completes the causes that are settings with the ConfigMap, istiod Deployment or Namespace that contains them.
func (f *Finder) Locate(view *mesh.View, causes []result.Cause) (out []result.Cause) {
	add := func(c result.Cause) {
		restates := func(known result.Cause) bool {
			return known.Object == c.Object && known.Field == c.Field && strings.HasSuffix(c.Text, known.Text)
		}
		if !slices.ContainsFunc(out, restates) {
			out = append(out, c)
		}
	}
	for _, c := range causes {
		switch {
		case !c.Object.IsZero():
			c.Object = f.mesh.Editable(c.Object)
			if c.Object.Kind == inferencepool.Kind && c.Field == "spec.ports" { // of the generated Service
				c.Field = "spec.targetPorts"
			}
		case c.Word == "gateway-cluster-filter" && view.Istiod != nil:
			c.Object, c.Field = view.Istiod.Ref(), "env[PILOT_FILTER_GATEWAY_CLUSTER_CONFIG]"
		case c.Field != "":
			c.Object = view.SettingSource(view.Home.Snapshot, strings.TrimPrefix(c.Field, "meshConfig."))
		}
		add(c)
		if ns := view.Namespaces[c.Object.Namespace]; c.Word == NamespaceUnread && ns != nil {
			add(result.Cause{Object: ns.Ref(), Field: "metadata.labels", Text: "the namespace's labels match none of the discoverySelectors"})
			add(f.MeshSetting(view, "discoverySelectors", "this setting limits the namespaces that istiod reads"))
		}
		if setting := defaultExportTo(view, c); setting != "" {
			add(f.MeshSetting(view, setting, "the mesh-wide default for exportTo applies because the "+c.Object.Kind+" sets no exportTo"))
		}
	}
	return out
}

// defaultExportTo returns the mesh config field that hides the resource of a cause, or "".
func defaultExportTo(view *mesh.View, c result.Cause) string {
	restricts := func(list []string) bool { return len(list) > 0 && !slices.Contains(list, "*") }
	if c.Word == "exportTo" && restricts(view.Config.GetDefaultVirtualServiceExportTo()) {
		for _, vs := range view.VirtualServices {
			if vs.Ref() == c.Object && len(vs.Spec.GetExportTo()) == 0 {
				return "defaultVirtualServiceExportTo"
			}
		}
	}
	if c.Word == "destinationrule-lookup" && restricts(view.Config.GetDefaultDestinationRuleExportTo()) {
		for _, rule := range view.DestinationRules {
			if rule.Ref() == c.Object && len(rule.Spec.GetExportTo()) == 0 {
				return "defaultDestinationRuleExportTo"
			}
		}
	}
	return ""
}

// RegistryOnly returns the setting that makes a proxy block unknown destinations.
func (f *Finder) RegistryOnly(p *mesh.Proxy) result.Cause {
	const text = "the outbound traffic policy is REGISTRY_ONLY, so the proxy blocks any host that is not in its configuration"
	if s := f.Scope(p); s != nil && s.Sidecar != nil && s.Sidecar.Spec.GetOutboundTrafficPolicy() != nil {
		return result.Cause{Object: s.Sidecar.Ref(), Field: "spec.outboundTrafficPolicy.mode", Text: text}
	}
	if p.View.Config.GetOutboundTrafficPolicy().GetMode() == meshconfig.MeshConfig_OutboundTrafficPolicy_ALLOW_ANY_DYNAMIC_DNS {
		return f.MeshSetting(p.View, "outboundTrafficPolicy.mode",
			"before Istio 1.31, ALLOW_ANY_DYNAMIC_DNS blocks unknown hosts, like REGISTRY_ONLY")
	}
	return f.MeshSetting(p.View, "outboundTrafficPolicy.mode", text)
}

// NotInjected returns the resource that leaves a pod without a sidecar.
func (f *Finder) NotInjected(view *mesh.View, pod *snapshot.Pod) []result.Cause {
	if injection.OptsOut(pod.Labels, pod.Annotations) {
		return []result.Cause{{Object: f.Owner(pod), Word: result.CauseNotInjected, Text: injection.PodKey + ` is "false" for these pods`}}
	}
	if pod.Labels["istio.io/dataplane-mode"] == "none" {
		text := "the label istio.io/dataplane-mode=none excludes these pods from ambient mode"
		return []result.Cause{{Object: f.Owner(pod), Word: result.CauseNotInjected, Text: text}}
	}
	ns := view.Namespaces[pod.Namespace]
	if ns == nil || ns.Labels[injection.Label] == "enabled" {
		return nil
	}
	c := result.Cause{Object: ns.Ref(), Field: "metadata.labels", Word: result.CauseNotInjected}
	c.Text = "sidecar injection is not enabled for this namespace"
	if revision := injection.Revision(ns.Labels); revision != "" {
		c.Text = "the namespace selects revision " + revision + ", which did not inject a sidecar"
	}
	return []result.Cause{c}
}

// Owner returns the workload that defines a pod, or the pod itself if the input has no such workload.
func (f *Finder) Owner(pod *snapshot.Pod) result.Ref {
	kind, name := mesh.OwnerOf(pod)
	if w := f.mesh.Snapshot.In(pod.Cluster).FindWorkload(snapshot.Key{Kind: kind, Namespace: pod.Namespace, Name: name}); w != nil {
		return w.Definition()
	}
	for i := range f.mesh.Snapshot.In(pod.Cluster).Workloads {
		w := &f.mesh.Snapshot.In(pod.Cluster).Workloads[i]
		if w.Namespace == pod.Namespace && w.Kind != "ReplicaSet" && strings.HasPrefix(pod.Name, w.Name+"-") &&
			snapshot.Selects(w.PodLabels, pod.Labels) {
			return w.Ref()
		}
	}
	return pod.Ref()
}
