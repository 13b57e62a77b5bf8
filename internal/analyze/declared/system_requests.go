package declared

import (
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// SystemRequests returns the blocked requests that only the head mesh needs: istiod's for a JWKS, and the API server's to a webhook.
// It omits a URL that was already blocked for another resource, so that a rename passes.
func SystemRequests(base, head *dataplane.Network) (failures []*Failure) {
	type url struct {
		client              dataplane.SystemClient
		cluster, host, path string
		port                int
	}
	urlOf := func(r *dataplane.SystemRequest) url {
		return url{r.Source.System, r.Source.Cluster, r.Host, r.Path, r.Port}
	}
	earlier := map[url][]dataplane.SystemRequest{}
	for _, r := range slices.Concat(base.KeyFetches(), base.APIServerRequests()) {
		if r.FailurePolicy != admissionv1.Ignore {
			earlier[urlOf(&r)] = append(earlier[urlOf(&r)], r)
		}
	}
	mayLackWebhooks := base.Mesh.Snapshot.EdgeAnnotationsUnread // a snapshot of format 10 or less
	isSkipped := func(r dataplane.SystemRequest) bool { return r.FailurePolicy != admissionv1.Fail || mayLackWebhooks }
	for _, r := range slices.Concat(head.KeyFetches(), slices.DeleteFunc(head.APIServerRequests(), isSkipped)) {
		if !isNewRequest(base, earlier[urlOf(&r)], r.Object) {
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

func isNewRequest(base *dataplane.Network, earlier []dataplane.SystemRequest, object result.Ref) bool {
	for i := range earlier {
		if old := earlier[i].Object; old.Namespace == object.Namespace && old.Name == object.Name {
			return false
		}
	}
	return len(earlier) == 0 || blockedPaths(base, earlier[0].Request) == nil
}

func blockedPaths(n *dataplane.Network, r dataplane.Request) []dataplane.Path {
	paths, err := n.Trace(r)
	if err != nil {
		return nil
	}
	worst := dataplane.Worst(paths)
	if !worst.BlocksKeyFetch() {
		return nil
	}
	server := worst.Last().Flow.At
	isAtGuessedSidecar := worst.Last().Block == nil && server != nil && server.HasGuessedSidecar() // webhooks rarely have one
	if r.Source.System == dataplane.APIServer && (isAtGuessedSidecar || n.Doubt(worst).Text != "") {
		return nil
	}
	return paths
}
