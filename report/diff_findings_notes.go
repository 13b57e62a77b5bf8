package report

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

// reviewNotes returns what a reviewer should know about one environment, apart from its problems.
func (v *diffView) reviewNotes(problems []*changeFinding) []*changeFinding {
	notes := slices.Concat(v.accessNotes(), v.misnamedGatewayNotes(), v.warningNotes(), v.alertNotes(problems), v.rolloutNotes(problems),
		v.lintNotes(problems), v.reroutingNotes(), v.acceptedNotes(), v.unknownNotes(problems))
	if v.isBlockedByRequests() { // the rest can wait until the author has dealt with those
		return append(notes, v.assumedRolloutNotes()...)
	}
	return slices.Concat(notes, v.newRouteNotes(), v.editNotes(), v.orderNotes(), v.unusedNotes(), v.editedInputNotes(), v.limitationNotes())
}

// editedFiles returns the files of the edits that cause some requests to change.
func (v *diffView) editedFiles(calls []*result.CallChange) (files []string) {
	for _, c := range calls {
		for _, in := range v.inputsByID(c.Causes) {
			if in != nil && !c.Unconfirmed {
				files = append(files, in.Ref().Source.File)
			}
		}
	}
	return distinct(files)
}

// shortEdits is like editedFiles, but also says what happens to which resource.
func (v *diffView) shortEdits(calls []*result.CallChange) (edits []string) {
	for _, c := range calls {
		for _, in := range v.inputsByID(c.Causes) {
			switch {
			case in == nil || c.Unconfirmed:
			case in.Kind == result.InputObject:
				edits = append(edits, strings.TrimSuffix(refName(in.Ref())+" "+changeText(in)+" in "+in.Ref().Source.File, " in "))
			default:
				edits = append(edits, in.Ref().Source.File)
			}
		}
	}
	return distinct(edits)
}

// warningNotes has the warnings of the analysis, except for those about unchanged input or about requests that the report shows.
func (v *diffView) warningNotes() (notes []*changeFinding) {
	if v.Base.Mesh.Partial != "" || v.Head.Mesh.Partial != "" {
		notes = append(notes, &changeFinding{kind: warningNote, label: "PARTIAL:", text: partialText})
	}
	showsLoss := v.hostsOf(hasFate(result.CallFails))+v.hostsOf(hasFate(result.CallPassedOn)) > 0
	for _, w := range withoutUnchangedInputs(v.Diff).Warnings {
		note := &changeFinding{kind: warningNote, label: plainWarningLabel, topic: w.Text, text: w.Text, places: []string{w.Source.String()}}
		switch {
		case w.Redundant && showsLoss, w.Code == result.WarnFirstOutsideRoute && v.namesDoubtfulGateway(w.Source):
			continue
		case w.Code == result.WarnFirstOutsideRoute && w.At != "":
			note = &changeFinding{kind: exposureNote, topic: w.Message.Problem, text: w.Message.Problem + ", at ", variants: []variant{{text: w.At}}}
			note.places = []string{w.Source.File}
			note.subjects = []string{w.At}
		case w.Code == result.WarnInTrial:
			note.label = ""
			note.text = strings.TrimSuffix(w.Text, ".") // its location can follow
			note.isAlert = true
		case w.Code == reason.OutsideFilesCode:
			note.isOfRepository = true
		case w.Code != "": // it names its resource
			note.places = nil
			note.subjects = []string{v.nameAt(w.Source)}
		}
		notes = append(notes, note)
	}
	return matchingFirst(notes, func(f *changeFinding) bool { return len(f.subjects) > 0 })
}

// nameAt names the only changed resource at a location. Without one, it returns the file.
func (v *diffView) nameAt(source result.Source) string {
	var names []string
	for i := range v.Inputs {
		if ref := v.Inputs[i].Ref(); ref.Source == source {
			names = append(names, refName(ref))
		}
	}
	if len(names) == 1 {
		return names[0]
	}
	return source.File
}

const plainWarningLabel = "Warning:"

const partialText = "only one namespace was read. Resources in other namespaces are missing."

// alertNotes has the other effects that give a passing check the label WARNING.
func (v *diffView) alertNotes(problems []*changeFinding) (notes []*changeFinding) {
	add := func(topic, text string, calls []*result.CallChange) {
		note := &changeFinding{kind: warningNote, topic: topic, isAlert: true, text: upperFirst(text), places: v.editedFiles(calls)}
		note.subjects = v.targetsOf(calls)
		notes = append(notes, note)
	}
	stated := sets.New(slices.Concat(mapped(problems, func(f *changeFinding) []*result.CallChange { return f.requests })...)...)
	isUnstated := func(c *result.CallChange) bool { return c.Fate == result.CallPassedOn && !stated.Has(c) }
	if calls := v.worstFirst(isUnstated); len(calls) > 0 {
		topic := topicOf("passthrough", v.passthroughClients(calls))
		add(topic, v.passthroughText(calls)+", without mesh routing and mTLS", calls)
	}
	if text := v.withoutProxyText(); text != "" && !slices.ContainsFunc(problems, func(f *changeFinding) bool { return f.statesLostProxies }) {
		add(topicOf("without proxy", v.Unaccepted().Summary.WithoutProxy, v.workloadsWithoutProxy()), text, nil)
	}
	if hosts := v.bypasses(); len(hosts) > 0 {
		add("bypass", "requests to "+namedHostsText(hosts)+" will bypass the egress gateway", slices.Concat(hosts...))
	}
	if changesSourceRanges(v.Diff) {
		add("source ranges", sourceRangesText, nil)
	}
	if v.Order.Unsafe != "" && !v.matchesCondition("unsafe-order") {
		add(topicOf("order", v.Order.Unsafe), unsafeOrderText+": "+strings.TrimSuffix(v.Order.Unsafe, "."), nil)
	}
	if len(v.UncheckedFiles) > 0 && len(problems) == 0 { // a warning names the files too
		add(topicOf("unchecked", v.UncheckedFiles), uncheckedFilesText(v.UncheckedFiles), nil)
	}
	return notes
}

