package render

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helmfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func (s *step) helmfileRelease(ctx context.Context) error {
	r, err := decodeSpec[helmfile.Release](&s.controller)
	if err != nil {
		return err
	}
	s.targetNamespace, s.destination = s.controller.Namespace, cmp.Or(s.destination, r.Context)
	for _, name := range r.Files {
		s.use(s.entry.path.Root().Join(name))
	}
	for _, hook := range r.Hooks {
		s.recordHook(hook)
	}
	if alias, _, _ := strings.Cut(r.Chart, "/"); !r.IsLocal && r.Error == "" && !strings.ContainsAny(alias, ":.") {
		s.warnIfNew("The helmfile does not define the repository "+alias+`. Unless another helmfile or "helm repo add" does, `+
			"the deployment will fail.", alias)
	}
	if len(r.PostProcessors) > 0 {
		s.assume("the release was evaluated without its transformers, post-renderer and extra Helm arguments")
		s.dependsOn(effect.Problem("the release's transformers, post-renderer or extra Helm arguments changed, "+
			"but mesh-audit does not apply them.").
			Next(useRender),
			r.PostProcessors)
	}
	patches, err := helmfilePatches(r)
	if err != nil {
		return fmt.Errorf("invalid patch: %w", err)
	}
	build := &kustomize.Build{Dir: s.entry.top, Generate: true, Overrides: patches.overrides()}
	for _, at := range append([]helmfile.Location{r.Location}, r.Dependencies...) {
		docs, complete, err := s.helmfileChart(ctx, r, at, build.Overrides.Patches)
		if err != nil {
			return err
		}
		build.Documents, build.Partial = append(build.Documents, docs...), build.Partial || !complete
	}
	build.Overrides.Namespace = r.ForceNamespace
	if (len(build.Overrides.Patches) > 0 || r.ForceNamespace != "") && len(build.Documents) > 0 {
		built, err := build.Run(ctx, s.Pool)
		if err != nil {
			return fmt.Errorf("cannot apply the patches of release %s: %w", r.Name, err)
		}
		build.Documents = built.Documents
	}
	s.emit(build.Documents, s.targetNamespace)
	return nil
}

func helmfilePatches(r *helmfile.Release) (out patchFields, err error) {
	lists := map[string][]any{}
	for key, layers := range map[string][]helmfile.Layer{"patchesStrategicMerge": r.MergePatches, "patchesJson6902": r.JSONPatches} {
		for _, layer := range layers {
			lists[key] = append(lists[key], layer.Values)
		}
	}
	text, _ := json.Marshal(lists) // the values were decoded from JSON
	err = json.Unmarshal(text, &out)
	return out, err
}

// helmfileChart renders the release's chart or one of its added dependencies. helmfile also accepts a directory of manifests.
func (s *step) helmfileChart(ctx context.Context, r *helmfile.Release, at helmfile.Location, patches []kustomize.Patch) (
	docs []source.Document, complete bool, err error,
) {
	in := s.helmfileInstallation(r, at.Alias)
	if in.IsPatched = len(patches) > 0; in.IsPatched {
		in.patches = source.Digest(patches)
	}
	for _, patch := range patches {
		in.otherInputs = append(in.otherInputs, kustomize.SignificantPatch(patch.Target, []byte(patch.Patch))...)
	}
	dir := s.entry.path.ConfinedOnlyInGit().Root().Join(at.Chart)
	if at.IsLocal {
		if included, err := s.enter(dir, readByController); !included {
			return nil, false, cmp.Or(in.err, err)
		}
	}
	switch {
	case !at.IsLocal:
		s.findChartAt(ctx, in, at.Chart, at.Version)
	case !dir.IsDir() || helm.IsChart(dir) || in.err != nil:
		in.location = dir
	case kustomize.File(dir).IsZero():
		docs, err = s.argoDirectory(dir, argoDirectory{Recurse: true})
		return docs, true, err
	default:
		text := func(key string) string { value, _ := in.Values.Merged[key].(string); return value }
		docs, err = s.build(ctx, &kustomize.Build{Dir: dir, Overrides: kustomize.Overrides{
			Namespace: text("namespace"), NamePrefix: text("namePrefix"), NameSuffix: text("nameSuffix"),
		}})
		return docs, true, err
	}
	s.hideSecretKeys(ctx, in, r.SecretKeys)
	docs, complete = s.install(ctx, in)
	return docs, complete, nil
}

// helmfileInstallation collects the values of the release, or of its dependency with an alias.
func (s *step) helmfileInstallation(r *helmfile.Release, alias string) *installation {
	in := &installation{}
	in.Name, in.Namespace, in.KubeVersion, in.APIVersions = r.Name, s.targetNamespace, r.KubeVersion, r.APIVersions
	if r.Error != "" {
		in.err = errors.New(r.Error + blameUnknowns(r.Unknowns))
	}
	for _, layer := range r.Values {
		file := helm.ValuesFile{Source: s.controller.Source, Digest: source.Digest(layer.Values)}
		if layer.File != "" {
			in.valuesFiles = append(in.valuesFiles, s.entry.path.Root().Join(layer.File))
			file.Source, file.Text = result.Source{File: s.entry.path.Root().Join(layer.File).String()}, []byte(layer.Text)
		}
		s.mergeValues(in, &helm.Values{Merged: layer.Values, Files: []helm.ValuesFile{file}}, false)
	}
	if in.Values.Parameters = r.Parameters; alias != "" {
		all, err := in.Values.Resolve()
		in.check(err)
		in.Values.Merged, _ = all[alias].(map[string]any)
		if in.Values.Parameters = nil; all["global"] != nil {
			in.Values.Merge(map[string]any{"global": all["global"]})
		}
	}
	for _, name := range r.Unavailable {
		s.skipValues(in, name, "are not in the input", name)
	}
	for _, u := range r.Unknowns {
		if in.guessed = true; u.IsVariable {
			s.substitution.placeholders = append(s.substitution.placeholders, u.Name)
			continue
		}
		in.hasSecretValues = in.hasSecretValues || !u.IsOutput
		in.hide(valuePath{u.Name, u.Name}, u.Digest)
		in.hidden[len(in.hidden)-1].description = u.Description
		s.assume("mesh-audit reads no secrets and runs no commands, so the release was evaluated with placeholders for their values")
	}
	return in
}

// blameUnknowns continues an error message with its possible causes.
func blameUnknowns(unknowns []helmfile.Unknown) string {
	var causes []string
	for _, u := range unknowns {
		if !credentialName.MatchString(u.Name) {
			causes = append(causes, u.Description)
		}
	}
	if causes = slices.Compact(slices.Sorted(slices.Values(causes))); len(causes) == 0 {
		return ""
	}
	text := ". Placeholders were used for " + strings.Join(causes[:min(len(causes), 5)], ", ")
	if slices.ContainsFunc(unknowns, func(u helmfile.Unknown) bool { return u.IsVariable }) {
		text += ". Set variables with --var KEY=VALUE"
	}
	return text
}
