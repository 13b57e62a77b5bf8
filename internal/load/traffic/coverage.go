package traffic

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// Coverage decides which proxies of one mesh the data includes, and for which days. It is safe for concurrent use.
type Coverage struct {
	registry
	seen    *Seen
	servers func() *servers
	// ownHosts has the services that a client's own proxy named, by client and naming.ShortName.
	ownHosts func() map[[2]string]bool
	unnamed  func() map[workloadTraffic]bool
	series   seriesIndex
	runs     func() *jobRuns

	// periods has the time in which each proxy was scraped or logged. A key with only a namespace stands for any proxy in it.
	periods map[coverageKey]byCluster
	// formerSidecars has the time in which the workloads that now use ambient mode had a scraped sidecar.
	formerSidecars map[string]byCluster
	// unlisted has the namespaces that appear in metrics without istio_build. Such data does not list the proxies that are idle.
	unlisted map[string]bool
	clusters []string // that have a workload of this mesh; see clusterOf
	listsAll bool
	end      time.Time // of the dated metrics, or otherwise of the logs
}

type coverageKey struct {
	format format
	name   string // "namespace/workload" or "namespace"
}

// Coverage matches the data to a mesh.
func (s *Seen) Coverage(m *mesh.Mesh) *Coverage {
	if s.coverage != nil && s.coverage.mesh == m {
		return s.coverage
	}
	c := &Coverage{
		registry: registryOf(m), seen: s, series: newSeriesIndex(),
		periods: map[coverageKey]byCluster{}, formerSidecars: map[string]byCluster{}, unlisted: map[string]bool{},
	}
	c.servers = sync.OnceValue(c.findServers)
	c.ownHosts = sync.OnceValue(c.findOwnHosts)
	c.unnamed = sync.OnceValue(c.findUnnamed)
	c.runs = sync.OnceValue(c.findJobRuns)
	c.listsAll = s.listsAll()
	for _, file := range s.sources {
		for _, proxy := range file.proxies {
			if !file.someClients && !file.expired {
				c.add(file, proxy)
				c.addFormerSidecar(file, proxy)
			}
		}
	}
	for i := range s.records {
		c.addRecord(&s.records[i])
	}
	slices.Sort(c.clusters)
	c.end = c.lastDate(metricsFormat)
	if c.end.IsZero() {
		c.end = c.lastDate(logFormat)
	}
	if c.end.IsZero() && s.Expired() {
		c.end = s.End()
	}
	return c
}

func (c *Coverage) addRecord(r *Record) {
	for i := range r.sightings {
		seen := &r.sightings[i]
		if seen.isSelective || seen.source.expired {
			continue
		}
		c.addSeries(r, seen)
		switch {
		case seen.byZtunnel, seen.byOther:
		case !r.DestinationOnly:
			c.add(seen.source, reporter{r.Namespace, r.Workloads, seen.cluster, seen.period})
		case seen.source.format == metricsFormat && !seen.source.someClients:
			for _, server := range c.reportersOf(r, seen) {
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
	observed := presenceOf(r.period, file)
	addNamespace := func(namespace string) {
		addPresence(c.periods, coverageKey{file.format, namespace}, r.cluster, observed)
		if file.format == metricsFormat && !file.listsProxies() {
			c.unlisted[namespace] = true
		}
	}
	if len(clients) == 0 {
		addNamespace(r.namespace)
	}
	for _, client := range clients {
		name := client.Namespace + "/" + client.Reported
		if r.cluster != "" && !slices.Contains(c.clusters, r.cluster) {
			c.clusters = append(c.clusters, r.cluster)
		}
		if file.format == csvFormat || !c.isAmbient(name) {
			addNamespace(client.Namespace)
			addPresence(c.periods, coverageKey{file.format, name}, r.cluster, observed)
		}
	}
}

func (c *Coverage) addFormerSidecar(file *source, r reporter) {
	for _, client := range c.names.Clients(r.namespace, r.workloads) {
		if name := client.Namespace + "/" + client.Reported; file.listsProxies() && c.isAmbient(name) {
			addPresence(c.formerSidecars, name, r.cluster, presenceOf(r.period, file))
		}
	}
}

func (c *Coverage) isAmbient(workload string) bool {
	return c.ambient[workload] && c.proxies[workload] == nil
}

func (c *Coverage) has(f format, name string) bool { return c.periods[coverageKey{f, name}] != nil }

func (c *Coverage) lastDate(f format) (last time.Time) {
	extend := func(periods byCluster) {
		for _, p := range periods {
			if end := p.dates.End(); end.After(last) {
				last = end
			}
		}
	}
	for key, periods := range c.periods {
		if key.format == f {
			extend(periods)
		}
	}
	for kind, periods := range c.series.kinds {
		if kind.format == f {
			extend(periods)
		}
	}
	return last
}

// clusterFor returns the cluster whose data applies to a proxy or a namespace. isGuess is true if several clusters might be this mesh.
// The one with the shortest period then applies, and a cluster without any data has the shortest.
func (c *Coverage) clusterFor(periods byCluster) (cluster string, isGuess bool) {
	candidates := slices.DeleteFunc(slices.Sorted(maps.Keys(periods)), func(name string) bool { return name == "" })
	if len(candidates) == 0 {
		return "", false
	}
	if len(c.Clusters()) > 0 {
		candidates = c.Clusters()
	}
	extent := func(name string) time.Duration {
		if periods[name].isEmpty() {
			return -1
		}
		return periods[name].length()
	}
	return slices.MinFunc(candidates, func(a, b string) int { return cmp.Compare(extent(a), extent(b)) }), len(candidates) > 1
}

// Clusters returns a label matcher for each cluster in the data that might be this mesh.
// It returns nil for a multicluster mesh, whose workloads need not run in every cluster.
func (c *Coverage) Clusters() []string {
	if len(c.mesh.Views) == 0 || c.mesh.Multicluster() {
		return nil
	}
	own := "=" + strconv.Quote(c.mesh.Views[0].Cluster)
	if i := slices.IndexFunc(c.clusters, func(name string) bool { return strings.HasSuffix(name, own) }); i >= 0 {
		return c.clusters[i : i+1]
	}
	return c.clusters
}

// clientOf returns the workload of a record as "namespace/name".
func (c *Coverage) clientOf(r *Record) string {
	if clients := c.names.Clients(r.Namespace, r.Workloads); len(clients) > 0 {
		return clients[0].Namespace + "/" + clients[0].Reported
	}
	return r.client()
}

// IncludesAmbient reports whether the data includes the requests of workloads in ambient mode.
func (c *Coverage) IncludesAmbient() bool { return c.listsAll || c.ofZtunnel(Kind{}).ShowsAbsence() }

// HasServerReports reports whether the data includes the metrics of servers.
func (s *Seen) HasServerReports() bool { return s.serverReports }
