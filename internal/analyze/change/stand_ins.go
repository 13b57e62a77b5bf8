package change

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Doubt is a reason why the traffic data might include a request that a change breaks.
type Doubt struct {
	Record *traffic.Record // nil if the doubt concerns all of the data
	Gap    result.Gap
}

// trafficGaps returns the gaps of the doubts, each once.
func (a *Analysis) trafficGaps() []result.Gap {
	var gaps effect.Gaps
	for _, doubt := range a.doubts {
		if a.options.Traffic.Expired() { // the data has excused no failure, and an absent client might have been retired since
			doubt.Gap = result.Gap{Kind: result.Assumed, Object: doubt.Gap.Object, Text: "according to expired traffic data, " + doubt.Gap.Text}
		}
		gaps.Add(doubt.Gap)
	}
	return gaps.List
}

// standIns traces the requests of the observed clients that are not in the input.
type standIns struct {
	*classifier
	applyRules   func(*verdict) // applies the rules for outcomes, without traffic data
	outsiders    func() map[dependency.Client]*outsider
	destinations func() map[string][]*reach.Destination // by each host under which a proxy can report them
	results      map[standInRequest]bool
	byHost       map[string][]*finding // the failures and potential failures; set when all are known
}

// outsider is an observed client that the comparison does not have.
type outsider struct {
	mayLackProxy bool            // a CSV file lists it, or a server received its requests as plaintext
	standIns     []*reach.Client // built on first use
}

type standInRequest struct {
	client *reach.Client
	host   string
}

func newStandIns(c *classifier) *standIns {
	s := &standIns{classifier: c, results: map[standInRequest]bool{}}
	separate := &classifier{ // its gaps are not reported
		Comparison: c.Comparison, ctx: c.ctx, egress: c.egress, lostCallouts: c.lostCallouts, witnesses: c.witnesses, attachments: c.attachments,
	}
	s.applyRules = func(v *verdict) {
		for _, rule := range outcomeRules {
			rule(separate, v)
		}
	}
	s.outsiders = sync.OnceValue(s.findOutsiders)
	s.destinations = sync.OnceValue(s.indexDestinations)
	return s
}

func senderOf(r *traffic.Record) dependency.Client {
	return dependency.Client{Namespace: r.Namespace, Name: r.Workloads[0]}
}

func (s *standIns) findOutsiders() map[dependency.Client]*outsider {
	unidentified := dependency.Client{Namespace: unknownName, Name: unknownName}
	outsiders := map[dependency.Client]*outsider{unidentified: {mayLackProxy: true}}
	records := s.traffic.Records()
	for i := range records {
		r := &records[i]
		if !s.witnesses.ClientsOf(r).Empty() {
			continue
		}
		name := senderOf(r)
		use := s.dependencies[reach.Base].Coverage().Use(r)
		outsiders[name] = cmp.Or(outsiders[name], &outsider{})
		outsiders[name].mayLackProxy = outsiders[name].mayLackProxy || use.Listed || use.Plaintext || name.Name == unknownName
	}
	return outsiders
}

func (s *standIns) indexDestinations() map[string][]*reach.Destination {
	byHost := map[string][]*reach.Destination{}
	base := s.dependencies[reach.Base] // a trial has its own mesh, but shares this index
	for d := range s.MeshDestinations() {
		hosts := []string{d.Name(), dependency.ServiceHost(d.Name())}
		for _, view := range base.Views() {
			index := base.Hosts(view)
			for _, svc := range view.ServicesByHost(d.Name()) {
				hosts = append(hosts, index.LookUp(svc.ExternalName, svc.Namespace)...)
			}
			for _, vs := range index.RoutesMatching(d.Request.Host) {
				hosts = append(hosts, index.Destinations[vs]...)
			}
		}
		slices.Sort(hosts)
		for _, host := range slices.Compact(hosts) {
			byHost[host] = append(byHost[host], d)
		}
	}
	return byHost
}

// doubts checks the records whose client or host is uncertain against the complete findings.
func (s *standIns) doubts(findings []*finding) (doubts []Doubt) {
	s.byHost = map[string][]*finding{}
	var potential []result.CallChange
	for _, f := range findings {
		if f.Fate != unused && f.Fate != broken || f.key.isAssumed {
			continue
		}
		s.byHost[f.Host] = append(s.byHost[f.Host], f)
		for _, backend := range f.Before.AnsweredBy {
			s.byHost[backend.Service] = append(s.byHost[backend.Service], f)
		}
		if f.Fate == unused {
			potential = append(potential, f.CallChange)
		}
	}
	for r, gap := range s.traffic.TracedGaps(potential, s.affects) {
		doubts = append(doubts, Doubt{r, gap})
	}
	return doubts
}

