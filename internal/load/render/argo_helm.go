package render

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

type argoHelm struct {
	ReleaseName, Namespace, KubeVersion, Values string

	ValueFiles, APIVersions []string
	IgnoreMissingValueFiles bool
	ValuesObject            map[string]any
	Parameters              []helm.Parameter
	FileParameters          []struct{ Name, Path string }
}

// argoRelease applies values in Argo CD's order: valueFiles, then valuesObject or else values, then parameters.
func (s *step) argoRelease(ctx context.Context, in *installation, from *argoSource, all []argoSource) []source.Document {
	options := cmp.Or(from.Helm, &argoHelm{})
	in.Name, in.Namespace = cmp.Or(options.ReleaseName, s.controller.Name), cmp.Or(options.Namespace, s.targetNamespace)
	in.KubeVersion, in.APIVersions = options.KubeVersion, options.APIVersions
	s.mergeArgoValuesFiles(ctx, in, from, all)
	if options.ValuesObject != nil {
		in.Values.Merge(options.ValuesObject)
	} else if options.Values != "" {
		in.check(in.Values.MergeText(s.controller.Source, []byte(options.Values)))
	}
	for _, p := range options.Parameters {
		if p.Value = from.environment.expand(p.Value); !strings.HasPrefix(p.Value, "{") || !strings.HasSuffix(p.Value, "}") { // not a list
			p.Value = strings.NewReplacer(`\,`, `\,`, ",", `\,`).Replace(p.Value)
		}
		in.Values.Parameters = append(in.Values.Parameters, p)
	}
	for _, p := range options.FileParameters {
		file := s.argoFile(ctx, in, from.environment.expandPath(p.Path), all)
		if file.IsZero() {
			s.skipValues(in, p.Path, "are not in the input", p.Path)
			continue
		}
		s.use(file)
		text, err := file.Read()
		in.check(err)
		in.Values.Parameters = append(in.Values.Parameters, helm.Parameter{Name: p.Name, Value: string(text), Literal: true})
	}
	docs, _ := s.install(ctx, in)
	if in.Chart != nil && len(in.Chart.Metadata.Unlocked) > 0 { // "helm dependency build" fails (Helm pkg/downloader/manager.go)
		s.unevaluated = append(s.unevaluated, Unanalyzed{
			Digest: "outdated lock", OnlyNew: true,
			Reason: effect.Problem("the lock file of chart %s is out of date, so Argo CD cannot render it.", in.location).
				Next(`Run "helm dependency update".`),
		})
	}
	return docs
}

// mergeArgoValuesFiles applies each file once. A file that is listed by name keeps that position, even if a glob also matches it.
func (s *step) mergeArgoValuesFiles(ctx context.Context, in *installation, from *argoSource, all []argoSource) {
	options := cmp.Or(from.Helm, &argoHelm{})
	var names []string
	var files []source.Path
	listed, applied := map[string]bool{}, map[string]bool{}
	for i, name := range options.ValueFiles {
		names = append(names, secretsScheme.ReplaceAllString(from.environment.expandPath(name), ""))
		files = append(files, s.argoFile(ctx, in, names[i], all))
		listed[files[i].Key()] = true
	}
	for i, name := range names {
		switch file := files[i]; {
		case !file.IsZero():
			for _, match := range expandGlob(file) {
				if key := match.Key(); !applied[key] && (key == file.Key() || !listed[key]) {
					applied[key] = true
					s.mergeValuesFile(in, match, options.IgnoreMissingValueFiles)
				}
			}
		case strings.HasPrefix(name, "$") || strings.Contains(name, "://"):
			s.skipValues(in, name, "are not in the input", name)
		default:
			s.mergeChartValues(in, name, options.IgnoreMissingValueFiles)
		}
	}
}

// argoFile resolves $REF/path, /path from the repository root, or a path from the chart. It is zero if the file is elsewhere.
func (s *step) argoFile(ctx context.Context, in *installation, name string, all []argoSource) source.Path {
	ref, rest, _ := strings.Cut(name, "/")
	switch {
	case strings.HasPrefix(ref, "$"):
		i := slices.IndexFunc(all, func(other argoSource) bool { return "$"+other.Ref == ref })
		if i < 0 {
			in.check(fmt.Errorf("cannot find values file %s, because no entry in the Application's spec.sources has \"ref: %s\"", name, ref[1:]))
			break
		}
		evidence := rest
		if strings.ContainsAny(rest, "*?[") {
			evidence, _ = doublestar.SplitPattern(rest)
		}
		if root := s.checkout(ctx, all[i].RepoURL, evidence); !root.IsZero() {
			return root.Join(rest)
		}
	case strings.Contains(name, "://") || in.location.IsZero() || in.location.IsFile():
	case ref == "":
		return cmp.Or(s.checkout(ctx, "", rest), in.location.Root()).Join(rest)
	default:
		return in.location.Join(name)
	}
	return source.Path{}
}

// expandGlob returns the matching files, or the path itself if there are none.
func expandGlob(file source.Path) []source.Path {
	if matches := file.Glob(); len(matches) > 0 {
		return matches
	}
	return []source.Path{file}
}

// secretsScheme matches the prefix with which the helm-secrets plugin decrypts a file, including the location of its key.
var secretsScheme = regexp.MustCompile(`^secrets(\+[a-z-]+)?://([^?]*\?)?`)
