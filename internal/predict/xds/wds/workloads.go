package wds

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const workloadNameLabel = "service.istio.io/workload-name"

// workloadTypes has the values of istio.workload.WorkloadType.
var workloadTypes = map[string]uint32{"Deployment": 0, "CronJob": 1, "Pod": 2, "Job": 3}

type podName struct{ namespace, name string }

// addWorkloads implements ZT-2.
func (b *builder) addWorkloads() {
	b.addPods(b.addSlices())
	for _, entry := range b.view.Ambient.WorkloadEntries {
		b.addWorkloadEntry(entry)
	}
	hosts := map[*snapshot.ServiceEntry][]*Service{}
	for _, s := range b.Services {
		if entry := s.Model.Entry; entry != nil {
			hosts[entry] = append(hosts[entry], s)
		}
	}
	for entry, services := range hosts {
		b.addServiceEntry(entry, services)
	}
}

// indexWorkloads sorts the workloads, and finds them by service and by address.
func (b *builder) indexWorkloads() {
	sortByName(b.Workloads)
	for _, w := range b.Workloads {
		for _, served := range w.Services {
			served.Service.Endpoints = append(served.Service.Endpoints, w)
		}
	}
	sortByName(b.idle)
	for _, w := range slices.Concat(b.Workloads, b.idle) {
		for _, ip := range w.Addresses {
			if !w.HostNetwork && w.Network == b.view.Ambient.Network && b.workloadsByIP[ip] == nil {
				b.workloadsByIP[ip] = w // pod UIDs sort first
			}
		}
	}
}

func (b *builder) baseTemplate(namespace string) *Template {
	return &Template{Namespace: namespace, Network: b.view.Ambient.Network, ClusterID: b.cluster, TrustDomain: b.trustDomain()}
}

// trustDomain is empty for the default.
func (b *builder) trustDomain() string {
	if domain := b.view.Config.GetTrustDomain(); domain != "cluster.local" {
		return domain
	}
	return ""
}

// newTemplate sets the fields that depend on an object's labels and annotations.
// The waypoint is read from waypointLabels, which can be nil.
func (b *builder) newTemplate(object, waypointLabels *snapshot.Meta, name string, services []ServicePorts) *Template {
	t := b.baseTemplate(object.Namespace)
	t.WorkloadName, t.WorkloadType, t.Services = name, workloadTypes["Pod"], services
	t.CanonicalName, t.CanonicalRevision = mesh.CanonicalService(mesh.LabelsOf(object.Labels), name)
	t.NativeTunnel = slices.Contains(strings.Split(object.Labels["networking.istio.io/tunnel"], ","), "http")
	t.HBONE = t.NativeTunnel || object.Annotations["ambient.istio.io/redirection"] == "enabled"
	if waypointLabels != nil {
		t.Waypoint = b.addressOf(b.view.WorkloadWaypoint(waypointLabels).Waypoint)
		if own := b.view.WaypointRunBy(waypointLabels); own != nil {
			t.ApplicationTunnel = own.InboundBinding
		}
	}
	t.AuthorizationPolicies = slices.Concat(b.selectorPolicyNames(object), b.peers.policyNames(object), b.waypointPolicyNames(t))
	return t
}

// addPods adds all pods, in the mesh or not. listedIn has the Services whose EndpointSlices refer to each pod.
func (b *builder) addPods(listedIn map[podName][]*Service) {
	localities := make(map[string]*Locality, len(b.view.Nodes))
	for name, node := range b.view.Nodes {
		l := NodeLocality(node)
		localities[name] = newLocality(l.Region, l.Zone, l.Subzone)
	}
	pods := b.view.Ambient.Pods
	workloads := make([]Workload, len(pods))
	var template *Template
	var previous []*Service
	for i, pod := range pods {
		listed := listedIn[podName{pod.Namespace, pod.Name}]
		kind, name := b.ownerOf(pod)
		if i == 0 || kind != template.WorkloadType || name != template.WorkloadName ||
			!areReplicas(pods[i-1], pod) || !slices.Equal(previous, listed) {
			template, previous = b.podTemplate(pod, listed), listed
		}
		workloads[i] = Workload{
			UID: b.podUID(pod), Name: pod.Name, Addresses: parseAddresses(pod.IPs...), Node: pod.Node, Locality: localities[pod.Node],
			Unhealthy: !pod.Ready || pod.Terminating, Template: template, Source: &pod.Meta, Pod: pod,
		}
		if pod.Idle {
			b.idle = append(b.idle, &workloads[i])
		} else {
			b.Workloads = append(b.Workloads, &workloads[i])
		}
	}
}

