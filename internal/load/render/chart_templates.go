package render

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// localRelease is one revision of a release whose chart is a directory.
type localRelease struct {
	*installation
	step      *step
	isRemoved bool
	templates map[string]*chartTemplate // by their paths in the chart; see readTemplates
	helpers   map[string]helper         // by name
}

// chartTemplate is a file in the templates directory of a release's chart or of a local dependency.
type chartTemplate struct {
	release      *localRelease
	file         source.Path
	text         []byte
	inDependency bool
	included     map[string]helper // see includes
}

// helper is a named template. Its text extends to the next definition.
type helper struct{ path, text string }

func (s *Summary) localReleases() (list []*localRelease) {
	for _, done := range s.releaseSteps {
		for _, in := range done.installations {
			if in.Chart != nil && len(in.Chart.Dirs) > 0 {
				list = append(list, &localRelease{installation: in, step: done})
			}
		}
	}
	return list
}

func (r *localRelease) hasNameOf(o *localRelease) bool {
	return o.Name == r.Name && o.Namespace == r.Namespace
}

// counterpartIn returns the same release in another revision, or nil. A renamed release is recognized by its chart.
func (r *localRelease) counterpartIn(others []*localRelease) *localRelease {
	sameChart := func(o *localRelease) bool {
		return o.location.From(o.step.entry.top) == r.location.From(r.step.entry.top)
	}
	same := func(o *localRelease) bool {
		return r.hasNameOf(o) && sameChart(o) && o.step.destination == r.step.destination
	}
	for _, matches := range []func(*localRelease) bool{same, r.hasNameOf, sameChart} {
		if i := slices.IndexFunc(others, matches); i >= 0 {
			return others[i]
		}
	}
	return nil
}

var (
	helperDefinition = regexp.MustCompile(`\{\{-?\s*define\s+"([^"]+)"`)
	quotedName       = regexp.MustCompile(`"[\w./-]+"`)
	templateComment  = textscan.MustCompile(`(?s)\{\{(- )?/\*.*?\*/( -)?\}\}`)
)

// readTemplates reads the files on its first call. A nil release has none.
func (r *localRelease) readTemplates() map[string]*chartTemplate {
	if r == nil {
		return nil
	}
	if r.templates != nil {
		return r.templates
	}
	r.templates = map[string]*chartTemplate{}
	r.helpers = map[string]helper{}
	for _, prefix := range slices.Backward(slices.Sorted(maps.Keys(r.Chart.Dirs))) { // a chart overrides its dependencies' helpers
		dir := r.Chart.Dirs[prefix]
		for _, file := range filesBelow(dir.Join("templates")) {
			text, err := file.Read()
			if err != nil { // rendering reports it
				continue
			}
			t := &chartTemplate{release: r, file: file, text: text, inDependency: prefix != ""}
			r.templates[prefix+file.From(dir)] = t
			if t.hasOnlyHelpers() {
				r.addHelpers(prefix+file.From(dir), t.code())
			}
		}
	}
	return r.templates
}

func (r *localRelease) addHelpers(path, text string) {
	for _, at := range slices.Backward(helperDefinition.FindAllStringSubmatchIndex(text, -1)) {
		r.helpers[text[at[2]:at[3]]] = helper{path, text[at[0]:]}
		text = text[:at[0]]
	}
}

func (t *chartTemplate) hasOnlyHelpers() bool { return strings.HasPrefix(t.file.Base(), "_") }

// code returns the lines that can affect traffic. A nil template has none.
func (t *chartTemplate) code() string {
	if t == nil {
		return ""
	}
	return source.Significant(templateComment.ReplaceAllString(string(t.text), ""))
}

// includes returns the helpers that the template names, directly or through other helpers.
func (t *chartTemplate) includes() map[string]helper {
	if t.included != nil {
		return t.included
	}
	t.included = map[string]helper{}
	for pending := []string{t.code()}; len(pending) > 0; pending = pending[1:] {
		for _, quoted := range quotedName.FindAllString(pending[0], -1) {
			name := strings.Trim(quoted, `"`)
			if h := t.release.helpers[name]; h != t.included[name] {
				t.included[name] = h
				pending = append(pending, h.text)
			}
		}
	}
	return t.included
}

// mentions reports whether the template or one of its helpers matches a pattern.
func (t *chartTemplate) mentions(pattern *textscan.Regexp) bool {
	matches := func(h helper) bool { return pattern.MatchString(h.text) }
	return t != nil && (pattern.Match(t.text) || slices.ContainsFunc(slices.Collect(maps.Values(t.includes())), matches))
}

// output returns the template's resources in all releases of its revision, because each of them shows the effect of an edit.
// They do not show the effect of removing another release.
func (t *chartTemplate) output() string {
	if t == nil {
		return ""
	}
	outputs := t.release.step.out.Summary.templateOutput
	if t.release.isRemoved {
		outputs = t.release.step.templateOutput
	}
	return string(bytes.Join(outputs[t.file.String()], nil))
}

// outputWith returns the output of the templates that include a helper.
func (r *localRelease) outputWith(name string) string {
	var all strings.Builder
	for _, path := range slices.Sorted(maps.Keys(r.templates)) {
		if t := r.templates[path]; t.includes()[name].text != "" {
			all.WriteString(t.output())
		}
	}
	return all.String()
}

// fails reports a template that has no output because of an error, which is reported on its own.
func (t *chartTemplate) fails() bool {
	if t == nil {
		return false
	}
	r := t.release
	return r.rendered == nil || slices.Contains(r.rendered.skipped, string(t.text)) || r.step.out.Summary.invalidTemplates[t.file.String()]
}

func (t *chartTemplate) isOff() bool { return t != nil && t.output() == "" && !t.fails() }

// defaults returns the chart's default values that the template reads.
func (t *chartTemplate) defaults() []value {
	var used valuePaths
	used.addReferences(helmValue, string(t.text))
	return slices.DeleteFunc(valuesInFile(t.release.location.Join("values.yaml")), func(v value) bool { return !used.overlap(v.Path) })
}

// isTried reports whether the trials WithValues have a file that sets one of the template's conditions.
func (t *chartTemplate) isTried() bool {
	var conditions valuePaths
	conditions.addReferences(helmValue, source.Statements(string(t.text)))
	enables := func(v value) bool { return v.Content != false && conditions.overlap(v.Path) }
	for _, text := range t.release.step.valuesTexts {
		if slices.ContainsFunc(valuesInText(result.Source{}, string(text)), enables) {
			return true
		}
	}
	return false
}
