package fairness

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// watched is what istiod lists and watches everywhere, and a snapshot has
// (pilot/pkg/serviceregistry/kube/controller, pilot/pkg/config/kube/crdclient).
var watched = []struct{ group, resource, kind string }{
	{"", "services", "Service"}, {"", "pods", "Pod"}, {"", "nodes", "Node"}, {"", "namespaces", "Namespace"},
	{"discovery.k8s.io", "endpointslices", "EndpointSlice"},
	{"networking.istio.io", "destinationrules", "DestinationRule"}, {"networking.istio.io", "envoyfilters", "EnvoyFilter"},
	{"networking.istio.io", "gateways", "Gateway"}, {"networking.istio.io", "proxyconfigs", "ProxyConfig"},
	{"networking.istio.io", "serviceentries", "ServiceEntry"}, {"networking.istio.io", "sidecars", "Sidecar"},
	{"networking.istio.io", "virtualservices", "VirtualService"}, {"networking.istio.io", "workloadentries", "WorkloadEntry"},
	{"networking.istio.io", "workloadgroups", "WorkloadGroup"},
	{"security.istio.io", "authorizationpolicies", "AuthorizationPolicy"}, {"security.istio.io", "peerauthentications", "PeerAuthentication"},
	{"security.istio.io", "requestauthentications", "RequestAuthentication"},
	{"telemetry.istio.io", "telemetries", "Telemetry"}, {"extensions.istio.io", "wasmplugins", "WasmPlugin"},
	{"gateway.networking.k8s.io", "httproutes", "HTTPRoute"}, {"gateway.networking.k8s.io", "grpcroutes", "GRPCRoute"},
}

// What a list costs (k8s.io/apiserver pkg/util/flowcontrol/request/list_work_estimator.go,
// 0.37.2): it is served from the API server's cache, as istiod's informers ask for it.
const (
	objectsPerSeat = 100
	mostByCount    = 10
	bytesPerSeat   = 100_000
	mostBytes      = 1_000_000 // that a list from the cache has in memory at once
	mostBySize     = 100
)

// relist is what a pod of istiod asks for when it starts.
func relist(q *Question, by *config, user *result.APIUser) []result.ListCost {
	objects := map[string]int{}
	for _, t := range q.Snapshot.Tables() {
		for m := range t.All() {
			objects[m.Kind]++
		}
	}
	bytes := map[string]int64{}
	if q.Read != nil {
		for _, k := range q.Read.Kinds {
			bytes[k.Resource] = k.Bytes
		}
	}
	out := []result.ListCost{}
	for _, w := range watched {
		c := result.ListCost{Resource: strings.TrimSuffix(w.resource+"."+w.group, "."), Objects: objects[w.kind]}
		if c.Objects == 0 {
			continue
		}
		c.PriorityLevel = by.sort(user, &request{verb: "list", group: w.group, resource: w.resource}).spec.PriorityLevelConfiguration.Name
		l := by.levels[c.PriorityLevel]
		c.Bytes = bytes[c.Resource]
		c.ByCount = seatsFor(float64(c.Objects)/objectsPerSeat, l.mostForList(mostByCount))
		if c.Bytes > 0 {
			c.BySize = seatsFor(float64(min(c.Bytes, mostBytes))/bytesPerSeat, l.mostForList(mostBySize))
		}
		out = append(out, c)
	}
	slices.SortStableFunc(out, func(a, b result.ListCost) int { return cmp.Compare(b.Objects, a.Objects) })
	return out
}

func seatsFor(work float64, most int) int { return min(max(int(math.Ceil(work)), 1), most) }
