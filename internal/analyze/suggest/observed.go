package suggest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
)

// coverage records how well the traffic data matches the mesh.
type coverage struct {
	pairs        map[[2]string]bool // by client and host; true if both are in the input
	selected     map[[2]string]bool // the pairs of the selected namespace
	noSidecar    map[[2]string]bool // those of them whose client has no Envoy proxy
	clients      map[string]bool    // true if in the input
	unknownHosts map[string]bool
	unidentified map[string]bool // destinations that could be any service
}

// observe assigns the traffic records to clients and rejects data that is unfit as evidence.
func (p *planner) observe() error {
	if p.Traffic == nil {
		return nil
	}
	if len(p.current.Audit.Proxies) == 0 {
		return errors.New("the input has no proxies. Include the workloads, and specify --inject if their namespaces are not labeled")
	}
	if !slices.ContainsFunc(p.Traffic.Records(), func(r traffic.Record) bool { return !r.DestinationOnly }) {
		return errors.New(`the traffic data has no client-side reports (reporter="source"), so it omits external hosts ` +
			"and servers without a proxy. Export it with the query from --print-query")
	}
	for _, partial := range p.Traffic.Partial() {
		if !p.Force {
			return fmt.Errorf("%s might be incomplete (%s). Export the data again, or specify --force", partial.Source, partial.Text)
		}
		p.warnf("%s might be incomplete (%s).", partial.Source, partial.Text)
	}
	byName, byNamespace := p.clientsByName(), p.targetsByNamespace()
	elsewhere := p.workloadsOfOtherPrimaries()
	seen := &coverage{
		pairs: map[[2]string]bool{}, selected: map[[2]string]bool{}, noSidecar: map[[2]string]bool{},
		clients: map[string]bool{}, unknownHosts: map[string]bool{}, unidentified: map[string]bool{},
	}
	for _, r := range p.Traffic.Records() {
		if r.Namespace == "unknown" {
			continue // a client without a proxy, reported by the server
		}
		clients, known := byName.find(r)
		name := clientName(r)
		if !known && elsewhere[name] {
			continue
		}
		seen.clients[name] = known
		pair := [2]string{name, normalize(r.Host)}
		matched := seen.pairs[pair]
		for _, c := range clients {
			c.reported = c.reported || !r.DestinationOnly
			for _, proxy := range c.samples {
				matched = seen.record(&c.evidence, p.index(proxy.View), c.namespace, r) || matched
			}
		}
		seen.pairs[pair] = matched
		if p.Namespace == "" || r.Namespace == p.Namespace ||
			slices.ContainsFunc(clients, func(c *client) bool { return c.namespace == p.Namespace }) {
			seen.selected[pair], seen.noSidecar[pair] = matched, known && len(clients) == 0
		}
		if len(clients) == 0 && r.Namespace == "" {
			p.recordForAll(seen, p.targets, r, false)
		} else if len(clients) == 0 {
			p.recordForAll(seen, byNamespace[r.Namespace], r, !known)
			for _, x := range p.indexes {
				p.unproxied[name] = append(p.unproxied[name], x.resolve(pair[1], r.Namespace)...)
			}
		}
	}
	if err := p.checkCoverage(seen); err != nil {
		return err
	}
	return p.checkWindow(func(r traffic.Record) bool { return seen.pairs[[2]string{clientName(r), normalize(r.Host)}] })
}

func clientName(r traffic.Record) string {
	return strings.TrimPrefix(r.Namespace+"/"+cmp.Or(r.Workloads[0], "(unnamed)"), "/")
}

// recordForAll adds a record without a client to several targets. A renamed workload, a finished Job or a VM can be
// under any Sidecar of its namespace.
func (p *planner) recordForAll(seen *coverage, targets []*target, r traffic.Record, stranger bool) {
	for _, t := range targets {
		name := clientName(r)
		if stranger && t.strangers[name] == nil {
			e := newEvidence()
			t.strangers[name] = &e
		}
		for _, s := range t.scopes {
			seen.record(&t.evidence, p.index(s.View), t.namespace, r)
			if stranger {
				seen.record(t.strangers[name], p.index(s.View), t.namespace, r)
			}
		}
	}
}

