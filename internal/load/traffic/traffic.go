// Package traffic reads observed traffic and matches it to the workloads and hosts of a mesh.
//
// Traffic data can excuse a failure, so a misread record would hide an outage. A record is therefore
// never dropped: it is understood, rejected with an error, or kept as unattributed (see Seen.Gaps).
package traffic

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// unknown is the value of an Istio metric label that the proxy could not determine.
// Servers report it as the source of clients that have no proxy.
const unknown = "unknown"

// Record is a client and a destination that the traffic data lists together.
type Record struct {
	Namespace string // of the client; empty if the data does not show it
	// Workloads are the names that the client's workload might have. The first is as written:
	// a pod name in access logs, and empty if the data does not name the client.
	Workloads       []string
	Host            string // lower case, without scheme, port or path; "unknown" if the data does not show it
	Port            int    // 0 if the data does not show it
	DestinationOnly bool   // reported by the server's proxy
	Passthrough     bool   // sent to PassthroughCluster or BlackHoleCluster
	Source          result.Source

	logged    bool // read from an access log
	blackHole bool
	// unrouted is true if the proxy selected no service, as for a gateway's 404 response. See Coverage.hostsOf.
	unrouted  bool
	request   Request // see Seen.Requests
	sightings []sighting
}

// Seen is the observed traffic. The zero value is empty. Methods that only query it are safe for concurrent use.
type Seen struct {
	records  []Record
	distinct map[recordKey]int // positions in records
	byClient map[string][]int  // positions in records, by "namespace/workload" or "/workload"
	requests map[clientDestination]map[Request]bool
	// inbound are the hosts whose own proxies logged requests. Such log lines do not name the client.
	inbound map[string]result.Source
	// partial are the problems that the data source reported with its own response.
	partial       []result.Warning
	serverReports bool
	sources       []*source
	metrics       *result.Source // the first Prometheus response
	base, head    registry
	coverage      *Coverage // of the base mesh
	// hosts has Use.Hosts for each record, in the base mesh.
	hosts [][]string
	ended []EndedCall
	// mightRecur has the records of the ended calls that might be yearly.
	mightRecur []Record
}

type destination struct {
	host        string
	port        int
	passthrough bool
}

type recordKey struct {
	client                               string
	to                                   destination
	destinationOnly, unrouted, blackHole bool
	// unreadable keeps the log lines without a destination apart from the series of a pod that has its workload's name.
	unreadable bool
}

func (r *Record) client() string           { return r.Namespace + "/" + r.Workloads[0] }
func (r *Record) destination() destination { return destination{r.Host, r.Port, r.Passthrough} }

// Records returns the distinct records, in the order of the input. The caller must not modify them.
func (s *Seen) Records() []Record { return s.records }

// Window returns the longest period that one of the files covers, or 0 if no file shows it.
func (s *Seen) Window() (longest time.Duration) {
	for _, w := range s.sources {
		longest = max(longest, w.Length)
	}
	return longest
}

// Calls yields each host and client, sorted. A client is "namespace/name", or "/name" if its namespace is unknown.
func (s *Seen) Calls() iter.Seq2[string, string] {
	pairs := map[[2]string]bool{}
	for client, positions := range s.byClient {
		for _, i := range positions {
			for _, host := range s.hosts[i] {
				pairs[[2]string{host, client}] = true
			}
		}
	}
	sorted := slices.SortedFunc(maps.Keys(pairs), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
	return func(yield func(host, workload string) bool) {
		for _, pair := range sorted {
			if !yield(pair[0], pair[1]) {
				return
			}
		}
	}
}

// add normalizes and stores a record. A host that cannot be parsed becomes unknown.
func (s *Seen) add(r Record, seen sighting) {
	r.Passthrough = r.Passthrough || isPassthrough(r.Host)
	var err error
	if r.Host, r.Port, err = parseHost(r.Host); err != nil {
		r.Host = unknown
	}
	seen.source = s.current()
	r.Source.File = seen.source.File
	s.addRequest(&r)
	r.request = Request{}
	s.store(r, seen)
}

// store adds a sighting to the record with the same key, or to a new one.
func (s *Seen) store(r Record, seen sighting) {
	key := recordKey{r.client(), r.destination(), r.DestinationOnly, r.unrouted, r.blackHole, r.logged && r.Host == unknown}
	if i, found := s.distinct[key]; found {
		s.records[i].addSighting(seen)
		return
	}
	if s.distinct == nil {
		s.distinct = map[recordKey]int{}
		s.byClient = map[string][]int{}
	}
	r.addSighting(seen)
	s.distinct[key] = len(s.records)
	s.records = append(s.records, r)
	s.serverReports = s.serverReports || r.DestinationOnly
	s.index(len(s.records) - 1)
}

// isPassthrough recognizes the clusters for destinations that the proxy has no configuration for.
func isPassthrough(cluster string) bool {
	cluster = strings.ToLower(cluster)
	return cluster == "passthroughcluster" || cluster == "blackholecluster" || cluster == "allowanydynamicdnscluster" ||
		strings.HasPrefix(cluster, "inboundpassthroughcluster")
}

var hostPattern = regexp.MustCompile(`^(\*|\*?[\w-]+)(\.[\w-]+)*$`)

// parseHost accepts a hostname or IP address with an optional port, a URL, or the name of an outbound cluster.
func parseHost(text string) (host string, port int, err error) {
	host = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(text)), ";")
	if host == "" || host == "-" || host == "null" || isPassthrough(host) {
		return unknown, 0, nil
	}
	if fields := strings.Split(host, "|"); len(fields) == 4 && fields[0] == "outbound" {
		host = fields[3] + ":" + cmp.Or(fields[1], "0")
	}
	_, rest, isURL := strings.Cut(host, "://")
	if isURL {
		host = strings.TrimLeft(rest, "/") // gRPC targets look like dns:///cart:80
		if at := strings.IndexAny(host, "@/?#"); at >= 0 && host[at] == '@' {
			host = host[at+1:]
		}
	}
	// Without a scheme, dot or port, "a/b" could be either host/path or namespace/name.
	if end := strings.IndexAny(host, "/?#"); end >= 0 && (isURL || strings.ContainsAny(host[:end], ".:")) {
		host = host[:end]
	}
	if colon := strings.LastIndexByte(host, ':'); colon >= 0 && !isIP(host) {
		if number, err := strconv.ParseUint(host[colon+1:], 10, 16); err == nil {
			host, port = host[:colon], int(number)
		}
	}
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	if !hostPattern.MatchString(host) && !isIP(host) {
		return "", 0, fmt.Errorf("%.80q is not a hostname, IP address or URL", text)
	}
	return host, port, nil
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}
