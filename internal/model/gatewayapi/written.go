package gatewayapi

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// Origin is what a route was made of.
type Origin struct {
	Object       *snapshot.Meta
	Field        string   // "spec.rules[1].matches[0]"
	Destinations []string // the fields of its destinations, "spec.rules[1].backendRefs[0]"; nil: not known
	Pools        []Pool   // the InferencePools whose pickers it calls, or might call
}

// writtenAs are, by kind, the fields that people write for those of what istiod makes.
var writtenAs = map[string]map[string]string{
	httpRoute: fieldsOfRoute, grpcRoute: fieldsOfRoute, tlsRoute: fieldsOfRoute, tcpRoute: fieldsOfRoute,
	"Ingress":          {"spec.hosts": "spec.rules", "spec.http": "spec.rules"},
	"BackendTLSPolicy": {"spec.host": "spec.targetRefs", "spec.trafficPolicy.tls.mode": "spec.validation"},
}

var fieldsOfRoute = map[string]string{"spec.hosts": "spec.hostnames", "spec.http": "spec.rules", "spec.gateways": "spec.parentRefs"}

// fieldsOfMeshRoute: the hosts of a route for sidecars are those of its parents.
var fieldsOfMeshRoute = map[string]string{"spec.hosts": "spec.parentRefs", "spec.http": "spec.rules"}

// made is the metadata of an object that istiod makes of another.
func made(of *snapshot.Meta, kind, namespace, name string, annotations map[string]string) snapshot.Meta {
	return snapshot.Meta{
		Kind: kind, Namespace: namespace, Name: name, Annotations: annotations, Created: of.Created, Source: of.Source,
		MadeOf: &snapshot.Origin{Ref: of.Ref(), Fields: writtenAs[of.Kind]},
	}
}

// madeRoutes is made for the VirtualService of a route for a Gateway, or for sidecars.
func madeRoutes(of *snapshot.Meta, gateway, name, parents string) snapshot.Meta {
	meta := made(of, "VirtualService", of.Namespace, name, map[string]string{parentsKey: parents, semanticsKey: "gateway"})
	if gateway == meshGateway {
		meta.MadeOf.Fields = fieldsOfMeshRoute
	}
	return meta
}
