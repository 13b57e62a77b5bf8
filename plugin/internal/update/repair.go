package update

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// DefaultFile is the name that reports suggest for a file of Sidecars.
const DefaultFile = "sidecars.yaml"

func placesInDefaultFile() map[source.ID]delivery.Place {
	places := map[source.ID]delivery.Place{}
	text, _ := source.Open(nil, DefaultFile).Read() // it rarely exists
	for _, doc := range source.Split(DefaultFile, text) {
		places[doc.ID] = delivery.Place{File: DefaultFile}
	}
	return places
}

// Directory returns the path for --update if the input is a repository whose deployers must be found, or "".
func (in *Input) Directory() string {
	isManaged := slices.ContainsFunc(in.Mesh.Workloads, func(w snapshot.Workload) bool { return w.ManagedBy != nil })
	if root := in.repositoryRoot(); root != "" || !isManaged {
		return root
	}
	return "."
}

// repositoryRoot returns "" unless the input shows where the repository is.
func (in *Input) repositoryRoot() string {
	o := &in.Rendering
	for _, name := range slices.Concat(o.Kustomizations, o.Filenames) {
		if at := source.Open(nil, name); at.IsDir() {
			return at.Root().String()
		}
	}
	if in.Environment != "" {
		return "."
	}
	return ""
}

// RepairPlaces returns where the hosts of each Sidecar with a missing host are set. It omits the Sidecars whose source is unknown.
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
		return placesInDefaultFile()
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
