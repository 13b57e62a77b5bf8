package report

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/livecluster"
)

// undecidedCode marks a gap that only repeats why a condition cannot be evaluated. Codes are part of the report format.
const undecidedCode result.GapCode = "undecided-condition"

// reasons lists why the analysis is incomplete. It omits the gaps that only repeat an unknown effect or outcome.
func (v *diffView) reasons() []unreadThing {
	isStated := len(v.unknown())+v.hostsOf(hasFate(result.CallUnjudged)) > 0 || v.NotJudged != "" || foundNoProxies(v.Diff)
	gaps := slices.DeleteFunc(slices.Clone(v.Gaps), func(g result.Gap) bool { return isStated && g.Code == undecidedCode })
	reasons := unreadOf(v.Diagnostics, livecluster.MergeForbidden(gaps))
	// A failed download comes first, because it causes other gaps.
	downloads := unreadOf(nil, failedDownloads(gaps))
	isDownload := func(u unreadThing) bool { return slices.Contains(downloads, u) }
	if i := slices.IndexFunc(reasons, isDownload); i > 0 {
		reasons[0], reasons[i] = reasons[i], reasons[0]
	}
	return reasons
}

// hasOnlyHeadlineReason reports whether the headline and the next step say all that a list of the reasons would.
func (v *diffView) hasOnlyHeadlineReason() bool {
	return v.Result == result.GateIncomplete && len(v.reasons()) == 1 && len(unreadOf(v.Diagnostics, v.Gaps)) == 1
}

// splitAdvice separates the first sentence of a message, which states the problem, from the advice that follows it.
func splitAdvice(message string) (problem, advice string) {
	problem, advice, _ = strings.Cut(message, ". ")
	if advice != "" {
		advice = endSentence(advice)
	}
	return problem, advice
}

// statement matches a sentence that starts with its subject, which an instruction does not.
var statement = regexp.MustCompile(`^(mesh-audit|The|This|That|These|Its?|They|An?|Reason) .*?\. `)

// splitExplanation separates the sentences with which some advice explains itself from the instruction that follows them.
func splitExplanation(advice string) (explanation, action string) {
	action = advice
	for statement.MatchString(action) {
		action = action[len(statement.FindString(action)):]
	}
	return strings.TrimSpace(strings.TrimSuffix(advice, action)), action
}

func summaryOf(source result.Source, side string, object result.Ref, problem string) string {
	text := ends(strings.TrimSuffix(problem, "."))
	if object.Kind != "File" && object.Name != "" {
		object.Kind, _, _ = strings.Cut(object.Kind, ".")
		text = refName(object) + ": " + text
	}
	if side == "base" {
		text = onSide(side) + text
	}
	if source.File == "" {
		return text
	}
	return source.String() + ": " + text
}

// documentAction is the next step for a document that could not be used.
func documentAction(d *result.Diagnostic) string {
	switch {
	case d.Template:
		return "Render the template with --render COMMAND. If it is not deployed, skip it with --exclude."
	case d.Side == "base":
		return unreadAction(d.Side)
	}
	return "Correct the manifest. If it is not deployed, skip it with --exclude."
}

// unreadAction is the next step for an error in the input. A pull request cannot correct its base.
func unreadAction(side string) string {
	if side == "base" {
		return "Set --base to the last valid revision or to a cluster snapshot, or review the change and accept it."
	}
	return "Correct this error, and run the check again."
}

// reasonText is the headline's statement about a list of reasons. Beside a failure, it names only their locations.
func (v *diffView) reasonText(reasons []unreadThing, isFirst bool) string {
	problem := cmp.Or(reasons[0].summary, incompleteText)
	switch {
	case v.Result == result.GateFailed && reasons[0].source.File != "" && !v.failsOnlyIfAssumed():
		problem = "the analysis of " + reasons[0].source.File + " is incomplete"
	case !isFirst && reasons[0].source.File != "": // a file name cannot be capitalized
		problem = "in " + problem
	}
	switch {
	case slices.ContainsFunc(reasons, func(u unreadThing) bool { return u.problem != reasons[0].problem }):
		problem += " (" + count(len(reasons)-1, "more reason", "more reasons") + " below)"
	case len(reasons) > 1:
		problem += " (also in " + count(len(reasons)-1, "other place", "other places") + ")"
	}
	return problem
}

// incompleteAction returns the step that would complete the analysis: the advice of the headline's reason, if it has any.
func (v *diffView) incompleteAction() string {
	if reasons := v.reasons(); len(reasons) > 0 && reasons[0].action != "" {
		return reasons[0].action
	}
	if foundNoProxies(v.Diff) || v.NotJudged != "" {
		return "Specify manifests, a snapshot or a cluster that contain the mesh's workloads."
	}
	if hosts := v.byHost(hasFate(result.CallUnjudged)); len(hosts) > 0 {
		return "Test the requests to " + hostsText(hosts, shortHost) + ". Predicted outcome: " + hosts[0][0].After.Text + "."
	}
	edited := mapped(v.unknown(), func(in *result.Input) string { return refText(in.Ref()) })
	return "Test " + cmp.Or(listText(edited, namedClients), "the change") + " in a cluster, because mesh-audit cannot predict the effect."
}
