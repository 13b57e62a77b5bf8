package hostreport

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// piece is the unit in which two proxies are compared: an xDS resource, or a virtual host or filter chain of a shared one.
type piece struct {
	resource *result.Resource
	part     *result.Part // nil for a resource
	digests  []result.Digest
	bytes    int64
}

type pieceKey struct {
	result.EnvoyName
	part   string
	isPart bool
}

type pieces map[pieceKey]*piece

// sharedHost is the key of the pieces that belong to no single host.
const sharedHost = ""

// side is one proxy of a comparison, with its outbound configuration by host.
type side struct {
	*result.ComparedProxy
	proxy  *mesh.Proxy
	scope  *scope.Scope
	byHost map[string]pieces
}

// comparedTypes omits name tables and workload records, which only repeat the list of hosts.
var comparedTypes = []string{"lds", "rds", "cds", "eds", "ecds"}

// policyKinds change an xDS resource that exists without them.
var policyKinds = []string{
	"PeerAuthentication", "RequestAuthentication", "AuthorizationPolicy", "Telemetry", "WasmPlugin", trafficextension.Kind, "EnvoyFilter",
	"DestinationRule",
}

func (r *Reporter) newSide(out *result.ComparedProxy) *side {
	s := &side{ComparedProxy: out, proxy: r.proxyOf(&out.Proxy), byHost: map[string]pieces{}}
	s.scope = r.scopeOf(s.proxy)
	group := r.audit.GroupByID(out.Group)
	predicted := r.audit.ScopeByID(group.Scope)
	out.Bytes, out.Counts = &group.Bytes, &group.Counts
	out.Label, out.Scope, out.Sidecar = workloadOf(s.proxy), predicted.Text, predicted.By
	out.Only = []result.ExclusiveHosts{}
	outbound := *group
	if out.Kind == result.Sidecar {
		out.OutboundPolicy = s.scope.OutboundPolicy.GetMode().String()
		out.Inbound = r.inboundOf(group)
		outbound.Resources = result.Resources{}
	}
	resources := r.audit.Resolve(&outbound)
	for _, xdsType := range comparedTypes {
		for _, resource := range *resources.Of(xdsType) {
			s.add(xdsType, resource)
		}
	}
	out.Hosts = len(s.byHost) - min(1, len(s.byHost[sharedHost]))
	return s
}

func (r *Reporter) inboundOf(group *result.Group) *result.InboundSummary {
	inbound := &result.InboundSummary{Ports: []int{}}
	for _, resource := range slices.Concat(group.Resources.LDS, group.Resources.CDS) {
		inbound.Bytes += resource.Bytes
		if name := envoy.ParseClusterName(resource.Name); name.Port > 0 {
			inbound.Ports = append(inbound.Ports, name.Port)
		}
		for _, policy := range r.policiesOf(resource) {
			inbound.Policies = lists.AppendNew(inbound.Policies, policy)
		}
	}
	slices.Sort(inbound.Ports)
	return inbound
}

func (r *Reporter) policiesOf(resource *result.Resource) (policies []result.Ref) {
	for _, id := range resource.Because {
		if object := r.audit.Reasons[id].Object; slices.Contains(policyKinds, object.Kind) {
			policies = append(policies, object)
		}
	}
	return policies
}

func (s *side) add(xdsType string, resource *result.Resource) {
	name := result.EnvoyName{Type: xdsType, Name: resource.Name}
	whole := &piece{resource: resource, digests: []result.Digest{resource.Digest}, bytes: resource.Bytes}
	owner := cmp.Or(resource.Service, envoy.ParseClusterName(resource.Name).Host)
	// Whether other services share such a listener or route configuration depends on the scope, so only its parts belong to a host.
	isShareable := xdsType == "lds" && isWildcardListener(resource.Name) || xdsType == "rds" && !strings.Contains(resource.Name, ":")
	if isShareable {
		s.put(sharedHost, pieceKey{EnvoyName: name}, whole)
	} else {
		s.put(owner, pieceKey{EnvoyName: name}, whole)
	}
	isDivided := isShareable || xdsType == "rds" || xdsType == "lds" && owner == sharedHost
	for _, part := range resource.AllParts() {
		if !isDivided {
			whole.digests = append(whole.digests, part.Digest)
			continue
		}
		key := pieceKey{EnvoyName: name, part: part.Name, isPart: true}
		if part.Match != nil {
			key.part = *part.Match
		}
		whole.bytes -= part.Bytes
		host := cmp.Or(hostOfPart(part), owner)
		servesWholePort := slices.ContainsFunc(part.To, func(target string) bool { return strings.HasPrefix(target, "rds ") })
		isCatchAll := xdsType == "rds" && hostOfPart(part) == sharedHost || key.part == "default"
		if isShareable && (servesWholePort || isCatchAll) {
			host = sharedHost
		}
		s.put(host, key, &piece{resource, part, []result.Digest{part.Digest}, part.Bytes})
	}
}

func isWildcardListener(name string) bool {
	return strings.HasPrefix(name, "0.0.0.0_") || strings.HasPrefix(name, "[::]_")
}

func (s *side) put(host string, key pieceKey, p *piece) {
	if s.byHost[host] == nil {
		s.byHost[host] = pieces{}
	}
	s.byHost[host][key] = p
}

// hostOfPart also recognizes the virtual host of a route's host that no service has. istiod names it [NAMESPACE/]HOST:PORT.
func hostOfPart(part *result.Part) string {
	host, _, hasPort := strings.Cut(part.Name, ":")
	isPlaceholder := host == "blackhole" // for a gateway's port without routes
	if part.Service == "" && hasPort && !part.By.IsZero() && !isPlaceholder {
		return host[strings.IndexByte(host, '/')+1:]
	}
	return part.Service
}

func (list pieces) hasCluster() bool {
	for key := range list {
		if key.Type == "cds" {
			return true
		}
	}
	return false
}

func (list pieces) bytes() (total int64) {
	for _, p := range list {
		total += p.bytes
	}
	return total
}

// keysOf returns the keys of two proxies' pieces, in the order of the xDS types.
func keysOf(a, b pieces) (keys []pieceKey) {
	for key := range a {
		keys = append(keys, key)
	}
	for key := range b {
		if a[key] == nil {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(x, y pieceKey) int {
		byType := slices.Index(result.Types, x.Type) - slices.Index(result.Types, y.Type)
		return cmp.Or(byType, cmp.Compare(x.Name, y.Name), compareBools(x.isPart, y.isPart), cmp.Compare(x.part, y.part))
	})
	return keys
}

// compareBools sorts false first.
func compareBools(x, y bool) int {
	switch {
	case x == y:
		return 0
	case y:
		return -1
	}
	return 1
}

// equals ignores the values that name a proxy's own workload, as the digests do. Either piece can be nil.
func (p *piece) equals(other *piece) bool {
	return p != nil && other != nil && slices.Equal(p.digests, other.digests)
}

// origin returns the route, DestinationRule or EnvoyFilter that defines the piece. It is zero for a service's default configuration.
func (p *piece) origin() result.Ref {
	switch {
	case p.part != nil:
		return p.part.By
	case len(p.digests) > 1: // the piece includes the resource's parts
		return p.resource.PartAt(0).By
	}
	return result.Ref{}
}

// message returns the piece's Envoy message without the names of a workload, or nil.
func (p *piece) message(key pieceKey) proto.Message {
	whole, _ := p.resource.Message.(proto.Message)
	if key.isPart {
		whole = sent.Part(whole, &key.part)
	}
	return envoy.WithoutWorkloadNames(whole)
}
