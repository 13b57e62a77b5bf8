package change

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unique"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// finding is a set of requests with the same destination, outcomes and causes.
type finding struct {
	result.CallChange // with the example that is easiest to read
	key               findingKey

	searched *reach.Destination // of the first request

	clients   reach.Set
	affected  reach.Set // like clients, but a preview also has it for a potential failure
	outsiders int
	counter   *clientCounter
	requests  map[unique.Handle[requestKey]]bool // handles are small, and a map reserves room for eight keys
	distance  int                                // of the example's client from the destination; see collector.nearest
	clientID  int                                // of the example; breaks ties, so that the order of the search does not matter
	rank      [3]int
	shared    []string // see blamed
	newDenial bool     // see verdict.isNewDenial
	withdrawn bool     // see dataplane.Path.IsWithdrawn

	names         *reach.Names // of all clients
	outsiderNames []string
}

// subject is what a finding is about.
type subject struct {
	host   string
	port   int
	causes string
}

type findingKey struct {
	subject
	category             result.CallFate
	clientKind, protocol string
	before, after        string // findings that would read the same are merged
	lostProtection       string
	bypassedGateway      string
	newDestination       string
	secondFault          result.OutcomeReason
	ambient              bool // of the clients
	observedRequest      bool
	gainedMutualTLS      bool
	isUnknown            bool // whether the clients send the request
	isAssumed            bool // see classifier.isAssumed
}

type requestKey struct {
	host                          string
	port                          int
	method, path, headers, client string
}

// collector merges verdicts into findings as they arrive, so that their traces can be freed.
type collector struct {
	*reach.Comparison
	preview     bool // see Preview
	isReported  bool // the findings need their causes and all their requests
	byKey       map[findingKey]*finding
	list        []*finding
	sets        reach.SetPool
	inNamespace map[string][]*reach.Client

	dependencies [2]*dependency.Index
}

func newCollector(comparison *reach.Comparison, isReported bool) *collector {
	c := &collector{
		Comparison: comparison, isReported: isReported, byKey: map[findingKey]*finding{}, inNamespace: map[string][]*reach.Client{},
	}
	for _, client := range c.Clients {
		if client.Kind == reach.Workload {
			namespace := client.Pods[reach.Head].Namespace
			c.inNamespace[namespace] = append(c.inNamespace[namespace], client)
		}
	}
	return c
}

// describe returns a verdict as an example of a finding, with its nearest client and the distance of that client.
func (c *collector) describe(v *verdict) (example result.CallChange, client *reach.Client, distance int) {
	described := describeRequest(&v.Difference)
	client, distance = c.nearest(v, &described)
	example = result.CallChange{
		Fate: v.category, From: describeClient(cmp.Or(v.replacement, client)), Call: described,
		LostProtection: v.lostProtection, SecondFault: v.secondFault, GainedMutualTLS: v.gainsMutualTLS(),
		Before: reportedOutcome(v.before, &v.Before), After: reportedOutcome(v.after, &v.After),
		Causes: v.blamed.Causes, Together: v.blamed.Together, Suspects: v.blamed.suspects, BypassedGateway: v.bypassedGateway,
		NewDestination: newDestinationOf(v),
	}
	if len(v.outsiders) > 0 {
		example.From.Namespace, example.From.Name, _ = strings.Cut(v.outsiders[0], "/")
	}
	if v.category == passthrough && v.missing.Reason != "" && altersTraffic(v.Before.Worst) {
		example.After.Text += ", which skips a rewrite, header edit, routing rule or tunnel"
	}
	return example, client, distance
}

func findingKeyOf(v *verdict, example *result.CallChange) findingKey {
	call := &example.Call
	key := findingKey{
		subject:  subject{hostOf(&v.Difference), call.Port, causesKey(example)},
		category: v.category, clientKind: example.From.Kind, protocol: call.Protocol,
		before: example.Before.Text, after: example.After.Text, lostProtection: v.lostProtection, ambient: example.From.Ambient,
		secondFault: v.secondFault, gainedMutualTLS: example.GainedMutualTLS, bypassedGateway: v.bypassedGateway,
		observedRequest: v.observedRequest, isUnknown: v.missing.Reason != "", isAssumed: v.isAssumed, newDestination: example.NewDestination,
	}
	if call.Host == traffic.Unregistered && !v.Request.Source.External { // one finding for all unknown hosts
		key.port, key.protocol = 0, ""
	}
	return key
}

func requestKeyOf(call *result.Call) requestKey {
	request := requestKey{host: call.Host, port: call.Port, method: call.Method, path: call.Path, client: call.Client}
	if len(call.Headers) > 0 {
		request.headers = fmt.Sprint(call.Headers)
	}
	return request
}

