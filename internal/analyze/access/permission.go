package access

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// sample is a traced request, reduced to what a description needs.
type sample struct {
	method  string   // empty if no rule distinguishes methods
	details []string // sorted; see detailsOf
	share   float64  // that gets through
}

// sampleSet has the samples of a group.
type sampleSet struct {
	hosts  []string
	byHost map[string]map[string][]sample // by host and path
}

func (set *sampleSet) add(g *reach.Group, r *dataplane.Request, testsMethod bool, share float64) {
	s := sample{details: detailsOf(r), share: share}
	if testsMethod {
		s.method = reach.MethodOf(r)
	}
	if set.byHost == nil {
		set.byHost = map[string]map[string][]sample{}
	}
	host := hostOf(g, r)
	if set.byHost[host] == nil {
		set.hosts = append(set.hosts, host)
		set.byHost[host] = map[string][]sample{}
	}
	path, _, _ := strings.Cut(r.Path, "?")
	set.byHost[host][path] = append(set.byHost[host][path], s)
}

// hasUnknownToken reports whether the search added a token that a proxy does not know, or a header in its place.
func hasUnknownToken(r *dataplane.Request, paths []dataplane.Path) bool {
	return dataplane.Worst(paths).Outcome.Reason == dataplane.InvalidToken && len(detailsOf(r)) > 0
}

// allowedOnlyIn describes the requests of a group that get through in one mesh, and fail in the other.
func allowedOnlyIn(g *reach.Group, side, other int) []result.AllowedRequests {
	var samples sampleSet
	for _, t := range g.Traces {
		here, there := reach.Summarize(t.Paths[side]), reach.Summarize(t.Paths[other])
		share := max(0, there.Failed()-here.Failed())
		if share > reach.Epsilon || !hasUnknownToken(&t.Request, t.Paths[side]) {
			samples.add(g, &t.Request, t.TestsMethod, share)
		}
	}
	if len(samples.hosts) == 0 {
		return nil
	}
	return allowedByHost(g, samples.hosts, samples.byHost)
}

// permissionOf describes which requests of a group get through in one mesh. arrives selects the paths that count.
func permissionOf(g *reach.Group, side int, arrives func(*dataplane.Path) bool) (p result.Permission) {
	var samples sampleSet
	some, all := false, true
	for _, t := range g.Traces {
		share := shareOf(t.Paths[side], arrives, &p)
		if share < reach.Epsilon && hasUnknownToken(&t.Request, t.Paths[side]) {
			continue
		}
		some, all = some || share > reach.Epsilon, all && share > 1-reach.Epsilon
		samples.add(g, &t.Request, t.TestsMethod, share)
	}
	slices.Sort(p.Perhaps)
	p.Perhaps = slices.Compact(p.Perhaps)
	atGateway := g.Client.Kind == reach.GatewayClient
	if some && (!all || atGateway) {
		p.Allowed = allowedByHost(g, samples.hosts, samples.byHost)
	}
	switch {
	case p.DependsOn != "":
		p.Access = result.AccessUnknown
	case !some:
		p.Access = result.AccessNone
	case all && (!atGateway || g.Destination.Pattern == "*"):
		p.Access = result.AccessAll
	default:
		p.Access = result.AccessSome
	}
	return p
}

// shareOf returns the share of a request that gets through, and adds to p what that depends on.
func shareOf(paths []dataplane.Path, arrives func(*dataplane.Path) bool, p *result.Permission) (share float64) {
	for i := range paths {
		switch path := &paths[i]; {
		case path.Outcome.Failed() || !arrives(path):
		case path.Outcome.Reason == dataplane.UndeclaredPort:
			const format = "whether the application listens on port %d, which no container declares"
			p.DependsOn = cmp.Or(p.DependsOn, fmt.Sprintf(format, path.Outcome.ContainerPort))
		case path.Outcome.Verdict() == dataplane.Unknown:
			p.DependsOn = cmp.Or(p.DependsOn, path.Outcome.Details, "a feature that is not modeled")
		default:
			share += path.Share
			for step := range path.Proxies() {
				p.Perhaps = append(p.Perhaps, step.Envoy.Perhaps...)
			}
		}
	}
	return share
}

// hostOf returns the host or wildcard that a request stands for. At a gateway, it includes an unusual port, or one in the Host header.
func hostOf(g *reach.Group, r *dataplane.Request) string {
	host := r.Host
	if host == g.Destination.Request.Host {
		host = g.Destination.Name()
	}
	if g.Client.Kind != reach.GatewayClient {
		return cmp.Or(r.Header.Get("Host"), host)
	}
	if !reach.IsWebPort(r.Port) || r.Header.Get("Host") != "" {
		return net.JoinHostPort(host, strconv.Itoa(r.Port))
	}
	return host
}

