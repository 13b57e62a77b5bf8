package listener

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/contribution"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// inboundShape is virtualInbound as it was built for one workload. Those of
// other workloads with the same key differ in the lengths of their names only,
// so their bytes are told by adding up (SIZE-15, SIZE-18).
type inboundShape struct {
	bytes      int64
	tags       *tagged // of the workload that it was built for, without sites
	operations []int   // sizes of its ports' operation fields
	chains     []inboundChain
	discovered []string // extension configs that it refers to
	digest     result.Digest
	message    any // see result.Resource.Message
	policies   []result.Contribution

	// The reasons and gaps of EnvoyFilters, which each builder that uses the shape records again
	patched []result.Reason
	gaps    []result.Gap

	growth, weights []result.Contribution // by EnvoyFilters; growth is that of the workload that it was built for
}

// inboundChain is a filter chain: a part of the listener.
type inboundChain struct {
	*decodedChain
	part result.Part // without origin
	port int         // index of the port that it belongs to; -1: passthrough
}

// inboundSite is a connection manager in a chain.
type inboundSite struct {
	tag       tagSite // sizes: tracing alone; nil: no tracing
	operation []int   // sizes around the route's operation, up to the route configuration
	outer     []int   // connection manager, its Any, the filter
}

// sharedVirtual is virtualInbound by the shape that workloads share; false if
// it may depend on more than the key tells: some EnvoyFilters, Sidecar ingress and
// patterns for the names of statistics.
func (in *inboundBuilder) sharedVirtual() (*result.Resource, bool) {
	ingress := in.s.Sidecar != nil && len(in.s.Sidecar.Spec.GetIngress()) > 0
	if ingress || in.p.Metadata.Interception == "NONE" || in.View.Config.GetInboundClusterStatName() != "" {
		return nil, false
	}
	workload := in.shapeKey()
	unpatched := func() *result.Resource {
		return in.ofShape(in.inboundShapes.get(inboundKey{workload: workload}, func() *inboundShape { return in.buildShape(nil) }))
	}
	if in.patches == nil {
		return unpatched(), true
	}
	if edits.NoShortcuts || in.patcher.Matched != nil || !in.patcher.KeepsWorkloadNames(in.patches) {
		return nil, false
	}
	var built *inboundShape
	shape := in.inboundShapes.get(inboundKey{workload, in.patchKey(in.patches)}, func() *inboundShape {
		built = in.buildShape(in.patches)
		return built
	})
	r := in.ofShape(shape)
	in.recordPatches(r, shape)
	if !in.Attribute {
		return r, true
	}
	growth := shape.growth
	if shape != built && len(shape.weights) > 0 { // with other names, a length prefix can need another byte
		growth = contribution.Scale(shape.weights, "", r.Bytes-unpatched().Bytes)
	}
	r.Contributions = slices.Concat(growth, r.Contributions)
	return r, true
}

// shapeKey holds all that virtualInbound is made from but for the lengths of
// names: the values of the service tags, the tracing service's name and the
// hosts in the routes' operations.
func (in *inboundBuilder) shapeKey() string {
	var k strings.Builder
	field := func(values ...string) {
		for _, v := range values {
			k.WriteString(strconv.Quote(v))
		}
		k.WriteByte(';')
	}
	p, meta := in.p, &in.p.Metadata
	field(in.Scoper.ConfigKey(p.Config), meta.Interception, meta.IdleTimeout, p.Version.String())
	field(meta.Raw["INBOUND_LISTENER_EXACT_BALANCE"], meta.Raw[cluster.FileSocket],
		meta.Raw["TLS_SERVER_ROOT_CERT"], meta.Raw["TLS_SERVER_CERT_CHAIN"], meta.Raw["TLS_SERVER_KEY"])
	fmt.Fprint(&k, meta.HTTP10, p.IPv4, p.IPv6, in.mtls)
	for _, port := range in.ports {
		fmt.Fprint(&k, ";", port.target, " ", port.port.Number, " ", port.port.Protocol, " ", port.toPort)
	}
	for _, target := range p.Targets {
		fmt.Fprint(&k, ";", target.TargetPort)
	}
	field(in.filters.InboundKey(p))
	return k.String()
}

