package report

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// reroutingNotes has one line for all hosts whose requests move in the same way.
func (v *diffView) reroutingNotes() (notes []*changeFinding) {
	moves := func(c *result.CallChange) bool {
		changesService := c.Rerouted() && !bypassesGateway(c)
		return !c.Admitted() && (changesService || isReweighted(c) && !v.isBlockedByRequests())
	}
	for _, calls := range groupBy(v.worstFirst(moves), moveOf) {
		m := moveOf(calls[0])
		note := &changeFinding{kind: reroutingNote, topic: topicOf(m), subjects: v.targetsOf(calls), places: v.editedFiles(calls)}
		note.text = m.text(listText(note.subjects, namedClients))
		note.isAlert = m.isRerouted && !v.endangersRequests()
		notes = append(notes, note)
	}
	return matchingFirst(notes, func(f *changeFinding) bool { return f.isAlert })
}

// requestMove has the destinations of a request that goes to another service, gets a proxy's response, or has other weights.
type requestMove struct {
	isRerouted, isAnsweredByProxy bool
	before, after                 string
}

func moveOf(c *result.CallChange) requestMove {
	if c.Rerouted() && isAnsweredByProxy(&c.After) {
		return requestMove{isRerouted: true, isAnsweredByProxy: true, before: c.Before.Text, after: c.After.Text}
	}
	if c.Rerouted() {
		return requestMove{isRerouted: true, before: destinationsText(&c.Before, ""), after: destinationsText(&c.After, "")}
	}
	service := hostOfCall(c)
	if services := distinct(mapped(c.After.AnsweredBy, func(a result.Answer) string { return a.Service })); len(services) == 1 {
		service = services[0]
	}
	return requestMove{before: destinationsText(&c.Before, service), after: destinationsText(&c.After, service)}
}

func (m requestMove) text(targets string) string {
	change := ": " + m.after + ", instead of " + m.before
	switch {
	case m.isAnsweredByProxy:
		return "Requests to " + targets + " will get a different response" + change
	case m.isRerouted:
		return "Requests to " + targets + " will go to a different service" + change
	}
	return "The traffic split changes for " + targets + change
}

// isAnsweredByProxy reports a redirect or a direct response.
func isAnsweredByProxy(o *result.Outcome) bool {
	return slices.Contains([]result.OutcomeReason{result.Redirected, result.RedirectedToHTTPS, result.DirectResponse}, o.Reason)
}

func isPassthrough(o *result.Outcome) bool { return o.Reason == result.Passthrough }

// hasNamedBackends is false for a proxy's response, and for a request that no proxy routes.
func hasNamedBackends(o *result.Outcome) bool {
	return len(o.AnsweredBy) > 0 && !slices.ContainsFunc(o.AnsweredBy, func(a result.Answer) bool { return a.Service == "" })
}

// destinationsText lists the backends of a request with their shares. It names the subsets of one service without that service.
func destinationsText(o *result.Outcome, service string) string {
	if !hasNamedBackends(o) {
		return o.Text
	}
	return strings.Join(mapped(o.AnsweredBy, func(a result.Answer) string {
		name := fmt.Sprintf("%s:%d", withoutClusterDomain(a.Service), a.Port)
		switch {
		case a.Subset != "" && a.Service == service:
			name = a.Subset
		case a.Subset != "":
			name += " subset " + a.Subset
		}
		if service == "" && len(o.AnsweredBy) == 1 || a.Weight == 0 {
			return name
		}
		return fmt.Sprintf("%.3g%% to %s", 100*a.Weight, name)
	}), " and ")
}

