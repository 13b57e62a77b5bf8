package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// targetChanges are the changes in access to one destination, or to several whose changes read the same.
type targetChanges struct {
	targets []result.AccessTarget
	rows    []*result.AccessChange // of the first target
	calls   []*result.CallChange   // of all targets
}

// indexAccess links each changed request to the changes in access that summarize it.
func (v *diffView) indexAccess() {
	v.accessOf = map[*result.CallChange][]*result.AccessChange{}
	for i := range v.Access {
		for _, position := range v.Access[i].Calls {
			if position < len(v.Calls) {
				v.accessOf[&v.Calls[position]] = append(v.accessOf[&v.Calls[position]], &v.Access[i])
			}
		}
	}
}

// showsAsAccess reports whether rows replace a request. An observed request is not invented, so it is shown as it is.
func (v *diffView) showsAsAccess(c *result.CallChange) bool {
	return v.accessOf[c] != nil && !c.SeenRequest
}

// callsOf returns the requests that a row summarizes.
func (v *diffView) callsOf(a *result.AccessChange) (calls []*result.CallChange) {
	for _, position := range a.Calls {
		if position < len(v.Calls) {
			calls = append(calls, &v.Calls[position])
		}
	}
	return calls
}

// openCalls returns the requests of a row that are not accepted.
func (v *diffView) openCalls(a *result.AccessChange) []*result.CallChange {
	return slices.DeleteFunc(v.callsOf(a), func(c *result.CallChange) bool { return c.Accepted != nil || v.isPart && !v.included[c] })
}

// accessSection lists the rows for the requests with one fate. Next to a restriction, it also lists who keeps access.
func (v *diffView) accessSection(title string, style textui.Style, fate result.CallFate) *section {
	var rows []*result.AccessChange
	for i := range v.Access {
		a := &v.Access[i]
		if calls := v.openCalls(a); len(calls) > 0 && calls[0].Fate == fate || a.Change == result.AccessKept && fate != result.CallWorks {
			rows = append(rows, a)
		}
	}
	var targets []*targetChanges
	for _, rows := range groupBy(rows, func(a *result.AccessChange) result.AccessTarget { return a.AccessTarget }) {
		t := &targetChanges{targets: []result.AccessTarget{rows[0].AccessTarget}, rows: rows}
		for _, row := range rows {
			t.calls = append(t.calls, v.openCalls(row)...)
		}
		if len(t.calls) > 0 {
			slices.SortStableFunc(t.calls, v.compareImportance)
			targets = append(targets, t)
		}
	}
	slices.SortStableFunc(targets, func(x, y *targetChanges) int { return v.compareImportance(x.calls[0], y.calls[0]) })
	s := &section{title: title, style: style}
	byCause := groupBy(targets, func(t *targetChanges) string { return fmt.Sprint(distinct(mapped(t.calls, causeKey))) })
	if len(byCause) > mergeAbove { // a set of policies is one change to its author
		byCause = [][]*targetChanges{targets}
	}
	for _, targets := range byCause {
		s.groups = append(s.groups, v.accessGroup(targets))
	}
	return s
}

func (v *diffView) accessGroup(targets []*targetChanges) *causeGroup {
	g := &causeGroup{}
	var calls []*result.CallChange
	for _, alike := range groupBy(targets, func(t *targetChanges) string {
		return fmt.Sprint(mapped(t.rows, func(a *result.AccessChange) string { return a.ClientGroup + accessChangeText(a, unlimited) }))
	}) {
		first := alike[0]
		for _, t := range alike[1:] {
			first.targets, first.calls = append(first.targets, t.targets...), append(first.calls, t.calls...)
		}
		g.targets, calls = append(g.targets, first), append(calls, first.calls...)
	}
	g.cause = v.causesOfAll(calls)
	g.possible = slices.ContainsFunc(calls, func(c *result.CallChange) bool { return c.Unconfirmed })
	calls = slices.DeleteFunc(calls, func(c *result.CallChange) bool { return !v.showsAsAccess(c) }) // those have their own item
	for _, alike := range groupBy(calls, func(c *result.CallChange) [3]string {
		if c.Fate == result.CallWorks {
			return [3]string{string(c.Before.Reason), c.LostProtection}
		}
		return [3]string{string(c.After.Reason), fmt.Sprint(c.After.Status)} // Envoy can respond, but ztunnel only closes the connection
	}) {
		g.examples = append(g.examples, &item{alike})
	}
	return g
}

