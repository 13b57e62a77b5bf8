package genmesh

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
)

const inferenceGroup = "inference.networking.k8s.io"

// pools makes InferencePools, and routes to them from Gateways and Services. Completion adds the pools' Services.
// With every eighth seed, istiod ignores them.
func (g *gen) pools(seed int64) {
	g.istiodEnv["ENABLE_GATEWAY_API_INFERENCE_EXTENSION"] = strconv.FormatBool(seed%8 != 0)
	var parents []apiParent
	for i := range g.between(1, 2) {
		parent := apiParent{"Gateway", g.anyNamespace(), fmt.Sprintf("inference-%d", i), []string{"http"}}
		listener := M{"name": "http", "port": 80, "protocol": "HTTP", "allowedRoutes": M{"namespaces": M{"from": pick(g, "All", "All", "Same")}}}
		g.add(gatewayAPIv1, "Gateway", parent.ns, parent.name, M{"spec": M{"gatewayClassName": "istio", "listeners": L{listener}}})
		parents = append(parents, parent)
	}
	var pools []M
	for i := range g.between(2, 3) {
		pools = append(pools, g.pool(fmt.Sprintf("model-%d", i)))
	}
	for i := range g.between(2, 4) {
		g.poolRoute(i, pick(g, parents...), pools)
	}
}

// pool makes an InferencePool, and returns a backendRef to it.
func (g *gen) pool(name string) M {
	w := pick(g, g.workloads...)
	picker := M{"name": "missing", "port": M{"number": 9002}, "failureMode": pick(g, "FailClose", "FailOpen")}
	if s := g.plainService(); s != nil && s.ns == w.ns {
		picker["name"] = s.name
		picker["port"] = M{"number": g.number(s)}
	}
	var ports L
	for i := range g.between(1, 3) {
		ports = append(ports, M{"number": 8000 + i})
	}
	spec := M{"selector": M{"matchLabels": M{"app": w.labels["app"]}}, "targetPorts": ports, "endpointPickerRef": picker}
	if g.chance(40) {
		spec["appProtocol"] = pick(g, "http", "kubernetes.io/h2c")
	}
	g.add(inferenceGroup+"/v1", "InferencePool", w.ns, name, M{"spec": spec})
	if g.chance(50) {
		g.add("gateway.networking.k8s.io/v1beta1", "ReferenceGrant", w.ns, name, M{"spec": M{
			"from": L{M{"group": "gateway.networking.k8s.io", "kind": "HTTPRoute", "namespace": g.anyNamespace()}},
			"to":   L{M{"group": inferenceGroup, "kind": "InferencePool"}},
		}})
	}
	if g.chance(40) {
		g.istio("networking", "DestinationRule", w.ns, name, M{
			"host":          fmt.Sprintf("%s-ip-%.4x.%s.svc.cluster.local", name, sha256.Sum256([]byte(name)), w.ns),
			"trafficPolicy": pick(g, M{"outlierDetection": M{"consecutive5xxErrors": 2}}, M{"loadBalancer": M{"simple": "RANDOM"}}),
			"subsets":       L{M{"name": "v1", "labels": M{"version": "v1"}}},
		})
	}
	return M{"group": inferenceGroup, "kind": "InferencePool", "namespace": w.ns, "name": name}
}

func (g *gen) poolRoute(index int, parent apiParent, pools []M) {
	first := pick(g, pools...)
	namespace, _ := first["namespace"].(string)
	var rules L
	for i := range g.between(1, 2) {
		rule := g.poolRule(namespace, first, pools)
		rule["matches"] = L{M{"path": M{"type": "PathPrefix", "value": fmt.Sprintf("/v%d/%d", index, i)}}}
		if g.chance(40) { // rules of several routes can have the same name
			rule["name"] = fmt.Sprintf("rule-%d", i)
		}
		rules = append(rules, rule)
	}
	ref := M{"name": parent.name, "namespace": parent.ns}
	if s := g.plainService(); s != nil && g.chance(15) {
		ref = M{"group": "", "kind": "Service", "name": s.name, "namespace": s.ns}
	}
	g.add(gatewayAPIv1, "HTTPRoute", namespace, fmt.Sprintf("models-%d", index), M{"spec": M{"parentRefs": L{ref}, "rules": rules}})
}

func (g *gen) poolRule(namespace string, first M, pools []M) M {
	backends := L{maps.Clone(first)}
	switch second := maps.Clone(pick(g, pools...)); g.r.Intn(8) {
	case 0, 1:
		second["weight"] = pick(g, 0, 3)
		second["port"] = 8000
		backends = append(backends, second)
	case 2:
		second["name"] = "missing"
		backends = append(backends, second)
	case 3, 4:
		if g.plainService() != nil {
			backends = slices.Insert(backends, g.r.Intn(2), any(g.backend(namespace)))
		}
	}
	rule := M{"backendRefs": backends}
	if g.chance(15) {
		rule["filters"] = L{M{"type": "CORS", "cors": M{"allowOrigins": L{"https://a.example"}}}}
	}
	return rule
}
