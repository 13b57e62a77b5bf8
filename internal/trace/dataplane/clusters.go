package dataplane

import (
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// A mesh with several clusters has one Network for each of them, because names, addresses and NetworkPolicies are valid only
// within a cluster. A hop runs on the Network of the pod that the flow is at. The local cluster's Network represents the mesh.

// newCluster returns a Network that shares the proxy configurations of n.
func (n *Network) newCluster(name string, c *mesh.Cluster) *Network {
	other := *n
	other.replicas = nil
	other.setCluster(name, c)
	return &other
}

func (n *Network) setCluster(name string, c *mesh.Cluster) {
	n.cluster, n.fingerprints, n.istiods = name, newFingerprintCache(), map[*mesh.View]netpol.Peer{}
	n.pods = sync.OnceValue(func() *podIndex { return indexPods(n.Mesh, c) })
	n.inventory = sync.OnceValue(func() *inventory.Inventory { return inventory.OfCluster(n.Mesh, c) })
	n.services = sync.OnceValue(func() *serviceIndex { return indexServices(c.Snapshot) })
	n.ztunnelDaemonSets = sync.OnceValue(func() []*snapshot.Workload { return findZtunnels(c.Snapshot) })
	n.policies = sync.OnceValue(func() *netpol.Evaluator { return netpol.New(c.Snapshot) })
}

// addClusters makes n the Network of the local cluster, and creates the others.
func (n *Network) addClusters() *Network {
	n.clusters, n.eastWest = make([]*Network, len(n.Mesh.Clusters)), sync.OnceValue(n.indexEastWestGateways)
	n.clusters[0], n.meshInventory = n, sync.OnceValue(func() *inventory.Inventory { return inventory.Of(n.Mesh) })
	n.setCluster("", n.Mesh.Clusters[0])
	for i, c := range n.Mesh.Clusters[1:] {
		n.clusters[i+1] = n.newCluster(c.Name, c)
	}
	return n
}

// In returns the Network of a remote cluster or, for the empty name, of the local cluster. An unknown cluster is empty.
func (n *Network) In(cluster string) *Network {
	if cluster == n.cluster {
		return n
	}
	for _, other := range n.clusters {
		if other.cluster == cluster {
			other.Analyzer = n.clusters[0].Analyzer // callers can replace it
			return other
		}
	}
	return n.newCluster(cluster, &mesh.Cluster{Name: cluster, Snapshot: &snapshot.Snapshot{}})
}

// at returns the Network on which the next hop of a flow runs.
func (n *Network) at(f *Flow) *Network {
	if f.At == nil {
		return n
	}
	return n.In(f.At.Cluster)
}

// podFor returns the pod behind an endpoint, in any cluster, or nil. Pod addresses can repeat between clusters,
// so the cluster in the endpoint's metadata takes precedence, followed by the client's own cluster.
func (n *Network) podFor(address netip.Addr, e *calls.Endpoint) *Pod {
	pod := n.pods().byAddress[address]
	if len(n.clusters) == 1 {
		return pod
	}
	var workload string // NAME;NAMESPACE;SERVICE;VERSION;CLUSTER
	if e != nil {
		workload = e.Message.GetMetadata().GetFilterMetadata()["istio"].GetFields()["workload"].GetStringValue()
	}
	for i, c := range n.clusters {
		other := c.pods().byAddress[address]
		if other != nil && workload[strings.LastIndexByte(workload, ';')+1:] == n.Mesh.Clusters[i].Name {
			return other
		} else if pod == nil && n.services().byAddress[address] == nil {
			pod = other
		}
	}
	return pod
}

// weightOf returns an endpoint's part of the requests. An east-west gateway has the weight of all the pods behind it.
func (n *Network) weightOf(e *calls.Endpoint) float64 {
	if len(n.clusters) == 1 && !e.IsGateway() {
		return 1
	}
	return float64(max(e.Message.GetLoadBalancingWeight().GetValue(), 1))
}

// mayRunElsewhere reports whether clusters outside the input can have endpoints for an Envoy cluster of a proxy.
func mayRunElsewhere(pod *Pod, cluster string) bool {
	return pod.view.MissingClusters != nil && slices.ContainsFunc(pod.view.ServicesByHost(backendOf(cluster).Host), pod.view.MayRunElsewhere)
}

// remoteServiceAnswer resolves a Service that only other clusters have. Cluster DNS does not know it, but Istio's DNS proxy does.
func (n *Network) remoteServiceAnswer(client *mesh.Proxy, svc *mesh.Service) Answer {
	answer := Answer{Records: recordFor(FirstAddress(svc.AddressesFor(client))), Object: svc.Ref, Registered: svc}
	if svc.Headless() && len(client.View.EndpointsOfAllPorts(svc)) > 0 {
		answer.Records, answer.Failure = headlessRecord(client, svc)
	} else if answer.Records[0].Address.Addr().IsUnspecified() {
		answer.Records = recordFor(ExternalAddress)
	}
	switch {
	case client.AnswersDNS():
	case n.missingService(objectName{svc.Namespace, svc.ObjectName}) == NoSuchHost:
		answer.Records, answer.Failure = nil, ServiceInOtherCluster
	default:
		answer.doubt = ServiceNotInInput
	}
	return answer
}

// remotePodAnswer resolves the name of a headless Service's pod in another cluster. Istio's DNS proxy does so within the client's
// network, unless a local pod has the name (MC-9; Istio pkg/dns/server/name_table.go).
func (n *Network) remotePodAnswer(client *mesh.Proxy, name clusterName) (answer Answer, found bool) {
	if name.pod == "" || len(n.clusters) == 1 || !client.AnswersDNS() {
		return Answer{}, false
	}
	svc := n.configs.builder(client.View).scoper.For(client).Service(client.View.KubernetesHost(name.service.name, name.service.namespace))
	if svc == nil || !svc.Headless() {
		return Answer{}, false
	}
	for _, row := range client.View.EndpointsOfAllPorts(svc.Service) {
		sameNetwork := client.Network == "" || row.Network == "" || client.Network == row.Network
		if row.Hostname != name.pod || row.Subdomain != name.service.name || !sameNetwork || row.Health != mesh.Healthy && !svc.PublishNotReady {
			continue
		}
		if row.Cluster == client.Cluster {
			return Answer{}, false
		}
		answer.Records = append(answer.Records, recordFor(FirstAddress([]string{row.Address}))...)
	}
	answer.Object, answer.Registered, answer.Service = svc.Ref, svc.Service, n.services().byName[name.service]
	return answer, len(answer.Records) > 0
}

// ServerCluster returns the cluster of the pod that received the request, or "" if none did or the mesh has only one cluster.
func (p *Path) ServerCluster() string {
	if last := p.Last(); last.Hop == Container && last.Flow.At != nil && p.Outcome.Succeeded() {
		return last.Flow.At.home.ReportedName()
	}
	return ""
}

// ServerClusters returns the sorted clusters whose pods received a request on the selected paths, or nil if there are none.
func ServerClusters(paths []Path, selected func(*Path) bool) *[]string {
	var names []string
	for i := range paths {
		if name := paths[i].ServerCluster(); name != "" && selected(&paths[i]) {
			names = append(names, name)
		}
	}
	if slices.Sort(names); names == nil {
		return nil
	}
	return new(slices.Compact(names))
}
