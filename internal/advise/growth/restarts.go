package growth

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withCurrentPods returns the earlier mesh with the pod names, addresses, nodes and readiness of the current mesh.
// xDS contains these as text, so a restart alone would otherwise change its size.
func withCurrentPods(earlier, current *snapshot.Snapshot) *snapshot.Snapshot {
	out := earlier
	for name, cluster := range earlier.Clusters() {
		out = out.WithCluster(name, restart(cluster, current.In(name)))
	}
	return out
}

type objectName struct{ namespace, name string }

func nameOf(m *snapshot.Meta) objectName { return objectName{m.Namespace, m.Name} }

type replacement struct{ earlier, current *snapshot.Pod }

func restart(earlier, current *snapshot.Snapshot) *snapshot.Snapshot {
	replacements := pairPods(earlier.Pods, current.Pods)
	addresses := pairAddresses(earlier, current, replacements)
	out := *earlier
	out.Pods = slices.Clone(earlier.Pods)
	for i := range out.Pods {
		pod := &out.Pods[i]
		pod.IPs = addresses.applyAll(pod.IPs)
		if r, found := replacements[nameOf(&pod.Meta)]; found {
			pod.Name = r.current.Name
			pod.Node = r.current.Node
			pod.Ready = r.current.Ready
			pod.Terminating = r.current.Terminating
		}
	}
	slices.SortFunc(out.Pods, func(a, b snapshot.Pod) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	out.Nodes = slices.Concat(earlier.Nodes, current.Nodes)
	slices.SortStableFunc(out.Nodes, func(a, b snapshot.Node) int { return cmp.Compare(a.Name, b.Name) })
	out.Nodes = slices.CompactFunc(out.Nodes, func(a, b snapshot.Node) bool { return a.Name == b.Name })

	publishesUnready := map[objectName]bool{}
	out.Services = slices.Clone(earlier.Services)
	for i := range out.Services {
		spec := *out.Services[i].Spec
		spec.ClusterIP = addresses.apply(spec.ClusterIP)
		spec.ClusterIPs = addresses.applyAll(spec.ClusterIPs)
		out.Services[i].Spec = &spec
		publishesUnready[nameOf(&out.Services[i].Meta)] = spec.PublishNotReadyAddresses
	}
	out.Slices = slices.Clone(earlier.Slices)
	for i := range out.Slices {
		slice := &out.Slices[i]
		slice.Endpoints = slices.Clone(slice.Endpoints)
		for j := range slice.Endpoints {
			e := &slice.Endpoints[j]
			e.Addresses = addresses.applyAll(e.Addresses)
			if r, found := replacements[objectName{cmp.Or(e.TargetNamespace, slice.Namespace), e.TargetName}]; found {
				r.updateEndpoint(e, publishesUnready[objectName{slice.Namespace, slice.Service}])
			}
		}
	}
	return &out
}

// updateEndpoint does what the EndpointSlice controller would do.
func (r replacement) updateEndpoint(e *snapshot.SliceEndpoint, publishesUnready bool) {
	e.TargetName = r.current.Name
	if r.earlier.Node != r.current.Node {
		e.Node = r.current.Node
	}
	if r.earlier.Ready != r.current.Ready || r.earlier.Terminating != r.current.Terminating {
		e.Ready = new(publishesUnready || r.current.Ready && !r.current.Terminating)
		e.Serving = new(r.current.Ready)
		e.Terminating = new(r.current.Terminating)
	}
}

// pairPods matches running pods by name, and then by workload. The keys are the earlier names.
func pairPods(earlier, current []snapshot.Pod) map[objectName]replacement {
	pairs, isPaired := map[objectName]replacement{}, map[*snapshot.Pod]bool{}
	byName := func(pod *snapshot.Pod) [3]string { return [3]string{pod.Namespace, pod.Name} }
	byWorkload := func(pod *snapshot.Pod) [3]string {
		kind, name := mesh.OwnerOf(pod)
		return [3]string{pod.Namespace, kind, name}
	}
	isCandidate := func(pod *snapshot.Pod) bool {
		return !isPaired[pod] && len(pod.IPs) > 0 && pod.Phase != "Succeeded" && pod.Phase != "Failed"
	}
	for _, keyOf := range []func(*snapshot.Pod) [3]string{byName, byWorkload} {
		candidates := map[[3]string][]*snapshot.Pod{}
		for i := range current {
			if pod := &current[i]; isCandidate(pod) {
				key := keyOf(pod)
				candidates[key] = append(candidates[key], pod)
			}
		}
		for i := range earlier {
			pod := &earlier[i]
			if key := keyOf(pod); isCandidate(pod) && len(candidates[key]) > 0 {
				successor := candidates[key][0]
				candidates[key] = candidates[key][1:]
				pairs[nameOf(&pod.Meta)] = replacement{pod, successor}
				isPaired[pod], isPaired[successor] = true, true
			}
		}
	}
	return pairs
}

// addressMap is a permutation, so different addresses stay different.
type addressMap struct{ forward, backward map[string]string }

func pairAddresses(earlier, current *snapshot.Snapshot, pods map[objectName]replacement) addressMap {
	m := addressMap{map[string]string{}, map[string]string{}}
	for i := range earlier.Pods {
		if r, found := pods[nameOf(&earlier.Pods[i].Meta)]; found {
			m.pair(r.earlier.IPs, r.current.IPs)
		}
	}
	clusterIPs := map[objectName][]string{}
	for _, s := range current.Services {
		clusterIPs[nameOf(&s.Meta)] = append([]string{s.Spec.ClusterIP}, s.Spec.ClusterIPs...)
	}
	for _, s := range earlier.Services {
		m.pair(append([]string{s.Spec.ClusterIP}, s.Spec.ClusterIPs...), clusterIPs[nameOf(&s.Meta)])
	}
	return m
}

func (m addressMap) pair(earlier, current []string) {
	for i := range min(len(earlier), len(current)) {
		from, to := earlier[i], current[i]
		bothContain := func(separator string) bool {
			return strings.Contains(from, separator) && strings.Contains(to, separator)
		}
		isSameFamily := bothContain(".") || bothContain(":")
		if isSameFamily && m.forward[from] == "" && m.backward[to] == "" {
			m.forward[from], m.backward[to] = to, from
		}
	}
}

func (m addressMap) apply(address string) string {
	if to, found := m.forward[address]; found {
		return to
	}
	// If another pod now has the address of a removed pod, the removed pod gets an address that became free.
	for m.backward[address] != "" {
		address = m.backward[address]
	}
	return address
}

func (m addressMap) applyAll(addresses []string) []string {
	out := slices.Clone(addresses)
	for i, address := range out {
		out[i] = m.apply(address)
	}
	return out
}
