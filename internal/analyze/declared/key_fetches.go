package declared

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// KeyFetches returns the blocked JWKS requests that istiod sends for a RequestAuthentication only in the head mesh.
// It omits a URL that was already blocked for another resource, so that a rename passes.
func KeyFetches(base, head *dataplane.Network) (failures []*Failure) {
	type fetch struct {
		cluster, host, path string
		port                int
	}
	fetchOf := func(r *dataplane.SystemRequest) fetch { return fetch{r.Source.Cluster, r.Host, r.Path, r.Port} }
	earlier := map[fetch][]dataplane.SystemRequest{}
	for _, r := range base.KeyFetches() {
		earlier[fetchOf(&r)] = append(earlier[fetchOf(&r)], r)
	}
	for _, r := range head.KeyFetches() {
		if !isNewFetch(base, earlier[fetchOf(&r)], r.Object) {
			continue
		}
		if paths := blockedPaths(head, r.Request); paths != nil {
			f := &Failure{Request: r.Request, Host: r.Host, Paths: paths}
			f.Declaration = result.Declaration{Kind: result.NewDependency, Object: r.Object}
			failures = append(failures, f)
		}
	}
	return failures
}

func isNewFetch(base *dataplane.Network, earlier []dataplane.SystemRequest, policy result.Ref) bool {
	for i := range earlier {
		if old := earlier[i].Object; old.Namespace == policy.Namespace && old.Name == policy.Name {
			return false
		}
	}
	return len(earlier) == 0 || blockedPaths(base, earlier[0].Request) == nil
}

func blockedPaths(n *dataplane.Network, r dataplane.Request) []dataplane.Path {
	paths, err := n.Trace(r)
	if err == nil && dataplane.Worst(paths).BlocksKeyFetch() {
		return paths
	}
	return nil
}