// affects reports whether the change breaks requests from a record's client to a host, although no failure says so.
func (s *standIns) affects(r *traffic.Record, host string) bool {
	hasPotentialFailure := func(isClient func(*finding, *reach.Client) bool) bool {
		return slices.ContainsFunc(s.byHost[host], func(f *finding) bool {
			for id := range f.affected.All {
				if f.Fate == unused && isClient(f, s.Clients[id]) {
					return true
				}
			}
			return false
		})
	}
	if known := s.witnesses.ClientsOf(r); !known.Empty() {
		return slices.ContainsFunc(s.byHost[host], func(f *finding) bool { return f.Fate == unused && f.affected.Overlaps(known) })
	}
	if r.Passthrough && r.Host == unknownName && host != traffic.Unregistered {
		return r.Namespace != "" && s.losesPassthrough(senderOf(r), host)
	}
	if r.Namespace == "" || r.Workloads[0] == "" {
		return hasPotentialFailure(func(*finding, *reach.Client) bool { return true })
	}
	if hasPotentialFailure(func(f *finding, client *reach.Client) bool { return mightBe(r, f, client) }) {
		return true
	}
	isReported := slices.ContainsFunc(s.byHost[host], func(f *finding) bool { return f.Fate == broken })
	return !isReported && s.losesRequests(senderOf(r), host)
}

// mightBe reports whether an absent client might share the failure of another client, for a reason that no stand-in has.
// It can be a gateway under another name, and its service account and labels are unknown.
func mightBe(r *traffic.Record, f *finding, client *reach.Client) bool {
	pod := client.Pods[reach.Base]
	namespace, account := reach.ParsePrincipal(client.Sources[reach.Base].Principal)
	switch {
	case client.Kind == reach.GatewayClient && pod != nil && r.Namespace != unknownName && (pod.Placeholder() || pod.Namespace == r.Namespace):
		return true
	case !f.newDenial:
		return false
	case account != "":
		return namespace == r.Namespace
	}
	return pod != nil && pod.Namespace == r.Namespace
}

// isNewDenial reports whether a policy denies a request that arrives as before. A denial that follows from the client's
// own Sidecar does not show what the server accepts from others.
func (v *verdict) isNewDenial() bool {
	return isDenied(v.After.Worst) && !losesIdentity(v.Before.Worst, v.After.Worst)
}

func isDenied(p *dataplane.Path) bool {
	return p.Outcome.Reason == dataplane.DeniedByPolicy || p.Outcome.Reason == dataplane.BlockedByNetworkPolicy
}

// losesIdentity reports whether a request no longer has the client's certificate.
func losesIdentity(before, after *dataplane.Path) bool {
	hasIdentity := func(p *dataplane.Path) bool {
		return slices.ContainsFunc(p.Steps, func(s *dataplane.Step) bool { return hasCertificate(s.Flow) })
	}
	return hasIdentity(before) && !hasIdentity(after)
}

const unknownName = "unknown"

// affectedClients returns the names of the absent clients that use a host, and that the change affects.
func (s *standIns) affectedClients(host string) (names []string) {
	for _, name := range s.absent.names {
		namespace, workload, hasNamespace := strings.Cut(name, "/")
		client := dependency.Client{Namespace: namespace, Name: workload}
		if hasNamespace && s.traffic.Called(host, []string{name}) && s.losesRequests(client, host) {
			names = append(names, name)
		}
	}
	return names
}

// losesRequests reports whether a request to a host has a worse outcome for some stand-in of a client.
func (s *standIns) losesRequests(name dependency.Client, host string) bool {
	if len(s.destinations()[host]) == 0 {
		return false
	}
	return slices.ContainsFunc(s.clientsFor(name), func(client *reach.Client) bool {
		key := standInRequest{client, host}
		if _, known := s.results[key]; !known {
			s.results[key] = s.trace(name, client, host)
		}
		return s.results[key]
	})
}

// losesPassthrough reports whether a client's stand-in can no longer reach a server without a proxy by passthrough.
func (s *standIns) losesPassthrough(name dependency.Client, host string) bool {
	// The failures that follow from another client's Sidecar say nothing about the server.
	concernsServer := func(f *finding) bool {
		return f.Fate == unused && !f.After.Works && f.After.Reason != dataplane.RegistryOnly && !effect.IsServerDenial(f.After.Reason)
	}
	if !slices.ContainsFunc(s.byHost[host], concernsServer) {
		return false
	}
	for _, client := range s.clientsFor(name) {
		for _, d := range s.destinations()[host] {
			v := &verdict{Difference: reach.Difference{Client: client}}
			if !s.retrace(v, d.Request) || !increased(v.Before.Failed(), v.After.Failed()) {
				continue
			}
			if v.Before.Shares[dataplane.LeftMesh] > 0 && !v.Before.Worst.Last().Flow.At.InMesh() {
				return true
			}
		}
	}
	return false
}

