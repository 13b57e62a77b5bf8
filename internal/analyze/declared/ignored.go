package declared

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// newlyIgnored returns the new parts of Gateway API routes that istiod rejects, and that therefore have no VirtualService route.
func (c *checker) newlyIgnored(base *checker) (failures []*Failure) {
	for i := range c.Mesh.Snapshot.Routing {
		object := &c.Mesh.Snapshot.Routing[i]
		old := snapshot.Find(base.Mesh.Snapshot.Routing, object.Key())
		if len(dataplane.ParentsOf(object)) == 0 || old != nil && reflect.DeepEqual(old.Spec, object.Spec) {
			continue
		}
		for _, host := range hostsOf(object) {
			cause := c.whyIgnored(object, host)
			if cause.Text == "" || base.alreadyIgnored(object, host) {
				continue
			}
			f := &Failure{Host: host, Request: requestTo(host), Reason: RouteNotApplied, Cause: cause}
			f.Declaration = result.Declaration{Kind: result.NewRoute, Object: object.Ref()}
			f.Request.Source.External = true
			f.Request.Path = examplePath(object, cause.Field)
			failures = append(failures, f)
		}
	}
	return failures
}

// alreadyIgnored reports whether this mesh rejects an earlier version of a route, which can have another name.
func (c *checker) alreadyIgnored(object *snapshot.Routing, host string) bool {
	return slices.ContainsFunc(c.Mesh.Snapshot.Routing, func(old snapshot.Routing) bool {
		isEarlier := old.Key() == object.Key() || old.Namespace == object.Namespace && reflect.DeepEqual(old.Spec, object.Spec)
		return isEarlier && slices.Contains(hostsOf(&old), host) && c.whyIgnored(&old, host).Text != ""
	})
}

func hostsOf(object *snapshot.Routing) []string {
	if hosts := object.Hostnames(); len(hosts) > 0 {
		return hosts
	}
	return []string{"*"}
}

// examplePath returns a path of the HTTPRoute rule that contains a field, or else of the first rule.
func examplePath(object *snapshot.Routing, field string) string {
	spec, isHTTP := object.Spec.(*gatewayv1.HTTPRouteSpec)
	index := 0
	_, _ = fmt.Sscanf(field, "spec.rules[%d]", &index) // another field leaves the index at 0
	if !isHTTP || index >= len(spec.Rules) {
		return "/"
	}
	for _, m := range spec.Rules[index].Matches {
		if m.Path != nil && m.Path.Value != nil && strings.HasPrefix(*m.Path.Value, "/") {
			return *m.Path.Value
		}
	}
	return "/"
}

// whyIgnored explains why istiod rejects a backend of a route, or does not serve one of its hosts. The cause can be zero.
func (c *checker) whyIgnored(object *snapshot.Routing, host string) (cause result.Cause) {
	served, listener := c.attachment(object, host)
	for _, idle := range c.Mesh.Idle {
		if idle.Object != object.Ref() {
			continue
		}
		isParent := idle.Missing.Kind == snapshot.GatewayKind || idle.Missing.Kind == "Gateway" // knowsParents decides that
		isMissing := idle.Missing.IsZero() || isParent || c.Inventory().Object(inventory.KeyOf(idle.Missing)).Presence == inventory.Absent
		// A missing Service has a route, so a trace shows its failure.
		rejectsBackend := idle.Fails != "" && (idle.Missing.Kind == "ReferenceGrant" || idle.Missing.Kind == inferencepool.Kind)
		rejectsRoute := !served && !strings.HasPrefix(idle.Field, "spec.rules") && c.knowsParents(object)
		if isMissing && (rejectsBackend || rejectsRoute) {
			cause = cmp.Or(cause, result.Cause{Object: idle.Object, Field: idle.Field, Text: idle.Text})
		}
	}
	if cause.Text == "" && !served && !listener.IsZero() && c.knowsParents(object) {
		return result.Cause{Object: listener, Field: "spec.listeners", Text: "no listener accepts hostname " + host}
	}
	return cause
}

// attachment reports whether a host of a route might be served, and returns a Gateway that accepts any of its hosts.
func (c *checker) attachment(object *snapshot.Routing, host string) (served bool, gateway result.Ref) {
	own := map[snapshot.Key]bool{object.Key(): true}
	virtualServices(c.Mesh, func(_ *mesh.View, vs *mesh.VirtualService) {
		if !routespec.ComesFrom(vs, own) {
			return
		}
		for _, name := range gatewaysOf(vs) {
			served = served || len(c.servers()[name]) == 0 // the parent is a Service, or its pods are unknown
			for _, s := range c.servers()[name] {
				served = served || slices.ContainsFunc(s.Common(vs), func(common string) bool { return hostname.Overlap(common, host) })
				gateway = s.Gateway.Ref()
			}
		}
	})
	return served, gateway
}

// ParentKey returns the Gateway with the name and namespace of a route's parent.
func ParentKey(object *snapshot.Routing, parent gatewayv1.ParentReference) snapshot.Key {
	key := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: object.Namespace, Name: string(parent.Name)}
	if parent.Namespace != nil {
		key.Namespace = string(*parent.Namespace)
	}
	return key
}

// knowsParents reports whether the input decides if Istio's Gateways accept a route.
func (c *checker) knowsParents(object *snapshot.Routing) bool {
	for _, parent := range dataplane.ParentsOf(object) {
		key := ParentKey(object, parent)
		if parent.Kind != nil && *parent.Kind != "Gateway" || c.Inventory().AttachmentDoubt(c.Mesh.Snapshot, object.Key(), key).Reason != "" {
			return false
		}
		isIstio := func(g *snapshot.Config[*networking.Gateway]) bool { return inventory.KeyOf(g.Ref()) == key }
		gateway := snapshot.Find(c.Mesh.Snapshot.Routing, key)
		if gateway == nil && !c.IsAbsentGateway(key) {
			return false
		}
		if gateway != nil && (gateway.Placeholder() || !slices.ContainsFunc(c.Mesh.Views[0].Gateways, isIstio)) {
			return false
		}
	}
	return true
}

// newDelegates returns the routes that istiod starts to drop, because it cannot use their delegate.
func (c *checker) newDelegates(base *checker) (failures []*Failure) {
	known := map[string]bool{}
	virtualServices(base.Mesh, func(_ *mesh.View, vs *mesh.VirtualService) {
		for _, dropped := range vs.Dropped {
			known[dropped.Why] = true
		}
	})
	virtualServices(c.Mesh, func(_ *mesh.View, vs *mesh.VirtualService) {
		for _, dropped := range vs.Dropped {
			mayExist := dropped.Missing != "" && c.Inventory().Workloads(dropped.Missing).Presence != inventory.Absent
			if known[dropped.Why] || mayExist {
				continue
			}
			host := cmp.Or(vs.Spec.GetHosts()...)
			f := &Failure{Host: host, Request: requestTo(host), Reason: RouteNotApplied}
			f.Declaration = result.Declaration{Kind: result.NewRoute, Object: vs.Ref(), Field: dropped.Field}
			f.Cause = result.Cause{Object: vs.Ref(), Field: dropped.Field, Text: dropped.Why}
			f.Request.Source.External = !slices.Contains(gatewaysOf(vs), meshGateway)
			failures = append(failures, f)
		}
	})
	return failures
}
