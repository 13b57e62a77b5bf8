package mesh

import (
	"strconv"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
)

// change is a flag's default in some releases. The first change of a flag has no releases, and applies to all.
type change struct {
	since releases
	value string
}

// flag is one environment variable of istiod that the model reads.
type flag struct {
	name     string
	defaults []change
	since    releases // that read the variable; nil if all do
	until    releases // that no longer read the variable, and keep its last default
	set      func(f *Flags, value string) error
}

// always makes a default that never changed.
func always(value string) []change { return []change{{nil, value}} }

// from makes a default that changed.
func from(before string, since releases, value string) []change {
	return []change{{nil, before}, {since, value}}
}

func boolFlag(name string, defaults []change, field func(*Flags) *bool) flag {
	return flag{name: name, defaults: defaults, set: func(f *Flags, value string) error {
		b, err := strconv.ParseBool(value)
		if err == nil {
			*field(f) = b
		}
		return err
	}}
}

func textFlag(name, value string, field func(*Flags) *string) flag {
	return flag{name: name, defaults: always(value), set: func(f *Flags, value string) error {
		*field(f) = value
		return nil
	}}
}

func uintFlag(name string, defaults []change, field func(*Flags) *uint32) flag {
	return flag{name: name, defaults: defaults, set: func(f *Flags, value string) error {
		n, err := strconv.ParseUint(value, 10, 32)
		if err == nil {
			*field(f) = uint32(n)
		}
		return err
	}}
}

// durationFlag reads a Go duration into an int field counted in units.
func durationFlag(name string, defaults []change, unit time.Duration, field func(*Flags) *int) flag {
	return flag{name: name, defaults: defaults, set: func(f *Flags, value string) error {
		d, err := time.ParseDuration(value)
		if err == nil {
			*field(f) = int(d / unit)
		}
		return err
	}}
}

func floatFlag(name, value string, field func(*Flags) *float64) flag {
	return flag{name: name, defaults: always(value), set: func(f *Flags, value string) error {
		x, err := strconv.ParseFloat(value, 64)
		if err == nil {
			*field(f) = x
		}
		return err
	}}
}

// born is a flag that only some releases read.
func born(since releases, f flag) flag {
	f.since = since
	return f
}

// gone is a flag that later releases ignore.
func gone(until releases, f flag) flag {
	f.until = until
	return f
}

