package dataplane

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// dnsHop resolves the host of a request as the client's pod does. Names outside the cluster are
// assumed to resolve.
type dnsHop struct{}

func (dnsHop) forward(n *Network, f *Flow) []branch {
	answer := n.Resolve(f.At, f.Request.Host, f.Request.Port)
	answeredLocally := f.At.HasProxy() || f.At.UsesZtunnelDNS() && answer.Registered != nil
	if block := n.BlockedDependency(f.At); block != nil && !answeredLocally && !literalAddress(f.Request.Host).IsValid() {
		return finishBlocked(block)
	}
	step := Step{Object: answer.Object, doubt: answer.doubt}
	if f.Request.Source.Principal == "" && n.applyStartup(&step, f.At, false) {
		return finish(step, step.Startup.Reason)
	}
	if answer.Service != nil && f.At.lacksClusterDNS() {
		step.Startup = f.At.problem(NoClusterDNS, "spec.dnsPolicy",
			"with dnsPolicy "+f.At.Startup.NodeDNS+", the pod cannot resolve the names of Services", "Set dnsPolicy to ClusterFirst")
		step.Startup.Pod, step.Object, answer.Failure = f.At, step.Startup.Object, NoClusterDNS
	}
	if answer.Failure != "" {
		return finish(step, answer.Failure)
	}
	var branches []branch
	for _, group := range n.groupRecordsByClaim(f, &answer, answer.peersOf(f.At)) {
		next := f.to(netip.AddrPortFrom(group.endpoint.Address.Addr(), f.Destination.Port()))
		next.awaitsGreeting = mayAwaitGreeting(f.Request, &answer)
		if f.Request.Source.Principal == "" { // the imports of a client outside the input are unknown
			next.allocated = answer.allocatedAddress(group.endpoint.Address.Addr())
		}
		branches = append(branches, branch{group.share, &step, OutboundCapture, next})
	}
	return branches
}

func (dnsHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	answer := n.Resolve(f.At, f.Request.Host, f.Request.Port)
	fp.addText(string(answer.Failure), answer.Object.Kind, string(answer.doubt))
	if answer.Service != nil && answer.Service.IsAlias() { // see capturedByOtherHost
		fp.addText(n.namesOf(f.At, f.Request.Host, f.Request.Port)...)
	}
	fp.add(n.egressDigest(f.At))
	if mayAwaitGreeting(f.Request, &answer) {
		fp.addText(string(ServerFirstStall))
	}
	addValue(fp, len(answer.Records)) // peersOf changes the shares
	for _, group := range n.groupRecordsByClaim(f, &answer, answer.Records) {
		address := group.endpoint.Address.Addr()
		addValue(fp, address)
		addValue(fp, answer.allocatedAddress(address))
		addValue(fp, group.share)
		f.Destination = netip.AddrPortFrom(address, f.Destination.Port()) // the first hop owns the flow, and no step records it
		if pod := n.pods().byAddress[address]; pod != nil {
			fp.addConditions(isWorkload(pod)) // a pod treats its own address differently
			Container.inspect(n, &Flow{Call: calls.Call{Destination: f.Destination}, At: pod}, fp)
		}
		OutboundCapture.inspect(n, f, fp)
	}
}

// lacksClusterDNS reports whether a pod without a proxy cannot resolve Services. For other pods, see checkProxyDNS.
func (p *Pod) lacksClusterDNS() bool {
	return p.startup().NodeDNS != "" && !p.HasProxy() && !p.UsesZtunnelDNS()
}

// Answer is the result of a DNS lookup.
type Answer struct {
	Records []calls.Endpoint // only their addresses matter
	Failure Reason           // empty if the name resolves
	Object  result.Ref       // the Service or ServiceEntry that defines the name
	Service *Service         // the Kubernetes Service with the name; may be nil
	// Registered is the service in istiod's registry that has the name; may be nil.
	Registered *mesh.Service

	doubt  Reason
	target *Service // like Service, after following aliases
	// isFromDNSProxy is true if the client's agent or ztunnel answered for a ServiceEntry.
	isFromDNSProxy bool
}

// peersOf omits the client's own address, unless it is the only one.
func (a *Answer) peersOf(client *Pod) []calls.Endpoint {
	own := func(e calls.Endpoint) bool { return e.Address.Addr() == client.Address }
	if len(a.Records) > 1 && slices.ContainsFunc(a.Records, own) {
		if peers := slices.DeleteFunc(slices.Clone(a.Records), own); len(peers) > 0 {
			return peers
		}
	}
	return a.Records
}

