package cluster

import (
	"cmp"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy/xdsdigest"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/inference"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
)

// Outbound are all clusters that the proxies of a scope share, sorted
// by name: those of the scope's services with their subsets, SNI-DNAT ones,
// the fixed ones and those that EnvoyFilters add (CDS-3 … CDS-16).
func (b *Builder) Outbound(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	cb := b.clusterBuilder(p)
	shape := b.ShapeOf(p, cb.patches)
	var out []*result.Resource
	for _, svc := range s.Services {
		out = append(out, cb.serviceClusters(s, svc, shape, false)...)
	}
	for _, svc := range s.WaypointServices() {
		out = append(out, cb.waypointClusters(s, svc)...)
	}
	out = append(out, cb.otherClusters(s, shape)...)
	slices.SortStableFunc(out, func(x, y *result.Resource) int { return cmp.Compare(x.Name, y.Name) })
	return out
}

// OfService returns the clusters among a sidecar's Outbound that belong to one service.
func (b *Builder) OfService(s *scope.Scope, p *mesh.Proxy, svc *scope.Service) []*result.Resource {
	cb := b.clusterBuilder(p)
	return cb.serviceClusters(s, svc, b.ShapeOf(p, cb.patches), false)
}

// SeparateByHost reports whether the clusters and load assignments of each service can be replaced independently.
// They cannot if an EnvoyFilter gives a cluster the name or the endpoints of another.
func (b *Builder) SeparateByHost(clusters []*result.Resource) bool {
	return !slices.ContainsFunc(clusters, func(r *result.Resource) bool {
		if r.Service == "" {
			return strings.Contains(r.Name, "|") || len(r.Parts) > 0 && r.Parts[0].Type == "EDS"
		}
		return envoy.ParseClusterName(r.Name).Host != r.Service || b.memo.edsNames[r] != ""
	})
}

// Other are the clusters among Outbound that belong to no service.
func (b *Builder) Other(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	cb := b.clusterBuilder(p)
	return cb.otherClusters(s, b.ShapeOf(p, cb.patches))
}

func (b *Builder) clusterBuilder(p *mesh.Proxy) *clusterBuilder {
	if b.memo == nil {
		b.memo = newClusterMemo()
	}
	cb := &clusterBuilder{Builder: b, proxy: p, patches: b.patcher.For(p)}
	switch p.Kind {
	case mesh.SidecarProxy, mesh.WaypointProxy:
		cb.context = networking.EnvoyFilter_SIDECAR_OUTBOUND
	case mesh.RouterProxy:
		cb.context = networking.EnvoyFilter_GATEWAY
	default:
		panic(p.Kind)
	}
	return cb
}

