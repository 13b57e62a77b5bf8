package suggest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// client is a workload that sends requests through a proxy.
type client struct {
	namespace, kind, name string
	proxies               []*mesh.Proxy // running
	// samples has one proxy for each distinct scope. Its pod is idle if none is running.
	samples []*mesh.Proxy
	// ids are its names in the dependency index. An operator's resource or a CronJob can own several workloads.
	ids       []dependency.Client
	forwarder dependency.Forwarder
	selector  map[string]string // of its application; can be nil
	hostEvidence
	reported bool // its own proxy reported outbound traffic

	coverage         traffic.Evidence
	lacksEvidence    bool   // the traffic data is insufficient, even if --force accepts it
	judgedByTemplate bool   // a job whose own requests the traffic data might omit
	keepsImports     string // the reason why its imports must not be narrowed, if any
}

func (c *client) id() string { return c.namespace + "/" + c.name }

func (c *client) workload() string { return c.kind + "/" + c.name }

// target is the set of clients in one namespace to which the same Sidecar, or none, applies.
type target struct {
	namespace    string
	applied      *sidecar // may be the root namespace's; nil if none
	clients      []*client
	scopes       []*scope.Scope // one for each revision
	hostEvidence                // applies to all clients
	absent       hostEvidence   // of the clients without a proxy; new workload Sidecars omit these hosts
	// canaries are the targets whose clients return to this one when their Sidecar is deleted. Their hosts are in absent.
	canaries []*target
	// finishedClient is a client outside the input that only servers reported, such as a finished Job.
	finishedClient string
}

// ownsSidecar reports whether a proposal updates a Sidecar instead of creating one.
func (t *target) ownsSidecar() bool { return t.applied != nil && t.applied.Namespace == t.namespace }

func (t *target) hasSelector() bool {
	return t.applied != nil && t.applied.Spec.GetWorkloadSelector() != nil
}

func (t *target) importsOwnNamespace() bool {
	return t.applied == nil || t.lists(t.applied, entry{t.namespace, "*"})
}

// groupClients groups all proxies, and the workloads that have no pods now, into clients and targets. They have no hosts yet.
func groupClients(b *baseline) *evidence {
	ev := &evidence{baseline: b, clients: map[dependency.Client][]*client{}}
	targets, clients := map[string]*target{}, map[[2]string]*client{}
	sampled := map[*client][]*scope.Scope{}
	add := func(proxy *mesh.Proxy) *client {
		s := b.base.scopeOf(proxy)
		key := proxy.Namespace + " " + proxy.Kind.String() + " " + s.Key.Sidecar
		t := targets[key]
		if t == nil {
			t = &target{namespace: proxy.Namespace, applied: s.Sidecar, hostEvidence: newHostEvidence(), absent: newHostEvidence()}
			targets[key] = t
		}
		if !slices.ContainsFunc(t.scopes, func(known *scope.Scope) bool { return known.View == s.View }) {
			t.scopes = append(t.scopes, s)
		}
		workload := cmp.Or(proxy.Workload, "pod/"+proxy.Name)
		c := clients[[2]string{key, workload}]
		if c == nil {
			c = &client{namespace: proxy.Namespace, hostEvidence: newHostEvidence(), keepsImports: t.pinnedReason()}
			c.kind, c.name, _ = strings.Cut(workload, "/")
			clients[[2]string{key, workload}], t.clients = c, append(t.clients, c)
		}
		if id := dependency.ClientOf(proxy.Pod); !slices.Contains(c.ids, id) {
			c.ids, ev.clients[id] = append(c.ids, id), append(ev.clients[id], c)
		}
		if !slices.Contains(sampled[c], s) {
			sampled[c], c.samples = append(sampled[c], s), append(c.samples, proxy)
		}
		return c
	}
	var idle []*mesh.Proxy
	for _, view := range b.views {
		for _, proxy := range view.Proxies {
			if proxy.Pod.Idle {
				idle = append(idle, proxy)
				continue
			}
			c := add(proxy)
			c.proxies = append(c.proxies, proxy)
		}
	}
	for _, proxy := range idle { // last, so that a running proxy represents its target
		add(proxy)
	}
	for _, proxy := range b.virtualMachines() {
		add(proxy)
	}
	for _, key := range sortedKeys(targets) {
		if t := targets[key]; t.scopes[0].Kind == mesh.SidecarProxy {
			ev.targets = append(ev.targets, t)
		} else {
			ev.gateways = append(ev.gateways, t.clients...)
		}
	}
	return ev
}

func injected(ns *snapshot.Namespace) bool {
	return ns != nil && injection.Requested(ns.Labels)
}

func (ev *evidence) targetsByNamespace() map[string][]*target {
	out := map[string][]*target{}
	for _, t := range ev.targets {
		out[t.namespace] = append(out[t.namespace], t)
	}
	return out
}

func samplesOf(clients []*client) []*mesh.Proxy {
	var out []*mesh.Proxy
	for _, c := range clients {
		out = append(out, c.samples...)
	}
	return out
}
