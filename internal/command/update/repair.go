package update

import (
	"context"

	"github.com/mesh-audit/mesh-audit/internal/analyze/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// RepairPlaces returns where the hosts of each Sidecar with a missing host are set. It has only Sidecars from manifests.
// A place without a file means that --update cannot edit the Sidecar.
func RepairPlaces(ctx context.Context, in Input, r *suggest.Report) map[source.ID]delivery.Place {
	places := map[source.ID]delivery.Place{}
	for i := range r.Missing {
		finding := &r.Missing[i].Finding
		if name := r.SourceOf(finding); name != "" && source.Open(nil, name).IsFile() {
			places[delivery.SidecarID(finding.Sidecar.Namespace, finding.Sidecar.Name)] = delivery.Place{File: name}
		}
	}
	if len(places) == 0 {
		return nil
	}
	repository, err := Open(ctx, delivery.Everywhere(), in, true)
	if err != nil { // the repair will report it
		return places
	}
	defer repository.Close()
	for id := range places {
		if place, isDeployed := repository.PlaceOfHosts(id); isDeployed {
			places[id] = place
		}
	}
	return places
}
