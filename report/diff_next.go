package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// nextStep is what to do about a verdict.
type nextStep struct {
	text    string
	remedy  string // a command that the text introduces; may be empty
	accept  string // introduces the command
	command string // accepts the change instead; may be empty
}

// nextStep returns the zero value if there is nothing to do.
func (v *diffView) nextStep() nextStep {
	failed := func(conditions ...string) bool {
		return slices.ContainsFunc(v.Gates, func(g result.Gate) bool {
			return g.Result == result.GateFailed && slices.ContainsFunc(conditions, func(c string) bool { return strings.HasPrefix(g.Condition, c) })
		})
	}
	orAccept := func(fix, accept string) nextStep {
		if v.AcceptCommand == "" {
			return nextStep{text: fix}
		}
		return nextStep{text: fix, accept: accept + ", run this command and commit the file that it writes:", command: v.AcceptCommand}
	}
	switch {
	case v.Result == result.GateIncomplete && (foundNoProxies(v.Diff) || len(unreadOf(nil, failedDownloads(v.Gaps))) > 0):
		return nextStep{text: v.incompleteAction()} // these cannot be accepted
	case v.Result == result.GateIncomplete && v.lacksOnlyWorkloads():
		return nextStep{text: v.incompleteAction()}
	case v.Result == result.GateIncomplete:
		return orAccept(v.incompleteAction(), "If you have checked that the change is safe")
	case v.Result != result.GateFailed:
		return nextStep{text: v.unreachableFix()}
	case len(v.Gates) == 0 && v.hostsOf(hasFate(result.CallFails)) > 0:
		return nextStep{text: v.fix() + " If the change is intended, add --fail-on lost to see how to accept it."}
	case len(v.Gates) == 0:
		return nextStep{text: "Exit code 1 means that something differs. To fail only on broken requests, add --fail-on lost."}
	case failed("lost") && v.Summary.Rejected > 0:
		return nextStep{text: "Correct the field that Envoy rejects. After a rejection, a restarted proxy may never become ready."}
	case failed("lost") && v.hostsOf(v.isNarrowedByPolicyEdit) > 0:
		text := "Show that clients send only the requests that stay allowed: " +
			"pass access logs, or a CSV file with methods and paths, to --traffic."
		if v.hostsOf(func(c *result.CallChange) bool { return v.isNarrowed(c) && c.From.Kind == result.Pod }) > 0 {
			text += " For clients without a proxy, use \"unknown\" as the namespace and workload."
		}
		if v.hostsOf(hasFate(result.CallFails)) > v.hostsOf(v.isNarrowedByPolicyEdit) { // traffic data cannot excuse the others
			return orAccept(v.fix()+" "+text, "To accept the change instead")
		}
		return orAccept(text+" Otherwise, correct or revert the policy.", "To accept the change instead")
	case failed("lost") && v.hostsOf(isKnownLoss) == 0 && v.missingDataAdvice() != "" && v.RefreshCommand != "":
		step := orAccept("The saved traffic data has expired, so it cannot show that these requests are unused. "+
			"Refresh it from the environment's cluster, and commit the file with this change:",
			"If you cannot access the cluster, and know that no client sends them")
		step.remedy = v.RefreshCommand
		return step
	case failed("lost") && v.hostsOf(isKnownLoss) == 0 && v.missingDataAdvice() != "":
		return orAccept("The traffic data cannot show whether any client sends these requests. "+v.missingDataAdvice(),
			"If you know that no client sends them")
	case failed("lost") && v.RefreshCommand != "" && v.dataCanExcuse(slices.Concat(v.byHost(effect.IsLost)...)):
		step := orAccept(v.fix()+" To save the traffic data, run this command on the environment's cluster, and commit the file:",
			"If the change is intended")
		step.remedy = v.RefreshCommand
		return step
	case failed(unreachableCondition) && v.hostsOf(hasFate(result.CallFails)) == 0:
		return orAccept(v.unreachableFix(), "If the change is intended")
	case failed("lost", unreachableCondition, "rerouted", "admitted"):
		return orAccept(v.fix(), "If the change is intended")
	case failed("finding"):
		return nextStep{text: "Fix the new lint findings, or suppress them with the annotation " + result.IgnoreAnnotation + "."}
	case failed("unsafe-order"):
		return nextStep{text: "Split the change into steps that can be applied one after the other."}
	case failed("memory"):
		return nextStep{text: "Reduce the growth with discoverySelectors, or raise the limit. " +
			"For Envoy, a Sidecar, exportTo or fewer workers also help."}
	case failed("bytes", "istiod") && v.LargeGrowth != nil && len(v.LargeGrowth.Remedies) > 0:
		return nextStep{text: v.LargeGrowth.Remedies[0].Title + ", as described below, or raise the limit."}
	case failed("bytes", "istiod"):
		return nextStep{text: "Reduce the growth with a Sidecar or exportTo, or raise the limit."}
	}
	return nextStep{text: "Review the changes in this report."}
}

// fix says how to undo the new failures, and how to complete the change instead.
func (v *diffView) fix() string {
	text := v.causeFix()
	if steps := v.remedies(); len(steps) > 0 {
		text += " To keep the change, also " + strings.Join(steps, ", and ") + "."
	}
	if advice := v.missingDataAdvice(); advice != "" && v.RefreshCommand == "" {
		text += " This applies only to the known clients. For the others, the traffic data is incomplete. " + advice
	}
	return strings.TrimSpace(text + " " + v.unreachableFix())
}

