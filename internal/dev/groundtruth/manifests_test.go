package groundtruth

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func (m *mesh) manifests(c *config) string {
	mode := "ALLOW_ANY"
	if c.registryOnly {
		mode = "REGISTRY_ONLY"
	}
	text := meshtest.MeshConfig("outboundTrafficPolicy: {mode: " + mode + "}")
	for _, ns := range m.namespaces {
		text += meshtest.Namespace(ns.name, map[proxyKind]string{sidecar: "istio-injection: enabled", ztunnel: meshtest.Ambient}[ns.proxy])
		if c.strict[ns.name] {
			text += meshtest.Object("PeerAuthentication", ns.name+"/default", "mtls: {mode: STRICT}")
		}
	}
	for _, w := range m.workloads {
		if !c.stopped[w] && !w.isAbsent {
			text += w.manifest()
		}
		if allowed, hasPolicy := c.allowed[w]; hasPolicy {
			text += meshtest.Object("AuthorizationPolicy", w.String(), "selector: {matchLabels: {app: "+w.name+"}}",
				"rules: [{from: [{source: {namespaces: ["+strings.Join(allowed, ", ")+"]}}]}]")
		}
		if denied := c.denied[w]; denied != "" {
			text += meshtest.Object("AuthorizationPolicy", w.String()+"-deny", "selector: {matchLabels: {app: "+w.name+"}}",
				"action: DENY, rules: [{from: [{source: {namespaces: ["+denied+"]}}]}]")
		}
		if c.isolated[w] {
			text += meshtest.Object("NetworkPolicy", w.String(), "podSelector: {matchLabels: {app: "+w.name+"}}",
				"ingress: [{from: [{podSelector: {}}]}]")
		}
	}
	for _, s := range m.services {
		if !c.deleted[s] {
			text += s.manifest(c)
		}
		if s.kind == redirected {
			text += meshtest.Object("VirtualService", s.namespace+"/"+s.name, "hosts: ["+s.host()+"]", routeTo(s.original))
		}
		if c.routed[s] {
			name := s.name + "-" + s.namespace
			text += meshtest.Object("VirtualService", "edge/"+name, "hosts: ["+name+".shop.example], gateways: [ingress]", routeTo(s))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.sidecars)) {
		s, selector := c.sidecars[name], ""
		if s.app != "" {
			selector = "workloadSelector: {labels: {app: " + s.app + "}}"
		}
		text += meshtest.Object("Sidecar", name, selector, "egress: [{hosts: ['"+strings.Join(s.hosts, "', '")+"']}]")
	}
	return text
}

func routeTo(s *service) string {
	return fmt.Sprintf("http: [{route: [{destination: {host: %s, port: {number: %d}}}]}]", s.host(), s.port)
}

func (w *workload) manifest() string {
	if w.proxy == gateway {
		return meshtest.GatewayWorkload(w.String()) +
			meshtest.Object("Service", w.String(), "type: LoadBalancer, selector: {app: ingress}",
				"ports: [{name: http, port: 80, targetPort: 8080}]") +
			meshtest.Object("Gateway", w.String(), "selector: {app: ingress}",
				"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*.shop.example']}]")
	}
	labels, annotations := "app: "+w.name, ""
	if w.proxy == noProxy {
		labels += ", " + meshtest.NoSidecar + ", " + meshtest.NotAmbient
	}
	if w.excludedPort != 0 {
		annotations = fmt.Sprintf("traffic.sidecar.istio.io/excludeOutboundPorts: '%d'", w.excludedPort)
	}
	var env []string
	for i, s := range w.named {
		scheme := map[int]string{httpPort: "http", 443: "https", postgresPort: "postgres", redisPort: "redis"}[s.port]
		env = append(env, fmt.Sprintf("{name: BACKEND%d_URL, value: '%s://%s:%d'}", i, scheme, s.host(), s.port))
	}
	template := func(fields string) string {
		return fmt.Sprintf("template: {metadata: {labels: {%s}, annotations: {%s}}, spec: {%sserviceAccountName: %s, "+
			"containers: [{name: app, image: app, env: [%s], envFrom: [{secretRef: {name: addresses}}]}]}}",
			labels, annotations, fields, w.name, strings.Join(env, ", "))
	}
	if w.isCronJob {
		cronJob := meshtest.Object("CronJob", w.String(), "schedule: '0 3 * * *', jobTemplate: {spec: {"+template("restartPolicy: Never, ")+"}}")
		return strings.Replace(cronJob, "networking.istio.io/v1", "batch/v1", 1)
	}
	return meshtest.Object("Deployment", w.String(), "selector: {matchLabels: {app: "+w.name+"}}", template(""))
}

func (s *service) manifest(c *config) string {
	name, port, protocol := s.namespace+"/"+s.name, s.port, "tcp"
	if s.isHTTP {
		protocol = "http"
	}
	if s.hidesProtocol {
		protocol = "main"
	}
	if c.renumbered[s] {
		port += 1000
	}
	spec := fmt.Sprintf("ports: [{name: %s, port: %d, targetPort: %d}]", protocol, port, s.port)
	switch s.kind {
	case internetHost:
		return ""
	case serviceEntry:
		return meshtest.Object("ServiceEntry", name, "hosts: ["+s.host()+"], resolution: DNS, ports: [{name: tls, number: 443, protocol: TLS}]")
	case externalName:
		return meshtest.Object("Service", name, "type: ExternalName, externalName: db.cloud.example", spec)
	case alias:
		return meshtest.Object("Service", name, "type: ExternalName, externalName: "+s.original.host())
	case loadBalancer:
		spec += ", type: LoadBalancer"
	case clusterIP, twin, redirected:
	}
	if s.isHeadless {
		spec += ", clusterIP: None"
	}
	text := meshtest.Object("Service", name, "selector: {app: "+s.backend.name+"}", spec)
	if c.private[s] {
		return meshtest.Annotated(text, "networking.istio.io/exportTo: '.'")
	}
	return text
}
