package report

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// joinEnvironments joins one phrase for each environment, and counts those that a long list omits.
func joinEnvironments(phrases []string) string {
	if rest := len(phrases) - namedEnvironments; rest > 0 {
		phrases = append(slices.Clone(phrases[:namedEnvironments]), count(rest, "more environment", "more environments"))
	}
	last := len(phrases) - 1
	if last <= 0 {
		return strings.Join(phrases, "")
	}
	return strings.Join(phrases[:last], ", ") + ", and " + phrases[last]
}

// environmentsText lists environments in a sentence.
func environmentsText(names []string) string {
	if len(names) == 2 {
		return names[0] + " and " + names[1]
	}
	return listText(names, namedEnvironments)
}

// sentence returns the text with the variants, without a final period.
func (f *changeFinding) sentence() string {
	groups := groupBy(f.variants, func(v variant) string { return v.text })
	names := func(variants []variant) string {
		return environmentsText(mapped(variants, func(v variant) string { return v.environment }))
	}
	if len(groups) <= 1 {
		return f.text + cmp.Or(f.variants...).text
	}
	if f.text != "" {
		return f.text + joinEnvironments(mapped(groups, func(same []variant) string { return same[0].text + " in " + names(same) }))
	}
	// The variants are whole sentences. Only an exceeded limit is worth one for each environment.
	shown, rest := split(groups, 1)
	if f.kind == problemFinding {
		shown, rest = split(groups, namedEnvironments)
	}
	sentences := mapped(shown, func(same []variant) string { return "In " + names(same) + ", " + lowerFirst(same[0].text) })
	if len(rest) > 0 {
		sentences = append(sentences, "This also applies to "+names(slices.Concat(rest...))+", with other figures")
	}
	if f.kind == problemFinding { // it follows a label
		return lowerFirst(strings.Join(sentences, ". "))
	}
	return strings.Join(sentences, ". ")
}

// prefix names the environments of a headline, unless the report has only one.
func (l *findingList) prefix(f *changeFinding) string {
	if len(l.views) == 1 || f.isOfRepository {
		return ""
	}
	return listText(f.environments, namedEnvironments) + ": "
}

// omittedNotesText counts the notes that a report does not show, and names the subjects of opened access and warnings.
func omittedNotesText(omitted []*changeFinding, names int) string {
	if len(omitted) == 0 {
		return ""
	}
	topics := map[findingKind]string{
		accessNote: "opened access", exposureNote: "routes from outside the cluster", warningNote: "warnings", rolloutNote: "rollout effects",
		lintNote: "lint findings", reroutingNote: "rerouted requests", newRouteNote: "new routes", editNote: "other edits",
		unusedNote: "requests without a known client", acceptedNote: "accepted results", limitationNote: "limitations",
		assumptionNote: "assumptions",
	}
	texts := mapped(groupBy(omitted, func(f *changeFinding) findingKind { return f.kind }), func(alike []*changeFinding) string {
		if alike[0].kind > lintNote {
			return topics[alike[0].kind]
		}
		return topics[alike[0].kind] + subjectsText(alike, names)
	})
	return withCommas(len(omitted)) + " more, listed by --all: " + strings.Join(texts, "; ") + "."
}

// omittedProblemsText counts the problems that a report does not describe. It is empty if there are none.
func (l *findingList) omittedProblemsText(omitted []*changeFinding, names int) string {
	if len(omitted) == 0 {
		return ""
	}
	var texts []string
	for _, alike := range groupBy(omitted, func(f *changeFinding) string { return f.label }) {
		var environments []string
		for _, f := range alike {
			environments = append(environments, f.environments...)
		}
		text := strings.TrimSuffix(alike[0].label, ":")
		if len(l.views) > 1 {
			text += " in " + environmentsText(distinct(environments))
		}
		texts = append(texts, text+subjectsText(alike, names))
	}
	return count(len(omitted), "more finding", "more findings") + ", listed by --all: " + strings.Join(texts, "; ") + "."
}

// headline returns the label with its environments, and the sentences that follow it.
func (l *findingList) headline(f *changeFinding) (label, text string) {
	text = f.sentence()
	if text != "" {
		text = endSentence(text)
	}
	if !strings.HasSuffix(f.label, ":") {
		text = upperFirst(text)
	}
	return strings.TrimSpace(l.prefix(f) + f.label), joinSentences(append([]string{text}, f.remarks...)...)
}

