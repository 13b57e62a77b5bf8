package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// only returns a view whose statements, steps and sections cover only some requests, which must be in the order of worstFirst.
func (v *diffView) only(calls []*result.CallChange) *diffView {
	part := *v
	part.Diff = new(*v.Diff)
	part.Summary.Rejected = 0
	part.isPart = true
	part.citesEdits = true
	part.ranked = append([]*result.CallChange{}, calls...)
	part.included = map[*result.CallChange]bool{}
	for _, c := range calls {
		part.included[c] = true
	}
	part.failing = nil
	part.told = map[string]bool{}
	return &part
}

// causeIDs is like causeKey, but ignores how the causes combine.
func causeIDs(c *result.CallChange) string {
	if isUnreachable(c) && len(c.Causes) == 0 {
		return declarationKey(c)
	}
	return fmt.Sprint(c.Causes, c.Unconfirmed)
}

// byCause groups requests by their causes. Removals from the same files are one cause if they have the same effect and no known client.
func (v *diffView) byCause(calls []*result.CallChange) [][]*result.CallChange {
	isOtherEdit := func(in *result.Input) bool { return in == nil || in.Kind != result.InputObject || !in.Head.IsZero() }
	keys := map[string]string{}
	for _, same := range groupBy(calls, causeIDs) {
		first := same[0]
		isRemoval := len(first.Causes) > 0 && !first.Unconfirmed && !slices.ContainsFunc(v.inputsByID(first.Causes), isOtherEdit)
		if isRemoval && hasNoKnownClient(same) && !slices.ContainsFunc(same, mayStillBeSent) {
			keys[causeIDs(first)] = fmt.Sprint(v.editedFiles(same), first.After.Reason, len(formerClientsOf(same)) > 0)
		}
	}
	return groupBy(calls, func(c *result.CallChange) string {
		isLeft := len(v.AfterRepair) > 0 && isLeftByRepair(c) // it needs its own next step
		return fmt.Sprint(cmp.Or(keys[causeIDs(c)], causeIDs(c)), isLeft)
	})
}

// requestProblems has one finding for each cause of failing requests, and of routes and dependencies that do not work.
// The failures without a known client are one finding, whatever their causes.
func (v *diffView) requestProblems() (list []*changeFinding) {
	isProven := v.ProvenCalls()
	fails := func(c *result.CallChange) bool { return c.Fate == result.CallFails && (isProven == nil || isProven(c)) }
	var unused [][]*result.CallChange
	for _, calls := range v.byCause(v.worstFirst(func(c *result.CallChange) bool { return fails(c) || isUnreachable(c) })) {
		if lacksClients(calls) && !calls[0].Unconfirmed {
			unused = append(unused, calls)
		} else {
			list = append(list, v.failureProblem(calls, true))
		}
	}
	if len(unused) > 0 {
		calls := slices.SortedStableFunc(slices.Values(slices.Concat(unused...)), v.compareImportance)
		list = append(list, v.failureProblem(calls, len(unused) == 1))
	}
	return list
}

// lacksClients reports failures for which neither side of the change has a known client.
func lacksClients(calls []*result.CallChange) bool {
	return hasNoKnownClient(calls) && len(formerClientsOf(calls)) == 0 && !slices.ContainsFunc(calls, isUnreachable)
}

// isInUse reports a request that has a known client, or that comes from outside the cluster.
func (v *diffView) isInUse(c *result.CallChange) bool {
	isNewDependency := isUnreachable(c) && c.Declaration.Kind == result.NewDependency
	return mayStillBeSent(c) || v.usesLoadBalancer(c) || isNewDependency
}

// usesLoadBalancer reports an external request that passes no gateway.
func (v *diffView) usesLoadBalancer(c *result.CallChange) bool {
	return slices.Contains(v.clients[c.ClientGroup].Patterns, result.ExternalClients)
}

// failureProblem has no details unless its requests have one cause, because the details describe the worst request.
func (v *diffView) failureProblem(calls []*result.CallChange, hasOneCause bool) *changeFinding {
	f := v.requestProblem(breakingLabel, calls)
	isBreaking := slices.ContainsFunc(calls, hasFate(result.CallFails))
	switch {
	case isBreaking:
		f.decides = !v.failsOnlyOnDeclared || slices.ContainsFunc(calls, isDeclared)
	case v.matchesCondition(unreachableCondition):
		f.label = failedLabel
	default:
		f.label = warningLabel
		f.decides = false
	}
	f.word = func(v *diffView) wording {
		part := v.only(calls)
		w := part.requestWording(slices.Concat(part.failingStatements(), part.unreachableStatements()).afterLabel())
		if !hasOneCause {
			w.details = nil
		}
		w.next.text = part.unreachableFix()
		if isBreaking {
			w.next = part.failureStep()
		}
		w.next = v.withOutsideStep(w.next)
		return w
	}
	return f
}

