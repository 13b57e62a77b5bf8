package reach

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Trace is a request with its paths in each mesh.
type Trace struct {
	Request dataplane.Request
	Paths   [][]dataplane.Path
	// NeedsToken reports that a rule on the paths tests a JWT that no RequestAuthentication accepts.
	NeedsToken bool
	// TestsMethod reports that a rule for the request's path distinguishes methods.
	TestsMethod bool

	isAssumed bool // see assumeAllowed
}

// Requests traces the requests to the host and port of r that the routes and policies of one mesh
// treat differently. If r has a path other than /, all requests have that path.
func Requests(ctx context.Context, n *dataplane.Network, r dataplane.Request) (traces []*Trace, limits []Limit, err error) {
	e := explorer{
		networks: []*dataplane.Network{n}, sources: []dataplane.Source{r.Source}, destination: &Destination{Request: r}, budget: DefaultBudget,
		visit:   func(t *Trace) { traces = append(traces, t) },
		limited: func(limit Limit) { limits = append(limits, limit) },
	}
	err = e.run(ctx)
	return traces, limits, err
}

// Plausible is like Requests, but starts at the path of r and also tries other paths. It omits the paths that no client is
// expected to send. complete is false if the search reached a limit. rule is the first hop, and can be nil.
func Plausible(
	ctx context.Context, n *dataplane.Network, r dataplane.Request, rule *dataplane.IngressRule,
) (traces []*Trace, complete bool) {
	complete = true
	e := explorer{
		networks: []*dataplane.Network{n}, sources: []dataplane.Source{r.Source}, destination: &Destination{Request: r}, budget: DefaultBudget,
		firstPaths: []string{r.Path}, plausiblePaths: true, ingress: rule,
		visit:   func(t *Trace) { traces = append(traces, t) },
		limited: func(Limit) { complete = false },
	}
	e.destination.Request.Path = ""
	err := e.run(ctx)
	return traces, complete && err == nil
}

// explorer searches the requests from one client to one destination, in three nested loops: host
// names, paths, and the remaining details. Tracing a request reveals the rules of every proxy that
// it reaches in any mesh, and those rules add entries to all three loops.
type explorer struct {
	networks       []*dataplane.Network
	sources        []dataplane.Source // of the client, for each network
	destination    *Destination
	budget         int // remaining requests
	visit          func(*Trace)
	limited        func(Limit)
	firstPaths     []string                                                              // tried before the destination's own path
	plausiblePaths bool                                                                  // see repeatsPrefix
	surveys        bool                                                                  // see Comparison.Survey
	send           func(*dataplane.Network, dataplane.Request) ([]dataplane.Path, error) // nil means Network.Trace

	ingress  *dataplane.IngressRule // the first hop; can be nil
	spelling portSpelling

	hosts     orderedSet
	hostRules []calls.RulesKey // whose hosts were added
	paths     orderedSet       // for the current host
	suffixed  map[string]bool  // paths that were made by appending a suffix
	expanded  map[uint64]bool  // digests of a proxy's rules together with the rewrites that precede it
	portNamed bool             // a rule matches the current host with its port
	testsHost bool             // a rule has a condition on the host
	avoidable orderedSet       // the hosts with a rule that a port in the Host header avoids

	succeeded    bool     // some request works in some mesh
	foreignHosts []string // that the rules name, and that are not names of the destination
}

var errBudget = errors.New("some requests were not checked, because the analysis reached its limit on simulated requests")

