package helmfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
)

type releaseSpec struct {
	Name, Namespace, Chart, Directory, Version, Condition, Installed string

	Labels                               map[string]string
	Values, Secrets, Hooks, Transformers []any
	Set                                  []setting
	Needs                                []string
	Inherit                              []inheritance
	Dependencies                         []struct{ Chart, Version, Alias string }

	SetString             []setting     `yaml:"setString"`
	SetTemplate           []setting     `yaml:"setTemplate"`
	ValuesTemplate        []any         `yaml:"valuesTemplate"`
	ValuesPathPrefix      string        `yaml:"valuesPathPrefix"`
	InstalledTemplate     string        `yaml:"installedTemplate"`
	ConditionTemplate     string        `yaml:"conditionTemplate"`
	MissingFileHandler    string        `yaml:"missingFileHandler"`
	KubeContext           string        `yaml:"kubeContext"`
	KubeVersion           string        `yaml:"kubeVersion"`
	APIVersions           []string      `yaml:"apiVersions"`
	StrategicMergePatches []any         `yaml:"strategicMergePatches"`
	JSONPatches           []any         `yaml:"jsonPatches"`
	ForceNamespace        string        `yaml:"forceNamespace"`
	PostRenderer          string        `yaml:"postRenderer"`
	PostRendererArgs      []string      `yaml:"postRendererArgs"`
	Source                result.Source `yaml:"-"`
	Other                 tree          `yaml:",inline"`
}

type setting struct {
	Name, Value, File string
	Values            []string
}

type inheritance struct {
	Template string
	Except   []string
}

// Location identifies a chart, or a directory of manifests.
type Location struct {
	Chart          string // a path from the repository's root if IsLocal, and otherwise an address that ends with the chart's name
	Version, Alias string
	IsLocal        bool
}

// Release is a release whose templates are evaluated. It survives an encoding as JSON, except for Source.
type Release struct {
	Location
	Inputs
	Name, Namespace string
	Context         string // empty for the helmfile's default cluster
	ForceNamespace  string
	Disabled        bool
	Error           string

	Values                    []Layer
	Parameters                []helm.Parameter
	Dependencies              []Location
	MergePatches, JSONPatches []Layer
	KubeVersion               string
	APIVersions               []string
	Hooks                     []any
	PostProcessors            []any         // its transformers, post-renderer and extra Helm arguments
	Source                    result.Source `json:"-"`

	spec *releaseSpec
}

