package traffic

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// UnknownClient is the client under which servers report the requests of clients without a proxy.
const UnknownClient = unknown + "/" + unknown

// Request is an observed HTTP request.
type Request struct {
	Method string // empty if the data does not show it
	Path   string // without the query, which can contain credentials
}

// requestOf normalizes the method and path of a record. It returns the zero value if the path is unknown.
func requestOf(method, path string) Request {
	if path, _, _ = strings.Cut(path, "?"); !strings.HasPrefix(path, "/") {
		return Request{}
	}
	if method == "-" || method == "*" || method == unknown {
		method = ""
	}
	return Request{strings.ToUpper(method), path}
}

// Requests returns the requests that the workloads ("namespace/name") were observed sending to a host, sorted by path.
// complete is false if one of their records for that host has no path, so that they might send any request.
func (s *Seen) Requests(host string, workloads []string) (requests []Request, complete bool) {
	found := map[Request]bool{}
	s.eachDestination(host, workloads, func(r *Record) {
		maps.Copy(found, s.requests[clientDestination{r.client(), r.destination()}])
	})
	if found[Request{}] {
		return nil, false
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b Request) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Method, b.Method))
	}), true
}

// Endpoint is an observed destination.
type Endpoint struct {
	Host string
	Port int // 0 if the data does not show it
}

// UnregisteredEndpoints returns the destinations outside the service registry that the workloads were observed using, sorted.
// The host is Unregistered for the records that do not name such a host.
func (s *Seen) UnregisteredEndpoints(workloads []string) []Endpoint {
	found := map[Endpoint]bool{}
	s.eachDestination(Unregistered, workloads, func(r *Record) {
		if to := r.destination(); to.host == unknown || s.base.serves(to, r.Namespace) {
			found[Endpoint{Host: Unregistered}] = true
		} else {
			found[Endpoint{to.host, to.port}] = true
		}
	})
	return slices.SortedFunc(maps.Keys(found), func(a, b Endpoint) int { return cmp.Or(cmp.Compare(a.Host, b.Host), a.Port-b.Port) })
}

// eachDestination visits the records for which Called is true.
func (s *Seen) eachDestination(host string, workloads []string, visit func(*Record)) {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	for _, workload := range workloads {
		namespace, _, _ := strings.Cut(workload, "/")
		for _, client := range ClientNames(workload) {
			for _, i := range s.byClient[client] {
				if s.reaches(i, namespace, host) {
					visit(&s.records[i])
				}
			}
		}
	}
}

type clientDestination struct {
	client string // as written
	to     destination
}

// addRequest records the request of a normalized record. The zero Request stands for any.
func (s *Seen) addRequest(r *Record) {
	if s.requests == nil {
		s.requests = map[clientDestination]map[Request]bool{}
	}
	key := clientDestination{r.client(), r.destination()}
	if s.requests[key] == nil {
		s.requests[key] = map[Request]bool{}
	}
	s.requests[key][r.request] = true
}
