package cause

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/utils/ptr"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/discovery"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ignoredGatewayAPI returns the Gateway API resources that were written for a proxy's requests to some hosts,
// but that its istiod does not read (GWA-15).
func ignoredGatewayAPI(p *mesh.Proxy, hosts []string) (out []result.Cause) {
	for _, g := range p.ForeignGateways() {
		kind, _, _ := strings.Cut(g.Object.Kind, ".")
		out = append(out, result.Cause{Object: g.Object, Word: OtherRevision,
			Text: "this " + kind + " is ignored because its own or its namespace's istio.io/rev label selects revision " + g.Owner +
				", and the proxy uses revision " + p.View.Revision + ". Istio 1.29.5 and 1.30.2 serve the Gateways of all revisions"})
	}
	routing := p.View.Home.Snapshot.Routing
	for i := range routing {
		if o := &routing[i]; !p.View.Reads(&o.Meta) && isWrittenFor(p, o, hosts) {
			out = append(out, *discovery.Unread(p.View, &o.Meta))
		}
	}
	return out
}

// isWrittenFor reports whether a resource is meant to affect a proxy's requests to any of some hosts.
// It is false for a Gateway, which istiod reads whatever its label.
func isWrittenFor(p *mesh.Proxy, o *snapshot.Routing, hosts []string) bool {
	routing := p.View.Home.Snapshot.Routing
	switch spec := o.Spec.(type) {
	case *gw.ListenerSetSpec:
		namespace := string(ptr.Deref(spec.ParentRef.Namespace, gw.Namespace(o.Namespace)))
		parent := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(spec.ParentRef.Name)}
		return configures(p, parent) && slices.ContainsFunc(spec.Listeners, func(l gw.ListenerEntry) bool {
			return l.Hostname == nil || slices.ContainsFunc(hosts, func(host string) bool { return Covers(string(*l.Hostname), host) })
		})
	case *gw.BackendTLSPolicySpec:
		return slices.ContainsFunc(spec.TargetRefs, func(ref gw.LocalPolicyTargetReferenceWithSectionName) bool {
			return ref.Kind == "Service" && slices.Contains(hosts, p.View.KubernetesHost(string(ref.Name), o.Namespace))
		})
	case *gw.ReferenceGrantSpec:
		return slices.ContainsFunc(routing, func(from snapshot.Routing) bool {
			return needsGrant(&from, o.Namespace, spec) && (configures(p, from.Key()) || routesAny(p, &from, hosts))
		})
	case *gw.GatewayClassSpec: // istiod falls back to its built-in class of the same name
		return p.View.Flags.GatewayAPI.BuiltIn(o.Name) == "" && slices.ContainsFunc(routing, func(g snapshot.Routing) bool {
			gateway, isGateway := g.Spec.(*gw.GatewaySpec)
			return isGateway && string(gateway.GatewayClassName) == o.Name && hasPod(&g.Meta, gateway, p)
		})
	}
	return routesAny(p, o, hosts)
}

// routesAny reports whether a Gateway API route is written for a proxy's requests to any of some hosts.
func routesAny(p *mesh.Proxy, route *snapshot.Routing, hosts []string) bool {
	names := route.Hostnames()
	hasHost := len(names) == 0 || slices.ContainsFunc(hosts, func(host string) bool { return servesHost(names, host) })
	isOnListenerSet := slices.ContainsFunc(dataplane.ParentsOf(route), func(ref gw.ParentReference) bool {
		namespace := string(ptr.Deref(ref.Namespace, gw.Namespace(route.Namespace)))
		parent := snapshot.Key{Kind: string(ptr.Deref(ref.Kind, "")), Namespace: namespace, Name: string(ref.Name)}
		return parent.Kind == "ListenerSet" && configures(p, parent)
	})
	return hasHost && isOnListenerSet || slices.ContainsFunc(dataplane.IstioParents(p.View, route), func(parent snapshot.Key) bool {
		if parent.Kind == "Service" {
			return p.Kind != mesh.RouterProxy && slices.Contains(hosts, p.View.KubernetesHost(parent.Name, parent.Namespace))
		}
		return hasHost && configures(p, parent)
	})
}

// configures reports whether a Gateway or a ListenerSet gives a proxy listeners.
func configures(p *mesh.Proxy, parent snapshot.Key) bool {
	return p.Kind == mesh.RouterProxy && slices.ContainsFunc(p.View.Gateways, func(g *snapshot.Config[*networking.Gateway]) bool {
		if inventory.KeyOf(g.Ref()) != parent {
			return false
		}
		_, _, isBound := p.Bound(g)
		return isBound
	})
}

// hasPod reports whether a proxy is behind a Service of a Gateway that istiod does not convert (GWA-18).
func hasPod(gateway *snapshot.Meta, spec *gw.GatewaySpec, p *mesh.Proxy) bool {
	names := []string{gatewayapi.DefaultName(gateway.Name, spec)}
	for _, address := range spec.Addresses {
		names = append(names, address.Value)
	}
	return p.Namespace == gateway.Namespace && slices.ContainsFunc(p.Targets, func(t mesh.ServiceTarget) bool {
		return t.Service != nil && (slices.Contains(names, t.Service.Host) || slices.Contains(names, t.Service.Ref.Name))
	})
}

// needsGrant reports whether a grant names the kind and namespace of a resource, and the resource refers to the grant's namespace.
func needsGrant(from *snapshot.Routing, namespace string, grant *gw.ReferenceGrantSpec) bool {
	kind, _, _ := strings.Cut(from.Kind, ".")
	isNamed := slices.ContainsFunc(grant.From, func(f gw.ReferenceGrantFrom) bool {
		return string(f.Kind) == kind && string(f.Namespace) == from.Namespace
	})
	return isNamed && slices.ContainsFunc(referencedNamespaces(from.Spec), func(ns *gw.Namespace) bool {
		return ns != nil && string(*ns) == namespace
	})
}

// referencedNamespaces returns the namespace of each backend and certificate of a resource, or nil for its own namespace.
func referencedNamespaces(spec any) (out []*gw.Namespace) {
	for _, backend := range routespec.BackendRefs(spec) {
		out = append(out, backend.Namespace)
	}
	addCertificates := func(tls *gw.ListenerTLSConfig) {
		for _, ref := range ptr.Deref(tls, gw.ListenerTLSConfig{}).CertificateRefs {
			out = append(out, ref.Namespace)
		}
	}
	switch spec := spec.(type) {
	case *gw.GatewaySpec:
		for _, l := range spec.Listeners {
			addCertificates(l.TLS)
		}
	case *gw.ListenerSetSpec:
		for _, l := range spec.Listeners {
			addCertificates(l.TLS)
		}
	}
	return out
}
