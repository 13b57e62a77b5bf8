package mesh

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// An istiod before 1.30 keeps the endpoints of ServiceEntries in a store, where
// the order in which objects came and were changed matters (Istio
// pilot/pkg/serviceregistry/serviceentry/store.go). Where nothing tells that
// order, it is that of names.

// byAge orders the services of one host by their ServiceEntries' age.
func byAge(a, b *Service) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), strings.Compare(a.ObjectName, b.ObjectName))
}

// mergeEntries makes the rows of the services of one host and namespace. A row of
// DNS_ROUND_ROBIN is left out where an earlier one has its port (REG-18); what
// such a service selects was not, before 1.30.
func (v *View) mergeEntries(services []*Service, workloads []*workloadInstance) map[*Service][]Endpoint {
	arrived := services
	if !v.Behaviours.EntriesByAge {
		arrived = slices.SortedStableFunc(slices.Values(services), func(a, b *Service) int { return strings.Compare(a.ObjectName, b.ObjectName) })
	}
	rows := make(map[*Service][]Endpoint, len(services))
	taken := map[int]bool{} // ports that have a row
	for _, s := range arrived {
		single := s.Resolution == DNSRoundRobinLB && (v.Behaviours.EntriesByAge || s.Entry.Spec.GetWorkloadSelector() == nil)
		for _, row := range v.entryRows(s, workloads) {
			if single && taken[row.ServicePort] {
				if !v.Behaviours.EntriesByAge {
					v.work.leftOut = append(v.work.leftOut, s)
				}
				continue
			}
			taken[row.ServicePort] = true
			rows[s] = append(rows[s], row)
		}
	}
	return rows
}

// arrivalGaps notes what depends on that order.
func (v *View) arrivalGaps(g *gaps) {
	if v.Behaviours.EntriesByAge {
		return
	}
	for _, s := range v.work.leftOut {
		g.unmodelled(s.Ref,
			"another ServiceEntry also defines "+s.Host+". Running proxies might lack this ServiceEntry's endpoint, because istiod versions "+
				"before 1.30 omit the endpoint until the ServiceEntry is updated")
	}
	for _, p := range v.Proxies {
		first := map[string]*Service{}
		for _, ip := range p.IPs {
			for _, t := range v.work.entries[ip] {
				s := t.service
				switch {
				case s.Namespace != p.Namespace || s.Entry.Spec.GetWorkloadSelector() == nil:
				case first[ip] == nil:
					first[ip] = s
				case first[ip].ObjectName != s.ObjectName:
					g.forProxy(result.Gap{Kind: result.Unmodelled, Object: s.Ref, Text: "several ServiceEntries select the same workload. " +
						"Before Istio 1.30, istiod picks one of them at random to configure the workload's inbound ports, " +
						"so the actual configuration can differ from the prediction"}, p.Namespace+"/"+p.Name)
				}
			}
		}
	}
}