// flags is the table of digest section 11 (Istio pilot/pkg/features).
var flags = []flag{
	boolFlag("PILOT_FILTER_GATEWAY_CLUSTER_CONFIG", always("false"), func(f *Flags) *bool { return &f.FilterGatewayClusterConfig }),
	boolFlag("PILOT_SCOPE_GATEWAY_TO_NAMESPACE", always("false"), func(f *Flags) *bool { return &f.ScopeGatewayToNamespace }),
	boolFlag("PILOT_UNIFIED_SIDECAR_SCOPE", always("true"), func(f *Flags) *bool { return &f.UnifiedSidecarScope }),
	boolFlag("ENABLE_ENHANCED_DESTINATIONRULE_MERGE", always("true"), func(f *Flags) *bool { return &f.EnhancedDestinationRuleMerge }),
	born(minor(30), boolFlag("PILOT_SIDECAR_PICK_BEST_SERVICE_NAMESPACE", from("false", minor(30), "true"),
		func(f *Flags) *bool { return &f.PickBestServiceNamespace })),
	boolFlag("PILOT_ENABLE_IP_AUTOALLOCATE", from("false", minor(25), "true"), func(f *Flags) *bool { return &f.IPAutoallocate }),
	boolFlag("PILOT_ENABLE_EDS_FOR_HEADLESS_SERVICES", always("false"), func(f *Flags) *bool { return &f.EDSForHeadless }),
	born(minor(32), boolFlag("PILOT_ENABLE_HEADLESS_FILTER_CHAIN_LISTENER", always("false"),
		func(f *Flags) *bool { return &f.HeadlessFilterChainListener })),
	born(minor(32), boolFlag("ENABLE_GATEWAY_API_HTTPROUTE_AUTH", always("false"), func(f *Flags) *bool { return &f.HTTPRouteAuth })),
	boolFlag("PILOT_ENABLE_CROSS_CLUSTER_WORKLOAD_ENTRY", always("true"), func(f *Flags) *bool { return &f.CrossClusterWorkloadEntries }),
	boolFlag("PILOT_MULTI_NETWORK_DISCOVER_GATEWAY_API", always("true"), func(f *Flags) *bool { return &f.GatewayAPINetworkGateways }),
	boolFlag("ENABLE_MULTICLUSTER_HEADLESS", always("true"), func(f *Flags) *bool { return &f.MulticlusterHeadless }),
	boolFlag("ISTIO_DUAL_STACK", always("false"), func(f *Flags) *bool { return &f.DualStack }),
	boolFlag("PILOT_ALLOW_SIDECAR_SERVICE_INBOUND_LISTENER_MERGE", always("false"), func(f *Flags) *bool { return &f.SidecarInboundMerge }),
	boolFlag("PILOT_ENABLE_SERVICEENTRY_SELECT_PODS", always("true"), func(f *Flags) *bool { return &f.ServiceEntrySelectPods }),
	boolFlag("PILOT_ENABLE_K8S_SELECT_WORKLOAD_ENTRIES", always("true"), func(f *Flags) *bool { return &f.K8sSelectWorkloadEntries }),
	boolFlag("PILOT_ENABLE_WORKLOAD_ENTRY_HEALTHCHECKS", always("true"), func(f *Flags) *bool { return &f.WorkloadEntryHealthChecks }),
	boolFlag("PILOT_ENABLE_QUIC_LISTENERS", always("false"), func(f *Flags) *bool { return &f.QUICListeners }),
	born(releases{{1, 29, 9, ""}, {1, 30, 6, ""}},
		boolFlag("PILOT_ENABLE_STRICT_GATEWAY_MERGING", from("false", minor(31), "true"),
			func(f *Flags) *bool { return &f.StrictGatewayMerging })),
	textFlag("PILOT_JWT_ENABLE_REMOTE_JWKS", "false", func(f *Flags) *string { return &f.RemoteJWKS }),
	boolFlag("PILOT_ENABLE_AMBIENT", always("false"), func(f *Flags) *bool { return &f.Ambient }),
	ambientFlag("PILOT_ENABLE_AMBIENT_WAYPOINTS", "true", func(f *Flags) *bool { return &f.AmbientWaypoints }),
	ambientFlag("PILOT_ENABLE_SENDING_HBONE", "true", func(f *Flags) *bool { return &f.SendHBONE }),
	ambientFlag("PILOT_ENABLE_SIDECAR_LISTENING_HBONE", "true", func(f *Flags) *bool { return &f.SidecarHBONEListening }),
	born(minor(28), ambientFlag("AMBIENT_ENABLE_MULTI_NETWORK_WAYPOINT", "true", func(f *Flags) *bool { return &f.WaypointMultiNetwork })),
	ambientFlag("PILOT_PREFER_SENDING_HBONE", "false", func(f *Flags) *bool { return &f.PreferHBONE }),
	ambientFlag("PILOT_AUTO_ALLOW_WAYPOINT_POLICY", "false", func(f *Flags) *bool { return &f.AutoAllowWaypoint }),
	ambientFlag("ENABLE_INGRESS_WAYPOINT_ROUTING", "true", func(f *Flags) *bool { return &f.IngressWaypointRouting }),
	born(minor(25), ambientFlag("AMBIENT_ENABLE_MULTI_NETWORK", "false", func(f *Flags) *bool { return &f.AmbientMultiNetwork })),
	born(minor(29), ambientFlag("AMBIENT_ENABLE_MULTI_NETWORK_INGRESS", "false", func(f *Flags) *bool { return &f.IngressMultiNetwork })),
	born(minor(29), ambientFlag("AMBIENT_ENABLE_BAGGAGE", "false", func(f *Flags) *bool { return &f.AmbientBaggage })),
	born(minor(29), ambientFlag("AMBIENT_ENABLE_DRY_RUN_AUTHORIZATION_POLICY", "false", func(f *Flags) *bool { return &f.AmbientDryRun })),
	born(releases{{1, 28, 7, ""}, {1, 29, 3, ""}}, requiresAmbient(uintFlag("PILOT_HBONE_INITIAL_STREAM_WINDOW_SIZE", always("0"),
		func(f *Flags) *uint32 { return &f.HBONEStreamWindow }))),
	born(releases{{1, 28, 7, ""}, {1, 29, 3, ""}}, requiresAmbient(uintFlag("PILOT_HBONE_INITIAL_CONNECTION_WINDOW_SIZE", always("0"),
		func(f *Flags) *uint32 { return &f.HBONEConnectionWindow }))),
	born(minor(25), boolFlag("ENABLE_LAYERED_WAYPOINT_AUTHORIZATION_POLICIES", always("false"),
		func(f *Flags) *bool { return &f.LayeredWaypointPolicies })),
	born(minor(29), boolFlag("ENABLE_WILDCARD_HOST_SERVICE_ENTRIES_FOR_TLS", always("false"),
		func(f *Flags) *bool { return &f.WildcardTLSServiceEntries })),
	boolFlag("PILOT_SEND_UNHEALTHY_ENDPOINTS", always("false"), func(f *Flags) *bool { return &f.SendUnhealthyEndpoints }),
	born(minor(31), boolFlag("PILOT_AUTO_SEND_UNHEALTHY_ENDPOINTS", from("false", minor(31), "true"),
		func(f *Flags) *bool { return &f.AutoSendUnhealthyEndpoints })),
	boolFlag("ENABLE_TLS_ON_SIDECAR_INGRESS", always("false"), func(f *Flags) *bool { return &f.TLSOnSidecarIngress }),
	textFlag("ISTIO_WATCH_NAMESPACE", "", func(f *Flags) *string { return &f.WatchNamespace }),
	born(minor(27), boolFlag("PILOT_ENABLE_ABSOLUTE_FQDN_VHOST_DOMAIN", from("false", minor(27), "true"),
		func(f *Flags) *bool { return &f.AbsoluteFQDNDomain })),
	boolFlag("PILOT_ENABLE_ROUTE_COLLAPSE_OPTIMIZATION", always("true"), func(f *Flags) *bool { return &f.RouteCollapse }),
	boolFlag("PILOT_ENABLE_TELEMETRY_LABEL", always("true"), func(f *Flags) *bool { return &f.TelemetryLabel }),
	boolFlag("PILOT_ENDPOINT_TELEMETRY_LABEL", always("true"), func(f *Flags) *bool { return &f.EndpointTelemetryLabel }),
	boolFlag("PILOT_ENABLE_METADATA_EXCHANGE", always("true"), func(f *Flags) *bool { return &f.MetadataExchange }),
	born(minor(25), textFlag("PILOT_MX_ADDITIONAL_LABELS", "", func(f *Flags) *string { return &f.MXAdditionalLabels })),
	boolFlag("PILOT_ENABLE_ALPN_FILTER", always("true"), func(f *Flags) *bool { return &f.ALPNFilter }),
	boolFlag("PILOT_DISABLE_MX_ALPN", always("false"), func(f *Flags) *bool { return &f.DisableMXALPN }),
	born(minor(29), boolFlag("DISABLE_TRACK_REMAINING_CB_METRICS", from("false", minor(29), "true"),
		func(f *Flags) *bool { return &f.DisableTrackRemaining })),
	born(minor(28), boolFlag("DISABLE_SHADOW_HOST_SUFFIX", from("false", minor(28), "true"),
		func(f *Flags) *bool { return &f.DisableShadowHostSuffix })),
	born(minor(26), gone(minor(31), boolFlag("PILOT_SPAWN_UPSTREAM_SPAN_FOR_GATEWAY", from("false", minor(28), "true"),
		func(f *Flags) *bool { return &f.SpawnUpstreamSpanForGateway }))),
	gone(minor(27), boolFlag("ENABLE_INBOUND_RETRY_POLICY", always("true"), func(f *Flags) *bool { return &f.InboundRetryPolicy })),
	gone(minor(27), boolFlag("EXCLUDE_UNSAFE_503_FROM_DEFAULT_RETRY", always("true"), func(f *Flags) *bool { return &f.ExcludeUnsafe503 })),
	boolFlag("PREFER_DESTINATIONRULE_TLS_FOR_EXTERNAL_SERVICES", always("true"), func(f *Flags) *bool { return &f.PreferDestinationRuleTLS }),
	born(minor(26), uintFlag("MAX_CONNECTIONS_PER_SOCKET_EVENT_LOOP", from("0", minor(26), "1"),
		func(f *Flags) *uint32 { return &f.MaxConnectionsPerSocketEvent })),
	born(minor(25), uintFlag("PILOT_DNS_CARES_UDP_MAX_QUERIES", from("0", minor(25), "100"),
		func(f *Flags) *uint32 { return &f.CaresUDPMaxQueries })),
	born(minor(25), durationFlag("PILOT_DNS_JITTER_DURATION", from("0s", minor(25), "100ms"), time.Millisecond,
		func(f *Flags) *int { return &f.DNSJitterMillis })),
	boolFlag("PILOT_HTTP10", always("false"), func(f *Flags) *bool { return &f.HTTP10 }),
	boolFlag("PILOT_SIDECAR_USE_REMOTE_ADDRESS", always("false"), func(f *Flags) *bool { return &f.SidecarUseRemoteAddress }),
	boolFlag("ENABLE_100_CONTINUE_HEADERS", always("true"), func(f *Flags) *bool { return &f.Continue100 }),
	boolFlag("PILOT_ENABLE_MONGO_FILTER", always("true"), func(f *Flags) *bool { return &f.MongoFilter }),
	boolFlag("PILOT_ENABLE_MYSQL_FILTER", always("false"), func(f *Flags) *bool { return &f.MySQLFilter }),
	boolFlag("PILOT_ENABLE_REDIS_FILTER", always("false"), func(f *Flags) *bool { return &f.RedisFilter }),
	boolFlag("PILOT_ENABLE_PERSISTENT_SESSION_FILTER", always("false"), func(f *Flags) *bool { return &f.PersistentSession }),
	boolFlag("ENABLE_LOCALITY_WEIGHTED_LB_CONFIG", always("false"), func(f *Flags) *bool { return &f.LocalityWeightedLB }),
	floatFlag("PILOT_TRACE_SAMPLING", "1.0", func(f *Flags) *float64 { return &f.TraceSampling }),
	born(minor(30), durationFlag("PILOT_GATEWAY_TRANSPORT_SOCKET_CONNECT_TIMEOUT", always("15s"), time.Second,
		func(f *Flags) *int { return &f.GatewayTransportConnectTimeoutSeconds })),
	boolFlag("LABEL_CANONICAL_SERVICES_FOR_MESH_EXTERNAL_SERVICE_ENTRIES", always("false"),
		func(f *Flags) *bool { return &f.CanonicalForExternalSE }),
	born(minor(31), uintFlag("PILOT_ALLOW_ANY_DYNAMIC_DNS_MAX_HOSTS", always("1024"),
		func(f *Flags) *uint32 { return &f.AllowAnyDynamicDNSMaxHosts })),
	boolFlag("ENABLE_HCM_INTERNAL_NETWORKS", always("false"), func(f *Flags) *bool { return &f.HCMInternalNetworks }),
	boolFlag("PILOT_SKIP_VALIDATE_TRUST_DOMAIN", always("false"), func(f *Flags) *bool { return &f.SkipValidateTrustDomain }),
	born(minor(30), boolFlag("PILOT_ENABLE_MULTIPLE_CUSTOM_AUTHZ_PROVIDERS", always("false"),
		func(f *Flags) *bool { return &f.MultipleCustomAuthzProviders })),
	boolFlag("ISTIO_ENABLE_IPV4_OUTBOUND_LISTENER_FOR_IPV6_CLUSTERS", always("false"),
		func(f *Flags) *bool { return &f.IPv4OutboundForIPv6Only }),
	boolFlag("PILOT_ENABLE_GATEWAY_API", always("true"), func(f *Flags) *bool { return &f.GatewayAPI.Enabled }),
	boolFlag("PILOT_ENABLE_ALPHA_GATEWAY_API", always("false"), func(f *Flags) *bool { return &f.GatewayAPI.Alpha }),
	born(minor(26), boolFlag("ENABLE_GATEWAY_API_MANUAL_DEPLOYMENT", always("true"), func(f *Flags) *bool { return &f.GatewayAPI.Manual })),
	born(minor(27), boolFlag(istiodenv.InferenceExtension, always("false"), func(f *Flags) *bool { return &f.GatewayAPI.Inference })),
	born(releases{{1, 32, 2, ""}}, boolFlag("ENABLE_GATEWAY_API_TLS_HOSTNAME_VALIDATION", always("false"),
		func(f *Flags) *bool { return &f.GatewayAPI.VerifiesHostname })),
	born(midDecember2026, boolFlag("BLOCK_LOOPBACK_IN_JWKS_URIS", from("false", midDecember2026, "true"),
		func(f *Flags) *bool { return &f.BlockLoopbackJWKS })),
	textFlag(istiodenv.CompliancePolicy, "", func(f *Flags) *string { return &f.CompliancePolicy }),
	textFlag("PILOT_GATEWAY_API_CONTROLLER_NAME", "istio.io/gateway-controller", func(f *Flags) *string { return &f.GatewayAPI.Controller }),
	textFlag("PILOT_GATEWAY_API_DEFAULT_GATEWAYCLASS_NAME", "istio", func(f *Flags) *string { return &f.GatewayAPI.DefaultClass }),
	textFlag("K8S_INGRESS_NS", "istio-system", func(f *Flags) *string { return &f.IngressNamespace }),
	textFlag("PILOT_PERSISTENT_SESSION_LABEL", "istio.io/persistent-session", func(f *Flags) *string { return &f.PersistentSessionLabel }),
	textFlag("PILOT_PERSISTENT_SESSION_HEADER_LABEL", "istio.io/persistent-session-header",
		func(f *Flags) *string { return &f.PersistentSessionHeaderLabel }),
}
