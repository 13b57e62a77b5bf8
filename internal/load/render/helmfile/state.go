package helmfile

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"dario.cat/mergo"
	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// state has the fields of a helmfile that affect what it deploys.
type state struct {
	Bases        []string
	Values       []any
	Environments map[string]environment
	Helmfiles    []inclusion
	Repositories []struct {
		Name, URL string
		OCI       bool
	}
	Releases           []releaseSpec
	Templates          map[string]releaseSpec
	Namespace          string
	Hooks              []any
	HelmDefaults       releaseSpec       `yaml:"helmDefaults"`
	DefaultInherit     any               `yaml:"defaultInherit"` // a name or a list of names
	CommonLabels       map[string]string `yaml:"commonLabels"`
	MissingFileHandler string            `yaml:"missingFileHandler"`
	KubeVersion        string            `yaml:"kubeVersion"`
	APIVersions        []string          `yaml:"apiVersions"`
	LockFile           string            `yaml:"lockFilePath"`
	Other              tree              `yaml:",inline"`
}

type environment struct {
	Values, Secrets    []any
	KubeContext        string `yaml:"kubeContext"`
	MissingFileHandler string `yaml:"missingFileHandler"`
	MergeStrategy      string `yaml:"mergeStrategy"`
	Other              tree   `yaml:",inline"`
}

type inclusion struct {
	Path               string
	Values             []any
	Selectors          []string
	Inherits           []string
	SelectorsInherited bool `yaml:"selectorsInherited"`
	Other              tree `yaml:",inline"`
}

// UnmarshalYAML also accepts a path alone.
func (i *inclusion) UnmarshalYAML(node *yaml.Node) error {
	type fields inclusion
	if node.Kind == yaml.ScalarNode {
		return node.Decode(&i.Path)
	}
	return node.Decode((*fields)(i))
}

// extend overrides the scalars of a struct and appends to its lists.
func extend[T any](base *T, layer T) {
	_ = mergo.Merge(base, layer, mergo.WithOverride, mergo.WithAppendSlice) // fails only for different types
}

var (
	// valueSources matches the top-level keys that supply the values of templates.
	valueSources = regexp.MustCompile(`(?m)^(environments|bases|values):.*\n(([ \t#-].*)?\n)*`)
	extensions   = regexp.MustCompile(`(\.ya?ml)?(\.gotmpl)?$`)
)

// load reads the parts of a file in order. Each part sees the values of the earlier ones, and replaces their lists.
// The state is never nil.
func (s *scope) load(file source.Path, depth int) (*state, error) {
	st := &state{}
	if depth == 0 {
		st.LockFile = extensions.ReplaceAllString(file.Base(), "") + ".lock"
	} else if depth > maxDepth {
		return st, fmt.Errorf("%s: %w", file, errTooLarge)
	}
	text, err := s.read(file)
	line := 0
	for part := range strings.SplitSeq(text, "\n---\n") {
		if err != nil {
			break
		}
		part = strings.Repeat("\n", line) + part + "\n" // so that errors have the file's line numbers
		line = strings.Count(part, "\n") + 1
		var own state
		own, err = s.parse(file, part, depth)
		err = cmp.Or(err, s.apply(&own, depth))
		_ = mergo.Merge(st, own, mergo.WithOverride) // fails only for different types
	}
	return st, err
}

// parse renders and decodes a part. Version 0.x renders every file, and lets a part use the values that it declares.
func (s *scope) parse(file source.Path, part string, depth int) (st state, err error) {
	isTemplate := path.Ext(file.Base()) == ".gotmpl"
	text, err := s.render(file.String(), part, s.dir)
	var declared state
	if sources := strings.Join(valueSources.FindAllString(part, -1), ""); sources != "" && text != part && (err != nil || !isTemplate) {
		early := *s
		sources, _ = early.render(file.String(), sources, s.dir) // the whole part has the same error
		if yaml.Unmarshal([]byte(sources), &declared) == nil && early.apply(&declared, depth) == nil {
			text, err = early.render(file.String(), part, s.dir)
		}
	}
	if err != nil {
		if isTemplate || yaml.Unmarshal([]byte(part), &st) != nil {
			return state{Environments: declared.Environments}, err
		}
		st, text = state{}, part // its expressions are for releases or charts
	}
	// Version 1 evaluates only the expressions in a release's strings, and does not evaluate their output again.
	if !isTemplate && text != part && (strings.Contains(text, "{{") || yaml.Unmarshal([]byte(part), new(state)) != nil) {
		s.out.Problems = append(s.out.Problems, Problem{result.Source{File: file.String()}, "templates need the suffix .gotmpl in version 1"})
	}
	if err := source.CheckNesting(file.String(), []byte(text)); err != nil {
		return st, err
	}
	for _, doc := range source.Cut(file.String(), []byte(text)) {
		var own state
		if err := yaml.Unmarshal([]byte(strings.Repeat("\n", doc.Source.Line-1)+string(doc.Text)), &own); err != nil {
			return st, fmt.Errorf("%s: %s", file, strings.Join(strings.Fields(err.Error()), " "))
		}
		extend(&st, own)
	}
	if !isTemplate && text != part {
		keepInlineExpressions(part, st.Releases)
	}
	locate(st.Releases, file, part)
	return st, nil
}

