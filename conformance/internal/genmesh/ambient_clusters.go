package genmesh

import (
	"fmt"
	"maps"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

const (
	globalLabel     = "istio.io/global"
	ambientEastWest = "istio-eastwestgateway"
)

// GenerateAmbientClusters is like GenerateClusters, for primary clusters in ambient mode that share their global Services.
func GenerateAmbientClusters(seed int64, families []string) []*Mesh {
	var g *gen
	base := generate(seed, families, func(own *gen) {
		g = own
		g.large = false
		g.planAmbient(families == nil)
	})
	clusters := g.planAmbientClusters()
	if g.chance(40) { // for the sidecars
		g.addEastWestGateway()
	}
	g.addClusterRules(clusters)
	g.shareServices()
	return clusterMeshes(base, "ambient-clusters", clusters, (*cluster).ambientObjects)
}

// planAmbientClusters makes every cluster a primary, whose network is the label of its system namespace.
func (g *gen) planAmbientClusters() []*cluster {
	clusters := g.planClusters()
	g.networks = M{}
	for _, c := range clusters {
		c.primary = true
		c.podPrefix = fmt.Sprintf("10.%d.", 20+50*c.index)
		if c.networksBy != noNetworks {
			c.networksBy = byNamespaceLabel
		}
	}
	return clusters
}

// shareServices enables ambient mode across networks, and makes some Services global.
func (g *gen) shareServices() {
	g.istiodEnv["AMBIENT_ENABLE_MULTI_NETWORK"] = "true"
	if g.chance(50) {
		g.istiodEnv["AMBIENT_ENABLE_MULTI_NETWORK_INGRESS"] = "true"
	}
	if g.chance(8) {
		g.istiodEnv["AMBIENT_ENABLE_MULTI_NETWORK_WAYPOINT"] = "false"
	}
	labeled := M{"matchExpressions": L{M{"key": globalLabel, "operator": "In", "values": L{"true"}}}}
	byLabel := M{"servicesSelector": labeled, "scope": "GLOBAL"}
	red := M{"matchLabels": M{"team": "red"}}
	g.mesh["serviceScopeConfigs"] = pick(g, L{byLabel}, L{byLabel}, L{byLabel},
		L{M{"namespaceSelector": red, "scope": "LOCAL"}, byLabel},
		L{M{"namespaceSelector": red, "scope": "GLOBAL"}, byLabel},
		L{M{"namespaceSelector": red, "servicesSelector": labeled, "scope": "GLOBAL"}})
	for _, o := range g.out {
		if o["kind"] == "Service" && g.chance(60) {
			child(child(o, "metadata"), "labels")[globalLabel] = "true"
		}
	}
}

// ambientObjects returns the cluster's objects, in which the scope and the waypoint of some Services differ from those of other clusters.
func (c *cluster) ambientObjects() []M {
	out := c.objects()
	for i, o := range out {
		switch labels, _ := child(o, "metadata")["labels"].(M); {
		case o["kind"] == "Gateway" && o["status"] != nil:
			out[i] = copyValue(o, strings.NewReplacer("10.96.", c.vipPrefix).Replace).(M)
		case o["kind"] == "Service" && c.chance(20):
			delete(labels, pick(c.gen, globalLabel, useWaypoint))
		}
	}
	if c.network != "" && c.chance(90) {
		out = append(out, c.ambientGateway()...)
	}
	return out
}

// ambientGateway returns an east-west Gateway, and the pod and Service that istiod deploys for it.
func (c *cluster) ambientGateway() []M {
	g := *c.gen
	g.out = nil
	labels := M{gatewayName: ambientEastWest, networkLabel: c.network, "gateway.istio.io/managed": "istio.io-eastwest-controller"}
	w := &workload{
		ns: system, name: ambientEastWest, account: ambientEastWest, injected: true, version: report.IstioRelease,
		labels: maps.Clone(labels), meta: M{"CLUSTER_ID": c.id, "NETWORK": c.network, "REQUESTED_NETWORK_VIEW": c.network},
		pods: []*pod{{name: ambientEastWest + "-0", ip: c.podPrefix + "200.1", node: g.nodes[0], ready: true}},
	}
	g.writePod(w, w.pods[0], "waypoint")
	vip := g.waypointService(w, labels)
	address := M{"type": "IPAddress", "value": fmt.Sprintf("203.0.113.%d", 10+c.index)}
	ingress := M{"ip": address["value"]}
	if g.chance(25) {
		address = M{"type": "Hostname", "value": c.id + ".elb.example.com"}
		ingress = M{"hostname": address["value"]}
	}
	for _, o := range g.out {
		if o["kind"] == "Service" {
			child(o, "spec")["type"] = "LoadBalancer"
			o["status"] = M{"loadBalancer": M{"ingress": L{ingress}}}
		}
	}
	tls := M{"mode": "Terminate", "options": M{"gateway.istio.io/tls-terminate-mode": "ISTIO_MUTUAL"}}
	g.add(gatewayAPIv1, "Gateway", system, ambientEastWest, M{
		"labels": M{networkLabel: c.network}, "status": M{"addresses": L{address}},
		"spec": M{"gatewayClassName": "istio-east-west", "listeners": L{M{"name": "mesh", "port": 15008, "protocol": "HBONE", "tls": tls}}},
	})
	for i, o := range g.out {
		g.out[i] = copyValue(o, strings.NewReplacer(vip, c.vipPrefix+"200.1").Replace).(M)
	}
	return g.out
}