func isKnownLoss(c *result.CallChange) bool { return effect.IsLost(c) && len(c.MissingData) == 0 }

// missingDataAdvice says how to find out whether a client sends the lost requests that have no witness. It returns "" if there are none.
func (v *diffView) missingDataAdvice() string {
	var advice []string
	for _, c := range slices.Concat(v.byHost(effect.IsLost)...) {
		for _, missing := range c.MissingData {
			advice = append(advice, missing.Text)
		}
	}
	return strings.Join(distinct(advice), " ")
}

// causeFix says what to do about the resource that causes all new failures, if there is one.
func (v *diffView) causeFix() string {
	calls := slices.Concat(v.byHost(hasFate(result.CallFails))...)
	if len(calls) == 0 {
		calls = slices.Concat(v.byHost(effect.IsLost)...)
	}
	if len(calls) == 0 && v.Summary.WithoutProxy > 0 {
		return "Restore sidecar injection for the workloads that lose their proxy."
	}
	var in *result.Input
	if len(groupBy(calls, causeKey)) == 1 && len(calls[0].Causes) == 1 {
		in = v.cited(v.inputs[calls[0].Causes[0]])
	}
	switch {
	case v.dataCanExcuse(calls):
		return "No client is known to use these hosts. To show that they are unused, give the check traffic data, " +
			"with the traffic setting or --traffic. Otherwise, import the hosts, or revert " + v.causesText(calls) + "."
	case len(groupBy(calls, causeKey)) == 1 && calls[0].Together && !calls[0].Unconfirmed:
		return "Correct or revert " + v.causesText(calls) + ". Reverting any one of them is enough."
	case in == nil || in.Kind != result.InputObject || waypointRemedy(calls[0]) != "":
		return "Correct or revert " + v.causesText(calls) + "."
	case in.Head.IsZero():
		return "Keep " + refName(in.Ref()) + " until no client needs it."
	case in.Base.IsZero() && refName(causeWith(calls[0], result.CauseNoRules).Object) == refName(in.Ref()):
		return "Add ALLOW policies for the blocked clients, or remove " + refText(in.Ref()) + "."
	case in.Ref().Kind == "AuthorizationPolicy", in.Ref().Kind == "NetworkPolicy":
		return "Edit " + refText(in.Ref()) + " so that it allows the blocked clients."
	case in.Ref().Kind == "Sidecar":
		return "Import these hosts in " + refText(in.Ref()) + ", or remove the clients' dependencies on them first."
	case in.Base.IsZero():
		return "Correct or remove " + refText(in.Ref()) + "."
	}
	return "Correct or revert the edit to " + refText(cmp.Or(in.Parameters, in.Ref())) + "."
}

// hasKnownClient reports a request that traffic data cannot excuse.
func hasKnownClient(c *result.CallChange) bool { return c.Seen || len(c.KnownClients) > 0 }

// dataCanExcuse reports whether only new or edited Sidecars cause some failures, and no client is known.
func (v *diffView) dataCanExcuse(calls []*result.CallChange) bool {
	isOtherEdit := func(id string) bool {
		in := v.cited(v.inputs[id])
		return in == nil || in.Head.IsZero() || in.Ref().Kind != "Sidecar"
	}
	hasOtherCause := func(c *result.CallChange) bool {
		return len(c.Causes) == 0 || slices.ContainsFunc(c.Causes, isOtherEdit)
	}
	return len(calls) > 0 && !slices.ContainsFunc(calls, hasOtherCause) && !slices.ContainsFunc(calls, hasKnownClient)
}

// causesText names the edited resources that cause some failures.
func (v *diffView) causesText(calls []*result.CallChange) string {
	var names []string
	for _, c := range calls {
		for _, id := range c.Causes {
			if in := v.cited(v.inputs[id]); in != nil && !in.Ref().IsZero() {
				names = append(names, refText(in.Ref()))
			}
		}
	}
	if len(names) == 0 {
		return "each cause"
	}
	return "the change to " + listText(distinct(names), namedClients)
}

// isNarrowed reports whether a failure only means that a policy limits a client to some requests, which may be all that it sends.
func (v *diffView) isNarrowed(c *result.CallChange) bool {
	return c.Fate == result.CallFails && c.Accepted == nil && v.showsAsAccess(c) &&
		slices.ContainsFunc(v.accessOf[c], func(a *result.AccessChange) bool { return a.Change == result.AccessNarrowed && !a.LosesBackend })
}

// isNarrowedByPolicyEdit is false if the client lost what an unchanged policy requires, such as its proxy or its service account.
func (v *diffView) isNarrowedByPolicyEdit(c *result.CallChange) bool {
	isOtherEdit := func(id string) bool {
		in := v.cited(v.inputs[id])
		return in != nil && in.Ref().Kind != "AuthorizationPolicy" && in.Ref().Kind != "RequestAuthentication"
	}
	return v.isNarrowed(c) && !slices.ContainsFunc(c.Causes, isOtherEdit)
}

func (v *diffView) narrowsAccess() bool { return v.hostsOf(v.isNarrowed) > 0 }
