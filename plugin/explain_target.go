package plugin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// resolveTarget reads a target such as shop/cart or deploy/cart-v1 as the other commands do, unless it also is a host with a path.
func (o *explainOptions) resolveTarget(g *global, m *audit.Mesh, clientNamespace, typed string) error {
	first, _, hasSlash := strings.Cut(typed, "/")
	if !hasSlash || strings.ContainsAny(first, ".:") || isHost(m, first, clientNamespace) {
		return nil
	}
	parts := strings.Split(typed, "/")
	const shortest, longest = 2, 3 // NAMESPACE/NAME or TYPE/NAME, and NAMESPACE/TYPE/NAME
	for length := shortest; length <= min(longest, len(parts)); length++ {
		name, _, _ := strings.Cut(strings.Join(parts[:length], "/"), ":")
		hosts := servicesNamed(m.Snapshot, name, clientNamespace)
		if len(hosts) > 1 {
			return usageError("%s matches several Services. Specify %s", name, alternatives(hosts))
		}
		if len(hosts) == 1 {
			g.notef("note: reading %s as the host %s.", name, hosts[0])
			return o.ask(hosts[0] + strings.TrimPrefix(typed, name))
		}
	}
	return nil
}

func isHost(m *audit.Mesh, name, namespace string) bool {
	return slices.ContainsFunc(m.Views, func(view *mesh.View) bool {
		return len(view.ServicesByHost(name))+len(view.ServicesByHost(name+"."+namespace+".svc."+view.Domain)) > 0
	})
}

// servicesNamed returns NAME.NAMESPACE for the Services that have a name, or else for those that select the pods with that name.
// A match in the preferred namespace hides the others.
func servicesNamed(snap *snapshot.Snapshot, name, preferred string) []string {
	candidates, _ := candidatesFor(name, audit.Selection{}) // an invalid name has none
	var named, selecting []*snapshot.Meta
	for _, c := range candidates {
		_, pods := c.lookUp(snap)
		for i := range snap.Services {
			svc := &snap.Services[i]
			isBackend := func(p *snapshot.Pod) bool {
				return p.Namespace == svc.Namespace && snapshot.Selects(svc.Spec.Selector, p.Labels)
			}
			if svc.Name == c.service && cmp.Or(c.Namespace, svc.Namespace) == svc.Namespace {
				named = append(named, &svc.Meta)
			} else if slices.ContainsFunc(pods, isBackend) {
				selecting = append(selecting, &svc.Meta)
			}
		}
	}
	if len(named) == 0 {
		named = selecting
	}
	hasPreferred := slices.ContainsFunc(named, func(svc *snapshot.Meta) bool { return svc.Namespace == preferred })
	var hosts []string
	for _, svc := range named {
		if !hasPreferred || svc.Namespace == preferred {
			hosts = append(hosts, svc.Name+"."+svc.Namespace)
		}
	}
	return hosts
}
