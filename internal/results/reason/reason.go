// Package reason builds and orders the list of reasons from which the result of diff and all its reports follow.
package reason

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// UndecidedCode marks a gap that only repeats why a condition cannot be evaluated. Such a gap is not a reason.
const UndecidedCode result.GapCode = "undecided-condition"

// The codes of reasons that do not come from a gap.
const (
	InvalidDocumentCode  result.GapCode = "invalid-document"
	TemplateDocumentCode result.GapCode = "template-document"
	NotTracedCode        result.GapCode = "requests-not-traced"
	NoProxiesCode        result.GapCode = "no-proxies"
	ProxiesRemovedCode   result.GapCode = "proxies-removed"
)

// OutsideFilesCode marks the warning about changed files in no environment. Only the first environment's report has it.
const OutsideFilesCode result.WarningCode = "outside-files"

// LacksProxies reports whether a code is that of a comparison without proxies on both sides.
func LacksProxies(code result.GapCode) bool {
	return code == NoProxiesCode || code == ProxiesRemovedCode
}

// IsSettled reports whether a gap of the report records that a lack of proxies is expected or accepted.
func IsSettled(d *result.Diff, code result.GapCode) bool {
	return LacksProxies(code) && slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Code == code })
}

// Of lists the failures and unknowns that are not accepted, in the order of the report. It knows no condition, so none of them decides.
func Of(d *result.Diff) []result.DiffReason {
	open := d.Unaccepted()
	reasons := slices.Concat(failures(open.Proven()), documents(open.Diagnostics), gaps(open.Gaps))
	if d.Unchanged {
		return reasons
	}
	return slices.DeleteFunc(append(reasons, unknownResults(open)...), func(r result.DiffReason) bool { return IsSettled(d, r.Code) })
}

// failures returns at most one reason, because the report already lists the requests.
func failures(proven *result.Diff) []result.DiffReason {
	hosts := map[string]bool{}
	for i := range proven.Calls {
		if c := &proven.Calls[i]; c.Fate == result.CallFails {
			hosts[cmp.Or(c.Host, c.Call.Host)] = true
		}
	}
	var texts []string
	if len(hosts) > 0 {
		texts = append(texts, "requests to "+textui.Count(len(hosts), "host", "hosts")+" will fail")
	}
	if proven.Summary.Rejected > 0 {
		texts = append(texts, "Envoy will reject the new configuration")
	}
	if len(texts) == 0 {
		return nil
	}
	return []result.DiffReason{{Kind: result.ReasonFailure, Text: strings.Join(texts, "; "), Acceptable: proven.Summary.Rejected == 0}}
}

func documents(diagnostics []result.Diagnostic) (reasons []result.DiffReason) {
	for i := range diagnostics {
		x := &diagnostics[i]
		if !x.Blocking() {
			continue
		}
		r := result.DiffReason{
			Kind: result.ReasonUnread, Object: x.Object, Side: x.Side, Text: x.Text,
			Code: InvalidDocumentCode, Blocks: result.BlocksAll, Acceptable: true,
		}
		r.Object.Kind = cmp.Or(r.Object.Kind, "File")
		r.Object.Source = x.Source
		if x.Template {
			r.Code = TemplateDocumentCode
			r.Message = result.GapMessage{Problem: x.Problem, NextStep: x.NextStep}
		}
		reasons = append(reasons, r)
	}
	return reasons
}

// IsDocument reports whether a code is that of a skipped document.
func IsDocument(code result.GapCode) bool {
	return code == InvalidDocumentCode || code == TemplateDocumentCode
}

func gaps(list []result.Gap) (reasons []result.DiffReason) {
	for i := range list {
		g := &list[i]
		if !g.Blocking() || g.Code == UndecidedCode {
			continue
		}
		r := result.DiffReason{
			Kind: result.ReasonGap, Object: g.Object, Side: g.Side, Text: g.Text, Code: g.Code, Blocks: g.Blocks, Acceptable: !g.Unacceptable,
			Message: g.Message,
		}
		if g.Kind == result.Unread {
			r.Kind = result.ReasonUnread
			r.Blocks = result.BlocksAll
		}
		reasons = append(reasons, r)
	}
	return reasons
}

