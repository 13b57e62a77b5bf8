package meshtest

import (
	"fmt"
	"slices"
	"strings"
)

// Egress is a REGISTRY_ONLY mesh that sends external hosts through an egress gateway. Each namespace owns ten hosts.
type Egress struct {
	Hosts     int
	Workloads bool
	// Originates is true if clients send HTTP, and each host has its own Gateway, subset and DestinationRule for TLS origination.
	// Otherwise, one Gateway passes TLS through.
	Originates bool
	// Misspelled are the numbers of the hosts whose Gateway lists another name.
	Misspelled []int
}

const egressGatewayHost = "istio-egressgateway.istio-system.svc.cluster.local"

// EgressHost returns the name of an external host of an Egress mesh.
func EgressHost(n int) string { return fmt.Sprintf("api.vendor%d.example", n) }

func (e Egress) String() string {
	teams := max(e.Hosts/10, 1)
	documents := []string{MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")}
	var served []string
	for n := range e.Hosts {
		name := fmt.Sprintf("team%d/vendor%d", n%teams, n)
		served = append(served, EgressHost(n))
		if slices.Contains(e.Misspelled, n) {
			served[n] += "s"
		}
		if e.Originates {
			documents = append(documents, originatedHost(name, EgressHost(n)), egressServer(name, "HTTPS", "ISTIO_MUTUAL", served[n]))
		} else {
			documents = append(documents, passthroughHost(name, EgressHost(n)))
		}
	}
	if !e.Originates {
		documents = append(documents, egressServer("istio-system/egress", "TLS", "PASSTHROUGH", served...))
	}
	if e.Workloads {
		gateway := strings.ReplaceAll(GatewayWorkload("istio-system/egress"), "app: egress", "app: egress, istio: egressgateway")
		documents = append(documents, Namespaces("istio-system"), gateway,
			Object("Service", "istio-system/istio-egressgateway", "selector: {app: egress}, ports: [{name: tls, port: 443}]"))
		for n := range teams {
			team := fmt.Sprint("team", n)
			documents = append(documents, Namespaces(team), Workload{Name: team + "/web"}.String(),
				Object("Service", team+"/web", "selector: {app: web}, ports: [{name: http, port: 8080}]"))
		}
	}
	return strings.Join(documents, "")
}

func egressServer(name, protocol, mode string, hosts ...string) string {
	return Object("Gateway", name, "selector: {istio: egressgateway}", fmt.Sprintf(
		"servers: [{port: {number: 443, name: tls, protocol: %s}, tls: {mode: %s}, hosts: [%s]}]", protocol, mode, join(hosts...)))
}

func egressRoute(gateway, match, destination string) string {
	return fmt.Sprintf("{match: [{gateways: [%s], %s}], route: [{destination: {port: {number: 443}, host: %s}}]}", gateway, match, destination)
}

func passthroughHost(name, host string) string {
	match := "port: 443, sniHosts: [" + host + "]"
	routes := join(egressRoute("mesh", match, egressGatewayHost), egressRoute("istio-system/egress", match, host))
	return Object("ServiceEntry", name, "hosts: ["+host+"], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]") +
		Object("VirtualService", name, "hosts: ["+host+"], gateways: [mesh, istio-system/egress], tls: ["+routes+"]")
}

func originatedHost(name, host string) string {
	_, subset, _ := strings.Cut(name, "/")
	routes := join(egressRoute("mesh", "port: 80", egressGatewayHost+", subset: "+subset), egressRoute(name, "port: 443", host))
	ports := "ports: [{number: 80, name: http, protocol: HTTP}, {number: 443, name: https, protocol: HTTPS}]"
	return Object("ServiceEntry", name, "hosts: ["+host+"], resolution: DNS", ports) +
		Object("VirtualService", name, "hosts: ["+host+"], gateways: [mesh, "+name+"], http: ["+routes+"]") +
		Object("DestinationRule", "istio-system/to-gateway-"+subset, "host: "+egressGatewayHost,
			"subsets: [{name: "+subset+", trafficPolicy: {tls: {mode: ISTIO_MUTUAL, sni: "+host+"}}}]") +
		Object("DestinationRule", "istio-system/"+subset, "host: "+host, "exportTo: [.]",
			"trafficPolicy: {portLevelSettings: [{port: {number: 443}, tls: {mode: SIMPLE}}]}")
}
