package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

func knownClientText(k result.KnownClient) string {
	if k.Object.Source.File == "" {
		return k.Client + " " + k.Evidence
	}
	return k.Client + " " + k.Evidence + " (" + k.Object.Source.String() + ")"
}

func knownClientsOf(calls []*result.CallChange) (known []result.KnownClient) {
	for _, c := range calls {
		known = append(known, c.KnownClients...)
	}
	return known
}

// knownClientNames starts with the clients that run.
func knownClientNames(calls []*result.CallChange) []string {
	clients := matchingFirst(knownClientsOf(calls), func(k result.KnownClient) bool { return !k.IsScaledToZero })
	return distinct(mapped(clients, func(k result.KnownClient) string {
		if k.IsScaledToZero {
			return k.Client + " at 0 replicas"
		}
		return k.Client
	}))
}

var noKnownClient = textui.Note{Label: "client", Text: "none is known, but an address can also come from a Secret or from code"}

// mightBeUnused reports a workload's failing request that neither traffic data nor a manifest shows.
func mightBeUnused(c *result.CallChange) bool {
	isFromWorkload := c.From.Kind != result.Router && c.From.Workload != ""
	return c.Fate == result.CallFails && isFromWorkload && !hasKnownClient(c)
}

// knownClientNotes give the evidence that workloads send some failing requests, or state that there is none.
func knownClientNotes(calls []*result.CallChange, most int) []textui.Note {
	example := calls[0].From.Namespace + "/" + calls[0].From.Workload
	clients := matchingFirst(knownClientsOf(calls), func(k result.KnownClient) bool { return k.Client == example })
	texts := distinct(mapped(clients, knownClientText))
	switch {
	case isUnreachable(calls[0]): // its cause is the evidence
		return nil
	case len(texts) == 0 && slices.ContainsFunc(calls, mightBeUnused):
		return []textui.Note{noKnownClient}
	case len(texts) > most:
		texts = append(texts[:most], "and "+withCommas(len(texts)-most)+" more")
	}
	return mapped(texts, func(text string) textui.Note { return textui.Note{Label: "client", Text: text} })
}

// hasNoKnownClient reports whether only workloads send some failing requests, and nothing shows that any of them does.
func hasNoKnownClient(calls []*result.CallChange) bool {
	mayBeSent := func(c *result.CallChange) bool {
		mayHaveClient := c.Presumed || len(c.MissingData) > 0
		isSentByProxy := c.From.Kind == result.Router || c.Call.ByProxy
		return hasKnownClient(c) || mayHaveClient || isSentByProxy
	}
	return slices.ContainsFunc(calls, mightBeUnused) && !slices.ContainsFunc(calls, mayBeSent)
}

// losesHost reports whether a request fails because its address no longer exists, or only because resources are removed.
func (v *diffView) losesHost(c *result.CallChange) bool {
	isKept := func(id string) bool { return v.inputs[id] == nil || !v.inputs[id].Head.IsZero() }
	return usesOldAddress(c) || len(c.Causes) > 0 && !slices.ContainsFunc(c.Causes, isKept)
}

func usesOldAddress(c *result.CallChange) bool {
	return c.After.Reason == "NoSuchHost" || c.After.Reason == "NoServicePort"
}

// staleClientsText names the resources that still have the address of a removed host or port. It returns "" if there are none.
func (v *diffView) staleClientsText() string {
	var objects []string
	isStale := func(c *result.CallChange) bool { return c.Fate == result.CallFails && usesOldAddress(c) }
	for _, known := range knownClientsOf(v.worstFirst(isStale)) {
		switch kind := known.Object.Kind; {
		case kind == "AuthorizationPolicy", kind == "" && known.Telemetry: // neither has the address
		case kind == "File", kind == "": // traffic data
			objects = append(objects, "client "+known.Client)
		default:
			objects = append(objects, v.refText(known.Object))
		}
	}
	if len(objects) == 0 {
		return ""
	}
	return "The old address is still used by " + listText(distinct(objects), namedClients) + "."
}

// causeWith returns the first cause of a failure that has a keyword, or the zero value.
func causeWith(c *result.CallChange, word string) result.Cause {
	if i := slices.IndexFunc(c.Why, func(cause result.Cause) bool { return cause.Word == word }); i >= 0 {
		return c.Why[i]
	}
	return result.Cause{}
}

// denialText names the destinations' own policies that deny some requests, unless the change edits them or sends the requests
// there. It can return "".
func (v *diffView) denialText(matches func(*result.CallChange) bool) string {
	var policies []string
	for _, c := range v.worstFirst(matches) {
		policy := causeWith(c, result.CauseOwnPolicy).Object
		isEdited := func(id string) bool { return v.inputs[id] != nil && refName(v.inputs[id].Ref()) == refName(policy) }
		if !policy.IsZero() && c.NewDestination == "" && !slices.ContainsFunc(c.Causes, isEdited) {
			policies = append(policies, v.refText(policy))
		}
	}
	if len(policies) == 0 {
		return ""
	}
	return "No rule of " + listText(distinct(policies), namedClients) + " allows the requests."
}

// printNeed writes how many of the proxies that receive a host are known to need it.
func printNeed(p *textui.Printer, need *result.HostNeed, all bool) {
	switch {
	case need == nil:
	case len(need.Clients) == 0:
		p.Paragraph("None of these proxies is known to need the host, but an address can also come from a Secret or from code.")
	default:
		subject := count(need.Proxies, "of these proxies is", "of these proxies are")
		if need.Proxies == 0 {
			subject = "Only workloads without running pods are"
		}
		p.Text(subject + " known to need the host:")
		printFirst(p.Indent(), mapped(need.Clients, knownClientText), all, diffLines, p.Indent().Text)
		p.Blank()
	}
}
