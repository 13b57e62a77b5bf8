package suggest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

// coverage records how well the traffic data matches the mesh.
type coverage struct {
	pairs          map[[2]string]bool // by client and host; true if both are in the input
	selected       map[[2]string]bool // the pairs of the selected namespace
	noSidecar      map[[2]string]bool // those of them whose client has no Envoy proxy
	clients        map[string]bool    // true if in the input
	departed       map[string]bool    // clients that are not in the input, although their namespace and a destination are
	hasPassthrough bool               // from a client in the input
	hasAmbientPair bool               // a client in the input that has no Envoy proxy uses a host in the input
	unknownHosts   map[string]bool
	unidentified   map[string]bool // destinations that could be any service

	applicationNamespaces map[string]bool // of the clients in the input that are not gateways
}

// trafficReview reports how well the traffic data covers the mesh.
type trafficReview struct {
	*invocation
	*evidence
}

// observe summarizes the traffic data, and rejects data that is unfit as evidence.
func (tr *trafficReview) observe() *unfitTrafficError {
	if tr.traffic == nil {
		return nil
	}
	if tr.current.Audit.RunningProxies() == 0 {
		return unfitTraffic("the input has no proxies", "Include the workloads, and specify --inject if their namespaces are not labeled",
			"If remote charts deploy them, add --allow-network, or read them from the cluster with --on live")
	}
	if !slices.ContainsFunc(tr.traffic.Records(), func(r traffic.Record) bool { return !r.DestinationOnly }) {
		return unfitTraffic(`the traffic data has no client-side reports (reporter="source"), so it omits external hosts `+
			"and servers without a proxy", "Export it with the query from --print-query")
	}
	for _, partial := range tr.traffic.Partial() {
		if !tr.force {
			problem := fmt.Sprintf("%s might be incomplete (%s)", partial.Source, partial.Text)
			return unfitTraffic(problem, "Export the data again, or specify --force")
		}
		tr.warnf("%s might be incomplete (%s).", partial.Source, partial.Text)
	}
	byNamespace := tr.targetsByNamespace()
	elsewhere := tr.workloadsOfOtherPrimaries()
	seen := &coverage{
		pairs: map[[2]string]bool{}, selected: map[[2]string]bool{}, noSidecar: map[[2]string]bool{},
		clients: map[string]bool{}, departed: map[string]bool{}, unknownHosts: map[string]bool{}, unidentified: map[string]bool{},
		applicationNamespaces: map[string]bool{},
	}
	for _, o := range tr.dependencies.Observations() {
		clients := tr.clientsWithProxy(&o)
		if len(clients) > 0 || !elsewhere[clientName(*o.Record)] {
			tr.count(seen, &o, clients, len(byNamespace[o.Namespace]) > 0)
		}
	}
	return tr.checkCoverage(seen)
}

// count adds a traffic record to the coverage. Its clients are those that have a proxy.
func (tr *trafficReview) count(seen *coverage, o *dependency.Observation, clients []*client, hasSidecars bool) {
	name, known, defined := clientName(*o.Record), len(o.Clients) > 0, false
	relevant := len(clients) > 0 || hasSidecars || o.Namespace == ""
	for _, r := range o.Records {
		defined = defined || !r.Undefined && !r.Weak
		if r.Undefined && relevant {
			seen.unknownHosts[r.Host] = true
		}
	}
	if o.Unidentified && relevant {
		seen.unidentified[fmt.Sprintf("%q from %s (%s)", o.Host, name, cmp.Or(o.Source.String(), "traffic data"))] = true
	}
	seen.clients[name] = known
	isGateway := len(clients) > 0 && slices.Contains(tr.gateways, clients[0])
	if known && !isGateway {
		seen.applicationNamespaces[o.Namespace] = true
	}
	seen.hasAmbientPair = seen.hasAmbientPair || known && defined && !o.DestinationOnly && len(clients) == 0
	seen.hasPassthrough = seen.hasPassthrough || known && o.Passthrough
	if !known && hasSidecars && defined {
		seen.departed[name] = true
	}
	pair, selected := [2]string{name, o.Host}, tr.Namespace == "" || o.Namespace == tr.Namespace
	seen.pairs[pair] = seen.pairs[pair] || defined && len(clients) > 0
	for _, c := range clients {
		selected = selected || c.namespace == tr.Namespace
	}
	if selected {
		seen.selected[pair], seen.noSidecar[pair] = seen.pairs[pair], known && len(clients) == 0
	}
}

