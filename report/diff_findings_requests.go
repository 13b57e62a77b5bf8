package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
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
		return declarationText(c)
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
	return groupBy(calls, func(c *result.CallChange) string { return cmp.Or(keys[causeIDs(c)], causeIDs(c)) })
}

// requestProblems has one finding for each cause of failing requests, and of routes and dependencies that do not work.
func (v *diffView) requestProblems() (list []*changeFinding) {
	isProven := v.ProvenCalls()
	fails := func(c *result.CallChange) bool { return c.Fate == result.CallFails && (isProven == nil || isProven(c)) }
	for _, calls := range v.byCause(v.worstFirst(func(c *result.CallChange) bool { return fails(c) || isUnreachable(c) })) {
		part := v.only(calls)
		texts := slices.Concat(part.failingStatements(), part.unreachableStatements())
		f := part.requestProblem(breakingLabel, strings.TrimSuffix((&diffVerdict{label: breakingLabel, statements: texts}).text(), "."))
		f.next.text = part.unreachableFix()
		switch {
		case slices.ContainsFunc(calls, fails):
			f.next = part.failureStep()
		case v.matchesCondition(unreachableCondition):
			f.label = failedLabel
		default:
			f.label = warningLabel
			f.decides = false
		}
		f.next = v.withOutsideStep(f.next)
		list = append(list, f)
	}
	return list
}

// requestProblem returns a finding for the requests of a part.
func (v *diffView) requestProblem(label, text string) *changeFinding {
	calls := v.ranked
	first := calls[0]
	f := &changeFinding{label: label, text: text, decides: true, view: v, subjects: v.targetsOf(calls)}
	if v.showsAsAccess(first) && hasDetail(first) { // the detail names the rule, which says more than the edited fields
		for _, id := range first.Causes {
			v.told[id] = v.inputs[id] != nil && refName(v.inputs[id].Ref()) == refName(first.Why[0].Object)
		}
	}
	switch ids := distinct(slices.Concat(mapped(calls, func(c *result.CallChange) []string { return c.Causes })...)); {
	case len(ids) == 0 && isUnreachable(first):
		f.causes = []string{declarationText(first)}
	case first.Unconfirmed:
		f.causes = []string{v.editsText(ids, " or ")}
	default:
		f.causes = []string{v.editsText(ids, " and ")}
	}
	f.details = v.decidingNotes(first)
	f.identity = fmt.Sprint(distinct(mapped(calls, func(c *result.CallChange) string { return string(c.After.Reason) })))
	rows := v.changedAccess(calls)
	isSimpleLoss := len(rows) == 0 || len(rows) == 1 && rows[0].Change == result.AccessLost
	needsMoreThanPath := len(rows) == 0 && (len(first.Call.Headers) > 0 || first.Call.Client != "" || first.SeenRequest)
	namesPath := strings.Contains(f.subjects[0], "/") && strings.Contains(text, f.subjects[0])
	hidesPath := len(rows) == 0 && !isPlainRequest(first) && !namesPath
	f.hasExamples = len(f.subjects) > 1 || !isSimpleLoss || needsMoreThanPath || hidesPath
	f.evidence = v.evidenceOf(calls)
	for _, row := range rows {
		f.identity += accessChangeText(row, unlimited)
	}
	return f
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
	same := groupBy(rows, func(row *result.AccessChange) *result.AccessChange { return row })
	return mapped(same, func(same []*result.AccessChange) *result.AccessChange { return same[0] })
}

