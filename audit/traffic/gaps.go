package traffic

import (
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// excused is a new failure that did not count, because no record matched it.
type excused struct {
	hosts       []string // as requested, and as routed before the change
	proxiesOnly bool     // clients without a proxy are not affected
	replayed    bool     // diff has checked the observed HTTP requests of clients without a proxy
	deniedPort  int      // set if the server denies the request, which also affects requests to its pod IP
	egress      bool     // sidecars no longer import the host
}

// Warnings summarizes the clients and Services of the traffic data that are in neither mesh.
func (s *Seen) Warnings() (warnings []string) {
	if clients, all := s.Strangers(slices.Concat(s.base.workloads, s.head.workloads)); len(clients) > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of %d clients in the traffic data were not found in the mesh, for example %s",
			len(clients), all, clients[0]))
	}
	if hosts := s.Nowhere(slices.Concat(s.base.hosts, s.head.hosts)); len(hosts) > 0 {
		warnings = append(warnings, fmt.Sprintf("no Service was found for %d of the destinations in the traffic data, for example %s",
			len(hosts), hosts[0]))
	}
	return warnings
}

// Gaps returns a blocking gap for each record that could not be attributed and that might be a request
// that the change breaks. Without this check, such a record would make the failure look unobserved.
func (s *Seen) Gaps(d *result.Diff) (gaps []result.Gap) {
	failures := s.excusedFailures(d)
	if len(failures) == 0 || len(s.records) == 0 {
		return nil
	}
	block := func(code result.GapCode, at result.Source, format string, args ...any) {
		gaps = append(gaps, effect.Unknown(code, fileAt(at), format, args...))
	}
	known := clientsOf(slices.Concat(s.base.workloads, s.head.workloads, s.base.defined))
	if !slices.ContainsFunc(s.records, func(r Record) bool { return s.sentBy(known, &r) }) {
		block("traffic-other-mesh", s.records[0].Source, "no client in the traffic data belongs to this mesh. "+
			"Check that the columns are in the right order and that the data comes from this cluster")
		return gaps
	}
	if s.coverage != nil && s.coverage.mightOmitTCP() {
		if i := slices.IndexFunc(d.Calls, func(c result.CallChange) bool { return c.Fate == result.CallUncalled && s.mightBeTCP(&c) }); i >= 0 {
			var host any = d.Calls[i].Call.Host
			if host == Unregistered {
				host = effect.Wording("hosts outside the mesh")
			}
			block("traffic-without-tcp", *s.metrics,
				"the change affects TCP connections to %s, but the traffic data seems to have only HTTP requests. "+
					"Check that Prometheus keeps istio_tcp_connections_opened_total, and use --prometheus or the query from suggest --print-query", host)
		}
	}
	for _, p := range s.partial {
		block("traffic-partial", p.Source, "the traffic data might be incomplete (%s). Export the data again", effect.Wording(p.Text))
	}
	for _, gap := range s.unattributed(d) {
		gaps = append(gaps, gap)
	}
	for _, name := range slices.Sorted(maps.Keys(s.inbound)) {
		if host := s.onlyLoggedByServer(name, failures); host != "" {
			block("traffic-server-only", s.inbound[name], "the change breaks requests to %s. "+
				"That service's access log shows incoming traffic, but the traffic data does not identify the clients. "+
				"Add the clients' access logs to check whether they are affected", host)
		}
	}
	return gaps
}

// Unattributed yields the records that Gaps reports individually, each with the explanation.
func (s *Seen) Unattributed(d *result.Diff) iter.Seq2[Record, string] {
	return func(yield func(Record, string) bool) {
		s.unattributed(d)(func(r Record, gap result.Gap) bool { return yield(r, gap.Text) })
	}
}

func fileAt(at result.Source) result.Ref { return result.Ref{Kind: "File", Name: at.File, Source: at} }