func (s *scope) newRelease(st *state, spec releaseSpec) Release {
	r, own := Release{Source: spec.Source}, *s
	own.Inputs, own.release, own.namespace = &r.Inputs, &spec, st.Namespace
	err := own.expand(st)
	extend(&spec, releaseSpec{Labels: map[string]string{"name": spec.Name, "namespace": spec.Namespace, "chart": path.Base(spec.Chart)}})
	r.Name, r.Namespace, r.spec = cmp.Or(spec.Name, "unnamed"), spec.Namespace, &spec
	r.Location = s.locateChart(st, cmp.Or(spec.Chart, spec.Directory), spec.Version)
	if spec.KubeContext != st.HelmDefaults.KubeContext && spec.KubeContext != s.context {
		r.Context = spec.KubeContext
	}
	if err == nil {
		r.Disabled, err = own.isDisabled()
	}
	if err == nil {
		err = own.fill(&r, st)
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}

// inherit returns a release with the fields of its templates.
func (s *scope) inherit(st *state, spec releaseSpec, depth int) (out releaseSpec, err error) {
	for _, parent := range spec.Inherit {
		template, isDefined := st.Templates[parent.Template]
		if s.reads++; depth > maxDepth || s.reads > maxReads {
			return spec, errTooLarge
		} else if !isDefined {
			return spec, fmt.Errorf("the release template %q is not defined", parent.Template)
		}
		if template, err = s.inherit(st, template, depth+1); err != nil {
			return spec, err
		}
		for field, value := range reflect.ValueOf(&template).Elem().Fields() {
			if slices.ContainsFunc(parent.Except, func(name string) bool { return strings.EqualFold(name, field.Name) }) {
				value.SetZero()
			}
		}
		out.add(template)
	}
	out.add(spec)
	return out, nil
}

// add applies a later template, or the release itself. helmfile's merge treats false as empty, so it cannot override true.
func (r *releaseSpec) add(layer releaseSpec) {
	if r.Installed == "true" {
		layer.Installed = ""
	}
	extend(r, layer)
}

// expand applies the release's templates, and evaluates the expressions in its fields.
func (s *scope) expand(st *state) (err error) {
	r := s.release
	var defaults []inheritance
	mapLeaves("", st.DefaultInherit, func(_ string, name any) any {
		if name != nil && !slices.ContainsFunc(r.Inherit, func(i inheritance) bool { return i.Template == name }) {
			defaults = append(defaults, inheritance{Template: fmt.Sprint(name)})
		}
		return name
	})
	r.Inherit = slices.Concat(defaults, r.Inherit)
	*r, err = s.inherit(st, *r, 0)
	extend(r, releaseSpec{Labels: st.CommonLabels, KubeContext: cmp.Or(r.KubeContext, st.HelmDefaults.KubeContext)})
	expanded := func(text string) string {
		out, renderErr := s.render("release "+r.Name, text, s.dir)
		if err = cmp.Or(err, renderErr); renderErr != nil {
			return text
		}
		return out
	}
	for range 6 { // the fields can refer to each other, up to helmfile's limit
		for _, field := range []*string{&r.Name, &r.Chart, &r.Namespace, &r.Version, &r.InstalledTemplate, &r.ConditionTemplate} {
			*field = expanded(*field)
		}
		for _, key := range slices.Sorted(maps.Keys(r.Labels)) {
			r.Labels[key] = expanded(r.Labels[key])
		}
	}
	r.Values, r.Secrets, r.Set = slices.Concat(r.ValuesTemplate, r.Values), slices.Clone(r.Secrets), slices.Concat(r.SetTemplate, r.Set)
	for _, list := range [][]any{r.Values, r.Secrets} {
		for i := range list {
			if name, isFile := list[i].(string); isFile {
				list[i] = r.ValuesPathPrefix + expanded(name)
			}
		}
	}
	for i, needed := range r.Needs {
		r.Needs[i] = expanded(needed)
	}
	for i := range r.ValuesTemplate {
		text, encodeErr := toYAML(r.Values[i])
		values, decodeErr := fromYAML(expanded(text))
		r.Values[i], err = values, cmp.Or(err, encodeErr, decodeErr)
	}
	for i, set := range r.SetTemplate {
		r.Set[i] = setting{Name: expanded(set.Name), Value: expanded(set.Value), File: expanded(set.File)}
		for _, item := range set.Values {
			r.Set[i].Values = append(r.Set[i].Values, expanded(item))
		}
	}
	if r.Namespace = cmp.Or(st.Namespace, r.Namespace); err == nil && (r.Name == "" || r.Chart+r.Directory == "") {
		return errors.New("a release needs a name and a chart")
	}
	return err
}

// HasCondition reports whether the environment's values decide if the release is installed.
func (r *Release) HasCondition() bool {
	return r.spec != nil && r.spec.Condition+r.spec.ConditionTemplate+r.spec.InstalledTemplate != ""
}

func (s *scope) isDisabled() (bool, error) {
	r, installed := s.release, true
	if yaml.Unmarshal([]byte(cmp.Or(r.InstalledTemplate, r.Installed)), &installed) != nil {
		return false, errors.New(`"installed" must be true or false`)
	}
	condition := cmp.Or(r.ConditionTemplate, r.Condition, "true")
	if !installed || condition == "true" || condition == "false" {
		return !installed || condition == "false", nil
	}
	parent, isValid := strings.CutSuffix("."+condition, ".enabled")
	if !isValid {
		return false, fmt.Errorf("the condition %q must end with .enabled", condition)
	}
	value, err := get(parent, s.values())
	fields, _ := value.(tree)
	return err == nil && fields["enabled"] != true, err
}

func (s *scope) locateChart(st *state, chart, version string) Location {
	alias, name, hasAlias := strings.Cut(chart, "/")
	local := s.dir.Join(chart)
	for _, repository := range st.Repositories {
		if !hasAlias || repository.Name != alias || helm.IsChart(local) {
			continue
		}
		if repository.OCI {
			repository.URL = "oci://" + strings.TrimPrefix(repository.URL, "oci://")
		}
		lock, _ := s.dir.Join(st.LockFile).Read() // the file is optional
		version = helm.LockedVersion(lock, path.Base(name), version)
		return Location{Chart: strings.TrimSuffix(repository.URL, "/") + "/" + name, Version: version}
	}
	if chart != "" && (!hasAlias || strings.HasPrefix(chart, ".") || !local.IsMissing()) {
		return Location{Chart: local.From(local.Root()), IsLocal: true}
	}
	if dir, last := path.Split(chart); strings.HasPrefix(chart, "oci://") && !strings.Contains(last, "@") {
		name, tag, _ := strings.Cut(last, ":")
		chart, version = dir+name, cmp.Or(version, tag)
	}
	return Location{Chart: chart, Version: version}
}

// renderingFlag matches a flag of "helm upgrade" that affects the manifests, and its argument.
var renderingFlag = regexp.MustCompile(`\s(-[fn]|--(?:set[a-z-]*|values|namespace|version|post-renderer[a-z-]*))[ =]+(\S+)`)

// fill reads the release's values and patches.
func (s *scope) fill(r *Release, st *state) (err error) {
	spec := s.release
	layers := func(entries []any, areSecrets bool) []Layer {
		out, readErr := s.layers(entries, cmp.Or(spec.MissingFileHandler, st.MissingFileHandler), areSecrets)
		err = cmp.Or(err, readErr)
		return out
	}
	r.Values = append(layers(spec.Values, false), layers(spec.Secrets, true)...)
	r.MergePatches, r.JSONPatches = layers(spec.StrategicMergePatches, false), layers(spec.JSONPatches, false)
	for _, transformer := range layers(spec.Transformers, false) {
		r.PostProcessors = append(r.PostProcessors, transformer.Values)
	}
	if program := cmp.Or(spec.PostRenderer, st.HelmDefaults.PostRenderer); program != "" {
		script := s.describe(s.dir.Join(program)).Text
		r.PostProcessors = append(r.PostProcessors, program, script, spec.PostRendererArgs, st.HelmDefaults.PostRendererArgs)
	}
	for _, key := range []string{"args", "syncArgs"} {
		arguments, _ := st.HelmDefaults.Other[key].([]any)
		for _, flag := range renderingFlag.FindAllStringSubmatch(" "+fmt.Sprintln(arguments...), -1) {
			r.PostProcessors = append(r.PostProcessors, flag[1:], s.describe(s.dir.Join(flag[2])).Text)
		}
	}
	r.ForceNamespace = spec.ForceNamespace
	r.Hooks, _ = s.hide(slices.Concat(st.Hooks, spec.Hooks), false).([]any)
	if r.KubeVersion, r.APIVersions = cmp.Or(spec.KubeVersion, st.KubeVersion), spec.APIVersions; len(r.APIVersions) == 0 {
		r.APIVersions = st.APIVersions
	}
	for _, dependency := range spec.Dependencies {
		at := s.locateChart(st, dependency.Chart, dependency.Version)
		at.Alias = cmp.Or(dependency.Alias, path.Base(at.Chart))
		r.Dependencies = append(r.Dependencies, at)
	}
	for i, set := range slices.Concat(spec.Set, spec.SetString) {
		p, readErr := s.parameter(set)
		if p.ForceString, err = i >= len(spec.Set), cmp.Or(err, readErr); p.Value != "" {
			r.Parameters = append(r.Parameters, p)
		}
	}
	return err
}

var setSyntax = strings.NewReplacer(",", `\,`, "{", `\{`, "}", `\}`)

func (s *scope) parameter(set setting) (p helm.Parameter, err error) {
	escaped := func(value string) string {
		hidden, _ := s.hide(tree{set.Name: value}, false).(tree)
		return setSyntax.Replace(fmt.Sprint(hidden[set.Name]))
	}
	switch p.Name = setSyntax.Replace(set.Name); {
	case set.Value != "":
		p.Value = escaped(set.Value)
	case set.File != "":
		p.Literal = true
		p.Value, err = s.read(s.dir.Join(set.File))
	case len(set.Values) > 0:
		var items []string
		for _, item := range set.Values {
			items = append(items, escaped(item))
		}
		p.Value = "{" + strings.Join(items, ",") + "}"
	}
	return p, err
}
