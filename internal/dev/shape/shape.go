// Package shape generates the meshes on which proxy memory is measured. Each has one client, the pod client/client.
package shape

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Parameters are the keys of a shape, such as "http=500 endpoints=3".
var Parameters = []string{
	"http", "ports", "tcp", "auto", // services: HTTP on one port, HTTP on a port each, TCP, and without a declared protocol
	"endpoints", "subsets", "routes", "regexes", // for each of those services
	"headless", "dns", "policies", "tlshosts", // pods of a headless Service, ServiceEntries, rules on the client, gateway servers
	"plaintext", "gateway", "waypoint", "allstats", "zones", // switches
	"lua", "luaecds", "luaroutes", "lualines", // Lua scripts on each chain, from ECDS and on each route, and the extra lines of each
	"concurrency",
}

type object = map[string]any

type generator struct {
	p         map[string]int
	out       bytes.Buffer
	addresses int
	changed   bool
}

// Parse reads a shape.
func Parse(shape string) (map[string]int, error) {
	const maxCount = 10_000
	p := map[string]int{"endpoints": 2, "concurrency": 2}
	for word := range strings.FieldsSeq(shape) {
		key, value, _ := strings.Cut(word, "=")
		n, err := strconv.Atoi(value)
		if err != nil || n < 0 || n > maxCount || !slices.Contains(Parameters, key) {
			return nil, fmt.Errorf("%q: expected KEY=COUNT with a count up to %d and one of the keys %v", word, maxCount, Parameters)
		}
		p[key] = n
	}
	return p, nil
}

// Mesh returns the manifests of a parsed shape.
func Mesh(p map[string]int) []byte { return (&generator{p: p}).mesh() }

// ChangedMesh is like Mesh, with a connection timeout and an access log that replace every cluster and listener.
func ChangedMesh(p map[string]int) []byte { return (&generator{p: p, changed: true}).mesh() }

func (g *generator) mesh() []byte {
	p := g.p
	g.client()
	g.luaFilters()
	for _, kind := range Parameters[:4] {
		for i := range p[kind] {
			g.server(kind, i)
		}
	}
	var database []object
	for i := range p["headless"] {
		database = append(database, g.pod("team-0", fmt.Sprint("database-", i), object{"app": "database"}, nil))
	}
	if len(database) > 0 {
		g.service("team-0", "database", "None", object{"name": "tcp", "port": 8080}, database)
	}
	for i := range p["dns"] {
		g.add(networking, "ServiceEntry", "team-0", fmt.Sprint("external-", i), object{"spec": object{
			"hosts": []string{fmt.Sprintf("api-%d.example.org", i)}, "resolution": "DNS",
			"ports": []object{{"name": "tls", "number": 443, "protocol": "TLS"}},
		}})
	}
	return g.out.Bytes()
}

const (
	networking = "networking.istio.io/v1"
	teams      = 20
)

func (g *generator) add(apiVersion, kind, namespace, name string, body object) {
	metadata, _ := body["metadata"].(object)
	if metadata == nil {
		metadata = object{}
	}
	if metadata["name"] = name; namespace != "" {
		metadata["namespace"] = namespace
	}
	body["apiVersion"], body["kind"], body["metadata"] = apiVersion, kind, metadata
	text, _ := json.Marshal(body) // it has only strings, numbers and Booleans
	fmt.Fprintf(&g.out, "---\n%s\n", text)
}

func (g *generator) address(network int) string {
	g.addresses++
	return fmt.Sprintf("%d.%d.%d.%d", network, g.addresses>>16, g.addresses>>8&255, g.addresses&255)
}

// pod adds a pod and returns its endpoint.
func (g *generator) pod(namespace, name string, labels, annotations object) object {
	ip := g.address(10)
	var containers []object
	role := "router"
	switch {
	case g.p["waypoint"] > 0 && namespace == "client":
		role, labels["gateway.networking.k8s.io/gateway-name"], labels["gateway.istio.io/managed"] = "waypoint", name, "istio.io-mesh-controller"
	case g.p["waypoint"] > 0:
		annotations, containers = object{"ambient.istio.io/redirection": "enabled"}, []object{{"name": "app", "image": "app:1"}}
	case namespace != "client" || g.p["gateway"] == 0:
		role, labels["security.istio.io/tlsMode"] = "sidecar", "istio"
		containers = []object{{"name": "app", "image": "app:1", "ports": []object{{"containerPort": 8080}}}}
	}
	if namespace == "client" { // for the other pods, the label is enough, and saves generating their configuration
		containers = append(containers, object{"name": "istio-proxy", "image": "istio/proxyv2:1.31.0", "args": []string{"proxy", role}})
	}
	if g.p["zones"] > 0 {
		labels["istio-locality"] = fmt.Sprint("region.zone-", g.addresses%3)
	}
	g.add("v1", "Pod", namespace, name, object{
		"metadata": object{"labels": labels, "annotations": annotations},
		"spec":     object{"serviceAccountName": labels["app"], "containers": containers},
		"status": object{
			"phase": "Running", "podIP": ip, "podIPs": []object{{"ip": ip}}, "conditions": []object{{"type": "Ready", "status": "True"}},
		},
	})
	return object{
		"addresses": []string{ip}, "conditions": object{"ready": true}, "targetRef": object{"kind": "Pod", "name": name, "namespace": namespace},
	}
}