// causesOfAll names the changed resources that cause any of the requests.
func (v *diffView) causesOfAll(calls []*result.CallChange) string {
	if len(groupBy(calls, causeKey)) == 1 {
		return v.causes(calls[0])
	}
	var ids []string
	for _, c := range calls {
		ids = append(ids, c.Causes...)
	}
	ids = slices.DeleteFunc(distinct(ids), func(id string) bool { return v.inputs[id] == nil })
	if len(ids) == 0 {
		return "unknown"
	}
	inputs := v.inputsByID(ids)
	kinds := groupBy(inputs, func(in *result.Input) string { return in.Ref().Kind + " " + in.Change })
	if len(inputs) > mergeAbove && len(kinds) == 1 && inputs[0].Kind == result.InputObject {
		names := mapped(inputs, func(in *result.Input) string { return strings.TrimPrefix(refText(in.Ref()), in.Ref().Kind+" ") })
		return fmt.Sprintf("%d %s resources %s: %s", len(inputs), inputs[0].Ref().Kind, changeText(inputs[0]), listText(names, namedClients))
	}
	return v.because(inputs, " and ")
}

// exampleNotes explain the rows of a group, without the simulated request.
func (v *diffView) exampleNotes(it *item) []textui.Note {
	first := it.calls[0]
	outcome := textui.Note{Label: "after", Text: withFlagName(first.After.Text) + " for the blocked requests"}
	if first.Fate == result.CallWorks {
		outcome = textui.Note{Label: "before", Text: withFlagName(first.Before.Text) + " for the requests that are now allowed"}
	}
	return slices.Concat(knownClientNotes(it.calls, namedClients), []textui.Note{outcome}, v.explanationNotes(first), v.otherRootCauses(it))
}

// otherRootCauses has one note for each kind of root cause that the item's first request lacks, because each needs its own fix.
func (v *diffView) otherRootCauses(it *item) (notes []textui.Note) {
	isStated := map[string]bool{}
	for position, c := range it.calls {
		i := slices.IndexFunc(c.Why, isRootCause)
		if i < 0 || !hasDetail(c) || isStated[c.Why[i].Word] {
			continue
		}
		isStated[c.Why[i].Word] = true
		if position > 0 {
			notes = append(notes, textui.Note{Label: detailLabel, Text: v.causeText(c.Why[i])})
		}
	}
	return notes
}

// title names the destinations. If there are several, or if short is set, it uses their short names.
func (t *targetChanges) title(most int, short bool) string {
	if len(t.targets) == 1 {
		return targetText(t.targets[0], short)
	}
	names := t.names(true)
	if len(distinct(names)) < len(names) { // the pods of a headless Service share its short name
		names = t.names(false)
	}
	return withCommas(len(t.targets)) + " destinations: " + listText(names, most)
}

func (t *targetChanges) names(short bool) []string {
	return mapped(t.targets, func(target result.AccessTarget) string { return targetText(target, short) })
}

// rowClients describes the clients of a row. It does not repeat those of the rows above as exceptions.
func (v *diffView) rowClients(t *targetChanges, a *result.AccessChange, most int) string {
	group, above := v.clients[a.ClientGroup], t.rows[:slices.Index(t.rows, a)]
	isUnlisted := func(name string) bool {
		return !slices.ContainsFunc(above, func(row *result.AccessChange) bool {
			return slices.Contains(v.clients[row.ClientGroup].Clients, name)
		})
	}
	if most != unlimited && len(group.Except) > 0 && !slices.ContainsFunc(group.Except, isUnlisted) {
		return "every other mesh workload (" + withCommas(len(group.Clients)) + ")"
	}
	return v.changedClients(a, most)
}