// keepInlineExpressions restores the inline values of a file that is valid without rendering. Version 1 passes them to Helm as text.
func keepInlineExpressions(part string, releases []releaseSpec) {
	var written state
	if yaml.Unmarshal([]byte(part), &written) != nil || len(written.Releases) != len(releases) {
		return
	}
	for i, r := range written.Releases {
		if len(r.Values) != len(releases[i].Values) || len(r.Set) != len(releases[i].Set) {
			continue
		}
		releases[i].Set, releases[i].SetString = r.Set, r.SetString
		for j, entry := range r.Values {
			if _, isFile := entry.(string); !isFile {
				releases[i].Values[j] = entry
			}
		}
	}
}

// inherit fills the categories that an included helmfile takes from its parent. Its own settings take precedence.
func (st *state) inherit(parent *state, categories []string) {
	var shared state
	for _, category := range categories {
		switch category {
		case "repositories":
			st.Repositories = slices.Concat(st.Repositories, parent.Repositories)
		case "apiVersions":
			st.APIVersions = slices.Concat(parent.APIVersions, st.APIVersions)
		case "helmDefaults":
			shared.HelmDefaults = parent.HelmDefaults
		case "commonLabels":
			shared.CommonLabels = parent.CommonLabels
		case "kubeVersion":
			shared.KubeVersion = parent.KubeVersion
		case "templates":
			templates := map[string]releaseSpec{}
			maps.Copy(templates, parent.Templates)
			maps.Copy(templates, st.Templates)
			st.Templates = templates
		}
	}
	_ = mergo.Merge(st, shared) // fails only for different types
}

var nameField = regexp.MustCompile(`\bname: *["']?([\w.-]+)`)

// locate finds releases in the text that the user edits. A release with a generated name gets the line of the list.
func locate(releases []releaseSpec, file source.Path, text string) {
	start := max(strings.Index("\n"+text, "\nreleases:"), 0)
	first, lines := 1+strings.Count(text[:start], "\n"), map[string][]int{}
	for i, line := range strings.Split(text[start:], "\n") {
		if match := nameField.FindStringSubmatch(line); match != nil {
			lines[match[1]] = append(lines[match[1]], first+i)
		}
	}
	for i, r := range releases {
		releases[i].Source = result.Source{File: file.String(), Line: first}
		if found := lines[r.Name]; len(found) > 0 {
			releases[i].Source.Line, lines[r.Name] = found[0], found[1:]
		}
	}
}

// apply merges a part with its bases, and adds its values to the scope.
func (s *scope) apply(part *state, depth int) error {
	all := state{Environments: map[string]environment{}}
	add := func(layer state) {
		for name, added := range layer.Environments {
			combined := all.Environments[name]
			extend(&combined, added)
			all.Environments[name] = combined
		}
		layer.Environments = nil
		extend(&all, layer)
	}
	s.out.Environments = slices.AppendSeq(s.out.Environments, maps.Keys(part.Environments))
	for _, name := range part.Bases {
		if isRemote(name) {
			s.out.Remote = append(s.out.Remote, Remote{URL: name})
			continue
		}
		separate := *s
		base, err := separate.load(s.dir.Join(name), depth+1)
		if err != nil {
			return err
		}
		add(*base)
	}
	add(*part)
	*part = all
	selected := all.Environments[s.Environment]
	handler := cmp.Or(selected.MissingFileHandler, all.MissingFileHandler)
	defaults, defaultsErr := s.layers(all.Values, "", false)
	reader := *s
	reader.seesEarlierLayers = selected.MergeStrategy == "fallback"
	values, valuesErr := reader.layers(selected.Values, handler, false)
	secrets, secretsErr := s.layers(selected.Secrets, handler, true)
	if reader.seesEarlierLayers {
		values = []Layer{{Values: firstWins(values)}}
	}
	s.defaults = mergeState(s.defaults, merged(defaults))
	s.environment = mergeState(s.environment, merged(append(values, secrets...)))
	s.context = cmp.Or(s.context, selected.KubeContext)
	return cmp.Or(defaultsErr, valuesErr, secretsErr)
}