func (g *generator) service(namespace, name, clusterIP string, port object, endpoints []object) {
	port["targetPort"] = 8080
	g.add("v1", "Service", namespace, name, object{
		"spec": object{"clusterIP": clusterIP, "selector": object{"app": name}, "ports": []object{port}},
	})
	for i := 0; i < len(endpoints); i += 100 {
		g.add("discovery.k8s.io/v1", "EndpointSlice", namespace, fmt.Sprint(name, "-", i), object{
			"metadata":    object{"labels": object{"kubernetes.io/service-name": name}},
			"addressType": "IPv4", "endpoints": endpoints[i:min(i+100, len(endpoints))],
			"ports": []object{{"name": port["name"], "port": 8080, "protocol": "TCP"}},
		})
	}
}

// waypoint makes the client the waypoint of all services.
const waypoint = `---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: client, namespace: client}
spec:
  gatewayClassName: istio-waypoint
  listeners: [{name: mesh, port: 15008, protocol: HBONE, allowedRoutes: {namespaces: {from: All}}}]
status: {addresses: [{type: Hostname, value: client.client.svc.cluster.local}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers: [{name: discovery, image: 'istio/pilot:1.31.0', args: [discovery], env: [{name: PILOT_ENABLE_AMBIENT, value: 'true'}]}]
`

func (g *generator) client() {
	g.add("v1", "Namespace", "", "istio-system", object{})
	g.add("v1", "Namespace", "", "client", object{})
	labels := object{}
	if g.p["waypoint"] > 0 {
		labels = object{"istio.io/use-waypoint": "client", "istio.io/use-waypoint-namespace": "client"}
		g.out.WriteString(waypoint)
	}
	for i := range teams {
		g.add("v1", "Namespace", "", fmt.Sprint("team-", i), object{"metadata": object{"labels": labels}})
	}
	meshConfig := fmt.Sprint("enableAutoMtls: ", g.p["plaintext"] == 0)
	if g.changed {
		meshConfig += "\nconnectTimeout: 7s\naccessLogFile: /dev/stdout"
	}
	g.add("v1", "ConfigMap", "istio-system", "istio", object{"data": object{"mesh": meshConfig}})
	config := fmt.Sprint("concurrency: ", g.p["concurrency"])
	if g.p["allstats"] > 0 {
		config += "\nproxyStatsMatcher: {inclusionRegexps: ['.*']}"
	}
	endpoint := g.pod("client", "client", object{"app": "client"}, object{"proxy.istio.io/config": config})
	g.service("client", "client", g.address(172), object{"name": "http", "port": 80}, []object{endpoint})
	for i := range g.p["policies"] {
		spec := object{"rules": []object{{
			"from": []object{{"source": object{"namespaces": []string{fmt.Sprint("caller-", i)}}}},
			"to":   []object{{"operation": object{"methods": []string{"GET"}, "paths": []string{fmt.Sprintf("/api/%d/*", i)}}}},
		}}}
		if g.p["waypoint"] > 0 {
			spec["targetRefs"] = []object{{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "client"}}
		}
		g.add("security.istio.io/v1", "AuthorizationPolicy", "client", fmt.Sprint("allow-", i), object{"spec": spec})
	}
	if g.p["gateway"] == 0 {
		return
	}
	servers := []object{{"port": object{"number": 80, "name": "http", "protocol": "HTTP"}, "hosts": []string{"*"}}}
	for i := range g.p["tlshosts"] {
		servers = append(servers, object{
			"port":  object{"number": 8443, "name": fmt.Sprint("https-", i), "protocol": "HTTPS"},
			"hosts": []string{fmt.Sprintf("*/http-service-%d.example.com", i)},
			"tls":   object{"mode": "SIMPLE", "credentialName": fmt.Sprint("certificate-", i)},
		})
	}
	g.add(networking, "Gateway", "client", "edge", object{"spec": object{"selector": object{"app": "client"}, "servers": servers}})
}

func (g *generator) server(kind string, i int) {
	namespace, name := fmt.Sprint("team-", i%teams), fmt.Sprintf("%s-service-%d", kind, i)
	var endpoints, subsets, routes []object
	for j := range g.p["endpoints"] {
		labels := object{"app": name, "version": fmt.Sprint("v", j%max(g.p["subsets"], 1))}
		endpoints = append(endpoints, g.pod(namespace, fmt.Sprint(name, "-", j), labels, nil))
	}
	g.service(namespace, name, g.address(172), map[string]object{
		"http": {"name": "http", "port": 8080}, "ports": {"name": "http", "port": 20000 + i},
		"tcp": {"name": "tcp", "port": 5432}, "auto": {"name": "main", "port": 9000},
	}[kind], endpoints)
	for j := range g.p["subsets"] {
		subsets = append(subsets, object{"name": fmt.Sprint("v", j), "labels": object{"version": fmt.Sprint("v", j)}})
	}
	if len(subsets) > 0 {
		g.add(networking, "DestinationRule", namespace, name, object{"spec": object{"host": name, "subsets": subsets}})
	}
	route := func(uri object) {
		routes = append(routes, object{"match": []object{{"uri": uri}}, "route": []object{{"destination": object{"host": name}}}})
	}
	for j := range g.p["routes"] {
		route(object{"prefix": fmt.Sprintf("/api/part-%d/", j)})
	}
	for j := range g.p["regexes"] {
		route(object{"regex": fmt.Sprintf("/api/v[0-9]+/%s/items-%d/[a-z0-9-]+", name, j)})
	}
	if len(routes) == 0 || kind == "tcp" {
		return
	}
	spec := object{"hosts": []string{name}, "http": routes}
	if g.p["gateway"] > 0 {
		spec["hosts"], spec["gateways"] = []string{name + ".example.com"}, []string{"client/edge"}
	}
	g.add(networking, "VirtualService", namespace, name, object{"spec": spec})
}
