package input

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Package complete synthesizes the same addresses for every cluster. Each remote cluster's are moved to a slot: a pair of ranges
// 10.N.0.0/16, one for Services and one for Pods. The constants are values of N.
const (
	synthesizedServices, synthesizedPods = 97, 244
	firstServiceSlot, firstPodSlot       = 100, 170
	slots                                = 64
)

func rangeOf(ip string) (n byte, ok bool) {
	address, err := netip.ParseAddr(ip)
	if err != nil || !address.Is4() {
		return 0, false
	}
	return address.As4()[1], address.As4()[0] == 10
}

// addressRanges records which cluster uses each range.
type addressRanges map[byte]string

func (r addressRanges) reserve(cluster string, snap *snapshot.Snapshot) {
	for _, ip := range addressesOf(snap) {
		if n, ok := rangeOf(ip); ok {
			r[n] = cluster
		}
	}
}

// choose returns a free slot. It starts from a hash of the name, so that adding a cluster rarely renumbers another one.
func (r addressRanges) choose(cluster string) byte {
	free := func(n byte) bool { owner, used := r[n]; return !used || owner == cluster }
	slot := byte(crc32.ChecksumIEEE([]byte(cluster)) % slots)
	for tries := 0; tries < slots && (!free(firstServiceSlot+slot) || !free(firstPodSlot+slot)); tries++ {
		slot = (slot + 1) % slots
	}
	return slot
}

func addressesOf(snap *snapshot.Snapshot) (ips []string) {
	for i := range snap.Services {
		if spec := snap.Services[i].Spec; spec != nil {
			ips = append(ips, spec.ClusterIP)
		}
	}
	for i := range snap.Pods {
		ips = append(ips, snap.Pods[i].IPs...)
	}
	return ips
}

// relocation adapts what was synthesized for a cluster on its own to the cluster's place in a larger mesh.
type relocation struct {
	cluster string
	slot    byte
	real    map[string]bool // addresses that were not synthesized
}

// keepDeclared records the addresses in a cluster's input, before completion adds more.
func (r *relocation) keepDeclared(files *load.Result) {
	var ips []string
	if files.Saved != nil && !fromManifests(files.Saved.Snapshot) {
		ips = addressesOf(files.Saved.Snapshot)
	}
	for _, o := range files.Objects {
		switch obj := o.Obj.(type) {
		case *corev1.Service:
			ips = append(append(ips, obj.Spec.ClusterIP), obj.Spec.ClusterIPs...)
		case *corev1.Pod:
			ips = append(ips, obj.Status.PodIP)
			for _, ip := range obj.Status.PodIPs {
				ips = append(ips, ip.IP)
			}
		}
	}
	for _, ip := range ips {
		r.real[ip] = true
	}
}

// keepClusterIPs makes manifests use the cluster IPs that the other side of a comparison has stored.
func (r *relocation) keepClusterIPs(stored *snapshot.Snapshot, assigned *complete.Assigned) {
	for i := range stored.Services {
		svc := &stored.Services[i]
		if svc.Spec == nil || svc.Spec.ClusterIP == "" || svc.Spec.ClusterIP == corev1.ClusterIPNone {
			continue
		}
		ip := svc.Spec.ClusterIP
		if r.real[ip] = true; fromManifests(stored) { // apply moves it back, and completion must not assign it again
			ip = moveRange(ip, firstServiceSlot+r.slot, synthesizedServices)
		}
		assigned.Service(svc.Namespace, svc.Name, ip)
	}
}

func fromManifests(snap *snapshot.Snapshot) bool {
	inFile := func(s snapshot.Config[*corev1.ServiceSpec]) bool { return s.Source.File != "" }
	return !snap.Running() && (len(snap.Services) == 0 || slices.ContainsFunc(snap.Services, inFile))
}

func moveRange(ip string, from, to byte) string {
	if n, ok := rangeOf(ip); !ok || n != from {
		return ip
	}
	octets := netip.MustParseAddr(ip).As4()
	octets[1] = to
	return netip.AddrFrom4(octets).String()
}

