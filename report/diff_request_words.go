package report

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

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

// targetsOf names the hosts of some requests. It adds the paths, methods and headers if only those are affected.
func (v *diffView) targetsOf(calls []*result.CallChange) (targets []string) {
	for _, ofHost := range groupBy(calls, hostOfCall) {
		for _, part := range v.partsOf(ofHost) {
			if hostOfCall(ofHost[0]) == "*" && part.path != "" {
				part.path = " at " + part.path
			}
			targets = append(targets, hostWithPort(ofHost)+part.path+part.condition)
		}
	}
	return targets
}

// partsOf returns the parts of one host to which some requests go. There is at least one.
func (v *diffView) partsOf(ofHost []*result.CallChange) (parts []hostPart) {
	first := ofHost[0]
	isOutage := first.Fate == result.CallFails // its headline precedes the rows
	isUnlisted := hostOfCall(first) == "*" && !isViaGateway(first)
	if v.showsAsAccess(first) && !isOutage || isUnlisted {
		return []hostPart{{}}
	}
	for _, same := range groupBy(ofHost, func(c *result.CallChange) [2]string { return [2]string{c.After.Text, conditionOf(c)} }) {
		for _, c := range same {
			for _, path := range pathsOf(c, same) {
				part := hostPart{strings.TrimSuffix(path, "/"), conditionOf(c)}
				if part == (hostPart{}) && !c.SparesSomePaths {
					return []hostPart{{}}
				}
				parts = append(parts, part)
			}
		}
	}
	all := sets.New(parts...)
	if all.Has(hostPart{}) {
		return []hostPart{{condition: " apart from some paths"}}
	}
	parts = slices.DeleteFunc(distinct(parts), func(part hostPart) bool { return part.condition != "" && all.Has(hostPart{path: part.path}) })
	if len(distinct(mapped(parts, func(part hostPart) string { return part.path }))) > namedPaths {
		return []hostPart{{condition: " at several paths"}}
	}
	return parts
}

// namedPaths keeps one host from displacing the others. A policy with many patterns gets a made-up path for each.
const namedPaths = 4

// pathsOf returns the shortestPath of an entry, and the paths of its other requests that do not start with an earlier one.
func pathsOf(c *result.CallChange, alike []*result.CallChange) []string {
	paths := []string{shortestPath(c, alike)}
	for _, path := range slices.Sorted(slices.Values(mapped(c.Requests, func(r result.AffectedRequest) string { return r.Path }))) {
		path, _, _ = strings.Cut(path, "?")
		isCovered := func(earlier string) bool {
			earlier, _, _ = strings.Cut(strings.ToLower(earlier), "?")
			return strings.HasPrefix(strings.ToLower(path), strings.TrimSuffix(earlier, "/"))
		}
		if !slices.ContainsFunc(paths, isCovered) {
			paths = append(paths, path)
		}
	}
	return paths
}

// hostPart selects some requests to a host. The zero value is all of them.
type hostPart struct{ path, condition string }

// conditionOf names the methods and headers that every request of an entry has, as in " with a header such as x-beta: on".
// A value is only an example, because a rule can match a prefix, a pattern or any value.
func conditionOf(c *result.CallChange) string {
	var methods, words []string
	for _, r := range c.Requests {
		if len(r.Methods) == 0 {
			methods = nil
			break
		}
		methods = append(methods, r.Methods...)
	}
	methods = distinct(methods)
	if len(methods) > 0 && len(methods) <= namedHosts {
		words = append(words, "method "+strings.Join(methods, " or "))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Call.Headers)) {
		lacksHeader := func(r result.AffectedRequest) bool { return r.Headers[name] == "" }
		switch {
		case slices.ContainsFunc(c.Requests, lacksHeader), strings.EqualFold(name, "host"):
		case strings.EqualFold(name, "authorization"): // its value is invented
			words = append(words, "a token")
		default:
			words = append(words, "a header such as "+strings.ToLower(name)+": "+c.Call.Headers[name])
		}
	}
	if len(words) == 0 {
		return ""
	}
	return " with " + strings.Join(words, " and ")
}

// hostWithPort adds the ports of some requests to one host, unless they are HTTP requests to a port that exists.
func hostWithPort(calls []*result.CallChange) string {
	var ports []string
	for _, c := range calls {
		isDefault := c.Call.Port == 80 || c.Call.Port == 443
		isConnection := c.Call.Protocol == "tcp" || c.Call.Protocol == "tls"
		mayLackPort := isUnreachable(c) || c.After.Reason == "NoServicePort"
		if isDefault || !isConnection && !mayLackPort {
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

// targetWithClients adds who sends the requests to one host, as in "cart.shop (used by shop/web)".
func (v *diffView) targetWithClients(calls []*result.CallChange) string {
	inside := slices.DeleteFunc(slices.Clone(calls), isViaGateway)
	var clients []string
	switch known := knownClientNames(calls); {
	case len(known) > 0:
		clients = []string{"used by " + listText(known, namedClients)}
	case hasNoKnownClient(calls) && len(formerClientsOf(calls)) > 0:
		clients = []string{"used by " + listText(formerClientsOf(calls), namedClients) + " until this change"}
	case hasNoKnownClient(calls):
		clients = []string{"no known client"}
	case len(inside) > 0 && !hasNoKnownClient(inside):
		clients = []string{"from " + v.clientNames(inside)}
	}
	if i := slices.IndexFunc(calls, isViaGateway); i >= 0 && calls[i].From.AssumedGateway {
		clients = append(clients, "via an assumed gateway")
	} else if i >= 0 {
		clients = append(clients, "via a gateway")
	}
	return listText(v.targetsOf(calls), namedHosts) + " (" + strings.Join(clients, " and ") + ")"
}

// rowClientNames describes the clients of a row. Its requests can have more, because several rows can summarize one request.
func (v *diffView) rowClientNames(row *result.AccessChange) string {
	return v.clientNames(mapped(v.callsOf(row), func(c *result.CallChange) *result.CallChange {
		own := *c
		own.ClientGroup = row.ClientGroup
		return &own
	}))
}

// clientNames describes the clients of some requests, without pod counts.
func (v *diffView) clientNames(calls []*result.CallChange) string {
	var names, exceptions []string
	hasAll := false // apart from the exceptions
	for _, c := range calls {
		switch group := v.clients[c.ClientGroup]; {
		case isViaGateway(c), c.From.Name == "" && (c.From.Kind == result.Router || v.usesLoadBalancer(c)):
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
	for i, name := range names {
		if name == result.PodsWithoutProxy {
			names[i] = "pods without a proxy"
		}
	}
	if !hasAll {
		return listText(distinct(names), namedClients)
	}
	isGone := !slices.Contains(mapped(calls, usesOldAddress), false) // also for the server itself, which is not presumed to be a client
	exceptions = slices.DeleteFunc(exceptions, func(name string) bool { return isGone || slices.Contains(names, name) })
	others := slices.DeleteFunc(distinct(names), func(name string) bool { return strings.Contains(name, "/") }) // not workloads
	all := strings.TrimSuffix("every workload except "+strings.Join(exceptions, ", "), " except ")
	return strings.Join(append(others, all), " and ")
}
