package helmfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

type tree = map[string]any

// mapLeaves returns a copy of a YAML value with string keys and converted scalars.
func mapLeaves(path string, value any, convert func(path string, leaf any) any) any {
	child := func(key, value any) any {
		return mapLeaves(strings.TrimPrefix(fmt.Sprint(path, ".", key), "."), value, convert)
	}
	fields, items := tree{}, []any{}
	switch v := value.(type) {
	case tree:
		for key, field := range v {
			fields[key] = child(key, field)
		}
	case map[any]any:
		for key, field := range v {
			fields[fmt.Sprint(key)] = child(key, field)
		}
	case []any:
		for i, item := range v {
			items = append(items, child(i, item))
		}
		return items
	default:
		return convert(path, value)
	}
	return fields
}

// scope is the context in which templates and paths are evaluated.
type scope struct {
	*evaluation
	*Inputs               // receives what is read
	dir                   source.Path
	defaults, environment tree
	overrides             tree // from the including helmfile
	namespace, context    string
	release               *releaseSpec // nil outside a release
	seesEarlierLayers     bool         // the merge strategy is "fallback"
}

func (s *scope) values() tree {
	return mergeState(s.defaults, mergeState(s.environment, s.overrides))
}

func (s *scope) data() tree {
	data := tree{
		"Values": s.values(), "Namespace": s.namespace,
		"Environment": tree{"Name": s.Environment, "KubeContext": s.context, "Values": mergeState(s.environment, s.overrides)},
	}
	if data["StateValues"] = data["Values"]; s.release != nil {
		r := s.release
		data["KubeContext"], data["Chart"], data["Release"] = "", "", tree{
			"Name": r.Name, "Namespace": r.Namespace, "Labels": r.Labels, "Chart": r.Chart, "ChartVersion": r.Version, "KubeContext": r.KubeContext,
		}
	}
	return data
}

func (s *scope) read(at source.Path) (string, error) {
	if s.reads++; s.reads > maxReads {
		return "", errTooLarge
	}
	s.Files = append(s.Files, at.From(at.Root()))
	text, err := at.Read()
	s.public[at.Key()] = string(text)
	return strings.ReplaceAll(string(text), "\r\n", "\n"), err
}

// render executes a template whose paths are relative to dir.
func (s *scope) render(name, text string, dir source.Path) (_ string, err error) {
	if !strings.Contains(text, "{{") {
		return text, nil
	}
	r := &request{Name: name, Text: text, Variables: s.Variables, Files: map[string]file{}}
	r.Data, err = toYAML(s.data())
	for _, at := range dir.Join("_*.tpl").Glob() {
		helper, readErr := s.read(at)
		r.Helpers, err = append(r.Helpers, helper), cmp.Or(err, readErr)
	}
	for round := 0; err == nil && round < maxRounds; round++ {
		var out response
		if out, err = s.execute(r); err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		for _, needed := range out.Needs {
			r.Files[needed] = s.describe(dir.Join(needed))
		}
		if len(out.Needs) == 0 {
			if s.Unknowns = append(s.Unknowns, out.Unknowns...); out.Error != "" {
				return "", errors.New(out.Error)
			}
			s.out.Outputs[name] += out.Text + "\n"
			return out.Text, nil
		}
	}
	return "", cmp.Or(err, fmt.Errorf("%s: the template reads more than %d files that depend on each other", name, maxRounds))
}

func (s *scope) describe(at source.Path) file {
	f := file{IsFile: at.IsFile(), IsDir: at.IsDir()}
	entries, err := at.List()
	for _, entry := range entries {
		f.Entries = append(f.Entries, dirEntry{entry.Name(), entry.IsDir()})
	}
	if f.IsDir && !at.Contains(s.dir) {
		s.Directories = append(s.Directories, at.From(at.Root()))
	}
	if f.IsFile {
		f.Text, err = s.read(at)
	}
	if err != nil {
		f.Error = err.Error()
	}
	return f
}

// Layer is one entry of a list of values.
type Layer struct {
	Values     map[string]any
	File, Text string // the path from the repository's root and the text as written; empty for inline values
}

func isRemote(name string) bool { return strings.Contains(name, "://") || strings.Contains(name, "::") }

