package reach

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// OtherPort is the port of a destination that stands for every port without a listener.
const OtherPort = otherPort

// IsWebPort reports whether a port is the default of HTTP or HTTPS.
func IsWebPort(port int) bool { return port == httpPort || port == httpsPort }

// Single prepares a survey of one mesh.
func Single(n *dataplane.Network, o Options) *Comparison {
	c := Compare(n, n, o)
	c.single = true
	return c
}

// Client returns the only client of a destination that is reached from outside, or nil.
func (d *Destination) Client() *Client { return d.client }

// Exceptions returns the hosts and wildcards under a destination's wildcard that are destinations of their own.
func (d *Destination) Exceptions() (hosts []string) {
	suffix, isWildcard := strings.CutPrefix(d.Pattern, "*")
	if !isWildcard || d.siblings == nil {
		return nil
	}
	for _, host := range d.siblings.list {
		if host != d.Pattern && strings.HasSuffix(host, suffix) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// Survey selects the requests to list.
type Survey struct {
	Destination func(*Destination) bool
	Client      func(*Client) bool // nil selects all
	Visit       func(*Group)
}

// Group has the requests to one destination from clients that no hop distinguishes.
type Group struct {
	Destination *Destination
	Client      *Client // the one that was traced
	Clients     Set     // read-only
	Traces      []*Trace
	// WithPort has the requests whose Host header adds the port, if that avoids a rule. With one mesh, Traces has them instead.
	WithPort []*Trace
}

// Survey lists requests whether or not their outcome differs. It runs the search of Differences, and adds the requests that show
// how far each rule extends: the common methods and the Neighbors of each path. With two meshes, it skips unchanged groups.
func (c *Comparison) Survey(ctx context.Context, s Survey) error {
	var selected Set
	checked := 0
	c.listDestinations(s.Destination)
	return c.eachGroup(ctx, func(d *Destination, g group) error {
		if s.Client != nil {
			for ; checked < len(c.Clients); checked++ { // the search adds clients
				if s.Client(c.Clients[checked]) {
					selected.Add(checked)
				}
			}
			if g.clients = g.clients.Intersect(selected); g.clients.Empty() {
				return nil
			}
		}
		found := &Group{Destination: d, Client: c.Clients[g.clients.First()], Clients: g.clients}
		e, err := c.survey(ctx, d, found)
		if err == nil && c.single && !e.succeeded && slices.ContainsFunc(found.Traces, encryptsTwice) {
			plain := *d // the client's proxy originates TLS, so the application must not
			plain.Request.Scheme, found.Traces = dataplane.HTTP, nil
			e, err = c.survey(ctx, &plain, found)
		}
		if err == nil && !e.succeeded && found.Client.Kind == Workload { // see addHostHeaders
			slices.Sort(e.foreignHosts)
			for _, host := range slices.Compact(e.foreignHosts) {
				variant := *d
				if variant.Request.Header = (http.Header{"Host": {host}}); err == nil {
					_, err = c.survey(ctx, &variant, found)
				}
			}
		}
		if err == nil {
			s.Visit(found)
		}
		return err
	})
}

func encryptsTwice(t *Trace) bool {
	return !t.Request.Source.External && dataplane.Worst(t.Paths[Base]).Outcome.Reason == dataplane.DoubleTLS
}

func (c *Comparison) survey(ctx context.Context, d *Destination, g *Group) (*explorer, error) {
	e := &explorer{networks: c.Networks[:], sources: g.Client.Sources[:], destination: d, budget: c.options.Budget, surveys: true}
	e.spelling = exploresPort
	if c.single {
		e.networks = e.networks[:1]
	}
	e.visit = func(t *Trace) {
		if c.single || t.Request.Header.Get("Host") == d.Request.Header.Get("Host") {
			g.Traces = append(g.Traces, t)
		} else {
			g.WithPort = append(g.WithPort, t)
		}
	}
	e.limited = func(limit Limit) { c.addGap(Gap{limit, d.Name(), d.Request.Port}) }
	return e, e.run(ctx)
}

// OutsideDestinations returns the destinations of gateways and exposed Services. Call it after Differences.
func (c *Comparison) OutsideDestinations() []*Destination {
	return slices.DeleteFunc(slices.Clone(c.destinations), func(d *Destination) bool {
		return d.client == nil || d.client.Kind != GatewayClient && d.client.Kind != ExternalClient
	})
}

// OutsideRequests traces the requests to one of OutsideDestinations in both meshes, whether or not their outcome differs.
// If the search reaches a limit, it returns the requests that it has found.
func (c *Comparison) OutsideRequests(ctx context.Context, d *Destination) (traces []*Trace) {
	e := explorer{
		networks: c.Networks[:], sources: d.client.Sources[:], destination: d, budget: c.options.Budget, spelling: exploresPort,
		limited: func(Limit) {}, // Differences has reported it
	}
	e.visit = func(t *Trace) {
		if !t.isAssumed {
			traces = append(traces, t)
		}
	}
	_ = e.run(ctx) // the caller checks the context
	return traces
}

// Neighbors returns the paths whose outcomes show whether a rule for a path also matches what follows it.
func Neighbors(path string) []string {
	if strings.HasSuffix(path, "/") {
		return []string{path + calls.Anything}
	}
	return []string{path + calls.Anything, path + "/" + calls.Anything}
}

// addNeighbors extends the paths that rules name. A path that ends with the placeholder already is a neighbor.
func (e *explorer) addNeighbors(path string) {
	stem, extended := strings.CutSuffix(path, calls.Anything)
	if len(e.paths.list) == 1 || e.suffixed[path] || extended && (e.paths.has[stem] || strings.HasSuffix(stem, "/")) {
		return
	}
	for _, neighbor := range Neighbors(path) {
		e.paths.add(neighbor)
	}
}

// withEachMethod returns a request with each common method, and with one that stands for the rest.
func withEachMethod(r dataplane.Request) (requests []dataplane.Request) {
	for _, r.Method = range slices.Concat(commonMethods, []string{OtherMethod}) {
		if r.Method == http.MethodGet {
			r.Method = ""
		}
		requests = append(requests, r)
	}
	return requests
}
