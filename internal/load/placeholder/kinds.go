package placeholder

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// kind describes how the resources of one kind depend on what the input lacks. TestEveryKindHasAnEntry keeps the table complete.
type kind struct {
	define  reader[*index]     // records what a manifest supplies
	policy  reader[*index]     // records a spec that can block requests at the pods that it selects
	clients reader[*meshIndex] // records the sidecars that a spec configures, and the hosts that it names for them
	fields  []field
	reason  string // why the kind needs no reader
}

// field is a part of a spec that can name a destination. TestEveryDestinationFieldHasAnEntry keeps the lists complete.
type field struct {
	path   string // Go field names; an entry covers everything below it
	index  reader[*index]
	reason string // why the field needs no reader
}

// meshConfigKind stands for the mesh configuration, which is no resource of its own.
const meshConfigKind = "MeshConfig"

// The reasons that several entries share.
const (
	ownName       = "it defines a name or address, and refers to nothing"
	requestValue  = "it matches or sets a value in a request"
	readByClients = "the kind's clients reader assumes a server for it"
	readByPolicy  = "the kind's policy reader reports an edit if the target is unknown"
	isCallout     = "dataplane.Network.MayBeSupplied makes a missing callout inconclusive, and coverage reports an edit that hides one"
	notInIstio    = "istiod does not implement it"
	notInMesh     = "it is resolved by DNS, without the service registry"
	noRequests    = "it does not depend on the pods or Services that the input lacks"
	onlyClients   = "its pods serve no requests, so they do not show that the input has the servers of a namespace"
	notModeled    = "it is not modeled, so every edit is already reported"
)

var policyTargets = []field{{path: "TargetRef", reason: readByPolicy}, {path: "TargetRefs", reason: readByPolicy}}

func withTargets(fields ...field) []field { return append(fields, policyTargets...) }

