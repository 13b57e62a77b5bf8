package traffic

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Kind is a kind of traffic that a proxy reports. The zero value is the HTTP requests that its workload sends.
type Kind struct {
	Inbound bool // the proxy receives it
	TCP     bool // the proxy handles it as an opaque connection
}

// reporterType groups the proxies that are scraped and relabeled alike.
type reporterType int

const (
	sidecarReporter reporterType = iota
	gatewayReporter
	waypointReporter
	ztunnelReporter
	absentReporter // a workload that has no proxy in the input
)

func reporterTypeOf(p *mesh.Proxy) reporterType {
	switch p.Kind { //nolint:exhaustive // a ztunnel has no workload of its own
	case mesh.RouterProxy:
		return gatewayReporter
	case mesh.WaypointProxy:
		return waypointReporter
	default:
		return sidecarReporter
	}
}

type seriesKind struct {
	format   format
	reporter reporterType
	Kind
}

// seriesIndex records which kinds of series the data has, and when. A store can drop a metric or a reporter at any time.
type seriesIndex struct {
	kinds map[seriesKind]byCluster
	// fromClients and fromServers are the days on which a sidecar's requests were reported by itself and by its servers, by workload.
	fromClients, fromServers map[string]byCluster
	// namedByServers has the kinds of traffic that some sidecar sends, according to a server.
	namedByServers map[Kind]bool
}

func newSeriesIndex() seriesIndex {
	return seriesIndex{map[seriesKind]byCluster{}, map[string]byCluster{}, map[string]byCluster{}, map[Kind]bool{}}
}

func (c *Coverage) addSeries(r *Record, seen *sighting) {
	file := seen.source
	observed := presenceOf(seen.period, file)
	if seen.byZtunnel {
		observed = presenceOf(period{}, file) // each line shows that the whole log is on
		addPresence(c.series.kinds, seriesKind{logFormat, ztunnelReporter, Kind{Inbound: r.DestinationOnly, TCP: true}}, "", observed)
		return
	}
	isInbound := r.DestinationOnly || seen.byWaypoint
	if file.format != metricsFormat || seen.byOther && !seen.byWaypoint || isInbound && file.someClients {
		return
	}
	client := c.clientOf(r)
	reporter, workload := c.reporterOf(r, seen, client)
	isHTTP := seen.protocol != tcpProtocol || file.isGraph
	isTCP := seen.protocol == tcpProtocol || file.isGraph || seen.protocol == unknownProtocol && !seen.byOther && c.impliesTCP(r)
	if reporter == ztunnelReporter {
		withSidecar := c.formerSidecars[workload].in(seen.cluster)
		if seen.protocol == httpProtocol && !file.isGraph { // ztunnel reports no requests
			withSidecar = observed
		}
		// On the days before its move, the workload shows which series the store keeps of sidecars.
		bySidecar := observed.without(observed.without(withSidecar))
		for _, k := range kindsOf(isHTTP, isTCP, bySidecar) {
			k.Inbound = isInbound
			addPresence(c.series.kinds, seriesKind{metricsFormat, sidecarReporter, k}, seen.cluster, bySidecar)
		}
		observed = observed.without(withSidecar)
		isTCP = seen.protocol != httpProtocol || file.isGraph
		isHTTP = false
	}
	isSidecar := c.proxies[client] != nil && c.proxies[client].Kind == mesh.SidecarProxy
	for _, k := range kindsOf(isHTTP, isTCP, observed) {
		c.series.namedByServers[k] = c.series.namedByServers[k] || isSidecar && isInbound
		k.Inbound = isInbound
		addPresence(c.series.kinds, seriesKind{metricsFormat, reporter, k}, seen.cluster, observed)
	}
	switch {
	case isSidecar && !isInbound:
		addPresence(c.series.fromClients, client, seen.cluster, observed)
	case isSidecar && seen.security != plaintext: // plaintext might not have passed the sidecar
		addPresence(c.series.fromServers, client, seen.cluster, observed)
	}
}

