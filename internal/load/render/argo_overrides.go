package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// argoSources are the fields of an Application that can specify its sources.
type argoSources[Source any] struct {
	Source         Source
	Sources        []Source
	SourceHydrator struct{ DrySource *Source }
}

func (a *argoSources[Source]) list() []Source {
	if len(a.Sources) > 0 {
		return a.Sources
	}
	return []Source{*cmp.Or(a.SourceHydrator.DrySource, &a.Source)}
}

// applySourceFiles merges the .argocd-source files of a directory into a source.
// See https://argo-cd.readthedocs.io/en/stable/user-guide/parameters/#store-overrides-in-git.
func (s *step) applySourceFiles(from *argoSource, dir source.Path) error {
	var merged []byte
	// Outside Argo CD's own namespace, an Application's name has its namespace as a prefix.
	for _, suffix := range []string{"", "-" + s.controller.Name, "-" + s.controller.Namespace + "_" + s.controller.Name} {
		file := dir.Join(".argocd-source" + suffix + ".yaml")
		if !file.IsFile() {
			continue
		}
		if s.use(file); merged == nil {
			written, err := decodeSpec[argoSources[json.RawMessage]](&s.controller)
			if err != nil {
				return err
			}
			merged = written.list()[from.position]
		}
		patch, err := file.Read()
		if err != nil {
			return err
		}
		if patch, err = yaml.YAMLToJSON(patch); err == nil && string(patch) != "null" {
			merged, err = jsonpatch.MergePatch(merged, patch)
		}
		var overridden argoSource
		if err == nil {
			err = yaml.Unmarshal(merged, &overridden)
		}
		if err != nil {
			return fmt.Errorf("%s is invalid: %w", file, err)
		}
		from.Helm, from.Kustomize, from.Directory, from.Plugin = overridden.Helm, overridden.Kustomize, overridden.Directory, overridden.Plugin
	}
	return nil
}

// checkType rejects a source with the settings of several tools. Argo CD ignores empty settings, except for a plugin.
func (a *argoSource) checkType() error {
	var types []string
	for name, isSet := range map[string]bool{
		"directory": a.Directory != argoDirectory{}, "plugin": a.Plugin != nil,
		"helm": a.Helm != nil && hasSettings(*a.Helm), "kustomize": hasSettings(a.Kustomize),
	} {
		if isSet {
			types = append(types, name)
		}
	}
	if slices.Sort(types); len(types) > 1 {
		return fmt.Errorf("an Argo CD source can have the settings of only one tool, but this one has %s", strings.Join(types, " and "))
	}
	return nil
}

// hasSettings reports whether a field of a struct is neither zero nor empty.
func hasSettings(settings any) bool {
	for _, field := range reflect.ValueOf(settings).Fields() {
		isEmpty := (field.Kind() == reflect.Map || field.Kind() == reflect.Slice) && field.Len() == 0
		if !field.IsZero() && !isEmpty {
			return true
		}
	}
	return false
}

// buildEnvironment has the variables of https://argo-cd.readthedocs.io/en/stable/user-guide/build-environment/.
type buildEnvironment map[string]string

func (s *step) buildEnvironment(spec *applicationSpec, from *argoSource) buildEnvironment {
	revision := strings.Repeat("a", 40) // the same commit on both sides of a comparison
	if from.Chart != "" {
		revision = from.TargetRevision
	}
	return buildEnvironment{
		"$":               "$",
		"ARGOCD_APP_NAME": s.controller.Name, "ARGOCD_APP_NAMESPACE": s.targetNamespace,
		"ARGOCD_APP_PROJECT_NAME": cmp.Or(spec.Project, "default"),
		"ARGOCD_APP_REVISION":     revision, "ARGOCD_APP_REVISION_SHORT": revision[:min(len(revision), 7)],
		"ARGOCD_APP_REVISION_SHORT_8": revision[:min(len(revision), 8)], "ARGOCD_APP_SOURCE_REPO_URL": withoutCredentials(from.RepoURL),
		"ARGOCD_APP_SOURCE_PATH": from.Path, "ARGOCD_APP_SOURCE_TARGET_REVISION": from.TargetRevision,
	}
}

// expand replaces other variables with nothing, as Argo CD does.
func (e buildEnvironment) expand(text string) string {
	return os.Expand(text, func(name string) string { return e[name] })
}

func (e buildEnvironment) expandValues(values map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range values {
		out[key] = e.expand(value)
	}
	return out
}

// expandPath keeps a leading $REF, which names another source.
func (e buildEnvironment) expandPath(name string) string {
	if ref, rest, _ := strings.Cut(name, "/"); strings.HasPrefix(ref, "$") && !strings.Contains(ref, "ARGOCD_") {
		return ref + "/" + e.expand(rest)
	}
	return e.expand(name)
}
