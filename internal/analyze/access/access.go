// Package access describes who can reach whom.
//
// Package reach groups the clients and traces their requests. This package turns those requests into a description of
// what gets through (permission.go), for one mesh (access.go) or for the policy changes of a diff (changes.go).
package access

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Options select a part of the report.
type Options struct {
	// Target selects destinations. If it is nil, the report has all but istiod.
	Target func(result.AccessTarget) bool
	// Client selects clients by name. If it is nil, the report has all but the pods of Kubernetes and istiod.
	Client func(name string) bool
	// Progress can be nil.
	Progress func(done, total int)
}

// Report returns the access of every client to every destination.
func Report(ctx context.Context, m *mesh.Mesh, o Options) (*result.AccessReport, error) {
	network := dataplane.New(m)
	network.AssumeUnlabeledClients()
	b := &builder{
		Comparison: reach.Single(network, reach.Options{Progress: o.Progress}), network: network, options: o,
		report:  &result.AccessReport{APIVersion: result.APIVersion, Kind: result.KindAccessReport, Entries: []result.AccessEntry{}},
		byKey:   map[entryKey]*entry{},
		targets: map[result.AccessTarget]reach.Set{}, sources: policySources(m),
	}
	if m.Snapshot.AnyNetworkPoliciesUnread() {
		b.report.Gaps = append(b.report.Gaps, result.Gap{Kind: result.Assumed, Text: netpol.UnreadNote})
	}
	if o.Target == nil {
		b.options.Target = func(t result.AccessTarget) bool { return !b.hasService(t.Host, (*mesh.View).LeadsToIstiod) }
	}
	survey := reach.Survey{Destination: b.wants, Visit: b.add, Client: isApplication}
	if o.Client != nil {
		survey.Client = func(c *reach.Client) bool { return o.Client(c.Name()) }
	}
	if err := b.Survey(ctx, survey); err != nil {
		return nil, err
	}
	b.finish()
	return b.report, nil
}

type builder struct {
	*reach.Comparison
	network *dataplane.Network
	options Options
	report  *result.AccessReport
	entries []*entry
	byKey   map[entryKey]*entry
	targets map[result.AccessTarget]reach.Set // with the clients inside the cluster that have an entry
	sources map[result.Ref]result.Ref
}

type entry struct {
	result.AccessEntry
	clients reach.Set
	service string // the LoadBalancer or NodePort Service, for clients that use no gateway
}

// entryKey is equal for the groups of clients that share an entry.
type entryKey struct {
	target                    result.AccessTarget
	kind                      result.ClientKind
	gateway, permission, tls  string
	gatewayTLS, withoutPolicy bool
}

func targetOf(d *reach.Destination) result.AccessTarget {
	target := result.AccessTarget{Host: d.Name(), Port: d.Request.Port, Namespace: d.Namespace, Service: d.Service}
	if entry := d.Request.Entry; d.Client() != nil && d.Client().Kind == reach.ExternalClient {
		target.Namespace, target.Service = entry.Namespace, entry.Service
	}
	if target.Port == reach.OtherPort {
		target.Port = 0
	}
	return target
}

func kindOf(c *reach.Client) result.ClientKind {
	switch c.Kind {
	case reach.GatewayClient, reach.ExternalClient:
		return result.ClientExternal
	case reach.AnonymousPod:
		return result.ClientWithoutProxy
	default:
		return result.ClientWorkload
	}
}

// wants selects the destinations to trace. It skips other names for a Service: those of its pods, and ports that it lacks.
func (b *builder) wants(d *reach.Destination) bool {
	if d.Client() != nil && d.Client().Kind == reach.GatewayClient { // its backends are known only afterward
		return true
	}
	target, svc := targetOf(d), b.service(d.Namespace, d.Service)
	switch {
	case !b.options.Target(target), svc != nil && b.network.Host(svc) != target.Host:
		return false
	case svc != nil && !b.isRelay(target):
		b.targets[target] = nil // destinations are selected before any is traced
	}
	return d.Client() != nil || d.Ports[reach.Base] != nil || d.Request.Header == nil && !b.hasService(target.Host, isKubernetes)
}

// isRelay reports whether a target is the Service of a gateway or a waypoint.
func (b *builder) isRelay(target result.AccessTarget) bool {
	svc := b.service(target.Namespace, target.Service)
	return svc != nil && slices.ContainsFunc(b.network.In(svc.Cluster).Backends(svc), func(pod *dataplane.Pod) bool {
		return pod.IsGateway() || pod.IsWaypoint()
	})
}