// unknownResults lists the unknowns that no gap or diagnostic records.
func unknownResults(d *result.Diff) (reasons []result.DiffReason) {
	mayHideProxies := slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Kind == result.Unread })
	if !effect.HasProxies(d) && !mayHideProxies {
		reasons = append(reasons, result.DiffReason{
			Kind: result.ReasonNoProxies, Text: "the mesh has no proxies before or after the change", Blocks: result.BlocksAll,
			Code: NoProxiesCode, Acceptable: true,
		})
	}
	if d.Summary.Unknown > 0 {
		reasons = append(reasons, result.DiffReason{
			Kind: result.ReasonUnknownEffect, Text: unknownEffectText(d), Blocks: result.BlocksAll, Acceptable: true,
		})
	}
	if i := slices.IndexFunc(d.Calls, func(c result.CallChange) bool { return c.Fate == result.CallUnjudged }); i >= 0 {
		reasons = append(reasons, result.DiffReason{
			Kind: result.ReasonUnknownOutcome, Blocks: result.BlocksRequests, Acceptable: true,
			Text: "the outcome of a request to " + d.Calls[i].Call.Host + " is unknown (" + d.Calls[i].After.Text + ")",
		})
	}
	if d.NotJudged != "" {
		reasons = append(reasons, result.DiffReason{
			Kind: result.ReasonUnknownOutcome, Text: d.NotJudged, Code: NotTracedCode, Blocks: result.BlocksRequests,
		})
	}
	return reasons
}

// unknownEffectText counts the changed resources whose effect is unknown, and gives the limitation behind the first.
// It prefers a limitation that the change adds or removes, such as that of an edited istiod variable.
func unknownEffectText(d *result.Diff) string {
	text := textui.Count(d.Summary.Unknown, "changed resource has", "changed resources have") + " an unknown effect"
	for i := range d.Inputs {
		in := &d.Inputs[i]
		if !in.Unknown {
			continue
		}
		if edited := EditedLimitations(d, in); len(edited) > 0 {
			return text + ". " + Subject(in.Ref()) + edited[0]
		}
		for j := range d.Gaps {
			if g := &d.Gaps[j]; isLimitation(g) && g.Side != "base" && g.Object == in.Ref() {
				return text + ". " + Subject(g.Object) + g.Text
			}
		}
	}
	return text
}

func isLimitation(g *result.Gap) bool { return g.Kind == result.Unmodelled && !g.Beside }

// EditedLimitations describes the limitations that only one version of an edited resource has.
func EditedLimitations(d *result.Diff, in *result.Input) (texts []string) {
	if in.Base.IsZero() || in.Head.IsZero() {
		return nil
	}
	for i := range d.Gaps {
		switch g := &d.Gaps[i]; {
		case !isLimitation(g):
		case g.Side == "head" && g.Object == in.Head:
			texts = append(texts, g.Text)
		case g.Side == "base" && g.Object == in.Base:
			texts = append(texts, "before the change, "+g.Text)
		}
	}
	return texts
}

// Subject returns the prefix that names a resource or file in a message. It is empty if the object has no name.
func Subject(object result.Ref) string {
	switch kind, _, _ := strings.Cut(object.Kind, "."); {
	case object.Name == "":
		return ""
	case kind == "File":
		return object.Name + ": "
	default:
		return kind + " " + strings.TrimPrefix(object.Namespace+"/"+object.Name, "/") + ": "
	}
}

// Undecided introduces the text of an unknown with the condition that it leaves undecided.
func Undecided(condition, text string) string {
	return "--fail-on " + condition + " cannot be evaluated: " + text
}
