package change

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// replayKey is equal for the simulated requests of one client that differ only in their path.
type replayKey struct {
	destination *reach.Destination
	client      int
	details     string
}

// narrowToRequests checks the recorded requests of each client that uses a host, and returns the verdicts for those that start to fail.
// If the data has all of a client's requests, the simulated one counts as unused.
func (c *classifier) narrowToRequests(v *verdict, usage *dependency.Usage) (failures []*verdict) {
	hosts, relayed := c.witnesses.ReportedHosts(v.request())
	if relayed {
		return nil
	}
	var replayed reach.Set
	for id := range usage.Observed.All {
		found, conclusive := c.replayObserved(v, c.Clients[id], hosts)
		failures = append(failures, found...)
		if conclusive && c.witnesses.CoversPaths(c.Clients[id]) {
			replayed.Add(id)
		}
	}
	if !replayed.Empty() {
		usage.Observed = usage.Observed.Without(replayed)
		replayed.AddAll(usage.Unused)
		usage.Unused = replayed
		usage.Witnesses = append(usage.Witnesses, "the recorded paths")
	}
	return failures
}

// replayObserved replaces a simulated failure with the client's observed requests. Traffic data has no headers or tokens,
// so each replayed request keeps those of the simulated one. It returns the verdicts for the requests that start to fail.
// conclusive is false if the data does not show which requests the client sends.
func (c *classifier) replayObserved(v *verdict, client *reach.Client, hosts []string) (failures []*verdict, conclusive bool) {
	d := v.Destination
	sniffed := v.Request.Scheme == dataplane.TCP && d.Ports[reach.Base] != nil && d.Ports[reach.Base].Protocol.IsAuto()
	if v.after != nil || client.Kind == reach.System || !v.Request.Scheme.IsHTTP() && !sniffed {
		return nil, false
	}
	r := &v.Request
	_, query, _ := strings.Cut(r.Path, "?")
	key := replayKey{d, client.ID, fmt.Sprint(r.Scheme, r.Host, r.Method, r.Header, r.Source.Address, query)}
	if conclusive, replayed := c.replayed[key]; replayed { // its failures were already returned
		return nil, conclusive
	}
	c.replayed[key] = false
	requests, conclusive := c.observedRequests(client, hosts)
	if !conclusive {
		return nil, false
	}
	if sniffed { // the client is known to use HTTP
		c.replayed[key] = true
		return nil, true
	}
	for i, host := range hosts {
		for _, observed := range requests[i] {
			replay, ok := c.replay(v, client, observed, query)
			// A proxy logs the service that it routed to. If the path does not lead there, it is not the one that the client sent.
			if !ok || host != hosts[0] && !slices.ContainsFunc(replay.Before.Paths, passesService(host)) {
				return failures, false
			}
			// One failure of an observed request is enough. The search tries the request without details first.
			found := replayKey{d, client.ID, "failed " + reach.MethodOf(&replay.Request) + " " + observed.Path}
			if increased(replay.Before.Failed(), replay.After.Failed()) && !c.replayed[found] {
				c.replayed[found], failures = true, append(failures, c.withoutPrivateData(replay))
			}
		}
	}
	c.replayed[key] = true
	return failures, true
}

// observedRequests returns the requests of a client for each host. complete is false if it might send others.
func (c *classifier) observedRequests(client *reach.Client, hosts []string) (requests [][]traffic.Request, complete bool) {
	names := dependency.WorkloadNames(client)
	if !reportsTraffic(client) {
		names = append(names, traffic.UnknownClient)
	}
	requests = make([][]traffic.Request, len(hosts))
	for i, host := range hosts {
		if requests[i], complete = c.traffic.Requests(host, names); !complete {
			return nil, false
		}
	}
	return requests, slices.ContainsFunc(requests, func(list []traffic.Request) bool { return len(list) > 0 })
}

// reportsTraffic reports whether a client has a proxy that records its requests. Otherwise, only the server can.
func reportsTraffic(client *reach.Client) bool {
	return client.Kind == reach.NamedPrincipal || client.Kind == reach.GatewayClient || client.Pods[reach.Base].HasProxy()
}

func passesService(host string) func(dataplane.Path) bool {
	return func(p dataplane.Path) bool {
		return slices.ContainsFunc(p.Steps, func(s *dataplane.Step) bool { return s.Backend().Host == host })
	}
}

func (c *classifier) replay(v *verdict, client *reach.Client, observed traffic.Request, query string) (replay *verdict, ok bool) {
	r := client.Request(v.Request, reach.Base)
	if r.Path = observed.Path; query != "" {
		r.Path += "?" + query
	}
	if r.Method = cmp.Or(observed.Method, r.Method); r.Method == http.MethodGet || r.Scheme.IsGRPC() {
		r.Method = ""
	}
	replay = &verdict{category: broken, observed: true, observedRequest: true}
	replay.Difference = reach.Difference{Destination: v.Destination, Request: r, Client: client, Clients: reach.SetOf(client.ID)}
	replay.observedMethod = observed.Method
	return replay, c.retrace(replay, r)
}

// nameObservedHosts replaces each observed request to "any unknown host" with one for each host in the traffic data.
func nameObservedHosts(d *result.Diff, seen *traffic.Seen) {
	if seen == nil {
		return
	}
	groups, named := d.ClientsByGroup(), make([]result.CallChange, 0, len(d.Calls))
	for _, c := range d.Calls {
		var endpoints []traffic.Endpoint
		if c.Seen && c.Call.Host == traffic.Unregistered && c.From.Kind != result.Router {
			endpoints = seen.UnregisteredEndpoints(withoutClusters(groups[c.ClientGroup].Clients))
		}
		if len(endpoints) == 0 {
			named = append(named, c)
		}
		for _, endpoint := range endpoints {
			named = append(named, forEndpoint(c, endpoint))
		}
	}
	d.Calls = named
}

func withoutClusters(clients []string) []string {
	names := make([]string, len(clients))
	for i, client := range clients {
		names[i], _, _ = strings.Cut(client, "@")
	}
	return names
}

func forEndpoint(c result.CallChange, endpoint traffic.Endpoint) result.CallChange {
	if endpoint.Host == traffic.Unregistered {
		return c
	}
	if i := slices.IndexFunc(c.Requests, func(r result.AffectedRequest) bool { return r.Port == endpoint.Port }); i >= 0 {
		c.Call = c.Requests[i].Call
	} else if endpoint.Port != 0 {
		c.Call = result.Call{Protocol: string(dataplane.TCP), Port: endpoint.Port}
	}
	if c.Host, c.Call.Host = endpoint.Host, endpoint.Host; c.Call.SNI != "" {
		c.Call.SNI = endpoint.Host
	}
	c.Alike, c.Requests = 0, []result.AffectedRequest{{Call: c.Call}}
	return c
}
