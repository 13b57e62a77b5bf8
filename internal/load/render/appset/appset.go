// Package appset expands an Argo CD ApplicationSet into Applications. It supports the generators whose input
// is in the repository: list, Git directory, Git file, matrix, merge, and clusters that the repository declares.
// It also expands the Flux Operator's equivalent, the ResourceSet.
package appset

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// maxApplications limits one generator.
const maxApplications = 10_000

var errTooMany = fmt.Errorf("an ApplicationSet generator produces more than %d Applications", maxApplications)

// parameters are nested for Go templates. Otherwise they are flat, with dots in the keys.
type parameters = map[string]any

// Cluster is a cluster that is registered with Argo CD.
type Cluster struct {
	Name, Server, Project string
	Labels, Annotations   map[string]string
}

// Revision is what a Git generator reads.
type Revision struct{ URL, Revision string }

// Expander expands one ApplicationSet.
type Expander struct {
	Pool *sandbox.Pool
	// Checkout returns the root of a Git repository that contains dir. It is zero if that is a different repository.
	Checkout func(url, dir string) source.Path
	Clusters []Cluster

	// Expand sets the following fields.
	Limitations []string
	Revisions   []Revision
	Inputs      []source.Path // parameter files
	Excluded    []source.Path // directories and files that a Git generator excludes

	spec struct {
		GoTemplate        bool
		GoTemplateOptions []string
		Generators        []generator
		Template          map[string]any
		TemplatePatch     string
	}
}

// Expand returns the Applications.
func (e *Expander) Expand(ctx context.Context, set *source.Document) ([]source.Document, error) {
	var resource struct{ Spec json.RawMessage }
	if err := set.Decode(&resource); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(resource.Spec, &e.spec); err != nil {
		return nil, fmt.Errorf("invalid ApplicationSet spec: %w", err)
	}
	var out []source.Document
	for _, g := range e.spec.Generators {
		sets, override, err := e.generate(ctx, g)
		if err != nil {
			return nil, err
		}
		for _, params := range sets {
			text, err := e.application(ctx, merge(e.spec.Template, withoutEmpty(override)), params)
			if err != nil {
				return nil, err
			}
			app := source.Document{Text: text, Source: set.Source}.Identify()[0]
			app.Namespace = set.Namespace
			out = append(out, app)
		}
	}
	return out, nil
}

func (e *Expander) application(ctx context.Context, template map[string]any, params parameters) ([]byte, error) {
	var expanded struct {
		Template map[string]any
		Patch    string
	}
	if err := e.expand(ctx, map[string]any{"template": template, "patch": e.spec.TemplatePatch}, params, &expanded); err != nil {
		return nil, err
	}
	var patch map[string]any
	if err := yaml.Unmarshal([]byte(expanded.Patch), &patch); err != nil {
		return nil, fmt.Errorf("invalid templatePatch: %w", err)
	}
	spec, _ := patch["spec"].(map[string]any)
	delete(spec, "project") // Argo CD does not let a patch change it
	app := mergePatch(expanded.Template, patch)
	app["apiVersion"], app["kind"] = "argoproj.io/v1alpha1", "Application"
	return json.Marshal(app)
}

func (e *Expander) expand(ctx context.Context, value any, params parameters, into any) error {
	r := &request{Value: value, Parameters: params, GoTemplate: e.spec.GoTemplate, Options: e.spec.GoTemplateOptions}
	_, r.IsGenerator = value.(generator)
	text, err := task.Run(ctx, e.Pool, r)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// merge returns base with the values of override, recursively. It modifies neither.
func merge(base, override map[string]any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, base)
	for key, value := range override {
		if nested, ok := value.(map[string]any); ok {
			existing, _ := out[key].(map[string]any)
			value = merge(existing, nested)
		}
		out[key] = value
	}
	return out
}

// mergePatch is merge, except that null deletes a field.
func mergePatch(base, patch map[string]any) map[string]any {
	out := merge(base, nil)
	for key, value := range patch {
		existing, _ := out[key].(map[string]any)
		if nested, ok := value.(map[string]any); ok {
			value = mergePatch(existing, nested)
		}
		if out[key] = value; value == nil {
			delete(out, key)
		}
	}
	return out
}

// withoutEmpty removes the null values and empty strings that a partial template uses for required fields.
func withoutEmpty(values map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range values {
		if nested, ok := value.(map[string]any); ok {
			out[key] = withoutEmpty(nested)
		} else if value != nil && value != "" {
			out[key] = value
		}
	}
	return out
}
