package listener

import (
	"hash/maphash"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// proxyShape is all that outboundBuilder.message reads of a proxy and its scope, apart from the chains and the Sizes.
// TestOutboundKeyHasEveryAttribute has a case for each field.
type proxyShape struct {
	proxyConfig     string
	idleTimeout     string
	http10          bool
	exactBalance    bool
	policies        string
	patches         *patch.Set
	catchAllCluster string
	dnsCache        string // empty unless unknown hosts use dynamic DNS
}

func (o *outboundBuilder) shape() proxyShape {
	shape := proxyShape{
		proxyConfig:     o.Scoper.ConfigKey(o.p.Config),
		idleTimeout:     o.p.Metadata.IdleTimeout,
		http10:          o.http10,
		exactBalance:    o.balancesExactly(),
		policies:        o.filters.OutboundKey(o.s, o.p),
		patches:         o.patches,
		catchAllCluster: o.catchAllCluster(),
	}
	if cluster.AllowAnyDynamicDNS(o.s) {
		cache, _ := proto.MarshalOptions{Deterministic: true}.Marshal(cluster.AllowAnyDNSCache(o.View, o.p)) // it has no required fields
		shape.dnsCache = string(cache)
	}
	return shape
}

// contentKey identifies all that a listener is made from.
type contentKey struct {
	shape, port int
	bindsToPort bool
	digest      uint64 // of the addresses and the chains
}

// contentKeyOf returns false if a chain has no key.
func (o *outboundBuilder) contentKeyOf(e *listenerEntry) (contentKey, bool) {
	key := contentKey{shape: o.shapeID, port: e.port.Number, bindsToPort: e.bind.toPort, digest: mixList(0, e.bind.addresses...)}
	for _, c := range e.chains {
		if c.key == "" {
			return key, false
		}
		key.digest = mix(key.digest, c.digest())
	}
	return key, true
}

func (c *chain) digest() uint64 {
	if c.cachedDigest == 0 {
		c.cachedDigest = mixList(0, c.key, c.transport, strconv.FormatBool(c.from != nil))
		for _, list := range [][]string{c.sni, c.cidrs, c.alpn} {
			c.cachedDigest = mixList(c.cachedDigest, list...)
		}
	}
	return c.cachedDigest
}

var keySeed = maphash.MakeSeed()

func mix(digest, value uint64) uint64 { return maphash.Comparable(keySeed, [2]uint64{digest, value}) }

func mixList(digest uint64, texts ...string) uint64 {
	digest = mix(digest, uint64(len(texts)))
	for _, text := range texts {
		digest = mix(digest, maphash.String(keySeed, text))
	}
	return digest
}

// routeSource is what the chain of a tcp or tls route has of its VirtualService and its service.
type routeSource struct {
	origin         envoy.Origin
	virtualService snapshot.Key
	protocol       mesh.Protocol
}

// routeKey returns the chain.key for what filter.Builder.ForTCPRoutes reads. It is empty if a stat name can read more of a service.
func (o *outboundBuilder) routeKey(source routeSource, routes []*networking.RouteDestination, port int) string {
	if o.View.Config.GetOutboundClusterStatName() != "" {
		return ""
	}
	words := []string{"route", strconv.Itoa(o.outbound.id(source))}
	for _, route := range routes {
		svc := o.s.Service(route.GetDestination().GetHost())
		words = append(words, cluster.ForDestination(route.GetDestination(), svc, port, false), strconv.Itoa(int(route.GetWeight())))
		if svc != nil {
			words = append(words, o.ruleID(filter.OutboundRule(o.s, svc.Service, o.p)))
		}
	}
	return strings.Join(words, " ")
}

// ruleID is a short name for a DestinationRule; empty for none.
func (o *outboundBuilder) ruleID(rule *networking.DestinationRule) string {
	if rule == nil {
		return ""
	}
	return strconv.Itoa(o.outbound.id(rule))
}
