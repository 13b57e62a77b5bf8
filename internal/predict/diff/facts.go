package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// interest is which hosts and objects the events are about: only of these is
// anything collected of the scopes.
type interest struct {
	hosts   map[string]bool
	objects map[object]bool
	// namespaces have a changed PeerAuthentication, so all their services are of interest.
	namespaces map[string]bool
}

func (in *interest) includes(o object) bool {
	return in.objects[o] || o.isService() && in.namespaces[o.namespace]
}

func (c *comparer) setInterest(events []*event) {
	in := interest{hosts: map[string]bool{}, objects: map[object]bool{}, namespaces: map[string]bool{}}
	for _, e := range events {
		in.objects[e.object] = true
		in.objects[e.service] = true
		hosts := slices.Clip(e.hosts)
		if e.kind == "PeerAuthentication" {
			hosts = c.namespaceHosts(e.object.namespace)
			in.namespaces[e.object.namespace] = true
		}
		for _, derived := range e.derived {
			in.objects[derived.object] = true
			hosts = append(hosts, derived.hosts...)
		}
		for _, host := range hosts {
			in.hosts[host] = true
			for _, s := range []*side{c.base, c.head} {
				for _, svc := range s.services[host] {
					in.objects[objectOf(svc.Ref)] = true
				}
			}
		}
	}
	for change := range xdslist.WithCatalog(c.out.Changes) {
		for _, name := range []string{change.Resource, change.To} {
			host := hostOfCluster(name)
			if host != "" {
				in.hosts[host] = true
			}
		}
	}
	c.interest = in
}

// scopeFacts is what the events need to know of a scope.
type scopeFacts struct {
	hosts map[string]*hostFacts // that are of interest and have clusters; see of
	base  *scopeFacts           // has all hosts that are not keys of hosts; can be nil
	size  int                   // the number of hosts
	fixed int64                 // bytes of the clusters that every CDS push has
	rules map[object][]string   // hosts that a DestinationRule of interest is applied to
	uses  map[object]bool
	total gains // compared with an empty scope
	// namespaces are those of the services in uses.
	namespaces map[string]bool
}

// hostFacts is one service in a scope.
type hostFacts struct {
	clusters int64 // bytes
	whole    bool  // there are clusters other than subsets'
	cds, eds []*result.Resource
}

func (f *scopeFacts) host(name string) *hostFacts {
	if f.hosts[name] == nil {
		f.hosts[name] = &hostFacts{}
	}
	return f.hosts[name]
}

func (c *comparer) factsOf(s *side, scope *result.Scope) *scopeFacts {
	if known := c.facts[scope]; known != nil {
		return known
	}
	f := *c.clusterFacts(scope)
	c.facts[scope], f.uses = &f, map[object]bool{}
	f.namespaces = map[string]bool{}
	for i := len(s.isOfInterest); i < len(s.Objects); i++ {
		s.isOfInterest = append(s.isOfInterest, c.interest.includes(objectOf(s.Objects[i].Ref)))
	}
	for _, i := range scope.Uses {
		if int(i) < len(s.Objects) && s.isOfInterest[i] {
			used := objectOf(s.Objects[i].Ref)
			f.uses[used] = true
			if used.isService() {
				f.namespaces[used.namespace] = true
			}
		}
	}
	return &f
}

// listID identifies a list of resources. Scopes without a Sidecar share their lists.
type listID struct {
	first  **result.Resource
	length int
}

func idOfList(list []*result.Resource) listID {
	if len(list) == 0 {
		return listID{}
	}
	return listID{&list[0], len(list)}
}

func idOfClusters(s *result.Scope) [2]listID {
	return [2]listID{idOfList(s.Resources.CDS), idOfList(s.Resources.EDS)}
}

// clusterFacts returns the facts that depend only on a scope's clusters and endpoints.
func (c *comparer) clusterFacts(scope *result.Scope) *scopeFacts {
	key := idOfClusters(scope)
	if known := c.listFacts[key]; known != nil {
		return known
	}
	c.listFacts[key] = c.deriveFacts(clusterLists{scope.Resources.CDS, scope.Resources.EDS})
	return c.listFacts[key]
}

// waypointInbound is the direction in the names of the clusters for a waypoint's own services.
const waypointInbound = "inbound-vip"

func isAutoPassthroughCluster(name string) bool { return strings.HasPrefix(name, "outbound_.") }

// hostOfCluster also recognizes the clusters of AUTO_PASSTHROUGH servers. istiod resends all of those with any cluster,
// but their endpoints only with the host's. It returns "" for a cluster without a service.
func hostOfCluster(name string) string {
	if isAutoPassthroughCluster(name) {
		return envoy.ParseClusterName(name).Host
	}
	cl, _ := parseCluster(name)
	return cl.host
}

func (c *comparer) readFacts(lists clusterLists) *scopeFacts {
	clusters, endpoints := lists[0], lists[1]
	f := &scopeFacts{hosts: map[string]*hostFacts{}, rules: map[object][]string{}}
	for _, r := range clusters {
		cl, ok := parseCluster(r.Name)
		if !ok {
			f.fixed += r.Bytes
			host := hostOfCluster(r.Name)
			if c.interest.hosts[host] {
				f.host(host)
			}
			continue
		}
		ofHost := r.Bytes
		if cl.direction == waypointInbound { // istiod builds these with every CDS push
			f.fixed += r.Bytes
			ofHost = 0
		}
		relevant := c.interest.hosts[cl.host]
		for i := range r.Parts {
			if namespace, name, ok := strings.Cut(text(r.Parts[i].Rule), "/"); ok {
				if o := (object{"DestinationRule", namespace, name, r.Parts[i].By.Cluster}); c.interest.objects[o] {
					f.rules[o] = append(f.rules[o], cl.host)
					relevant = true
				}
			}
		}
		if relevant {
			h := f.host(cl.host)
			h.clusters += ofHost
			h.cds = append(h.cds, r)
			h.whole = h.whole || cl.subset == "" && cl.direction != waypointInbound
		}
	}
	for o, hosts := range f.rules {
		f.rules[o] = distinct(hosts)
	}
	for _, r := range endpoints {
		h := f.hosts[hostOfCluster(r.Name)]
		if h != nil {
			h.eds = append(h.eds, r)
		}
	}
	f.size = len(f.hosts)
	for _, h := range f.hosts {
		f.total.add(gainsOfHost(nil, h), 1)
	}
	return f
}
