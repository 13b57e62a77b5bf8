package appset

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
)

var task = sandbox.Task[request, json.RawMessage]{Name: "ApplicationSet", Func: runTemplate}

func init() { task.ServeIfChild() }

// request expands the templates in every string and key of Value.
type request struct {
	Value      any
	Parameters parameters
	GoTemplate bool
	Options    []string
	// IsGenerator leaves the entries of "values" that need the generator's own parameters as they are.
	IsGenerator bool

	functions template.FuncMap
}

func runTemplate(r *request) (json.RawMessage, error) {
	r.functions = functions()
	value, err := r.expand(r.Value, "")
	if err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

func (r *request) expand(value any, field string) (_ any, err error) {
	switch value := value.(type) {
	case string:
		return r.expandText(value)
	case []any:
		for i := 0; i < len(value) && err == nil; i++ {
			value[i], err = r.expand(value[i], field)
		}
	case map[string]any:
		out := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			name, err := r.expandText(key)
			if values, ok := value[key].(map[string]any); ok && r.IsGenerator && key == "values" && (field == "git" || field == "clusters") {
				out[name] = r.expandKnown(values)
			} else if err == nil {
				out[name], err = r.expand(value[key], key)
			}
			if err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	return value, err
}

// expandKnown ignores errors: the generator expands the remaining entries again, and reports them.
func (r *request) expandKnown(values map[string]any) map[string]any {
	strict := *r
	strict.Options = append(slices.Clone(r.Options), "missingkey=error")
	for key, value := range values {
		if expanded, err := strict.expand(value, key); err == nil {
			values[key] = expanded
		}
	}
	return values
}

var placeholder = regexp.MustCompile(`\{\{[^{}]*\}\}`)

func (r *request) expandText(text string) (string, error) {
	if !r.GoTemplate || !strings.Contains(text, "{{") {
		return placeholder.ReplaceAllStringFunc(text, func(tag string) string {
			if value, ok := r.Parameters[strings.Trim(tag, "{} \t")]; ok {
				return fmt.Sprint(value)
			}
			return tag
		}), nil
	}
	parsed, err := template.New("spec").Funcs(r.functions).Option(r.Options...).Parse(text)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	err = parsed.Execute(&out, r.Parameters)
	return out.String(), err
}

// functions are those that Argo CD documents: Sprig without access to the environment or DNS, and a few of its own.
func functions() template.FuncMap {
	out := sprig.TxtFuncMap()
	for _, name := range []string{"env", "expandenv", "getHostByName"} {
		delete(out, name)
	}
	maps.Copy(out, sandbox.DeterministicFunctions())
	out["normalize"], out["slugify"] = normalize, slugify
	out["toYaml"] = func(value any) (string, error) {
		text, err := yaml.Marshal(value)
		return strings.TrimSuffix(string(text), "\n"), err
	}
	out["fromYaml"] = func(text string) (value any, err error) {
		err = yaml.Unmarshal([]byte(text), &value)
		return value, err
	}
	out["fromYamlArray"] = out["fromYaml"]
	return out
}

var (
	notInDNSName = regexp.MustCompile(`[^-a-z0-9.]`)
	notInSlug    = regexp.MustCompile(`[^a-z0-9]+`)
)

func normalize(name string) string {
	const maxDNSName = 253
	name = notInDNSName.ReplaceAllString(strings.ToLower(name), "-")
	return strings.Trim(name[:min(len(name), maxDNSName)], "-.")
}

// slugify takes an optional maximum length, an optional flag for truncating between words, and the text.
func slugify(args ...any) string {
	slug, limit, betweenWords := "", 50, true
	for _, arg := range args {
		switch arg := arg.(type) {
		case int:
			limit = arg
		case bool:
			betweenWords = arg
		case string:
			slug = strings.Trim(notInSlug.ReplaceAllString(strings.ToLower(arg), "-"), "-")
		}
	}
	if len(slug) <= limit {
		return slug
	}
	if end := strings.LastIndex(slug[:limit+1], "-"); betweenWords && end > 0 {
		limit = end
	}
	return slug[:limit]
}