// clientsWithProxy returns the clients of an observation that have an Envoy proxy.
func (ev *evidence) clientsWithProxy(o *dependency.Observation) (clients []*client) {
	for _, id := range o.Clients {
		clients = append(clients, ev.clients[id]...)
	}
	return clients
}

func clientName(r traffic.Record) string {
	return strings.TrimPrefix(r.Namespace+"/"+cmp.Or(r.Workloads[0], "(unnamed)"), "/")
}

func (ev *evidence) allClients() []*client { return slices.Concat(ev.gateways, ev.sidecarClients()) }

func (ev *evidence) sidecarClients() (out []*client) {
	for _, t := range ev.targets {
		out = append(out, t.clients...)
	}
	return out
}

func (tr *trafficReview) checkCoverage(c *coverage) *unfitTrafficError {
	summary := &TrafficSummary{Pairs: len(c.selected)}
	tr.report.Traffic = summary
	for pair, matched := range c.selected {
		if matched {
			summary.Matched++
		} else if c.noSidecar[pair] {
			summary.WithoutSidecar++
		}
	}
	unknown := slices.DeleteFunc(sortedKeys(c.clients), func(name string) bool { return c.clients[name] })
	known := len(c.clients) - len(unknown)
	if tr.CheckOnly || tr.AddOnly {
		tr.blockOnHiddenClients(unknown)
	}
	err := tr.checkUnseen(c, unknown)
	if err != nil {
		return err
	}
	var remedies []string
	if len(unknown) > 0 && !tr.snap.Running() {
		remedies = append(remedies, supplyWorkloads)
	}
	matches := slices.Contains(slices.Collect(maps.Values(c.pairs)), true) || c.hasAmbientPair || tr.CheckOnly && c.hasPassthrough
	switch {
	case !matches:
		return unfitTraffic("the traffic data does not match this mesh: it shows no traffic between the workloads and the hosts in the input",
			remedies...)
	// Cluster-wide data is fine for a repository that holds a part of the cluster, if it covers that part.
	case len(unknown)-len(c.departed) > known && !tr.coversMostClients(known) && !tr.force:
		problem := fmt.Sprintf("the traffic data does not match this mesh: %d of its %d clients are not in the input (%s)",
			len(unknown), len(c.clients), examples(unknown))
		return unfitTraffic(problem, append(remedies, "If the data is correct, specify --force")...)
	case len(unknown) > 0 && tr.CheckOnly:
		tr.warnf("Some clients in the traffic data are not in the input: %s. Their traffic was checked only against the Sidecars that "+
			"probably applied. Clients whose namespace has no proxies in the input were not checked.", examples(unknown))
	case len(unknown) > 0:
		tr.warnAs(Detail, "Some clients in the traffic data are not in the input: %s. The Sidecar proposed for their namespace "+
			"still imports the hosts that they use.", examples(unknown))
	}
	if len(c.unidentified) > 0 {
		tr.warnf(
			"Some destinations in the traffic data could not be identified: %s. If they are mesh services, add their hosts to the Sidecars.",
			examples(sortedKeys(c.unidentified)))
	}
	if len(c.unknownHosts) > 0 {
		tr.remarkf("Some hosts in the traffic data are not in the input: %s. The proposed Sidecars do not remove these hosts, but mesh-audit "+
			"cannot check that requests to them keep working.",
			examples(sortedKeys(c.unknownHosts)))
	}
	return nil
}

// coversMostClients also counts the proxies that were scraped without sending a request. Expired data need not cover any.
func (tr *trafficReview) coversMostClients(withRequests int) bool {
	scraped := slices.DeleteFunc(tr.sidecarClients(), func(c *client) bool { return c.coverage.Status != traffic.Observed })
	return 2*max(withRequests, len(scraped)) >= len(tr.allClients()) || tr.traffic.Expired()
}

// examples joins the first few names and counts the rest.
func examples(names []string) string {
	const shown = 3
	return textui.Examples(names, shown)
}
