package dependency

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// Addresses has the addresses that workloads name, and that must keep working after a change.
type Addresses map[Client][]*Record

// NamedAddresses returns the addresses that workloads name in the head. It omits weak evidence, probable UDP ports,
// and the Services that are not in the input.
func NamedAddresses(base, head *Index) Addresses {
	addresses := Addresses{}
	add := func(r *Record) {
		isSame := func(known *Record) bool {
			return known.Name == r.Name && known.Port == r.Port && known.Scheme == r.Scheme && known.Source.Cluster == r.Source.Cluster
		}
		isMissingService := r.Undefined && r.Service().Name != ""
		mayBeUDP := r.Scheme == "" && slices.Contains(udpPorts, r.Port)
		if !r.Weak && !isMissingService && !mayBeUDP && !slices.ContainsFunc(addresses[r.Client], isSame) {
			addresses[r.Client] = append(addresses[r.Client], r)
		}
	}
	for i := range head.addresses() {
		add(&head.addresses()[i])
	}
	for i := range base.addresses() { // the name of a removed host resolves only in the base
		if r := &base.addresses()[i]; !r.Undefined && !head.defines(r.Host) && head.Keeps(*r) {
			add(r)
		}
	}
	return addresses
}

func (x *Index) defines(host string) bool {
	for _, view := range x.mesh.Views {
		if len(view.ServicesByHost(host)) > 0 {
			return true
		}
	}
	return false
}

// Of returns the addresses of a pod's workload. Flagger runs a copy of a workload under another name.
func (a Addresses) Of(pod *dataplane.Pod) []*Record {
	client := ClientOf(pod.Pod)
	if a[client] == nil {
		client.Name = strings.TrimSuffix(client.Name, "-primary")
	}
	return slices.DeleteFunc(slices.Clone(a[client]), func(r *Record) bool { return r.Source.Cluster != pod.Cluster })
}
