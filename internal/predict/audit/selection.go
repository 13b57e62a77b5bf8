package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// Selection says which proxies to answer for; the zero Selection: all. The
// mesh is computed from all objects whatever it says.
type Selection struct {
	Cluster   string                       // empty: all
	Namespace string                       // empty: all
	Pod       string                       // empty: all
	Workload  string                       // "deployment/reviews-v1"; empty: all
	Name      string                       // of a pod, or of a workload of any kind; empty: all
	Canonical string                       // canonical service, as labels name it; empty: all
	Pods      map[string]bool              // "namespace/name" in any cluster, or "namespace/name@cluster"; nil: all
	Labels    func(map[string]string) bool // of the pod; nil: all
}

func (s *Selection) selects(p *mesh.Proxy) bool {
	if s.Cluster != "" && s.Cluster != p.Home.Name {
		return false
	}
	if s.Canonical != "" {
		_, workload, _ := strings.Cut(p.Workload, "/")
		if name, _ := mesh.CanonicalService(p.Labels, workload); name != s.Canonical {
			return false
		}
	}
	return s.hasIn(p.ClusterName(), p.Namespace, p.Name, p.Workload) && (s.Labels == nil || s.Labels(p.Labels.Map()))
}

// Has is the selection but for Labels. workload is written as in Selection.
func (s *Selection) Has(namespace, pod, workload string) bool {
	return s.hasIn("", namespace, pod, workload)
}

// hasIn is Has for a pod in a cluster, whose name is empty if the mesh has only one.
func (s *Selection) hasIn(cluster, namespace, pod, workload string) bool {
	_, name, _ := strings.Cut(workload, "/")
	return (s.Namespace == "" || namespace == s.Namespace) &&
		(s.Pod == "" || pod == s.Pod) &&
		(s.Workload == "" || workload == s.Workload) &&
		(s.Name == "" || pod == s.Name || name == s.Name) &&
		(s.Pods == nil || s.Pods[namespace+"/"+pod] || cluster != "" && s.Pods[namespace+"/"+pod+"@"+cluster])
}

// Proxies lists the selected proxies by namespace and name, without computing
// what they get.
func Proxies(snap *snapshot.Snapshot, s Selection) []result.Proxy { return ProxiesOf(Open(snap), s) }

// ProxiesOf is Proxies for a mesh that is there already.
func ProxiesOf(m *Mesh, s Selection) []result.Proxy {
	var out []result.Proxy
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			if s.selects(p) {
				out = append(out, proxyOf(p))
			}
		}
	}
	sortProxies(out)
	return out
}

// Callers are the selected proxies, or else the selected pods that run without one.
func Callers(m *Mesh, s Selection) []result.Proxy {
	if out := ProxiesOf(m, s); len(out) > 0 {
		return out
	}
	return Unproxied(m, s)
}

// Unproxied are the selected pods that run without a proxy.
func Unproxied(m *Mesh, s Selection) (out []result.Proxy) {
	if len(m.Views) == 0 {
		return nil
	}
	for _, c := range m.Clusters {
		view := m.Views[0].In(c.Name)
		for i := range c.Snapshot.Pods {
			pod := &c.Snapshot.Pods[i]
			if s.Namespace != "" && s.Namespace != pod.Namespace || !mesh.RunsPlain(pod) {
				continue
			}
			if p := mesh.Plain(view, pod); s.selects(p) {
				out = append(out, result.Proxy{
					Namespace: p.Namespace, Name: p.Name, Kind: result.Pod, Workload: p.Workload, Assumed: pod.Assumed, Cluster: p.ClusterName(),
					Idle: pod.Idle,
				})
			}
		}
	}
	sortProxies(out)
	return out
}

func proxyOf(p *mesh.Proxy) result.Proxy {
	return result.Proxy{
		Namespace: p.Namespace, Name: p.Name, Kind: p.Kind.String(), Workload: p.Workload,
		Revision: p.View.Revision, Version: p.Version.String(), Assumed: p.Pod.Assumed, Idle: p.Pod.Idle, Cluster: p.ClusterName(),
		AssumedFor: unseen.For(p.Pod), AssumedGateway: p.Kind == mesh.RouterProxy && p.Pod.Placeholder(),
	}
}

func sortProxies(list []result.Proxy) {
	slices.SortFunc(list, func(x, y result.Proxy) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name),
			cmp.Compare(x.Cluster, y.Cluster), cmp.Compare(x.Revision, y.Revision))
	})
}

// Node is a proxy as it presents itself to istiod when it connects.
type Node = mesh.Node

// Nodes lists what the selected proxies' agents tell istiod, by namespace and name.
func Nodes(snap *snapshot.Snapshot, s Selection) []Node {
	var out []Node
	for _, view := range mesh.New(snap).Views {
		for _, p := range slices.Concat(view.Proxies, view.Ztunnels) {
			if s.selects(p) {
				out = append(out, p.AsNode())
			}
		}
	}
	slices.SortFunc(out, func(x, y Node) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name))
	})
	return out
}
