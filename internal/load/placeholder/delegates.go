package placeholder

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

type virtualService = snapshot.Config[*networking.VirtualService]

// delegation is a route's reference to a delegate VirtualService.
type delegation struct {
	root     result.Ref
	delegate snapshot.Key
}

func (x *index) addDelegate(r *resource, to *networking.Delegate) {
	x.delegates = append(x.delegates, delegation{r.ref, delegateKey(r.ref.Namespace, to)})
}

func delegateKey(namespace string, to *networking.Delegate) snapshot.Key {
	return snapshot.Key{Kind: "VirtualService", Namespace: cmp.Or(to.GetNamespace(), namespace), Name: to.GetName()}
}

// delegateGaps reports the delegations to unknown VirtualServices that the change removes or alters.
// istiod drops a route whose delegate is missing, so no request shows what that route serves.
func (r revisions) delegateGaps() (gaps []result.Gap) {
	base, head := r[0], r[1]
	for _, d := range base.delegates {
		isKnown := base.defined[d.delegate] || head.defined[d.delegate]
		hasRoutes := slices.ContainsFunc(base.snap.VirtualServices, func(vs virtualService) bool { return vs.Namespace == d.delegate.Namespace })
		isProbablyAbsent := hasRoutes && !base.inventory.Managed(d.delegate.Namespace)
		if isKnown || isProbablyAbsent || keepsDelegation(base.snap, head.snap, d) {
			continue
		}
		gaps = append(gaps, effect.Unknown("delegate-missing", d.root,
			effect.Problem("the change removes or alters the route to delegate VirtualService %s/%s, which is not in the input.",
				d.delegate.Namespace, d.delegate.Name).Next("Add that VirtualService "+effect.ToInput+", or use --on with a cluster snapshot.")))
	}
	return gaps
}

// keepsDelegation reports whether a VirtualService of the head passes the same hosts, gateways and requests to a delegate.
func keepsDelegation(base, head *snapshot.Snapshot, d delegation) bool {
	before := snapshot.Find(base.VirtualServices, inventory.KeyOf(d.root))
	return slices.ContainsFunc(head.VirtualServices, func(after virtualService) bool {
		matches := delegatedMatches(&after, d.delegate)
		isLost := func(old *networking.HTTPMatchRequest) bool {
			return !slices.ContainsFunc(matches, func(m *networking.HTTPMatchRequest) bool { return m == nil || proto.Equal(m, old) })
		}
		keepsHosts := sets.New(after.Spec.GetHosts()...).HasAll(before.Spec.GetHosts()...)
		keepsGateways := sets.New(after.Spec.GetGateways()...).HasAll(before.Spec.GetGateways()...)
		return keepsHosts && keepsGateways && !slices.ContainsFunc(delegatedMatches(before, d.delegate), isLost)
	})
}

// delegatedMatches returns nil as the match of a route without conditions.
func delegatedMatches(vs *virtualService, delegate snapshot.Key) (matches []*networking.HTTPMatchRequest) {
	for _, route := range vs.Spec.GetHttp() {
		to := route.GetDelegate()
		if to.GetName() != delegate.Name || cmp.Or(to.GetNamespace(), vs.Namespace) != delegate.Namespace {
			continue
		}
		if len(route.GetMatch()) == 0 {
			matches = append(matches, nil)
		}
		matches = append(matches, route.GetMatch()...)
	}
	return matches
}
