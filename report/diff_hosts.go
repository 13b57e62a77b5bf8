package report

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// namedHosts is the number of hosts that a headline names. It counts any larger number.
const namedHosts = 2

func hasFate(fate result.CallFate) func(*result.CallChange) bool {
	return func(c *result.CallChange) bool { return c.Fate == fate }
}

// byHost groups the matching changes that are not accepted.
func (v *diffView) byHost(matches func(*result.CallChange) bool) [][]*result.CallChange {
	return groupBy(v.worstFirst(matches), hostOfCall)
}

func (v *diffView) hostsOf(matches func(*result.CallChange) bool) int { return len(v.byHost(matches)) }

// requestsTo returns "requests to HOSTS" for the matching changes, or "" if none match.
func (v *diffView) requestsTo(matches func(*result.CallChange) bool) string {
	if hosts := v.byHost(matches); len(hosts) > 0 {
		return "requests to " + hostsText(hosts, shortHost)
	}
	return ""
}

func hostsText(hosts [][]*result.CallChange, name func([]*result.CallChange) string) string {
	if len(hosts) > namedHosts {
		return count(len(hosts), "host", "hosts")
	}
	return strings.Join(mapped(hosts, name), " and ")
}

// namedHostsText is like hostsText, but names the first hosts of a long list.
func namedHostsText(hosts [][]*result.CallChange) string {
	const most = 4
	names := mapped(hosts, shortHost)
	last := len(names) - 1
	if last == 0 || len(names) > most {
		return listText(names, most-1)
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// targetOf returns the host of a request, and its Service if it has one.
func targetOf(c *result.CallChange) result.AccessTarget {
	t := result.AccessTarget{Host: hostOfCall(c)}
	if name, ok := strings.CutSuffix(t.Host, ".svc.cluster.local"); ok && strings.Count(name, ".") == 1 {
		t.Service, t.Namespace, _ = strings.Cut(name, ".")
	}
	return t
}

func shortHost(calls []*result.CallChange) string {
	if t := targetOf(calls[0]); t.Host != "*" {
		return targetText(t, true)
	}
	if calls[0].From.Kind == result.Router {
		return "the catch-all host"
	}
	return "unlisted hosts"
}

// isViaGateway reports whether a gateway forwards a request for its clients, instead of sending the request itself.
func isViaGateway(c *result.CallChange) bool { return c.From.Kind == result.Router && !c.Call.ByProxy }
