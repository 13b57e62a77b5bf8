package bigmesh

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// Company is a mesh without Sidecars in which teams differ in size, and have their own routes and policies.
type Company struct {
	Manifests string
	// Habits adds what makes namespaces differ, and Services without endpoints. Control adds one ordinary Service to each team instead.
	Habits, Control string
	Traffic         string // every call, as CSV
	Route           string // a harmless edit of one VirtualService
	Remote          string // the manifests of the cluster RemoteCluster; can be empty
}

// NewCompany generates a mesh of at least 30 services. The same seed generates the same mesh.
func NewCompany(services int, seed uint64) Company {
	w := &companyWriter{callGraph: newCallGraph(max(services, 30), seed)}
	w.traffic.WriteString("namespace,workload,host\n")
	w.platform()
	for _, gateway := range w.gateways {
		w.gateway(gateway)
	}
	for _, app := range w.vendors {
		w.addf("ServiceEntry", app, "hosts: [%s], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]", app.host())
	}
	for _, app := range slices.Concat(w.services, w.stores) {
		w.service(app)
		w.policies(app)
	}
	teams := slices.Sorted(maps.Keys(byNamespace(w.services)))
	return Company{
		Manifests: w.manifests.String(), Habits: habits(teams), Control: control(teams), Traffic: w.traffic.String(), Route: w.edit,
	}
}

type companyWriter struct {
	*callGraph
	manifests, traffic strings.Builder
	edit               string
	topology
}

func manifest(kind string, app *application, spec string) string {
	version := "networking.istio.io/v1"
	switch kind {
	case "Service":
		version = "v1"
	case "Deployment", "StatefulSet", "DaemonSet":
		version = "apps/v1"
	case "HTTPRoute":
		version = "gateway.networking.k8s.io/v1"
	case "NetworkPolicy":
		version = "networking.k8s.io/v1"
	case "PeerAuthentication", "AuthorizationPolicy":
		version = "security.istio.io/v1"
	case "Telemetry":
		version = "telemetry.istio.io/v1"
	case "EnvoyFilter":
		version += "alpha3"
	}
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: %s}\nspec: {%s}\n",
		version, kind, app.name, app.namespace, spec)
}

func (w *companyWriter) addf(kind string, app *application, spec string, args ...any) {
	w.manifests.WriteString(manifest(kind, app, fmt.Sprintf(spec, args...)))
}

// workload adds a workload with its traffic. Its name is that of the application with a suffix.
func (w *companyWriter) workload(app *application, suffix string, replicas int, label, container string) {
	kind := "Deployment"
	placement := ""
	if app.node != "" {
		placement = "nodeName: " + app.node + ", "
	}
	spec := fmt.Sprintf("replicas: %d, selector: {matchLabels: {app: %s, %s}}, template: {metadata: {labels: {app: %[2]s, %[3]s}}, "+
		"spec: {%[5]sserviceAccountName: %[2]s, containers: [{%[4]s}]}}", replicas, app.name, label, container, placement)
	if app.protocol == "tcp" {
		kind = "StatefulSet"
		spec += ", serviceName: " + app.name
	}
	w.manifests.WriteString(manifest(kind, &application{namespace: app.namespace, name: app.name + suffix}, spec))
	for _, server := range app.calls {
		fmt.Fprintf(&w.traffic, "%s,%s,%s\n", app.namespace, app.name+suffix, server.host())
	}
}

func (w *companyWriter) addNamespace(name, labels string) {
	fmt.Fprintf(&w.manifests, "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: {%s}}\n", name, labels)
}

// controlPlane adds istiod. Further mesh settings must start with a comma.
func (w *companyWriter) controlPlane(settings string) {
	w.manifests.WriteString("---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: istio, namespace: istio-system}\n" +
		"data: {mesh: '{accessLogFile: /dev/stdout, defaultProviders: {metrics: [prometheus]}" + settings + "}'}\n")
	istiod := &application{namespace: "istio-system", name: "istiod"}
	w.workload(istiod, "", 5, "istio.io/rev: default",
		"name: discovery, image: 'istio/pilot:1.31.0', args: [discovery], resources: {limits: {memory: 16Gi}}"+w.istiodEnv)
	w.addf("Service", istiod, "selector: {app: istiod}, ports: [{name: https-dns, port: 15012}]")
	w.addf("PeerAuthentication", &application{namespace: "istio-system", name: "default"}, "mtls: {mode: STRICT}")
}

