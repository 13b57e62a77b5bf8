package mesh

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The versions are from the announcements of Istio's patch releases.
// Before 1.30, pilot/pkg/serviceregistry/serviceentry uses labels.Instance.Match, which is false for an empty selector.
func TestBackports(t *testing.T) {
	for name, c := range map[string]struct {
		has   func(Behaviours) bool
		first map[int]int // patch by minor version
	}{
		"empty selector":     {func(b Behaviours) bool { return b.SelectorWithoutLabels }, map[int]int{28: 0, 29: 0, 30: 5, 31: 1}},
		"IPv6 DNS proxy":     {func(b Behaviours) bool { return b.DNSProxyFamily }, map[int]int{31: 1}},
		"buffer limit":       {func(b Behaviours) bool { return b.ClusterBufferLimit }, map[int]int{31: 2}},
		"case of methods":    {func(b Behaviours) bool { return b.AuthzMethodsIgnoreCase }, map[int]int{29: 9, 30: 6, 31: 2}},
		"case of hosts":      {func(b Behaviours) bool { return b.AuthzIgnoresCase }, map[int]int{30: 8, 31: 4}},
		"unhealthy endpoint": {func(b Behaviours) bool { return b.WorkloadHealth }, map[int]int{31: 3}},
		"forward proxy":      {func(b Behaviours) bool { return b.DynamicDNSBalancing }, map[int]int{30: 8, 31: 4}},
		"listener conflicts": {func(b Behaviours) bool { return b.GatewayAPI.ListenerConflicts }, map[int]int{30: 4, 31: 0}},
		"foreign waypoints":  {func(b Behaviours) bool { return b.GatewayAPI.WaypointOwners }, map[int]int{29: 7, 30: 4, 31: 0}},
		"header values":      {func(b Behaviours) bool { return b.GatewayAPI.HeaderValues }, map[int]int{28: 8, 29: 4, 30: 1, 31: 0}},
		"CORS wildcards":     {func(b Behaviours) bool { return b.GatewayAPI.CORSWildcards }, map[int]int{28: 6, 29: 1, 30: 0, 31: 0}},
		"ipBlocks in HBONE":  {func(b Behaviours) bool { return b.HBONE.SourceAddressState }, map[int]int{30: 8, 31: 4}},
	} {
		c.first[32] = 0
		for minor := 28; minor <= 32; minor++ {
			first, isFixed := c.first[minor]
			for patch := range 10 {
				got := c.has(BehavioursOf(Version{Major: 1, Minor: minor, Patch: patch}))
				if got != (isFixed && patch >= first) {
					t.Errorf("%s in 1.%d.%d: got %t", name, minor, patch, got)
				}
			}
		}
	}
}

// The versions are from Istio's source code at each release tag. The recordings omit the versions between 1.24 and 1.28.
func TestFirstMinorVersions(t *testing.T) {
	for name, c := range map[string]struct {
		has   func(Behaviours) bool
		first int
	}{
		"terminating endpoints": {func(b Behaviours) bool { return b.TerminatingEndpoints }, 25},
		"c-ares resolver":       {func(b Behaviours) bool { return b.DNSResolverConfig }, 25},
		"retired tracers":       {func(b Behaviours) bool { return b.RetiredTracers }, 26},
		"SDS provider":          {func(b Behaviours) bool { return b.SDSProvider }, 27},
		"PreferSameZone":        {func(b Behaviours) bool { return b.SameZoneTrafficDistribution }, 27},
	} {
		for minor := 24; minor <= 28; minor++ {
			if got := c.has(BehavioursOf(Version{Major: 1, Minor: minor})); got != (minor >= c.first) {
				t.Errorf("%s in 1.%d.0: got %t", name, minor, got)
			}
		}
	}
}

