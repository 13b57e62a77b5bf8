package reach

import (
	"cmp"
	"iter"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Destination is a host, port and protocol that clients can send requests to.
type Destination struct {
	Request dataplane.Request // the default request, without a source
	// Pattern is the wildcard that the request's host is an example of, if any. "*" stands for all
	// hosts that the mesh does not know.
	Pattern string
	// Namespace and Service name the Kubernetes Service, if the host belongs to one.
	Namespace, Service string
	// Ports has the declaration of the port in each mesh, or nil.
	Ports [2]*mesh.Port
	// Named marks an address from the configuration of its only client; see Comparison.NamedDestinations.
	Named bool
	// AllowedPort marks a pod's port that a NetworkPolicy opens to the client, and that no Service lists; see Comparison.comparePodPorts.
	AllowedPort bool
	// Filtered and UnknownClass mark a scrape that might not happen as traced; see dataplane.SystemRequest.
	Filtered, UnknownClass bool
	// HasAvoidableRule marks a changed host of a gateway with a DENY or CUSTOM rule that a port in the Host header avoids.
	// Differences sets it, and does not compare such requests.
	HasAvoidableRule bool

	client      *Client     // the only client, for a destination that is reached from outside
	hostHeaders []string    // see Comparison.addHostHeaders
	siblings    *orderedSet // the hosts and patterns of the other destinations on this port
}

// Name returns the destination's host or wildcard.
func (d *Destination) Name() string { return cmp.Or(d.Pattern, d.Request.Host) }

func (d *Destination) hostPort() hostPort { return hostPort{d.Request.Host, d.Request.Port} }

// Redeclared reports whether the meshes declare different protocols for the port.
func (d *Destination) Redeclared() bool {
	return d.Ports[Base] != nil && d.Ports[Head] != nil && d.Ports[Base].Protocol != d.Ports[Head].Protocol
}

// newDestination returns a destination for a host, or for an example of a wildcard.
func newDestination(scheme dataplane.Scheme, host string, port int, siblings *orderedSet) *Destination {
	d := &Destination{Request: dataplane.Request{Scheme: scheme, Host: host, Port: port}, siblings: siblings}
	if host == "*" {
		d.Pattern, d.Request.Host = host, calls.Unknown
	} else if strings.Contains(host, "*") {
		d.Pattern, d.Request.Host = host, strings.ReplaceAll(host, "*", calls.Anything)
	}
	return d
}

// avoidNamedHosts changes the example of a wildcard if it is a host with its own configuration.
func (d *Destination) avoidNamedHosts(isNamed func(host string) bool) {
	for i := 2; d.Pattern != "" && d.Pattern != "*" && isNamed(d.Request.Host); i++ {
		d.Request.Host = strings.ReplaceAll(d.Pattern, "*", calls.Anything+strconv.Itoa(i))
	}
}

// orderedSet is a set of strings in the order of insertion.
type orderedSet struct {
	list []string
	has  map[string]bool
}

func (s *orderedSet) add(member string) {
	if s.has == nil {
		s.has = map[string]bool{}
	}
	if !s.has[member] {
		s.has[member], s.list = true, append(s.list, member)
	}
}

// match returns the most specific host or wildcard in the set that matches a host, or "".
func (s *orderedSet) match(host string) string {
	for pattern := range patternsFor(host) {
		if s.has[pattern] {
			return pattern
		}
	}
	return ""
}

// patternsFor yields a host and then each wildcard that matches it, the longest first.
func patternsFor(host string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(host) {
			return
		}
		for i := 1; i <= len(host); i++ {
			if (i == len(host) || host[i] == '.' || host[i] == '-') && !yield("*"+host[i:]) {
				return
			}
		}
	}
}

// hostOf returns a domain or an authority in lowercase, without its port.
func hostOf(authority string) string {
	if strings.Contains(authority, ":") {
		if host, _, err := net.SplitHostPort(authority); err == nil {
			authority = host
		}
	}
	return strings.ToLower(strings.Trim(authority, "[]"))
}

type hostPort struct {
	host string
	port int
}

// catalog collects the destinations of clients inside the cluster.
type catalog struct {
	list     []*Destination
	byTarget map[hostPort][]*Destination
	byPort   map[int]*orderedSet
	hosts    map[string]bool // on any port
}

// Ports on which requests to unknown hosts are always tried.
const (
	httpPort  = 80
	httpsPort = 443
	otherPort = 49151 // reserved by IANA, so it stands for the ports that have no listener
)

