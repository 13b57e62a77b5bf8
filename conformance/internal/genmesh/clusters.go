package genmesh

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

const (
	networkLabel = "topology.istio.io/network"
	clusterLabel = "topology.istio.io/cluster"
	eastWest     = "eastwest"
)

// How a mesh assigns clusters to networks.
const (
	noNetworks = iota
	byNamespaceLabel
	byRegistry
	byCIDR
)

// cluster is one cluster of a generated mesh.
type cluster struct {
	*gen
	index       int
	id, network string
	primary     bool
	networksBy  int
	podPrefix   string // the first two bytes of its pod addresses
	vipPrefix   string
	podSuffix   string // empty: its pods have the same names as those of other clusters
}

// GenerateClusters generates a mesh of two or three clusters. Each is a variation of the same single-cluster
// mesh. They are named DIRECTORY/local and DIRECTORY/remote-ID.
func GenerateClusters(seed int64, families []string) []*Mesh {
	var g *gen
	base := generate(seed, families, func(own *gen) { g, own.large = own, false })
	clusters := g.planClusters()
	g.addEastWestGateway()
	g.addClusterLocal()
	g.addClusterRules(clusters)
	return clusterMeshes(base, "clusters", clusters, (*cluster).objects)
}

// clusterMeshes returns the input of each cluster, in a directory that is named after the family and the seed.
func clusterMeshes(base *Mesh, family string, clusters []*cluster, objects func(*cluster) []M) []*Mesh {
	var out []*Mesh
	for _, c := range clusters {
		file := "remote-" + c.id
		if c.index == 0 {
			file = "local"
		}
		name := strings.Replace(base.Name, "seed", family, 1) + "/" + file
		out = append(out, &Mesh{Name: name, Families: base.Families, Objects: objects(c)})
	}
	return out
}

// planClusters chooses the topology and replaces the mesh's meshNetworks.
func (g *gen) planClusters() []*cluster {
	ids := []string{"east", "west-2", "central-europe"}
	by := pick(g, noNetworks, byNamespaceLabel, byNamespaceLabel, byRegistry, byCIDR)
	g.networks = M{}
	var out []*cluster
	for i, n := range g.r.Perm(len(ids))[:g.between(2, 3)] {
		c := &cluster{
			gen: g, index: i, id: ids[n], primary: i == 0 || g.chance(45), networksBy: by,
			podPrefix: fmt.Sprintf("10.%d.", 20+50*i), vipPrefix: fmt.Sprintf("10.%d.", 96+3*i), podSuffix: pick(g, "", "-"+ids[n]),
		}
		if g.chance(15) {
			c.vipPrefix = "10.96."
		}
		if by != noNetworks {
			c.network = fmt.Sprintf("net-%d", pick(g, i+1, i+1, i+1, max(i, 1)))
		}
		if by != byCIDR && g.chance(15) {
			c.podPrefix = "10.20."
		}
		if by == byRegistry || by == byCIDR {
			c.addToMeshNetworks()
		}
		out = append(out, c)
	}
	return out
}

func (c *cluster) addToMeshNetworks() {
	endpoints := M{"fromRegistry": c.id}
	if c.networksBy == byCIDR {
		endpoints = M{"fromCidr": c.podPrefix + "0.0/16"}
	}
	gateway := pick(c.gen, M{"address": fmt.Sprintf("203.0.113.%d", c.index+1), "port": 15443},
		M{"registryServiceName": eastWest + "." + system + ".svc.cluster.local", "port": pick(c.gen, 443, 15443)})
	network := child(c.networks, c.network)
	network["endpoints"] = append(items(network["endpoints"]), endpoints)
	network["gateways"] = append(items(network["gateways"]), gateway)
}

// addWorkload adds a workload with a Service after the other pods were written.
func (g *gen) addWorkload(w *workload, kind string, ports ...M) {
	g.workloads = append(g.workloads, w)
	for _, p := range w.pods {
		g.writePod(w, p, kind)
	}
	s := &service{ns: w.ns, name: str(w.labels["app"]), selector: M{"app": w.labels["app"]}, ports: ports}
	ip := g.vip()
	g.add("v1", "Service", s.ns, s.name, M{"spec": M{"clusterIP": ip, "clusterIPs": L{ip}, "selector": s.selector, "ports": toList(ports)}})
	g.slices(s)
}

func tcpPort(name string, number int) M {
	return M{"name": name, "port": number, "targetPort": number, "protocol": "TCP"}
}