func (s *Seen) unattributed(d *result.Diff) iter.Seq2[Record, result.Gap] {
	failures, known := s.excusedFailures(d), clientsOf(slices.Concat(s.base.workloads, s.head.workloads))
	probes := sync.OnceValues(func() (base, head *importProbe) { return newImportProbe(s.base.mesh), newImportProbe(s.head.mesh) })
	return func(yield func(Record, result.Gap) bool) {
		for i, r := range s.records {
			affects := func(f *excused) bool {
				if !f.egress {
					return true
				}
				base, head := probes()
				return s.mayLose(base, head, &r, f.hosts[0])
			}
			if gap := s.doubt(i, s.sentBy(known, &r), failures, affects); gap.Blocking() && !yield(r, gap) {
				return
			}
		}
	}
}

// doubt explains why a record might be one of the failures. It returns the zero value if it cannot be.
func (s *Seen) doubt(position int, knownClient bool, failures []excused, affects func(*excused) bool) result.Gap {
	r := &s.records[position]
	if len(s.hosts[position]) == 0 {
		return result.Gap{}
	}
	to, file := r.destination(), fileAt(r.Source)
	var client any = strings.TrimPrefix(r.client(), "/")
	if r.Workloads[0] == "" || r.Workloads[0] == unknown {
		client = effect.Wording("an unidentified client")
	}
	isNamed := !to.passthrough && !r.unrouted && to.host != unknown && !isIP(to.host)
	if knownClient && isNamed && s.base.serves(destination{host: to.host}, r.Namespace) {
		return result.Gap{} // both ends are certain, as in nearly all records
	}
	candidates := s.candidates(to, r.Namespace)
	for i := range failures {
		f := &failures[i]
		if f.proxiesOnly && r.Workloads[0] == unknown {
			continue
		}
		if f.replayed && r.client() == UnknownClient && s.matches(to, r.Namespace, f.hosts[0]) && s.hasPaths(UnknownClient, to) {
			continue
		}
		mightBe := candidates
		if to.passthrough && to.port != 0 && to.port == f.deniedPort && isIP(to.host) { // it might be the address of a pod
			mightBe = s.candidates(destination{host: to.host}, r.Namespace)
		}
		if r.unrouted && f.deniedPort != 0 && s.coverage != nil { // ztunnel names the pod
			services := s.coverage.servicesOfServer(r)
			mightBe = func(host string) bool {
				return slices.ContainsFunc(services, func(svc *mesh.Service) bool { return svc.Host == host })
			}
		}
		for _, host := range f.hosts {
			unknownSender := !knownClient && s.reaches(position, r.Namespace, host)
			switch {
			case !unknownSender && (host == Unregistered || !mightBe(host)), !affects(f):
			case unknownSender:
				return effect.Unknown("traffic-unknown-client", file,
					"the change breaks requests to %s. The --traffic data shows that %s uses that host, but this client was not found "+
						"in the mesh, or its pod template is unknown. "+
						"Add the client's manifests, or accept the change if the client is retired", r.Host, client)
			case r.logged && r.Host == unknown:
				return effect.Unknown("traffic-no-destination", file, "the change breaks requests to %s. "+
					"An access log line from %s does not show its destination, so mesh-audit cannot check whether that request is affected. "+
					"Add %%UPSTREAM_CLUSTER%% to the log format, and collect the logs again", host, client)
			default:
				return effect.Unknown("traffic-ambiguous-host", file,
					"the change breaks requests to %[1]s. The traffic data shows that %[3]s sends requests to %[2]q, which might be "+
						"the same host. Check which service this client uses, and accept the change if it is another one", host, r.Host, client)
			}
		}
	}
	return result.Gap{}
}

