package diff

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// refusal is what has a part of an object of the Gateway API come to nothing on one side
// alone.
type refusal struct {
	field string // "spec.listeners[1].tls.certificateRefs[0]"
	by    []object
}

// ofAll reports that nothing is made of the whole object: not of one of its listeners or
// backends alone.
func (r *refusal) ofAll() bool {
	return !strings.HasPrefix(r.field, "spec.listeners") && !strings.Contains(r.field, "backendRefs")
}

// refusals are those of the meshes, by the object.
func (c *comparer) refusals() map[object][]refusal {
	if c.refused != nil {
		return c.refused
	}
	c.refused = map[object][]refusal{}
	same := func(a, b result.Idle) bool {
		return objectOf(a.Object) == objectOf(b.Object) && a.Field == b.Field && a.Rule == b.Rule &&
			objectOf(a.By) == objectOf(b.By) && objectOf(a.Missing) == objectOf(b.Missing)
	}
	for _, s := range [][2]*side{{c.base, c.head}, {c.head, c.base}} {
		for _, idle := range s[0].Idle {
			if slices.ContainsFunc(s[1].Idle, func(other result.Idle) bool { return same(idle, other) }) {
				continue
			}
			of := objectOf(idle.Object)
			c.refused[of] = append(c.refused[of], refusal{idle.Field, c.refusedBy(&idle)})
		}
	}
	return c.refused
}

// refusedBy is the object itself where it changed what it asks for.
func (c *comparer) refusedBy(idle *result.Idle) (out []object) {
	if i, changed := c.inputs.byObject[objectOf(idle.Object)]; changed && slices.ContainsFunc(c.out.Inputs[i].Fields, asks) {
		return []object{objectOf(idle.Object)}
	}
	if !idle.By.IsZero() {
		out = append(out, objectOf(idle.By))
	}
	for o := range c.inputs.byObject {
		if idle.Missing.Kind == "ReferenceGrant" && o.kind == "ReferenceGrant" && o.namespace == idle.Missing.Namespace {
			out = append(out, o)
		}
	}
	return out
}

// asks reports a change of the listeners that a route is for.
func asks(f result.FieldChange) bool {
	return strings.HasPrefix(f.Path, "spec.parentRef") || strings.HasPrefix(f.Path, "spec.hostnames")
}

// refusalEvidence is what refuses the listeners and routes that a resource of a gateway
// is there for: a grant that is gone, a Gateway that no longer takes them. Where that is
// not told, a route configuration comes and goes with its listener, not with its routes.
func (c *comparer) refusalEvidence(x *pairView, f *found) (out []object) {
	if f.Type != "lds" && f.Type != "rds" {
		return nil
	}
	note := func(of object, field string) {
		for _, r := range c.refusals()[of] {
			if r.ofAll() || field != "" && strings.HasPrefix(r.field, field) {
				out = append(out, r.by...)
			}
		}
	}
	var listeners []object
	for _, of := range []struct {
		*side
		*result.Resource
	}{{c.base, f.base}, {c.head, f.head}} {
		if of.Resource == nil {
			continue
		}
		for _, id := range of.Because {
			if int(id) < len(of.Reasons) {
				reason := of.Reasons[id]
				note(objectOf(reason.Object), reason.Field)
				listeners = append(listeners, objectOf(reason.Object))
			}
		}
	}
	for _, part := range slices.Concat(f.Before, f.After) {
		note(objectOf(part.By), "")
	}
	if len(c.changed(out)) == 0 && f.Type == "rds" && f.Part == nil && c.isRouter(x) {
		return listeners
	}
	return out
}

// deployerEvidence is the objects of the Gateway API by which istiod makes the services
// that the change is sent for: the Gateway whose pods one selects, and its ListenerSets.
func (c *comparer) deployerEvidence(x *pairView, f *found) []object {
	return c.deployersByService.all(c.serviceEvidence(x, f), c.deployersOf)
}

func (c *comparer) deployersOf(service object) (out []object) {
	for _, s := range c.selections(service) {
		gateway := object{gatewayKind, service.namespace, s.Spec.Selector["gateway.networking.k8s.io/gateway-name"], service.cluster}
		if gateway.name == "" {
			continue
		}
		out = append(out, gateway)
		for o := range c.inputs.byObject {
			if o.kind == "ListenerSet" && c.parentOf(o) == gateway {
				out = append(out, o)
			}
		}
	}
	return out
}

// parentOf is the Gateway that a ListenerSet is for.
func (c *comparer) parentOf(set object) object {
	var content struct {
		Spec struct {
			ParentRef struct{ Name, Namespace string }
		}
	}
	for _, s := range []*side{c.head, c.base} {
		if is := s.object(set); is != nil && json.Unmarshal(is.Content, &content) == nil {
			break
		}
	}
	parent := object{gatewayKind, content.Spec.ParentRef.Namespace, content.Spec.ParentRef.Name, set.cluster}
	if parent.namespace == "" {
		parent.namespace = set.namespace
	}
	return parent
}