func recordFor(address netip.Addr) []calls.Endpoint {
	return []calls.Endpoint{{Address: netip.AddrPortFrom(address, 0)}}
}

// maxAliases limits a chain of ExternalName Services, which can form a cycle.
const maxAliases = 8

// Resolve looks up a host for a client. The port selects among ServiceEntries with the same host.
func (n *Network) Resolve(client *Pod, host string, port int) Answer {
	n = n.In(client.Cluster)
	answer := n.lookup(client, host, port)
	target := answer
	for aliases := 0; target.Failure == "" && target.Service != nil && target.Service.IsAlias(); aliases++ {
		if aliases == maxAliases {
			target = Answer{Failure: NoSuchHost}
			break
		}
		target = n.lookup(client.withClusterDNS(), target.Service.Spec.ExternalName, port)
	}
	answer.Records, answer.Failure, answer.target = target.Records, target.Failure, target.Service
	return answer
}

// lookup resolves one name without following aliases.
func (n *Network) lookup(client *Pod, host string, port int) Answer {
	if address := literalAddress(host); address.IsValid() {
		return Answer{Records: recordFor(address)}
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if answer, found := n.lookupWorkload(host); found {
		return answer
	}
	proxy := client.Proxy()
	registered := PreferredService(RegisteredServices(proxy, host), port)
	name, inCluster := n.parseClusterName(client, host)
	svc := n.services().byName[name.service]
	if answer, found := n.remotePodAnswer(proxy, name); found && registered == nil {
		return answer
	}
	switch {
	case svc != nil && (name.pod == "" || registered == nil):
		if registered == nil || !registered.Kubernetes {
			registered = PreferredService(proxy.View.ServicesByHost(proxy.View.KubernetesHost(svc.Name, svc.Namespace)), port)
		}
		answer := Answer{Object: svc.Ref(), Service: svc, Registered: registered}
		answer.Records, answer.Failure = n.serviceRecords(proxy, svc, registered, name.pod)
		if name.pod == "" && svc.Headless() && client.UsesZtunnelDNS() {
			n.answerHeadless(client, &answer)
		}
		return answer
	case registered != nil && registered.Kubernetes && len(n.clusters) > 1 && !client.UsesZtunnelDNS():
		return n.remoteServiceAnswer(proxy, registered)
	case registered != nil && registered.Kubernetes && len(n.clusters) > 1 && client.view.SharesGlobalServices():
		return n.lookupRemoteService(client, registered)
	case registered == nil && inCluster && proxy.View.MissingClusters != nil && proxy.AnswersDNS():
		return Answer{Failure: ServiceNotInInput}
	case registered == nil && inCluster:
		return Answer{Failure: n.missingService(name.service)}
	case registered == nil:
		registered = n.registry(proxy.View).wildcardFor(host)
		if registered == nil && n.MistypedService(client, host) != nil {
			return Answer{Failure: NoSuchHost}
		}
		if registered == nil {
			return Answer{Records: recordFor(ExternalAddress)}
		}
	}
	if client.UsesZtunnelDNS() {
		return n.lookupInZtunnel(client, registered)
	}
	if answer, found := n.askDNSProxy(client, registered.Host, port); found {
		return answer
	}
	address := FirstAddress(registered.AddressesFor(proxy))
	if address.IsUnspecified() {
		address = ExternalAddress
	}
	answer := Answer{Records: recordFor(address), Object: registered.Ref, Registered: registered}
	if hasMeshOnlyDomain(host) && !proxy.AnswersDNS() {
		answer.doubt = DNSProxyRequired
	}
	return answer
}

// meshOnlyDomains are top-level domains of ServiceEntry hosts that DNS servers do not normally know.
var meshOnlyDomains = map[string]bool{"invalid": true, "mesh": true, "istio": true}

// hasMeshOnlyDomain is false for the placeholder of a variable, such as var-domain.invalid, which replaces a real domain.
func hasMeshOnlyDomain(host string) bool {
	rest, domain := cutLastLabel(host)
	_, label := cutLastLabel(rest)
	isPlaceholder := domain == "invalid" && snapshot.HasVariable(label)
	return meshOnlyDomains[domain] && !isPlaceholder
}

func literalAddress(host string) netip.Addr {
	if host == "localhost" {
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	if host == "" || host[0] > '9' && !strings.Contains(host, ":") { // avoids allocating a parse error
		return netip.Addr{}
	}
	address, _ := netip.ParseAddr(host)
	return address
}

// clusterName is a name of the form [pod.]service.namespace.svc.cluster.local.
type clusterName struct {
	pod     string
	service objectName
}

var apiServer = objectName{"default", "kubernetes"}

// parseClusterName applies the pod's DNS search path. If inCluster is false, the host can also be
// an external name.
func (n *Network) parseClusterName(client *Pod, host string) (name clusterName, inCluster bool) {
	short, qualified := strings.CutSuffix(strings.TrimSuffix(strings.TrimSuffix(host, client.view.Domain), "."), ".svc")
	if !qualified {
		short = host
	}
	rest, last := cutLastLabel(short)
	if rest == "" {
		return clusterName{service: objectName{client.Namespace, last}}, true
	}
	pod, service := cutLastLabel(rest)
	name = clusterName{pod, objectName{last, service}}
	if qualified || pod != "" {
		return name, qualified
	}
	x := n.services()
	if local := x.byName[objectName{client.Namespace, last}]; local != nil && local.Headless() && x.byName[name.service] == nil {
		return clusterName{service, objectName{client.Namespace, last}}, true
	}
	return name, x.namespaces[last] || name.service == apiServer
}

func cutLastLabel(host string) (rest, label string) {
	i := strings.LastIndexByte(host, '.')
	return host[:max(i, 0)], host[i+1:]
}

// serviceRecords returns the records of a Service, or of one of its pods.
func (n *Network) serviceRecords(client *mesh.Proxy, svc *Service, registered *mesh.Service, pod string) ([]calls.Endpoint, Reason) {
	switch {
	case pod != "" && !svc.Headless():
		return nil, NoSuchHost
	case pod != "":
		_, hasUnknownPods := inventory.AssumedBackend(n.Mesh.Snapshot, n.Host(svc)) // they can have any name
		for _, record := range svc.addressRecords() {
			hasName := pod == n.hostname(svc, &record) || pod == strings.ReplaceAll(record.Address.Addr().String(), ".", "-")
			if hasName || hasUnknownPods {
				return []calls.Endpoint{record}, ""
			}
		}
		return nil, NoSuchHost
	case len(svc.ClusterIPs) > 0:
		usable := slices.IndexFunc(svc.ClusterIPs, func(a netip.Addr) bool { return a.Is4() && client.IPv4 || a.Is6() && client.IPv6 })
		return svc.clusterIPRecord(max(usable, 0)), ""
	case !svc.Headless():
		return recordFor(ExternalAddress), ""
	case len(svc.addressRecords()) > 0:
		return svc.addressRecords(), ""
	case len(svc.Spec.Selector) == 0: // another controller manages its endpoints
		return recordFor(ExternalAddress), ""
	}
	if registered != nil && client.AnswersDNS() { // Istio's DNS proxy also knows WorkloadEntries
		return headlessRecord(client, registered)
	}
	return nil, NoEndpoints
}

// headlessRecord returns an address that Istio's DNS proxy has for a headless Service.
func headlessRecord(client *mesh.Proxy, svc *mesh.Service) ([]calls.Endpoint, Reason) {
	for _, row := range client.View.EndpointsOfAllPorts(svc) {
		if client.View.InHeadlessRecords(client, row.Backend) {
			return recordFor(FirstAddress([]string{row.Address})), ""
		}
	}
	return nil, NoEndpoints
}

// hostname returns the DNS label of an endpoint of a headless Service, or "" if it has none.
func (n *Network) hostname(svc *Service, record *calls.Endpoint) string {
	if pod := n.pods().byAddress[record.Address.Addr()]; record.Name == "" && pod != nil && pod.Subdomain == svc.Name {
		return pod.Hostname
	}
	return record.Name
}

// PodHostnames returns the DNS label of the first replica of each workload behind a headless Service.
func (n *Network) PodHostnames(svc *Service) (labels []string) {
	if !svc.Headless() {
		return nil
	}
	n = n.In(svc.Cluster)
	records := slices.Clone(svc.addressRecords())
	for i := range records {
		records[i].Name = n.hostname(svc, &records[i])
	}
	slices.SortFunc(records, func(a, b calls.Endpoint) int { return strings.Compare(a.Name, b.Name) })
	seen := map[string]bool{}
	for _, record := range records {
		workload := record.Name
		if pod := n.pods().byAddress[record.Address.Addr()]; pod != nil {
			workload = pod.Workload()
		}
		if record.Name != "" && !seen[workload] {
			seen[workload], labels = true, append(labels, record.Name)
		}
	}
	return labels
}