// editsText describes some changed inputs. Only a single one has its fields. Those in the same place share their location.
func (v *diffView) editsText(ids []string, conjunction string) string {
	inputs := slices.DeleteFunc(v.inputsByID(ids), func(in *result.Input) bool { return in == nil })
	isPlain := func(in *result.Input) bool { return in.Kind == result.InputObject && in.Text == "" && !in.Unknown }
	if len(inputs) < 2 || slices.ContainsFunc(inputs, func(in *result.Input) bool { return !isPlain(in) }) {
		return v.because(inputs, conjunction)
	}
	named, others := split(inputs, namedClients)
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
			notes = append(notes, textui.Note{Label: detailLabel, Text: causeText(c.Why[i])})
		}
		notes = append(notes, otherRootCauses(&item{v.ranked})...)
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
	lacksStep := len(v.Repair) == 0 && missingEntryStep(c) == ""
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
	return causeText(why)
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
		hasRequests := f.view != nil && f.view.isPart
		return slices.Contains(f.lint, lint) || hasRequests && lint.Rule != ruleOfRejections && slices.ContainsFunc(f.view.ranked, concerns)
	})
}

// isAboutRequest reports whether a finding is on a known client of a request, or on a resource that makes it fail.
func isAboutRequest(f *result.Finding, c *result.CallChange) bool {
	return slices.ContainsFunc(c.KnownClients, func(known result.KnownClient) bool { return refName(known.Object) == refName(f.Object) }) ||
		slices.ContainsFunc(c.Why, func(cause result.Cause) bool { return refName(cause.Object) == refName(f.Object) })
}

// failingStatements name the hosts, the clients and the result of the requests that stop working.
func (v *diffView) failingStatements() (s statements) {
	narrows := v.narrowsAccess() // nothing shows that clients send the requests that are now denied
	restricted := func(c *result.CallChange) bool { return c.Fate == result.CallFails && narrows && v.showsAsAccess(c) }
	if hosts := v.byHost(func(c *result.CallChange) bool { return c.Fate == result.CallFails && !restricted(c) }); len(hosts) > 0 {
		s.state("requests to " + firstHostsText(hosts, v.targetWithClients) + " will fail" + resultText(slices.Concat(hosts...)))
	}
	if hosts := v.byHost(restricted); len(hosts) > 0 {
		s.state("policies restrict access to " + firstHostsText(hosts, shortHost) + resultText(slices.Concat(hosts...)))
	}
	return s
}

// unreachableStatements is like unreachable, but adds the clients and the result.
func (v *diffView) unreachableStatements() (s statements) {
	sameKind := func(c *result.CallChange) result.DeclarationKind { return c.Declaration.Kind }
	for _, calls := range groupBy(v.worstFirst(isUnreachable), sameKind) {
		text := v.only(calls).unreachable()[0]
		if calls[0].Declaration.Kind == result.NewDependency {
			if len(calls) == 1 {
				text = "the new dependency on " + hostWithPort(calls) + " cannot be reached"
			}
			text += " from " + v.clientNames(calls)
		}
		s.state(text + resultText(calls))
	}
	return s
}

// firstHostsText names two hosts, or the worst of many.
func firstHostsText(hosts [][]*result.CallChange, name func([]*result.CallChange) string) string {
	if len(hosts) <= namedHosts {
		return hostsText(hosts, name)
	}
	return name(hosts[0]) + " and " + withCommas(len(hosts)-1) + " more hosts"
}

// resultText ends a statement with the outcomes of the worst requests.
func resultText(calls []*result.CallChange) string {
	sameReason := groupBy(calls, func(c *result.CallChange) result.OutcomeReason { return c.After.Reason })
	results := distinct(mapped(sameReason, func(same []*result.CallChange) string { return withFlagName(same[0].After.Text) }))
	if len(results) > namedHosts {
		results = []string{results[0], "other errors"}
	}
	text := strings.Join(results, " or ")
	if strings.Contains(text, "(") {
		return ": " + text
	}
	return " (" + text + ")"
}

// targetsOf names the hosts of some requests. It adds the paths if only those are affected.
func (v *diffView) targetsOf(calls []*result.CallChange) (targets []string) {
	for _, ofHost := range groupBy(calls, hostOfCall) {
		alike := groupBy(ofHost, func(c *result.CallChange) string { return c.After.Text })
		var paths []string
		for _, same := range alike {
			for _, c := range same {
				paths = append(paths, strings.TrimSuffix(shortestPath(c, same), "/"))
			}
		}
		if slices.Contains(paths, "") || v.showsAsAccess(ofHost[0]) || hostOfCall(ofHost[0]) == "*" {
			paths = []string{""}
		}
		for _, path := range distinct(paths) {
			targets = append(targets, hostWithPort(ofHost)+path)
		}
	}
	return targets
}

