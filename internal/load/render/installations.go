package render

import (
	"cmp"
	"context"
	"maps"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// An Installation is a rendered Helm release that can be rendered again by itself.
type Installation struct {
	Name  string
	Chart string // its name
	// ValuesFiles are the whole files with its values, lowest precedence first.
	ValuesFiles []source.Path
	// Dir is the chart's directory or archive.
	Dir     source.Path
	request helm.Request
}

func (s *step) renderedInstallations() (list []Installation) {
	for _, in := range s.installations {
		if in.isRendered {
			list = append(list, Installation{
				Name: in.Request.Name, Chart: in.ref.Name, ValuesFiles: in.valuesFiles, Dir: in.location, request: in.Request,
			})
		}
	}
	return list
}

// Values returns the release's values, merged with the chart's defaults. They can contain credentials.
func (in *Installation) Values() map[string]any {
	var all helm.Values
	if !in.request.IgnoreDefaults {
		_ = all.MergeText(result.Source{}, in.request.Chart.Files["values.yaml"]) // the chart was rendered with it
	}
	own, _ := in.request.Values.Resolve() // likewise
	all.Merge(own)
	return all.Merged
}

// Render returns the chart's output with more values, which can be nil. It applies no post-renderer.
func (in *Installation) Render(ctx context.Context, pool *sandbox.Pool, values map[string]any) ([]source.Document, error) {
	request := in.request
	if values != nil {
		request.Values.Merge(values)
		request.CacheDir = ""
	}
	out, err := helm.Render(ctx, pool, &request, result.Source{})
	for i := range out.Documents {
		out.Documents[i].Namespace = cmp.Or(out.Documents[i].Namespace, request.Namespace)
	}
	return out.Documents, err
}

// SchemaRejects reports whether more values add a violation of the chart's schema, so that Helm would not install the release.
func (in *Installation) SchemaRejects(ctx context.Context, pool *sandbox.Pool, values map[string]any) bool {
	request := in.request
	request.ChecksSchema = true
	request.CacheDir = ""
	if text, err := in.Dir.Join(helm.SchemaFile).Read(); err == nil && len(request.Chart.Files) > 0 { // see DropUnusedFiles
		request.Chart = new(*request.Chart)
		request.Chart.Files = maps.Clone(request.Chart.Files)
		request.Chart.Files[helm.SchemaFile] = text
	}
	if !request.Chart.MayHaveSchema() {
		return false
	}
	before, _ := helm.Render(ctx, pool, &request, result.Source{}) // the count does not depend on the templates
	request.Values.Merge(values)
	after, _ := helm.Render(ctx, pool, &request, result.Source{})
	return after.SchemaErrors > before.SchemaErrors
}