func (v *diffView) changedClients(a *result.AccessChange, most int) string {
	group := v.clients[a.ClientGroup]
	if a.ClientKind == result.ClientExternal && !slices.Contains(group.Patterns, result.ExternalClients) {
		return gatewayClientsText(group.Clients, most)
	}
	return clientsText(a.ClientKind, group, most)
}

// gatewayClientsText does not say where the clients are, because a gateway need not be reachable from outside the cluster.
func gatewayClientsText(gateways []string, most int) string {
	return "the clients of " + verb(len(gateways), "gateway ", "gateways ") + listText(gateways, most)
}

var accessMarkers = map[result.AccessChangeKind]string{
	result.AccessLost: "-", result.AccessNarrowed: "~", result.AccessKept: "=", result.AccessGained: "+",
}

// accessSummary describes a row. If the complete access would hide the change, it describes only the affected requests,
// or gives an example of them.
func (v *diffView) accessSummary(a *result.AccessChange, most int) string {
	const maxLength = 240
	text := accessChangeText(a, most)
	if most == unlimited {
		return text
	}
	calls := v.callsOf(a)
	dependsOnAddress := slices.ContainsFunc(calls, func(c *result.CallChange) bool { return c.Call.Client != "" })
	affected := affectedText(a, most)
	omitsPaths := slices.ContainsFunc(a.After.Allowed, func(allowed result.AllowedRequests) bool { return len(allowed.Paths) > most })
	changesException := hasExceptions(a.Before.Allowed, a.After.Allowed) && !hasExceptions(a.Affected)
	isHardToRead := len(text) > maxLength || omitsPaths || changesException
	hidesChange := dependsOnAddress || isHardToRead
	seemsUnchanged := permissionText(&a.Before, most) == permissionText(&a.After, most)
	if affected != "" && (seemsUnchanged || hidesChange && len(affected) < len(text)) {
		text = affected
	}
	if a.Change != result.AccessNarrowed || len(text) <= maxLength || len(calls) == 0 {
		return text
	}
	return "requests such as " + requestText(&calls[0].Call) + " are now denied"
}

func hasExceptions(lists ...[]result.AllowedRequests) bool {
	return slices.ContainsFunc(slices.Concat(lists...), func(r result.AllowedRequests) bool { return len(r.NotPaths) > 0 })
}

// affectedText is empty if a row does not list the affected requests, or if their outcome is uncertain.
func affectedText(a *result.AccessChange, most int) string {
	if len(a.Affected) == 0 || a.After.Access == result.AccessUnknown {
		return ""
	}
	affected := &result.Permission{Access: result.AccessSome, Allowed: a.Affected}
	if a.Change == result.AccessNarrowed {
		return "now denied: " + permissionText(affected, most)
	}
	affected.Perhaps = a.After.Perhaps
	return "now allowed: " + permissionText(affected, most)
}

// accessChangeText describes the access of a row's clients after the change.
func accessChangeText(a *result.AccessChange, most int) string {
	before, after := permissionText(&a.Before, most), permissionText(&a.After, most)
	was := ""
	wasUnrestricted := a.Before.Access == result.AccessAll && len(a.Before.Perhaps) == 0
	if !wasUnrestricted && a.Before.Access != result.AccessNone && before != after {
		was = " (before: " + before + ")"
	}
	switch a.Change {
	case result.AccessLost:
		if a.After.Access == result.AccessSome { // a port in the Host header avoids the rule
			return "now only " + after + was
		}
		return "all access lost" + was
	case result.AccessNarrowed:
		return "now only " + after + was
	case result.AccessGained:
		return "now allowed: " + after + was
	default:
		return "still allowed: " + after
	}
}
