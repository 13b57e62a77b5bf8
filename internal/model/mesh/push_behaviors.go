package mesh

// PushBehaviors are the version differences in what istiod sends after a change.
type PushBehaviors struct {
	// PartialUpdates limits a VirtualService, Sidecar or PeerAuthentication to the affected clusters,
	// and a DestinationRule, Sidecar or PeerAuthentication to the affected endpoints (PUSH-1).
	PartialUpdates bool
	// UnrelatedKindsResendEndpoints makes a push with any endpoints resend all of them
	// if it also has a kind that cannot affect endpoints, such as a Secret (PUSH-2).
	UnrelatedKindsResendEndpoints bool
	// NamespacedPolicies keeps a Telemetry or PeerAuthentication from the sidecars of unaffected namespaces (PUSH-3).
	NamespacedPolicies bool
	// GatewayRoutesSkipClusters sends a gateway no clusters for a VirtualService, unless its clusters are filtered (PUSH-4).
	GatewayRoutesSkipClusters bool
	// EndpointsKind marks the log format that has the kind Endpoints and the sizes of ambient mode's workload pushes (PUSH-5).
	EndpointsKind bool

	// ScopedGateways keeps a resource from the gateways that do not depend on it, unless it is a VirtualService (PUSH-6).
	ScopedGateways bool
	// ScopedGatewayRoutes sends a VirtualService only to the gateways that it is bound to (PUSH-7).
	ScopedGatewayRoutes bool
	// RuleEndpointsByHost makes a DestinationRule resend the endpoints of all services that match its host,
	// even if another rule applies to them (PUSH-8).
	RuleEndpointsByHost bool
	// ComparesIstioMetadata ignores an update of metadata that leaves the istio.io labels and annotations unchanged (PUSH-9).
	ComparesIstioMetadata bool
	// ScopedAddresses makes a changed workload or service in ambient mode rebuild only its own waypoint (PUSH-11).
	ScopedAddresses bool
	// WorkloadsOnlyWithConfig sends changed workloads to a sidecar or gateway only if the push has other updates for it (PUSH-12).
	WorkloadsOnlyWithConfig bool
	// PushesRouteMetadata pushes every update of a VirtualService's metadata (PUSH-14).
	PushesRouteMetadata bool
}