// apply modifies a snapshot, but not the tables that it shares with others.
func (r *relocation) apply(snap *snapshot.Snapshot) *snapshot.Snapshot {
	moved := map[string]string{}
	for _, ip := range addressesOf(snap) {
		if !r.real[ip] {
			moved[ip] = moveRange(moveRange(ip, synthesizedServices, firstServiceSlot+r.slot), synthesizedPods, firstPodSlot+r.slot)
		}
	}
	if len(moved) == 0 {
		return snap
	}
	move := func(ips []string) (out []string) {
		for _, ip := range ips {
			out = append(out, cmp.Or(moved[ip], ip))
		}
		return out
	}
	snap.Services, snap.Pods, snap.Slices = slices.Clone(snap.Services), slices.Clone(snap.Pods), slices.Clone(snap.Slices)
	for i := range snap.Services {
		if svc := &snap.Services[i]; svc.Spec != nil && moved[svc.Spec.ClusterIP] != "" {
			svc.Spec = new(*svc.Spec)
			svc.Spec.ClusterIP, svc.Spec.ClusterIPs = moved[svc.Spec.ClusterIP], move(svc.Spec.ClusterIPs)
		}
	}
	for i := range snap.Pods {
		snap.Pods[i].IPs = move(snap.Pods[i].IPs)
		r.setClusterID(&snap.Pods[i])
	}
	for i := range snap.Slices {
		slice := &snap.Slices[i]
		slice.Endpoints = slices.Clone(slice.Endpoints)
		for j := range slice.Endpoints {
			slice.Endpoints[j].Addresses = move(slice.Endpoints[j].Addresses)
		}
	}
	services, pods := fmt.Sprintf("10.%d.0.0/16", firstServiceSlot+r.slot), fmt.Sprintf("10.%d.0.0/16", firstPodSlot+r.slot)
	ranges := strings.NewReplacer(complete.ServiceNetwork, services, complete.PodNetwork, pods)
	snap.Gaps = slices.Clone(snap.Gaps)
	for i := range snap.Gaps {
		snap.Gaps[i].Text = ranges.Replace(snap.Gaps[i].Text)
	}
	snap.Gaps = append(snap.Gaps, result.Gap{Kind: result.Assumed, Text: fmt.Sprintf(
		"mesh-audit assigned this cluster's IP addresses from %s (Services) and %s (Pods), "+
			"so that they do not overlap with the addresses of other clusters", services, pods)})
	return snap
}

// setClusterID replaces the default ID in a pod that was synthesized before the cluster had a name.
func (r *relocation) setClusterID(pod *snapshot.Pod) {
	if !pod.Assumed || pod.Proxy == nil {
		return
	}
	if i := slices.Index(pod.Proxy.Env, snapshot.EnvVar{Name: "ISTIO_META_CLUSTER_ID", Value: "Kubernetes"}); i >= 0 {
		pod.Proxy = new(*pod.Proxy)
		pod.Proxy.Env = slices.Clone(pod.Proxy.Env)
		pod.Proxy.Env[i].Value = r.cluster
	}
}

// assumeGatewayAddresses gives east-west gateways in manifests the load balancer address without which istiod ignores them.
func assumeGatewayAddresses(m *snapshot.Snapshot) {
	var meshNetworks strings.Builder
	for _, cluster := range m.Clusters() {
		for i := range cluster.ConfigMaps {
			meshNetworks.WriteString(cluster.ConfigMaps[i].Data["meshNetworks"])
		}
	}
	for name, cluster := range m.Clusters() {
		if !fromManifests(cluster) {
			continue
		}
		for i := range cluster.Services {
			svc := &cluster.Services[i]
			key := svc.Namespace + "/" + svc.Name
			if svc.Spec == nil || svc.Spec.Type != corev1.ServiceTypeLoadBalancer || len(svc.Spec.ExternalIPs)+len(cluster.Balancers[key]) > 0 {
				continue
			}
			gateway := ambientGatewayOf(cluster, &svc.Meta)
			if gateway == nil && svc.Labels["topology.istio.io/network"] == "" &&
				!strings.Contains(meshNetworks.String(), svc.Name+"."+svc.Namespace+".svc") {
				continue
			}
			sum := crc32.ChecksumIEEE([]byte(key + "@" + name))
			address := cmp.Or(svc.Spec.LoadBalancerIP, fmt.Sprintf("198.18.%d.%d", byte(sum>>8), byte(sum))) // reserved by RFC 2544
			if gateway != nil {
				address = cmp.Or(gateway.Address, address)
			}
			balancers := map[string][]string{}
			maps.Copy(balancers, cluster.Balancers)
			cluster.Balancers, balancers[key] = balancers, []string{address}
			cluster.Gaps = append(slices.Clip(cluster.Gaps), result.Gap{Kind: result.Assumed, Object: svc.Ref(),
				Text: "the load balancer of this east-west gateway is assumed to get the address " + address})
		}
		publishGatewayAddresses(cluster)
	}
}

// publishGatewayAddresses gives each ambient east-west Gateway without a status the address of its Service, as istiod does.
func publishGatewayAddresses(cluster *snapshot.Snapshot) {
	for i := range cluster.Services {
		svc := &cluster.Services[i]
		if svc.Spec == nil {
			continue
		}
		addresses := slices.Concat(cluster.Balancers[svc.Namespace+"/"+svc.Name], svc.Spec.ExternalIPs)
		if len(addresses) == 0 {
			continue
		}
		if gateway := ambientGatewayOf(cluster, &svc.Meta); gateway != nil && gateway.Address == "" {
			cluster.Routing = slices.Clone(cluster.Routing) // other snapshots can share the table
			ambientGatewayOf(cluster, &svc.Meta).Address = addresses[0]
		}
	}
}

// ambientGatewayOf returns the Gateway of the class istio-east-west for which istiod deploys a Service, or nil.
func ambientGatewayOf(cluster *snapshot.Snapshot, service *snapshot.Meta) *snapshot.Routing {
	for i := range cluster.Routing {
		gateway := &cluster.Routing[i]
		if gateway.IsAmbientGateway() && gateway.Namespace == service.Namespace && snapshot.DeployedName(&gateway.Meta) == service.Name {
			return gateway
		}
	}
	return nil
}
