package reach

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// LostCallouts returns the proxies' own connections that start to fail. One difference has all sidecars that lose a callout.
func (c *Comparison) LostCallouts() (list []*Difference) {
	if len(c.Networks[Head].Callouts()) == 0 {
		return nil
	}
	type key struct {
		callout   *dataplane.Callout
		isAssumed bool
	}
	ofSidecars := map[key]*Difference{}
	for _, client := range slices.Concat(c.Clients[:c.listed], c.waypoints()) {
		if !client.Pods[Base].HasProxy() || !client.Pods[Head].HasProxy() {
			continue
		}
		for _, callout := range c.Networks[Head].Callouts().Of(client.Pods[Head].Proxy()) {
			if !c.loses(client, callout) {
				continue
			}
			if known := ofSidecars[key{callout, client.IsAssumed()}]; known != nil && client.Kind == Workload {
				known.Clients.Add(client.ID)
				continue
			}
			d := c.lostCallout(client, callout)
			if d == nil {
				continue
			}
			list = append(list, d)
			if client.Kind == Workload {
				ofSidecars[key{callout, client.IsAssumed()}] = d
			}
		}
	}
	return list
}

// loses reports whether a proxy loses the cluster of a callout, or a filter's service stops responding.
func (c *Comparison) loses(client *Client, callout *dataplane.Callout) bool {
	head, pod := c.Networks[Head], client.Pods[Head]
	if callout.Dormant || !c.Networks[Base].HasClusterFor(client.Pods[Base], callout) {
		return false
	}
	if !head.HasClusterFor(pod, callout) {
		return head.Uses(pod.Proxy(), callout)
	}
	isSearched := callout.Source.IsZero() || client.Kind == Workload && callout.Host != "" // as a host that the workload needs
	// On a TLS port, the search has only the connections that an application encrypts.
	if callout.Traced || isSearched && !callout.HasTLSPort(pod.Proxy().View) {
		return false
	}
	trace := func(side int) *Summary {
		r := callout.Request()
		r.Source = client.Pods[side].Source()
		r.Source.External = false
		paths, _ := c.Networks[side].Trace(r) // both meshes have the client
		return new(Summarize(paths))
	}
	after := trace(Head)
	if callout.IsPicker && LosesTLS(trace(Base), after) {
		return true
	}
	if !failsCallout(after) || after.Worst.Outcome.Reason == dataplane.DeniedByPolicy || head.Doubt(after.Worst).Placeholder {
		return false
	}
	return !failsCallout(trace(Base)) && head.Uses(pod.Proxy(), callout)
}

// LosesTLS reports whether a proxy stops originating TLS. An endpoint picker usually serves only TLS.
func LosesTLS(base, head *Summary) bool {
	before, after, changed := ChangedHandling(base, head)
	return changed && before.TLS && !after.TLS
}

// failsCallout also counts plaintext to a TLS port, as the model of external authorization does.
func failsCallout(s *Summary) bool {
	return s.AlwaysFails() || s.Worst.Outcome.Reason == dataplane.PlaintextToTLSPort
}

// waypoints returns a client, without an ID, for each waypoint that both meshes have.
func (c *Comparison) waypoints() (clients []*Client) {
	byName := map[string]*Client{}
	for _, pod := range c.Networks[Head].Pods() {
		if !pod.IsWaypoint() {
			continue
		}
		name := WorkloadName(pod)
		if byName[name] == nil {
			byName[name] = &Client{Kind: System, Pods: [2]*dataplane.Pod{c.Networks[Base].Pod(pod.Source()), pod}}
			clients = append(clients, byName[name])
		}
		byName[name].Replicas++
	}
	return clients
}

// lostCallout returns nil if the connection was known to fail already.
func (c *Comparison) lostCallout(client *Client, callout *dataplane.Callout) *Difference {
	d := &Destination{Request: callout.Request()}
	if !c.wants(d) {
		return nil
	}
	if client.Kind != Workload { // the proxy itself is the client, not those whose requests it forwards
		client = &Client{Kind: System, Pods: client.Pods, Replicas: client.Replicas}
		for side, pod := range client.Pods {
			client.Sources[side] = pod.Source()
			client.Sources[side].External = false
			client.Sources[side].System = dataplane.SystemClient(WorkloadName(pod))
		}
	}
	var summaries [2]Summary
	for side, network := range c.Networks {
		paths, _ := network.Trace(client.Request(d.Request, side)) // both meshes have the client
		summaries[side] = Summarize(paths)
	}
	if d.Request.Port == 0 { // an EnvoyFilter added the cluster, so only its endpoint has an address
		to := summaries[Base].Worst.Authorizer()
		d.Request.Host = to.Host
		d.Request.Port = to.Port
	}
	// The traced request has an invented path, so a policy that denies it proves nothing.
	isInvented := summaries[Base].Worst.Outcome.Reason == dataplane.DeniedByPolicy && !callout.Source.IsZero()
	if summaries[Base].AlwaysFails() && !isInvented && c.Networks[Base].Doubt(summaries[Base].Worst).Text == "" {
		return nil
	}
	if client.Kind == System {
		c.addClient(client)
	}
	return &Difference{
		Destination: d, Request: client.Request(d.Request, Base), Client: client, Clients: SetOf(client.ID),
		Before: summaries[Base], After: summaries[Head],
	}
}