// newRouteNotes has the requests that start to work, or that gain a route. It omits the hosts that another note has.
func (v *diffView) newRouteNotes() (notes []*changeFinding) {
	stated := v.worstFirst((*result.CallChange).Admitted)
	for _, m := range v.misnamedGateways() {
		stated = append(stated, v.callsThrough(m)...)
	}
	isStated := sets.New(mapped(stated, hostOfCall)...)
	for _, w := range v.Warnings {
		if w.Hosts != "" {
			isStated.Insert(strings.Split(w.Hosts, ",")...)
		}
	}
	assumed := sets.New[string]()
	for _, c := range v.worstFirst(func(c *result.CallChange) bool { return c.ToAssumedService }) {
		assumed.Insert(mapped(c.After.AnsweredBy, func(a result.Answer) string { return a.Service })...)
	}
	isNew := func(c *result.CallChange) bool {
		gainsRoute := c.Fate == result.CallElsewhere && !c.Rerouted() && !isReweighted(c)
		gainsOnlyPlaceholder := !hasNamedBackends(&c.After) && assumed.Has(hostOfCall(c)) // a client without a proxy uses no route
		recoversAtGateway := isViaGateway(c) && c.Before.Status == http.StatusServiceUnavailable
		isUnlisted := hostOfCall(c) == "*" && !recoversAtGateway
		isWorthStating := !isStated.Has(hostOfCall(c)) && !gainsOnlyPlaceholder && !isUnlisted
		return (c.Fate == result.CallWorks || gainsRoute) && isWorthStating
	}
	for _, alike := range groupBy(v.worstFirst(isNew), newOutcomeOf) {
		for _, calls := range v.bySameClients(alike) {
			outcome, clients := newOutcomeOf(calls[0]), v.clientNames(calls)
			if outcome == nowRoutedToAssumed {
				clients = ""
			}
			notes = append(notes, &changeFinding{
				kind: newRouteNote, topic: topicOf(outcome, clients),
				text: outcome.opening(clients), variants: []variant{{text: listText(v.targetsOf(calls), diffWorkloads)}},
			})
		}
	}
	return notes
}

// newOutcome is what happens to a request that failed, or that had no route.
type newOutcome int

const (
	nowDelivered newOutcome = iota
	nowRouted
	nowRoutedToAssumed
	nowAnsweredByProxy
	nowPassthrough
)

func newOutcomeOf(c *result.CallChange) newOutcome {
	switch {
	case c.ToAssumedService:
		return nowRoutedToAssumed
	case isAnsweredByProxy(&c.After):
		return nowAnsweredByProxy
	case isPassthrough(&c.After):
		return nowPassthrough
	case c.Fate == result.CallElsewhere:
		return nowRouted
	}
	return nowDelivered
}

// opening precedes the targets.
func (o newOutcome) opening(clients string) string {
	return [...]string{
		nowDelivered:       "Requests from " + clients + " now succeed for ",
		nowRouted:          "New route from " + clients + " to ",
		nowRoutedToAssumed: "Requests are now routed to assumed Services, which the input lacks, for ",
		nowAnsweredByProxy: "Requests from " + clients + " now get a redirect or direct response for ",
		nowPassthrough:     "Requests from " + clients + " now pass through, without mesh routing, to ",
	}[o]
}

// bySameClients groups some requests so that each client of a group sends requests to each of its targets.
func (v *diffView) bySameClients(calls []*result.CallChange) [][]*result.CallChange {
	var parts [][]*result.CallChange // each has one host
	for _, toHost := range groupBy(calls, hostOfCall) {
		byClients := groupBy(toHost, func(c *result.CallChange) string { return v.clientNames([]*result.CallChange{c}) })
		for _, same := range groupBy(byClients, func(own []*result.CallChange) string { return fmt.Sprint(v.targetsOf(own)) }) {
			parts = append(parts, slices.Concat(same...))
		}
	}
	return mapped(groupBy(parts, v.clientNames), func(same [][]*result.CallChange) []*result.CallChange { return slices.Concat(same...) })
}

// fieldNames has the reviewed fields whose paths need words.
var fieldNames = map[string]string{"timeout": "The timeout changes", "retries.attempts": "Retries change"}