func (w *companyWriter) platform() {
	w.addNamespace("istio-system", "")
	w.addNamespace("edge", "")
	for _, name := range slices.Sorted(maps.Keys(byNamespace(slices.Concat(w.services, w.stores)))) {
		w.addNamespace(name, "istio-injection: enabled")
	}
	w.controlPlane("")
	for _, filter := range []struct{ namespace, selector, context, setting string }{
		{"istio-system", "", "SIDECAR_INBOUND", "max_request_headers_kb: 96"},
		{"edge", "workloadSelector: {labels: {istio: public}}, ", "GATEWAY", "xff_num_trusted_hops: 1"},
		{"core", "", "SIDECAR_OUTBOUND", "stream_idle_timeout: 600s"},
	} {
		w.addf("EnvoyFilter", &application{namespace: filter.namespace, name: "tuning"}, "%sconfigPatches: [{applyTo: NETWORK_FILTER, "+
			"match: {context: %s, listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}}, "+
			"patch: {operation: MERGE, value: {typed_config: {%s, "+
			"'@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}}}}]",
			filter.selector, filter.context, filter.setting)
	}
}

func (w *companyWriter) gateway(g *application) {
	w.workload(g, "", 4, "istio: "+g.name, "name: istio-proxy, image: 'istio/proxyv2:1.31.0', args: [proxy, router]")
	w.addf("Service", g, "type: LoadBalancer, selector: {app: %s}, ports: [{name: https, port: 443, targetPort: 8443}]", g.name)
	w.addf("Gateway", g, "selector: {istio: %s}, servers: [{port: {number: 443, name: https, protocol: HTTPS}, "+
		"hosts: ['*.%[1]s.example'], tls: {mode: SIMPLE, credentialName: %[1]s}}]", g.name)
	for _, app := range g.calls {
		route := fmt.Sprintf("route: [{destination: {host: %s, port: {number: %d}}}]", app.host(), app.port)
		w.addf("VirtualService", &application{namespace: app.namespace, name: app.name + "-ingress"},
			"hosts: [%s.%s.example], gateways: [edge/%[2]s], http: [{match: [{uri: {prefix: /api/}}], %s, timeout: 30s}, {%[3]s}]",
			app.name, g.name, route)
	}
}

// service adds a Service with its workloads. 40% have a VirtualService, 25% also have subsets, and 5% also have a canary.
func (w *companyWriter) service(app *application) {
	target := app.port
	if target == 80 {
		target = 8080
	}
	env := []string{"{name: LOG_LEVEL, value: info}"}
	for i, server := range app.calls {
		if w.chance(0.6) {
			env = append(env, fmt.Sprintf("{name: BACKEND_%d_ADDR, value: '%s:%d'}", i, server.host(), server.port))
		}
	}
	container := fmt.Sprintf("name: app, image: '%s:1.0', ports: [{containerPort: %d}], env: [%s]", app.name, target, strings.Join(env, ", "))
	spec := fmt.Sprintf("selector: {app: %s}, ports: [{name: %s, port: %d, targetPort: %d}]", app.name, app.protocol, app.port, target)
	if app.protocol == "tcp" {
		w.addf("Service", app, "clusterIP: None, %s", spec)
		w.workload(app, "", 3, "version: v1", container)
		return
	}
	w.addf("Service", app, "%s", spec)
	pareto := math.Exp(w.rng.ExpFloat64() / 2.5)
	w.workload(app, "", min(int(2*pareto)+len(app.callers)/10, 60), "version: v1", container)

	const rule = "host: %s, trafficPolicy: {outlierDetection: {consecutive5xxErrors: 5}}, subsets: [{name: v1, labels: {version: v1}}%s]"
	const route = "hosts: [%s], http: [{route: [%s], timeout: %ds, retries: {attempts: 2}}]"
	to := "{destination: {host: " + app.host()
	switch share := w.rng.Float64(); {
	case share < 0.05:
		w.workload(app, "-v2", 1, "version: v2", container)
		w.addf("DestinationRule", app, rule, app.host(), ", {name: v2, labels: {version: v2}}")
		to += ", subset: v1}, weight: 90}, " + to + ", subset: v2}, weight: 10}"
	case share < 0.25:
		w.addf("DestinationRule", app, rule, app.host(), "")
		to += ", subset: v1}}"
	case share < 0.4:
		to += "}}"
	default:
		return
	}
	w.addf("VirtualService", app, route, app.host(), to, 10)
	w.edit = manifest("VirtualService", app, fmt.Sprintf(route, app.host(), to, 20))
}

// policies allows only the callers of some services.
func (w *companyWriter) policies(app *application) {
	var principals, namespaces []string
	for _, client := range append(slices.Clip(app.callers), app) {
		principals = append(principals, "cluster.local/ns/"+client.namespace+"/sa/"+client.name)
		namespaces = append(namespaces, "{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: "+client.namespace+"}}}")
	}
	slices.Sort(namespaces)
	if w.chance(0.4) {
		w.addf("AuthorizationPolicy", app, "selector: {matchLabels: {app: %s}}, rules: [{from: [{source: {principals: [%s]}}]}]",
			app.name, strings.Join(principals, ", "))
	}
	if w.chance(0.25) {
		w.addf("NetworkPolicy", app, "podSelector: {matchLabels: {app: %s}}, ingress: [{from: [%s]}]",
			app.name, strings.Join(slices.Compact(namespaces), ", "))
	}
}