func (b *builder) service(namespace, name string) *dataplane.Service {
	for cluster := range b.network.Mesh.Snapshot.Clusters() {
		if svc := b.network.In(cluster).Service(namespace, name); svc != nil {
			return svc
		}
	}
	return nil
}

// hasService reports whether a control plane has a service for a host that passes a test.
func (b *builder) hasService(host string, test func(*mesh.View, *mesh.Service) bool) bool {
	return slices.ContainsFunc(b.network.Mesh.Views, func(view *mesh.View) bool {
		return slices.ContainsFunc(view.ServicesByHost(host), func(svc *mesh.Service) bool { return test(view, svc) })
	})
}

func isKubernetes(_ *mesh.View, svc *mesh.Service) bool { return svc.Kubernetes }

func isExternal(_ *mesh.View, svc *mesh.Service) bool { return svc.External }

func (b *builder) add(g *reach.Group) {
	target := targetOf(g.Destination)
	switch {
	case g.Client.Kind == reach.GatewayClient:
		b.addGateway(g)
		return
	case g.Client.Kind == reach.AnonymousPod && target.Service == "": // the mesh has no say
		return
	case g.Client.Kind != reach.ExternalClient:
		// A port without a declared protocol is traced as HTTP and then as TCP.
		g.Clients = g.Clients.Without(b.targets[target])
	}
	if target.Host == "*" && !reach.IsWebPort(target.Port) && target.Port != 0 {
		g.Clients = g.Clients.Without(b.targets[result.AccessTarget{Host: "*"}])
	}
	arrives := func(p *dataplane.Path) bool { return target.Host != "*" || !isCapturedByService(p) }
	if b.isRelay(target) { // it is a way to other services, not a destination of its own
		arrives = func(p *dataplane.Path) bool { return p.Backend().Host != "" && p.Backend().Host != target.Host }
	}
	if !g.Clients.Empty() && b.addEntry(g, target, arrives) && g.Client.Kind != reach.ExternalClient {
		known := b.targets[target]
		known.AddAll(g.Clients)
		b.targets[target] = known
	}
}

// isCapturedByService reports whether a request for an unknown host ends at a known service instead.
func isCapturedByService(p *dataplane.Path) bool {
	svc := p.BackendService()
	return svc != nil && !p.UsesEgressProxy() && (svc.Kubernetes || svc.Resolution != mesh.Passthrough)
}

// addGateway adds an entry for each backend of one of a gateway's hosts.
func (b *builder) addGateway(g *reach.Group) {
	backendOf := func(p *dataplane.Path) result.AccessTarget {
		backend := p.Backend()
		if backend.Host == "" && p.Outcome.Verdict() == dataplane.Unknown {
			return targetOf(g.Destination)
		}
		target := result.AccessTarget{Host: backend.Host, Port: backend.Port}
		if svc := p.BackendService(); svc != nil && svc.Kubernetes {
			target.Namespace, target.Service = svc.Namespace, svc.Name
		}
		return target
	}
	var backends []result.AccessTarget
	for _, t := range g.Traces {
		for i := range t.Paths[0] {
			if target := backendOf(&t.Paths[0][i]); target.Host != "" && !slices.Contains(backends, target) && b.options.Target(target) {
				backends = append(backends, target)
			}
		}
	}
	for _, target := range backends {
		// Nothing outside the cluster uses an egress gateway. The entries of its real clients show it in their paths.
		if !b.hasService(target.Host, isExternal) || g.Destination.Request.Entry.Exposure != dataplane.ClusterOnly {
			b.addEntry(g, target, func(p *dataplane.Path) bool { return backendOf(p) == target })
		}
	}
}

