package traffic

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// excused is a new failure that did not count, because no record matched it.
type excused struct {
	hosts      []string // as requested, and as routed before the change
	fullHost   string   // of the first of those
	deniedPort int      // set if the server denies the request, which also affects requests to its pod IP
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
	if s.coverage != nil && len(s.coverage.Clusters()) > 1 {
		warnings = append(warnings, "the traffic data has several clusters ("+strings.Join(s.coverage.Clusters(), ", ")+
			"), so a proxy counts only if each of them has it. Select yours with --prometheus-selector")
	}
	return warnings
}

// TracedGaps is like Gaps. It yields each gap with its record, which is nil if the gap concerns all of the data.
// affects reports whether the change breaks the requests from a record's client to a host.
func (s *Seen) TracedGaps(calls []result.CallChange, affects func(r *Record, host string) bool) iter.Seq2[*Record, result.Gap] {
	return func(yield func(*Record, result.Gap) bool) {
		failures := s.excusedFailures(calls)
		if len(failures) > 0 && s.isOfOtherMesh() {
			yield(nil, effect.Unknown("traffic-other-mesh", fileAt(s.records[0].Source),
				effect.Problem("no client in the traffic data belongs to this mesh.").
					Next("Check that the columns are in the right order and that the data comes from this cluster")))
			return
		}
		for _, gap := range s.incompleteData(calls, failures) {
			if !yield(nil, gap) {
				return
			}
		}
		s.unattributed(failures, affects)(yield)
	}
}

func (s *Seen) isOfOtherMesh() bool {
	known := clientsOf(slices.Concat(s.base.workloads, s.head.workloads, s.base.defined))
	return len(s.records) > 0 && !slices.ContainsFunc(s.records, func(r Record) bool { return s.sentBy(known, &r) })
}

// incompleteData returns the gaps for the kinds of traffic that the data omits, if they could be among the failures.
func (s *Seen) incompleteData(calls []result.CallChange, failures []excused) (gaps []result.Gap) {
	if len(failures) == 0 || len(s.records) == 0 {
		return nil
	}
	block := func(code result.GapCode, at result.Source, message effect.Message) {
		gaps = append(gaps, effect.Unknown(code, fileAt(at), message))
	}
	lacksTCP := func(c result.CallChange) bool {
		return slices.ContainsFunc(c.MissingData, func(m result.MissingData) bool { return m.Reason == result.NoTCPSeries })
	}
	if i := slices.IndexFunc(calls, lacksTCP); i >= 0 && s.metrics != nil {
		var host any = calls[i].Call.Host
		if host == Unregistered {
			host = effect.Wording("hosts outside the mesh")
		}
		block("traffic-without-tcp", *s.metrics,
			effect.Problem("the change affects TCP connections to %s, but the traffic data seems to have only HTTP requests", host).
				Next("Check that Prometheus keeps istio_tcp_connections_opened_total, and use --prometheus or the query from suggest --print-query"))
	}
	for _, p := range s.partial {
		block("traffic-partial", p.Source,
			effect.Problem("the traffic data might be incomplete (%s)", effect.Wording(p.Text)).Next("Export the data again"))
	}
	for _, name := range slices.Sorted(maps.Keys(s.inbound)) {
		if host := s.onlyLoggedByServer(name, failures); host != "" {
			block("traffic-server-only", s.inbound[name], effect.Problem("the change breaks requests to %s", host).
				Explain("That service's access log shows incoming traffic, but the traffic data does not identify the clients").
				Next("Add the clients' access logs to check whether they are affected"))
		}
	}
	return gaps
}

func fileAt(at result.Source) result.Ref { return result.Ref{Kind: "File", Name: at.File, Source: at} }

func (s *Seen) unattributed(failures []excused, affects func(*Record, string) bool) iter.Seq2[*Record, result.Gap] {
	known := clientsOf(slices.Concat(s.base.workloads, s.head.workloads))
	return func(yield func(*Record, result.Gap) bool) {
		failing := failingHosts{failures, map[reachKey][]string{}}
		for i := range s.records {
			r := &s.records[i]
			var gap result.Gap
			isKnown := s.sentBy(known, r)
			if !isKnown && s.affectsAbsentClient(i, failing, affects) {
				gap = absentClientGap(r)
			} else {
				gap = s.ambiguousHostGap(i, isKnown, failures, affects)
			}
			if gap.Blocking() && !yield(r, gap) {
				return
			}
		}
	}
}

// affectsAbsentClient reports whether the change breaks the requests of a record whose client is in neither mesh.
func (s *Seen) affectsAbsentClient(position int, failing failingHosts, affects func(*Record, string) bool) bool {
	r := &s.records[position]
	hosts := failing.reachedBy(s, position)
	if affects == nil {
		return len(hosts) > 0
	}
	if r.Passthrough && r.Host == unknown { // it can go to any host that the client's proxy does not know
		for i := range failing.failures {
			hosts = append(hosts, failing.failures[i].fullHost)
		}
	}
	// The change can also affect a host that no client in the input can reach.
	for _, name := range s.hosts[position] {
		to := destination{name, r.Port, r.Passthrough}
		resolved := s.base.resolve(to, r.Namespace)
		hosts = slices.Concat(hosts, resolved.Hosts, resolved.Related)
		if s.isUnregistered(to, r.Namespace) {
			hosts = append(hosts, Unregistered)
		}
	}
	return slices.ContainsFunc(hosts, func(host string) bool { return affects(r, host) })
}

