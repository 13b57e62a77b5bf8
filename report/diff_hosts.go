package report

import (
	"slices"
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

// hostWithClients adds who sends the requests, as in "cart.shop (from 23 pods)".
func (v *diffView) hostWithClients(calls []*result.CallChange) string {
	var gateways, groups, clients []string
	var pods, idleWorkloads int
	for _, c := range calls {
		switch {
		case isViaGateway(c):
			gateways = []string{"via a gateway"}
		case c.From.Name != "" && c.From.Namespace != "":
			pods, groups = max(pods, c.Callers), append(groups, c.ClientGroup)
			idleWorkloads = max(idleWorkloads, c.IdleCallers)
		default: // hypothetical clients cannot be counted
			groups = append(groups, c.ClientGroup)
		}
	}
	if known := distinct(mapped(knownClientsOf(calls), func(k result.KnownClient) string { return k.Client })); len(known) > 0 {
		clients = []string{"used by " + listText(known, namedHosts)}
	} else if hasNoKnownClient(calls) {
		clients = []string{"no known client"}
	} else if all := v.podsOf(calls); all > 0 && idleWorkloads == 0 {
		clients = []string{"from " + count(all, "pod", "pods")}
	} else if pods+idleWorkloads > 0 && len(distinct(groups)) > 1 { // groups can overlap
		clients = []string{"from at least " + countWithIdle(pods, idleWorkloads, "pod", "pods")}
	} else if pods+idleWorkloads > 0 {
		clients = []string{"from " + countWithIdle(pods, idleWorkloads, "pod", "pods")}
	}
	return strings.TrimSuffix(shortHost(calls)+" ("+strings.Join(slices.Concat(clients, gateways), " and ")+")", " ()")
}

// podsOf counts the pods that send any of some requests inside the mesh. It returns 0 if their workloads do not determine
// the number, as for a request that affects only some replicas.
func (v *diffView) podsOf(calls []*result.CallChange) (total int) {
	counted := map[string]bool{}
	for _, c := range calls {
		if isViaGateway(c) {
			continue
		}
		if c.From.Name == "" || c.From.Namespace == "" {
			return 0
		}
		pods := 0
		for _, client := range v.clients[c.ClientGroup].Clients {
			pods += v.PodsByClient[client]
			if !counted[client] {
				counted[client] = true
				total += v.PodsByClient[client]
			}
		}
		if pods != c.Callers {
			return 0
		}
	}
	return total
}
