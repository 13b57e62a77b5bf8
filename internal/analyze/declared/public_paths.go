package declared

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// listPublicSegments returns the path segments that policies and routes spell out. Reports can quote those resources anyway.
func (c *checker) listPublicSegments() sets.Set[string] {
	var paths []string
	for _, policy := range c.Mesh.Snapshot.AuthorizationPolicies {
		for _, rule := range policy.Spec.GetRules() {
			for _, to := range rule.GetTo() {
				paths = append(paths, to.GetOperation().GetPaths()...)
				paths = append(paths, to.GetOperation().GetNotPaths()...)
			}
		}
	}
	for _, vs := range c.Mesh.Views[0].VirtualServices {
		for _, route := range vs.Spec.GetHttp() {
			for _, match := range route.GetMatch() {
				paths = append(paths, match.GetUri().GetExact(), match.GetUri().GetPrefix())
			}
		}
	}
	segments := sets.New[string]()
	for _, path := range paths {
		segments.Insert(strings.Split(strings.Trim(path, "*"), "/")...)
	}
	return segments
}
