package mesh

import (
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
)

// Behaviours are the differences between Istio versions that no flag controls.
// Each field is set from one row of the table below; code asks for the
// behaviour, never for a version.
type Behaviours struct {
	Ambient AmbientBehaviors
	HBONE   HBONEBehaviors
	Push    PushBehaviors

	DefaultExportToNames bool // VIS-1: names and "~" of mesh default exportTo lists are honoured
	EgressExclusions     bool // SC-7: a leading "~" in egress hosts excludes
	CombinedPrivateOrder bool // VIS-2: private and exported services in one list by creation

	NamespaceTrafficDistribution bool // REG-9: the Namespace's annotation is inherited
	SameZoneTrafficDistribution  bool // REG-9: PreferSameZone and PreferSameNode are known
	TrafficDistribution          bool // REG-9: read at all
	HiddenWithoutEndpoints       bool // EDS-6: EndpointSlices of a Service with exportTo "~" are not sent on
	TerminatingEndpoints         bool // TRAP-40: unready endpoints that terminate, or do not say that they do not, are Terminating
	SubsetTLSFallback            bool // EDS-9: a subset without TLS settings has those of its DestinationRule
	NetworkGatewayPorts          bool // EDS-9: a Service is a network's gateway only with the gateway's port, and sidecars need one
	RemoteIdentities             bool // MC-7: remote clusters add their own trust domain and annotated service accounts
	NetworkGatewayReach          bool // EDS-9: proxies without a network go through gateways, and only those of the proxy's address families
	LocalityLabel                bool // EDS-8: the label topology.istio.io/locality is read
	DNSFailoverPriority          bool // EDS-8: failoverPriority has an effect on clusters that resolve by DNS
	DNSFailoverLocalities        bool // EDS-8: … in each of several localities
	NetworkFailover              bool // EDS-8: a leading network label in failoverPriority puts other networks behind the proxy's own
	EntryHostCluster             bool // SIZE-10: the endpoint that is a ServiceEntry's host has the cluster's name
	ZtunnelEndpoints             bool // SIZE-10: endpoints that ztunnel captures are reached by HBONE, also without PILOT_ENABLE_AMBIENT
	EntryEndpointNames           bool // SIZE-10: endpoints that a ServiceEntry lists, or its host, have its name and namespace
	ServiceEntryVisibility       bool // VIS-4: meshConfig.serviceEntryVisibility is obeyed
	ExactHostLookup              bool // SC-10: egress hosts that are all exact are looked up, not matched
	RouterScopes                 bool // SC-4, TRAP-3: routers are never given the default scope of a sidecar
	GatewayExtras                bool // CDS-11, CDS-13: a filtered router without a Gateway keeps the extras; "ns/host" of a provider is scoped; EnvoyFilters' references count
	StableGatewayExtras          bool // CDS-13: incremental pushes keep the clusters that EnvoyFilters refer to (istio/istio#62067)
	EnvoyFilterTargetRefs        bool // CDS-16: an EnvoyFilter's targetRefs are read; before, only its namespace and workloadSelector
	HeadlessListenerFlag         bool // HL-5: PILOT_ENABLE_HEADLESS_FILTER_CHAIN_LISTENER exists
	SDSProvider                  bool // CDS-13: an sds provider's service is kept
	RetiredTracers               bool // CDS-13: the service of a lightstep or opencensus provider is no longer kept
	LightstepPanics              bool // PANIC-3: a lightstep provider has no tracer, but istiod still builds one (istio/istio#56265)

	WorkloadHealth        bool // REG-14, REG-20: what WorkloadEntries and pods of a ServiceEntry have is their health, and where unhealthy endpoints are sent, unhealthy ones count
	SelectorWithoutLabels bool // REG-20: an empty workloadSelector selects nothing

	DefaultAddressFamily bool // REG-21: a proxy gets no address of a Service that has none in the proxy's IP family

	EntriesByAge        bool // REG-18: of ServiceEntries of one host the oldest counts first, not that which istiod saw first
	NamesOfAllPorts     bool // SIZE-26: a name without an address has the endpoints of all ports, not of the first
	DNSConnectStrategy  bool // REG-18: the annotation istio.io/connect-strategy is read
	DynamicDNSBalancing bool // CDS-4: dynamic forward proxy clusters have load balancing settings, and so outlier detection
	DynamicDNSFamily    bool // CDS-4: the DNS caches of DYNAMIC_DNS follow the proxy's address families
	DynamicDNSClusters  bool // CDS-4: wildcard DYNAMIC_DNS hosts have a dynamic forward proxy cluster
	DynamicDNSModeKnown bool // SC-23: the mesh config can have the outbound mode ALLOW_ANY_DYNAMIC_DNS
	DynamicDNSMode      bool // SC-23: that mode is implemented; before, it blocks like REGISTRY_ONLY
	DNSJitter           bool // SIZE-8: clusters that resolve by DNS have dns_jitter
	DNSResolverConfig   bool // SIZE-8: … and a typed c-ares resolver
	MeshTrafficPolicy   bool // FLAG-89: meshConfig.defaultTrafficPolicy is a base under every DestinationRule
	UpgradeBeforePool   bool // SIZE-7: the upgrade to HTTP/2 comes before the connection pool's settings
	ZoneAwareLB         bool // FLAG-89: meshConfig.zoneAwareLbSetting and the DestinationRule's are obeyed

	RootProxyConfigs       bool // FLAG-95: ProxyConfigs of the root namespace select pods of all namespaces
	ZipkinCollectorService bool // SIZE-15: proxies of 1.29 on get the Zipkin collector as an HTTP service

	CustomAuthzByProvider bool // SIZE-18: rules of CUSTOM policies are named after their provider
	AuthzIgnoresCase      bool // SIZE-18: matchers of methods and hosts ignore case, also those of when
	RangesKeepPortsFree   bool // LDS-6: a service with a range of addresses has no listener on a port that the proxy itself uses
	SniffedPortsMerge     bool // LDS-9: of a second service without protocol on a port of the wildcard, the TCP chains are added
	PatchedInnerLists     bool // LDS-14: MERGE_AND_REPLACE_LIST is for filters and typed configs, too; MERGE of a listener filter for the named one alone
	HTTPInspectorAlone    bool // SIZE-13: an outbound listener with an HTTP inspector has a TLS inspector only if a chain matches server names
	BoundListenerAccepts  bool // FLAG-60: outbound listeners that bind to their port have the limit of accepted connections too
	DNSProxyFamily        bool // SIZE-15: ALLOW_ANY_DYNAMIC_DNS asks the agent at a loopback address of the proxy's family
	OutlierErrorCodes     bool // SIZE-2: outlierDetectionHttpErrorCodes are obeyed
	ClusterBufferLimit    bool // SIZE-15: connectionSettings.clusterPerConnectionBufferLimitBytes is obeyed
	ConnectionSettings    bool // SIZE-15: ProxyConfig.connectionSettings is obeyed

	AuthzMethodsIgnoreCase bool // SIZE-18: the part of AuthzIgnoresCase that concerns methods

	TrafficExtensions    bool // SIZE-27: the kind exists, and each WasmPlugin is converted to one
	WasmFailurePolicy    bool // SIZE-27: a WasmPlugin's failStrategy is a failure policy, for proxies of 1.25 on; before, the flag fail_open
	WasmFailurePolicyAll bool // SIZE-27: … for all proxies

	PostQuantumPolicy bool // FLAG-98: COMPLIANCE_POLICY can be pqc
	FIPS1403Policy    bool // FLAG-98: COMPLIANCE_POLICY can be fips-140-3

	NativeSidecarPorts    bool // IN-2: a named target port can belong to a native sidecar container
	NativeSidecars        bool // INJ-1: sidecars are native by default
	InterfaceNamesChecked bool // INJ-2: the injector validates the annotations that name network interfaces

	GatewayAPI gatewayapi.Behaviours

	OwnGatewaysOnly    bool // GWA-15: istiod ignores a Gateway API Gateway of another revision
	BackendPolicyBelow bool // GWA-51: a DestinationRule keeps its traffic policy beside a BackendTLSPolicy's

	LowercaseHosts bool // RDS-14: VirtualService hosts and service hosts match whatever their case
	RetryBackoff   bool // SIZE-23: retries.backoff and retryIgnorePreviousHosts are obeyed

	OwnMemoryGoal bool // CP-4: istiod sets GOMEMLIMIT itself, to 90 % of its cgroup's limit; before, the chart to all of it
	StreamsLists  bool // CP-7: informers request streaming lists, the default from client-go 0.35
	OwnProcessors bool // CP-4: Go decides on GOMAXPROCS; before, the chart does
	LimitKnown    bool // CP-4: Go then goes by the container's limit (istiod is built as Go 1.25 has it); before, by the machine

	GatewaysByProtocol bool // EDS-9: each endpoint, not the proxy, decides between the gateways for HBONE and for Istio mutual TLS

	GatewayNameTable          bool // SIZE-26: a gateway's name table has all visible services; before, none
	ConsumerTCPRoutes         bool // LDS-10: a TCPRoute or TLSRoute for another namespace's Service applies only in its own namespace
	MetadataCertificateCRL    bool // SIZE-5: a DestinationRule's caCrl also applies with the certificates in a proxy's metadata
	ForbidsInternalAnnotation bool // GW-1: the webhook rejects the InternalAnnotations, and istiod ignores them
}

