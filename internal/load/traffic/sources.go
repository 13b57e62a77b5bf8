package traffic

import (
	"slices"
	"strconv"
	"time"
	"unique"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// format is the type of a traffic file. It decides what the absence of a record proves.
type format int

const (
	csvFormat     format = iota // the user's own statement
	metricsFormat               // from Prometheus or Kiali
	logFormat
)

// source is one traffic file.
type source struct {
	FileWindow
	format format
	// period applies to the clients that have no period of their own.
	period period
	// proxies are known to have reported, whether or not they have a record.
	proxies []reporter
	// someClients is true if a query selected the clients, so that only their own series show who is included.
	someClients bool
	// isGraph is true for a Kiali graph, which has every protocol and does not show which proxy reported an edge.
	isGraph bool
	// hasRoutedRequests is false for a log that has only passthrough traffic, as a filtered log does.
	hasRoutedRequests bool
	// expired is true if the file covers no proxy. See Seen.Expire.
	expired bool
}

// listsProxies reports whether the file has istio_build, and so lists every proxy that was scraped.
func (s *source) listsProxies() bool {
	return s.format == metricsFormat && len(s.proxies) > 0 && !s.isGraph && !s.someClients
}

// reporter is a proxy that a file includes.
type reporter struct {
	namespace string
	workloads []string // as in Record
	cluster   string   // see clusterOf
	period    period
}

// period is the time for which data exists. The zero value is unknown.
type period struct {
	dates timeline.Set
	// undated is a length without dates. Such lengths might overlap, so they do not add up.
	undated time.Duration
}

func (p period) isUnknown() bool { return p.dates.IsZero() && p.undated == 0 }

func (p period) union(other period) period {
	return period{p.dates.Union(other.dates), max(p.undated, other.undated)}
}

func (p period) or(fallback period) period {
	if p.isUnknown() {
		return fallback
	}
	return p
}

// age returns how long before the end the period began, at least. It returns 0 for an unknown period.
func (p period) age(end time.Time) time.Duration {
	if p.dates.IsZero() {
		return p.undated
	}
	return max(p.undated, end.Sub(p.dates.Start()), time.Second)
}

// protocol is how a proxy handled traffic.
type protocol uint8

const (
	unknownProtocol protocol = iota
	httpProtocol
	tcpProtocol
)

// security is what a server knows about a connection.
type security uint8

const (
	unknownSecurity security = iota
	plaintext
	mutualTLS
)

// response is what a log line shows about the result of passthrough or black hole traffic.
type response int

const (
	unknownResponse response = iota // the log format has neither a status code nor a byte count
	responded
	noResponse
	blockedByProxy
)

// origin has the details in which the series or log lines of one record differ.
type origin struct {
	source   *source
	cluster  string // see clusterOf
	server   string // the destination's workload or pod as "namespace/name", if the data shows it
	address  string // the IP address that the client connected to, for logged passthrough traffic
	protocol protocol
	security security
	activity savedtraffic.Activity // empty for the series itself
	response response              // known only for logged passthrough traffic
	// isSelective is true if a query selected only some series of this kind, so that the absence of others proves nothing.
	isSelective bool
	// byOther is true if the client's own proxy might not have reported the traffic, as for a waypoint's series.
	byOther    bool
	byWaypoint bool
	byZtunnel  bool // known only for logs
}

// sighting is a series, or a group of log lines, that shows a record.
type sighting struct {
	origin
	period period
}

// addSighting merges the sighting with a recent one of the same origin. An incomplete merge only costs memory.
func (r *Record) addSighting(next sighting) {
	const searched = 16
	for i := max(len(r.sightings)-searched, 0); i < len(r.sightings); i++ {
		known := &r.sightings[i]
		if known.origin != next.origin {
			continue
		}
		known.period = known.period.union(next.period)
		if next.source.format == logFormat {
			known.period.dates = spanOf(known.period.dates)
		}
		return
	}
	r.sightings = append(r.sightings, next)
}

// spanOf fills the gaps between the lines of a log.
func spanOf(dates timeline.Set) timeline.Set {
	if dates.IsZero() {
		return dates
	}
	return timeline.Between(dates.Start(), dates.End())
}

// current returns the file that is being read.
func (s *Seen) current() *source { return s.sources[len(s.sources)-1] }

func (s *Seen) hasFormat(f format) bool {
	return slices.ContainsFunc(s.sources, func(one *source) bool { return one.format == f })
}

// cover gives a period to every client in the file.
func (s *source) cover(p period) {
	s.period = s.period.union(p)
	s.Length = max(s.Length, p.undated, p.dates.Length())
}

// clusterOf returns the label matcher that identifies the cluster of a series' proxy in a shared store, or "".
func clusterOf(labels map[string]string) string {
	name := "cluster"
	if labels[name] == "" && labels[labelReporter] != "destination" {
		name = "source_cluster"
	}
	if labels[name] == "" {
		return ""
	}
	return unique.Make(name + "=" + strconv.Quote(labels[name])).Value()
}
