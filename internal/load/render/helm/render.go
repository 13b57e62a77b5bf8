package helm

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Request is a release to render.
type Request struct {
	Chart           *Chart
	Name, Namespace string
	Values          Values
	IgnoreDefaults  bool // do not use the chart's values.yaml
	IsUpgrade       bool
	IsPatched       bool // a patch can refer to the schema of a CustomResourceDefinition, so schemas are kept
	KeepsSecrets    bool `json:",omitempty"` // the output has the values of Secrets, and is not cached
	ChecksSchema    bool `json:",omitempty"` // see Output.SchemaErrors
	KubeVersion     string
	APIVersions     []string
	// ValuesIncomplete makes a template error affect only that template, as it does when a dependency is missing.
	ValuesIncomplete bool
	// CacheDir keeps the output between commands. It must be empty if some values come from a Secret.
	CacheDir string `json:"-"`
}

// TemplateError reports that a template failed.
type TemplateError struct {
	Message string
	// Assumed reports that every template works if "required" returns a placeholder and "fail" does nothing.
	Assumed bool
	// Skipped has the text of the templates that produced no output because of an error, and of all helper templates.
	Skipped []string
	// Invalid names the template files with an error that no missing value explains. They are not in Skipped:
	// Helm installs nothing from them.
	Invalid []string
	Values  map[string]any // including the chart's defaults
}

func (e *TemplateError) Error() string { return e.Message }

// Dependency is an enabled subchart that is not available.
type Dependency struct {
	Reference
	Alias  string         // its key in the parent's values
	Values map[string]any // including the global values
}

// separator is a document marker. Helm accepts content directly after it, which templates that trim whitespace produce.
var separator = regexp.MustCompile(`(?m)^---([^\s-])`)

// Output is a rendered release.
type Output struct {
	Documents []source.Document
	Missing   []Dependency // omitted
	// SchemaErrors counts the violations of the schemas of the chart and its dependencies, if the request asks for that.
	SchemaErrors int
	ChartFacts
}

// Render renders a release. If dependencies were omitted or the values are incomplete, a TemplateError comes with
// the resources of the other templates. Resources from an archive are attributed to declared. The output is never nil.
func Render(ctx context.Context, pool *sandbox.Pool, r *Request, declared result.Source) (*Output, error) {
	out, err := task.RunCached(ctx, pool, r.CacheDir, r)
	if err != nil {
		return &Output{}, err
	}
	slices.SortStableFunc(out.Missing, func(a, b Dependency) int { return strings.Compare(a.Alias, b.Alias) })
	if out.Failure != nil {
		failure := *out.Failure
		if dir, ok := r.Chart.Dirs[""]; ok {
			failure.Message = strings.ReplaceAll(failure.Message, r.Chart.Metadata.Name+"/templates/", dir.Join("templates").String()+"/")
		}
		failure.Invalid = nil
		for _, name := range out.Failure.Invalid {
			if file := r.Chart.file(name); !file.IsZero() {
				name = file.String()
			}
			failure.Invalid = append(failure.Invalid, name)
		}
		err = &failure
	}
	var all []source.Document
	for _, template := range out.Templates {
		docs := template.Docs
		for i := range docs {
			docs[i].Source, docs[i].Verbatim = declared, false
		}
		if file := r.Chart.file(template.Name); !file.IsZero() {
			locate(docs, file.String(), r.Chart.Files[template.Name])
		}
		all = append(all, docs...)
	}
	return &Output{all, out.Missing, out.SchemaErrors, out.Facts}, err
}

// splitOutput splits the output of one template into documents.
func splitOutput(output string) []source.Document {
	text := separator.ReplaceAllString(strings.TrimSpace(output), "---\n$1") + "\n"
	docs := source.Split("", []byte(text))
	if slices.ContainsFunc(docs, func(doc source.Document) bool { return doc.Invalid }) { // possibly indented as a whole
		return source.Split("", []byte(output))
	}
	return docs
}

var kindLine = regexp.MustCompile(`(?m)^kind: *["']?(\w+)`)

// locate finds each resource's document in its template, by kind and order. The line stays 0 if that is ambiguous.
func locate(docs []source.Document, file string, template []byte) {
	lines, count, seen := map[string][]int{}, map[string]int{}, map[string]int{}
	for _, written := range source.Cut(file, template) {
		if match := kindLine.FindSubmatch(written.Text); match != nil {
			lines[string(match[1])] = append(lines[string(match[1])], written.Source.Line)
		}
	}
	for _, doc := range docs {
		count[doc.Kind]++
	}
	for i, doc := range docs {
		docs[i].Source = result.Source{File: file}
		if candidates := lines[doc.Kind]; len(candidates) == 1 || len(candidates) == count[doc.Kind] {
			docs[i].Source.Line = candidates[seen[doc.Kind]%len(candidates)]
		}
		seen[doc.Kind]++
	}
}
