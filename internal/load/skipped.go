package load

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Passed is a file, directory or document that was found in a directory and skipped.
type Passed struct {
	Source result.Source
	Why    Reason
	Object result.Ref // of a template, as far as it could be read

	document string            // the text of a template
	message  result.GapMessage // why it cannot be read, and how to render it
}

// Reason identifies why something was skipped.
type Reason string

// The reasons for skipping something.
const (
	NoObject    Reason = "no object"
	Template    Reason = "template"
	Unused      Reason = "not used by the kustomization beside it"
	Excluded    Reason = "excluded"
	Below       Reason = "directory with files, read with -R"
	NotDeployed Reason = "not deployed"
)

var skipReasons = map[render.SkipReason]Reason{
	render.NotAFile: NoObject, render.Unused: Unused, render.Excluded: Excluded, render.Subdirectory: Below, render.NotDeployed: NotDeployed,
	render.Templates: Template,
}

// skipInvalidGuess treats a document as an unrendered template if it is invalid with assumed values.
// The real values might be valid, so only a change to it makes a comparison incomplete.
func (out *parsed) skipInvalidGuess() {
	out.diagnostics = slices.DeleteFunc(out.diagnostics, func(d result.Diagnostic) bool {
		if !d.Kept {
			const supplyValues = "Supply the real values with --values or --var."
			message := effect.Problem("the resource is invalid with default or placeholder values (%s)", d.Text).
				Next(supplyValues + " If none is missing, the template has an error.")
			out.passed = append(out.passed, Passed{
				Source: d.Source, Why: Template, Object: d.Object, document: d.Document, message: message.GapMessage,
			})
			out.gaps = append(out.gaps, result.Gap{
				Kind: result.Unmodelled, Object: d.Object, All: true,
				Text: "the resource was not analyzed, because it is invalid when rendered with default or placeholder values (" +
					d.Text + "). " + supplyValues,
			})
		}
		return !d.Kept
	})
}

// invalidDocument identifies a document of a file across revisions.
type invalidDocument struct {
	object     result.Ref // without its source
	text       string     // only if the object has no name
	occurrence int        // among the file's different documents for the same object
}

// skipExcluded lists the invalid documents and templates of excluded files as skipped, instead of reporting them.
func (r *Result) skipExcluded(skipInvalid func(file string, fault any) bool) {
	texts := map[result.Ref][]string{}
	skipDocument := func(file string, object result.Ref, text string) bool {
		fault := invalidDocument{object: result.Ref{Kind: object.Kind, Namespace: object.Namespace, Name: object.Name}}
		if object.Name == "" {
			fault.text = source.Significant(text)
			return skipInvalid(file, fault)
		}
		object.Source = result.Source{File: file}
		if !slices.Contains(texts[object], text) {
			texts[object] = append(texts[object], text)
		}
		fault.occurrence = slices.Index(texts[object], text)
		return skipInvalid(file, fault)
	}
	for i, p := range r.Passed {
		skip := p.Why == Template && skipDocument(p.Source.File, p.Object, p.document)
		if skip {
			r.Passed[i] = Passed{Source: p.Source, Why: Excluded}
			r.Gaps = slices.DeleteFunc(r.Gaps, func(g result.Gap) bool { return !p.Object.IsZero() && g.Object == p.Object })
		}
	}
	r.Diagnostics = slices.DeleteFunc(r.Diagnostics, func(d result.Diagnostic) bool {
		skip := d.Blocking() && skipDocument(d.Source.File, d.Object, d.Document)
		if skip {
			r.Passed = append(r.Passed, Passed{Source: d.Source, Why: Excluded})
		}
		return skip
	})
}
