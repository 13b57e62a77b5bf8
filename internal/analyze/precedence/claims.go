package precedence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// claim is something that istiod gives to the oldest resource that asks for it. Claims can be wider than istiod's rules,
// which only costs a comparison. A claim that is too narrow lets a name decide the verdict.
type claim struct {
	owner *snapshot.Meta
	topic string // claims on different topics never conflict
	host  string // can be a wildcard; empty means all hosts
	// privateTo is the only namespace whose proxies see the resource, or empty.
	privateTo string
	selector  map[string]string

	path       string // a prefix in lower case; empty means all requests
	isCatchAll bool   // a gateway moves such a route to the end
	isSorted   bool   // the longest path wins, whatever the age

	// protocol is that of a gateway's server. Servers with different protocols conflict even for different hosts.
	protocol string
}

const (
	gatewayRoutes = "gateway routes"
	sidecarRoutes = "sidecar routes"
)

// isWide reports whether a claim can conflict with one for another host.
func (c *claim) isWide() bool { return c.host == "" || hostname.IsWildcard(c.host) || c.protocol != "" }

func (c *claim) conflictsWith(other *claim) bool {
	areApart := c.privateTo != "" && other.privateTo != "" && c.privateTo != other.privateTo
	sharesHost := c.protocol != other.protocol || hostname.Overlap(cmp.Or(c.host, "*"), cmp.Or(other.host, "*"))
	return !areApart && sharesHost && c.sharesPath(other) && maySelectSamePod(c.selector, other.selector)
}

func (c *claim) sharesPath(other *claim) bool {
	switch {
	case c.path == "" || other.path == "":
		return true
	case c.isSorted && other.isSorted:
		return c.path == other.path
	}
	return c.isCatchAll == other.isCatchAll && (strings.HasPrefix(c.path, other.path) || strings.HasPrefix(other.path, c.path))
}

func maySelectSamePod(a, b map[string]string) bool {
	for key, value := range a {
		if other, found := b[key]; found && other != value {
			return false
		}
	}
	return true
}

// collector lists the claims of one cluster's resources that have no creation time.
type collector struct {
	claims      []claim
	roots       []string      // Istio's root namespaces
	targetPorts map[int][]int // by the port of a gateway's Service
}

func claimsOf(s *snapshot.Snapshot, roots []string) []claim {
	c := &collector{roots: roots, targetPorts: gatewayTargetPorts(s)}
	for i := range s.VirtualServices {
		c.addVirtualService(&s.VirtualServices[i])
	}
	for i := range s.Gateways {
		c.addGateway(&s.Gateways[i])
	}
	for i := range s.ServiceEntries {
		c.addServiceEntry(&s.ServiceEntries[i].Config)
	}
	for i := range s.DestinationRules {
		r := &s.DestinationRules[i]
		topic := fmt.Sprint(r.Kind, "/", r.Namespace, "/", shortHost(r.Spec.GetHost(), r.Namespace))
		c.add(claim{owner: &r.Meta, topic: topic, selector: r.Spec.GetWorkloadSelector().GetMatchLabels()})
	}
	for i := range s.Sidecars {
		c.addWorkloads(&s.Sidecars[i].Meta, s.Sidecars[i].Spec.GetWorkloadSelector().GetLabels())
	}
	for i := range s.PeerAuthentications {
		c.addWorkloads(&s.PeerAuthentications[i].Meta, s.PeerAuthentications[i].Spec.GetSelector().GetMatchLabels())
	}
	for i := range s.Telemetries {
		c.addWorkloads(&s.Telemetries[i].Meta, s.Telemetries[i].Spec.GetSelector().GetMatchLabels())
	}
	for i := range s.EnvoyFilters {
		c.addEnvoyFilter(&s.EnvoyFilters[i].Config)
	}
	for i := range s.Routing {
		c.addRouting(&s.Routing[i])
	}
	return c.claims
}

// add records a claim once for each host, or once if there are none.
func (c *collector) add(one claim, hosts ...string) {
	if one.owner.Created != 0 || one.owner.Placeholder() {
		return
	}
	if len(hosts) == 0 {
		c.claims = append(c.claims, one)
	}
	for _, host := range hosts {
		one.host = shortHost(host, one.owner.Namespace)
		c.claims = append(c.claims, one)
	}
}

// shortHost returns NAME.NAMESPACE for a Service, and only "*" for a wildcard that covers Services.
func shortHost(host, namespace string) string {
	short, _, isService := strings.Cut(strings.ToLower(host), ".svc.")
	switch {
	case hostname.IsWildcard(host) && (isService || strings.HasSuffix(host, ".local")):
		return "*"
	case host != "" && !strings.ContainsAny(host, ".*"):
		return short + "." + namespace
	}
	return short
}

func privateNamespace(owner *snapshot.Meta, exportTo []string) string {
	if slices.Equal(exportTo, []string{"."}) {
		return owner.Namespace
	}
	return ""
}

