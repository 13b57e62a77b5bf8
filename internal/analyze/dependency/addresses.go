package dependency

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Addresses has the addresses that workloads name. All must keep working after a change, except the doubtful ones.
type Addresses map[Client][]*Record

// IsDoubtful reports whether the client might not connect to the exact address of a record.
func (r Record) IsDoubtful() bool { return r.Weak && !r.Peer }

// AppliesTo reports whether a client of the record's workload can use the address. A peer needs a second running replica.
func (r Record) AppliesTo(client *reach.Client) bool {
	return !r.Peer || !client.Pods[reach.Base].Idle && !client.Pods[reach.Head].Idle && !client.IsOnly(r.Name)
}

// NamedAddresses returns the addresses that workloads name in the head. It omits probable UDP ports and the Services
// that are not in the input. It has a doubtful address only for a port that its service does not declare.
func NamedAddresses(base, head *Index) Addresses {
	addresses := Addresses{}
	add := func(r *Record) {
		isMissingService := r.Undefined && r.Service().Name != ""
		mayBeUDP := r.Scheme == "" && slices.Contains(udpPorts, r.Port)
		if isMissingService || mayBeUDP || r.IsDoubtful() && !head.lacksPort(r.Host, r.Port) {
			return
		}
		i := slices.IndexFunc(addresses[r.Client], func(known *Record) bool {
			return known.NamedAddress() == r.NamedAddress() && known.Source.Cluster == r.Source.Cluster
		})
		if i < 0 {
			addresses[r.Client] = append(addresses[r.Client], r)
		} else if addresses[r.Client][i].IsDoubtful() {
			addresses[r.Client][i] = r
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

// lacksPort reports whether a service has a host, but does not declare a port.
func (x *Index) lacksPort(host string, port int) bool {
	for _, view := range x.mesh.Views {
		if svc := dataplane.PreferredService(view.ServicesByHost(host), port); svc != nil {
			return port != 0 && svc.Port(port) == nil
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
