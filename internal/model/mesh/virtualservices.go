package mesh

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/apifields"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// meshGateway is the gateway name of sidecars.
const meshGateway = "mesh"

// virtualServices fills VirtualServices: full names, delegates merged in, in
// order of creation, name and namespace (VIS-5 to VIS-7; Istio
// pilot/pkg/model/virtualservice_controller.go).
func (v *View) virtualServices(snap *snapshot.Snapshot) {
	delegates, unread := map[podKey]*VirtualService{}, map[podKey]string{}
	var roots []*VirtualService
	for i := range snap.VirtualServices {
		written := &snap.VirtualServices[i]
		if written.Spec == nil {
			continue
		}
		if !v.reads(&written.Meta) {
			unread[podKey{written.Namespace, written.Name}] = v.whyUnread(&written.Meta)
			continue
		}
		vs := v.resolved(written)
		if len(vs.Spec.GetHosts()) == 0 {
			delegates[podKey{vs.Namespace, vs.Name}] = vs
			continue
		}
		roots = append(roots, vs)
	}
	slices.SortStableFunc(roots, func(a, b *VirtualService) int { return byCreation(a.Meta, b.Meta) })
	for _, vs := range roots {
		vs.mergeDelegates(delegates, unread, roots)
	}
	v.VirtualServices = roots
}

// resolved copies a VirtualService with full names and its effective exportTo.
func (v *View) resolved(written *snapshot.Config[*networking.VirtualService]) *VirtualService {
	spec := proto.CloneOf(apifields.Known(v.Version, written.Spec))
	r := nameResolver{namespace: written.Namespace, domain: v.Domain}
	r.hosts(spec.Hosts)
	r.gateways(spec.Gateways)
	for _, route := range spec.Http {
		r.http(route)
	}
	for _, route := range spec.Tcp {
		for _, match := range route.GetMatch() {
			r.gateways(match.GetGateways())
		}
		for _, w := range route.GetRoute() {
			r.destination(w.GetDestination())
		}
	}
	for _, route := range spec.Tls {
		for _, match := range route.GetMatch() {
			r.gateways(match.GetGateways())
		}
		for _, w := range route.GetRoute() {
			r.destination(w.GetDestination())
		}
	}
	exportTo := spec.GetExportTo()
	if len(exportTo) == 0 {
		exportTo = v.defaultExportTo(v.Config.GetDefaultVirtualServiceExportTo())
	}
	vs := &VirtualService{Meta: &written.Meta, Spec: spec}
	for _, name := range exportTo {
		if name == "." {
			name = written.Namespace
		}
		if !slices.Contains(vs.ExportTo, name) {
			vs.ExportTo = append(vs.ExportTo, name)
		}
	}
	return vs
}

// nameResolver makes the names of an object full (VIS-7; Istio
// pilot/pkg/model/config.go).
type nameResolver struct{ namespace, domain string }

func (r nameResolver) hosts(hosts []string) {
	for i, host := range hosts {
		hosts[i] = r.host(host)
	}
}

func (r nameResolver) gateways(gateways []string) {
	for i, gateway := range gateways {
		if gateway != meshGateway {
			gateways[i] = r.gateway(gateway)
		}
	}
}

func (r nameResolver) http(route *networking.HTTPRoute) {
	for _, match := range route.GetMatch() {
		r.gateways(match.GetGateways())
	}
	for _, w := range route.GetRoute() {
		r.destination(w.GetDestination())
	}
	r.destination(route.GetMirror())
	for _, mirror := range route.GetMirrors() {
		r.destination(mirror.GetDestination())
	}
}

func (r nameResolver) destination(d *networking.Destination) {
	if d != nil {
		d.Host = r.host(d.Host)
	}
}

// host expands a name without a dot; "", "*" and addresses stay.
func (r nameResolver) host(name string) string {
	if name == "" || name == "*" || strings.Contains(name, ".") {
		return name
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return name
	}
	return name + "." + r.namespace + ".svc." + r.domain
}

// gateway makes "namespace/name" of "name", "./name", or the old "name.namespace…".
func (r nameResolver) gateway(name string) string {
	if before, after, found := strings.Cut(name, "/"); found {
		if before == "." {
			return r.namespace + "/" + after
		}
		return name
	}
	short, rest, dotted := strings.Cut(name, ".")
	if !dotted {
		return r.namespace + "/" + name
	}
	namespace, _, _ := strings.Cut(rest, ".")
	return namespace + "/" + short
}

// ResolveHost makes a destination's or DestinationRule's short host name full,
// as seen from a namespace (VIS-7).
func (v *View) ResolveHost(host, namespace string) string {
	return nameResolver{namespace: namespace, domain: v.Domain}.host(host)
}

// DroppedRoute is an http route that istiod leaves out, as its delegate gives none.
type DroppedRoute struct {
	Field   string // "spec.http[0]"
	Why     string // "delegate shop/cart does not exist"
	Missing string // namespace of a delegate that does not exist; empty: there is one

	MissingName string // name of that delegate
}

// String is the field with the reason.
func (d DroppedRoute) String() string { return d.Field + ": " + d.Why }

// mergeDelegates replaces the routes that delegate by the delegates' routes; one
// whose delegate is missing or not visible is dropped (VIS-6). unread says why istiod does not
// read others.
func (vs *VirtualService) mergeDelegates(delegates map[podKey]*VirtualService, unread map[podKey]string, roots []*VirtualService) {
	delegating := func(r *networking.HTTPRoute) bool { return r.GetDelegate() != nil }
	if !slices.ContainsFunc(vs.Spec.Http, delegating) {
		return
	}
	var merged []*networking.HTTPRoute
	for i, route := range vs.Spec.Http {
		reference := route.GetDelegate()
		if reference == nil {
			merged, vs.places = append(merged, route), append(vs.places, i)
			continue
		}
		key := podKey{firstNonEmpty(reference.GetNamespace(), vs.Namespace), reference.GetName()}
		drop := func(why string) *DroppedRoute {
			vs.Dropped = append(vs.Dropped, DroppedRoute{Field: "spec.http[" + strconv.Itoa(i) + "]", Why: "delegate " + key.namespace + "/" + key.name + why})
			return &vs.Dropped[len(vs.Dropped)-1]
		}
		delegate := delegates[key]
		if delegate == nil {
			if slices.ContainsFunc(roots, func(root *VirtualService) bool { return root.Namespace == key.namespace && root.Name == key.name }) {
				drop(" sets spec.hosts, which is not allowed in a delegate")
			} else if why := unread[key]; why != "" {
				drop(" is ignored by istiod: " + why)
			} else {
				dropped := drop(" does not exist")
				dropped.Missing = key.namespace
				dropped.MissingName = key.name
			}
			continue
		}
		if !slices.Contains(delegate.ExportTo, "*") && !slices.Contains(delegate.ExportTo, vs.Namespace) {
			drop(" is not exported to " + vs.Namespace)
			continue
		}
		root := proto.CloneOf(route)
		root.Delegate = nil
		for j, sub := range delegate.Spec.GetHttp() {
			m := mergeRoute(root, proto.CloneOf(sub))
			if m == nil {
				drop(" spec.http[" + strconv.Itoa(j) + "]: the delegate route's match conflicts with the root VirtualService")
				continue
			}
			vs.setOrigin(len(merged), gatewayapi.Origin{Object: delegate.Meta, Field: "spec.http[" + strconv.Itoa(j) + "]"})
			merged, vs.places = append(merged, m), append(vs.places, i)
		}
	}
	vs.Spec.Http = merged
}
