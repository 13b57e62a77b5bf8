package cluster

import (
	"maps"
	"slices"
	"strings"
	"unique"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy/xdsdigest"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// assignmentKey is what decides a load assignment (SIZE-30).
type assignmentKey struct {
	name    string
	service *mesh.Service // nil: the scope has no such service port
	port    mesh.Port
	rule    *networking.DestinationRule
	at      unique.Handle[proxyPlace]
	via     ingressWaypoints
}

// assigned is what is told of a load assignment.
type assigned struct {
	bytes     int64
	endpoints int
	digest    result.Digest
	message   any // see result.Resource.Message
}

// LoadAssignments are the load assignments that a proxy asks for, given its
// clusters: one for each EDS cluster, even if empty (EDS-1), sorted by name.
func (b *Builder) LoadAssignments(s *scope.Scope, p *mesh.Proxy, clusters []*result.Resource) []*result.Resource {
	cb := b.clusterBuilder(p)
	var out []*result.Resource
	last := ""
	for _, c := range clusters {
		if len(c.Parts) == 0 || c.Parts[0].Type != "EDS" {
			continue
		}
		name := c.Name
		if eds := b.memo.edsNames[c]; eds != "" {
			name = eds
		}
		if name != last || len(out) == 0 {
			out = append(out, cb.assignment(s, name))
		}
		last = name
	}
	slices.SortStableFunc(out, func(x, y *result.Resource) int { return strings.Compare(x.Name, y.Name) })
	return slices.CompactFunc(out, func(x, y *result.Resource) bool { return x.Name == y.Name })
}

// assignment is the load assignment of one EDS cluster; empty if the scope has
// no such service port.
func (cb *clusterBuilder) assignment(s *scope.Scope, name string) *result.Resource {
	parts := envoy.ParseClusterName(name)
	svc := s.Service(parts.Host)
	key := assignmentResourceKey{assignmentKey: assignmentKey{name: name}}
	if svc != nil {
		key.host, key.because = svc.Host, svc.Because
		if port := tcpPort(svc, parts.Port); port != nil {
			rule := ruleSpec(s.DestinationRule(svc.Service, cb.proxy))
			key.service, key.port, key.rule = svc.Service, *port, rule
			key.at = cb.memo.places.of(cb.placeFor(svc.Service, rule))
			key.via = cb.ingressWaypointsOf(s, svc.Service)
		}
	}
	if known := cb.memo.assignments[key]; known != nil {
		return known
	}
	made := cb.sharedAssignment(key.assignmentKey, parts.Subset)
	if cb.memo.endpointParts[made.endpoints] == nil {
		cb.memo.endpointParts[made.endpoints] = []result.Part{{Endpoints: new(made.endpoints)}}
	}
	r := &result.Resource{
		Name: name, Bytes: made.bytes, Endpoints: made.endpoints, Parts: cb.memo.endpointParts[made.endpoints], Digest: made.digest,
		Message: made.message,
	}
	if svc != nil {
		r.Service = svc.Host
		r.Because = []result.ReasonID{svc.Because}
	}
	if key.via.used {
		r.Because = append(r.Because, cb.ingressReason(key.service))
	}
	cb.memo.assignments[key] = r
	return r
}

// assign builds a load assignment and measures it.
func (cb *clusterBuilder) assign(key assignmentKey, subset string) assigned {
	message := &endpointv3.ClusterLoadAssignment{ClusterName: key.name}
	switch {
	case key.service == nil:
	case key.via.used:
		message = cb.endpointSource(key.name, key.service, key.port, subset, key.rule).waypointAssignment(key.via)
	case strings.HasPrefix(key.name, envoy.InboundVIP+"|"):
		message = cb.waypointEndpoints(key.name, key.service, key.port, key.rule).assignment()
	default:
		message = cb.endpointSource(key.name, key.service, key.port, subset, key.rule).assignment()
	}
	made := assigned{bytes: cb.Size(message), endpoints: envoy.EndpointCount(message), message: cb.Retained(message)}
	if cb.Digests {
		made.digest = xdsdigest.OfMeasured(xdsdigest.WithoutName(message))
	}
	made.message = cb.Pool.Intern(key.name, made.digest, made.message)
	return made
}

// endpointSource makes the endpoints of one cluster for one proxy (Istio
// pilot/pkg/xds/endpoints/endpoint_builder.go).
type endpointSource struct {
	*clusterBuilder
	name      string
	service   *mesh.Service
	port      mesh.Port
	subset    string
	labels    map[string]string // of the subset
	rule      *networking.DestinationRule
	unhealthy bool // unready endpoints are sent
	ruleTLS   *networking.ClientTLSSettings_TLSmode

	inboundVIP bool // the cluster is a waypoint's, for one of its own services
	toWaypoint bool // the endpoints are those of the service's waypoint
}

func (cb *clusterBuilder) endpointSource(name string, svc *mesh.Service, port mesh.Port, subset string, rule *networking.DestinationRule) *endpointSource {
	e := &endpointSource{clusterBuilder: cb, name: name, service: svc, port: port, subset: subset, rule: rule}
	var chosen *networking.Subset
	if subset != "" {
		chosen = subsetNamed(rule, subset)
		e.labels = chosen.GetLabels()
	}
	policy := effectivePolicy(rule, port.Number, subset)
	e.unhealthy = cb.forcesUnhealthy(svc) || cb.takesUnhealthy(svc) && policy.GetOutlierDetection().GetMinHealthPercent() <= 0
	if subset == "" || chosen != nil {
		e.ruleTLS = tlsModeForPort(chosen.GetTrafficPolicy(), port.Number)
		if e.ruleTLS == nil && (subset == "" || cb.View.Behaviours.SubsetTLSFallback) {
			e.ruleTLS = tlsModeForPort(rule.GetTrafficPolicy(), port.Number)
		}
	}
	return e
}

func (e *endpointSource) withSubset(subset string) *endpointSource {
	if e == nil {
		return nil
	}
	return e.endpointSource(e.name, e.service, e.port, subset, e.rule)
}

func subsetNamed(rule *networking.DestinationRule, name string) *networking.Subset {
	for _, s := range rule.GetSubsets() {
		if s.GetName() == name {
			return s
		}
	}
	return nil
}

// effectivePolicy is the policy of a rule for a port and subset.
func effectivePolicy(rule *networking.DestinationRule, port int, subset string) *networking.TrafficPolicy {
	return subsetPolicy(rule.GetTrafficPolicy(), subsetNamed(rule, subset).GetTrafficPolicy(), port)
}

// tlsModeForPort is the mode that a policy sets for a port; nil: none.
func tlsModeForPort(policy *networking.TrafficPolicy, port int) *networking.ClientTLSSettings_TLSmode {
	var mode *networking.ClientTLSSettings_TLSmode
	if policy.GetTls() != nil {
		mode = &policy.Tls.Mode
	}
	for _, s := range policy.GetPortLevelSettings() {
		if int(s.GetPort().GetNumber()) == port && s.GetTls() != nil {
			return &s.Tls.Mode
		}
	}
	return mode
}

// rows are the service port's endpoints as clusters see them: matched by port
// number for a ServiceEntry, whatever their address and health.
func (e *endpointSource) rows() []*mesh.Endpoint {
	if e == nil {
		return nil
	}
	var out []*mesh.Endpoint
	for _, row := range e.View.EndpointsByPort(e.service, e.port.Number) {
		if row.Labels.Include(e.labels) {
			out = append(out, row)
		}
	}
	return out
}

// inline are the endpoints that a cluster carries itself.
func (e *endpointSource) inline() []localityGroup {
	if e == nil {
		return nil
	}
	return e.generate(e.rows())
}

// assignment is the cluster's load assignment (EDS-2).
func (e *endpointSource) assignment() *endpointv3.ClusterLoadAssignment {
	out := &endpointv3.ClusterLoadAssignment{ClusterName: e.name}
	if resolvesByDNS(e.service) {
		return out
	}
	var kept []*mesh.Endpoint
	rows := e.View.Endpoints.Of(e.service.Host, e.service.Namespace)
	// A ServiceEntry's endpoints belong to the config cluster, wherever their workloads run (MC-11).
	skipEntries := e.proxy.Cluster != e.View.Cluster && (e.service.NodeLocal || e.clusterLocal(e.service))
	mergesPorts := e.View.MergesPorts(e.service)
	for i := range rows {
		row := &rows[i]
		isForPort := mergesPorts || row.PortName == e.port.Name
		if !isForPort || !row.Labels.Include(e.labels) || skipEntries && row.ServicePort != 0 {
			continue
		}
		if row.Address != "" && row.Port != 0 && !envoy.IsAddress(row.Address) {
			continue
		}
		kept = append(kept, row)
	}
	groups := e.generate(kept)
	if len(groups) == 0 {
		return out
	}
	out.Endpoints = messages(groups)
	policy := effectivePolicy(e.rule, e.port.Number, e.subset)
	e.localitySetting(policy.GetLoadBalancer(), e.service).apply(out, groups, e.proxy, policy.GetOutlierDetection() != nil)
	return out
}

func messages(groups []localityGroup) []*endpointv3.LocalityLbEndpoints {
	var out []*endpointv3.LocalityLbEndpoints
	for _, g := range groups {
		out = append(out, g.LocalityLbEndpoints)
	}
	return out
}

// generate drops what the proxy does not get (EDS-4, EDS-5), groups by
// locality, and puts gateways in the place of endpoints of other networks.
func (e *endpointSource) generate(rows []*mesh.Endpoint) []localityGroup {
	byLocality := map[string]*localityGroup{}
	local := e.clusterLocal(e.service) || e.View.HasOnlyLocalEndpoints(e.service)
	for _, row := range rows {
		if !e.sends(row, local) {
			continue
		}
		g := byLocality[row.Locality]
		if g == nil {
			g = &localityGroup{LocalityLbEndpoints: &endpointv3.LocalityLbEndpoints{Locality: localityOf(row.Locality)}}
			byLocality[row.Locality] = g
		}
		g.rows = append(g.rows, row)
		g.LbEndpoints = append(g.LbEndpoints, e.lbEndpoint(row))
	}
	var out []localityGroup
	for _, name := range slices.Sorted(maps.Keys(byLocality)) {
		g := byLocality[name]
		g.setWeight()
		out = append(out, *g)
	}
	out = e.throughGateways(out)
	if strings.HasPrefix(e.name, "outbound_.") {
		out = onlyMTLS(out)
	}
	return out
}

// setWeight sums the endpoints' weights up; none for an empty group.
func (g *localityGroup) setWeight() {
	if len(g.LbEndpoints) == 0 {
		g.LoadBalancingWeight = nil
		return
	}
	var sum uint64
	for _, ep := range g.LbEndpoints {
		sum += uint64(ep.GetLoadBalancingWeight().GetValue())
	}
	g.LoadBalancingWeight = wrapperspb.UInt32(uint32(min(sum, 1<<32-1)))
}

// sends reports that the proxy gets an endpoint at all.
func (e *endpointSource) sends(row *mesh.Endpoint, clusterLocal bool) bool {
	p := e.proxy
	switch {
	case e.service.NodeLocal && row.Node != p.Node:
		return false
	case e.service.NodeLocal && row.Cluster != p.Cluster && !(e.toWaypoint && e.View.SharesGlobalServices()):
		return false // istiod compares only the node names of a waypoint's endpoints
	case len(p.Metadata.NetworkView) > 0 && row.Network != "" && !slices.Contains(p.Metadata.NetworkView, row.Network):
		return false
	case clusterLocal && row.Cluster != p.Cluster:
		return false
	case row.Address == "" && (!e.gateways().enabled() || row.OnNetworkOf(p)):
		return false
	case row.Health == mesh.Unhealthy && !e.unhealthy, row.Health == mesh.Terminating:
		return false
	case row.Health == mesh.Draining || row.Labels.Get(drainingLabel) != "":
		return e.service.Labels[persistentSessionLabel] != ""
	}
	return true
}

const (
	drainingLabel                = "istio.io/draining"
	persistentSessionLabel       = "istio.io/persistent-session"
	persistentSessionHeaderLabel = "istio.io/persistent-session-header"
)

func (b *Builder) drains(svc *mesh.Service) bool {
	return svc.Labels[persistentSessionLabel] != "" || svc.Labels[persistentSessionHeaderLabel] != ""
}

// drainingStatuses are the health states that keep endpoints of a service with
// persistent sessions.
func drainingStatuses() *corev3.HealthStatusSet {
	return &corev3.HealthStatusSet{Statuses: []corev3.HealthStatus{
		corev3.HealthStatus_HEALTHY, corev3.HealthStatus_DRAINING, corev3.HealthStatus_UNKNOWN, corev3.HealthStatus_DEGRADED,
	}}
}