// behaviour is one row: from which exact versions a behaviour holds.
type behaviour struct {
	rule  string // of conformance/rules.md
	since releases
	set   func(*Behaviours)
}

// behaviours is the one table of version differences. Backports come from Istio's release branches and patch announcements.
var behaviours = []behaviour{
	{"VIS-1", releases{{1, 30, 3, ""}, {1, 31, 0, ""}}, func(b *Behaviours) { b.DefaultExportToNames = true }},
	{"VIS-2", releases{{1, 30, 3, ""}, {1, 31, 0, ""}}, func(b *Behaviours) { b.CombinedPrivateOrder = true }},
	{"VIS-4", minor(31), func(b *Behaviours) { b.ServiceEntryVisibility = true }},
	{"SC-7", minor(31), func(b *Behaviours) { b.EgressExclusions = true }},
	{"SC-10", minor(31), func(b *Behaviours) { b.ExactHostLookup = true }},
	{"SC-4", minor(32), func(b *Behaviours) { b.RouterScopes = true }},
	{"HL-5", minor(32), func(b *Behaviours) { b.HeadlessListenerFlag = true }},
	{"CDS-13", minor(26), func(b *Behaviours) { b.GatewayExtras = true }},
	{"CDS-13", releases{{1, 30, 6, ""}, {1, 31, 2, ""}}, func(b *Behaviours) { b.StableGatewayExtras = true }},
	{"CDS-13", minor(26), func(b *Behaviours) { b.RetiredTracers = true }},
	{"PANIC-3", minor(27), func(b *Behaviours) { b.LightstepPanics = true }},
	{"CDS-13", minor(27), func(b *Behaviours) { b.SDSProvider = true }},
	{"REG-9", minor(25), func(b *Behaviours) { b.TrafficDistribution = true }},
	{"REG-9", minor(27), func(b *Behaviours) { b.SameZoneTrafficDistribution = true }},
	{"REG-9", minor(30), func(b *Behaviours) { b.NamespaceTrafficDistribution = true }},
	{"REG-14", releases{{1, 31, 3, ""}}, func(b *Behaviours) { b.WorkloadHealth = true }},
	{"REG-20", minor(0), func(b *Behaviours) { b.SelectorWithoutLabels = true }},
	{"REG-20", minor(30), func(b *Behaviours) { b.SelectorWithoutLabels = false }}, // a regression: istio/istio#61690
	{"REG-20", releases{{1, 30, 5, ""}, {1, 31, 1, ""}}, func(b *Behaviours) { b.SelectorWithoutLabels = true }},
	{"REG-21", minor(30), func(b *Behaviours) { b.DefaultAddressFamily = true }},
	{"REG-18", minor(30), func(b *Behaviours) { b.DNSConnectStrategy, b.EntriesByAge = true, true }},
	{"CDS-4", minor(30), func(b *Behaviours) { b.DynamicDNSClusters = true }},
	{"SC-23", minor(30), func(b *Behaviours) { b.DynamicDNSModeKnown = true }},
	{"SC-23", minor(31), func(b *Behaviours) { b.DynamicDNSMode = true }},
	{"SIZE-8", minor(25), func(b *Behaviours) { b.DNSJitter = true }},
	{"SIZE-8", minor(25), func(b *Behaviours) { b.DNSResolverConfig = true }},
	{"FLAG-89", minor(31), func(b *Behaviours) { b.MeshTrafficPolicy, b.ZoneAwareLB = true, true }},
	{"SIZE-15", minor(31), func(b *Behaviours) { b.ConnectionSettings = true }},
	{"SIZE-15", releases{{1, 31, 2, ""}}, func(b *Behaviours) { b.ClusterBufferLimit = true }},
	{"SIZE-15", releases{{1, 31, 1, ""}}, func(b *Behaviours) { b.DNSProxyFamily = true }},
	{"SIZE-2", minor(32), func(b *Behaviours) { b.OutlierErrorCodes = true }},
	{"SIZE-26", minor(32), func(b *Behaviours) { b.NamesOfAllPorts = true }},
	{"CDS-4", releases{{1, 30, 8, ""}, {1, 31, 4, ""}}, func(b *Behaviours) { b.DynamicDNSBalancing = true }},
	{"SIZE-15", minor(29), func(b *Behaviours) { b.ZipkinCollectorService = true }},
	{"FLAG-95", minor(32), func(b *Behaviours) { b.RootProxyConfigs = true }},
	{"SIZE-18", minor(30), func(b *Behaviours) { b.CustomAuthzByProvider = true }},
	{"SIZE-18", releases{{1, 30, 8, ""}, {1, 31, 4, ""}}, func(b *Behaviours) { b.AuthzIgnoresCase = true }},
	{"SIZE-18", releases{{1, 29, 9, ""}, {1, 30, 6, ""}, {1, 31, 2, ""}}, func(b *Behaviours) { b.AuthzMethodsIgnoreCase = true }},
	{"LDS-6", minor(32), func(b *Behaviours) { b.RangesKeepPortsFree = true }},
	{"LDS-9", minor(32), func(b *Behaviours) { b.SniffedPortsMerge = true }},
	{"LDS-14", minor(32), func(b *Behaviours) { b.PatchedInnerLists = true }},
	{"RDS-14", minor(27), func(b *Behaviours) { b.LowercaseHosts = true }},
	{"SIZE-23", minor(26), func(b *Behaviours) { b.RetryBackoff = true }},
	{"EDS-9", minor(31), func(b *Behaviours) { b.SubsetTLSFallback = true }},
	{"EDS-9", minor(29), func(b *Behaviours) { b.NetworkGatewayPorts = true }},
	{"MC-7", minor(29), func(b *Behaviours) { b.RemoteIdentities = true }},
	{"EDS-9", minor(30), func(b *Behaviours) { b.NetworkGatewayReach = true }},
	{"EDS-9", minor(32), func(b *Behaviours) { b.GatewaysByProtocol = true }},
	{"EDS-8", minor(29), func(b *Behaviours) { b.LocalityLabel = true }},
	{"EDS-8", minor(30), func(b *Behaviours) { b.DNSFailoverPriority = true }},
	{"EDS-8", minor(32), func(b *Behaviours) { b.DNSFailoverLocalities = true }},
	{"EDS-8", minor(31), func(b *Behaviours) { b.NetworkFailover = true }},
	{"SIZE-10", minor(26), func(b *Behaviours) { b.EntryHostCluster = true }},
	{"SIZE-10", minor(30), func(b *Behaviours) { b.EntryEndpointNames = true }},
	{"SIZE-10", minor(32), func(b *Behaviours) { b.ZtunnelEndpoints = true }},
	{"CDS-4", minor(31), func(b *Behaviours) { b.DynamicDNSFamily = true }},
	{"SIZE-7", minor(28), func(b *Behaviours) { b.UpgradeBeforePool = true }},
	{"SIZE-13", minor(25), func(b *Behaviours) { b.HTTPInspectorAlone = true }},
	{"FLAG-60", minor(28), func(b *Behaviours) { b.BoundListenerAccepts = true }},
	{"SIZE-27", minor(25), func(b *Behaviours) { b.WasmFailurePolicy = true }},
	{"SIZE-27", minor(29), func(b *Behaviours) { b.WasmFailurePolicyAll = true }},
	{"SIZE-27", minor(30), func(b *Behaviours) { b.TrafficExtensions = true }},
	{"EDS-6", minor(25), func(b *Behaviours) { b.HiddenWithoutEndpoints = true }},
	{"GWA-13", minor(25), func(b *Behaviours) { b.GatewayAPI.AlphaListeners = true }},
	{"GWA-13", minor(28), func(b *Behaviours) { b.GatewayAPI.StableBackendTLS = true }},
	{"GWA-13", minor(30), func(b *Behaviours) { b.GatewayAPI.StableTLS, b.GatewayAPI.ListenerSets = true, true }},
	{"GWA-13", minor(31), func(b *Behaviours) { b.GatewayAPI.StableTCP = true }},
	{"FLAG-21", minor(27), func(b *Behaviours) { b.GatewayAPI.AlphaInference = true }},
	{"REG-26", minor(32), func(b *Behaviours) { b.GatewayAPI.XBackends = true }},
	{"FLAG-21", minor(28), func(b *Behaviours) { b.GatewayAPI.AlphaInference = false }},
	{"FLAG-21", minor(28), func(b *Behaviours) { b.GatewayAPI.StableInference = true }},
	{"GWA-53", releases{{1, 28, 1, ""}}, func(b *Behaviours) { b.GatewayAPI.PoolPorts = true }},
	{"GWA-53", releases{{1, 30, 1, ""}}, func(b *Behaviours) { b.GatewayAPI.PoolAppProtocol = true }},
	{"GWA-54", releases{{1, 28, 5, ""}}, func(b *Behaviours) { b.GatewayAPI.MergedPickers = true }},
	{"GWA-54", releases{{1, 29, 9, ""}, {1, 30, 6, ""}, {1, 31, 2, ""}}, func(b *Behaviours) {
		b.GatewayAPI.BackendPickers = true
	}},
	{"GWA-55", minor(30), func(b *Behaviours) { b.GatewayAPI.PoolServedEndpoint = true }},
	{"FLAG-98", minor(27), func(b *Behaviours) { b.PostQuantumPolicy = true }},
	{"FLAG-98", minor(31), func(b *Behaviours) { b.FIPS1403Policy = true }},
	{"GWA-14", minor(29), func(b *Behaviours) { b.GatewayAPI.StableGateways = true }},
	{"GWA-15", releases{{1, 24, 3, ""}}, func(b *Behaviours) { b.OwnGatewaysOnly = true }},
	{"GWA-15", releases{{1, 29, 5, ""}, {1, 30, 2, ""}}, func(b *Behaviours) { b.OwnGatewaysOnly = false }},
	{"GWA-51", minor(31), func(b *Behaviours) { b.BackendPolicyBelow = true }},
	{"GWA-20", releases{{1, 30, 4, ""}}, func(b *Behaviours) { b.GatewayAPI.ListenerConflicts = true }},
	{"GWA-22", minor(28), func(b *Behaviours) { b.GatewayAPI.TildeNames = true }},
	{"GWA-24", minor(30), func(b *Behaviours) { b.GatewayAPI.TerminateModeWins = true }},
	{"GWA-24", minor(31), func(b *Behaviours) { b.GatewayAPI.InsecureFallback = true }},
	{"GWA-36", minor(26), func(b *Behaviours) { b.GatewayAPI.CORS, b.GatewayAPI.LenientMirrors = true, true }},
	{"GWA-36", releases{{1, 28, 6, ""}, {1, 29, 1, ""}}, func(b *Behaviours) { b.GatewayAPI.CORSWildcards = true }},
	{"GWA-36", releases{{1, 28, 8, ""}, {1, 29, 4, ""}, {1, 30, 1, ""}}, func(b *Behaviours) { b.GatewayAPI.HeaderValues = true }},
	{"GWA-37", minor(30), func(b *Behaviours) { b.GatewayAPI.EmptyBackends404 = true }},
	{"GWA-37", minor(31), func(b *Behaviours) { b.GatewayAPI.EmptyBackends404 = false }},
	{"GWA-39", minor(25), func(b *Behaviours) { b.GatewayAPI.Retries = true }},
	{"GWA-40", releases{{1, 27, 9, ""}, {1, 28, 6, ""}, {1, 29, 2, ""}}, func(b *Behaviours) { b.GatewayAPI.SNIWithinListener = true }},
	{"GWA-40", minor(30), func(b *Behaviours) { b.GatewayAPI.TerminatedTLSRoute = true }},
	{"IN-2", releases{{1, 28, 5, ""}, {1, 29, 1, ""}}, func(b *Behaviours) { b.NativeSidecarPorts = true }},
	{"INJ-1", minor(27), func(b *Behaviours) { b.NativeSidecars = true }},
	{"INJ-2", minor(30), func(b *Behaviours) { b.InterfaceNamesChecked = true }},
	{"GWA-41", minor(0), func(b *Behaviours) { b.GatewayAPI.JointConversion = true }},
	{"GWA-41", releases{{1, 26, 2, ""}}, func(b *Behaviours) { b.GatewayAPI.JointConversion = false }},
	{"GWA-41", minor(30), func(b *Behaviours) { b.GatewayAPI.MergedKinds = true }},
	{"GWA-44", releases{{1, 29, 7, ""}, {1, 30, 4, ""}}, func(b *Behaviours) { b.GatewayAPI.WaypointOwners = true }},
	{"GWA-49", minor(28), func(b *Behaviours) { b.GatewayAPI.PolicySections = true }},
	{"PUSH-1", minor(30), func(b *Behaviours) { b.Push.PartialUpdates = true }},
	{"PUSH-2", minor(30), func(b *Behaviours) { b.Push.UnrelatedKindsResendEndpoints = true }},
	{"PUSH-2", releases{{1, 30, 6, ""}, {1, 31, 2, ""}}, func(b *Behaviours) { b.Push.UnrelatedKindsResendEndpoints = false }},
	{"PUSH-3", minor(26), func(b *Behaviours) { b.Push.NamespacedPolicies = true }},
	{"PUSH-4", minor(26), func(b *Behaviours) { b.Push.GatewayRoutesSkipClusters = true }},
	{"PUSH-4", minor(30), func(b *Behaviours) { b.Push.GatewayRoutesSkipClusters = false }},
	{"PUSH-5", minor(31), func(b *Behaviours) { b.Push.EndpointsKind = true }},
	{"PUSH-6", releases{{1, 31, 2, ""}}, func(b *Behaviours) { b.Push.ScopedGateways = true }},
	{"PUSH-7", minor(32), func(b *Behaviours) { b.Push.ScopedGatewayRoutes = true }},
	{"PUSH-8", releases{{1, 31, 2, ""}}, func(b *Behaviours) { b.Push.RuleEndpointsByHost = true }},
	{"PUSH-9", releases{{1, 30, 8, ""}, {1, 31, 4, ""}}, func(b *Behaviours) { b.Push.ComparesIstioMetadata = true }},
	{"PUSH-11", releases{{1, 30, 3, ""}}, func(b *Behaviours) { b.Push.ScopedAddresses = true }},
	{"PUSH-12", releases{{1, 30, 3, ""}}, func(b *Behaviours) { b.Push.WorkloadsOnlyWithConfig = true }},
	{"PUSH-12", releases{{1, 30, 5, ""}, {1, 31, 1, ""}}, func(b *Behaviours) { b.Push.WorkloadsOnlyWithConfig = false }},
	{"PUSH-14", minor(30), func(b *Behaviours) { b.Push.PushesRouteMetadata = true }},
	{"PUSH-14", releases{{1, 30, 3, ""}}, func(b *Behaviours) { b.Push.PushesRouteMetadata = false }},
	{"CP-4", minor(29), func(b *Behaviours) { b.OwnMemoryGoal = true }},
	{"CP-7", minor(29), func(b *Behaviours) { b.StreamsLists = true }},
	{"CP-4", minor(32), func(b *Behaviours) { b.OwnProcessors = true }},
	{"CP-4", minor(29), func(b *Behaviours) { b.LimitKnown = true }},
	{"AMB-15", minor(25), func(b *Behaviours) { b.Ambient.NamespaceIngressLabel = true }},
	{"AMB-20", releases{{1, 24, 3, ""}}, func(b *Behaviours) { b.Ambient.MetadataDiscoveryWithHBONE = true }},
	{"ZT-2", minor(26), func(b *Behaviours) { b.Ambient.UniformWorkloadType = true }},
	{"ZT-3", minor(27), func(b *Behaviours) { b.Ambient.PreferCloseIsZone = true }},
	{"WP-4", minor(31), func(b *Behaviours) { b.Ambient.CanaryWaypoints = true }},
	{"WP-4", releases{{1, 31, 1, ""}}, func(b *Behaviours) { b.Ambient.canaryVisibility = true }},
	{"ZT-2", minor(26), func(b *Behaviours) { b.Ambient.WorkloadCapacity = true }},
	{"ZT-3", minor(29), func(b *Behaviours) { b.Ambient.AppProtocols = true }},
	{"ZT-3", minor(28), func(b *Behaviours) { b.Ambient.PassthroughServices = true }},
	{"ZT-3", minor(29), func(b *Behaviours) { b.Ambient.CanonicalServices = true }},
	{"ZT-3", minor(30), func(b *Behaviours) { b.Ambient.ServiceCIDRs = true }},
	{"ZT-3", minor(30), func(b *Behaviours) { b.Ambient.ServiceIngressField = true }},
	{"ZT-3", minor(30), func(b *Behaviours) { b.Ambient.TCPAppProtocols = true }},
	{"ZT-2", minor(30), func(b *Behaviours) { b.Ambient.DynamicDNSWorkloads = true }},
	{"ZT-5", releases{{1, 30, 8, ""}, {1, 31, 4, ""}}, func(b *Behaviours) { b.Ambient.StrictPorts = true }},
	{"ZT-5", minor(32), func(b *Behaviours) { b.Ambient.UnlabeledWorkloads = true }},
	{"AMC-11", releases{{1, 29, 6, ""}, {1, 30, 3, ""}}, func(b *Behaviours) { b.Ambient.MultiNetwork = true }},
	{"AMC-10", minor(30), func(b *Behaviours) { b.Ambient.GlobalAddresses = true }},
	{"AMC-1", minor(32), func(b *Behaviours) { b.Ambient.LocalAPIServer = true }},
	{"AMB-10", minor(29), func(b *Behaviours) { b.HBONE.IdleTimeout = true }},
	{"AMB-11", minor(26), func(b *Behaviours) { b.HBONE.DisableExchange = true }},
	{"AMB-13", minor(25), func(b *Behaviours) { b.HBONE.AuthorityState = true }},
	{"AMB-13", releases{{1, 29, 2, ""}}, func(b *Behaviours) { b.HBONE.HashableState = true }},
	{"AMB-13", minor(25), func(b *Behaviours) { b.HBONE.TerminationLogs = true }},
	{"AMB-13", minor(25), func(b *Behaviours) { b.HBONE.InternalCircuitBreakers = true }},
	{"WP-7", minor(29), func(b *Behaviours) { b.HBONE.DoubleHBONE = true }},
	{"WP-7", releases{{1, 26, 5, ""}, {1, 27, 2, ""}}, func(b *Behaviours) { b.HBONE.SkipTrustDomain = true }},
	{"WP-8", releases{{1, 25, 1, ""}}, func(b *Behaviours) { b.HBONE.ClientProtocol = true }},
	{"WP-8", minor(28), func(b *Behaviours) { b.HBONE.HostMetadata = true }},
	{"WP-8", minor(28), func(b *Behaviours) { b.HBONE.DynamicDNS = true }},
	{"WP-8", minor(29), func(b *Behaviours) { b.HBONE.DynamicDNSForTLS = true }},
	{"WP-11", releases{{1, 28, 7, ""}, {1, 29, 1, ""}}, func(b *Behaviours) { b.HBONE.InspectorForTLSPorts = true }},
	{"WP-11", minor(30), func(b *Behaviours) { b.HBONE.ClientIdentityHeader = true }},
	{"WP-11", minor(31), func(b *Behaviours) { b.HBONE.SkipUnaddressed = true }},
	{"WP-13", releases{{1, 30, 3, ""}}, func(b *Behaviours) { b.HBONE.ServiceExtensions = true }},
	{"WP-12", minor(25), func(b *Behaviours) { b.HBONE.DropSourceLabels = true }},
	{"WP-12", minor(26), func(b *Behaviours) { b.HBONE.SidecarRouteSemantics = true }},
	{"WP-12", minor(26), func(b *Behaviours) { b.HBONE.TCPRoutes = true }},
	{"WP-12", releases{{1, 28, 6, ""}, {1, 29, 2, ""}}, func(b *Behaviours) { b.HBONE.MergedRoutes = true }},
	{"WP-12", releases{{1, 30, 3, ""}}, func(b *Behaviours) { b.HBONE.OutboundDefaultRoute = true }},
	{"WP-12", minor(31), func(b *Behaviours) { b.HBONE.DefaultRouteHash = true }},
	{"WP-13", minor(25), func(b *Behaviours) { b.HBONE.GatewayClassPolicies = true }},
	{"CDS-16", minor(27), func(b *Behaviours) { b.EnvoyFilterTargetRefs = true }},
	{"WP-13", minor(29), func(b *Behaviours) { b.HBONE.PeerTraceTags = true }},
	{"WP-13", releases{{1, 30, 3, ""}}, func(b *Behaviours) { b.HBONE.ServiceTelemetry = true }},
	{"WP-13", releases{{1, 30, 8, ""}, {1, 31, 4, ""}}, func(b *Behaviours) { b.HBONE.OwnTelemetry = true }},
	{"AMB-13", releases{{1, 30, 8, ""}, {1, 31, 4, ""}}, func(b *Behaviours) { b.HBONE.SourceAddressState = true }},
	{"AMB-13", minor(32), func(b *Behaviours) { b.HBONE.CustomPolicyState = true }},
	{"AMB-13", minor(32), func(b *Behaviours) { b.HBONE.SidecarIdentityHeader = true }},
	{"WP-9", minor(32), func(b *Behaviours) { b.HBONE.ServiceJWKS = true }},
	{"TRAP-40", minor(25), func(b *Behaviours) { b.TerminatingEndpoints = true }},
	{"ZT-5", earlyDecember2026, func(b *Behaviours) { b.Ambient.TrustDomains = true }},
	{"ZT-5", midDecember2026, func(b *Behaviours) { b.Ambient.EmptySelectors = true }},
	{"ZT-5", midDecember2026, func(b *Behaviours) { b.Ambient.InheritedPortModes = true }},
	{"ZT-5", releases{{1, 31, 6, ""}, {1, 32, 2, ""}}, func(b *Behaviours) { b.Ambient.emptyDenyMatches = true }},
	{"WP-7", earlyDecember2026, func(b *Behaviours) { b.HBONE.nestingNeedsMultiNetwork = true }},
	{"AMB-10", earlyDecember2026, func(b *Behaviours) { b.HBONE.Keepalive = true }},
	{"AMB-10", releases{{1, 31, 6, ""}, {1, 32, 1, ""}}, func(b *Behaviours) { b.HBONE.connectWait = true }},
	{"WP-10", releases{{1, 31, 6, ""}, {1, 32, 1, ""}}, func(b *Behaviours) { b.HBONE.MarksAllTunnels = true }},
	{"PANIC-2", earlyDecember2026, func(b *Behaviours) { b.HBONE.SkipsEmptyDNSClusters = true }},
	{"WP-13", minor(28), func(b *Behaviours) { b.HBONE.ServiceSpans = true }},
	{"WP-13", minor(30), func(b *Behaviours) { b.HBONE.ServiceSpans = false }},
	{"WP-13", earlyDecember2026, func(b *Behaviours) { b.HBONE.ServiceSpans = true }},
	{"GWA-55", earlyDecember2026, func(b *Behaviours) { b.GatewayAPI.PickerAuthority = true }},
	{"GWA-30", earlyDecember2026, func(b *Behaviours) { b.GatewayAPI.SortedListenerSets = true }},
	{"GW-1", earlyDecember2026, func(b *Behaviours) { b.ForbidsInternalAnnotation = true }},
	{"SIZE-5", releases{{1, 31, 5, ""}, {1, 32, 1, ""}}, func(b *Behaviours) { b.MetadataCertificateCRL = true }},
	{"SIZE-26", midDecember2026, func(b *Behaviours) { b.GatewayNameTable = true }},
	{"LDS-10", midDecember2026, func(b *Behaviours) { b.ConsumerTCPRoutes = true }},
}

// Istio published these patch releases together, and they share most fixes.
var (
	earlyDecember2026 = releases{{1, 30, 9, ""}, {1, 31, 5, ""}, {1, 32, 1, ""}}
	midDecember2026   = releases{{1, 30, 10, ""}, {1, 31, 6, ""}, {1, 32, 2, ""}}
)

// BehavioursOf tells what an istiod of version v does.
func BehavioursOf(v Version) Behaviours {
	var b Behaviours
	for _, row := range behaviours {
		if row.since.include(v) {
			row.set(&b)
		}
	}
	return b
}