func (v *diffView) passthroughClients(calls []*result.CallChange) string {
	if known := knownClientNames(calls); len(known) > 0 {
		return listText(known, namedClients)
	}
	return v.clientNames(calls)
}

func (v *diffView) passthroughText(calls []*result.CallChange) string {
	return "requests to " + namedHostsText(groupBy(calls, hostOfCall)) + " will become passthrough traffic from " + v.passthroughClients(calls)
}

// withoutProxyText is empty unless workloads lose their proxies, and that is not accepted.
func (v *diffView) withoutProxyText() string {
	open := v.Unaccepted()
	if open.Summary.WithoutProxy == 0 {
		return ""
	}
	text := count(open.Summary.WithoutProxy, "workload", "workloads") + " will run without a proxy"
	if names := v.workloadsWithoutProxy(); len(names) > 0 {
		text += ": " + listText(names, diffWorkloads)
	}
	return text
}

func (v *diffView) workloadsWithoutProxy() (names []string) {
	for i := range v.Gone {
		if gone := &v.Gone[i]; gone.WithoutProxy > 0 && gone.Accepted == nil {
			names = append(names, gone.WorkloadName())
		}
	}
	for _, w := range v.Unenrolled {
		if w.Accepted == nil {
			names = append(names, w.Name)
		}
	}
	return distinct(names)
}

// rolloutNotes consist of figures, so each has only a variant.
func (v *diffView) rolloutNotes(problems []*changeFinding) (notes []*changeFinding) {
	add := func(topic string, texts statements) {
		if len(texts) > 0 {
			text := strings.TrimSuffix(texts.sentences(), ".")
			notes = append(notes, &changeFinding{kind: rolloutNote, topic: topic, variants: []variant{{text: text}}})
		}
	}
	add("moves", v.moveStatements())
	if !slices.ContainsFunc(problems, func(f *changeFinding) bool { return f.statesGrowth }) {
		add("size", v.sizeStatements())
	}
	if n := v.Summary.ToAmbient; n > 0 {
		add("ambient", statements{toAmbientText(n)})
	}
	add("restarts", v.restartStatements())
	for _, m := range v.RevisionMoves {
		if differences := moveDifferences(&m); len(differences) > 0 {
			text := "Revision " + m.To + " differs from " + m.From + " in " + listText(differences, namedRequests)
			notes = append(notes, &changeFinding{kind: rolloutNote, topic: topicOf(m.From, m.To, differences), text: text})
		}
	}
	for _, namespace := range v.relabeledNamespaces() {
		notes = append(notes, &changeFinding{kind: editNote, topic: topicOf("injection", namespace), text: injectionText(namespace)})
	}
	return notes
}

// lintNotes has one line for each message, unless a problem states it.
// It has none if the change makes a source fail to render, because a finding can then result from that source's missing resources.
func (v *diffView) lintNotes(problems []*changeFinding) (notes []*changeFinding) {
	isFailedSource := func(g result.Gap) bool { return g.Kind == result.Unread && g.Side == "head" && g.Object.Kind != "File" }
	if v.Result == result.GateIncomplete && slices.ContainsFunc(v.Gaps, isFailedSource) {
		return nil
	}
	for i := range v.Findings.New {
		lint := &v.Findings.New[i]
		if v.isStatedBy(problems, lint) {
			continue
		}
		notes = append(notes, &changeFinding{
			kind: lintNote, isAlert: predictsFailure(*lint) && !v.statesFailure(), text: upperFirst(newFindingText(lint, 0)),
			topic: topicOf(withoutSource(lint.Object), lint.Message), places: []string{lint.Object.Source.String()}, subjects: []string{lint.Rule},
		})
	}
	return matchingFirst(notes, func(f *changeFinding) bool { return f.isAlert })
}