// candidates returns a test for the hosts that an unresolved destination might be.
func (s *Seen) candidates(to destination, namespace string) func(host string) bool {
	address, err := netip.ParseAddr(to.host)
	_, parent, _ := strings.Cut(naming.ShortName(to.host), ".")
	switch {
	case to.passthrough:
	case to.host == unknown:
		return func(string) bool { return true }
	case err == nil:
		// Manifests have no real cluster IPs, so an address that matches one service does not rule out the others.
		inCluster := naming.MightBeInCluster(address)
		return func(host string) bool { return inCluster || naming.ShortName(host) == host }
	case s.base.serves(destination{host: to.host}, namespace):
	case slices.ContainsFunc(s.base.services[parent], func(svc *mesh.Service) bool { return svc.Kubernetes }): // one of its pods
	case !strings.Contains(to.host, "."):
		// A Service in another namespace, or the name of a workload, such as cart-v1.
		return func(host string) bool {
			name, _, _ := strings.Cut(host, ".")
			return strings.HasPrefix(name, to.host) || strings.HasPrefix(to.host, name+"-")
		}
	default:
		// A truncated hostname, or an unusual domain.
		return func(host string) bool {
			return host != to.host && strings.HasPrefix(host, to.host) || strings.HasPrefix(to.host, naming.ShortName(host)+".")
		}
	}
	return func(string) bool { return false }
}

// onlyLoggedByServer returns the failing host of that name, if no record names a client of it.
func (s *Seen) onlyLoggedByServer(name string, failures []excused) string {
	for _, f := range failures {
		for _, host := range f.hosts {
			if strings.HasPrefix(host+".", naming.ShortName(name)+".") && !s.hasClient(host) {
				return host
			}
		}
	}
	return ""
}

// routingKinds only configure proxies, and so have no effect on a client without one.
var routingKinds = []string{"Sidecar", "VirtualService", "DestinationRule", "ServiceEntry", "HTTPRoute", "GRPCRoute"}

// securityKinds are enforced at the server, however the client addresses it.
var securityKinds = []string{"AuthorizationPolicy", "RequestAuthentication", "PeerAuthentication", "NetworkPolicy"}

func (s *Seen) excusedFailures(d *result.Diff) (failures []excused) {
	inputs := map[string]result.Ref{}
	for i := range d.Inputs {
		inputs[d.Inputs[i].ID] = d.Inputs[i].Ref()
	}
	onlyEgress := s.egressOnlyInputs(d.Inputs)
	// Calls can share a list of thousands of Sidecars. Those that change only egress all have the same effect here.
	var causes, distinct []string
	narrows := func(id string) bool { return onlyEgress[id] && inputs[id].Kind == "Sidecar" }
	for i := range d.Calls {
		c := &d.Calls[i]
		if c.Fate != result.CallUncalled {
			continue
		}
		f := excused{hosts: []string{c.Call.Host}, replayed: c.After.Reason == result.DeniedByPolicy && c.Call.Path != ""}
		routing, egress := len(c.Causes) > 0, len(c.Causes) > 0 && c.From.Kind == result.Sidecar && s.base.mesh != nil
		if !slices.Equal(causes, c.Causes) {
			causes = c.Causes
			distinct = slices.CompactFunc(slices.Clone(causes), func(x, y string) bool { return narrows(x) && narrows(y) })
		}
		for _, id := range distinct {
			cause := inputs[id]
			kind, _, _ := strings.Cut(cause.Kind, ".")
			// A Sidecar in the server's namespace might also have changed its ingress listeners.
			ingress := kind == "Sidecar" && !onlyEgress[id] && strings.HasSuffix(naming.ShortName(c.Call.Host), "."+cause.Namespace)
			if slices.Contains(securityKinds, kind) && len(c.Before.AnsweredBy) > 0 && c.From.Kind != result.Router {
				f.deniedPort = c.Call.Port
			}
			routing = routing && slices.Contains(routingKinds, kind) && !ingress
			egress = egress && (kind == "Sidecar" && !ingress || onlyEgress[id])
		}
		f.proxiesOnly, f.egress = routing || egress || c.Call.Host == Unregistered, egress
		for _, backend := range c.Before.AnsweredBy {
			if !egress || !s.base.gateways[c.Call.Host] { // the client of a gateway reports the gateway
				f.hosts = append(f.hosts, backend.Service)
			}
		}
		failures = append(failures, f)
	}
	return failures
}