var kinds = map[string]kind{
	"VirtualService": {clients: read((*meshIndex).indexMeshRoute), fields: []field{
		{path: "Http.Route.Destination", index: istioDestination(protocolHTTP, routeUse)},
		{path: "Tls.Route.Destination", index: istioDestination(protocolTLS, routeUse)},
		{path: "Tcp.Route.Destination", index: istioDestination(protocolTCP, routeUse)},
		{path: "Http.Mirror", index: istioDestination(protocolHTTP, mirrorUse)},
		{path: "Http.Mirrors.Destination", index: istioDestination(protocolHTTP, mirrorUse)},
		{path: "Gateways", index: read((*index).addGatewayName)},
		{path: "Http.Delegate", index: read((*index).addDelegate)},
		{path: "Hosts", reason: readByClients},
		{path: "Http.Match", reason: requestValue},
		{path: "Tls.Match", reason: requestValue},
		{path: "Tcp.Match", reason: requestValue},
		{path: "Http.Redirect", reason: requestValue},
		{path: "Http.Rewrite", reason: requestValue},
	}},
	"HTTPRoute": {clients: serviceParents(protocolHTTP), fields: []field{
		{path: "ParentRefs", index: parentRef(protocolHTTP)},
		{path: "Rules.BackendRefs.BackendObjectReference", index: backendRef(protocolHTTP, routeUse)},
		{path: "Rules.Filters.RequestMirror.BackendRef", index: backendRef(protocolHTTP, mirrorUse)},
		{path: "Rules.Filters.ExternalAuth", reason: notInIstio},
		{path: "Rules.Filters.ExtensionRef", reason: notInIstio},
		{path: "Rules.Filters.RequestRedirect", reason: requestValue},
		{path: "Rules.Filters.URLRewrite", reason: requestValue},
		{path: "Rules.BackendRefs.Filters", reason: "istiod only modifies headers here"},
		{path: "Hostnames", reason: ownName},
		{path: "UseDefaultGateways", reason: notInIstio},
	}},
	"GRPCRoute": {clients: serviceParents(protocolHTTP), fields: []field{
		{path: "ParentRefs", index: parentRef(protocolHTTP)},
		{path: "Rules.BackendRefs.BackendObjectReference", index: backendRef(protocolGRPC, routeUse)},
		{path: "Rules.Filters.RequestMirror.BackendRef", index: backendRef(protocolGRPC, mirrorUse)},
		{path: "Rules.Filters.ExtensionRef", reason: notInIstio},
		{path: "Rules.Matches", reason: requestValue},
		{path: "Rules.BackendRefs.Filters", reason: "istiod only modifies headers here"},
		{path: "Hostnames", reason: ownName},
		{path: "UseDefaultGateways", reason: notInIstio},
	}},
	"TLSRoute": {clients: serviceParents(protocolTLS), fields: []field{
		{path: "ParentRefs", index: parentRef(protocolTLS)},
		{path: "Rules.BackendRefs.BackendObjectReference", index: backendRef(protocolTLS, routeUse)},
		{path: "Hostnames", reason: ownName},
		{path: "UseDefaultGateways", reason: notInIstio},
	}},
	"TCPRoute": {clients: serviceParents(protocolTCP), fields: []field{
		{path: "ParentRefs", index: parentRef(protocolTCP)},
		{path: "Rules.BackendRefs.BackendObjectReference", index: backendRef(protocolTCP, routeUse)},
		{path: "UseDefaultGateways", reason: notInIstio},
	}},
	"Ingress": {define: read((*index).addIngressGateway), fields: []field{
		{path: "Rules.HTTP.Paths.Backend.Service", index: read((*index).addIngressBackend)},
		{path: "Rules.HTTP.Paths.Backend.Resource", reason: notInIstio},
		{path: "DefaultBackend", reason: notInIstio},
		{path: "Rules.Host", reason: ownName},
		{path: "TLS.Hosts", reason: ownName},
	}},
	"ListenerSet": {fields: []field{
		{path: "ParentRef", index: read((*index).addListenerSetParent)},
		{path: "Listeners", reason: ownName},
	}},
	"Gateway": {define: read((*index).addGateway), fields: []field{{path: "Servers", reason: ownName}}},
	snapshot.GatewayKind: {define: read((*index).addKubernetesGateway), fields: []field{
		{path: "Listeners", reason: ownName},
		{path: "Addresses", reason: ownName},
		{path: "Infrastructure", reason: "it configures the generated pods"},
		{path: "TLS", reason: "package tlssecret checks certificates"},
	}},
	"BackendTLSPolicy": {reason: "it affects the routes to its target, which assume that Service", fields: []field{
		{path: "TargetRefs", reason: "a route to the target assumes it"},
		{path: "Validation", reason: "it describes a certificate"},
	}},
	"ReferenceGrant": {reason: "package inventory decides whether a missing grant exists"},
	"GatewayClass":   {reason: noRequests, fields: []field{{path: "ParametersRef", reason: notInIstio}}},
	"IngressClass":   {reason: noRequests},
	"UDPRoute":       {reason: notModeled},

	"ServiceEntry": {define: read((*index).addServiceEntry), clients: read((*meshIndex).indexEntry), fields: []field{
		{path: "Hosts", reason: ownName},
		{path: "Addresses", reason: ownName},
		{path: "Endpoints", reason: notInMesh},
	}},
	"DestinationRule": {define: read((*index).defineRule), clients: read((*meshIndex).indexRule), fields: []field{
		{path: "Host", reason: readByClients},
		{path: "TrafficPolicy.Tunnel", reason: "the tunnel's server resolves it"},
		{path: "Subsets.TrafficPolicy.Tunnel", reason: "the tunnel's server resolves it"},
	}},
	"Sidecar": {policy: read((*index).addSidecarIngress), clients: read((*meshIndex).indexSidecar), fields: []field{
		{path: "Egress.Hosts", reason: readByClients},
		{path: "OutboundTrafficPolicy.EgressProxy", index: istioDestination(protocolTCP, calloutUse)},
		{path: "Ingress.DefaultEndpoint", reason: "it is an address in the same pod"},
	}},
	"ProxyConfig": {clients: read((*meshIndex).indexProxyConfig)},
	"Telemetry": {clients: read((*meshIndex).indexTelemetry), fields: []field{
		{path: "Tracing.Providers", reason: isCallout},
		{path: "Metrics.Providers", reason: isCallout},
		{path: "AccessLogging.Providers", reason: isCallout},
		{path: "TargetRef", reason: "the target's own repository can check its telemetry"},
		{path: "TargetRefs", reason: "the target's own repository can check its telemetry"},
	}},

	"EnvoyFilter": {policy: read((*index).addEnvoyFilter), clients: read((*meshIndex).indexFilterClients), fields: []field{
		{path: "ConfigPatches", index: read((*index).indexPatch)},
		{path: "TargetRefs", reason: readByPolicy},
	}},
	"WasmPlugin": {policy: read((*index).addWasmPlugin), fields: withTargets(
		field{path: "PluginConfig", reason: isCallout},
		field{path: "Url", reason: notInMesh},
	)},
	"TrafficExtension": {reason: "newIndex reads it as a WasmPlugin", fields: []field{
		{path: "TargetRefs", reason: readByPolicy},
		{path: "FilterConfig.Wasm.PluginConfig", reason: isCallout},
		{path: "FilterConfig.Wasm.Url", reason: notInMesh},
	}},
	"AuthorizationPolicy": {policy: read((*index).addAuthorization), clients: read((*meshIndex).indexAuthorizerClients), fields: withTargets(
		field{path: "ActionDetail", reason: "the kind's policy reader records the provider"},
		field{path: "Rules", reason: requestValue},
	)},
	"RequestAuthentication": {policy: read((*index).addSelectingPolicy), fields: withTargets(
		field{path: "JwtRules.JwksUri", reason: isCallout},
	)},
	"PeerAuthentication": {policy: read((*index).addPeerAuthentication)},
	"NetworkPolicy":      {policy: read((*index).addNetworkPolicy)},

	meshConfigKind: {fields: []field{
		{path: "ExtensionProviders", index: read((*index).addProviderService)},
		{path: "DefaultProviders", reason: isCallout},
		{path: "DefaultConfig", reason: notInMesh},
		{path: "ConfigSources", reason: notInMesh},
		{path: "Ca", reason: notInMesh},
		{path: "CaCertificates", reason: notInMesh},
		{path: "IngressService", reason: "it selects the gateway that is assumed for an Ingress"},
		{path: "ServiceSettings", reason: "it only limits the endpoints of hosts that exist"},
	}},

	"Namespace":     {define: read((*index).addNamespace)},
	"Service":       {define: read((*index).addService), fields: []field{{path: "ExternalName", reason: notInMesh}}},
	"EndpointSlice": {define: read((*index).addEndpointSlice)},
	"Endpoints":     {define: read((*index).addEndpoints)},
	"Deployment":    {define: read((*index).defineWorkload)},
	"StatefulSet":   {define: read((*index).defineWorkload)},
	"DaemonSet":     {define: read((*index).defineWorkload)},
	"ReplicaSet":    {define: read((*index).defineWorkload)},
	"Pod":           {define: read((*index).defineWorkload)},
	"WorkloadEntry": {define: read((*index).defineWorkload), fields: []field{{path: "Address", reason: ownName}}},
	"WorkloadGroup": {reason: "only its WorkloadEntries receive requests", fields: []field{
		{path: "Template", reason: ownName},
		{path: "Probe", reason: "the machine probes itself"},
	}},
	"Job":           {reason: onlyClients},
	"CronJob":       {reason: onlyClients},
	"ConfigMap":     {reason: "findControlPlane reads the mesh configuration"},
	"Node":          {reason: noRequests},
	"LimitRange":    {reason: noRequests},
	"ResourceQuota": {reason: noRequests},
}
