package calls

// Version is a minor release of Envoy: 39 means 1.39. The zero value means the newest release.
type Version int

// The first releases with a behavior that Envoy enables by default. Each comment names its runtime feature.
const (
	rbacMatchesEachValue    Version = 38 // rbac_match_headers_individually
	routesMatchEachValue    Version = 39 // match_headers_individually
	dotSegmentParameters    Version = 39 // strip_dotdot_segments_with_parameters
	parametersOfEachSegment Version = 39 // strip_path_parameters_per_segment and rbac_respect_ignore_path_parameters
)

func (v Version) has(behavior Version) bool { return v == 0 || v >= behavior }

// Simulated returns the oldest release that the simulation treats like v.
func (v Version) Simulated() Version {
	if v == 0 {
		return routesMatchEachValue
	}
	return min(max(v, rbacMatchesEachValue-1), routesMatchEachValue)
}

// version returns the proxy's release for a decision that depends on it. The simulation must read the release only through this method.
func (p *Proxy) version() Version {
	p.memo.versionReads++
	return p.Version
}

// VersionReads counts the decisions that have depended on the Version of a proxy from Load. If a request leaves the count unchanged,
// it has the same outcome in every release.
func (a *Analyzer) VersionReads() int { return a.matcher.memo.versionReads }
