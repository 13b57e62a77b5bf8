package report

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/textui"
)

// targetChanges are the changes in access to one destination, or to several whose changes read the same.
type targetChanges struct {
	targets []string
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

// openCalls returns the requests of a row that are not accepted.
func (v *diffView) openCalls(a *result.AccessChange) (calls []*result.CallChange) {
	for _, position := range a.Calls {
		if position < len(v.Calls) && v.Calls[position].Accepted == nil {
			calls = append(calls, &v.Calls[position])
		}
	}
	return calls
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
		t := &targetChanges{targets: []string{targetText(rows[0].AccessTarget, false)}, rows: rows}
		for _, row := range rows {
			t.calls = append(t.calls, v.openCalls(row)...)
		}
		if len(t.calls) > 0 {
			targets = append(targets, t)
		}
	}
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
	calls = slices.DeleteFunc(calls, func(c *result.CallChange) bool { return !v.showsAsAccess(c) }) // those have their own item
	for _, alike := range groupBy(calls, func(c *result.CallChange) [3]string {
		if c.Fate == result.CallWorks {
			return [3]string{string(c.Before.Reason), c.LostProtection}
		}
		return [3]string{string(c.After.Reason)}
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
	all := result.CallChange{Together: true}
	for _, c := range calls {
		all.Causes = append(all.Causes, c.Causes...)
	}
	all.Causes = distinct(all.Causes)
	return v.causes(&all)
}

// exampleNotes explain the rows of a group, without the simulated request.
func (v *diffView) exampleNotes(it *item) []textui.Note {
	first := it.calls[0]
	hidden := []string{"from", "via", "before"}
	if first.Fate == result.CallWorks {
		hidden = []string{"from", "via", "after"}
	}
	return slices.DeleteFunc(v.callNotes(first), func(n textui.Note) bool { return slices.Contains(hidden, n.Label) })
}

func (t *targetChanges) title(most int) string {
	if len(t.targets) == 1 {
		return t.targets[0]
	}
	return withCommas(len(t.targets)) + " destinations: " + listText(t.targets, most)
}

func (v *diffView) changedClients(a *result.AccessChange, most int) string {
	return clientsText(a.ClientKind, v.clients[a.ClientGroup], most)
}

var accessMarkers = map[result.AccessChangeKind]string{
	result.AccessLost: "-", result.AccessNarrowed: "~", result.AccessKept: "=", result.AccessGained: "+",
}

// accessChangeText describes the access of a row's clients after the change.
func accessChangeText(a *result.AccessChange, most int) string {
	before, after := permissionText(&a.Before, most), permissionText(&a.After, most)
	was := ""
	if before != "all requests" && before != "nothing" && before != after {
		was = " (before: " + before + ")"
	}
	switch a.Change {
	case result.AccessLost:
		return "all access lost" + was
	case result.AccessNarrowed:
		return "now only " + after + was
	case result.AccessGained:
		return "now allowed: " + after + was
	default:
		return "still allowed: " + after
	}
}