func (e *explorer) run(ctx context.Context) error {
	if e.send == nil {
		e.send = (*dataplane.Network).Trace
	}
	r := from(e.sources[0], e.destination.Request)
	e.hosts.add(r.Host)
	for i := 0; i < len(e.hosts.list); i++ {
		r.Host, e.portNamed = e.hosts.list[i], false
		err := e.explorePaths(ctx, r, e.firstPaths)
		firstPaths := e.firstPaths
		isAvoidable := e.spelling == exploresPort && e.avoidable.has[r.Host]
		if isAvoidable { // the avoided rule no longer reveals its paths
			firstPaths = e.paths.list
		}
		if needsPort := e.portNamed || isAvoidable; err == nil && needsPort && r.Authority() == r.Host {
			err = e.explorePaths(ctx, withPortInHost(r), firstPaths)
		}
		if errors.Is(err, errBudget) {
			e.limited(BudgetExhausted)
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// explorePaths varies the path for one host.
func (e *explorer) explorePaths(ctx context.Context, r dataplane.Request, firstPaths []string) error {
	e.paths, e.suffixed, e.expanded = orderedSet{}, map[string]bool{}, map[uint64]bool{}
	for _, path := range firstPaths {
		e.addPath(path)
	}
	e.paths.add(cmp.Or(e.destination.Request.Path, "/"))
	for i := 0; i < len(e.paths.list); i++ {
		r.Path = e.paths.list[i]
		if err := e.exploreDetails(ctx, r); err != nil {
			return err
		}
		if e.surveys {
			e.addNeighbors(r.Path)
		}
	}
	return nil
}

// exploreDetails varies the method, headers, query, token and client address for one host and path.
// Like a coverage-guided fuzzer, it varies a request further only if the request caused a new
// combination of decisions. That reaches a policy behind a header route behind a JWT check, without
// trying every combination of their values.
func (e *explorer) exploreDetails(ctx context.Context, first dataplane.Request) error {
	queue, queued := []dataplane.Request{first}, map[requestKey]bool{keyOf(&first): true}
	enqueue := func(r dataplane.Request) {
		if key := keyOf(&r); !queued[key] {
			queued[key], queue = true, append(queue, r)
		}
	}
	decisions, needsToken, allowed, testsMethod := map[uint64]bool{}, false, false, false
	var initial *Trace
	if e.surveys {
		e.send = methodCache{}.trace
	}
	for i := 0; i < len(queue); i++ {
		t, err := e.trace(ctx, queue[i])
		if err != nil {
			return err
		}
		initial, allowed = cmp.Or(initial, t), allowed || slices.ContainsFunc(t.Paths, succeeds)
		toGRPC, toOther := backendProtocols(t)
		if toGRPC && !t.Request.Scheme.IsGRPC() {
			enqueue(asGRPC(t.Request))
		}
		if key := decisionsOf(t); !decisions[key] {
			decisions[key] = true
			reached := e.learn(t)
			e.tryPortInHost(t)
			// A comparison omits forged addresses, because a client that can no longer forge one loses nothing.
			forges := e.surveys && len(e.networks) == 1 && t.Request.Scheme.IsHTTP() && !choosesAddress(&t.Request)
			variants, unobtainable := calls.Variants(t.Request.Call(), forges || choosesAddress(&t.Request), slices.Concat(reached...))
			if len(reached) > 1 && !e.surveys {
				variants = append(variants, calls.SettingVariants(t.Request.Call(), reached[Base], reached[Head])...)
			}
			t.NeedsToken = unobtainable != ""
			needsToken = needsToken || t.NeedsToken
			for n := range variants {
				variant := withDetails(t.Request, &variants[n])
				if forges && variant.Source != t.Request.Source {
					variant = withForgedAddress(variant, t.Request.Source)
				}
				testsMethod = testsMethod || variant.Method != t.Request.Method
				enqueue(variant)
			}
			for _, r := range addressVariants(t) {
				enqueue(r)
			}
		}
		if t.TestsMethod = testsMethod; e.surveys && testsMethod && (i == 0 || slices.ContainsFunc(t.Paths, succeeds)) {
			for _, r := range withEachMethod(t.Request) {
				enqueue(r)
			}
		}
		if converted := t.Request.Scheme != first.Scheme; converted && toGRPC || !converted && (toOther || !toGRPC || first.Scheme.IsGRPC()) {
			e.visit(t)
		}
	}
	if e.succeeded = e.succeeded || allowed; needsToken && !allowed && len(e.networks) > 1 && !e.surveys {
		e.limited(UnobtainableToken)
		e.visit(assumeAllowed(initial))
	}
	return nil
}

func (e *explorer) trace(ctx context.Context, r dataplane.Request) (*Trace, error) {
	if e.budget--; e.budget < 0 {
		return nil, errBudget
	}
	t := &Trace{Request: r, Paths: make([][]dataplane.Path, len(e.networks))}
	for i, network := range e.networks {
		var err error
		if i == Head && network == e.networks[Base] && e.sources[Head] == e.sources[Base] {
			t.Paths[Head] = t.Paths[Base]
		} else if t.Paths[i], err = e.send(network, from(e.sources[i], r)); err != nil {
			return nil, err
		}
	}
	return t, ctx.Err()
}

// learn returns the rules that a request reached in each mesh, and adds the hosts and paths that they test.
func (e *explorer) learn(t *Trace) [][]calls.Rules {
	reached := make([][]calls.Rules, len(t.Paths))
	for side, paths := range t.Paths {
		for i := range paths {
			start := len(reached[side])
			for step := range paths[i].Proxies() {
				if rules, ok := e.networks[side].Analyzer.Rules(&step.Flow.Call, step.Envoy); ok {
					e.learnRules(&t.Request, &rules, reached[side][start:])
					reached[side] = append(reached[side], rules)
				}
			}
		}
	}
	return reached
}

// learnRules adds the hosts and paths for one proxy. earlier has the proxies before it.
func (e *explorer) learnRules(r *dataplane.Request, rules *calls.Rules, earlier []calls.Rules) {
	anyPath := r.Scheme.IsHTTP() && cmp.Or(e.destination.Request.Path, "/") == "/"
	if path, _, _ := strings.Cut(r.Path, "?"); anyPath && !e.suffixed[path] {
		for _, suffix := range rules.Suffixes() {
			e.suffixed[e.addPath(strings.TrimSuffix(path, "/")+suffix)] = true
		}
	}
	key := mix(0, rules.RulesKey)
	for i := range earlier {
		key = mix(key, earlier[i].Rewrite())
	}
	if e.expanded[key] {
		return
	}
	if e.expanded[key] = true; rules.Truncated() {
		e.limited(TooManyAlternatives)
	}
	e.portNamed = e.portNamed || len(e.networks) > 1 && !e.surveys && rules.NamesPort(r.Port)
	e.testsHost = e.testsHost || rules.TestsHost()
	if e.learnHosts(rules); anyPath {
		for _, path := range rules.Paths() {
			e.addOriginalPaths(path, earlier)
		}
	}
}

// addOriginalPaths translates a path back through the rewrites of the earlier proxies. A policy on
// /checkout behind a rewrite of /cart/ to / yields /cart/checkout.
func (e *explorer) addOriginalPaths(path string, earlier []calls.Rules) {
	if len(earlier) == 0 {
		if e.addPath(path); e.ingress != nil {
			e.addPath(e.ingress.ClientPath(path))
		}
		return
	}
	if e.plausiblePaths {
		e.addPath(path) // shows how a policy that was written for the client's path treats it
	}
	last := len(earlier) - 1
	originals, complete := earlier[last].OriginalPaths(path)
	if !complete {
		e.limited(IrreversibleRewrite)
	}
	for _, original := range originals {
		if !e.plausiblePaths || !repeatsPrefix(original, path) {
			e.addOriginalPaths(original, earlier[:last])
		}
	}
}

// repeatsPrefix reports whether a path is still below the prefix that a rewrite has removed, as with /cart/cart/x and /cart/x.
func repeatsPrefix(original, rewritten string) bool {
	prefix, stripped := strings.CutSuffix(original, strings.TrimPrefix(rewritten, "/"))
	prefix = strings.TrimRight(prefix, "/")
	return stripped && prefix != "" && strings.HasPrefix(rewritten, prefix)
}

func (e *explorer) addPath(path string) string {
	if e.destination.Request.Scheme.IsGRPC() {
		path = calls.GRPCPath(path)
	}
	if strings.HasPrefix(path, "/") {
		e.paths.add(path)
	}
	return path
}

// learnHosts adds the other names of the destination, if the rules can distinguish them.
func (e *explorer) learnHosts(rules *calls.Rules) {
	d, key := e.destination, rules.ForAnyHost()
	if d.Pattern == "" && d.Service == "" || d.Request.Header != nil || slices.Contains(e.hostRules, key) {
		return
	}
	e.hostRules = append(e.hostRules, key)
	if suffix, isWildcard := strings.CutPrefix(d.Pattern, "*"); isWildcard && suffix != "" {
		for _, host := range rules.HostsUnder(suffix) {
			if d.siblings.match(host) == d.Pattern {
				e.hosts.add(host)
			}
		}
	}
	for example := range rules.Hosts {
		switch host := hostOf(example); {
		case host == "" || host == calls.Anything:
		case d.Pattern != "" && d.siblings.match(host) == d.Pattern:
			e.hosts.add(host)
		case d.Service != "" && !strings.HasPrefix(host+".", d.Service+".") && d.Request.Scheme.IsHTTP() && !rules.AtGateway():
			e.foreignHosts = append(e.foreignHosts, host)
		}
		e.addShortNames()
	}
}

// addShortNames adds the names by which the client's DNS search path finds a Service.
func (e *explorer) addShortNames() {
	d := e.destination
	if d.Service == "" || len(e.hosts.list) > 1 {
		return
	}
	name, _, _ := strings.Cut(d.Request.Host, "."+d.Namespace+".svc.")
	if allIn(d.Namespace, e.sources) {
		e.hosts.add(name)
	}
	e.hosts.add(name + "." + d.Namespace)
	e.hosts.add(name + "." + d.Namespace + ".svc")
}

// allIn reports whether a client runs in a namespace in every mesh.
func allIn(namespace string, sources []dataplane.Source) bool {
	return !slices.ContainsFunc(sources, func(s dataplane.Source) bool { return s.Namespace != namespace || s.Principal != "" })
}
