package bigmesh

import (
	"fmt"
	"slices"
	"strings"
)

// LivedIn is the size of a cluster with the features that make proxies differ. It has three zones with outlier detection, and
// tracing, which puts the workload's name into each HTTP listener. Headless Services give every sidecar several listeners for each node.
type LivedIn struct {
	Nodes, Teams int
	// Applications and Partners are the Services and the public ServiceEntries of each team. All four numbers must be positive.
	Applications, Partners int
	// Functions are the routed Services of each team that have several ports without a protocol. Every second one is scaled to zero.
	Functions int
	// Agents are further headless Services with an endpoint on each node.
	Agents int
	// TunedTeams have their own tracing settings, so they share no HTTP listeners with other teams.
	TunedTeams int
}

// NewLivedIn returns a cluster in which the number of teams grows with the nodes. The proportions are assumptions.
func NewLivedIn(nodes int) LivedIn {
	return LivedIn{Nodes: nodes, Teams: 15 + nodes/12, Applications: 8, Partners: 16, Functions: 6, Agents: 3, TunedTeams: 5}
}

// SmallLivedIn is large enough for namespaces and zones to share listeners, and small enough to compare with unshared predictions.
var SmallLivedIn = LivedIn{Nodes: 6, Teams: 4, Applications: 2, Partners: 1}

// Company generates the cluster. It has neither Habits nor Control.
func (l LivedIn) Company() Company { return l.generate(topology{}) }

func (l LivedIn) generate(t topology) Company {
	w := &companyWriter{topology: t}
	w.traffic.WriteString("namespace,workload,host\n")
	w.nodes(l.Nodes)
	collector := w.tracedPlatform()
	w.nodeServices(l.Nodes)
	for i := range l.Agents {
		agent := &application{namespace: "monitoring", name: fmt.Sprint("agent-", i)}
		w.nodeService(agent, fmt.Sprintf("{name: metrics, port: %d}", 9200+i), l.Nodes)
	}
	for i := range l.Teams {
		w.team(l, i, collector)
	}
	return Company{Manifests: w.manifests.String(), Traffic: w.traffic.String(), Route: w.edit}
}

func (w *companyWriter) nodes(count int) {
	for i := range count {
		fmt.Fprintf(&w.manifests, "---\napiVersion: v1\nkind: Node\nmetadata: {name: %s, labels: "+
			"{topology.kubernetes.io/region: east, topology.kubernetes.io/zone: east-%c}}\n"+
			"status: {allocatable: {cpu: '16', memory: 64Gi}, conditions: [{type: Ready, status: 'True'}]}\n", nodeName(i), 'a'+i%3)
	}
}

// tracedPlatform returns the collector to which all proxies send their traces.
func (w *companyWriter) tracedPlatform() *application {
	for _, name := range []string{"kube-system", "monitoring", "egress"} {
		w.addNamespace(name, "")
	}
	collector := &application{namespace: "monitoring", name: "otel-collector", protocol: "grpc", port: 4317}
	w.addNamespace("istio-system", w.networkLabel)
	const provider = ", extensionProviders: [{name: otel, opentelemetry: {service: %s, port: %d}}]"
	w.controlPlane(fmt.Sprintf(provider, collector.host(), collector.port) + w.meshSettings)
	w.addf("Telemetry", &application{namespace: "istio-system", name: "default"}, "tracing: [{providers: [{name: otel}]}]")
	w.plainService(collector, 2, 0)
	return collector
}

// plainService adds a Service with one workload on each of some nodes. Synthesized pods have no zone unless their template names a node.
func (w *companyWriter) plainService(app *application, replicas int, nodes ...int) {
	headless := ""
	if app.protocol == "tcp" {
		headless = "clusterIP: None, "
	}
	w.addf("Service", app, "%sselector: {app: %s}, ports: [{name: %s, port: %d}]", headless, app.name, app.protocol, app.port)
	for i, node := range nodes {
		placed, version := *app, fmt.Sprint("v", i+1)
		placed.node = nodeName(node)
		w.workload(&placed, "-"+version, replicas, "version: "+version, "name: app, image: '"+app.name+":1.0'")
	}
}

// nodeServices adds headless Services whose endpoints are the nodes. An uninstalled release has left a second kubelet Service behind.
func (w *companyWriter) nodeServices(nodes int) {
	const kubelet = "{name: https-metrics, port: 10250}, {name: http-metrics, port: 10255}, {name: cadvisor, port: 4194}"
	w.nodeService(&application{namespace: "kube-system", name: "kubelet"}, kubelet, nodes)
	w.nodeService(&application{namespace: "kube-system", name: "old-kubelet"}, kubelet, nodes/3)
	w.nodeService(&application{namespace: "monitoring", name: "node-exporter"}, "{name: metrics, port: 9100}", nodes)
}

