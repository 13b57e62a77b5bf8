package appset

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"text/template"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// ResourceTemplates are the templates of a Flux Operator ResourceSet, or of one of its steps.
type ResourceTemplates struct {
	Resources         []json.RawMessage
	ResourcesTemplate string
}

type resourceSetRequest struct {
	Templates []ResourceTemplates
	Inputs    []parameters
}

var resourceSetTask = sandbox.Task[resourceSetRequest, []string]{Name: "ResourceSet", Func: runResourceSet}

func init() { resourceSetTask.ServeIfChild() }

// ExpandResourceSet renders each template for each input.
func ExpandResourceSet(
	ctx context.Context, pool *sandbox.Pool, templates []ResourceTemplates, inputs []map[string]any, declared result.Source,
) (out []source.Document, err error) {
	if len(inputs) == 0 {
		inputs = []parameters{nil}
	}
	texts, err := resourceSetTask.Run(ctx, pool, &resourceSetRequest{templates, inputs})
	for _, text := range texts {
		for _, doc := range source.Split("", []byte(text)) {
			doc.Source, doc.Verbatim = declared, false
			out = append(out, doc)
		}
	}
	return out, err
}

func runResourceSet(r *resourceSetRequest) (out []string, err error) {
	var texts []string
	for _, templates := range r.Templates {
		for _, resource := range templates.Resources {
			text, err := yaml.JSONToYAML(resource)
			if err != nil {
				return nil, err
			}
			texts = append(texts, string(text))
		}
		texts = append(texts, templates.ResourcesTemplate)
	}
	var current parameters
	funcs := functions()
	funcs["inputs"] = func() any { return current }
	funcs["slugify"] = func(text string) string { return slugify(63, text) }
	funcs["mustToYaml"] = func(value any) (string, error) {
		text, err := yaml.Marshal(value)
		return string(text), err
	}
	funcs["toYaml"] = funcs["mustToYaml"]
	for _, text := range texts {
		parsed, err := template.New("resources").Delims("<<", ">>").Funcs(funcs).Option("missingkey=error").Parse(text)
		for i := 0; i < len(r.Inputs) && err == nil && text != ""; i++ {
			var rendered strings.Builder
			current = r.Inputs[i]
			err = parsed.Execute(&rendered, nil)
			out = append(out, rendered.String())
		}
		if err != nil {
			return nil, fmt.Errorf("cannot render the ResourceSet: %w", err)
		}
	}
	return out, nil
}
