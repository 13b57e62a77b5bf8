package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// isStated reports whether the details can omit a part of a message, because it follows "Why:" or "Next:".
func (v *diffView) isStated(part string) bool {
	return v.stated != nil && strings.Contains(joinSentences(v.stated.why, v.stated.text), strings.TrimSuffix(part, "."))
}

// unstated removes those parts from a message.
func (v *diffView) unstated(parts result.GapMessage) effect.Message {
	if v.isStated(parts.Explanation) {
		parts.Explanation = ""
	}
	if v.isStated(parts.NextStep) {
		parts.NextStep = ""
	}
	return effect.Message{GapMessage: parts}
}

// outcomeText describes an outcome, with its advice unless that is the next step.
func (v *diffView) outcomeText(outcome *result.Outcome) string {
	if outcome.Message.NextStep != "" && v.isStated(outcome.Message.NextStep) {
		return withFlagName(outcome.Message.Problem)
	}
	return withFlagName(outcome.Text)
}

// unstatedReasons returns the entries of a list of unknowns. Those that equal the headline's reason are reduced to their locations.
func (v *diffView) unstatedReasons(matches func(result.DiffReason) bool) (entries []result.Gap) {
	if v.stated == nil {
		return mapped(v.reasonsWith(matches), asGap)
	}
	// The headline states each reason without a message, and its details have their own section.
	listed := v.reasonsWith(func(r result.DiffReason) bool { return matches(r) && hasMessage(r) })
	lead, isInHeadline := v.headlineMessage()
	var others []result.Gap
	for _, g := range livecluster.MergeForbidden(mapped(listed, asGap)) {
		message := v.unstated(effect.MessageOf(g).GapMessage)
		hasLeadProblem := isInHeadline && g.Side == lead.Side && message.Problem == effect.MessageOf(lead).Problem
		switch {
		case !hasLeadProblem || message.Explanation+message.NextStep != "":
			entries = append(entries, message.Describe(g))
		case g.Object != lead.Object:
			others = append(others, g)
		}
	}
	if text := otherLocationsText(others); text != "" {
		entries = slices.Insert(entries, 0, result.Gap{Blocks: result.BlocksAll, Text: text})
	}
	return entries
}

// isRestatement reports whether a limitation only says that an input was not analyzed, and a reason or warning already says so.
func (v *diffView) isRestatement(g result.Gap) bool {
	concernsSomeProxies := !g.All && len(g.Proxies) > 0
	if v.stated == nil || g.Kind != result.Unmodelled || concernsSomeProxies {
		return false
	}
	name := resourceName(g.Object)
	isReason := func(r result.DiffReason) bool { return hasMessage(r) && resourceName(r.Object) == name }
	return effect.IsFailedDownload(g) || name != "" && slices.ContainsFunc(v.reasons, isReason)
}

// withoutRepeatedProblems merges the entries of a list that differ only in their location.
func withoutRepeatedProblems(entries []result.Gap) (merged []result.Gap) {
	for _, alike := range groupBy(entries, func(g result.Gap) [2]string { return [2]string{g.Side, g.Text} }) {
		first := alike[0]
		if text := otherLocationsText(alike[1:]); text != "" {
			first.Text = joinSentences(endSentence(first.Text), text)
		}
		merged = append(merged, first)
	}
	return merged
}

// otherLocationsText is empty if none of the gaps has a location.
func otherLocationsText(gaps []result.Gap) string {
	locations := distinct(mapped(gaps, func(g result.Gap) string { return locationOf(g.Object) }))
	locations = slices.DeleteFunc(locations, func(location string) bool { return location == "" })
	if len(locations) == 0 {
		return ""
	}
	return "The same problem is in " + listText(locations, namedClients) + "."
}

// headlineMessage returns the reason that the headline and the cause are about, and whether the headline has its complete problem.
func (v *diffView) headlineMessage() (lead result.Gap, isComplete bool) {
	if !hasMessage(v.headlineReason()) {
		return lead, false
	}
	lead = v.messagesFrom(v.headlineReason())[0]
	problem := effect.MessageOf(lead).Problem
	return lead, ends(problem) == problem
}