// areReplicas compares everything that podTemplate reads, except the owner.
func areReplicas(a, b *snapshot.Pod) bool {
	return a.Namespace == b.Namespace && a.ServiceAccount == b.ServiceAccount && a.HostNetwork == b.HostNetwork &&
		mesh.IsAmbient(a) == mesh.IsAmbient(b) && slices.Equal(a.Ports, b.Ports) && maps.Equal(a.Labels, b.Labels)
}

func (b *builder) ownerOf(pod *snapshot.Pod) (workloadType uint32, name string) {
	kind, name := mesh.WorkloadOf(pod)
	name = cmp.Or(pod.Labels[workloadNameLabel], name)
	if b.view.Behaviours.Ambient.UniformWorkloadType {
		return workloadTypes["Pod"], name
	}
	if workloadType, known := workloadTypes[kind]; known && kind != "Pod" {
		return workloadType, name
	}
	return workloadTypes["Pod"], pod.Name
}

func (b *builder) podTemplate(pod *snapshot.Pod, listed []*Service) *Template {
	services := slices.DeleteFunc(b.selectingServices.matching(pod.Namespace, pod.Labels), func(s *Service) bool {
		return !s.Model.Kubernetes && !b.view.Flags.ServiceEntrySelectPods
	})
	named := map[string]uint32{}
	for _, port := range slices.Backward(pod.Ports) {
		if port.Name != "" && port.Protocol == "TCP" && (!port.NativeSidecar || b.view.Behaviours.NativeSidecarPorts) {
			named[port.Name] = uint32(port.Port)
		}
	}
	kind, name := b.ownerOf(pod)
	t := b.newTemplate(&pod.Meta, &pod.Meta, name, resolvePorts(append(services, listed...), named, true))
	t.ServiceAccount, t.HostNetwork, t.WorkloadType = pod.ServiceAccount, pod.HostNetwork, kind
	return t
}

// resolvePorts finds the target ports of services among a workload's named ports. It sorts services.
func resolvePorts(services []*Service, named map[string]uint32, isPod bool) (out []ServicePorts) {
	sortByName(services)
	for _, s := range slices.Compact(services) {
		served := ServicePorts{Service: s}
		for _, port := range s.Ports {
			name, targetName := s.portNames(port.ServicePort)
			target, found := named[cmp.Or(targetName, name)]
			if targetName != "" && !found {
				continue
			}
			if !found || targetName == "" && isPod && s.Model.Kubernetes {
				target = port.TargetPort
			}
			served.Ports = append(served.Ports, Port{ServicePort: port.ServicePort, TargetPort: target})
		}
		out = append(out, served)
	}
	return out
}

func (b *builder) addWorkloadEntry(entry *snapshot.Config[*networking.WorkloadEntry]) {
	services := slices.DeleteFunc(b.selectingServices.matching(entry.Namespace, entry.Labels), func(s *Service) bool {
		return s.Model.Kubernetes && !b.view.Flags.K8sSelectWorkloadEntries
	})
	name := cmp.Or(entry.Annotations["istio.io/autoRegistrationGroup"], entry.Labels[workloadNameLabel], entry.Name)
	t := b.newTemplate(&entry.Meta, &entry.Meta, name, resolvePorts(services, entry.Spec.GetPorts(), false))
	t.Network = cmp.Or(entry.Spec.GetNetwork(), t.Network)
	b.Workloads = append(b.Workloads, b.newEndpoint(&entry.Meta, "", entry.Spec, t))
}