// style returns the emphasis of a finding's label.
func (f *changeFinding) style() textui.Style {
	switch {
	case f.label == breakingLabel, f.label == failedLabel:
		return textui.Error
	case f.kind == outcomeFinding && f.label != warningLabel && !f.isNoDifference():
		return textui.Success
	case f.kind <= warningNote && !f.isNoDifference():
		return textui.Warning
	}
	return textui.Plain
}

// line returns a note. It names the environments unless the note holds in all of them.
func (l *findingList) line(f *changeFinding) string {
	if len(f.environments) < len(l.views) {
		return l.prefix(f) + f.noteSentence()
	}
	return f.noteSentence()
}

func (f *changeFinding) noteSentence() string {
	switch places := listText(f.namedPlaces(), namedClients); {
	case places == "":
		return endSentence(f.sentence())
	case f.label != "":
		return places + ": " + endSentence(f.sentence())
	default:
		return f.sentence() + " (" + places + ")."
	}
}

func (f *changeFinding) namedPlaces() []string { return withoutEmpty(f.places) }

// detailsAndEvidence omits the evidence if an example has it.
func (f *changeFinding) detailsAndEvidence() []textui.Note {
	if f.hasExamples {
		return f.details
	}
	return append(slices.Clone(f.details), f.evidence)
}

// unnamedOutages returns the targets with a known client that a headline only counts.
func (f *changeFinding) unnamedOutages() []string {
	if len(groupBy(f.requests, hostOfCall)) <= namedHosts || f.severity != knownOutage {
		return nil
	}
	if f.requests[0].Fate != result.CallFails {
		return f.knownSubjects
	}
	others := slices.DeleteFunc(slices.Clone(f.requests), func(c *result.CallChange) bool {
		return !f.view.isInUse(c) || hostOfCall(c) == hostOfCall(f.requests[0])
	})
	return f.view.targetsOf(others)
}

// findingBlock has the findings with one next step, which a report prints once, after the last of them.
type findingBlock []*changeFinding

func blocksOf(findings []*changeFinding) []findingBlock {
	sameStep := groupBy(findings, func(f *changeFinding) nextStep { return f.next })
	return mapped(sameStep, func(same []*changeFinding) findingBlock { return same })
}

// cause returns the label and the text of a finding's cause. Both are empty if the next finding of the block has the same.
func (b findingBlock) cause(i int) (label, text string) {
	f := b[i]
	if i+1 < len(b) && f.hasCausesOf(b[i+1]) && slices.Equal(f.blockers, b[i+1].blockers) {
		return "", ""
	}
	named, others := split(withoutEmpty(f.causeTexts), f.view.named)
	text = strings.Join(named, "; ")
	if len(others) > 0 {
		text += "; and " + withCommas(len(others)) + " more"
	}
	if slices.ContainsFunc(f.requests, func(c *result.CallChange) bool { return c.Unconfirmed }) {
		return "Possible causes:", text
	}
	return "Cause:", text
}

// hasCausesOf is false for lint findings, whose causes also have a field.
func (f *changeFinding) hasCausesOf(other *changeFinding) bool {
	return len(f.causes) > 0 && slices.Equal(f.causes, other.causes) && len(f.lint)+len(other.lint) == 0
}

// subjectsText starts with the subjects that have a known client. A finding without subjects has one entry, for its files or edits.
func subjectsText(findings []*changeFinding, names int) string {
	var known, subjects []string
	for _, f := range findings {
		known = append(known, f.knownSubjects...)
		subjects = append(subjects, f.subjects...)
		if len(f.subjects) == 0 {
			subjects = append(subjects, listText(withoutEmpty(slices.Concat(f.places, f.causeTexts)), 1))
		}
	}
	subjects = withoutEmpty(subjects)
	if len(subjects) == 0 {
		return ""
	}
	return " (" + listText(distinct(slices.Concat(known, subjects)), names) + ")"
}

func outagesText(targets []string, names int) string {
	return "Also affected, and in use: " + listText(targets, names) + "."
}

// withoutShownRows omits the requests whose access rows an earlier problem has. A row covers every edit, not only those of one finding.
func (f *changeFinding) withoutShownRows(earlier []*changeFinding) []*result.CallChange {
	shown := sets.New[*result.AccessChange]()
	for _, other := range earlier {
		if other.hasExamples {
			shown.Insert(other.view.changedAccess(other.requests)...)
		}
	}
	return slices.DeleteFunc(slices.Clone(f.requests), func(c *result.CallChange) bool {
		return f.view.showsAsAccess(c) && shown.HasAll(f.view.accessOf[c]...)
	})
}
