package render

import (
	"cmp"
	"context"
	"path"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// DeclaredRelease is a release in the settings file, for charts that Terraform or a script installs.
// Its paths are relative to that file.
type DeclaredRelease struct {
	Name, Namespace string
	Chart           string // a directory, an archive, REPOSITORY/NAME or a URL that ends with the name
	Repository      string
	Version         string
	Values          []DeclaredValues // later entries override earlier ones
	Source          result.Source
	// IsNew reports that the settings of the base revision lack the release. The base can still be rendered with it.
	IsNew bool
}

// DeclaredValues are a values file or inline values.
type DeclaredValues struct {
	File   string
	Inline map[string]any
}

func (s *step) declaredRelease(ctx context.Context) {
	declared, dir := s.entry.release, s.entry.path
	s.object = result.Ref{Kind: "Release", Namespace: declared.Namespace, Name: declared.Name, Source: declared.Source}
	in := &installation{Request: helm.Request{Name: declared.Name, Namespace: declared.Namespace}}
	local := dir.Join(declared.Chart)
	if declared.Repository == "" && (strings.HasPrefix(declared.Chart, ".") || local.IsFile() || helm.IsChart(local)) {
		if in.location = local; declared.IsNew && s.Base == nil && local.IsMissing() { // the change also adds the chart
			return
		}
	} else {
		s.findChartAt(ctx, in, strings.TrimPrefix(strings.TrimSuffix(declared.Repository, "/")+"/"+declared.Chart, "/"), declared.Version)
	}
	for _, values := range declared.Values {
		if in.Values.Merge(values.Inline); values.File != "" {
			s.mergeValuesFile(in, s.Ignored.InEveryRevision(dir.Join(values.File)), false)
		}
	}
	docs, _ := s.install(ctx, in)
	in.usesDefaults = len(declared.Values) == 0
	s.emit(docs, declared.Namespace)
}

// findChartAt also resolves REPOSITORY/NAME with the repositories of "helm repo add".
func (s *step) findChartAt(ctx context.Context, in *installation, address, version string) {
	if in.ref = chartAt(address, version); s.store.Downloads != nil {
		in.ref.Repository = cmp.Or(s.store.Downloads.RepositoryNamed(in.ref.Repository), in.ref.Repository)
	}
	s.findChart(ctx, in)
}

// chartAt splits an address that ends with the chart's name.
func chartAt(address, version string) helm.Reference {
	repository, name := path.Split(strings.TrimSuffix(address, "/"))
	return helm.Reference{Name: name, Version: version, Repository: strings.TrimSuffix(repository, "/")}
}

// kustomizeChart renders a helmCharts entry.
func (s *step) kustomizeChart(ctx context.Context, entry *kustomize.Chart) ([]source.Document, bool) {
	in := &installation{
		Request: helm.Request{
			Name: cmp.Or(entry.ReleaseName, entry.NameTemplate, "release-name"), Namespace: cmp.Or(entry.Namespace, s.targetNamespace),
			KubeVersion: entry.KubeVersion, APIVersions: entry.ApiVersions, IsPatched: true,
		},
		ref:    helm.Reference{Name: entry.Name, Version: entry.Version, Repository: entry.Repo},
		object: kustomizationRef(entry.File),
	}
	if entry.Repo == "" {
		in.location = entry.Home.Join(entry.Name)
	} else if in.location = helm.FindIn(entry.Home, in.ref); in.location.IsZero() {
		s.findChart(ctx, in)
	}
	mergeFile := func(name string) {
		if strings.Contains(name, "://") {
			s.skipValues(in, name, "are not in the input", name)
		} else if name != "" {
			s.mergeValuesFile(in, entry.File.Dir().Join(name), false)
		}
	}
	switch {
	case entry.ValuesMerge == "merge": // the file wins
		in.Values.Merge(entry.ValuesInline)
		if mergeFile(entry.ValuesFile); entry.ValuesFile == "" {
			s.mergeChartValues(in, "values.yaml", true)
		}
	case entry.ValuesMerge == "replace" && len(entry.ValuesInline) > 0:
		in.Values.Merge(entry.ValuesInline)
	default:
		mergeFile(entry.ValuesFile)
		in.Values.Merge(entry.ValuesInline)
	}
	for _, name := range entry.AdditionalValuesFiles {
		mergeFile(name)
	}
	return s.install(ctx, in)
}

// skipValues reports values that are remote, encrypted or created in the cluster. The identity changes if they might.
func (s *step) skipValues(in *installation, from, problem string, identity ...any) {
	in.guessed, in.lacksValues, in.otherInputs = true, true, append(in.otherInputs, identity...)
	s.dependsOnValues("the Helm values in "+from+", which "+problem, identity...)
	s.assume("the Helm values in %s are not available, so the release was evaluated without them", from)
	s.setTopic(effect.AssumedValuesTopic)
}
