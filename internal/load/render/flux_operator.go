package render

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/appset"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

const fluxOperatorGroup = "fluxcd.controlplane.io"

func isFluxOperator(d source.Document) bool {
	return d.Group == fluxOperatorGroup && (d.Kind == "ResourceSet" || d.Kind == "FluxInstance")
}

// fluxInstance creates the source and the Kustomization that "flux bootstrap" would otherwise commit.
// See https://fluxcd.control-plane.io/operator/fluxinstance/.
func (s *step) fluxInstance(ctx context.Context) error {
	spec, err := decodeSpec[struct {
		Sync      *struct{ Name, Kind, URL, Ref, Path string }
		Kustomize struct{ Patches []kustomize.Patch }
	}](&s.controller)
	if err != nil || spec.Sync == nil {
		return err
	}
	type object = map[string]any
	sync := spec.Sync
	metadata := object{"name": cmp.Or(sync.Name, s.controller.Namespace), "namespace": s.controller.Namespace}
	ref := object{"name": sync.Ref}
	if sync.Kind == "OCIRepository" {
		ref = object{"tag": sync.Ref}
	}
	build := &kustomize.Build{Dir: s.entry.top, Generate: true, Partial: true, Overrides: kustomize.Overrides{Patches: spec.Kustomize.Patches}}
	for _, resource := range []object{
		{"apiVersion": "source.toolkit.fluxcd.io/v1", "kind": sync.Kind, "metadata": metadata, "spec": object{"url": sync.URL, "ref": ref}},
		{"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": metadata, "spec": object{
			"path": sync.Path, "prune": true, "sourceRef": object{"kind": sync.Kind, "name": metadata["name"]},
		}},
	} {
		text, err := json.Marshal(resource)
		if err != nil {
			return err
		}
		build.Documents = append(build.Documents, source.Document{Text: text, Source: s.controller.Source}.Identify()...)
	}
	built, err := build.Run(ctx, s.Pool)
	if err != nil {
		return fmt.Errorf("cannot apply spec.kustomize.patches: %w", err)
	}
	s.docs = built.Documents
	return nil
}

// resourceSetSpec follows https://fluxcd.control-plane.io/operator/resourceset/.
type resourceSetSpec struct {
	appset.ResourceTemplates
	Steps          []appset.ResourceTemplates
	CommonMetadata objectMetadata
	Inputs         []map[string]any
	InputsFrom     []fluxReference
	InputStrategy  struct{ Name string }
}

func (s *step) resourceSet(ctx context.Context) error {
	spec, err := decodeSpec[resourceSetSpec](&s.controller)
	if err != nil {
		return err
	}
	inputs, unknown := s.resourceSetInputs(spec)
	if len(unknown) > 0 {
		s.omitManifests(release.Release{Digest: s.spec},
			"the ResourceSet's resources were not analyzed for "+strings.Join(unknown, ", ")+". Only static inputs are supported.")
		if len(inputs) == 0 {
			return nil
		}
	}
	docs, err := appset.ExpandResourceSet(ctx, s.Pool, append(spec.Steps, spec.ResourceTemplates), inputs, s.controller.Source)
	seen := map[source.ID]bool{} // of several enabled resources with the same name, the first wins
	for i := 0; i < len(docs) && err == nil; i++ {
		if annotation(&docs[i], fluxOperatorGroup+"/reconcile") != "disabled" && !seen[docs[i].ID] {
			seen[docs[i].ID] = !docs[i].Invalid
			err = spec.CommonMetadata.addTo(&docs[i])
			s.docs = append(s.docs, docs[i])
		}
	}
	return err
}

// resourceSetInputs returns the inputs that the repository contains, and describes the others.
func (s *step) resourceSetInputs(spec *resourceSetSpec) (inputs []map[string]any, unknown []string) {
	if spec.InputStrategy.Name == "Permute" {
		return nil, []string{"the input strategy Permute"}
	}
	add := func(values map[string]any, provider *source.Document) {
		input := map[string]any{"id": fmt.Sprint(len(inputs) + 1)} // the operator derives it from a UID
		maps.Copy(input, values)
		input["provider"] = map[string]any{
			"apiVersion": fluxOperatorGroup + "/v1", "kind": provider.Kind, "name": provider.Name, "namespace": s.controller.Namespace,
		}
		inputs = append(inputs, input)
	}
	for _, values := range spec.Inputs {
		add(values, &s.controller)
	}
	for _, ref := range spec.InputsFrom {
		provider := s.lookup("ResourceSetInputProvider", s.controller.Namespace, ref.Name)
		settings, err := decodeSpec[struct {
			Type          string
			DefaultValues map[string]any
		}](provider)
		if err == nil && settings.Type == "Static" {
			add(settings.DefaultValues, provider)
		} else {
			unknown = append(unknown, "input provider "+cmp.Or(ref.Name, "selectors"))
		}
	}
	return inputs, unknown
}
