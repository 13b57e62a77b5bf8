package dependency

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// StandIns returns the proxies that an observed client outside the input might have, in the order of StandInLabels.
// They are not part of the mesh, so they change no total. It returns none if the mesh has no sidecars.
func (x *Index) StandIns(c Client) (proxies []*mesh.Proxy) {
	model := cmp.Or(x.sidecars()[c.Namespace], x.sidecars()[""])
	if model == nil {
		return nil
	}
	for _, labels := range x.StandInLabels(c) {
		proxies = append(proxies, NewStandIn(model, c, labels))
	}
	return proxies
}

// StandInLabels returns the labels that such a client might have: none, and then those of a workload with a similar name, if there is one.
func (x *Index) StandInLabels(c Client) []map[string]string {
	if labels, known := x.PodLabels(c); known {
		return []map[string]string{labels}
	}
	if labels := x.similarLabels(c); labels != nil {
		return []map[string]string{nil, labels}
	}
	return []map[string]string{nil}
}

// NewStandIn returns a proxy for a client that has no pod. It runs the revision of another proxy, and serves no Service.
func NewStandIn(model *mesh.Proxy, c Client, labels map[string]string) *mesh.Proxy {
	proxy := *model
	// The name is not a valid pod name, so no other pod has it.
	proxy.Name = c.Name + "@" + strings.Join(slices.Sorted(maps.Values(labels)), ",")
	proxy.Namespace = c.Namespace
	proxy.Domain = c.Namespace + ".svc." + proxy.View.Domain
	proxy.Workload = "pod/" + c.Name
	proxy.WorkloadName = c.Name
	proxy.ServiceAccount = "default"
	proxy.Labels = mesh.LabelsOf(labels)
	proxy.Targets = nil
	proxy.IPs = nil
	proxy.Pod = &snapshot.Pod{
		Meta:  snapshot.Meta{Kind: "Pod", Namespace: c.Namespace, Name: proxy.Name, Labels: labels, Cluster: model.Pod.Cluster},
		Owner: snapshot.OwnerRef{Kind: "Workload", Name: c.Name}, Proxy: model.Pod.Proxy, ServiceAccount: proxy.ServiceAccount, Assumed: true,
	}
	return &proxy
}

// similarLabels returns the labels of the application whose name a client extends, as web-v1 does. If that application is gone too,
// the selector of its Sidecar can remain.
func (x *Index) similarLabels(c Client) map[string]string {
	application := x.workloads().applicationOf(c)
	for _, w := range x.workloads().byNamespace[c.Namespace] {
		if w.application == application {
			return w.labels
		}
	}
	extends := func(value string) bool { return strings.HasPrefix(c.Name+"-", value+"-") }
	for _, s := range x.mesh.Snapshot.Sidecars {
		selector := s.Spec.GetWorkloadSelector().GetLabels()
		if s.Namespace == c.Namespace && slices.ContainsFunc(slices.Collect(maps.Values(selector)), extends) {
			return selector
		}
	}
	return nil
}

// findSidecars returns a sidecar of each namespace, and one of any namespace under "".
func findSidecars(m *mesh.Mesh) map[string]*mesh.Proxy {
	sidecars := map[string]*mesh.Proxy{}
	for _, view := range m.Views {
		for _, proxy := range view.Proxies {
			if proxy.Kind == mesh.SidecarProxy {
				sidecars[proxy.Namespace] = cmp.Or(sidecars[proxy.Namespace], proxy)
				sidecars[""] = cmp.Or(sidecars[""], proxy)
			}
		}
	}
	return sidecars
}