// requestProblem returns a finding for some requests, which must be in the order of worstFirst. It still needs its wording.
func (v *diffView) requestProblem(label string, calls []*result.CallChange) *changeFinding {
	first := calls[0]
	known := slices.DeleteFunc(slices.Clone(calls), func(c *result.CallChange) bool { return !v.isInUse(c) })
	f := &changeFinding{
		label: label, severity: otherFailure, decides: true, requests: calls, causes: refsOf(v.editsBehind(calls)),
		blockers: mapped(first.Why, func(why result.Cause) result.Ref { return why.Object }),
		subjects: v.targetsOf(calls), knownSubjects: v.targetsOf(known),
		lacksClients: lacksClients(calls), isAcceptable: v.only(calls).isAcceptingLikely(),
	}
	if len(known) > 0 {
		f.severity = knownOutage
	}
	if len(f.causes) == 0 && isUnreachable(first) {
		f.causes = []result.Ref{first.Declaration.Object}
		f.topic = cmp.Or(first.KnownClients...).Evidence
	}
	rows := v.changedAccess(calls)
	isSimpleLoss := len(rows) == 0 || len(rows) == 1 && rows[0].Change == result.AccessLost
	hasDetails := len(first.Call.Headers) > 0 || first.Call.Client != "" || first.SeenRequest
	isSingleRoute := isUnreachable(first) && len(calls) == 1 && first.Declaration.Kind != result.NewDependency
	namesPath := v.partsOf(groupBy(calls, hostOfCall)[0])[0].path != "" && (first.Fate == result.CallFails || isSingleRoute)
	hidesRequest := hasDetails || !isPlainRequest(first) && !namesPath
	needsExample := len(rows) == 0 && hidesRequest
	f.hasExamples = len(f.subjects) > 1 || !isSimpleLoss || needsExample
	return f
}

// editsBehind returns the changed inputs that cause some requests to change.
func (v *diffView) editsBehind(calls []*result.CallChange) []*result.Input {
	return slices.DeleteFunc(v.inputsByID(causeIDsOf(calls)), func(in *result.Input) bool { return in == nil })
}

func causeIDsOf(calls []*result.CallChange) []string {
	return distinct(slices.Concat(mapped(calls, func(c *result.CallChange) []string { return c.Causes })...))
}

// refsOf skips nil.
func refsOf(inputs []*result.Input) (refs []result.Ref) {
	for _, in := range inputs {
		if in != nil {
			refs = append(refs, in.Ref())
		}
	}
	return refs
}

// requestWording describes the causes and the clients of the requests of a part.
func (v *diffView) requestWording(text string) wording {
	first := v.ranked[0]
	w := wording{text: text, evidence: v.evidenceOf(v.ranked)}
	if v.showsAsAccess(first) && hasDetail(first) { // the detail names the rule, which says more than the edited fields
		for _, id := range first.Causes {
			v.told[id] = v.inputs[id] != nil && refName(v.inputs[id].Ref()) == refName(first.Why[0].Object)
		}
	}
	switch ids := causeIDsOf(v.ranked); {
	case len(ids) == 0 && isUnreachable(first):
		w.causeTexts = []string{v.declarationText(first)}
	case first.Unconfirmed:
		w.causeTexts = []string{v.editsText(ids, " or ")}
	default:
		w.causeTexts = []string{v.editsText(ids, " and ")}
	}
	w.details = v.decidingNotes(first)
	return w
}

// evidenceOf says who sends the worst of some requests. It is empty if the headline or the cause does.
func (v *diffView) evidenceOf(calls []*result.CallChange) textui.Note {
	switch first := *calls[0]; {
	case isUnreachable(&first):
	case isViaGateway(&first) && first.From.Name != "":
		first.Callers = 1 // the number of pods can differ between environments
		return v.clientNote(&first)
	case len(first.KnownClients) > 0:
		return knownClientNotes(calls[:1], 1)[0]
	case hasNoKnownClient(calls):
		return textui.Note{Label: "from", Text: v.clientNames(calls)}
	}
	return textui.Note{}
}

// changedAccess returns the rows that summarize some requests.
func (v *diffView) changedAccess(calls []*result.CallChange) (rows []*result.AccessChange) {
	for _, c := range calls {
		if v.showsAsAccess(c) {
			rows = append(rows, v.accessOf[c]...)
		}
	}
	return distinct(rows)
}

