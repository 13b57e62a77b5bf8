// Package calls simulates how one Envoy proxy handles a request. Given the proxy's xDS resources
// and a request, it returns the steps that the request takes and its outcome. It has no knowledge
// of the mesh, so it treats predicted resources and a config dump alike.
//
// The behavior follows Envoy's documentation and source, and recordings of Envoy 1.39. Comments name the source files.
package calls

import (
	"regexp"
	"sync"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
)

// Messages are what one proxy was sent. They are read only.
type Messages struct {
	Listeners   []*listenerv3.Listener
	Routes      []*routev3.RouteConfiguration
	Clusters    []*clusterv3.Cluster
	Assignments []*endpointv3.ClusterLoadAssignment
	Extensions  []*corev3.TypedExtensionConfig // validated, but not simulated
	// Overrides replace virtual hosts, by the name of their route configuration and their position in it. An override
	// only adds domains, which no other virtual host may have. Proxies can then share the messages in Routes.
	Overrides map[string]map[int]*routev3.VirtualHost
}

// Validator decides whether a real Envoy accepts the resources of a proxy.
type Validator interface {
	// Rejections returns Envoy's error, or "", for each listener, route configuration, cluster and filter. version is the minor version of
	// the proxy's Envoy, or 0. hasCluster reports whether the proxy receives an outbound cluster.
	Rejections(resources []proto.Message, version int, hasCluster func(name string) bool) []string
}

// Proxy is an Envoy with its messages, ready for many calls. What a call needs is
// decoded when the first one needs it; a Proxy is not safe for use by several
// goroutines at once.
type Proxy struct {
	listeners []*listener
	byAddress byName[listenerAddress]
	outbound  *listener // takes what no other listener has an address for
	inbound   *listener
	internal  []*listener // have no address
	tables    map[string]*table
	clusters  byName[clusterv3.Cluster]
	used      map[string]*cluster // see cluster
	// clusterIdentity is equal for proxies that share their cluster and endpoint messages.
	clusterIdentity uint64
	sharedIdentity  uint64 // see SharedIdentity

	// Version selects among the behaviors that differ between releases of Envoy.
	Version Version
	// LacksRoutes reports that the messages are all that a running proxy has. Requests that need another route configuration get 404.
	LacksRoutes bool
	// ClusterDigest replaces the digest that an Analyzer would compute for a cluster and its endpoints. It can be nil.
	ClusterDigest func(*clusterv3.Cluster, *endpointv3.ClusterLoadAssignment) uint64
	// Deserted tells of clusters that are not among the messages whether they have no endpoint;
	// nil: that is not known.
	Deserted      func(cluster string) bool
	assignments   byName[endpointv3.ClusterLoadAssignment]
	expressions   map[string]*regexp.Regexp
	exampleCache  map[string][]string // by regular expression
	policyIndexes map[*rbacv3.RBAC]*policyIndex
	formulas      map[ruling]formula
	admissions    map[string]admission // by the call
	memo          *memo
}

// New makes a Proxy. Of messages with one name the last is taken, as in Envoy.
func New(m Messages) *Proxy {
	p := indexMessages(m)
	p.expressions, p.exampleCache, p.policyIndexes = map[string]*regexp.Regexp{}, map[string][]string{}, map[*rbacv3.RBAC]*policyIndex{}
	p.formulas, p.admissions, p.memo = map[ruling]formula{}, map[string]admission{}, &memo{}
	return p
}

// indexMessages returns a proxy without the caches that an Analyzer provides.
func indexMessages(m Messages) *Proxy {
	p := &Proxy{
		tables:      make(map[string]*table, len(m.Routes)),
		clusters:    indexByName(m.Clusters, (*clusterv3.Cluster).GetName),
		used:        map[string]*cluster{},
		assignments: indexByName(m.Assignments, (*endpointv3.ClusterLoadAssignment).GetClusterName),
	}
	for _, l := range m.Listeners {
		p.addListener(newListener(l))
	}
	p.byAddress = indexByName(addressesOf(p.listeners), (*listenerAddress).name)
	for _, rc := range m.Routes {
		p.tables[rc.GetName()] = newTable(rc, m.Overrides[rc.GetName()])
	}
	return p
}

// Follow takes a call through the proxy. There is always at least one branch.
func (p *Proxy) Follow(c Call) Walk {
	w, _ := idleWalks.Get().(*walk)
	defer func() {
		*w = walk{} // the pool must not keep the proxy alive
		idleWalks.Put(w)
	}()
	*w = walk{proxy: p, call: c}
	w.listen()
	return w.branches
}

// idleWalks are reused, because no branch points into its walk.
var idleWalks = sync.Pool{New: func() any { return &walk{} }}
