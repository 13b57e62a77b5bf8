package mesh

import (
	"regexp"
	"sync"
)

// versionTests records the proxy versions that generated configuration has depended on. It is safe for concurrent use.
type versionTests struct {
	thresholds sync.Map // the keys are major, minor and patch numbers, as [3]int
}

// VersionAtLeast compares the proxy's version with a release. The xDS builders must use it instead of Version.AtLeast.
func (p *Proxy) VersionAtLeast(major, minor, patch int) bool {
	if tests := p.View.versionTests; tests != nil {
		tests.thresholds.LoadOrStore([3]int{major, minor, patch}, nil)
	}
	return p.Version.AtLeast(major, minor, patch)
}

// DistinguishedVersions reports whether the configuration that has been generated for the view's proxies
// could be different if a proxy had one version instead of the other.
func (v *View) DistinguishedVersions(a, b Version) (distinguished bool) {
	for _, filter := range v.EnvoyFilters {
		for _, patch := range filter.Spec.GetConfigPatches() {
			match := patch.GetMatch().GetProxy()
			if _, byMetadata := match.GetMetadata()["ISTIO_VERSION"]; byMetadata || matchesOnlyOne(match.GetProxyVersion(), a, b) {
				return true
			}
		}
	}
	if v.versionTests == nil {
		return true
	}
	for key := range v.versionTests.thresholds.Range {
		t, _ := key.([3]int)
		distinguished = distinguished || a.AtLeast(t[0], t[1], t[2]) != b.AtLeast(t[0], t[1], t[2])
	}
	return distinguished
}

// matchesOnlyOne reports whether the proxyVersion of an EnvoyFilter distinguishes two versions. istiod ignores an invalid expression.
func matchesOnlyOne(proxyVersion string, a, b Version) bool {
	expression, err := regexp.Compile(proxyVersion)
	matches := func(v Version) bool { return v.String() != "" && expression.MatchString(v.String()) }
	return proxyVersion != "" && err == nil && matches(a) != matches(b)
}
