package hostreport

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/discovery"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

// definition is a resource of the input that lists a host.
type definition struct {
	host    string
	object  result.Ref
	role    role
	ignored *result.Cause // why istiod does not use the resource; nil if it does
}

// role orders definitions. A name means the host of its first definition.
type role int

const (
	serviceRole role = iota
	routeRole
	gatewayRole
)

// Find returns the host that the first of some spellings means. A spelling can be short, such as NAME.NAMESPACE.
// If nothing lists or routes to any spelling, Find returns the most specific wildcard that covers one.
func (r *Reporter) Find(spellings ...string) (host string, found bool) {
	names := r.expand(spellings)
	for _, role := range []role{serviceRole, routeRole, gatewayRole} {
		for _, name := range names {
			if r.isDefined(name, role) {
				return name, true
			}
		}
	}
	if position := slices.IndexFunc(names, r.isDestination); position >= 0 {
		return names[position], true
	}
	var wildcards []string
	for _, view := range r.mesh.Views {
		for _, d := range r.definitions[view] {
			if hostname.IsWildcard(d.host) && d.host != "*" && d.role != gatewayRole {
				wildcards = append(wildcards, d.host)
			}
		}
	}
	for _, spelling := range spellings {
		if wildcard, covers := hostname.MostSpecific(normalize(spelling), wildcards); covers {
			return wildcard, true
		}
	}
	return "", false
}

func normalize(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// expand applies the cluster's search domains. istiod keeps the case of a ServiceEntry's hosts, so each spelling is also kept.
func (r *Reporter) expand(spellings []string) (names []string) {
	for _, spelling := range spellings {
		name := normalize(spelling)
		names = append(names, spelling, name)
		for _, view := range r.mesh.Views {
			names = append(names, name+".svc."+view.Domain, name+"."+view.Domain)
		}
	}
	return slices.Compact(names)
}

func (r *Reporter) isDefined(host string, role role) bool {
	return slices.ContainsFunc(r.mesh.Views, func(view *mesh.View) bool {
		return slices.ContainsFunc(r.definitions[view], func(d definition) bool { return d.host == host && d.role == role })
	})
}

// isDestination reports whether a route leads to a host that nothing defines.
func (r *Reporter) isDestination(host string) bool {
	reader := hostxds.NewReader(r.audit, host)
	for i := range r.audit.Groups {
		if len(reader.Of(&r.audit.Groups[i]).MissingClusters) > 0 {
			return true
		}
	}
	return false
}

// definitionsOf returns the resources that list a host, and the routes whose wildcards cover it.
// It includes Gateways only if nothing else lists the host.
func (r *Reporter) definitionsOf(view *mesh.View, host string) (found []definition) {
	isListed := false
	for _, d := range r.definitions[view] {
		coversHost := d.role == routeRole && d.host != "*" && hostname.Within(host, d.host)
		if d.host == host || coversHost {
			found = append(found, d)
		}
		isListed = isListed || d.host == host && d.role != gatewayRole
	}
	if isListed {
		found = slices.DeleteFunc(found, func(d definition) bool { return d.role == gatewayRole })
	}
	return found
}

// usedDefinitions lists the hosts of the resources that an istiod uses.
func usedDefinitions(view *mesh.View) (list []definition) {
	for _, svc := range view.Services {
		list = append(list, definition{host: svc.Host, object: svc.Ref, role: serviceRole})
	}
	for _, vs := range view.VirtualServices {
		for _, host := range vs.Spec.GetHosts() {
			list = append(list, definition{host: normalize(host), object: vs.Ref(), role: routeRole})
		}
	}
	for _, gateway := range view.Gateways {
		for _, server := range gateway.Spec.GetServers() {
			for _, host := range server.GetHosts() {
				withoutNamespace := host[strings.IndexByte(host, '/')+1:]
				list = append(list, definition{host: normalize(withoutNamespace), object: gateway.Ref(), role: gatewayRole})
			}
		}
	}
	return list
}

// ignoredDefinitions lists the hosts of the resources that an istiod does not use.
func (r *Reporter) ignoredDefinitions(view *mesh.View) (list []definition) {
	add := func(why *result.Cause, role role, hosts ...string) {
		for _, host := range hosts {
			if why != nil {
				list = append(list, definition{host: normalize(host), object: why.Object, role: role, ignored: why})
			}
		}
	}
	for _, cluster := range r.mesh.Snapshot.Clusters() {
		for i := range cluster.Services {
			svc := &cluster.Services[i]
			add(discovery.Unselected(view, &svc.Meta), serviceRole, view.KubernetesHost(svc.Name, svc.Namespace))
		}
		for i := range cluster.ServiceEntries {
			entry := &cluster.ServiceEntries[i]
			add(discovery.Unread(view, &entry.Meta), serviceRole, entry.Spec.GetHosts()...)
		}
		for i := range cluster.VirtualServices {
			vs := &cluster.VirtualServices[i]
			for _, host := range vs.Spec.GetHosts() {
				add(discovery.Unread(view, &vs.Meta), routeRole, view.ResolveHost(host, vs.Namespace))
			}
		}
		for i := range cluster.Routing {
			route := &cluster.Routing[i]
			if hosts := route.Hostnames(); len(hosts) > 0 {
				add(r.unattached(view, &route.Meta), routeRole, hosts...)
			}
		}
	}
	return list
}

// unattached returns why istiod generates nothing from a Gateway API resource, or nil.
func (r *Reporter) unattached(view *mesh.View, m *snapshot.Meta) *result.Cause {
	for _, idle := range r.mesh.Idle {
		isAboutParents := idle.Field == "" || strings.HasPrefix(idle.Field, "spec.parentRefs") || idle.Field == "spec.hostnames"
		if isAboutParents && idle.Object == m.Ref() {
			return new(notAttached(result.Cause{Object: idle.Object, Field: idle.Field, Text: idle.Text}))
		}
	}
	return discovery.Unselected(view, m)
}