// record adds a record's host to the evidence and reports whether the input defines that host.
func (c *coverage) record(e *evidence, x *hostIndex, namespace string, r traffic.Record) bool {
	name := normalize(r.Host)
	hosts := x.resolve(name, namespace)
	found := len(hosts) > 0
	// A Service or ServiceEntry can be deployed from another repository or cluster.
	switch service := x.serviceName(name); {
	case found && strings.HasPrefix(name, "*"): // as in diff, a wildcard stands for every host under it
		for _, svc := range x.view.Services {
			if overlap(svc.Host, name) {
				e.declared.add(svc.Host, "matches the observed destination "+name)
			}
		}
	case found:
	case service != "":
		hosts, c.unknownHosts[service] = []string{service}, true
	case r.Passthrough:
	case !validEntry("*/" + name): // an address, "unknown", or the bare name of a Service in another namespace
		c.unidentified[fmt.Sprintf("%q from %s (%s)", name, clientName(r), cmp.Or(r.Source.String(), "traffic data"))] = true
		for _, svc := range x.view.Services {
			if svc.Name == name || svc.ObjectName == name {
				e.declared.add(svc.Host, "might be the service that the traffic data lists as "+name)
			}
		}
	case !x.view.Whole:
		hosts, c.unknownHosts[name] = []string{name}, true
	}
	for _, host := range hosts {
		e.observed[host] = e.observed[host] || r.Passthrough
		if r.Port != 0 && !slices.Contains(e.ports[host], r.Port) {
			e.ports[host] = append(e.ports[host], r.Port)
		}
	}
	return found
}

// clientNames finds clients by "namespace/name" and by "/name". Workloads without a proxy have an empty entry.
type clientNames map[string][]*client

func (p *planner) clientsByName() clientNames {
	out := clientNames{}
	for name := range mesh.PlainPods(p.snap) {
		out[name] = nil
	}
	for _, c := range p.allClients() {
		names := []string{c.name}
		for _, proxy := range slices.Concat(c.samples, c.proxies) {
			names = append(names, proxy.Name, proxy.WorkloadName, proxy.Labels.Get(workloadNameLabel))
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			for _, key := range traffic.ClientNames(c.namespace + "/" + name) {
				out[key] = append(out[key], c)
			}
		}
	}
	return out
}

func (n clientNames) find(r traffic.Record) ([]*client, bool) {
	for _, name := range r.Workloads {
		if clients, ok := n[r.Namespace+"/"+name]; ok && name != "" {
			return clients, true
		}
	}
	return nil, false
}

func (p *planner) allClients() []*client {
	out := slices.Clone(p.gateways)
	for _, t := range p.targets {
		out = append(out, t.clients...)
	}
	return out
}

func (p *planner) checkCoverage(c *coverage) error {
	summary := &TrafficSummary{Pairs: len(c.selected)}
	p.report.Traffic = summary
	for pair, matched := range c.selected {
		if matched {
			summary.Matched++
		} else if c.noSidecar[pair] {
			summary.WithoutSidecar++
		}
	}
	unknown := slices.DeleteFunc(sortedKeys(c.clients), func(name string) bool { return c.clients[name] })
	known := len(c.clients) - len(unknown)
	switch {
	case !slices.Contains(slices.Collect(maps.Values(c.pairs)), true):
		return errors.New("the traffic data does not match this mesh: it shows no traffic between the workloads and the hosts in the input")
	// Cluster-wide data is fine for a repository that holds a part of the cluster, if it covers that part.
	case len(unknown) > known && 2*known < len(p.allClients()) && !p.Force:
		return fmt.Errorf("the traffic data does not match this mesh: %d of its %d clients are not in the input (%s). "+
			"If the data is correct, specify --force", len(unknown), len(c.clients), examples(unknown))
	case len(unknown) > 0 && p.CheckOnly:
		p.warnf("Some clients in the traffic data are not in the input: %s. Their traffic was checked only against their namespace's default "+
			"Sidecar. Clients whose namespace has no proxies in the input were not checked.", examples(unknown))
	case len(unknown) > 0:
		p.warnf("Some clients in the traffic data are not in the input: %s. The Sidecar proposed for their namespace still imports the "+
			"hosts that they use.", examples(unknown))
	}
	if len(c.unidentified) > 0 {
		p.warnf(
			"Some destinations in the traffic data could not be identified: %s. If they are mesh services, add their hosts to the traffic data.",
			examples(sortedKeys(c.unidentified)))
	}
	if len(c.unknownHosts) > 0 {
		p.warnf("Some hosts in the traffic data are not in the input: %s. The proposed Sidecars do not remove these hosts, but mesh-audit "+
			"cannot check that requests to them keep working.",
			examples(sortedKeys(c.unknownHosts)))
	}
	return nil
}

func (p *planner) warnf(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.report.Warnings, text) {
		p.report.Warnings = append(p.report.Warnings, text)
	}
}

// examples joins the first few names and counts the rest.
func examples(names []string) string {
	const shown = 3
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