// acceptedNotes has one line for each acceptance file.
func (v *diffView) acceptedNotes() (notes []*changeFinding) {
	for _, accepted := range v.accepted() {
		var calls []*result.CallChange
		var described []string
		for i := range v.Calls {
			if c := &v.Calls[i]; c.Accepted != nil && c.Accepted.Source.File == accepted.Source.File {
				calls = append(calls, c)
				described = append(described, v.oneLine(c)...)
			}
		}
		var unread []string
		for _, u := range allUnread(v.Diagnostics, v.Gaps) {
			if u.accepted != nil && u.accepted.Source.File == accepted.Source.File && u.source.File != "" {
				unread = append(unread, u.source.File)
				described = append(described, acceptedUnreadText(u))
			}
		}
		results := slices.DeleteFunc(slices.Clone(accepted.results), func(text string) bool { return slices.Contains(described, text) })
		if len(unread) > 0 {
			results = append(results, "what was not analyzed in "+listText(distinct(unread), namedClients))
		}
		if len(calls) > 0 {
			results = slices.Insert(results, 0, "requests to "+listText(v.targetsOf(calls), diffTargets)+resultText(calls))
		}
		notes = append(notes, &changeFinding{
			kind: acceptedNote, topic: accepted.title(), text: "Accepted. Reason: " + accepted.title() + ". It covers: ",
			variants: []variant{{text: strings.TrimSuffix(listText(results, namedClients), ".")}},
		})
	}
	return notes
}

// unknownNotes has the unknowns that decide nothing, except for the one in the headline.
func (v *diffView) unknownNotes(problems []*changeFinding) (notes []*changeFinding) {
	lead := v.headlineReason()
	var gaps []result.Gap
	for _, r := range v.reasonsWith(isLimitation) {
		switch {
		case r == lead && len(problems) > 0:
		case hasMessage(r):
			gaps = append(gaps, asGap(r))
		default:
			note := &changeFinding{kind: warningNote, topic: v.unknownTopic(r), text: upperFirst(v.unknownText(r))}
			if r.Kind == result.ReasonUnknownEffect {
				note.places = v.only(nil).inputTexts(v.unknown())
			}
			notes = append(notes, note)
		}
	}
	for _, g := range livecluster.MergeForbidden(gaps) {
		notes = append(notes, &changeFinding{
			kind: warningNote, label: notAnalyzedHeading + ":", topic: topicOf(g.Side, g.Text),
			text: onSide(g.Side) + g.Text, places: []string{locationOf(g.Object)},
		})
	}
	return notes
}

// limitationNotes has the limitations that concern the change. It omits those that only qualify the sizes.
func (v *diffView) limitationNotes() (notes []*changeFinding) {
	gaps, _ := v.concerns()
	for _, g := range livecluster.MergeForbidden(gaps) {
		if slices.ContainsFunc(gaps, func(other result.Gap) bool { return supersedes(other, g) }) {
			continue
		}
		isAboutSizes := g.Code == effect.UnknownPushCode || g.Beside && g.Code == "" && len(g.Proxies) > 0 // as for a certificate
		kind, text := limitationNote, g.Text
		if g.Kind == result.Assumed {
			kind = assumptionNote
		}
		if kind == assumptionNote && g.Side == "base" {
			text = onSide(g.Side) + text
		}
		if !isAboutSizes && g.Misnamed == nil {
			notes = append(notes, &changeFinding{
				kind: kind, label: upperFirst(gapLabels[g.Kind]), topic: text, text: text, places: []string{locationOf(g.Object)},
			})
		}
	}
	return notes
}

// assumedRolloutNotes has the assumptions without which a changed Rollout has no pods, so that more requests would fail.
func (v *diffView) assumedRolloutNotes() (notes []*changeFinding) {
	gaps, _ := v.concerns()
	for _, g := range gaps {
		isAboutRollout := g.Kind == result.Assumed && g.Object.Kind == effect.Rollout
		if isAboutRollout && g.Side != "base" {
			notes = append(notes, &changeFinding{
				kind: warningNote, label: plainWarningLabel, topic: g.Text, text: g.Text, places: []string{g.Object.Source.String()},
			})
		}
	}
	return notes
}

// supersedes reports whether two gaps are the head's and the base's version of one problem with a resource.
func supersedes(head, base result.Gap) bool {
	isSameResource := resourceName(base.Object) != "" && withoutSource(head.Object) == withoutSource(base.Object)
	isSameProblem := isSameResource && head.Kind == base.Kind && head.Code == base.Code
	return isSameProblem && head.Side != "base" && base.Side == "base"
}

// isRestatement reports whether a limitation only says that an input was not analyzed, and a reason or warning already says so.
func (v *diffView) isRestatement(g result.Gap) bool {
	concernsSomeProxies := !g.All && len(g.Proxies) > 0
	if g.Kind != result.Unmodelled || concernsSomeProxies {
		return false
	}
	name := resourceName(g.Object)
	isReason := func(r result.DiffReason) bool { return hasMessage(r) && resourceName(r.Object) == name }
	return effect.IsFailedDownload(g) || name != "" && slices.ContainsFunc(v.reasons, isReason)
}

// quietWarnings returns the warnings that can be missing from the notes.
func (v *diffView) quietWarnings() []result.Warning {
	return slices.DeleteFunc(slices.Clone(v.Warnings), func(w result.Warning) bool { return !w.Unchanged && !w.Redundant })
}
