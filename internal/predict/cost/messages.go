package cost

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// The limits of one gRPC message. istiod sends all resources of a type in one response.
const (
	agentResponseLimit   = math.MaxInt32 // Istio pkg/istio-agent/xds_proxy.go
	ztunnelResponseLimit = 200 << 20     // ztunnel's xDS client, max_decoding_message_size
	requestLimit         = 4 << 20       // ISTIO_GPRC_MAXRECVMSGSIZE, in both istiod and the agent (Istio pilot/pkg/grpc/grpc.go)
	warningPercent       = 80
)

const (
	workloadVersionBytes = 16 // a 64-bit hash in hexadecimal (Istio pilot/pkg/model/service.go)
	envelopeBytes        = 55 // approximately: a resource's type URL, tags and lengths
)

// overhead returns the size of the delta xDS request in which a reconnecting proxy lists its resources,
// and the bytes that a response adds to the resources themselves.
func overhead(xdsType string, list []*result.Resource) (request, response int64) {
	for _, r := range list {
		name, version := envoy.FieldBytes(int64(len(r.Name))), envoy.FieldBytes(0)
		switch xdsType {
		case "wds":
			version = envoy.FieldBytes(workloadVersionBytes)
		case "eds", "rds", "ecds": // not wildcard subscriptions, so also in resource_names_subscribe
			request += name
		}
		request += envoy.FieldBytes(name + version) // initial_resource_versions
		response += name + version + envelopeBytes
	}
	return request, response
}

// istiodRequestLimit returns the lowest limit of any control plane. istiod ignores a value that is not an integer.
func istiodRequestLimit(m *mesh.Mesh) (lowest int64) {
	for _, view := range m.Views {
		value := m.Snapshot.Overrides.Env[xdslist.RequestLimitVariable]
		for i := 0; view.Istiod != nil && i < len(view.Istiod.Env); i++ {
			if e := view.Istiod.Env[i]; e.Name == xdslist.RequestLimitVariable {
				value = cmp.Or(value, e.Value)
			}
		}
		limit, err := strconv.ParseInt(value, 10, 64)
		if err != nil || limit <= 0 {
			limit = requestLimit
		}
		lowest = min(cmp.Or(lowest, limit), limit, math.MaxUint32) // gRPC's length prefix has 32 bits
	}
	return cmp.Or(lowest, requestLimit)
}

// largeMessages returns one entry for each kind of proxy, xDS type and direction that is near its limit.
func largeMessages(a *result.Audit, istiodLimit int64) (out []result.LargeMessage) {
	scopes, overheads := map[string]*result.Scope{}, map[listKey][2]int64{}
	for i := range a.Scopes {
		scopes[a.Scopes[i].ID] = &a.Scopes[i]
	}
	var largest []string // a group ID for each entry
	check := func(g *result.Group, xdsType string, request bool, bytes, limit int64) {
		if 100*bytes < warningPercent*limit {
			return
		}
		i := slices.IndexFunc(out, func(m result.LargeMessage) bool { return m.Kind == g.Kind && m.Type == xdsType && m.Request == request })
		if i < 0 {
			i, largest = len(out), append(largest, "")
			out = append(out, result.LargeMessage{Kind: g.Kind, Type: xdsType, Request: request, Limit: limit})
		}
		if out[i].Proxies += g.Proxies; bytes > out[i].Bytes {
			out[i].Bytes, largest[i] = bytes, g.ID
		}
	}
	for i := range a.Groups {
		g, limit, accepted := &a.Groups[i], int64(agentResponseLimit), min(istiodLimit, requestLimit)
		if g.Kind == result.Ztunnel {
			limit, accepted = ztunnelResponseLimit, istiodLimit // it has no agent
		}
		for _, xdsType := range result.Types {
			list := *scopes[g.Scope].Resources.Of(xdsType)
			if len(list) == 0 {
				continue
			}
			key := listKey{&list[0], len(list)}
			sizes, found := overheads[key]
			if !found {
				sizes[0], sizes[1] = overhead(xdsType, list)
				overheads[key] = sizes
			}
			check(g, xdsType, true, sizes[0], accepted)
			check(g, xdsType, false, sizes[1]+*g.Bytes.Of(xdsType), limit)
		}
	}
	for i, group := range largest {
		p := &a.Proxies[slices.IndexFunc(a.Proxies, func(p result.Proxy) bool { return p.Group == group })]
		out[i].Example = p.Namespace + "/" + p.QualifiedName()
	}
	return out
}
