package reach

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// isMeshGateway reports whether a pod only forwards requests, so that the ports of its Service are not destinations.
func isMeshGateway(pod *dataplane.Pod) bool { return pod.IsGateway() || pod.IsAmbientGateway() }

// ingressDestinations returns the union of both meshes' destinations for clients outside the mesh.
func (c *Comparison) ingressDestinations() (list []*Destination) {
	for _, client := range c.Clients {
		if client.Kind == GatewayClient {
			list = append(list, c.gatewayDestinations(client)...)
		}
	}
	type exposedPort struct {
		entry  dataplane.Entry
		port   int
		scheme dataplane.Scheme
	}
	seen := map[exposedPort]bool{}
	for _, network := range c.Networks {
		for _, svc := range network.Services() {
			if svc.Exposure() == dataplane.ClusterOnly || slices.ContainsFunc(network.Backends(svc), isMeshGateway) ||
				slices.ContainsFunc(network.Backends(svc), c.isRetiredController) {
				continue
			}
			entry := dataplane.Entry{Namespace: svc.Namespace, Service: svc.Name, Exposure: svc.Exposure(), Cluster: svc.Cluster}
			for _, port := range network.DeclaredPorts(svc) {
				if key := (exposedPort{entry, port.Number, dataplane.SchemeOf(port.Protocol)}); !seen[key] {
					seen[key] = true
					list = append(list, c.exposedDestination(newDestination(key.scheme, network.Host(svc), port.Number, nil), entry))
				}
			}
		}
	}
	return list
}

func (c *Comparison) exposedDestination(d *Destination, entry dataplane.Entry) *Destination {
	d.client, d.Request.Entry = c.external, entry
	for side, network := range c.Networks {
		if svc := network.In(entry.Cluster).Service(entry.Namespace, entry.Service); svc != nil {
			ports := network.DeclaredPorts(svc)
			if i := slices.IndexFunc(ports, func(p *mesh.Port) bool { return p.Number == d.Request.Port }); i >= 0 {
				d.Ports[side] = ports[i]
			}
		}
	}
	return d
}

// server is one way to connect to a gateway.
type server struct {
	entry       dataplane.Entry
	port        int
	scheme      dataplane.Scheme
	certificate bool
	subject     string
}

// gatewayDestinations combines the servers of a gateway with its hosts. A host of one server is also
// tried on the others that accept it: a catch-all redirect on port 80 serves every HTTPS host.
func (c *Comparison) gatewayDestinations(client *Client) (list []*Destination) {
	var servers []server
	hosts, accepted := &orderedSet{}, map[server]*orderedSet{}
	for side, pod := range client.Pods {
		if pod == nil {
			continue
		}
		network := c.Networks[side]
		for chain := range network.Analyzer.ChainMatches(network.Envoy(pod, calls.Direct)) {
			names := chainHosts(chain)
			for _, name := range slices.Concat(chain.ServerNames, names) {
				hosts.add(hostOf(name))
			}
			if len(chain.ServerNames) > 0 {
				names = chain.ServerNames
			}
			for _, s := range serversFor(network, pod, chain) {
				if accepted[s] == nil {
					servers, accepted[s] = append(servers, s), &orderedSet{}
				}
				for _, name := range names {
					accepted[s].add(hostOf(name))
				}
			}
		}
	}
	for _, s := range servers {
		for _, host := range hosts.list {
			if accepted[s].match(host) != "" && (s.scheme != dataplane.TCP || host == "*") {
				d := newDestination(s.scheme, host, s.port, hosts)
				d.avoidNamedHosts(func(host string) bool { return hosts.has[host] })
				d.client, d.Request.Entry, d.Request.Certificate, d.Request.Subject = client, s.entry, s.certificate, s.subject
				list = append(list, d)
				list = append(list, c.inBackendProtocols(d)...)
			}
		}
	}
	return list
}

// inBackendProtocols returns a copy of a gateway's TCP destination for each HTTP-based protocol that its backends require.
func (c *Comparison) inBackendProtocols(d *Destination) (copies []*Destination) {
	schemes := []dataplane.Scheme{d.Request.Scheme}
	for side, pod := range d.client.Pods {
		if pod == nil {
			continue
		}
		scheme := c.Networks[side].AsBackendProtocol(d.client.Request(d.Request, side)).Scheme
		if !slices.Contains(schemes, scheme) {
			schemes = append(schemes, scheme)
			other := *d
			other.Request.Scheme = scheme
			copies = append(copies, &other)
		}
	}
	return copies
}

// chainHosts returns the domains of an HTTP chain, or "*" for a TCP chain that matches any SNI.
func chainHosts(chain *calls.ChainMatch) (hosts []string) {
	if !chain.HTTP && len(chain.ServerNames) == 0 {
		return []string{"*"}
	}
	for _, domains := range chain.Domains {
		hosts = append(hosts, domains...)
	}
	return hosts
}

func schemeFor(chain *calls.ChainMatch, tls bool) dataplane.Scheme {
	switch {
	case chain.HTTP && tls:
		return dataplane.HTTPS
	case chain.HTTP:
		return dataplane.HTTP
	case tls:
		return dataplane.TLS
	}
	return dataplane.TCP
}

// serversFor returns the ways in which a client can reach a filter chain of a gateway.
func serversFor(network *dataplane.Network, gateway *dataplane.Pod, chain *calls.ChainMatch) (servers []server) {
	port, subjects := int(chain.Address.Port()), chain.Subjects
	if len(subjects) == 0 {
		subjects = []string{""}
	}
	add := func(entry dataplane.Entry, port int, tls bool) {
		for _, subject := range subjects {
			servers = append(servers, server{entry, port, schemeFor(chain, tls), chain.ClientCertificate, subject})
		}
	}
	for _, point := range network.EntryPoints(gateway) {
		if point.TargetPort == port {
			add(point.Entry, point.Port, chain.TLS || network.Balancer(gateway, &point).RequiresTLS())
		}
	}
	if len(servers) == 0 && network.UsesPodAddress(gateway) {
		add(dataplane.Entry{PodAddress: true}, port, chain.TLS)
	}
	return servers
}