// serviceClusters are the clusters of one service, port by port; sniDNAT asks
// for the SNI-DNAT ones.
func (cb *clusterBuilder) serviceClusters(s *scope.Scope, svc *scope.Service, shape Shape, sniDNAT bool) []*result.Resource {
	switch {
	case svc.Service == nil, sniDNAT && svc.External:
		return nil
	case cb.Omits(svc.Host) && len(cb.patches.Of(networking.EnvoyFilter_CLUSTER)) == 0: // a patch can rename a cluster
		return nil
	case svc.Resolution == mesh.Alias && !sniDNAT:
		cb.Rec.Excluded(svc.Host, result.Reason{Rule: "CDS-3", Object: svc.Ref, Field: "spec.externalName",
			Text: "an ExternalName Service is only an alias for another host, so it has no cluster of its own"})
		return nil
	}
	rule := s.DestinationRule(svc.Service, cb.proxy)
	var out []*result.Resource
	for i, port := range svc.Ports {
		if i > 0 && !sniDNAT && cb.View.MergesPorts(svc.Service) {
			cb.Rec.Excluded(envoy.OutboundCluster(port.Number, "", svc.Host), result.Reason{Rule: "GWA-53", Object: svc.Ref,
				Text: "the cluster of an InferencePool's first port has the endpoints of all its ports"})
			continue
		}
		if port.Protocol == mesh.UDP {
			cb.Rec.Excluded(envoy.OutboundCluster(port.Number, "", svc.Host), result.Reason{Rule: "CDS-3", Object: svc.Ref,
				Text: "istiod creates no clusters for UDP ports"})
			continue
		}
		if cb.ExclusionsOnly && !sniDNAT && !cb.explainsPort(svc.Host, port.Number, rule) {
			continue
		}
		key := clusterKey{shape: cb.memo.shapes.of(shape), service: svc.Service, port: port, sniDNAT: sniDNAT}
		reasons := resourceKey{service: svc.Because}
		if rule != nil {
			key.rule, key.from = rule.Spec, cb.memo.rules.of(ruleRef(rule))
			reasons.hasRule, reasons.rule = true, rule.Because
		}
		if resolvesByDNS(svc.Service) {
			key.at = cb.memo.places.of(cb.placeFor(svc.Service, ruleSpec(rule)))
		}
		set := cb.memo.clusters[key]
		if set == nil {
			set = cb.sharedSet(key, rule)
			cb.memo.clusters[key] = set
		}
		out = append(out, cb.withReasons(set, reasons)...)
	}
	return out
}

func resolvesByDNS(svc *mesh.Service) bool {
	return svc.Resolution == mesh.DNSLB || svc.Resolution == mesh.DNSRoundRobinLB
}

// ruleRef names the DestinationRule that a cluster names; zero if none.
func ruleRef(rule *scope.DestinationRule) result.Ref {
	if rule == nil || len(rule.From) == 0 {
		return result.Ref{}
	}
	return rule.From[0].Ref()
}

func ruleSpec(rule *scope.DestinationRule) *networking.DestinationRule {
	if rule == nil {
		return nil
	}
	return rule.Spec
}

// buildSet builds the clusters of a service port and measures them.
func (cb *clusterBuilder) buildSet(svc *mesh.Service, port mesh.Port, rule *scope.DestinationRule, sniDNAT bool) *clusterSet {
	var clusters []*clusterv3.Cluster
	var hosts []string
	if hostname.IsWildcard(svc.Host) && svc.Resolution == mesh.DynamicDNS && !sniDNAT {
		clusters, hosts = cb.dynamicForwardClusters(svc, port, rule), []string{svc.Host}
	} else {
		clusters = cb.portClusters(svc, port, rule, sniDNAT)
	}
	set := &clusterSet{}
	for i, c := range clusters {
		patched := cb.patcher.ClusterReasons(c, cb.patches, cb.context, hosts)
		if c = cb.patcher.Cluster(c, cb.patches, cb.context, hosts); c == nil {
			continue
		}
		set.patched = append(set.patched, patched)
		r, eds := cb.resource(c, svc.Host, rule)
		if cb.Attribute && i == 0 && rule != nil && hosts == nil { // the default cluster also exists without the rule
			for _, plain := range cb.portClusters(svc, port, nil, sniDNAT) {
				added := proto.Size(clusters[0]) - proto.Size(plain)
				r.Contributions = append(r.Contributions, result.Contribution{Object: rule.PolicySource(), Host: svc.Host, Bytes: int64(added)})
			}
		}
		r.Message = cb.Pool.Intern(r.Name, r.Digest, r.Message)
		set.resources = append(set.resources, r)
		set.edsNames = append(set.edsNames, eds)
	}
	return set
}

