package render

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// readerTest reports whether a template's text reads one edited default value or file.
type readerTest func(text string) bool

// unrenderedChartFiles returns the changed default values and data files that only the unrendered parts of a chart read.
func (r releaseEdit) unrenderedChartFiles() (files []UnusedFile) {
	if r.before == nil || r.after == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.after.Chart.Files)) {
		isSame := bytes.Equal(r.before.Chart.Files[name], r.after.Chart.Files[name])
		if isSame || strings.HasPrefix(name, "templates/") || strings.HasPrefix(name, "charts/") {
			continue
		}
		edit := fileEdit{r.before.location.Join(name), r.after.location.Join(name)}
		if !edit.isSignificant() || r.after.step.excludes(edit.after) {
			continue
		}
		var file UnusedFile
		for _, reads := range edit.readerTests(name) {
			relevance, reader := r.unrenderedReader(reads)
			if relevance > file.Relevance {
				reason, advice := reader.offCause().explain(r.after)
				file = edit.unused(relevance, reason, advice)
				file.Gap.Object = r.after.locate(file.Gap.Object)
			}
		}
		if file.Relevance != Irrelevant {
			files = append(files, file)
		}
	}
	return files
}

// readerTests returns one test for each edited default value, or one for the file with another name in the chart.
func (e fileEdit) readerTests(name string) (tests []readerTest) {
	if name != "values.yaml" {
		word := name[:cmp.Or(strings.Index(name, "/")+1, len(name))] // a pattern can select the files of a directory
		return []readerTest{func(text string) bool { return strings.Contains(text, ".Files") && strings.Contains(text, word) }}
	}
	for _, edited := range e.editedValues() {
		tests = append(tests, func(text string) bool {
			var used valuePaths
			used.addReferences(helmValue, text)
			return used.overlap(edited.Path)
		})
	}
	return tests
}

// editedValues returns the values that only one version of a file has, except the harmless ones.
func (e fileEdit) editedValues() []value {
	before := valuesInFile(e.before)
	after := valuesInFile(e.after)
	edited := slices.Concat(effect.Unmatched(before, after, value.identity), effect.Unmatched(after, before, value.identity))
	return slices.DeleteFunc(edited, func(v value) bool { return v.isInert(mayBeForIstio(e.after)) })
}

// unrenderedReader returns the most relevant template that reads an edit in an unrendered part, unless an output shows the edit.
func (r releaseEdit) unrenderedReader(reads readerTest) (highest Relevance, reader *chartTemplate) {
	for _, path := range r.paths() {
		e := r.template(path)
		if e.before == nil || e.after == nil || e.after.inDependency || !reads(e.after.codeWithHelpers()) {
			continue
		}
		if e.changesOutput() || e.changesDefaults() {
			return Irrelevant, nil
		}
		// An edited template is reported itself, and the trials show the effect of an edit with the chart's values files.
		isCovered := e.before.code() != e.after.code() || e.after.offCause() == untriedValues
		if isCovered || !e.canAffectTraffic() || !reads(e.after.unrenderedCode()) {
			continue
		}
		relevance := min(e.relevance(e), MayBeDeployed)
		if relevance > highest {
			highest = relevance
			reader = e.after
		}
	}
	return highest, reader
}

func (t *chartTemplate) codeWithHelpers() string {
	texts := []string{t.code()}
	for _, name := range slices.Sorted(maps.Keys(t.includes())) {
		texts = append(texts, t.includes()[name].text)
	}
	return strings.Join(texts, "\n")
}

func (t *chartTemplate) unrenderedCode() string {
	if t.isOff() {
		return t.codeWithHelpers()
	}
	return strings.Join(linesNotIn(t.output(), t.relevantPart(t.code())), "\n")
}
