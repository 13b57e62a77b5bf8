package groundtruth

import (
	"fmt"
	"slices"
)

// edit changes a config at random, and describes the change. It returns "" if the mesh has nothing for it to change.
type edit func(*mesh, dice, *config) string

var edits = []edit{
	(*mesh).deleteService, (*mesh).deleteService, (*mesh).renumberPort, (*mesh).hideService, (*mesh).stopServer,
	(*mesh).addSidecar, (*mesh).addSidecar, (*mesh).addPolicy, (*mesh).addPolicy, (*mesh).requireMutualTLS,
	(*mesh).blockUnknownHosts, (*mesh).removeRoute, (*mesh).denyNamespace, (*mesh).isolateServer,
}

func (m *mesh) randomEdit(d dice) (head *config, description string) {
	for description == "" {
		head = m.base.clone()
		description = pick(d, edits)(m, d, head)
	}
	return head, description
}

func (m *mesh) inClusterServices() []*service {
	return filter(m.services, func(s *service) bool { return s.backend != nil && s.kind != alias })
}

func (m *mesh) deleteService(d dice, c *config) string {
	s := pick(d, filter(m.services, func(s *service) bool { return s.kind != internetHost }))
	c.deleted[s] = true
	return "delete " + s.host()
}

func (m *mesh) renumberPort(d dice, c *config) string {
	s := pick(d, m.inClusterServices())
	c.renumbered[s] = true
	return "change the port of " + s.host()
}

func (m *mesh) hideService(d dice, c *config) string {
	s := pick(d, m.inClusterServices())
	c.private[s] = true
	return "export " + s.host() + " only to its namespace"
}

func (m *mesh) stopServer(d dice, c *config) string {
	s := pick(d, m.inClusterServices())
	c.stopped[s.backend] = true
	return "delete Deployment " + s.backend.String()
}

// addSidecar imports what a careful author knows of: most of the true calls, or random namespaces before there are any.
func (m *mesh) addSidecar(d dice, c *config) string {
	w := pick(d, filter(m.workloads, func(w *workload) bool { return w.proxy == sidecar && !w.isAbsent }))
	resource, name := sidecarResource{namespace: w.namespace, hosts: []string{"./*", "istio-system/*"}}, "default"
	if d.chance(40) {
		resource.app, name = w.name, w.name
	}
	if len(m.calls) == 0 {
		resource.hosts = append(resource.hosts, pick(d, m.namespaces).name+"/*")
	}
	for _, call := range m.calls {
		isSelected := call.client.namespace == w.namespace && (resource.app == "" || call.client == w)
		entry := call.to.namespace + "/" + call.to.host()
		if isSelected && call.to.kind != internetHost && !slices.Contains(resource.hosts, entry) && d.chance(80) {
			resource.hosts = append(resource.hosts, entry)
		}
	}
	c.sidecars[w.namespace+"/"+name] = resource
	return fmt.Sprintf("set Sidecar %s/%s to %v", w.namespace, name, resource.hosts)
}

func (m *mesh) pickServerInMesh(d dice) *service {
	return pick(d, filter(m.inClusterServices(), func(s *service) bool { return s.backend.proxy != noProxy }))
}

func (m *mesh) denyNamespace(d dice, c *config) string {
	server := m.pickServerInMesh(d).backend
	c.denied[server] = pick(d, m.namespaces[:3]).name
	return fmt.Sprintf("deny %s access to %s", c.denied[server], server)
}

func (m *mesh) isolateServer(d dice, c *config) string {
	server := pick(d, m.inClusterServices()).backend
	c.isolated[server] = true
	return "add a NetworkPolicy that opens " + server.String() + " only to its namespace"
}

func (m *mesh) addPolicy(d dice, c *config) string {
	s := m.pickServerInMesh(d)
	allowed := []string{s.namespace}
	for _, call := range m.calls {
		if call.to == s && call.client != internetClient && !slices.Contains(allowed, call.client.namespace) && d.chance(80) {
			allowed = append(allowed, call.client.namespace)
		}
	}
	c.allowed[s.backend] = allowed
	return fmt.Sprintf("allow only %v to reach %s", allowed, s.backend)
}

func (m *mesh) requireMutualTLS(d dice, c *config) string {
	ns := pick(d, m.namespaces[:3])
	if c.strict[ns.name] {
		return ""
	}
	c.strict[ns.name] = true
	return "require mutual TLS in " + ns.name
}

func (m *mesh) blockUnknownHosts(_ dice, c *config) string {
	if c.registryOnly {
		return ""
	}
	c.registryOnly = true
	return "set REGISTRY_ONLY"
}

func (m *mesh) removeRoute(d dice, c *config) string {
	s := pick(d, m.services)
	if !c.routed[s] {
		return ""
	}
	c.routed[s] = false
	return "remove the gateway's route to " + s.host()
}
