package mesh

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
)

// AmbientBehaviors are the differences in ambient mode between Istio versions.
type AmbientBehaviors struct {
	NamespaceIngressLabel      bool // AMB-15: istio.io/ingress-use-waypoint is also read from the Namespace
	MetadataDiscoveryWithHBONE bool // AMB-20: ISTIO_META_ENABLE_HBONE turns on metadata discovery
	CanaryWaypoints            bool // WP-4
	canaryVisibility           bool // WP-4: serviceEntryVisibility also applies to the canary waypoint
	WorkloadCapacity           bool // ZT-2: workloads have the weight of their WorkloadEntry
	UniformWorkloadType        bool // ZT-2: every pod has the workload type POD and the name of its owner
	PreferCloseIsZone          bool // ZT-3: PreferClose ignores subzones
	AppProtocols               bool // ZT-3: service ports have their HTTP protocol
	PassthroughServices        bool // ZT-3: resolution NONE becomes the load balancing mode PASSTHROUGH
	CanonicalServices          bool // ZT-3: one service for each host name is marked as canonical
	ServiceCIDRs               bool // ZT-3: service addresses can be ranges; before, ambient mode ignores such a ServiceEntry
	DynamicDNSWorkloads        bool // ZT-2: the host of a DYNAMIC_DNS ServiceEntry is also a workload
	ServiceIngressField        bool // ZT-3: services have ingress_use_waypoint
	TCPAppProtocols            bool // ZT-3: service ports also have the protocols TCP and TLS
	MultiNetwork               bool // AMC-1 to AMC-13 apply; before, the east-west gateway also enforces the policies of services
	GlobalAddresses            bool // AMC-10: waypoints match the addresses of a global Service in other clusters
	LocalAPIServer             bool // AMC-1: kubernetes.default is never global

	StrictPorts        bool // ZT-5: a STRICT port of a PERMISSIVE or DISABLE workload is also enforced in a STRICT mesh
	UnlabeledWorkloads bool // ZT-5: no selector matches a workload without labels; before, every selector did
	TrustDomains       bool // ZT-5: principals have the aliases of the trust domain, and trustDomains are enforced
	EmptySelectors     bool // ZT-5: a policy with an empty selector is like one without a selector
	InheritedPortModes bool // ZT-5: a PERMISSIVE or DISABLE port is exempt from every inherited STRICT mode
	emptyDenyMatches   bool // ZT-5: see View.ZtunnelMatchesEmptyDeny
}

// ZtunnelVersions returns the distinct versions of the view's ztunnels. They follow istiod's version if the user specifies that,
// if their images have istiod's tag, which can stand for a range, or if they are not in the input.
func (v *View) ZtunnelVersions() (versions []Version) {
	isOverridden := v.Home.Snapshot.Overrides.IstioVersion != ""
	for _, p := range v.Ztunnels {
		version := p.Version
		hasIstiodTag := v.Istiod != nil && imageref.Tag(p.Pod.Proxy.Image) == imageref.Tag(v.Istiod.Image)
		if isOverridden || hasIstiodTag || p.Pod.IsAssumedZtunnel() {
			version = v.Version
		}
		versions = lists.AppendNew(versions, version)
	}
	if len(versions) == 0 {
		return []Version{v.Version}
	}
	return versions
}

// ZtunnelMatchesEmptyDeny reports whether a ztunnel treats a DENY entry with only HTTP fields as matching every connection.
// That depends on ztunnel's version, not on istiod's (ztunnel src/rbac.rs). During a rollout, the stricter version decides.
func (v *View) ZtunnelMatchesEmptyDeny() bool {
	return slices.ContainsFunc(v.ZtunnelVersions(), func(version Version) bool { return BehavioursOf(version).Ambient.emptyDenyMatches })
}

// requiresAmbient marks a flag that stays zero without PILOT_ENABLE_AMBIENT, which must precede it in the table
// (AMB-7; Istio pilot/pkg/features/ambient.go).
func requiresAmbient(f flag) flag {
	set := f.set
	f.set = func(flags *Flags, value string) error {
		if !flags.Ambient {
			return nil
		}
		return set(flags, value)
	}
	return f
}

func ambientFlag(name, value string, field func(*Flags) *bool) flag {
	return requiresAmbient(boolFlag(name, always(value), field))
}