func (c *collector) add(v *verdict) {
	example, client, distance := c.describe(v)
	call := &example.Call
	key := findingKeyOf(v, &example)
	f := c.byKey[key]
	if f == nil {
		f = &finding{CallChange: example, key: key, distance: distance, clientID: client.ID, requests: map[unique.Handle[requestKey]]bool{}}
		c.byKey[key], c.list, f.Call.Client = f, append(c.list, f), c.clientAddress(v, call)
		f.setExample(v)
		f.shared = v.blamed.shared
		f.searched = v.Destination
	} else if cmp.Or(distance-f.distance, compareExamples(call, &f.Call), client.ID-f.clientID) < 0 {
		f.From, f.Call, f.Before, f.After, f.distance = example.From, example.Call, example.Before, example.After, distance
		f.Call.Client, f.clientID = c.clientAddress(v, call), client.ID
		f.setExample(v)
	}
	f.clients = c.sets.Union(f.clients, v.Clients)
	f.Seen, f.outsiders = f.Seen || v.observed, max(f.outsiders, len(v.outsiders))
	f.Presumed = f.Presumed || v.presumed
	f.newDenial = f.newDenial || v.isNewDenial()
	f.Witnesses = lists.AppendNew(f.Witnesses, v.witnesses...)
	if v.missing.Reason != "" {
		f.MissingData = lists.AppendNew(f.MissingData, v.missing)
	}
	request := requestKeyOf(call)
	c.addRequest(f, v, call, request)
	f.requests[unique.Make(request)] = true
	mergeCauses(&f.CallChange, &result.CallChange{
		Suspects: v.blamed.suspects, PerClient: v.blamed.PerClient, Unconfirmed: len(v.blamed.Causes) > 0 && !v.blamed.Confirmed,
	})
}

func causesKey(c *result.CallChange) string {
	return strings.Join(c.Causes, ",") + strconv.FormatBool(c.Together)
}

// mergeCauses adds what is known about the same causes of other requests.
func mergeCauses(c, other *result.CallChange) {
	c.PerClient = c.PerClient || other.PerClient
	c.Unconfirmed = c.Unconfirmed || other.Unconfirmed
	if !slices.Equal(c.Suspects, other.Suspects) {
		c.Suspects = distinct(slices.Concat(c.Suspects, other.Suspects))
	}
}

// clientAddress returns the address to show for an example. The default address is shown only if a policy depends on it.
func (c *collector) clientAddress(v *verdict, example *result.Call) string {
	if example.Client != "" || !v.Request.Source.External {
		return example.Client
	}
	dependsOnAddress := func(p dataplane.Path) bool { return p.Outcome.Details == calls.ClientAddress }
	for side, network := range c.Networks {
		r := v.Client.Request(v.Request, side)
		r.Source.Address = netip.Addr{}
		if s, _ := trace(network, r); slices.ContainsFunc(s.Paths, dependsOnAddress) {
			return v.Request.Source.Address.String()
		}
	}
	return ""
}

func reportedOutcome(inferred *result.Outcome, traced *reach.Summary) result.Outcome {
	if inferred != nil {
		return *inferred
	}
	return describeOutcome(traced)
}

// nearest returns the most convincing client of a request. A smaller distance is more convincing.
func (c *collector) nearest(v *verdict, call *result.Call) (*reach.Client, int) {
	const known, neighbor, remote, itself, unnamed = 0, 1, 2, 3, 4
	if c.isReported && (v.category == broken || v.category == passthrough && v.presumed) {
		if client := c.knownClient(v, call); client != nil {
			return client, known
		}
	}
	d := v.Destination
	isItself := func(client *reach.Client) bool {
		source := &client.Sources[reach.Head]
		return client.Kind == reach.Workload && source.Namespace == d.Namespace && strings.HasPrefix(source.Workload, d.Service)
	}
	for _, client := range c.inNamespace[d.Namespace] {
		if v.Clients.Has(client.ID) && !isItself(client) {
			return client, neighbor
		}
	}
	switch first := c.Clients[v.Clients.First()]; {
	case first.Replicas == 0:
		return first, unnamed
	case isItself(first):
		return first, itself
	default:
		return first, remote
	}
}

// compareExamples orders requests by how easy they are to read.
func compareExamples(a, b *result.Call) int {
	if a.Protocol != b.Protocol {
		return 0
	}
	method := func(c *result.Call) string { return strings.TrimPrefix(c.Method, http.MethodGet) }
	return cmp.Or(len(a.Headers)-len(b.Headers), len(a.Path)-len(b.Path), cmp.Compare(a.Path, b.Path), cmp.Compare(method(a), method(b)))
}

// covers reports whether a finding makes another one with the same destination and causes redundant.
func (k *findingKey) covers(other *findingKey) bool {
	if k.isAssumed != other.isAssumed {
		return false
	}
	isAlike := k.category == other.category && k.isUnknown == other.isUnknown && k.clientKind == other.clientKind
	return k.category == broken && other.category == unused || isAlike && k.protocol == "http" && other.protocol == "tcp"
}

