package dependency

import (
	"maps"
	"net"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

// Observation is a traffic record, matched to the mesh.
type Observation struct {
	*traffic.Record
	traffic.Use
	// Clients are the workloads in the input that have the record's name. If there is none, Records use the name as written.
	Clients []Client
	Records []Record
	// Unidentified is true if the destination could be any service: an address, "unknown", or a name without its namespace.
	Unidentified bool
}

// Coverage describes which proxies the traffic data includes. It requires traffic data.
func (x *Index) Coverage() *traffic.Coverage { return x.coverage() }

// Observations returns the traffic records, except those of the clients without a proxy that only servers report.
func (x *Index) Observations() []Observation { return x.observations() }

func (x *Index) observe() []Observation { return x.ObservationsOf(func(Client) bool { return true }) }

// ObservationsOf is like Observations, for the traffic records of the selected clients.
func (x *Index) ObservationsOf(selects func(Client) bool) []Observation {
	if x.traffic == nil {
		return nil
	}
	return x.match(x.traffic.Records(), selects)
}

// MightRecur returns the records of the ended calls that might be yearly. No other list has them, because they must fail no check.
func (x *Index) MightRecur() (list []Record) {
	if x.traffic == nil {
		return nil
	}
	for _, o := range x.match(x.traffic.MightRecur(), func(Client) bool { return true }) {
		list = append(list, o.Records...)
	}
	for i := range list {
		list[i].HasEnded = true
	}
	return list
}

func (x *Index) match(records []traffic.Record, selects func(Client) bool) (list []Observation) {
	if len(x.mesh.Views) == 0 {
		return nil
	}
	for i := range records {
		o := Observation{Record: &records[i]}
		if o.Namespace == "unknown" {
			continue
		}
		for _, found := range x.names.Clients(o.Namespace, o.Workloads) {
			if c := (Client{found.Namespace, found.Name}); !slices.Contains(o.Clients, c) {
				o.Clients = append(o.Clients, c)
			}
		}
		senders := x.sendersOf(&o)
		if len(senders) > 0 && !slices.ContainsFunc(senders, selects) {
			continue
		}
		o.Use = x.coverage().Use(o.Record)
		if len(o.Hosts) == 0 {
			continue
		}
		for _, c := range senders {
			x.addDestination(&o, c)
		}
		list = append(list, o)
	}
	return list
}

// sendersOf returns the possible clients of a record. One without a name or namespace can come from any workload.
func (x *Index) sendersOf(o *Observation) (clients []Client) {
	switch {
	case o.Clients != nil:
		return o.Clients
	case o.Namespace != "" && o.Workloads[0] == "unknown":
		return []Client{{Namespace: o.Namespace}}
	case o.Namespace != "":
		return []Client{{o.Namespace, o.Workloads[0]}}
	}
	for _, namespace := range slices.Sorted(maps.Keys(x.workloads().byNamespace)) {
		clients = append(clients, Client{Namespace: namespace})
	}
	return clients
}

func (x *Index) addDestination(o *Observation, c Client) {
	r := Record{
		Client: c, Name: o.Host, Port: o.Port, Kind: Observed, Passthrough: o.Passthrough, Age: o.Age, Idle: o.Idle, Undated: o.Undated,
		Quiet: o.Quiet, Answered: o.Answered, OnlyPlaintext: o.OnlyPlaintext, ResponseUnknown: o.ResponseUnknown, Address: o.Address,
		Source: result.Ref{Kind: "File", Name: o.Source.File, Source: o.Source}, relation: "observed", End: o.End,
	}
	if o.DestinationOnly {
		r.sharingPort = new(o.Hosts[1:])
	}
	to := x.names.Destination(o.Hosts[0], o.Port, c.Namespace)
	h, hosts := x.Hosts(x.names.ViewsFor(c.Namespace)[0]), to.Hosts
	addCandidate := func(host, relation string) {
		o.Records = append(o.Records, Record{
			Client: c, Host: host, Kind: Observed, Weak: true, Age: r.Age, Undated: r.Undated, Source: r.Source, relation: relation,
		})
	}
	for _, host := range o.Hosts[1:] {
		addCandidate(host, "has the same pods as the observed destination "+o.Host)
	}
	for _, host := range to.Related {
		addCandidate(host, "matches the observed destination "+o.Host)
	}
	// A Service or ServiceEntry can be deployed from another repository or cluster.
	switch service := h.ServiceName(o.Host); {
	case len(hosts) > 0:
	case service != "":
		hosts, r.Undefined = []string{service}, true
	case o.Passthrough:
	case !isQualifiedName(o.Host):
		o.Unidentified = true
		for _, svc := range h.View.Services {
			if svc.Name == o.Host || svc.ObjectName == o.Host {
				addCandidate(svc.Host, "might be the service that the traffic data lists as "+o.Host)
			}
		}
	case !h.View.Whole:
		hosts, r.Undefined = []string{o.Host}, true
	}
	o.Records = append(o.Records, forHosts(r, hosts...)...)
}

func isQualifiedName(name string) bool {
	return strings.Contains(name, ".") && net.ParseIP(name) == nil && len(validation.IsDNS1123Subdomain(strings.TrimPrefix(name, "*."))) == 0
}
