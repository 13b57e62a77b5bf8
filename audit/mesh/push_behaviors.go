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
}
