package render

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var skaffoldName = regexp.MustCompile(`^skaffold.*\.ya?ml$`)

// skaffoldPipeline is a Skaffold configuration or one of its profiles.
type skaffoldPipeline struct {
	Deploy, Manifests struct {
		Helm struct{ Releases []skaffoldRelease }
	}
	Profiles []skaffoldPipeline
	Name     string
	Patches  []struct {
		Op, Path string
		Value    any
	}
}

type skaffoldRelease struct {
	Name, Namespace, ChartPath, RemoteChart, Repo, Version string
	ValuesFiles                                            []string
	Overrides, SetValues, SetValueTemplates                map[string]any
	SetFiles                                               map[string]string
}

// releases returns those of the pipeline and of all its profiles, because any profile can be deployed.
func (p *skaffoldPipeline) releases() []skaffoldRelease {
	found := slices.Concat(p.Manifests.Helm.Releases, p.Deploy.Helm.Releases)
	for i := range p.Profiles {
		found = append(found, p.Profiles[i].releases()...)
	}
	return found
}

var patchedValue = regexp.MustCompile(`^/(?:deploy|manifests)(?:$|/helm(?:/releases/\d+/(setValues|setValueTemplates|overrides)(.*))?)`)

// patchedValues returns what the profiles' patches might change in a release. The patches are not applied.
func (p *skaffoldPipeline) patchedValues() (out []helm.Parameter) {
	for _, profile := range p.Profiles {
		for _, patch := range profile.Patches {
			switch match := patchedValue.FindStringSubmatch(patch.Path); {
			case match == nil:
			case match[1] == "":
				out = append(out, helm.Parameter{Value: fmt.Sprintln(profile.Name, patch.Op, patch.Path, patch.Value)})
			default:
				out = append(out, setFlags(strings.ReplaceAll(match[2], "/", "."), patch.Value)...)
			}
		}
	}
	return out
}

func (r *run) skaffoldInstallers(file source.Path, text []byte, charts []source.Path) (out []Installer) {
	for _, doc := range source.Cut(file.String(), text) {
		var pipeline skaffoldPipeline
		if err := doc.Decode(&pipeline); err != nil {
			r.noteUnread(doc.Source.String(), err.Error())
			continue
		}
		for _, from := range pipeline.releases() {
			if installer, found := from.literal(file, charts).installer("Skaffold", charts); found {
				installer.Source = doc.Source
				installer.computed = append(installer.computed, pipeline.patchedValues()...)
				out = append(out, installer)
			}
		}
	}
	return out
}

func (from *skaffoldRelease) literal(file source.Path, charts []source.Path) *literalRelease {
	r := &literalRelease{locate: func(name string) []source.Path { return []source.Path{file.Dir().Join(name), file.Root().Join(name)} }}
	r.Name, r.Namespace, r.Chart = from.Name, cmp.Or(from.Namespace, "default"), cmp.Or(from.ChartPath, from.RemoteChart)
	r.Repository, r.Version = from.Repo, from.Version
	for _, chart := range charts { // a repository can publish its own charts, for example with GitHub Pages
		if chart.Base() == from.RemoteChart && strings.Contains(from.Repo+"/", "/"+chart.Dir().From(chart.Root())+"/") &&
			len(chart.Dir().Join("*/"+chart.Base()+"-*.tgz").Glob()) > 0 {
			r.Chart, r.Repository = chart.From(chart.Root()), ""
		}
	}
	for _, name := range from.ValuesFiles {
		r.addFile(name)
	}
	r.addInline(&helm.Values{Merged: from.Overrides})
	r.set = setFlags("", from.SetValues)
	for _, p := range setFlags("", from.SetValueTemplates) {
		if notLiteral.MatchString(p.Value) {
			r.computed = append(r.computed, p)
		} else {
			r.set = append(r.set, p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(from.SetFiles)) {
		r.computed = append(r.computed, helm.Parameter{Name: name, Value: from.SetFiles[name]})
	}
	return r
}

// setFlags returns a --set flag for each scalar in nested values.
func setFlags(path string, value any) (flags []helm.Parameter) {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			flags = append(flags, setFlags(strings.TrimPrefix(path+"."+key, "."), v[key])...)
		}
	case []any:
		for i := range v {
			flags = append(flags, setFlags(fmt.Sprintf("%s[%d]", path, i), v[i])...)
		}
	default:
		flags = []helm.Parameter{{Name: path, Value: fmt.Sprint(cmp.Or(v, "null"))}}
	}
	return flags
}