func absentClientGap(r *Record) result.Gap {
	message := effect.Problem("the change breaks requests to %s", r.Host)
	use := effect.Wording("uses that host")
	if r.Host == unknown {
		message = effect.Problem("the change might break passthrough traffic to an %s host", r.Host)
		use = "sends such traffic"
	}
	return effect.Unknown("traffic-unknown-client", fileAt(r.Source),
		message.Explain("The --traffic data shows that %s %s, but this client was not found in the mesh, or its pod template is unknown",
			clientText(r), use).
			Next("Add the client's manifests, or accept the change if the client is retired"))
}

// clientText returns an argument for effect.Unknown.
func clientText(r *Record) any {
	if r.Workloads[0] == "" || r.Workloads[0] == unknown {
		return effect.Wording("an unidentified client")
	}
	return strings.TrimPrefix(r.client(), "/")
}

// ambiguousHostGap explains why a record might be one of the failures. It returns the zero value if it cannot be.
func (s *Seen) ambiguousHostGap(position int, isKnownClient bool, failures []excused, affects func(*Record, string) bool) result.Gap {
	r := &s.records[position]
	to := r.destination()
	reachedPod := s.coverage != nil && s.coverage.reachedPod(r)
	isNamed := !to.passthrough && !r.unrouted && to.host != unknown && !isIP(to.host)
	switch {
	case len(failures) == 0, len(s.hosts[position]) == 0 && !reachedPod:
		return result.Gap{}
	case isNamed && s.base.serves(destination{host: to.host}, r.Namespace): // as in nearly all records
		return result.Gap{}
	}
	candidates := s.candidates(to, r.Namespace)
	for i := range failures {
		f := &failures[i]
		mightBe, sender := candidates, r
		switch {
		case r.unrouted && f.deniedPort != 0 && s.coverage != nil: // the record names the pod
			services := s.coverage.servicesOfServer(r)
			mightBe = func(host string) bool {
				return slices.ContainsFunc(services, func(svc *mesh.Service) bool { return svc.Host == host })
			}
		case reachedPod && !isKnownClient && to.host == unknown: // ztunnel does not choose between the Services of one port
			services := s.coverage.servicesOfServer(r)
			mightBe = func(host string) bool {
				isServer := slices.ContainsFunc(services, func(svc *mesh.Service) bool { return svc.Host == host })
				return isServer && len(s.coverage.sharingPort(host)) > 0
			}
		case reachedPod:
			continue
		case to.passthrough && to.port != 0 && to.port == f.deniedPort && isIP(to.host): // it might be the address of a pod
			mightBe = s.candidates(destination{host: to.host}, r.Namespace)
			sender = &Record{Namespace: unknown, Workloads: []string{unknown}} // passthrough is plaintext, as from a pod without a proxy
		}
		for j, host := range f.hosts {
			switch {
			case host == Unregistered, !mightBe(host), affects != nil && !affects(sender, f.fullName(j)):
			case reachedPod:
				return effect.Unknown("traffic-ambiguous-host", fileAt(r.Source),
					effect.Problem("the change breaks requests to %s.", host).
						Explain("The traffic data shows that %s sends requests to its pods, without naming a Service.", clientText(r)).
						Next("Check that these requests keep working, and then accept the change"))
			case r.logged && r.Host == unknown:
				return effect.Unknown("traffic-no-destination", fileAt(r.Source),
					effect.Problem("the change breaks requests to %s.", host).
						Explain("An access log line from %s does not show its destination, so mesh-audit cannot check whether that request is "+
							"affected.", clientText(r)).
						Next("Add %%UPSTREAM_CLUSTER%% to the log format, and collect the logs again"))
			default:
				return effect.Unknown("traffic-ambiguous-host", fileAt(r.Source),
					effect.Problem("the change breaks requests to %s", host).
						Explain("The traffic data shows that %[2]s sends requests to %[1]q, which might be the same host", r.Host, clientText(r)).
						Next("Check which service this client uses, and accept the change if it is another one"))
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

func (s *Seen) excusedFailures(calls []result.CallChange) (failures []excused) {
	for i := range calls {
		c := &calls[i]
		if c.Fate != result.CallUncalled {
			continue
		}
		f := excused{hosts: []string{c.Call.Host}, fullHost: cmp.Or(c.Host, c.Call.Host)}
		if effect.IsServerDenial(c.After.Reason) && len(c.Before.AnsweredBy) > 0 && c.From.Kind != result.Router {
			f.deniedPort = c.Call.Port
		}
		if !s.base.gateways[f.fullHost] || c.From.Kind == result.Router { // the client of a gateway reports the gateway
			for _, backend := range c.Before.AnsweredBy {
				f.hosts = append(f.hosts, backend.Service)
			}
		}
		failures = append(failures, f)
	}
	return failures
}

// fullName returns one of the hosts as the service registry has it.
func (f *excused) fullName(position int) string {
	if position == 0 {
		return f.fullHost
	}
	return f.hosts[position]
}
