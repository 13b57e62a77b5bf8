// Package declared checks that the routes and dependencies which a change declares can be reached.
//
// Comparing outcomes cannot find these faults, because the requests did not work before the change either.
// The package reports only what the input proves. It skips deliberate denials, and failures that missing input could explain.
package declared

import (
	"context"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Reasons for the failures that the configuration shows without a trace. Acceptance files store them.
const (
	RouteHidden      result.OutcomeReason = "RouteHidden"
	RouteNotApplied  result.OutcomeReason = "RouteNotApplied"
	NotImported      result.OutcomeReason = "NotImported"
	NotInCertificate result.OutcomeReason = "NotInCertificate"
)

// Failure is a declared request that does not work in the head mesh.
type Failure struct {
	result.Declaration
	Host    string // the full name, or a wildcard
	Request dataplane.Request
	Client  *dataplane.Pod // nil if no proxy has the route
	// Paths are those of the request. Without them, Reason and Cause describe the failure. With them, Cause is optional.
	Paths  []dataplane.Path
	Reason result.OutcomeReason
	Cause  result.Cause
	// Evidence shows where the client of a dependency names the host.
	Evidence []result.KnownClient
}

// IsAssumed reports whether only an assumed sidecar shows the failure.
func (f *Failure) IsAssumed() bool { return f.Client != nil && unseen.IsSidecar(f.Client.Pod) }

// Routes returns the new routes that do not work, and the routes that the change hides.
func Routes(ctx context.Context, base, head *dataplane.Network) ([]*Failure, error) {
	if len(head.Mesh.Views) == 0 {
		return nil, nil
	}
	hosts := editedHosts(base.Mesh, head.Mesh)
	before, after := newChecker(ctx, base, hosts), newChecker(ctx, head, hosts)
	failures := slices.Concat(after.newlyHidden(before), after.newRoutes(before), after.newlyIgnored(before),
		after.newDelegates(before), after.newIngressRules(before), after.newUncertifiedHosts(before))
	return failures, ctx.Err()
}

// checker examines one mesh.
type checker struct {
	*dataplane.Network
	ctx      context.Context //nolint:containedctx // lives for one check
	routes   []*route        // of the edited hosts
	servers  func() map[string][]server
	clients  func() map[string]map[dependency.Client]*dataplane.Pod
	searches map[searchKey]*search
	scopers  map[*mesh.View]*scope.Scoper

	publicSegments func() sets.Set[string]
}

func newChecker(ctx context.Context, n *dataplane.Network, hosts map[string]bool) *checker {
	c := &checker{Network: n, ctx: ctx, routes: listRoutes(n.Mesh, hosts), searches: map[searchKey]*search{}}
	c.scopers = map[*mesh.View]*scope.Scoper{}
	c.servers = NewAttachments(n).servers
	c.clients = sync.OnceValue(c.listClients)
	c.publicSegments = sync.OnceValue(c.listPublicSegments)
	markHidden(c.routes)
	return c
}

// newRoutes skips a route that already failed in another resource or on another gateway.
func (c *checker) newRoutes(base *checker) (failures []*Failure) {
	earlier := base.routesByRequests()
	for _, r := range c.routes {
		isSame := func(old *route) bool {
			return old.gateway == r.gateway && inventory.KeyOf(old.object) == inventory.KeyOf(r.object)
		}
		if slices.ContainsFunc(earlier[r.requests], isSame) {
			continue
		}
		f := c.check(r)
		alreadyFailed := func(old *route) bool {
			before := base.check(old)
			return before != nil && (f.IsAssumed() || !before.IsAssumed())
		}
		if f != nil && !slices.ContainsFunc(earlier[r.requests], alreadyFailed) {
			failures = append(failures, f.of(r, result.NewRoute))
		}
	}
	return failures
}

// check returns nil unless the route is proven not to work.
func (c *checker) check(r *route) *Failure {
	switch {
	case r.hiddenBy != nil, r.rejects(), c.ctx.Err() != nil:
		return nil
	case r.hasRelativePath():
		return c.notApplied(r, result.Cause{Object: r.object, Field: r.field, Text: "the path does not start with /, so no request matches"})
	case r.gateway == meshGateway:
		return c.checkInMesh(r)
	}
	return c.checkAtGateway(r)
}

func (f *Failure) of(r *route, kind result.DeclarationKind) *Failure {
	f.Declaration = result.Declaration{Kind: kind, Object: r.object, Field: r.field}
	f.Host = r.host
	return f
}

func nameOf(ref result.Ref) string {
	kind, _, _ := strings.Cut(ref.Kind, ".")
	return kind + " " + ref.Namespace + "/" + ref.Name
}
