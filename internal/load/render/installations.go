package render

import (
	"cmp"
	"context"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// An Installation is a rendered Helm release that can be rendered again by itself.
type Installation struct {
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
			list = append(list, Installation{Chart: in.ref.Name, ValuesFiles: in.valuesFiles, Dir: in.location, request: in.Request})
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
