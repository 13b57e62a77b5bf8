package render

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Each installation defines its own helmfile plugin. These patterns match the usual ways to pass options to one, as NAME=VALUE.
var (
	pluginEnvironment = regexp.MustCompile(`(?:^(?:HELMFILE_)?ENV(?:IRONMENT)?(?:_NAME)?=|[= ](?:-e|--environment)[= ])(\S+)`)
	pluginSelector    = regexp.MustCompile(`(?:^HELMFILE_\w*(?:SELECTOR|LABEL)S?=|[= ](?:-l|--selector)[= ])(\S+=\S+)`)
)

// argoHelmfile renders a directory that is evidently meant for a helmfile plugin, and reports whether it is one.
// Argo CD can discover a plugin that the Application does not name.
func (s *step) argoHelmfile(ctx context.Context, from *argoSource, dir source.Path) bool {
	files := slices.Concat(dir.Join("helmfile.y*ml{,.gotmpl}").Glob(), dir.Join("helmfile.d/*.{yaml,yml,gotmpl}").Glob())
	if len(files) == 0 || from.Plugin == nil && (from.Directory != argoDirectory{} || helm.IsChart(dir) || !kustomize.File(dir).IsZero()) {
		return false
	}
	if included, _ := s.enter(dir, readByController); !included { // the directory was just listed
		return true
	}
	options, unknown := s.helmfileOptions(), []any{from.Plugin["parameters"]}
	variables, _ := from.Plugin["env"].([]any)
	for _, variable := range variables {
		fields, _ := variable.(map[string]any)
		name, value := fmt.Sprint(fields["name"]), from.environment.expand(fmt.Sprint(fields["value"]))
		options.Variables[name], options.Variables["ARGOCD_ENV_"+name] = value, value
		if match := pluginEnvironment.FindStringSubmatch(name + "=" + value); match != nil {
			options.Environment = match[1]
		}
		for _, match := range pluginSelector.FindAllStringSubmatch(name+"="+value, -1) {
			options.Selectors = append(options.Selectors, match[1])
		}
		if rest := pluginSelector.ReplaceAllString(pluginEnvironment.ReplaceAllString(name+"="+value, ""), ""); strings.HasPrefix(rest, "HELM") {
			unknown = append(unknown, rest)
		}
	}
	s.dependsOn(effect.Problem("the options of the helmfile plugin changed, but mesh-audit applies only the environment and selectors.").
		Next(useRender), unknown...)
	for _, file := range files {
		s.helmfile(ctx, file, options)
	}
	return true
}
