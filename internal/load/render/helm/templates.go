package helm

import (
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"helm.sh/helm/v4/pkg/chart/common"
	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/engine"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func renderTemplates(chart *chartv2.Chart, values common.Values, overrides template.FuncMap) (map[string]string, error) {
	functions := sandbox.DeterministicFunctions()
	maps.Copy(functions, overrides)
	return engine.Engine{CustomTemplateFuncs: functions}.RenderWithContext(context.Background(), chart, values)
}

// withoutChecks replaces the functions with which a chart rejects its values. A required value that the input lacks
// is unknown, because the real installation supplies it.
var withoutChecks = template.FuncMap{
	"fail": func(string) string { return "" },
	"required": func(message string, value any) any {
		if value == nil || value == "" {
			return source.Placeholder(message)
		}
		return value
	},
}

// templateBug matches the errors of text/template that a missing value cannot cause.
var templateBug = regexp.MustCompile(`parse error|wrong number of args|error calling index: value has type|argument to non-function`)

// renderSeparately returns the templates of a chart and its subcharts that work in spite of a missing value or dependency,
// and Helm's names of those that fail whatever is missing.
func renderSeparately(root *chartv2.Chart, values common.Values) (_ map[string]string, invalid []string) {
	manifests, out := map[*chartv2.Chart][]*common.File{}, map[string]string{}
	charts := []*chartv2.Chart{root}
	for i := 0; i < len(charts); i++ {
		chart, all := charts[i], charts[i].Templates
		isHelper := func(file *common.File) bool { return strings.HasPrefix(path.Base(file.Name), "_") }
		manifests[chart] = slices.DeleteFunc(slices.Clone(all), isHelper)
		chart.Templates = slices.DeleteFunc(slices.Clone(all), func(file *common.File) bool { return !isHelper(file) })
		charts = append(charts, chart.Dependencies()...)
		defer func() { chart.Templates = all }()
	}
	for _, chart := range charts {
		helpers := chart.Templates
		for _, file := range manifests[chart] {
			chart.Templates = append(slices.Clip(helpers), file)
			name := path.Join(chart.ChartFullPath(), file.Name)
			if texts, err := renderTemplates(root, values, withoutChecks); err == nil {
				maps.Copy(out, texts)
			} else if templateBug.MatchString(err.Error()) && strings.Contains(err.Error(), name) && !strings.Contains(err.Error(), "/_") {
				out[name], invalid = "", append(invalid, name)
			}
		}
		chart.Templates = helpers
	}
	return out, invalid
}