// portClusters are the default cluster and the subsets' of a service port.
func (cb *clusterBuilder) portClusters(svc *mesh.Service, port mesh.Port, rule *scope.DestinationRule, sniDNAT bool) []*clusterv3.Cluster {
	name := envoy.OutboundCluster(port.Number, "", svc.Host)
	if sniDNAT {
		name = envoy.SNICluster(port.Number, "", svc.Host)
	}
	var source *endpointSource
	var groups []localityGroup
	var endpoints []*endpointv3.LocalityLbEndpoints
	if resolvesByDNS(svc) {
		source = cb.endpointSource(name, svc, port, "", ruleSpec(rule))
		groups = source.inline()
		endpoints = messages(groups)
	}
	c := cb.base(name, cb.discoveryType(svc), endpoints, outbound, port, svc, nil, "")
	if c == nil {
		cb.Rec.Excluded(name, result.Reason{Rule: "CDS-5", Object: svc.Ref,
			Text: "the service uses DNS resolution and has no endpoint for this port, so istiod creates no cluster"})
		return nil
	}
	if !sniDNAT {
		c.resolved = groups
		if len(groups) > 0 && !cb.View.Behaviours.DNSFailoverLocalities {
			c.resolved = []localityGroup{{LocalityLbEndpoints: endpoints[0], rows: source.rows()}}
		}
	}
	if !sniDNAT && cb.drains(svc) {
		c.CommonLbConfig.OverrideHostStatus = drainingStatuses()
	}
	clusters := cb.applyRule(c, svc, port, rule, source, sniDNAT)
	if !sniDNAT && cb.proxy.Kind == mesh.RouterProxy && inferencepool.HasSemantics(svc.Labels) {
		inference.SetLoadBalancer(clusters[0], &cb.View.Behaviours.GatewayAPI)
	}
	return clusters
}

// applyRule applies the DestinationRule and what follows from the service, and
// returns the default cluster and the subsets' (Istio cluster_builder.go
// applyDestinationRule).
func (cb *clusterBuilder) applyRule(c *cluster, svc *mesh.Service, port mesh.Port, rule *scope.DestinationRule, source *endpointSource, sniDNAT bool) []*clusterv3.Cluster {
	spec := ruleSpec(rule)
	policy, _ := portPolicy(spec.GetTrafficPolicy(), port.Number)
	o := &policyOptions{
		policy: cb.withMeshPolicy(policy), port: port, direction: outbound, sniDNAT: sniDNAT, service: svc,
		selecting: spec.GetWorkloadSelector() != nil,
	}
	if !sniDNAT {
		if !c.dfp {
			o.accounts = cb.serviceAccounts(svc)
			o.sni = envoy.SNICluster(port.Number, "", svc.Host)
		}
		o.mtls = cb.clientMTLS(svc, port, spec.GetTrafficPolicy())
	}
	cb.applyPolicy(c, o)
	c.setEDS()
	cb.addExchange(c)
	cb.addBaggageFilter(c)
	if !sniDNAT && cb.View.Behaviours.HBONE.DisableExchange && cb.allAcceptHBONE(svc, port) {
		c.istioMetadata()["disable_mx"] = structpb.NewBoolValue(true)
	} else if svc.External {
		c.istioMetadata()["external"] = structpb.NewBoolValue(true)
	}
	c.nameRule(rule, o.policy)
	if cb.View.DynamicWildcard(svc) || spec == nil { // such a host has no subsets (CDS-4)
		return []*clusterv3.Cluster{c.finish()}
	}
	// Subsets take the discovery type that the rule has left the default with.
	var subsets []*clusterv3.Cluster
	for _, subset := range spec.GetSubsets() {
		if sub := cb.subsetCluster(c, *o, rule, subset, source); sub != nil {
			subsets = append(subsets, sub)
		}
	}
	return append([]*clusterv3.Cluster{c.finish()}, subsets...)
}