// meshDestinations returns the union of both meshes' destinations for clients inside the cluster.
func (c *Comparison) meshDestinations(index *configIndex) []*Destination {
	all := &catalog{byTarget: map[hostPort][]*Destination{}, byPort: map[int]*orderedSet{}, hosts: map[string]bool{}}
	poolHosts := map[string]bool{} // only routes lead to them
	for side, network := range c.Networks {
		for _, svc := range network.Services() {
			all.addService(side, network, svc)
			if dataplane.IsPoolService(&svc.Meta) {
				poolHosts[network.Host(svc)] = true
			}
		}
		for _, view := range network.Mesh.Views {
			for _, svc := range view.Services {
				if !svc.Kubernetes {
					all.addServiceEntry(side, svc)
				}
			}
		}
	}
	all.add(dataplane.TLS, "*", httpsPort)
	all.add(dataplane.HTTP, "*", httpPort)
	all.add(dataplane.TCP, "*", otherPort)
	for _, t := range index.targets {
		if t.listener.IsValid() { // the application connects to a port of its own sidecar
			d := newDestination(t.scheme, t.listener.String(), t.port, nil)
			if t.host != "*" {
				d.Request.SNI, d.Request.Header = t.host, http.Header{"Host": {t.host}}
			}
			all.list = append(all.list, d)
		} else if known := all.byTarget[t.hostPort]; len(known) == 0 || known[0].Ports == [2]*mesh.Port{} {
			all.add(t.scheme, t.host, t.port)
		}
	}
	for _, d := range all.list {
		d.avoidNamedHosts(func(host string) bool { return all.hosts[host] })
	}
	c.catalog = all
	return slices.DeleteFunc(all.list, func(d *Destination) bool {
		return dataplane.IsAgentPort(d.Request.Port) || poolHosts[d.Request.Host]
	})
}

// DestinationsOf returns a destination for each port and protocol of the services that have a host.
func DestinationsOf(view *mesh.View, host string) []*Destination {
	all := &catalog{byTarget: map[hostPort][]*Destination{}, byPort: map[int]*orderedSet{}, hosts: map[string]bool{}}
	for _, svc := range view.ServicesByHost(host) {
		for i := range svc.Ports {
			all.addPort(Base, strings.ToLower(host), &svc.Ports[i], nil)
		}
	}
	return all.list
}

func (c *catalog) add(scheme dataplane.Scheme, host string, port int) {
	key := hostPort{host, port}
	known := c.byTarget[key]
	if slices.ContainsFunc(known, func(d *Destination) bool { return d.Request.Scheme == scheme }) {
		return
	}
	if c.byPort[port] == nil {
		c.byPort[port] = &orderedSet{}
	}
	c.byPort[port].add(host)
	c.hosts[host] = true
	d := newDestination(scheme, host, port, c.byPort[port])
	if len(known) > 0 {
		d.Ports, d.Namespace, d.Service = known[0].Ports, known[0].Namespace, known[0].Service
	}
	c.list, c.byTarget[key] = append(c.list, d), append(known, d)
}

// addPort adds a declared port, in each protocol that it can carry. svc can be nil.
func (c *catalog) addPort(side int, host string, port *mesh.Port, svc *dataplane.Service) {
	if port.Protocol == mesh.UDP {
		return
	}
	if c.add(dataplane.SchemeOf(port.Protocol), host, port.Number); port.Protocol.IsAuto() {
		c.add(dataplane.TCP, host, port.Number)
	}
	for _, d := range c.byTarget[hostPort{host, port.Number}] {
		if d.Ports[side] = cmp.Or(d.Ports[side], port); svc != nil {
			d.Namespace, d.Service = svc.Namespace, svc.Name
		}
	}
}

func (c *catalog) addService(side int, network *dataplane.Network, svc *dataplane.Service) {
	host, ports := network.Host(svc), network.DeclaredPorts(svc)
	if svc.IsAlias() && len(ports) == 0 {
		c.add(dataplane.TCP, host, otherPort)
	}
	for _, port := range ports {
		c.addPort(side, host, port, svc)
		// Only the first replica of a workload is addressed by name, so scaling down is not a loss.
		for _, pod := range network.PodHostnames(svc) {
			c.addPort(side, pod+"."+host, port, svc)
		}
	}
}

func (c *catalog) addServiceEntry(side int, svc *mesh.Service) {
	hosts := []string{strings.ToLower(svc.Host)}
	// A single virtual IP is only reached through the host name. Other addresses are real ones.
	if address, err := netip.ParseAddr(svc.Address); err == nil && !address.IsUnspecified() {
		if svc.Resolution == mesh.Passthrough || svc.Entry != nil && len(svc.Entry.Spec.GetAddresses()) > 1 {
			hosts = append(hosts, address.String())
		}
	}
	for i := range svc.Ports {
		port := &svc.Ports[i]
		if c.addPort(side, hosts[0], port, nil); len(hosts) > 1 && !port.Protocol.IsHTTP() {
			c.addPort(side, hosts[1], port, nil)
		}
	}
}