// addServiceEntry adds the inline endpoints of a ServiceEntry. Without any, each host that is resolved by DNS is an endpoint.
func (b *builder) addServiceEntry(entry *snapshot.ServiceEntry, services []*Service) {
	byAddress := map[string]*Workload{} // the address is part of the UID, so the last endpoint with it wins
	network := b.view.Ambient.Network
	for _, endpoint := range entry.Spec.GetEndpoints() {
		labels := &snapshot.Meta{Namespace: entry.Namespace, Labels: endpoint.GetLabels()}
		t := b.newTemplate(&entry.Meta, labels, entry.Name, resolvePorts(services, endpoint.GetPorts(), false))
		network = cmp.Or(endpoint.GetNetwork(), network) // istiod carries a network over to the following endpoints
		t.Network = network
		byAddress[endpoint.GetAddress()] = b.newEndpoint(&entry.Meta, "/"+endpoint.GetAddress(), endpoint, t)
	}
	resolution := services[0].Model.Resolution
	resolves := resolution != mesh.ClientSideLB && resolution != mesh.Passthrough &&
		(resolution != mesh.DynamicDNS || b.view.Behaviours.Ambient.DynamicDNSWorkloads)
	if len(byAddress) == 0 && entry.Spec.GetWorkloadSelector() == nil && resolves {
		for _, s := range services {
			t := b.newTemplate(&entry.Meta, nil, entry.Name, resolvePorts([]*Service{s}, nil, false))
			byAddress[s.Hostname] = b.newEndpoint(&entry.Meta, "/"+s.Hostname, &networking.WorkloadEntry{Address: s.Hostname}, t)
		}
	}
	b.Workloads = slices.AppendSeq(b.Workloads, maps.Values(byAddress))
}

func (b *builder) newEndpoint(source *snapshot.Meta, uidSuffix string, spec *networking.WorkloadEntry, t *Template) *Workload {
	t.ServiceAccount = spec.GetServiceAccount()
	if b.view.Behaviours.Ambient.WorkloadCapacity {
		t.Capacity = spec.GetWeight()
	}
	locality := strings.Split(spec.GetLocality()+"//", "/")
	w := &Workload{
		UID:  b.cluster + "/networking.istio.io/" + source.Kind + "/" + source.Namespace + "/" + source.Name + uidSuffix,
		Name: source.Name, Addresses: parseAddresses(spec.GetAddress()), Locality: newLocality(locality[0], locality[1], locality[2]),
		Template: t, Source: source,
	}
	if len(w.Addresses) == 0 {
		w.Hostname = spec.GetAddress()
	}
	return w
}

// addSlices adds the endpoints that are not pods, and returns the Services that list each pod.
func (b *builder) addSlices() map[podName][]*Service {
	listedIn := make(map[podName][]*Service, len(b.view.Ambient.Pods))
	for _, slice := range b.view.Ambient.Slices {
		s := b.Service(slice.Namespace, b.view.KubernetesHost(slice.Service, slice.Namespace))
		if s == nil || !s.Model.Kubernetes {
			continue
		}
		seen := map[string]bool{}
		for i := range slice.Endpoints {
			switch e := &slice.Endpoints[i]; {
			case e.TargetKind == "Pod":
				pod := podName{e.TargetNamespace, e.TargetName}
				listedIn[pod] = append(listedIn[pod], s)
			case len(e.Addresses) > 0 && !seen[e.Addresses[0]]:
				seen[e.Addresses[0]] = true
				b.Workloads = append(b.Workloads, &Workload{
					UID:  b.cluster + "/discovery.k8s.io/EndpointSlice/" + slice.Namespace + "/" + slice.Name + "/" + e.Addresses[0],
					Name: slice.Name, Addresses: parseAddresses(e.Addresses...), Unhealthy: e.Ready != nil && !*e.Ready,
					Template: b.sliceTemplate(slice, s), Source: &slice.Meta,
				})
			}
		}
	}
	return listedIn
}

func (b *builder) sliceTemplate(slice *snapshot.EndpointSlice, s *Service) *Template {
	served := ServicePorts{Service: s}
	for _, port := range slice.Ports {
		i := slices.IndexFunc(s.Ports, func(p Port) bool {
			name, _ := s.portNames(p.ServicePort)
			return name == port.Name
		})
		if i >= 0 && port.Port != 0 && cmp.Or(port.Protocol, "TCP") == "TCP" {
			served.Ports = append(served.Ports, Port{ServicePort: s.Ports[i].ServicePort, TargetPort: uint32(port.Port)})
		}
	}
	t := b.baseTemplate(slice.Namespace)
	t.HostNetwork, t.Services = true, []ServicePorts{served}
	return t
}

func newLocality(region, zone, subzone string) *Locality {
	if region == "" && zone == "" && subzone == "" {
		return nil
	}
	return &Locality{region, zone, subzone}
}

func parseAddresses(values ...string) (out []netip.Addr) {
	for _, value := range values {
		if ip, err := netip.ParseAddr(value); err == nil {
			out = append(out, ip)
		}
	}
	return out
}