// layers reads a list of files and inline values. handler is helmfile's missingFileHandler.
func (s *scope) layers(entries []any, handler string, areSecrets bool) (out []Layer, err error) {
	for _, entry := range entries {
		name, isFile := entry.(string)
		if !isFile {
			values, isMap := s.hide(entry, areSecrets).(tree)
			if !isMap && entry != nil {
				return nil, errors.New("values must be file names or mappings")
			}
			out = append(out, Layer{Values: values})
			continue
		}
		files := s.dir.Join(name).Glob()
		switch isMissing := len(files) == 0 && cmp.Or(handler, "Error") == "Error"; {
		case isRemote(name) || path.IsAbs(name) || isMissing && areSecrets:
			s.Unavailable = append(s.Unavailable, name)
			continue
		case isMissing:
			return nil, fmt.Errorf("cannot read %s: %w", s.dir.Join(name), fs.ErrNotExist)
		case s.release != nil && len(files) > 1:
			s.out.Problems = append(s.out.Problems, Problem{s.release.Source, "the pattern " + name + " of a release matches several files"})
		}
		for _, at := range files {
			reader := *s
			if s.seesEarlierLayers {
				reader.defaults = mergeState(firstWins(out), s.defaults)
			}
			layer, err := reader.readLayer(at, areSecrets)
			if err != nil {
				return nil, err
			}
			out = append(out, layer)
		}
	}
	return out, nil
}

func (s *scope) readLayer(at source.Path, isSecret bool) (Layer, error) {
	written, err := s.read(at)
	text := written
	if extension := path.Ext(at.Base()); extension == ".hcl" {
		err = fmt.Errorf("%s: values in HCL are not supported", at)
	} else if err == nil && extension == ".gotmpl" {
		text, err = s.render(at.String(), written, at.Dir())
	}
	var parsed helm.Values
	if err = cmp.Or(err, parsed.MergeText(result.Source{File: at.String()}, []byte(text))); err != nil {
		return Layer{}, err
	}
	values := parsed.Merged
	if s.release == nil { // unlike Helm, helmfile keeps integers and reads YAML 1.2
		if own, err := fromYAML(text); err == nil {
			values, _ = own.(tree)
		}
	}
	if isSecret {
		delete(values, "sops")
		written = ""
		delete(s.public, at.Key())
		s.SecretKeys = append(s.SecretKeys, keysOf(values)...)
	}
	first := len(s.Unknowns)
	values, _ = s.hide(values, isSecret).(tree)
	for i := first; isSecret && i < len(s.Unknowns); i++ { // the path can contain a secret key
		s.Unknowns[i].Description = "a secret value in " + at.String()
	}
	return Layer{values, at.From(at.Root()), written}, nil
}

// merged combines a list of values. Later entries override earlier ones.
func merged(layers []Layer) (out tree) {
	for _, layer := range layers {
		out = loader.MergeMaps(out, layer.Values)
	}
	return out
}

// mergeState merges the values of templates. Unlike in Helm, null does not replace a value (helmfile pkg/maputil).
func mergeState(base, layer tree) tree {
	out := tree{}
	maps.Copy(out, base)
	for key, value := range layer {
		old, wasMap := out[key].(tree)
		if fields, isMap := value.(tree); isMap && wasMap {
			out[key] = mergeState(old, fields)
		} else if value != nil || out[key] == nil {
			out[key] = value
		}
	}
	return out
}

func firstWins(layers []Layer) (out tree) {
	for _, layer := range layers {
		out = mergeState(layer.Values, out)
	}
	return out
}

// keysOf returns the map keys at every depth.
func keysOf(value any) (keys []string) {
	fields, _ := value.(tree)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		keys = append(append(keys, key), keysOf(fields[key])...)
	}
	items, _ := value.([]any)
	for _, item := range items {
		keys = append(keys, keysOf(item)...)
	}
	return keys
}

var secretReference = regexp.MustCompile(`ref\+\w+://`)

// hide replaces secret values, and references to secret stores, with placeholders.
func (s *scope) hide(values any, isSecret bool) any {
	hidden := map[string]any{}
	values = mapLeaves("", values, func(path string, leaf any) any {
		text, _ := leaf.(string)
		_, isSwitch := leaf.(bool)
		if isSwitch || leaf == nil || leaf == "" || !isSecret && !secretReference.MatchString(text) {
			return leaf
		}
		hidden[path] = leaf
		return source.Placeholder(path)
	})
	for _, path := range slices.Sorted(maps.Keys(hidden)) {
		s.Unknowns = append(s.Unknowns, Unknown{
			Description: "the secret value " + path, Name: path, Placeholder: source.Placeholder(path), Digest: source.Digest(hidden[path]),
		})
	}
	return values
}