// allowedByHost generalizes the samples of each host. The first host is the destination's own name.
func allowedByHost(g *reach.Group, hosts []string, samples map[string]map[string][]sample) (allowed []result.AllowedRequests) {
	byHost := make([][]result.AllowedRequests, len(hosts))
	var exceptions []string
	for i, host := range hosts {
		if byHost[i] = allowedRequests(samples[host]); fmt.Sprint(byHost[i]) != fmt.Sprint(byHost[0]) {
			exceptions = append(exceptions, host)
		}
	}
	if g.Client.Kind == reach.GatewayClient { // its hosts are always named
		exceptions = append(exceptions, g.Destination.Exceptions()...)
	} else if len(exceptions) == 0 {
		return byHost[0]
	}
	isWildcard := strings.HasPrefix(hosts[0], "*")
	for i, host := range hosts {
		if i > 0 && isWildcard && !slices.Contains(exceptions, host) {
			continue
		}
		for _, a := range byHost[i] {
			if a.Hosts = []string{host}; i == 0 && isWildcard && len(exceptions) > 0 {
				a.Conditions = append(slices.Clip(a.Conditions), exceptHosts(exceptions))
			}
			allowed = append(allowed, a)
		}
	}
	return mergeHosts(allowed)
}

func exceptHosts(hosts []string) string {
	const maxNamed = 10
	if len(hosts) > maxNamed {
		return fmt.Sprintf("excluding %d hosts that have their own routes or policies", len(hosts))
	}
	return "not for host " + strings.Join(hosts, " or ")
}

// mergeHosts joins the entries that differ only in their hosts.
func mergeHosts(list []result.AllowedRequests) (merged []result.AllowedRequests) {
	positions := map[string]int{}
	for _, a := range list {
		hosts := a.Hosts
		a.Hosts = nil
		key := fmt.Sprint(a)
		if _, known := positions[key]; !known {
			positions[key], merged = len(merged), append(merged, a)
		}
		for _, host := range hosts {
			if m := &merged[positions[key]]; !slices.Contains(m.Hosts, host) {
				m.Hosts = append(m.Hosts, host)
			}
		}
	}
	return merged
}

// allowedRequests generalizes the samples of one host, which are keyed by path.
func allowedRequests(samples map[string][]sample) (allowed []result.AllowedRequests) {
	methods := methodsIn(samples)
	type variant struct{ way, method string }
	works := map[variant]map[string]bool{} // by path
	ways := map[string]bool{}
	for path, list := range samples {
		for _, method := range methods {
			for _, way := range waysFor(list, method) {
				v := variant{way, method}
				if ways[way] = true; works[v] == nil {
					works[v] = map[string]bool{}
				}
				works[v][path] = true
			}
		}
	}
	paths := slices.Sorted(maps.Keys(samples))
	for _, way := range slices.Sorted(maps.Keys(ways)) {
		var sets []pathSet
		methodsOf := map[string][]string{}
		for _, method := range methods {
			for _, set := range pathSets(paths, works[variant{way, method}]) {
				key := fmt.Sprint(set)
				if methodsOf[key] = append(methodsOf[key], method); len(methodsOf[key]) == 1 {
					sets = append(sets, set)
				}
			}
		}
		for _, set := range sets {
			a := requirementsOf(way)
			a.Paths, a.NotPaths, a.Methods = set.paths, set.except, methodsOf[fmt.Sprint(set)]
			if included := a.Methods; slices.Contains(included, reach.OtherMethod) {
				a.Methods, a.NotMethods = nil, slices.DeleteFunc(slices.Clone(methods), func(m string) bool { return slices.Contains(included, m) })
			}
			allowed = append(allowed, a)
		}
	}
	return allowed
}

// methodsIn returns the methods that were tried, and the one that stands for all others.
func methodsIn(samples map[string][]sample) []string {
	methods := map[string]bool{reach.OtherMethod: true}
	for _, list := range samples {
		for i := range list {
			methods[cmp.Or(list[i].method, reach.OtherMethod)] = true
		}
	}
	return slices.Sorted(maps.Keys(methods))
}

// waysFor returns the ways in which a request with one path and method gets through. A way is a list of conditions, one per line.
func waysFor(list []sample, method string) (ways []string) {
	if !slices.ContainsFunc(list, func(s sample) bool { return s.method == method }) {
		method = reach.OtherMethod
	}
	list = slices.DeleteFunc(slices.Clone(list), func(s sample) bool { return s.method != "" && s.method != method })
	for _, s := range list {
		simpler := func(other sample) bool {
			return isStrictSubset(other.details, s.details) && other.share > s.share-reach.Epsilon
		}
		if s.share < reach.Epsilon || slices.ContainsFunc(list, simpler) {
			continue
		}
		conditions := slices.Clone(s.details)
		var blocked [][]string // the details that make the request fail if they are added
		for _, other := range list {
			if other.share < reach.Epsilon && isStrictSubset(s.details, other.details) {
				blocked = append(blocked, slices.DeleteFunc(slices.Clone(other.details), func(d string) bool { return slices.Contains(s.details, d) }))
			}
		}
		for _, added := range blocked {
			if !slices.ContainsFunc(blocked, func(fewer []string) bool { return isStrictSubset(fewer, added) }) {
				conditions = append(conditions, "not "+strings.Join(added, " and "))
			}
		}
		if s.share < 1-reach.Epsilon {
			conditions = append(conditions, fmt.Sprintf("for %.3g%% of requests", 100*s.share))
		}
		slices.Sort(conditions)
		ways = append(ways, strings.Join(slices.Compact(conditions), "\n"))
	}
	return ways
}

func isStrictSubset(few, many []string) bool {
	return len(few) < len(many) && !slices.ContainsFunc(few, func(s string) bool { return !slices.Contains(many, s) })
}
