package dependency

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// KeepReference is the next step for a cluster that the gateway cluster filter drops.
const KeepReference = "Add a route to the host on that gateway, or upgrade Istio. The fix is in 1.30.6 and 1.31.2."

// DroppedReference explains why a gateway loses a cluster that an annotation exempts from the gateway cluster filter.
func DroppedReference(gateway *mesh.Proxy) string {
	return fmt.Sprintf("With the gateway cluster filter, Istio %s removes a cluster that no route uses at the next incremental push, "+
		"even if the referenced-services annotation lists it.", gateway.View.Version)
}

// DroppedReferences returns the hosts that only EnvoyFilters need, if the gateway cluster filter would drop them despite
// the annotation ReferencedServices (istio/istio#62067). The prediction covers only full pushes, so it cannot show this.
func (x *Index) DroppedReferences(gateway *mesh.Proxy) []Record {
	if gateway.Kind != mesh.RouterProxy || gateway.View.Behaviours.StableGatewayExtras {
		return nil
	}
	records := x.OfApplication(ClientOf(gateway.Pod))
	return slices.DeleteFunc(slices.Clone(records), func(r Record) bool {
		keepsHost := func(other Record) bool {
			isProvider := other.Kind == Proxy && other.Source.IsZero()
			return other.Host == r.Host && (other.Kind == Route || isProvider)
		}
		return r.Source.Kind != "EnvoyFilter" || slices.ContainsFunc(records, keepsHost)
	})
}

// DroppedCallouts returns the callouts whose cluster a gateway has after a full push, and loses at the next route change.
func (x *Index) DroppedCallouts(network *dataplane.Network, gateway *mesh.Proxy) []*dataplane.Callout {
	if gateway.Kind != mesh.RouterProxy || !gateway.View.Flags.FilterGatewayClusterConfig {
		return nil
	}
	return slices.DeleteFunc(network.Callouts().OfFilters(gateway), func(c *dataplane.Callout) bool {
		isItsHost := func(r Record) bool { return r.Source == c.Source && r.Host == c.Host }
		if !slices.ContainsFunc(x.DroppedReferences(gateway), isItsHost) || !c.NeedsIstiodCluster(gateway) {
			return true
		}
		return !network.HasClusterFor(network.PodOf(gateway), c) || !network.Uses(gateway, c)
	})
}
