package report

import (
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// onlyDropsToken reports whether the requests that needed a JWT no longer do, and no other limit is worth stating.
func onlyDropsToken(row *result.AccessChange) bool {
	needsToken := func(allowed result.AllowedRequests) bool { return allowed.Token }
	if !slices.ContainsFunc(row.Before.Allowed, needsToken) || len(row.After.Perhaps) > 0 {
		return false
	}
	anonymous := row.Before
	anonymous.Allowed = mapped(row.Before.Allowed, func(allowed result.AllowedRequests) result.AllowedRequests {
		allowed.Token = false
		allowed.Issuer = ""
		return allowed
	})
	return row.After.Access == result.AccessAll || permissionText(&anonymous, unlimited) == permissionText(&row.After, unlimited)
}

// accessLimit is what some newly allowed requests are limited to. It is zero unless one limit holds for every client and port.
type accessLimit struct {
	dropsToken bool
	row        *result.AccessChange
}

func (v *diffView) sharedLimit(calls []*result.CallChange) accessLimit {
	if slices.ContainsFunc(calls, func(c *result.CallChange) bool { return !v.showsAsAccess(c) }) {
		return accessLimit{}
	}
	rows := slices.DeleteFunc(v.changedAccess(calls), func(row *result.AccessChange) bool { return row.Change != result.AccessGained })
	if len(rows) == 0 {
		return accessLimit{}
	}
	first := rows[0]
	differs := func(row *result.AccessChange) bool {
		return !reflect.DeepEqual(row.After, first.After) || !reflect.DeepEqual(row.Before, first.Before)
	}
	switch {
	case !slices.ContainsFunc(rows, func(row *result.AccessChange) bool { return !onlyDropsToken(row) }):
		return accessLimit{dropsToken: true}
	case slices.ContainsFunc(rows, differs), first.After.Access == result.AccessAll && len(first.After.Perhaps) == 0:
		return accessLimit{}
	}
	return accessLimit{row: first}
}

// accessTopic has what the summary of a row depends on. The row can be nil.
func accessTopic(row *result.AccessChange) string {
	if row == nil {
		return ""
	}
	return topicOf(row.Change, row.Before, row.After, row.Affected)
}

// gainingClients names the gateways if all requests pass one.
func (v *diffView) gainingClients(calls []*result.CallChange) string {
	var gateways []string
	for _, c := range calls {
		if !isViaGateway(c) || c.From.Name == "" {
			return v.clientNames(calls)
		}
		gateways = append(gateways, v.clients[c.ClientGroup].Clients...)
	}
	gateways = distinct(gateways)
	if len(gateways) == 0 { // a report of an earlier release
		return v.clientNames(calls)
	}
	return gatewayClientsText(gateways, namedClients)
}

// accessNotes has one line for all hosts that are opened to the same clients in the same way.
func (v *diffView) accessNotes() (notes []*changeFinding) {
	gain := func(calls []*result.CallChange) string {
		limit := v.sharedLimit(calls)
		return topicOf(v.gainingClients(calls), limit.dropsToken, accessTopic(limit.row), calls[0].LostProtection)
	}
	sameRisk := func(c *result.CallChange) [2]string { return [2]string{hostOfCall(c), c.LostProtection} }
	for _, hosts := range groupBy(groupBy(v.worstFirst((*result.CallChange).Admitted), sameRisk), gain) {
		calls := slices.Concat(hosts...)
		note := &changeFinding{kind: accessNote, topic: gain(hosts[0]), isAlert: true, subjects: v.targetsOf(calls), places: v.shortEdits(calls)}
		note.text = "Access to " + listText(note.subjects, diffTargets) + " is opened to " + v.gainingClients(hosts[0])
		if limit := v.sharedLimit(hosts[0]); limit.dropsToken {
			note.text += ", now without a JWT"
		} else if limit.row != nil {
			note.text += ", " + v.accessSummary(limit.row, namedClients)
		}
		if risk := calls[0].LostProtection; risk != "" {
			note.text += ": " + risk
		}
		notes = append(notes, note)
	}
	return notes
}
