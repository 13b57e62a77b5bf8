package traffic

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// Coverage decides which proxies of one mesh the data includes, and for which days. It is safe for concurrent use.
type Coverage struct {
	registry
	seen    *Seen
	servers func() *servers
	// ownHosts has the services that a client's own proxy named, by client and naming.ShortName.
	ownHosts func() map[[2]string]bool

	// periods are keyed by cluster. A key with only a namespace shows that some proxy in it reported.
	periods map[coverageKey]*clientPeriods
	// listsAll is true if a CSV file states all traffic. Beside metrics, such a file speaks only for the clients that it names.
	listsAll bool
	// sidecarSeries is false if a store drops the client-side series of sidecars.
	sidecarSeries bool
	ztunnel       bool      // some ztunnel reported
	end           time.Time // of the dated metrics, or otherwise of the logs
}

type coverageKey struct {
	format format
	name   string // "namespace/workload" or "namespace"
}

// clientPeriods are the periods in which the proxies of a workload reported.
type clientPeriods struct {
	byCluster  map[string]period
	hasUnknown bool // a file does not show its period
}

// Coverage matches the data to a mesh.
func (s *Seen) Coverage(m *mesh.Mesh) *Coverage {
	if s.coverage != nil && s.coverage.mesh == m {
		return s.coverage
	}
	c := &Coverage{registry: registryOf(m), seen: s, periods: map[coverageKey]*clientPeriods{}}
	c.servers = sync.OnceValue(c.findServers)
	c.ownHosts = sync.OnceValue(c.findOwnHosts)
	c.listsAll = s.hasFormat(csvFormat) && !s.hasFormat(metricsFormat)
	c.sidecarSeries = c.findSidecarSeries()
	for _, file := range s.sources {
		for _, proxy := range file.proxies {
			if !file.someClients {
				c.add(file, proxy)
			}
		}
	}
	for i := range s.records {
		c.addRecord(&s.records[i])
	}
	c.end = c.lastDate(metricsFormat)
	if c.end.IsZero() {
		c.end = c.lastDate(logFormat)
	}
	return c
}

func (c *Coverage) addRecord(r *Record) {
	for _, seen := range r.sightings {
		switch {
		case seen.byZtunnel:
			c.ztunnel = true
		case seen.byOther:
		case !r.DestinationOnly:
			c.add(seen.source, reporter{r.Namespace, r.Workloads, seen.cluster, seen.period})
		case seen.source.format == metricsFormat && !seen.source.someClients:
			for _, server := range c.reportersOf(r, &seen) {
				namespace, name, _ := strings.Cut(server, "/")
				c.add(seen.source, reporter{namespace, []string{name}, seen.cluster, seen.period})
			}
		}
	}
}

// add records that a proxy reported.
func (c *Coverage) add(file *source, r reporter) {
	isFilteredLog := file.format == logFormat && !file.hasRoutedRequests
	clients := c.names.Clients(r.namespace, r.workloads)
	isAmbiguous := slices.ContainsFunc(clients, func(other naming.Client) bool { return other.Namespace != clients[0].Namespace })
	if isFilteredLog || isAmbiguous {
		return
	}
	if len(clients) == 0 {
		c.periodsOf(file.format, r.namespace)
	}
	observed := r.period.or(file.period)
	for _, client := range clients {
		name := client.Namespace + "/" + client.Reported
		if c.ambient[name] && c.proxies[name] == nil {
			c.ztunnel = c.ztunnel || file.format == metricsFormat
			continue
		}
		c.periodsOf(file.format, client.Namespace)
		own := c.periodsOf(file.format, name)
		own.byCluster[r.cluster] = own.byCluster[r.cluster].union(observed)
		own.hasUnknown = own.hasUnknown || observed.isUnknown()
	}
}

func (c *Coverage) periodsOf(f format, name string) *clientPeriods {
	key := coverageKey{f, name}
	if c.periods[key] == nil {
		c.periods[key] = &clientPeriods{byCluster: map[string]period{}}
	}
	return c.periods[key]
}

func (c *Coverage) has(f format, name string) bool { return c.periods[coverageKey{f, name}] != nil }

func (c *Coverage) lastDate(f format) (last time.Time) {
	for key, periods := range c.periods {
		for _, p := range periods.byCluster {
			if end := p.dates.End(); key.format == f && end.After(last) {
				last = end
			}
		}
	}
	return last
}

// findSidecarSeries accepts the series of a client outside the input, unless a server shows that a sidecar's series is missing.
func (c *Coverage) findSidecarSeries() bool {
	var fromOutside, missing bool
	for i := range c.seen.records {
		r := &c.seen.records[i]
		if !slices.ContainsFunc(r.sightings, func(s sighting) bool { return s.source.format == metricsFormat && !s.byOther }) {
			continue
		}
		name, known := c.clientOf(r)
		isSidecar := c.proxies[name] != nil && c.proxies[name].Kind == mesh.SidecarProxy
		if isSidecar && !r.DestinationOnly {
			return true
		}
		missing = missing || isSidecar
		fromOutside = fromOutside || !known && !r.DestinationOnly
	}
	return fromOutside && !missing
}

// clientOf returns the workload of a record as "namespace/name", and whether the mesh has it.
func (c *Coverage) clientOf(r *Record) (name string, known bool) {
	if clients := c.names.Clients(r.Namespace, r.Workloads); len(clients) > 0 {
		return clients[0].Namespace + "/" + clients[0].Reported, true
	}
	return r.client(), false
}

// IncludesAmbient reports whether the data includes the requests of workloads in ambient mode.
func (c *Coverage) IncludesAmbient() bool { return c.ztunnel || c.listsAll }

// HasServerReports reports whether the data includes the metrics of servers.
func (s *Seen) HasServerReports() bool { return s.serverReports }