// buildShape builds and measures the proxy's virtualInbound.
func (in *inboundBuilder) buildShape(patches *patch.Set) *inboundShape {
	original, origins, ports := in.virtual()
	var l *listenerv3.Listener
	gaps := in.GapsOf(func() {
		l, origins = in.patcher.Listener(original, origins, patches, networking.EnvoyFilter_SIDECAR_INBOUND)
	})
	for i, fc := range original.GetFilterChains() {
		if port, ok := ports[fc]; ok {
			ports[l.GetFilterChains()[i]] = port
		}
	}
	shape := &inboundShape{
		bytes: in.Size(l), tags: &tagged{own: SizesOf(in.p)}, operations: in.operations(), digest: in.Digests.Listener(l),
		message: in.Retained(l), policies: in.filters.Contributions(in.p, l, nil), gaps: gaps,
	}
	if l != original {
		for _, id := range in.patcher.AppliedReasons() {
			shape.patched = append(shape.patched, in.Rec.Reasons()[id])
		}
		shape.weights = in.patcher.Weights()
		shape.growth = in.patcher.Contributions(l.GetName(), shape.bytes)
	}
	shape.tags.conventional = in.filters.ConventionalNames(in.p, filter.Inbound)
	decoded := in.decodeListener(l, origins)
	shape.discovered = decoded.extensions
	shape.chains = make([]inboundChain, len(decoded.chains))
	for i, summary := range decoded.chains {
		shape.chains[i] = inboundChain{decodedChain: summary.Details, part: decoded.parts[i], port: -1}
		if port, ok := ports[summary.Chain]; ok {
			shape.chains[i].port = port
		}
	}
	return shape
}

// operations are the sizes of the fields that name a port's host.
func (in *inboundBuilder) operations() []int {
	sizes := make([]int, len(in.ports))
	for i, port := range in.ports {
		sizes[i] = fieldSize(len(port.operation()))
	}
	return sizes
}

// operationsOf are the operations of a chain's routes, of the proxy's own hosts.
func (in *inboundBuilder) operationsOf(c *inboundChain) []string {
	if c.port < 0 || len(c.operations) == 0 {
		return c.operations
	}
	return slices.Repeat([]string{in.ports[c.port].operation()}, len(c.operations))
}

// ofShape is the proxy's virtualInbound.
func (in *inboundBuilder) ofShape(shape *inboundShape) *result.Resource {
	r := &result.Resource{
		Name: envoy.VirtualInbound, Bytes: shape.bytes, Because: in.reasons(), Parts: make([]result.Part, len(shape.chains)), Digest: shape.digest,
		Message: shape.message, Contributions: shape.policies,
	}
	tags, service := shape.tags.growth(SizesOf(in.p))
	operations := in.operations()
	for i := range shape.chains {
		c := &shape.chains[i]
		r.Objects.Add(in.objectsOf(c.decodedChain))
		grown := 0
		if c.port >= 0 {
			grown = operations[c.port] - shape.operations[c.port]
		}
		d := 0
		for j := range c.sites {
			site := &c.sites[j]
			inner := nestedGrowth(site.tag.growth(tags, service), site.tag.sizes) + nestedGrowth(grown, site.operation)
			d += nestedGrowth(inner, site.outer)
		}
		part := &r.Parts[i]
		*part = c.part
		part.Bytes += int64(d)
		part.Digest = in.Digests.Join([]result.Digest{c.content}, in.operationsOf(c)...)
		if c.port >= 0 {
			origin := &in.ports[c.port].origin
			part.By, part.Service = origin.By, origin.Service
		}
		r.Bytes += int64(nestedGrowth(d, []int{int(c.part.Bytes)}))
	}
	in.bind(r)
	if len(shape.discovered) > 0 {
		in.filters.NoteDiscovered(r, shape.discovered)
	}
	return r
}