// editNotes has one line for each edit of a timeout, retry or rewrite, however many resources have it.
func (v *diffView) editNotes() (notes []*changeFinding) {
	type fieldEdit struct{ kind, field, before, after string }
	type edit struct {
		fieldEdit
		input *result.Input
	}
	var edits []edit
	for _, reviewed := range reviewedFields {
		for in, f := range v.editsOf(reviewed) {
			field := strings.TrimPrefix(f.Path[strings.LastIndexByte(f.Path, ']')+1:], ".")
			kind, _, _ := strings.Cut(in.Ref().Kind, ".")
			edits = append(edits, edit{fieldEdit{kind, field, valueText(f.Before), valueText(f.After)}, in})
		}
	}
	for _, alike := range groupBy(edits, func(e edit) fieldEdit { return e.fieldEdit }) {
		first := alike[0].fieldEdit
		names := distinct(mapped(alike, func(e edit) string { return refName(e.input.Ref()) }))
		where := names[0]
		if len(names) > 1 {
			where = withCommas(len(names)) + " " + plural(first.kind)
		}
		subject := cmp.Or(fieldNames[first.field], "The field "+first.field+" changes")
		notes = append(notes, &changeFinding{
			kind: editNote, topic: topicOf(first),
			text: subject + " from " + first.before + " to " + first.after + " in ", variants: []variant{{text: where}},
			places: distinct(mapped(alike, func(e edit) string { return e.input.Ref().Source.File })),
		})
	}
	return notes
}

// orderNotes says which resources drop traffic if they are applied in the wrong order.
func (v *diffView) orderNotes() []*changeFinding {
	if len(v.Order.Hazards) == 0 || v.Order.Unsafe != "" {
		return nil
	}
	first := v.Order.Hazards[0]
	steps := [2]string{stepText(v.inputs[first.First]), stepText(v.inputs[first.Then])}
	topic := topicOf("order", steps, len(v.Order.Hazards))
	text := "To avoid a short outage, " + steps[0] + " before you " + steps[1]
	switch rest := len(v.Order.Hazards) - 1; {
	case len(v.Order.Steps) == 0:
		topic = "no order"
		text = "No safe order was found for applying the change, so it can cause a short outage. For the constraints, use --all"
	case rest > 0:
		text += ". For " + count(rest, "more constraint", "more constraints") + " and the complete order, use --all"
	}
	return []*changeFinding{{kind: editNote, topic: topic, text: text}}
}

// unusedNotes has the requests whose outcome would be worse if any client sent them. For a policy, it says which requests those are.
func (v *diffView) unusedNotes() (notes []*changeFinding) {
	calls := v.worstFirst(func(c *result.CallChange) bool {
		return c.Fate == result.CallUncalled && hostOfCall(c) != "*" && !bypassesGateway(c)
	})
	restriction := func(row *result.AccessChange) string { return topicOf(v.rowClientNames(row), accessTopic(row)) }
	for _, rows := range groupBy(v.changedAccess(calls), restriction) {
		hosts := distinct(mapped(rows, func(row *result.AccessChange) string { return targetText(row.AccessTarget, true) }))
		text := "Access to " + listText(hosts, diffWorkloads) + " is restricted for " + v.rowClientNames(rows[0]) +
			", but no client is known to send the blocked requests (" + v.accessSummary(rows[0], namedClients) + ")"
		notes = append(notes, &changeFinding{kind: unusedNote, topic: restriction(rows[0]), subjects: hosts, text: text})
	}
	for _, others := range groupBy(slices.DeleteFunc(calls, v.showsAsAccess), unusedOutcomeText) {
		outcome := unusedOutcomeText(others[0])
		text := "Some requests would now " + outcome + ", but no client is known to send them: "
		targets := listText(v.targetsOf(others), diffWorkloads)
		notes = append(notes, &changeFinding{kind: unusedNote, topic: outcome, text: text, variants: []variant{{text: targets}}})
	}
	return notes
}

func unusedOutcomeText(c *result.CallChange) string {
	switch {
	case !c.After.Judged:
		return "have an unknown outcome"
	case isPassthrough(&c.After):
		return "become passthrough traffic"
	case c.After.Works && c.After.Reason != result.RedirectLoop:
		return "have a different outcome"
	}
	return "fail"
}
