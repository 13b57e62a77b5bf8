package dataplane

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// PodHost returns the host that stands for the pod addresses of a pod's workload.
func (p *Pod) PodHost() string { return p.Workload() + "." + p.Namespace + podDomain }

// IsServiceTarget reports whether any Service leads to a port of a pod.
func (n *Network) IsServiceTarget(pod *Pod, port int) bool {
	isTarget := func(p corev1.ServicePort) bool {
		return p.Protocol != corev1.ProtocolUDP && TargetPort(&p, pod) == port
	}
	return slices.ContainsFunc(n.In(pod.Cluster).services().byNamespace[pod.Namespace], func(svc *Service) bool {
		return snapshot.Selects(svc.Spec.Selector, pod.Labels) && slices.ContainsFunc(svc.Spec.Ports, isTarget)
	})
}

// PortsWithoutService returns the application's TCP ports that a container or the pod's own NetworkPolicy lists, but no Service does.
func (n *Network) PortsWithoutService(pod *Pod) []int {
	ports := n.In(pod.Cluster).policies().ListedPorts(pod.Pod)
	for _, p := range pod.Ports {
		if p.Protocol == "" || p.Protocol == string(corev1.ProtocolTCP) {
			ports = append(ports, p.Port)
		}
	}
	slices.Sort(ports)
	return slices.DeleteFunc(slices.Compact(ports), func(port int) bool {
		return port == mesh.HBONEPort || IsAgentPort(port) || n.IsServiceTarget(pod, port)
	})
}

// AllowsOnlyWithoutTunnel reports whether NetworkPolicies allow a port for selected peers, but deny the tunnel that would carry it.
// A port that is open to every pod does not count, because its rule shows no client.
func (n *Network) AllowsOnlyWithoutTunnel(client, server *Pod, port int) bool {
	policies := n.In(server.Cluster).policies()
	direct := netpol.Connection{From: client.peer(), To: server.peer(), Port: port}
	direct.From.Pod = new(*client.Pod) // another replica is not exempt from the policies
	tunnel := direct
	tunnel.Port = mesh.HBONEPort
	denial := policies.Evaluate(tunnel)
	if denial.Verdict != netpol.Denied || policies.Evaluate(direct).Verdict != netpol.Allowed {
		return false
	}
	if denial.Egress {
		direct.To = netpol.UnlabeledPod()
	} else {
		direct.From = netpol.UnlabeledPod()
	}
	return policies.Evaluate(direct).Verdict != netpol.Allowed
}

// NetworkPolicyDigest covers everything that NetworkPolicies read about a pod, as a client and as a server.
func (n *Network) NetworkPolicyDigest(pod *Pod) [2]uint64 {
	policies := n.In(pod.Cluster).policies()
	return [2]uint64{policies.EgressDigest(pod.Pod), policies.DestinationDigest(pod.peer())}
}