// addWorkloads handles the kinds of which one resource applies to a workload. One with a selector wins over one without.
func (c *collector) addWorkloads(owner *snapshot.Meta, selector map[string]string) {
	c.add(claim{owner: owner, topic: fmt.Sprint(owner.Kind, "/", owner.Namespace, "/", len(selector) > 0), selector: selector})
}

func (c *collector) addVirtualService(vs *snapshot.Config[*networking.VirtualService]) {
	hosts, gateways := vs.Spec.GetHosts(), vs.Spec.GetGateways()
	if len(hosts) == 0 { // a delegate takes the place of its root
		return
	}
	one := claim{owner: &vs.Meta, topic: sidecarRoutes, privateTo: privateNamespace(&vs.Meta, vs.Spec.GetExportTo())}
	if len(gateways) == 0 || slices.Contains(gateways, "mesh") {
		c.add(one, hosts...)
	}
	if !slices.ContainsFunc(gateways, func(name string) bool { return name != "mesh" }) {
		return
	}
	one.topic = gatewayRoutes
	if len(vs.Spec.GetTls())+len(vs.Spec.GetTcp()) > 0 {
		c.add(one, hosts...)
	}
	for _, route := range vs.Spec.GetHttp() {
		if route.GetDelegate() != nil && len(route.GetMatch()) == 0 {
			one.path = ""
			c.add(one, hosts...)
		}
		for _, match := range orZero(route.GetMatch()) {
			one.path = strings.ToLower(cmp.Or(match.GetUri().GetPrefix(), match.GetUri().GetExact(), "/"))
			one.isCatchAll = isCatchAll(match)
			if one.path == "/" && match != nil && !one.isCatchAll { // istiod treats some of these as catch-all routes too
				one.path = ""
			}
			c.add(one, hosts...)
		}
	}
}

func isCatchAll(match *networking.HTTPMatchRequest) bool {
	anyPath := &networking.StringMatch{MatchType: &networking.StringMatch_Prefix{Prefix: "/"}}
	return match == nil || proto.Equal(match, &networking.HTTPMatchRequest{Name: match.GetName(), Uri: anyPath})
}

// orZero returns a list with one zero value in place of an empty list.
func orZero[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}

func gatewayTargetPorts(s *snapshot.Snapshot) map[int][]int {
	targets := map[int][]int{}
	for i := range s.Services {
		spec := cmp.Or(s.Services[i].Spec, &corev1.ServiceSpec{})
		isExposed := spec.Type == corev1.ServiceTypeLoadBalancer || spec.Type == corev1.ServiceTypeNodePort
		if !isExposed && spec.Selector["istio"] == "" {
			continue
		}
		for _, port := range spec.Ports {
			number, target := int(port.Port), int(port.TargetPort.IntVal)
			if target != 0 && !slices.Contains(targets[number], target) {
				targets[number] = append(targets[number], target)
			}
		}
	}
	return targets
}

func (c *collector) addGateway(g *snapshot.Config[*networking.Gateway]) {
	for _, server := range g.Spec.GetServers() {
		one := claim{owner: &g.Meta, selector: g.Spec.GetSelector(), protocol: server.GetPort().GetProtocol()}
		for _, host := range server.GetHosts() {
			c.addServer(one, int(server.GetPort().GetNumber()), host[strings.IndexByte(host, '/')+1:])
		}
	}
}

func (c *collector) addServer(one claim, port int, host string) {
	one.protocol = strings.ToUpper(one.protocol)
	if one.protocol == "TCP" || one.protocol == "MONGO" { // the connection names no host
		host = "*"
	}
	for _, number := range append([]int{port}, c.targetPorts[port]...) {
		one.topic = fmt.Sprint("gateway port ", number)
		c.add(one, host)
	}
}

func (c *collector) addServiceEntry(entry *snapshot.Config[*networking.ServiceEntry]) {
	one := claim{owner: &entry.Meta, privateTo: privateNamespace(&entry.Meta, entry.Spec.GetExportTo())}
	for _, host := range entry.Spec.GetHosts() {
		one.topic = "service " + host
		c.add(one)
	}
	for _, port := range entry.Spec.GetPorts() {
		namesHost := slices.Contains([]string{"HTTP", "HTTP2", "GRPC", "HTTPS", "TLS"}, strings.ToUpper(port.GetProtocol()))
		for _, address := range orZero(entry.Spec.GetAddresses()) {
			one.topic = fmt.Sprint("listener ", address, ":", port.GetNumber())
			if namesHost && address == "" {
				c.add(one, entry.Spec.GetHosts()...)
			} else {
				c.add(one)
			}
		}
	}
}

func (c *collector) addEnvoyFilter(filter *snapshot.Config[*networking.EnvoyFilter]) {
	one := claim{owner: &filter.Meta, selector: filter.Spec.GetWorkloadSelector().GetLabels()}
	if !slices.Contains(c.roots, filter.Namespace) {
		one.privateTo = filter.Namespace
	}
	for _, patch := range filter.Spec.GetConfigPatches() {
		one.topic = fmt.Sprint("patch ", patch.GetApplyTo(), " ", filter.Spec.GetPriority())
		c.add(one)
	}
}