func (s *standIns) trace(name dependency.Client, client *reach.Client, host string) (isWorse bool) {
	sendsTCP := len(s.traffic.TCPPorts(host, []string{name.Namespace + "/" + name.Name, traffic.UnknownClient})) > 0
	paths, hasAllPaths := s.traffic.Requests(host, []string{traffic.UnknownClient})
	isReplayed := client.Kind == reach.AnonymousPod && hasAllPaths && len(paths) > 0 // see replayUnidentified
	for _, d := range s.destinations()[host] {
		err := s.Explore(s.ctx, client, d, func(difference *reach.Difference) {
			isRequest := d.Name() == host || dependency.ServiceHost(d.Name()) == host ||
				slices.ContainsFunc(difference.Before.Paths, passesService(host))
			wasReplayed := isReplayed && difference.After.Worst.Outcome.Reason == dataplane.DeniedByPolicy
			if !isWorse && isRequest && !wasReplayed {
				isWorse = s.isWorse(difference, sendsTCP)
			}
		})
		if isWorse || err != nil {
			return true
		}
	}
	return false
}

// isWorse applies the rules for outcomes to the request of a stand-in.
func (s *standIns) isWorse(d *reach.Difference, sendsTCP bool) bool {
	before, after := d.Before.Worst, d.After.Worst
	if d.Client.Kind == reach.AnonymousPod {
		return increased(d.Before.Failed(), d.After.Failed()) && (sendsTCP || s.fitsPort(d))
	}
	// The real client has another identity, and the data shows that it gets through. It is affected if it no longer gets that far.
	if d.Before.AlwaysFails() && isDenied(before) {
		return stopsEarlier(before, after)
	}
	if d.Before.Equal(&d.After) && !d.Destination.Redeclared() {
		return false
	}
	v := &verdict{Difference: *d, traced: d.After}
	s.applyRules(v)
	return v.category == broken || v.category == passthrough || v.category == uncertain
}

// stopsEarlier reports whether a denied request no longer arrives at the policy as it did.
func stopsEarlier(before, after *dataplane.Path) bool {
	failsEarlier := after.Outcome.Failed() && !isDenied(after)
	losesBackend := before.Backend().Host != "" && after.Backend().Host == ""
	return failsEarlier || losesBackend || losesIdentity(before, after)
}

// clientsFor returns the stand-ins of a client.
func (s *standIns) clientsFor(name dependency.Client) []*reach.Client {
	o := cmp.Or(s.outsiders()[name], &outsider{})
	if o.standIns != nil {
		return o.standIns
	}
	if name.Namespace != unknownName {
		o.standIns = s.meshClients(name)
	}
	if len(o.standIns) == 0 || o.mayLackProxy {
		source := dataplane.Source{Address: calls.Caller}
		o.standIns = append(o.standIns, &reach.Client{Kind: reach.AnonymousPod, Sources: [2]dataplane.Source{source, source}})
	}
	return o.standIns
}

// meshClients returns the stand-ins that have a sidecar or use ambient mode, like the other workloads of their namespace.
func (s *standIns) meshClients(name dependency.Client) (clients []*reach.Client) {
	neighbor := s.neighborIn(name.Namespace)
	if neighbor == nil {
		return nil
	}
	labelSets := s.dependencies[reach.Base].StandInLabels(name)
	if inHead := s.dependencies[reach.Head].StandInLabels(name); len(inHead) > len(labelSets) {
		labelSets = inHead
	}
	for _, labels := range labelSets {
		var pods [2]*dataplane.Pod
		for side, network := range s.Networks {
			model := neighbor.Pods[side]
			if model.Ambient {
				pods[side] = network.AddAmbientStandIn(model, name.Namespace, name.Name)
			} else {
				pods[side] = network.AddStandIn(dependency.NewStandIn(model.Proxy(), name, labels))
			}
		}
		clients = append(clients, reach.ClientOf(pods))
	}
	return clients
}

// neighborIn returns a workload that is in the mesh, preferably of a namespace. It can be nil.
func (s *standIns) neighborIn(namespace string) (neighbor *reach.Client) {
	for _, client := range s.Clients {
		switch {
		case !client.StaysInMesh():
		case client.Pods[reach.Base].Namespace == namespace:
			return client
		case neighbor == nil || neighbor.Pods[reach.Head].Ambient && client.Pods[reach.Head].HasProxy():
			neighbor = client
		}
	}
	return neighbor
}