func (cb *clusterBuilder) subsetCluster(parent *cluster, o policyOptions, rule *scope.DestinationRule, subset *networking.Subset, source *endpointSource) *clusterv3.Cluster {
	if subset == nil {
		return nil
	}
	svc := o.service
	name, sni := envoy.SNICluster(o.port.Number, subset.GetName(), svc.Host), ""
	if !o.sniDNAT {
		sni = name
		name = envoy.OutboundCluster(o.port.Number, subset.GetName(), svc.Host)
	}
	o.mtls = cb.clientMTLS(svc, o.port, subset.GetTrafficPolicy())
	kind := parent.GetType()
	passthrough := subset.GetTrafficPolicy().GetLoadBalancer().GetSimple() == networking.LoadBalancerSettings_PASSTHROUGH
	if passthrough {
		kind = clusterv3.Cluster_ORIGINAL_DST
	}
	var endpoints []*endpointv3.LocalityLbEndpoints
	if !passthrough && kind != clusterv3.Cluster_EDS {
		endpoints = messages(source.withSubset(subset.GetName()).inline())
	}
	c := cb.base(name, kind, endpoints, outbound, o.port, svc, nil, subset.GetName())
	if c == nil {
		cb.Rec.Excluded(name, result.Reason{Rule: "CDS-5", Object: rule.SubsetSource(subset.GetName()), Field: "spec.subsets",
			Text: "the service uses DNS resolution and no endpoint has the subset's labels, so istiod creates no cluster"})
		return nil
	}
	o.sni = sni
	o.policy = subsetPolicy(o.policy, subset.GetTrafficPolicy(), o.port.Number)
	cb.applyPolicy(c, &o)
	c.setEDS()
	cb.addExchange(c)
	cb.addBaggageFilter(c)
	c.nameRule(rule, o.policy)
	c.istioMetadata()["subset"] = structpb.NewStringValue(subset.GetName())
	return c.finish()
}

// nameRule writes the DestinationRule into the metadata (SIZE-3).
func (c *cluster) nameRule(rule *scope.DestinationRule, policy *networking.TrafficPolicy) {
	if rule == nil || len(rule.From) == 0 {
		return
	}
	from := rule.From[0]
	c.istioMetadata()["config"] = structpb.NewStringValue("/apis/networking.istio.io/v1/namespaces/" + from.Namespace + "/destination-rule/" + from.Name)
	if mode := policy.GetTls().GetMode(); mode == networking.ClientTLSSettings_SIMPLE || mode == networking.ClientTLSSettings_MUTUAL {
		c.istioMetadata()["alpn_override"] = structpb.NewStringValue("false")
	}
}

// resource measures a cluster. eds is the name under which it asks for
// endpoints where that is not its own.
func (cb *clusterBuilder) resource(c *clusterv3.Cluster, host string, rule *scope.DestinationRule) (r result.Resource, eds string) {
	parts, eds := envoy.ClusterParts(c)
	part := &parts[0]
	if *part.Rule != "" && rule != nil {
		part.By = rule.SubsetSource(envoy.ParseClusterName(c.GetName()).Subset)
	}
	r = result.Resource{Name: c.GetName(), Bytes: cb.Size(c), Service: host, Parts: parts, Message: cb.Retained(c)}
	if cb.Digests {
		r.Digest = xdsdigest.OfMeasured(c)
		part.TLS = cb.Digests.ClusterTLS(c)
	}
	r.Objects, r.Contributions = envoy.ClusterObjects(c), cb.patcher.Contributions(r.Name, r.Bytes)
	if part.Endpoints != nil {
		r.Endpoints = *part.Endpoints
	}
	if eds == c.GetName() {
		eds = ""
	}
	return r, eds
}

// explainsPort reports whether the recorder keeps the exclusions of any cluster of a service port.
func (cb *clusterBuilder) explainsPort(host string, port int, rule *scope.DestinationRule) bool {
	for _, subset := range ruleSpec(rule).GetSubsets() {
		if cb.Rec.ExplainsSubject(envoy.OutboundCluster(port, subset.GetName(), host)) {
			return true
		}
	}
	return cb.Rec.ExplainsSubject(host) || cb.Rec.ExplainsSubject(envoy.OutboundCluster(port, "", host))
}
