package gatewaytest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const (
	externalHost = "api.vendor.example"
	istiod       = `---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: istio-system, name: istiod, labels: {app: istiod}}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod, sidecar.istio.io/inject: "false"}}
    spec: {containers: [{name: discovery, image: "istio/pilot:1.31.0"}]}
`
)

func list(items ...string) string { return "[" + strings.Join(items, ", ") + "]" }

func mapping(fields ...string) string {
	return "{" + strings.Join(slices.DeleteFunc(slices.Clone(fields), func(field string) bool { return field == "" }), ", ") + "}"
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// render returns the manifests of the whole mesh, or only those of the repository.
func (m *mesh) render(isWhole bool) string {
	shows := func(p part) bool { return isWhole || m.shows(p) }
	var out []string
	for _, name := range appNamespaces {
		out = append(out, namespace(name, "istio-injection: enabled"), workload(name+"/worker"))
	}
	for _, name := range append([]string{"gateways", "monitoring"}, platformNamespaces...) {
		out = append(out, when(shows(platformPart), namespace(name, "")))
	}
	allPods, gateways := slices.Clone(m.pods), slices.Clone(m.gateways)
	if m.egress != nil {
		allPods = append(allPods, m.egress.gateway.pods)
		gateways = append(gateways, m.egress.gateway)
		out = append(out, m.egress.render())
	}
	for _, p := range allPods {
		out = append(out, when(p.isInstalled, istiod), p.render(func(wanted part) bool { return p.isInstalled || shows(wanted) }))
	}
	for _, g := range gateways {
		out = append(out, when(len(g.servers) > 0 && (isWhole || m.showsGateway(g)), g.render()))
	}
	for _, s := range append(slices.Clone(m.sites), m.broken) {
		if s != nil {
			// A route to a Gateway that does not exist has no effect. The whole mesh omits it, so that its verdict needs no assumption.
			hasRoute := s.isRouted && (!isWhole || slices.Contains(m.gateways, s.gateway))
			out = append(out, s.renderBackend(), when(hasRoute, s.renderRoute()))
		}
	}
	return strings.Join(out, "")
}

func namespace(name, label string) string {
	return fmt.Sprintf("---\napiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: %s}\n", name, mapping("name: "+name, label))
}

func workload(name string) string { return meshtest.Workload{Name: name}.String() }

func (p *pods) render(shows func(part) bool) string {
	if p.isGenerated {
		return ""
	}
	name, labels := p.namespace+"/"+p.name, mapping(p.labels[:]...)
	deployment := func(template string) string {
		return meshtest.Object("Deployment", name, "selector: {matchLabels: "+labels+"}", "template: "+template)
	}
	var out []string
	if shows(podsPart) {
		out = append(out, deployment(fmt.Sprintf("{metadata: {labels: %s, annotations: {inject.istio.io/templates: gateway}}, "+
			"spec: {serviceAccountName: %s, containers: [{name: istio-proxy, image: auto}]}}",
			mapping(p.labels[0], p.labels[1], "sidecar.istio.io/inject: 'true'"), p.account)))
	} else if p.isPatched && shows(platformPart) {
		out = append(out,
			deployment("{metadata: {labels: "+labels+"}, spec: {containers: [{name: istio-proxy, resources: {limits: {memory: 2Gi}}}]}}"))
	}
	for _, s := range p.services {
		var ports []string
		for _, port := range slices.Sorted(maps.Keys(s.targets)) {
			portName := cmp.Or(map[int]string{80: "http2", 443: "https"}[port], fmt.Sprint("tcp-", port))
			ports = append(ports, fmt.Sprintf("{name: %s, port: %d, targetPort: %d}", portName, port, s.targets[port]))
		}
		isPublic := s.targets[15020] == 0 && len(s.targets) > 1 || s.isAdditional && s.targets[443] != 0
		out = append(out, when(len(ports) > 0 && shows(s.part()), meshtest.Object("Service", p.namespace+"/"+s.name,
			when(isPublic, "type: LoadBalancer"), "selector: "+labels, "ports: "+list(ports...))))
	}
	denial := meshtest.Object("AuthorizationPolicy", name, "selector: {matchLabels: {"+p.labels[1]+"}}", "action: DENY",
		"rules: [{to: [{operation: {ports: ['80', '8080'], hosts: "+list(p.deniedHosts...)+"}}]}]")
	return strings.Join(out, "") + when(len(p.deniedHosts) > 0 && shows(platformPart), denial)
}

func (s *service) part() part {
	if s.isAdditional {
		return platformPart
	}
	return servicePart
}

func (g *gateway) render() string {
	var servers []string
	for _, s := range g.servers {
		label, _, _ := strings.Cut(strings.Replace(s.host, "*", "all", 1), ".")
		name := strings.ToLower(s.protocol) + "-" + label
		if g.isIstio() {
			port := fmt.Sprintf("port: {number: %d, name: %s, protocol: %s}", g.ports[s.protocol], name, s.protocol)
			servers = append(servers, mapping(port, "hosts: ['"+s.host+"']", when(s.protocol == "TLS", "tls: {mode: PASSTHROUGH}"),
				when(s.protocol == "HTTPS", "tls: {mode: SIMPLE, credentialName: "+name+"}")))
		} else {
			listener := fmt.Sprintf("name: %s, port: %d, protocol: %s, hostname: '%s'", name, g.ports[s.protocol], s.protocol, s.host)
			servers = append(servers, mapping(listener, "allowedRoutes: {namespaces: {from: All}}",
				when(s.protocol == "HTTPS", "tls: {certificateRefs: [{name: "+name+"}]}")))
		}
	}
	name := g.namespace + "/" + g.name
	if g.isIstio() {
		return meshtest.Object("Gateway", name, "selector: "+mapping(g.selector...), "servers: "+list(servers...))
	}
	addresses := ""
	if !g.pods.isGenerated {
		addresses = "addresses: [{type: Hostname, value: " + g.pods.host() + "}]"
	}
	text := meshtest.Object("Gateway", name, "gatewayClassName: istio", "listeners: "+list(servers...), addresses)
	return strings.Replace(text, "networking.istio.io", "gateway.networking.k8s.io", 1)
}

func (p *pods) host() string { return p.services[0].name + "." + p.namespace + ".svc.cluster.local" }

// outsiders returns the namespaces that a restriction admits besides those of the applications, with the gateway's last.
func (s *site) outsiders(kind restriction) []string {
	switch gateway := s.admits[kind].namespace; {
	case gateway == "":
		return nil
	case s.admitsMonitoring:
		return []string{"monitoring", gateway}
	default:
		return []string{gateway}
	}
}

func (s *site) has(kind restriction) bool {
	_, found := s.admits[kind]
	return found
}

func (s *site) exportTo(kind restriction) string {
	return when(s.has(kind), "exportTo: "+list(append(s.outsiders(kind), ".")...))
}

func (s *site) renderRoute() string {
	own, host := s.namespace+"/"+s.name, s.server().host
	name := cmp.Or(s.gatewayName, s.gateway.namespace+"/"+s.gateway.name)
	if !s.gateway.isIstio() {
		parent := "name: " + name
		if namespace, short, isQualified := strings.Cut(name, "/"); isQualified {
			parent = "namespace: " + namespace + ", name: " + short
		}
		rule := mapping(fmt.Sprintf("backendRefs: [{name: %s, port: %d}]", s.name, s.port), when(s.hasTimeout, "timeouts: {request: 9s}"))
		return meshtest.Object("HTTPRoute", own, "parentRefs: [{"+parent+"}]", "hostnames: "+list(host), "rules: "+list(rule))
	}
	destination := mapping(fmt.Sprintf("host: %s, port: {number: %d}", s.name, s.port), when(s.subset != "", "subset: "+s.subset))
	rule := mapping("route: [{destination: "+destination+"}]", when(s.hasTimeout, "timeout: 9s"),
		when(s.protocol == "TLS", "match: [{sniHosts: ["+host+"]}]"), when(s.protocol == "TCP", "match: [{port: 5432}]"),
		when(s.sharesHostOf != "", "match: [{uri: {prefix: /"+s.name+"}}]"))
	return meshtest.Object("VirtualService", own, "hosts: "+list(host), "gateways: "+list(name), s.exportTo(routeExport),
		s.section()+": "+list(rule))
}

func (s *site) section() string {
	return strings.Replace(strings.ToLower(s.protocol), "https", "http", 1)
}

func (s *site) renderBackend() string {
	own, selector := s.namespace+"/"+s.name, "{app: "+s.name+"}"
	service := meshtest.Object("Service", own, "selector: "+selector, "ports: [{name: "+s.section()+", port: 8080}]")
	if s.has(serviceExport) {
		exportTo := strings.Join(slices.Concat(appNamespaces, s.outsiders(serviceExport)), ",")
		service = meshtest.Annotated(service, "networking.istio.io/exportTo: '"+exportTo+"'")
	}
	return workload(own) + service +
		meshtest.Object("DestinationRule", own, "host: "+s.name, "subsets: [{name: v1, labels: {version: v1}}]", s.exportTo(ruleExport)) +
		when(s.has(networkPolicy),
			meshtest.Object("NetworkPolicy", own, "podSelector: {matchLabels: "+selector+"}", "ingress: [{from: "+list(s.peers()...)+"}]")) +
		when(s.has(authorization),
			meshtest.Object("AuthorizationPolicy", own, "selector: {matchLabels: "+selector+"}", "rules: [{from: "+list(s.sources()...)+"}]"))
}

func (s *site) peers() (peers []string) {
	selector := func(label string) string {
		if key, value, _ := strings.Cut(label, ": "); s.usesPatterns {
			return "{matchExpressions: [{key: " + key + ", operator: In, values: [" + value + "]}]}"
		}
		return "{matchLabels: {" + label + "}}"
	}
	gateway, key := s.admits[networkPolicy], "kubernetes.io/metadata.name"
	if s.name == "docs" && gateway.namespace != "" {
		key = "name"
	}
	for _, name := range slices.Concat(appNamespaces, s.outsiders(networkPolicy)) {
		pods := when(s.namesPods() && name == gateway.namespace, "podSelector: "+selector(gateway.labels[1]))
		peers = append(peers, mapping("namespaceSelector: "+selector(key+": "+name), pods))
	}
	return peers
}

func (s *site) sources() (sources []string) {
	gateway := s.admits[authorization]
	for _, name := range slices.Concat(appNamespaces, s.outsiders(authorization)) {
		source := "namespaces: " + list(name)
		switch namesAccount := s.namesPods() && name == gateway.namespace; {
		case namesAccount && s.usesPatterns:
			source = "principals: ['*/ns/" + name + "/sa/" + gateway.account + "']"
		case namesAccount:
			source = "principals: [cluster.local/ns/" + name + "/sa/" + gateway.account + "]"
		case s.usesPatterns:
			source = "principals: ['cluster.local/ns/" + name + "/*']"
		}
		sources = append(sources, "{source: {"+source+"}}")
	}
	return sources
}

func (e *egress) render() string {
	exports := &site{admits: e.admits}
	name := e.gateway.namespace + "/" + e.gateway.name
	hop := func(from, to string) string {
		return fmt.Sprintf("{match: [{gateways: [%s], port: 443, sniHosts: [%s]}], route: [{destination: {host: %s, port: {number: 443}}}]}",
			from, externalHost, to)
	}
	entry := meshtest.Object("ServiceEntry", "shop/vendor", "hosts: "+list(externalHost), "resolution: DNS", exports.exportTo(entryExport),
		"ports: [{number: 443, name: tls, protocol: TLS}]")
	return entry + when(e.isRouted, meshtest.Object("VirtualService", "shop/vendor", "hosts: "+list(externalHost),
		"gateways: "+list("mesh", name), exports.exportTo(routeExport),
		"tls: "+list(hop("mesh", e.gateway.pods.host()), hop(name, externalHost))))
}