// kindsOf returns the outbound kinds that a series shows for some period.
func kindsOf(isHTTP, isTCP bool, observed presence) (kinds []Kind) {
	if isHTTP && !observed.isEmpty() {
		kinds = append(kinds, Kind{})
	}
	if isTCP && !observed.isEmpty() {
		kinds = append(kinds, Kind{TCP: true})
	}
	return kinds
}

// reporterOf returns the type of proxy that reported a series, and its workload if the mesh has it.
func (c *Coverage) reporterOf(r *Record, seen *sighting, client string) (reporter reporterType, workload string) {
	if seen.byWaypoint {
		return waypointReporter, ""
	}
	candidates := []string{client}
	if r.DestinationOnly {
		candidates = c.reportersOf(r, seen)
	}
	if i := slices.IndexFunc(candidates, func(name string) bool { return c.proxies[name] != nil }); i >= 0 {
		return reporterTypeOf(c.proxies[candidates[i]]), candidates[i]
	}
	if i := slices.IndexFunc(candidates, c.isAmbient); i >= 0 {
		return ztunnelReporter, candidates[i]
	}
	return absentReporter, ""
}

// daysWith returns the days on which the metrics have a kind of series from a type of proxy.
func (x *seriesIndex) daysWith(reporter reporterType, k Kind, cluster string) presence {
	from := func(t reporterType, k Kind) presence { return x.kinds[seriesKind{metricsFormat, t, k}].in(cluster) }
	days := from(reporter, k)
	switch {
	case reporter == gatewayReporter:
		days = days.union(from(sidecarReporter, k)).union(from(absentReporter, k))
	case reporter == sidecarReporter && days.isEmpty() && !x.namedByServers[k]:
		days = from(absentReporter, k) // it might be a gateway, but no server shows that a sidecar's series is missing
	}
	return days
}

// daysWithOnlyTCP returns the days on which one side has TCP series, and the other side has no requests.
func (x *seriesIndex) daysWithOnlyTCP(reporter reporterType, inbound bool, cluster string) presence {
	otherSide := x.kinds[seriesKind{metricsFormat, sidecarReporter, Kind{Inbound: !inbound}}].in(cluster)
	return x.daysWith(reporter, Kind{Inbound: inbound, TCP: true}, cluster).without(otherSide)
}

type workloadTraffic struct {
	workload string
	Kind
}

// HasUnnamedTraffic reports whether a proxy reported traffic of a kind without a host, such as TCP passthrough.
// It also accepts the result of mesh.Plain for a pod in ambient mode.
func (c *Coverage) HasUnnamedTraffic(p *mesh.Proxy, k Kind) bool {
	return c.unnamed()[workloadTraffic{workloadOf(p), k}]
}

func (c *Coverage) findUnnamed() map[workloadTraffic]bool {
	unnamed := map[workloadTraffic]bool{}
	add := func(workload string, inbound bool, p protocol) {
		for _, k := range []Kind{{Inbound: inbound}, {Inbound: inbound, TCP: true}} {
			if p == unknownProtocol || k.TCP == (p == tcpProtocol) {
				unnamed[workloadTraffic{workload, k}] = true
			}
		}
	}
	for i := range c.seen.records {
		r := &c.seen.records[i]
		if r.Host != unknown && !r.unrouted {
			continue
		}
		for j := range r.sightings {
			seen := &r.sightings[j]
			for _, workload := range c.unnamedBy(r, seen) {
				add(workload, r.DestinationOnly, seen.protocol)
			}
		}
	}
	return unnamed
}

// unnamedBy returns the workloads whose proxy reported a record without its host.
func (c *Coverage) unnamedBy(r *Record, seen *sighting) (workloads []string) {
	if r.DestinationOnly {
		for _, server := range c.serversOf(seen) {
			workloads = append(workloads, server.Namespace+"/"+server.Reported)
		}
		return workloads
	}
	for _, client := range c.names.Clients(r.Namespace, r.Workloads) {
		name := client.Namespace + "/" + client.Reported
		isGateway := c.proxies[name] != nil && c.proxies[name].Kind == mesh.RouterProxy // it omits the Host header of a redirect
		namesPod := r.unrouted && seen.server != ""
		if r.Passthrough && !namesPod || isGateway {
			workloads = append(workloads, name)
		}
	}
	return workloads
}