func (w *companyWriter) nodeService(app *application, ports string, nodes int) {
	w.addf("Service", app, "clusterIP: None, ports: [%s]", ports)
	var endpoints []string
	ips := from("172.31.0.0")
	for i := range nodes {
		endpoints = append(endpoints, fmt.Sprintf("{addresses: [%s], nodeName: %s}", ips.take(), nodeName(i)))
	}
	const maxEndpoints = 1000 // of one EndpointSlice
	for i, chunk := range slices.Collect(slices.Chunk(endpoints, maxEndpoints)) {
		fmt.Fprintf(&w.manifests, "---\napiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\n"+
			"metadata: {name: %s-%d, namespace: %s, labels: {kubernetes.io/service-name: %[1]s}}\n"+
			"addressType: IPv4\nports: [%[4]s]\nendpoints: [%[5]s]\n",
			app.name, i, app.namespace, ports, strings.Join(chunk, ", "))
	}
}

// teamApplication has a name whose length depends on both numbers.
func teamApplication(team, i int) *application {
	teams := []string{"shop", "payments", "search", "notifications", "identity"}
	names := []string{"web", "recommendations", "cart", "inventory", "tax", "sessions", "order-history"}
	return &application{
		namespace: fmt.Sprint(teams[team%len(teams)], "-", team),
		name:      fmt.Sprint(names[(team+i)%len(names)], "-", i), protocol: "http", port: 80,
	}
}

// team adds a namespace whose applications also call those of the next team. Every third team has a store with sidecars, and
// every second one a private host.
func (w *companyWriter) team(l LivedIn, number int, collector *application) {
	first := teamApplication(number, 0)
	w.teamNamespace(first.namespace, number)
	if number < l.TunedTeams {
		w.addf("Telemetry", first, "tracing: [{randomSamplingPercentage: %d}]", 10+number)
	}
	for i := range l.Functions {
		w.function(&application{namespace: first.namespace, name: fmt.Sprint("function-", i), node: nodeName(i % l.Nodes)}, i%2)
	}
	var dependencies []*application
	const entry = "hosts: [%s], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]"
	for i := range l.Partners {
		partner := &application{namespace: "egress", name: fmt.Sprint("partner-", number, "-", i), protocol: "tls"}
		w.addf("ServiceEntry", partner, entry, partner.host())
		dependencies = append(dependencies, partner)
	}
	if number%2 == 0 {
		private := &application{namespace: first.namespace, name: "errors-" + first.namespace, protocol: "tls"}
		w.addf("ServiceEntry", private, "exportTo: ['.'], "+entry, private.host())
	}
	if number%3 == 0 {
		store := &application{namespace: first.namespace, name: "redis", protocol: "tcp", port: 6379}
		w.plainService(store, 3, number%l.Nodes)
		dependencies = slices.Insert(dependencies, 0, store)
	}
	for i := range l.Applications {
		app := teamApplication(number, i)
		app.calls = []*application{collector, teamApplication((number+1)%l.Teams, i), dependencies[i%len(dependencies)]}
		node := number*l.Applications + i
		w.plainService(app, 1+i%3, node%l.Nodes, (node+1)%l.Nodes)
	}
	w.addf("DestinationRule", first, "host: %s, trafficPolicy: {outlierDetection: {consecutive5xxErrors: 5}}", first.host())
	const route = "hosts: [%s], http: [{route: [{destination: {host: %[1]s}}], timeout: %ds}]"
	w.addf("VirtualService", first, route, first.host(), 10)
	w.edit = manifest("VirtualService", first, fmt.Sprintf(route, first.host(), 20))
}

func (w *companyWriter) function(app *application, replicas int) {
	w.addf("Service", app, "selector: {app: %s}, ports: [{name: http, port: 80}, {name: admin, port: 8022}, "+
		"{name: metrics, port: 9090}, {name: autoscaler, port: 9091}]", app.name)
	w.workload(app, "", replicas, "version: v1", "name: app, image: '"+app.name+":1.0'")
	w.addf("VirtualService", app, "hosts: [%s], http: [{route: [{destination: {host: %[1]s, port: {number: 80}}}]}]", app.host())
}
