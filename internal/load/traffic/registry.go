package traffic

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// registry indexes the names of one mesh.
type registry struct {
	mesh      *mesh.Mesh
	workloads []string                   // "namespace/name", as telemetry reports them
	defined   []string                   // likewise, all workloads with a template, whether or not they have pods
	hosts     []string                   // full hostnames, except those of placeholders
	services  map[string][]*mesh.Service // by naming.ShortName
	gateways  map[string]bool            // the hosts of their Services
	proxies   map[string]*mesh.Proxy     // one for each workload
	ambient   map[string]bool            // by workload
	names     *naming.Resolver           // nil before Attribute
}

// Attribute sets the meshes that records are matched against. Call it before Called and Gaps.
func (s *Seen) Attribute(base, head *mesh.Mesh) {
	s.coverage = s.Coverage(base)
	s.base, s.head = s.coverage.registry, registryOf(head)
	s.hosts = nil
	s.byClient = map[string][]int{}
	for i := range s.records {
		s.index(i)
	}
}

// index files a record under the workloads that can have sent it.
func (s *Seen) index(position int) {
	r := &s.records[position]
	s.hosts = append(s.hosts, s.coverage.hostsOf(r))
	for _, client := range s.sendersOf(r) {
		s.byClient[client] = append(s.byClient[client], position)
	}
}

func (s *Seen) sendersOf(r *Record) []string { return s.base.names.Senders(r.Namespace, r.Workloads) }

func workloadOf(p *mesh.Proxy) string { return p.Namespace + "/" + naming.ReportedName(p) }

func registryOf(m *mesh.Mesh) registry {
	r := registry{mesh: m, services: map[string][]*mesh.Service{}, names: naming.New(m), gateways: map[string]bool{}}
	r.proxies = map[string]*mesh.Proxy{}
	r.ambient = map[string]bool{}
	for name, pods := range mesh.PlainPods(m.Snapshot) {
		r.ambient[name] = slices.ContainsFunc(pods, mesh.IsAmbient)
		r.workloads = append(r.workloads, name)
	}
	for i := range m.Snapshot.Workloads {
		w := &m.Snapshot.Workloads[i]
		r.defined = append(r.defined, w.Namespace+"/"+w.Name)
	}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			name := workloadOf(p)
			r.workloads = append(r.workloads, name)
			r.proxies[name] = p
			for _, target := range p.Targets {
				if p.Kind == mesh.RouterProxy {
					r.gateways[target.Service.Host] = true
				}
			}
		}
		for _, svc := range view.Services {
			short := naming.ShortName(svc.Host)
			r.services[short] = append(r.services[short], svc)
			if svc.Labels[snapshot.PlaceholderLabel] == "" {
				r.hosts = append(r.hosts, svc.Host)
			}
		}
	}
	return r
}

func (r *registry) resolve(to destination, namespace string) *naming.Destination {
	return r.names.Destination(to.host, to.port, namespace)
}

// serves reports whether the mesh has a service for a destination, as named by a client in the namespace.
func (r *registry) serves(to destination, namespace string) bool {
	return r.resolve(to, namespace).Served
}

type clientSet map[string]bool

func clientsOf(workloads []string) clientSet {
	known := clientSet{}
	for _, workload := range workloads {
		for _, name := range ClientNames(workload) {
			known[name] = true
		}
	}
	return known
}

func (s *Seen) sentBy(c clientSet, r *Record) bool {
	return slices.ContainsFunc(s.sendersOf(r), func(name string) bool { return c[name] })
}

// Strangers returns the observed clients that are neither among the workloads ("namespace/name") nor defined in the head,
// and the total number of observed clients. The clients of an access log are pods.
func (s *Seen) Strangers(workloads []string) (strangers []string, all int) {
	known, counted := clientsOf(slices.Concat(workloads, s.head.defined)), map[string]bool{}
	for i := range s.records {
		r := &s.records[i]
		if !counted[r.client()] && r.Workloads[0] != unknown && r.Workloads[0] != "" && !s.sentBy(known, r) {
			strangers = append(strangers, strings.TrimPrefix(r.client(), "/"))
		}
		counted[r.client()] = true
	}
	slices.Sort(strangers)
	return strangers, len(counted)
}

// Nowhere returns the observed hosts that look like Service names but are not among the full hostnames given.
func (s *Seen) Nowhere(services []string) (hosts []string) {
	known, namespaces := map[string]bool{unknown: true}, map[string]bool{}
	for _, host := range services {
		short := naming.ShortName(host)
		known[short] = true
		if name, namespace, _ := strings.Cut(short, "."); short != host {
			namespaces[namespace], known[name+"."] = true, true // the latter for clients of an unknown namespace
		}
	}
	for i := range s.records {
		r := &s.records[i]
		short := naming.ShortName(r.Host)
		_, parent, dotted := strings.Cut(short, ".")
		isService := !dotted && !isIP(short) || namespaces[parent] || short != r.Host
		if isService && !r.unrouted && !known[short] && !known[parent] && !known[short+"."+r.Namespace] {
			hosts = append(hosts, r.Host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