// editsText describes some changed inputs. Only a single one has its fields. Those in the same place share their location.
func (v *diffView) editsText(ids []string, conjunction string) string {
	inputs := slices.DeleteFunc(v.inputsByID(ids), func(in *result.Input) bool { return in == nil })
	isPlain := func(in *result.Input) bool { return in.Kind == result.InputObject && in.Text == "" && !in.Unknown }
	if len(inputs) < 2 || slices.ContainsFunc(inputs, func(in *result.Input) bool { return !isPlain(in) }) {
		return v.because(inputs, conjunction)
	}
	named, others := split(inputs, v.named)
	var texts []string
	for _, alike := range groupBy(named, func(in *result.Input) result.Source { return v.cited(in).Ref().Source }) {
		for _, in := range alike[:len(alike)-1] {
			texts = append(texts, refName(cmp.Or(in.Parameters, in.Ref()))+" "+changeText(in))
		}
		texts = append(texts, inputText(v.cited(alike[len(alike)-1])))
	}
	if len(others) > 0 {
		texts = append(texts, withCommas(len(others))+" more")
	}
	return strings.Join(texts, conjunction)
}

// decidingNotes name the resources that make a request fail. A new lint finding on the cause can explain it too.
func (v *diffView) decidingNotes(c *result.CallChange) (notes []textui.Note) {
	if hasDetail(c) {
		notes = append(notes, textui.Note{Label: detailLabel, Text: v.decidingText(c, c.Why[0])})
		if i := slices.IndexFunc(c.Why, isRootCause); i > 0 {
			notes = append(notes, textui.Note{Label: detailLabel, Text: v.causeText(c.Why[i])})
		}
		isOnlyExample := func(other *result.CallChange) bool { return other != c && v.isInUse(c) && !v.isInUse(other) }
		notes = append(notes, v.otherRootCauses(&item{slices.DeleteFunc(slices.Clone(v.ranked), isOnlyExample)})...)
	}
	if text := v.lintExplanation(c); text != "" {
		notes = slices.Insert(notes, 0, textui.Note{Label: detailLabel, Text: text})
	}
	if c.SecondFault != "" {
		notes = append(notes, secondFaultNote(c))
	}
	return slices.DeleteFunc(notes, func(n textui.Note) bool { return n.Text == "" })
}

// lintExplanation returns a new lint finding on the cause, if nothing else explains the failure or knows the correction.
func (v *diffView) lintExplanation(c *result.CallChange) string {
	lacksStep := len(v.Repair) == 0 && v.missingEntryStep(c) == ""
	for i := range v.Findings.New {
		lint := &v.Findings.New[i]
		text := lint.Message + " (" + lint.Rule + ")"
		switch {
		case !v.isCause(lint.Object, c):
		case lacksStep && len(lint.Fix) > 0 && !isImport(lint.Fix[0]) && !isAboutRequest(lint, c):
			return strings.TrimSuffix(text+". "+lint.Cause, ". ")
		case !hasDetail(c) && predictsFailure(*lint):
			return text
		}
	}
	return ""
}

// decidingText omits the location if the cause or the repair has it. It is empty for a resource that the change removes.
func (v *diffView) decidingText(c *result.CallChange, why result.Cause) string {
	isRemoved := func(id string) bool {
		return v.inputs[id] != nil && v.inputs[id].Head.IsZero() && refName(v.inputs[id].Base) == refName(why.Object)
	}
	if why.Word == result.CauseUnknownHost && slices.ContainsFunc(c.Causes, isRemoved) {
		return ""
	}
	why.Text = cmp.Or(why.Summary, why.Text)
	isRepaired := v.isRepaired(result.Fix{Object: why.Object})
	if isRepaired && why.Word == result.CauseOwnPolicy {
		return refName(why.Object) + " does not allow " + v.clientNames([]*result.CallChange{c})
	}
	if isRepaired || v.isCause(why.Object, c) {
		why.Object.Source = result.Source{}
	}
	return v.causeText(why)
}

func (v *diffView) isCause(object result.Ref, c *result.CallChange) bool {
	return slices.ContainsFunc(c.Causes, func(id string) bool { return v.inputs[id] != nil && refName(v.inputs[id].Ref()) == refName(object) })
}

// isStatedBy reports whether one of some problems has a lint finding, or describes the failure that it predicts.
func (v *diffView) isStatedBy(problems []*changeFinding, lint *result.Finding) bool {
	concerns := func(c *result.CallChange) bool {
		isDeclaration := c.Declaration != nil && refName(c.Declaration.Object) == refName(lint.Object)
		return isDeclaration || isAboutRequest(lint, c) || v.isCause(lint.Object, c) || v.isRepaired(result.Fix{Object: lint.Object})
	}
	return slices.ContainsFunc(problems, func(f *changeFinding) bool {
		return slices.Contains(f.lint, lint) || lint.Rule != ruleOfRejections && slices.ContainsFunc(f.requests, concerns)
	})
}

// isAboutRequest reports whether a finding is on a known client of a request, or on a resource that makes it fail.
func isAboutRequest(f *result.Finding, c *result.CallChange) bool {
	return slices.ContainsFunc(c.KnownClients, func(known result.KnownClient) bool { return refName(known.Object) == refName(f.Object) }) ||
		slices.ContainsFunc(c.Why, func(cause result.Cause) bool { return refName(cause.Object) == refName(f.Object) })
}