func (g *gen) addEastWestGateway() {
	g.addWorkload(&workload{
		ns: system, name: eastWest, account: eastWest, injected: true, version: report.IstioRelease, labels: M{"app": eastWest},
		pods: []*pod{{name: eastWest + "-0", ip: g.ip(), node: g.nodes[0], ready: true}},
	}, "router", tcpPort("status-port", 15021), tcpPort("tls", 15443))
	g.istio("networking", "Gateway", system, "cross-network", M{"selector": M{"app": eastWest}, "servers": L{M{
		"port": M{"number": 15443, "name": "tls", "protocol": "TLS"}, "tls": M{"mode": "AUTO_PASSTHROUGH"},
		"hosts": L{pick(g, "*.local", "*.local", "*", "*.shop.svc.cluster.local")},
	}}})
}

// addClusterLocal adds a Service that is cluster-local by default, and settings that override the defaults.
func (g *gen) addClusterLocal() {
	g.add("v1", "Namespace", "", "kube-system", M{"labels": M{"team": "red"}})
	g.addWorkload(g.newWorkload("kube-system", "kube-dns", "v1"), "sidecar", tcpPort("tcp-dns", 53))
	hosts := []string{"*", "*.shop.svc.cluster.local", "*.kube-system.svc.cluster.local", "other.kube-system.svc.cluster.local"}
	for range g.between(0, 3) {
		host := pick(g, pick(g, hosts...), pick(g, g.services...).host())
		g.mesh["serviceSettings"] = append(items(g.mesh["serviceSettings"]), M{"settings": M{"clusterLocal": g.chance(60)}, "hosts": L{host}})
	}
}

// addClusterRules adds subsets by cluster, failover between clusters and workloads that other registries select.
func (g *gen) addClusterRules(clusters []*cluster) {
	subsets := L{M{"name": "first-network", "labels": M{networkLabel: "net-1"}}}
	for _, c := range clusters {
		subsets = append(subsets, M{"name": c.id, "labels": M{clusterLabel: c.id}})
	}
	s := pick(g, g.services...)
	g.istio("networking", "DestinationRule", s.ns, "by-cluster", M{"host": s.host(), "subsets": subsets})
	for i := range 2 {
		s = pick(g, g.services...)
		g.istio("networking", "DestinationRule", s.ns, fmt.Sprintf("cluster-failover-%d", i), M{"host": s.host(), "trafficPolicy": M{
			"outlierDetection": M{"consecutive5xxErrors": 3}, "loadBalancer": M{"localityLbSetting": pick(g,
				M{"enabled": true}, M{"failover": L{M{"from": "region-1", "to": "region-3"}}},
				M{"failoverPriority": L{clusterLabel}}, M{"failoverPriority": L{networkLabel, "topology.kubernetes.io/region", clusterLabel}},
				M{"distribute": L{M{"from": "region-1/*", "to": M{"region-1/*": 70, "region-2/*": 30}}}})},
		}})
	}
	w := pick(g, g.workloads...)
	if g.chance(40) {
		g.istio("networking", "WorkloadEntry", w.ns, "fleet-vm", M{
			"address": g.ip(), "labels": M{"app": w.labels["app"]}, "serviceAccount": "vm", "network": pick(g, "", "net-2"),
		})
	}
	if g.chance(40) {
		g.istio("networking", "ServiceEntry", w.ns, "fleet", M{
			"hosts": L{"fleet.example"}, "addresses": L{"240.9.0.1"}, "resolution": "STATIC", "location": "MESH_INTERNAL",
			"ports": L{M{"name": "http", "number": 7070, "protocol": "HTTP"}}, "workloadSelector": M{"labels": M{"app": w.labels["app"]}},
		})
	}
	g.avoidPanics()
	if g.chance(20) {
		g.istiodEnv[pick(g, "ENABLE_MULTICLUSTER_HEADLESS", "PILOT_ENABLE_CROSS_CLUSTER_WORKLOAD_ENTRY")] = "false"
	}
}

// items returns a list that may be missing.
func items(v any) L {
	list, _ := v.(L)
	return list
}

func setEnv(container M, name, value string) {
	env := slices.DeleteFunc(items(container["env"]), func(e any) bool { return e.(M)["name"] == name })
	if value != "" {
		env = append(env, M{"name": name, "value": value})
	}
	container["env"] = env
}
