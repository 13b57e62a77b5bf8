package helm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/loader/archive"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/strvals"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/memo"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Values are the user's values for a release.
type Values struct {
	Merged     map[string]any
	Parameters []Parameter  // override Merged, in order
	Files      []ValuesFile `json:"-"`

	set []Parameter // already applied to Merged
}

// ValuesFile is a file or ConfigMap that contributed values.
type ValuesFile struct {
	Source result.Source
	Digest string
	Text   []byte // nil unless the values are a whole file
}

// Parameter is a --set or --set-string argument.
type Parameter struct {
	Name, Value string
	ForceString bool
	Literal     bool // commas and backslashes in Value have no special meaning
}

// SplitPath splits the name of a --set flag.
func SplitPath(name string) []string {
	return strings.FieldsFunc(name, func(c rune) bool { return strings.ContainsRune(".[]", c) })
}

// Merge adds values that override the earlier ones.
func (v *Values) Merge(values map[string]any) { v.Merged = loader.MergeMaps(v.Merged, values) }

var errorLine = regexp.MustCompile(`\bline \d+`)

type parsedValues struct {
	asJSON []byte // smaller than the maps, and each caller needs its own
	digest string
	err    error
}

var parseValues = memo.Func(func(text []byte) parsedValues {
	if source.CheckNesting("", text) != nil {
		return parsedValues{err: source.ErrTooDeep}
	}
	values, err := loader.LoadValues(bytes.NewReader(text))
	asJSON, _ := json.Marshal(values) // Helm decoded them from JSON
	return parsedValues{asJSON, source.Digest(values), err}
})

// MergeText adds values from YAML.
func (v *Values) MergeText(from result.Source, text []byte) error {
	parsed := parseValues(text)
	if errors.Is(parsed.err, source.ErrTooDeep) {
		return source.CheckNesting(from.File, text) // it has the location
	}
	if parsed.err != nil { // the parser's message can quote values
		if line := errorLine.FindString(parsed.err.Error()); line != "" {
			return fmt.Errorf("%s: invalid YAML in %s of the Helm values", from, line)
		}
		return fmt.Errorf("%s: the Helm values are not a valid YAML mapping", from)
	}
	var values map[string]any
	_ = json.Unmarshal(parsed.asJSON, &values) // it encodes such a map
	v.Merge(values)
	v.Files = append(v.Files, ValuesFile{Source: from, Digest: parsed.digest})
	return nil
}

// MergeFile adds values from a file.
func (v *Values) MergeFile(file source.Path) error {
	text, err := file.Read()
	if err != nil {
		return err
	}
	if err = v.MergeText(result.Source{File: file.String()}, text); err == nil {
		v.Files[len(v.Files)-1].Text = text
	}
	return err
}

// Resolve returns a copy of the values with the parameters applied, in the types of encoding/json.
func (v *Values) Resolve() (map[string]any, error) {
	values, err := v.withParameters()
	if err != nil {
		return nil, err
	}
	return copyAsJSON(values)
}

// withParameters keeps integer parameters as int64, which templates print and compare differently from float64.
func (v *Values) withParameters() (map[string]any, error) {
	values, err := copyAsJSON(v.Merged)
	if err != nil {
		return nil, err
	}
	for _, p := range v.Parameters {
		if err := p.applyTo(values); err != nil {
			return nil, err
		}
	}
	return values, nil
}

func (p Parameter) applyTo(values map[string]any) error {
	parse := strvals.ParseInto
	if p.Literal {
		parse = strvals.ParseLiteralInto
	} else if p.ForceString {
		parse = strvals.ParseIntoString
	}
	if parse(p.Name+"="+p.Value, values) != nil {
		return fmt.Errorf("cannot set the Helm value %q: check its name and syntax", p.Name)
	}
	return nil
}

// ParseSetJSON parses an argument of --set-json, which is an object or a list of assignments.
func ParseSetJSON(argument string) (values map[string]any, ok bool) {
	if strings.HasPrefix(strings.TrimSpace(argument), "{") {
		ok = json.Unmarshal([]byte(argument), &values) == nil
		return values, ok
	}
	values = map[string]any{}
	return values, strvals.ParseJSON(argument, values) == nil
}

// Set applies a parameter immediately, so that later values can override it. It modifies nested maps in place.
func (v *Values) Set(p Parameter) error {
	v.Merge(nil)
	v.set = append(v.set, p)
	return p.applyTo(v.Merged)
}

// KeepIntegers repeats the calls of Set that were not overridden as Parameters, because Merged loses the type of its numbers.
func (v *Values) KeepIntegers() {
	for _, p := range v.set {
		again, err := (&Values{Merged: v.Merged, Parameters: []Parameter{p}}).Resolve()
		if err == nil && source.Digest(again) == source.Digest(v.Merged) {
			v.Parameters = append(v.Parameters, p)
		}
	}
}

func copyAsJSON(values map[string]any) (map[string]any, error) {
	out := map[string]any{}
	text, err := json.Marshal(values)
	if err == nil && values != nil {
		err = json.Unmarshal(text, &out)
	}
	return out, err
}

// MergeArchived adds values from a file in a chart archive.
func (v *Values) MergeArchived(chart source.Path, name string, optional bool) error {
	data, err := chart.ReadRaw(userfile.Config)
	if err != nil {
		return err
	}
	files, err := archive.LoadArchiveFiles(bytes.NewReader(data))
	if err != nil {
		return fmt.Errorf("%s: %w", chart, err)
	}
	for _, file := range files {
		if file.Name == path.Clean(name) {
			return v.MergeText(result.Source{File: chart.String()}, file.Data)
		}
	}
	if optional {
		return nil
	}
	return fmt.Errorf("%s does not contain the values file %s", chart, name)
}

// Digests identifies the templates of a chart and, separately, its default values.
// dataFiles covers the files that a template can read through .Files.
func (c *Chart) Digests() (templates, dataFiles string, defaults []ValuesFile) {
	files, data := map[string][]byte{}, map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(c.Files)) {
		if strings.Contains("/"+name, "/templates/") || path.Ext(name) == ".tgz" {
			files[name] = c.Files[name]
		} else if path.Base(name) == "values.yaml" && c.Files[name] != nil {
			defaults = append(defaults, ValuesFile{result.Source{File: c.file(name).String()}, source.Digest(c.Files[name]), c.Files[name]})
		} else if !loadedByHelm.MatchString(path.Base(name)) {
			data[name] = c.Files[name]
		}
	}
	return source.Digest(files, c.Archive), source.Digest(data), defaults
}

// Text returns the templates, default values and metadata of the chart and its dependencies, in no particular order.
func (c *Chart) Text() (text []byte) {
	var add func(name string, data []byte)
	budget := maxChartBytes
	add = func(name string, data []byte) {
		if budget -= len(data); budget < 0 || !loadedByHelm.MatchString(name) {
			return
		}
		if path.Ext(name) != ".tgz" {
			text = append(append(text, data...), '\n')
			return
		}
		files, _ := archive.LoadArchiveFiles(bytes.NewReader(data)) // rendering reports errors
		for _, file := range files {
			add(file.Name, file.Data)
		}
	}
	add("charts/self.tgz", c.Archive)
	for name, data := range c.Files {
		add(name, data)
	}
	return text
}
