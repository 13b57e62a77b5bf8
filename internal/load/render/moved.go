package render

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// deployedIDs returns the resources that controllers deploy. Each is also listed without its namespace,
// because a manifest can leave the namespace to its controller.
func (r *run) deployedIDs(steps []*step) map[source.ID]bool {
	ids := map[source.ID]bool{}
	for _, s := range steps {
		for _, doc := range s.docs {
			if id := doc.ID; s.controller.Kind != "" && id.Kind != "Namespace" && (isController(doc) || r.Analyzed(id.Group, id.Kind)) {
				ids[id] = true
				id.Namespace = ""
				ids[id] = true
			}
		}
	}
	return ids
}

// dropMovedOut removes the entries that the change moved out of a controller's path, for example to an archive
// directory. The controller prunes their resources, so reading them as plain manifests would hide a deletion.
func (r *run) dropMovedOut(roots []*entry, steps []*step) ([]*entry, []*step) {
	if r.Base == nil || len(r.Base.deployed) == 0 {
		return roots, steps
	}
	deployed := r.deployedIDs(steps)
	wasDeployed := func(doc source.Document) bool { return r.Base.deployed[doc.ID] && !deployed[doc.ID] }
	// A directory whose files were already read directly might be applied by hand, or by "flux bootstrap".
	readDirectly := map[string]bool{}
	for key, isRoot := range r.Base.entries {
		readDirectly[slashpath.Dir(key)] = readDirectly[slashpath.Dir(key)] || isRoot
	}
	moved := map[*entry]bool{}
	for _, e := range roots {
		if e.named || readDirectly[slashpath.Dir(e.key)] || !clusterDirectory(e.path).IsZero() {
			continue
		}
		docs := e.documents("apiVersion")
		if e.own != nil {
			docs = e.own.docs
		}
		if i := slices.IndexFunc(docs, wasDeployed); i >= 0 {
			moved[e], r.out.Summary.entries[e.key] = true, false
			r.skip(e.name, NotDeployed)
			r.out.Gaps = append(r.out.Gaps, result.Gap{
				Kind: result.Assumed, Object: docs[i].Ref(), Counted: true,
				Text: "The resource was moved to a path that no Flux or Argo CD resource deploys, so it is treated as deleted. " +
					"If it is applied in another way, add its file " + effect.ToInput + ".",
			})
		}
	}
	return slices.DeleteFunc(roots, func(e *entry) bool { return moved[e] }),
		slices.DeleteFunc(steps, func(s *step) bool { return moved[s.entry] })
}

// deployer describes how the step's resources reach the cluster.
func (s *step) deployer() source.Deployer {
	switch {
	case s.entry.named:
		return source.Named
	case s.controller.Kind != "":
		return source.Controller
	}
	return source.Build
}

// Produces reports whether the controller, kustomization or chart with the producer's name renders a resource.
func (s *Summary) Produces(producer, resource result.Ref) bool {
	for step, docs := range s.outputs {
		if step.Namespace == producer.Namespace && step.Name == producer.Name && slices.ContainsFunc(docs, func(d source.Document) bool {
			return d.Kind == resource.Kind && d.Name == resource.Name && (d.Namespace == "" || d.Namespace == resource.Namespace)
		}) {
			return true
		}
	}
	return false
}