// hostWithPort adds the ports of some requests to one host, unless they are HTTP requests to a port that exists.
func hostWithPort(calls []*result.CallChange) string {
	var ports []string
	for _, c := range calls {
		isDefault := c.Call.Port == 80 || c.Call.Port == 443
		isConnection := c.Call.Protocol == "tcp" || c.Call.Protocol == "tls"
		if isDefault || !isConnection && !isUnreachable(c) && c.After.Reason != "NoServicePort" {
			return shortHost(calls)
		}
		ports = append(ports, strconv.Itoa(c.Call.Port))
	}
	ports = distinct(ports)
	if len(ports) > 1 || hostOfCall(calls[0]) == "*" {
		return shortHost(calls) + " on " + verb(len(ports), "port ", "ports ") + listText(ports, namedClients)
	}
	return shortHost(calls) + ":" + ports[0]
}

// targetWithClients is like hostWithClients, but names the clients instead of counting their pods.
func (v *diffView) targetWithClients(calls []*result.CallChange) string {
	inside := slices.DeleteFunc(slices.Clone(calls), isViaGateway)
	var clients []string
	switch known := distinct(mapped(knownClientsOf(calls), func(k result.KnownClient) string { return k.Client })); {
	case len(known) > 0:
		clients = []string{"used by " + listText(known, namedClients)}
	case hasNoKnownClient(calls) && len(formerClientsOf(calls)) > 0:
		clients = []string{"used by " + listText(formerClientsOf(calls), namedClients) + " until this change"}
	case hasNoKnownClient(calls):
		clients = []string{"no known client"}
	case len(inside) > 0:
		clients = []string{"from " + v.clientNames(inside)}
	}
	if i := slices.IndexFunc(calls, isViaGateway); i >= 0 && calls[i].From.AssumedGateway {
		clients = append(clients, "via an assumed gateway")
	} else if i >= 0 {
		clients = append(clients, "via a gateway")
	}
	target := hostWithPort(calls)
	if targets := v.targetsOf(calls); len(targets) == 1 {
		target = targets[0]
	}
	return target + " (" + strings.Join(clients, " and ") + ")"
}

// clientNames describes the clients of some requests, without pod counts.
func (v *diffView) clientNames(calls []*result.CallChange) string {
	var names, exceptions []string
	hasAll := false // apart from the exceptions
	for _, c := range calls {
		switch group := v.clients[c.ClientGroup]; {
		case isViaGateway(c) || c.From.Kind == result.Router && c.From.Name == "":
			names = append(names, "external clients")
		case c.From.Name == "":
			names = append(names, "clients without a sidecar")
		case c.From.Namespace == "": // the API server or Prometheus
			names = append(names, c.From.Name)
		case len(group.Clients) == 0:
			names = append(names, v.exampleClient(c))
		case len(group.Clients) <= namedHosts:
			names = append(names, group.Clients...)
		case len(group.Except) > 0 || slices.Contains(group.Patterns, "*"):
			if !hasAll {
				exceptions = slices.Clone(group.Except)
			}
			exceptions = slices.DeleteFunc(exceptions, func(name string) bool { return !slices.Contains(group.Except, name) })
			hasAll = true
		default:
			names = append(names, group.Patterns...)
		}
	}
	if !hasAll {
		return listText(distinct(names), namedClients)
	}
	exceptions = slices.DeleteFunc(exceptions, func(name string) bool { return slices.Contains(names, name) })
	others := slices.DeleteFunc(distinct(names), func(name string) bool { return strings.Contains(name, "/") }) // not workloads
	all := strings.TrimSuffix("every workload except "+strings.Join(exceptions, ", "), " except ")
	return strings.Join(append(others, all), " and ")
}
