package audit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/proxymem"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ZtunnelsOf lists the selected ztunnels. ProxiesOf lists only Envoy proxies.
func ZtunnelsOf(m *Mesh, s Selection) (out []result.Proxy) {
	for _, view := range m.Views {
		for _, p := range s.ztunnels(view) {
			out = append(out, proxyOf(p))
		}
	}
	sortProxies(out)
	return out
}

// AmbientPods lists the selected pods that are in ambient mode.
func AmbientPods(m *Mesh, s Selection) []result.Proxy {
	if !slices.ContainsFunc(m.Views, func(view *mesh.View) bool { return view.Ambient != nil }) {
		return nil
	}
	return slices.DeleteFunc(Unproxied(m, s), func(p result.Proxy) bool {
		pod := snapshot.Find(m.Snapshot.OfCluster(p.Cluster).Pods, snapshot.Key{Kind: "Pod", Namespace: p.Namespace, Name: p.Name})
		return pod == nil || !mesh.IsAmbient(pod)
	})
}

// SelectsAmbientPod reports whether the selection includes a pod in ambient mode.
func SelectsAmbientPod(snap *snapshot.Snapshot, s Selection) bool {
	return slices.ContainsFunc(snap.OfCluster(s.Cluster).Pods, func(pod snapshot.Pod) bool {
		kind, name := mesh.OwnerOf(&pod)
		return mesh.IsAmbient(&pod) && s.Has(pod.Namespace, pod.Name, strings.ToLower(kind)+"/"+name)
	})
}

func (s *Selection) ztunnels(view *mesh.View) []*mesh.Proxy {
	return slices.DeleteFunc(slices.Clone(view.Ztunnels), func(p *mesh.Proxy) bool { return !s.selects(p) })
}

func lacksZtunnel(m *Mesh) bool {
	return !slices.ContainsFunc(m.Views, func(view *mesh.View) bool { return len(view.Ztunnels) > 0 }) &&
		slices.ContainsFunc(m.Views, func(view *mesh.View) bool {
			return view.Ambient != nil && slices.ContainsFunc(view.Ambient.Pods, func(p *snapshot.Pod) bool { return !p.Idle && mesh.IsAmbient(p) })
		})
}

// addAmbient adds a view's ztunnels, and the workloads that its Envoy proxies subscribe to.
// The view's scopes and groups are the last ones, beginning with the group at index first.
func (r *run) addAmbient(view *mesh.View, first int) {
	ztunnels := r.o.Select.ztunnels(view)
	if r.o.WithZtunnels && len(ztunnels) == 0 && len(AmbientPods(r.mesh, r.o.Select)) > 0 {
		ztunnels = view.Ztunnels
	}
	if view.Ambient == nil && len(ztunnels) == 0 {
		return
	}
	options := wds.Options{Digests: r.o.Details}
	if !r.o.Sizes && !r.o.Brief {
		options.Reasons = &r.out.Reasons
	}
	lister := wds.NewLister(wds.Of(view), options)
	r.addWorkloadDiscovery(view, first, lister)
	if len(ztunnels) > 0 {
		r.addZtunnels(view, ztunnels, lister)
	}
}

func (r *run) addWorkloadDiscovery(view *mesh.View, first int, lister *wds.Lister) {
	var workloads *wds.List
	subscribers, examples := 0, map[string]*mesh.Proxy{}
	for i := first; i < len(r.out.Groups); i++ {
		g, p := &r.out.Groups[i], r.members[i][0]
		if !p.DiscoversWorkloads() { // part of the scope key, so one proxy stands for all
			continue
		}
		if workloads == nil {
			workloads = lister.Workloads()
		}
		subscribers, examples[g.Scope] = subscribers+g.Proxies, p
		g.Counts.WDS, g.Bytes.WDS = len(workloads.Resources), workloads.Bytes
		g.Bytes.Total += workloads.Bytes
	}
	for i := range r.out.Scopes {
		if s := &r.out.Scopes[i]; examples[s.ID] != nil {
			s.Resources.WDS, s.WaypointFor = workloads.Resources, waypointServices(examples[s.ID])
		}
	}
	if subscribers > 0 {
		r.addShared(view, workloads, subscribers, result.RestWorkloads)
	}
}

func (r *run) addZtunnels(view *mesh.View, ztunnels []*mesh.Proxy, lister *wds.Lister) {
	addresses, policies := lister.Addresses(), lister.Authorizations()
	s := result.Scope{
		ID: fmt.Sprintf("s%d", len(r.out.Scopes)+1), Text: "entire mesh", Services: len(addresses.ByService),
		Resources: result.Resources{WDS: addresses.Resources, WADS: policies.Resources},
	}
	r.out.Scopes = append(r.out.Scopes, s)
	groups, memory := map[[3]string]int{}, proxymem.NewZtunnels(view, addresses, policies)
	for _, p := range ztunnels {
		key := [3]string{p.ClusterName(), p.Namespace, p.Workload}
		i, found := groups[key]
		if !found {
			i = len(r.out.Groups)
			g := result.Group{
				ID: fmt.Sprintf("g%d", i+1), Kind: result.Ztunnel, Cluster: p.ClusterName(), Namespace: p.Namespace, Workload: p.Workload, Scope: s.ID,
			}
			g.Counts.WDS, g.Counts.WADS = len(addresses.Resources), len(policies.Resources)
			g.Bytes.WDS, g.Bytes.WADS, g.Bytes.Total = addresses.Bytes, policies.Bytes, addresses.Bytes+policies.Bytes
			groups[key], r.out.Groups, r.members = i, append(r.out.Groups, g), append(r.members, nil)
		}
		r.out.Groups[i].Proxies++
		r.members[i] = append(r.members[i], p)
		r.memory.addZtunnel(memory, p, i)
	}
	r.addShared(view, addresses, len(ztunnels), result.RestWorkloads)
	r.addShared(view, policies, len(ztunnels), result.RestAuthorizations)
}

// addShared counts a list that several proxies receive.
func (a *assembly) addShared(view *mesh.View, list *wds.List, proxies int, rest string) {
	if a.costs != nil {
		a.costs.AddAmbient(view, list, proxies)
	}
	l := a.ledger
	for name, bytes := range list.ByService {
		s := l.service(view, name)
		s.Total += bytes * int64(proxies)
		s.Proxies += proxies - l.subscribers[s]
	}
	clear(l.subscribers)
	if list.Rest > 0 {
		l.addRest(rest, &entry{total: list.Rest * int64(proxies), proxies: proxies})
	}
}

func waypointServices(p *mesh.Proxy) (out []result.WaypointService) {
	own := p.Waypoints()
	for _, s := range p.WaypointServices() {
		binding := p.View.ServiceWaypoint(s)
		label, labeled := "istio.io/use-waypoint", binding.DeclaredBy
		if !slices.Contains(own, binding.Waypoint) {
			if label += "-canary"; s.Labels[label] != "" {
				labeled = s.Object()
			}
		}
		out = append(out, result.WaypointService{
			Host: s.Host, Ref: s.Ref, Label: label + "=" + labeled.Labels[label], LabeledObject: labeled.Ref(),
		})
	}
	return out
}