// addEntry records the access of a group, if it has any. arrives selects the paths that lead to the target.
func (b *builder) addEntry(g *reach.Group, target result.AccessTarget, arrives func(*dataplane.Path) bool) bool {
	e := &entry{AccessEntry: result.AccessEntry{AccessTarget: target, ClientKind: kindOf(g.Client), Permission: permissionOf(g, 0, arrives)}}
	if e.Access == result.AccessNone {
		return false
	}
	e.describeConnection(g, arrives)
	e.noteUnevaluatedPolicy(b.network, g, arrives)
	key := entryKey{target: target, kind: e.ClientKind, tls: fmt.Sprint(e.TLS), withoutPolicy: e.WithoutPolicy}
	switch g.Client.Kind {
	case reach.GatewayClient: // one entry for all of its hosts
		e.GatewayTLS = g.Destination.Request.Scheme.IsTLS()
		key.gateway, key.gatewayTLS, key.permission = g.Client.Name(), e.GatewayTLS, fmt.Sprint(e.DependsOn, e.Perhaps)
	case reach.ExternalClient:
		e.service = target.Namespace + "/" + target.Service
		fallthrough
	default:
		key.permission = fmt.Sprint(e.service, e.Permission)
	}
	known := b.byKey[key]
	if known == nil {
		known, b.byKey[key], b.entries = e, e, append(b.entries, e)
	} else if g.Client.Kind == reach.GatewayClient {
		if known.Allowed = mergeHosts(append(known.Allowed, e.Allowed...)); e.Access == result.AccessAll {
			known.Access = e.Access
		}
	}
	known.clients.AddAll(g.Clients)
	known.Policies = append(known.Policies, e.Policies...)
	return true
}

var kindOrder = []result.ClientKind{result.ClientWorkload, result.ClientExternal, result.ClientWithoutProxy}

func (b *builder) finish() {
	r, reached := b.report, map[result.AccessTarget]bool{}
	for _, e := range b.entries {
		switch names := b.Names(e.clients); {
		case e.ClientKind == result.ClientWithoutProxy:
			e.Clients = []string{}
		case e.service != "":
			e.Clients, e.ClientPatterns = []string{e.service}, []string{result.ExternalClients}
		default:
			e.Clients, e.ClientPatterns, e.ClientsExcept = names.All, names.Patterns, names.Except
		}
		for i, policy := range e.Policies {
			e.Policies[i] = cmp.Or(b.sources[policy], policy)
		}
		e.Policies, reached[e.AccessTarget] = distinctRefs(e.Policies), true
		r.Entries = append(r.Entries, e.AccessEntry)
	}
	slices.SortStableFunc(r.Entries, func(x, y result.AccessEntry) int {
		return cmp.Or(compareTargets(x.AccessTarget, y.AccessTarget), slices.Index(kindOrder, x.ClientKind)-slices.Index(kindOrder, y.ClientKind),
			cmp.Compare(x.Access, y.Access), len(y.Clients)-len(x.Clients), slices.Compare(x.Clients, y.Clients))
	})
	for target := range b.targets {
		if target.Service != "" && !reached[target] {
			r.Unreachable = append(r.Unreachable, target)
		}
	}
	slices.SortFunc(r.Unreachable, compareTargets)
	for _, gap := range b.Gaps {
		r.Gaps = append(r.Gaps, result.Gap{Kind: result.Unmodelled, Text: fmt.Sprintf(
			"the routes and policies of %s:%d are too complex to try every request, so more requests may get through", gap.Host, gap.Port)})
	}
	r.Gaps = slices.CompactFunc(r.Gaps, func(x, y result.Gap) bool { return x.Text == y.Text })
	r.Summary = summarize(r)
}

// compareTargets puts Services first, and "any other host" last.
func compareTargets(a, b result.AccessTarget) int {
	rank := func(t result.AccessTarget) int {
		return slices.Index([]bool{t.Service != "", t.Host != "*", t.Port != 0, true}, true)
	}
	return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Host, b.Host),
		a.Port-b.Port)
}

func summarize(r *result.AccessReport) result.AccessSummary {
	type counted struct {
		counter *int
		host    string
	}
	var s result.AccessSummary
	seen := map[counted]bool{}
	count := func(counter *int, host string, applies bool) {
		if key := (counted{counter, host}); applies && !seen[key] {
			seen[key] = true
			*counter++
		}
	}
	hosts := hostsByCondition(r)
	s.Exposed, s.Plaintext, s.WithoutPolicy = len(hosts["exposed"]), len(hosts["plaintext"]), len(hosts["no-policy"])
	for _, target := range r.Unreachable {
		count(&s.Services, target.Host, true)
	}
	for i := range r.Entries {
		e := &r.Entries[i]
		if e.Service == "" {
			count(&s.ExternalHosts, e.Host, e.Host != "*")
			continue
		}
		count(&s.Services, e.Host, true)
		count(&s.Unknown, e.Host, e.Access == result.AccessUnknown)
	}
	return s
}