// explains reports whether two findings have the same causes, apart from those of single clients.
func (f *finding) explains(other *finding) bool {
	if f.key.causes == other.key.causes {
		return true
	}
	if other.Fate != unused && !other.clients.SubsetOf(f.clients) {
		return false
	}
	isSuspect := func(id string) bool { return slices.Contains(other.shared, id) }
	return slices.Equal(f.shared, other.shared) || other.Unconfirmed && slices.ContainsFunc(f.shared, isSuspect)
}

// findings returns the findings, the most important first.
func (c *collector) findings() []*finding {
	bySubject := map[subject][]*finding{}
	for _, f := range c.list {
		bySubject[f.destination()] = append(bySubject[f.destination()], f)
	}
	list := slices.DeleteFunc(c.list, func(f *finding) bool {
		return slices.ContainsFunc(bySubject[f.destination()], func(other *finding) bool { return other.key.covers(&f.key) && other.explains(f) })
	})
	counter := newClientCounter(c.Clients)
	for _, f := range list {
		f.Alike = len(f.requests) - 1
		if remaining := f.clients.Without(counter.removedGateways); !remaining.Empty() { // their replacements have the same clients
			f.clients = remaining
		}
		f.counter = counter
		f.Callers, f.IdleCallers = counter.count(f.clients, f.outsiders)
		f.affected = f.clients
		if c.preview && f.Fate == result.CallUncalled {
			f.clients = nil
		}
		f.names = c.Names(f.clients, f.outsiderNames...)
		f.requests = nil
		f.rank = rankOf(&f.CallChange)
	}
	slices.SortStableFunc(list, func(a, b *finding) int {
		return cmp.Or(slices.Compare(a.rank[:], b.rank[:]), cmp.Compare(a.Call.Host, b.Call.Host), a.Call.Port-b.Call.Port,
			cmp.Compare(a.Call.Protocol, b.Call.Protocol), cmp.Compare(a.From.Namespace, b.From.Namespace), cmp.Compare(a.From.Name, b.From.Name))
	})
	return list
}

// rankOf orders findings by category, then by how visible they are to users, then by the number of clients.
func rankOf(c *result.CallChange) [3]int {
	const atGateway, inMesh, sameService, redirectOrPassthrough, unknownUse = 0, 1, 2, 3, 4
	visibility := inMesh
	switch {
	case c.Before.Reason == dataplane.RedirectedToHTTPS, c.After.Reason == dataplane.RedirectedToHTTPS,
		c.Before.Reason == dataplane.Passthrough:
		visibility = redirectOrPassthrough
	case c.Fate == rerouted && !c.Rerouted():
		visibility = sameService
	case c.From.Kind == result.Router:
		visibility = atGateway
	}
	if c.Fate != unused && len(c.MissingData) > 0 {
		visibility += unknownUse
	}
	return [3]int{slices.Index(result.CallFates, c.Fate), visibility, -c.Callers - c.IdleCallers}
}

// isRegression reports whether a request fails or goes to another service.
func isRegression(c *result.CallChange) bool { return c.Fate == broken || c.Rerouted() }

// setCalls sets the entries of the report. Equal findings of several phases are merged.
func setCalls(d *result.Diff, findings []*finding) {
	list, positions := make([]result.CallChange, 0, len(findings)), make(map[findingKey]int, len(findings))
	type senders struct {
		names     *reach.Names
		set       reach.Set
		outsiders int
		counter   *clientCounter
	}
	var clients []senders
	var sets reach.SetPool
	for _, f := range findings {
		key := f.key
		if i, duplicate := positions[key]; duplicate {
			list[i].Alike = max(list[i].Alike, f.Alike)
			list[i].Seen = list[i].Seen || f.Seen
			list[i].Presumed = list[i].Presumed || f.Presumed
			list[i].Witnesses = lists.AppendNew(list[i].Witnesses, f.Witnesses...)
			list[i].MissingData = lists.AppendNew(list[i].MissingData, f.MissingData...)
			list[i].Requests = mergeRequests(list[i].Requests, f.Requests)
			mergeCauses(&list[i], &f.CallChange)
			all := &clients[i]
			all.names = all.names.Union(f.names)
			pods, idleWorkloads := f.Callers, f.IdleCallers
			if all.counter == f.counter { // each phase numbers its own clients
				all.set = sets.Union(all.set, f.clients)
				all.outsiders = max(all.outsiders, f.outsiders)
				pods, idleWorkloads = f.counter.count(all.set, all.outsiders)
			}
			list[i].Callers = max(list[i].Callers, pods)
			list[i].IdleCallers = max(list[i].IdleCallers, idleWorkloads)
		} else {
			positions[key] = len(list)
			list = append(list, f.CallChange)
			clients = append(clients, senders{f.names, f.clients, f.outsiders, f.counter})
		}
	}
	d.Calls, d.ClientGroups = list, nil
	groups := reach.NewClientGroups(d)
	for i := range list {
		if isCausedByPolicy(d, &list[i]) {
			list[i].NewDestination = ""
		}
		list[i].After = withNextStep(list[i].After)
		list[i].ClientGroup = groups.ID(clients[i].names)
	}
}
