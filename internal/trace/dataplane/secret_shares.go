package dataplane

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// secretShare is a route resource whose weights or abort percentage are placeholders for numbers from a Secret.
type secretShare struct {
	routes *mesh.VirtualService
	gap    *result.Gap
}

func findSecretShares(m *mesh.Mesh) (shares []secretShare) {
	for _, gap := range m.Snapshot.AllGaps() {
		field, isSecret := effect.SecretField(gap)
		if !isSecret || effect.RouteDetail(field) != "weights" && !strings.Contains(field, ".abort.percentage") {
			continue
		}
		object := map[snapshot.Key]bool{inventory.KeyOf(gap.Object): true}
		for _, view := range m.Views {
			for _, vs := range view.VirtualServices {
				if routespec.ComesFrom(vs, object) {
					shares = append(shares, secretShare{vs, &gap})
				}
			}
		}
	}
	return shares
}

// markSecretShares sets SecretShare on the paths of one request.
func (n *Network) markSecretShares(paths []Path) {
	if len(paths) < 2 {
		return
	}
	for _, share := range n.secretShares() {
		for i := range paths {
			p := &paths[i]
			isLayer4 := !p.Steps[0].Flow.Request.Scheme.IsHTTP() // such routes do not name their resource
			routesTo := func(to *networking.Destination) bool { return to.GetHost() == p.Backend().Host }
			if p.UsesRouteOf(share.routes) || isLayer4 && slices.ContainsFunc(routespec.Destinations(share.routes.Spec), routesTo) {
				p.SecretShare = share.gap
			}
		}
	}
}

// HideShares marks the share and weights of an outcome as unknown. All of the requests stay all, whatever the weights are.
func HideShares(o *result.Outcome) {
	const all = 0.9995 // reports round to a tenth of a percent
	for i := range o.AnsweredBy {
		o.AnsweredBy[i].Weight = 0
	}
	if o.Share < all {
		o.Share = 0
	}
}