func TestBackportedFlags(t *testing.T) {
	env := map[string]string{
		"PILOT_ENABLE_AMBIENT": "true", "PILOT_ENABLE_STRICT_GATEWAY_MERGING": "true", "PILOT_HBONE_INITIAL_STREAM_WINDOW_SIZE": "65535",
	}
	for text, want := range map[string]struct{ strict, strictByDefault, window bool }{
		"1.28.6": {}, "1.28.7": {window: true}, "1.29.2": {}, "1.29.3": {window: true},
		"1.29.8": {window: true}, "1.29.9": {strict: true, window: true},
		"1.30.5": {window: true}, "1.30.6": {strict: true, window: true}, "1.30": {strict: true, window: true},
		"1.31.0": {true, true, true},
	} {
		v, _ := ParseVersion(text)
		set, unset := FlagsOf(v, env), FlagsOf(v, nil)
		hasWindow := set.HBONEStreamWindow > 0
		if set.StrictGatewayMerging != want.strict || unset.StrictGatewayMerging != want.strictByDefault || hasWindow != want.window {
			t.Errorf("%s: got %t, %t and %t, want %+v", text, set.StrictGatewayMerging, unset.StrictGatewayMerging, hasWindow, want)
		}
	}
}

// The versions are from Istio's and ztunnel's source code at each release tag.
func TestBackportsAfter1320(t *testing.T) {
	const never = 99
	early, late := [3]int{9, 5, 1}, [3]int{10, 6, 2}
	for name, c := range map[string]struct {
		has   func(Behaviours) bool
		first [3]int // the patch of 1.30, 1.31 and 1.32
	}{
		"trust domains":        {func(b Behaviours) bool { return b.Ambient.TrustDomains }, early},
		"nested tunnels":       {func(b Behaviours) bool { return b.HBONE.nestingNeedsMultiNetwork }, early},
		"keepalive":            {func(b Behaviours) bool { return b.HBONE.Keepalive }, early},
		"empty DNS clusters":   {func(b Behaviours) bool { return b.HBONE.SkipsEmptyDNSClusters }, early},
		"spans":                {func(b Behaviours) bool { return b.HBONE.ServiceSpans }, early},
		"picker authority":     {func(b Behaviours) bool { return b.GatewayAPI.PickerAuthority }, early},
		"port order":           {func(b Behaviours) bool { return b.GatewayAPI.SortedListenerSets }, early},
		"internal annotations": {func(b Behaviours) bool { return b.ForbidsInternalAnnotation }, early},
		"empty selectors":      {func(b Behaviours) bool { return b.Ambient.EmptySelectors }, late},
		"inherited modes":      {func(b Behaviours) bool { return b.Ambient.InheritedPortModes }, late},
		"name table":           {func(b Behaviours) bool { return b.GatewayNameTable }, late},
		"consumer routes":      {func(b Behaviours) bool { return b.ConsumerTCPRoutes }, late},
		"HTTP-only DENY":       {func(b Behaviours) bool { return b.Ambient.emptyDenyMatches }, [3]int{never, 6, 2}},
		"tunnel marker":        {func(b Behaviours) bool { return b.HBONE.MarksAllTunnels }, [3]int{never, 6, 1}},
		"CRL":                  {func(b Behaviours) bool { return b.MetadataCertificateCRL }, [3]int{never, 5, 1}},
	} {
		for line, first := range c.first {
			for patch := range 12 {
				v := Version{Major: 1, Minor: 30 + line, Patch: patch}
				if got := c.has(BehavioursOf(v)); got != (patch >= first) {
					t.Errorf("%s in %s: got %t", name, v, got)
				}
			}
		}
	}
}

func TestNewestReleasesIncludeEveryRow(t *testing.T) {
	for _, release := range NewestReleases {
		if last := slices.Max(KnownPatches(release.Major, release.Minor)); last > release.Patch {
			t.Errorf("a row names patch %d, which is newer than %s", last, release)
		}
	}
	if newest.String() != snapshot.DefaultVersion {
		t.Errorf("the default version is %s, but the newest known release is %s", snapshot.DefaultVersion, newest)
	}
}
