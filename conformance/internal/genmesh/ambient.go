package genmesh

import (
	"fmt"
	"maps"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

const (
	dataplaneMode = "istio.io/dataplane-mode"
	redirection   = "ambient.istio.io/redirection"
	useWaypoint   = "istio.io/use-waypoint"
	gatewayName   = "gateway.networking.k8s.io/gateway-name"
)

// ambientFlags lists istiod's ambient settings, each with a value that is not the default.
var ambientFlags = map[string]string{
	"PILOT_ENABLE_SENDING_HBONE": "false", "PILOT_ENABLE_SIDECAR_LISTENING_HBONE": "false", "PILOT_PREFER_SENDING_HBONE": "true",
	"PILOT_AUTO_ALLOW_WAYPOINT_POLICY": "true", "ENABLE_INGRESS_WAYPOINT_ROUTING": "false", "AMBIENT_ENABLE_BAGGAGE": "true",
	"ENABLE_LAYERED_WAYPOINT_AUTHORIZATION_POLICIES": "true", "AMBIENT_ENABLE_DRY_RUN_AUTHORIZATION_POLICY": "true",
	"ENABLE_WILDCARD_HOST_SERVICE_ENTRIES_FOR_TLS": "true", "PILOT_SKIP_VALIDATE_TRUST_DOMAIN": "true",
	"PILOT_HBONE_INITIAL_STREAM_WINDOW_SIZE": "65536", "PILOT_HBONE_INITIAL_CONNECTION_WINDOW_SIZE": "1048576",
}

// GenerateAmbient is like Generate, but migrates part of the mesh to ambient mode.
func GenerateAmbient(seed int64, families []string) *Mesh {
	m := generate(seed, families, func(g *gen) { g.planAmbient(families == nil) })
	m.Name = "ambient-" + m.Name
	return m
}

// planAmbient turns on ambient mode. If the seed chooses the families, it adds some that affect waypoints.
func (g *gen) planAmbient(addFamilies bool) {
	g.ambient = true
	for _, family := range []string{"serviceentries", "destinationrules", "virtualservices", "security", "telemetry", "services"} {
		if addFamilies && g.chance(35) {
			g.families[family] = true
		}
	}
}

// enableAmbient installs ambient mode in a finished sidecar mesh.
func (g *gen) enableAmbient() {
	g.istiodEnv["PILOT_ENABLE_AMBIENT"] = "true"
	for _, name := range sortedKeys(ambientFlags) {
		if g.chance(7) {
			g.istiodEnv[name] = ambientFlags[name]
		}
	}
	if g.chance(10) {
		g.mesh["hboneIdleTimeout"] = "90s"
	}
	if g.chance(10) {
		g.mesh["trustDomain"] = "corp.example"
	}
	g.migrateWorkloads()
	g.makeZtunnels()
	var waypoints []*workload
	for i := range g.between(1, 3) {
		waypoints = append(waypoints, g.makeWaypoint(i))
	}
	g.bindWaypoints(waypoints)
	g.avoidUnpredictableEntries()
	g.waypointRoutes(waypoints)
	g.waypointPolicies(waypoints)
}

func (g *gen) migrateWorkloads() {
	for _, ns := range g.namespaces {
		if g.chance(65) {
			delete(g.labels[ns], "istio-injection")
			g.labels[ns][dataplaneMode] = "ambient"
		}
	}
	for _, w := range g.workloads {
		enrolled := g.labels[w.ns][dataplaneMode] != nil
		switch {
		case enrolled && g.chance(75) || g.chance(10):
			w.injected = false
			delete(w.labels, "security.istio.io/tlsMode")
			w.annotations[redirection] = "enabled"
			if !enrolled {
				w.labels[dataplaneMode] = "ambient"
			}
		case w.injected:
			if g.varyHBONE(w) {
				w.labels["networking.istio.io/tunnel"] = "http"
			}
		case enrolled:
			w.labels[dataplaneMode] = "none"
		}
	}
	for _, gw := range g.gateways {
		gw.labels[dataplaneMode] = "none"
		g.varyHBONE(&gw.workload)
	}
}

// varyHBONE configures a proxy for HBONE and reports whether it accepts tunnels.
func (g *gen) varyHBONE(w *workload) bool {
	if g.chance(8) {
		w.meta["DISABLE_HBONE_SEND"] = "true"
	}
	if g.chance(12) {
		w.env = M{"PEER_METADATA_DISCOVERY": pick(g, "true", "false")}
	}
	if g.chance(20) {
		return false
	}
	w.meta["ENABLE_HBONE"] = "true"
	return true
}

func (g *gen) makeZtunnels() {
	w := &workload{
		ns: system, name: "ztunnel", account: "ztunnel", injected: true, version: report.IstioRelease,
		labels: M{"app": "ztunnel", dataplaneMode: "none", "sidecar.istio.io/inject": "false"}, meta: M{"ENABLE_HBONE": "true"},
	}
	for _, node := range g.nodes {
		g.writePod(w, &pod{name: "ztunnel-" + node, ip: g.ip(), node: node, ready: true}, "ztunnel")
	}
}

// makeWaypoint writes a waypoint's Gateway, and the pods and Service that istiod deploys for it.
func (g *gen) makeWaypoint(i int) *workload {
	ns, name := pick(g, g.workloads...).ns, fmt.Sprintf("waypoint-%d", i)
	if g.chance(15) {
		ns = g.namespaceOrRoot(50)
	}
	labels := M{}
	if g.chance(60) {
		labels["istio.io/waypoint-for"] = pick(g, "service", "service", "all", "all", "all", "all", "workload", "none")
	}
	managed := M{gatewayName: name, "gateway.istio.io/managed": "istio.io-mesh-controller"}
	maps.Copy(managed, labels)
	w := &workload{
		ns: ns, name: name, account: name, injected: true, version: report.IstioRelease, meta: M{}, annotations: M{},
		labels: M{dataplaneMode: "none", "service.istio.io/canonical-name": name, "service.istio.io/canonical-revision": "latest"},
	}
	maps.Copy(w.labels, managed)
	for n := range pick(g, 1, 1, 2) {
		w.pods = append(w.pods, &pod{name: fmt.Sprintf("%s-%d", name, n), ip: g.ip(), node: pick(g, g.nodes...), ready: g.chance(90)})
	}
	g.varyHBONE(w)
	if g.chance(25) {
		g.varyProxy(w)
	}
	if g.chance(10) {
		w.annotations["ambient.istio.io/xfcc-include-client-identity"] = "true"
	}
	for _, p := range w.pods {
		g.writePod(w, p, "waypoint")
	}
	listener := M{"name": "mesh", "port": 15008, "protocol": "HBONE"}
	if g.chance(75) {
		listener["allowedRoutes"] = M{"namespaces": pick(g, M{"from": "All"}, M{"from": "All"}, M{"from": "All"}, M{"from": "Same"},
			M{"from": "Selector", "selector": M{"matchLabels": M{"team": "red"}}})}
	}
	ip := M{"type": "IPAddress", "value": g.waypointService(w, managed)}
	host := M{"type": "Hostname", "value": name + "." + ns + ".svc.cluster.local"}
	g.add(gatewayAPIv1, "Gateway", ns, name, M{
		"labels": labels, "spec": M{"gatewayClassName": "istio-waypoint", "listeners": L{listener}},
		"status": M{"addresses": pick(g, L{ip, host}, L{ip, host}, L{host}, L{ip})},
	})
	return w
}

// waypointService writes a waypoint's Service and EndpointSlice, and returns the cluster IP.
func (g *gen) waypointService(w *workload, labels M) string {
	ip := g.vip()
	ports := []M{
		{"name": "status-port", "port": 15021, "targetPort": 15021, "protocol": "TCP", "appProtocol": "tcp"},
		{"name": "mesh", "port": 15008, "targetPort": 15008, "protocol": "TCP", "appProtocol": "hbone"},
	}
	annotations := M{"networking.istio.io/traffic-distribution": "PreferClose"}
	if g.chance(10) {
		annotations["networking.istio.io/exportTo"] = "."
	}
	g.add("v1", "Service", w.ns, w.name, M{"labels": labels, "annotations": annotations, "spec": M{
		"type": "ClusterIP", "clusterIP": ip, "clusterIPs": L{ip}, "selector": M{gatewayName: w.name}, "ports": toList(ports),
	}})
	var endpoints L
	for _, p := range w.pods {
		endpoints = append(endpoints, endpointOf(w.ns, p, false))
	}
	g.add("discovery.k8s.io/v1", "EndpointSlice", w.ns, w.name+"-s0", M{
		"labels": M{"kubernetes.io/service-name": w.name}, "addressType": "IPv4", "endpoints": endpoints, "ports": resolvePorts(ports, nil),
	})
	return ip
}

// bindWaypoints labels namespaces, services and workloads with waypoints, some of which are missing or reject them.
func (g *gen) bindWaypoints(waypoints []*workload) {
	percent := map[any]int{"Namespace": 75, "Service": 25, "ServiceEntry": 45, "WorkloadEntry": 30}
	for _, o := range g.out {
		kind, meta := o["kind"], o["metadata"].(M)
		if percent[kind] == 0 {
			continue
		}
		ns := str(meta["namespace"])
		if kind == "Namespace" {
			ns = str(meta["name"])
		}
		labels := child(meta, "labels")
		if g.chance(percent[kind]) {
			g.nameWaypoint(labels, useWaypoint, ns, waypoints)
			if g.chance(20) {
				g.nameWaypoint(labels, useWaypoint+"-canary", ns, waypoints)
				child(meta, "annotations")[useWaypoint+"-canary-weight"] = pick(g, "0", "10", "25", "50", "100", "many")
			}
		}
		if g.chance(25) {
			labels["istio.io/ingress-use-waypoint"] = pick(g, "true", "true", "true", "false")
		}
		if kind == "WorkloadEntry" && g.chance(50) {
			child(meta, "annotations")[redirection] = "enabled"
		}
		if len(labels) == 0 { // as an API server stores it; istiod treats empty and missing labels differently
			delete(meta, "labels")
		}
	}
	for _, w := range g.workloads {
		if g.chance(20) {
			g.nameWaypoint(w.labels, useWaypoint, w.ns, waypoints)
		}
	}
}

// avoidUnpredictableEntries changes the ServiceEntries for which istiod has no single answer. It panics if a waypoint has
// a DNS service without endpoints. It chooses at random between entries of one host that share an age or a waypoint.
func (g *gen) avoidUnpredictableEntries() {
	owner := map[string]string{}
	for _, s := range g.services {
		owner[s.host()] = s.ns
	}
	for i, e := range g.externals {
		meta, spec := child(e.object, "metadata"), child(e.object, "spec")
		meta["creationTimestamp"] = strings.Replace(str(meta["creationTimestamp"]), ":00Z", fmt.Sprintf(":%02dZ", i+1), 1)
		unbind := spec["resolution"] == "DNS" && spec["workloadSelector"] != nil
		for _, host := range e.hosts {
			if owner[host] == "" {
				owner[host] = e.ns
			}
			unbind = unbind || owner[host] != e.ns
		}
		if unbind {
			child(meta, "labels")[useWaypoint] = "none"
		}
	}
}

func (g *gen) nameWaypoint(labels M, key, ns string, waypoints []*workload) {
	if g.chance(12) {
		labels[key] = pick(g, "none", "missing")
		return
	}
	chosen := pick(g, waypoints...)
	for _, w := range waypoints {
		if w.ns == ns && g.chance(60) {
			chosen = w
		}
	}
	labels[key] = chosen.name
	if chosen.ns != ns {
		labels[key+"-namespace"] = chosen.ns
	}
}

// child returns a nested object, which it creates if necessary.
func child(parent M, key string) M {
	if m, ok := parent[key].(M); ok && m != nil {
		return m
	}
	m := M{}
	parent[key] = m
	return m
}
