package traffic

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// registry indexes the names of one mesh.
type registry struct {
	mesh      *mesh.Mesh
	workloads []string                   // "namespace/name", as telemetry reports them
	idle      []string                   // likewise, the workloads that are scaled to zero
	defined   []string                   // likewise, all workloads with a template, whether or not they have pods
	hosts     []string                   // full hostnames, except those of placeholders
	services  map[string][]*mesh.Service // by shortName
	gateways  map[string]bool            // the hosts of their Services
	wildcards []*mesh.Service
	aliases   map[string][]string // full hostnames, by IP address or by the shortName of an ExternalName Service
}

// Attribute sets the meshes that records are matched against. Call it before Called and Gaps.
func (s *Seen) Attribute(base, head *mesh.Mesh) {
	s.base, s.head = registryOf(base), registryOf(head)
	s.findUnreported(base)
	s.findOtherNames(base)
}

// findOtherNames attributes the records that name a pod or its owner, instead of the workload that metrics report.
func (s *Seen) findOtherNames(m *mesh.Mesh) {
	s.otherNames = map[string][]string{}
	isWorkload := clientsOf(s.base.workloads)
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			workload := workloadOf(p)
			_, owner, _ := strings.Cut(p.Workload, "/")
			for _, name := range []string{p.Namespace + "/" + p.Name, p.Namespace + "/" + owner} {
				if s.byClient[name] != nil && !isWorkload[name] && !slices.Contains(s.otherNames[workload], name) {
					s.otherNames[workload] = append(s.otherNames[workload], name)
					s.base.workloads = append(s.base.workloads, name)
				}
			}
		}
	}
}

func workloadOf(p *mesh.Proxy) string {
	_, name, _ := strings.Cut(p.Workload, "/")
	return p.Namespace + "/" + cmp.Or(p.WorkloadName, name, p.Name)
}

func registryOf(m *mesh.Mesh) registry {
	r := registry{mesh: m, services: map[string][]*mesh.Service{}, aliases: map[string][]string{}, gateways: map[string]bool{}}
	for name := range mesh.PlainPods(m.Snapshot) {
		r.workloads = append(r.workloads, name)
	}
	for i := range m.Snapshot.Workloads {
		w := &m.Snapshot.Workloads[i]
		r.defined = append(r.defined, w.Namespace+"/"+w.Name)
		if w.Replicas == 0 && (w.Kind == "Deployment" || w.Kind == "StatefulSet") {
			r.idle = append(r.idle, w.Namespace+"/"+w.Name)
		}
	}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			r.workloads = append(r.workloads, workloadOf(p))
			for _, target := range p.Targets {
				if p.Kind == mesh.RouterProxy {
					r.gateways[target.Service.Host] = true
				}
			}
		}
		for _, svc := range view.Services {
			short := shortName(svc.Host)
			r.services[short] = append(r.services[short], svc)
			if svc.Labels[snapshot.PlaceholderLabel] == "" {
				r.hosts = append(r.hosts, svc.Host)
			}
			if strings.HasPrefix(svc.Host, "*") {
				r.wildcards = append(r.wildcards, svc)
			}
			if svc.ExternalName != "" {
				r.aliases[short] = append(r.aliases[short], svc.ExternalName)
			}
			for _, address := range append([]string{strings.TrimSuffix(svc.Address, "/32")}, svc.VIPs...) {
				if address != "0.0.0.0" {
					r.aliases[address] = append(r.aliases[address], svc.Host)
				}
			}
		}
	}
	return r
}

// serves reports whether the mesh has a service for a destination, as named by a client in the namespace.
func (r *registry) serves(to destination, namespace string) bool {
	candidates := slices.Concat(r.services[shortName(to.host)], r.services[to.host+"."+namespace])
	for _, host := range r.aliases[to.host] {
		candidates = append(candidates, r.services[shortName(host)]...)
	}
	for _, svc := range r.wildcards {
		if strings.HasSuffix(to.host, svc.Host[1:]) {
			candidates = append(candidates, svc)
		}
	}
	return slices.ContainsFunc(candidates, to.servedFor(namespace))
}

// servedFor tests whether a service has the destination's port and is exported to the namespace.
func (to destination) servedFor(namespace string) func(*mesh.Service) bool {
	return func(svc *mesh.Service) bool {
		exported := len(svc.ExportTo) == 0 || slices.ContainsFunc(svc.ExportTo, func(target string) bool {
			return target == "*" || target == namespace || target == "." && svc.Namespace == namespace
		})
		return exported && (to.port == 0 || svc.Port(to.port) != nil)
	}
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

func (c clientSet) sent(r *Record) bool {
	return slices.ContainsFunc(r.Workloads, func(name string) bool { return c[r.Namespace+"/"+name] })
}

// Strangers returns the observed clients that are neither among the workloads ("namespace/name") nor scaled to zero,
// and the total number of observed clients. The clients of an access log are pods.
func (s *Seen) Strangers(workloads []string) (strangers []string, all int) {
	known, counted := clientsOf(slices.Concat(workloads, s.head.idle)), map[string]bool{}
	for _, workload := range workloads {
		for _, name := range s.otherNames[workload] {
			known[name] = true
		}
	}
	for i := range s.records {
		r := &s.records[i]
		if !counted[r.client()] && r.Workloads[0] != unknown && r.Workloads[0] != "" && !known.sent(r) {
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
		short := shortName(host)
		known[short] = true
		if name, namespace, _ := strings.Cut(short, "."); short != host {
			namespaces[namespace], known[name+"."] = true, true // the latter for clients of an unknown namespace
		}
	}
	for i := range s.records {
		r := &s.records[i]
		short := shortName(r.Host)
		_, parent, dotted := strings.Cut(short, ".")
		isService := !dotted && !isIP(short) || namespaces[parent] || short != r.Host
		if isService && !known[short] && !known[parent] && !known[short+"."+r.Namespace] {
			hosts = append(hosts, r.Host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
