package traffic

import (
	"regexp"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// reportingDays has the days on which each proxy reported. Unlike Coverage, it needs no mesh and includes expired files,
// because it describes the past. Coverage still decides whether the absence of a record proves anything today.
type reportingDays struct {
	proxies map[string]byCluster // by callSighting.reporter
	// stored has the days on which the store kept a kind of series from any proxy.
	stored map[storedSeries]byCluster
	// fromClients and fromServers are the days on which each side reported a client's traffic.
	fromClients, fromServers map[string]byCluster
	// withGrowth has the days for which the data shows which counters grew.
	withGrowth timeline.Set
}

type storedSeries struct {
	byServer bool
	protocol protocol
}

func (c callSighting) series() storedSeries {
	return storedSeries{c.record.DestinationOnly || c.byOther, c.protocol}
}

// reporter returns the workload whose proxy recorded the sighting. If that is unknown, the host identifies it.
func (c callSighting) reporter() string {
	switch {
	case !c.series().byServer:
		return c.record.client()
	case c.server != "" && !c.byOther:
		return c.server
	}
	return c.record.Host
}

// podSuffix matches the generated parts in a result of savedtraffic.PodPattern, or the ordinal of a StatefulSet's pod.
var podSuffix = regexp.MustCompile(`(-\*)+$|-\d+$`)

func (s *Seen) findReportingDays() *reportingDays {
	d := &reportingDays{
		proxies: map[string]byCluster{}, stored: map[storedSeries]byCluster{},
		fromClients: map[string]byCluster{}, fromServers: map[string]byCluster{},
	}
	for _, file := range s.sources {
		if !file.listsProxies() {
			continue
		}
		for _, proxy := range file.proxies {
			workload := podSuffix.ReplaceAllString(savedtraffic.PodPattern(proxy.workloads[0]), "")
			addPresence(d.proxies, proxy.namespace+"/"+workload, proxy.cluster, presence{period: proxy.period})
		}
	}
	for i := range s.records {
		r := &s.records[i]
		for j := range r.sightings {
			d.add(callSighting{r, &r.sightings[j]})
		}
	}
	return d
}

func (d *reportingDays) add(seen callSighting) {
	if seen.activity == savedtraffic.Grew {
		d.withGrowth = d.withGrowth.Union(seen.period.dates)
	}
	byServer := seen.series().byServer
	isFiltered := seen.isSelective || byServer && seen.source.someClients
	if isFiltered || seen.source.format != metricsFormat {
		return
	}
	days := presence{period: seen.period}
	addPresence(d.proxies, seen.reporter(), seen.cluster, days)
	addPresence(d.stored, seen.series(), seen.cluster, days)
	if byServer {
		addPresence(d.fromServers, seen.record.client(), seen.cluster, days)
	} else {
		addPresence(d.fromClients, seen.record.client(), seen.cluster, days)
	}
}

// wouldRecord returns the days on which the data would show a repetition of a sighting.
func (d *reportingDays) wouldRecord(seen callSighting) timeline.Set {
	datesOf := func(b byCluster) timeline.Set { return b.in(seen.cluster).dates }
	days := datesOf(d.proxies[seen.reporter()]).Intersect(datesOf(d.stored[seen.series()]))
	if seen.series().byServer {
		return days
	}
	client := seen.record.client()
	withoutClientMetrics := datesOf(d.fromServers[client]).Without(datesOf(d.fromClients[client]))
	return days.Without(withoutClientMetrics)
}
