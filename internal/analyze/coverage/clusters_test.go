package coverage_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var eastWestGateway = gatewayPods +
	meshtest.Labeled(object("Service", "edge/eastwest", "type: LoadBalancer, selector: {app: ingress}",
		"ports: [{name: tls, port: 15443}, {name: tls-istiod, port: 15012}]"), "topology.istio.io/network: east") +
	object("Gateway", "edge/eastwest", "selector: {app: ingress}",
		"servers: [{hosts: ['*.local'], port: {name: tls, number: 15443, protocol: TLS}, tls: {mode: AUTO_PASSTHROUGH}}]")

func primary(name string) string {
	return installation("values: {global: {meshID: mesh, network: " + name + ", multiCluster: {clusterName: " + name + "}}}")
}

func meshNetworks(address string) string {
	return manifest("v1", "ConfigMap", "namespace: istio-system, name: istio",
		"data: {mesh: '{}', meshNetworks: 'networks: {west: {endpoints: [{fromRegistry: west}], "+
			"gateways: [{port: 15443, address: "+address+"}]}}'}")
}

func TestOmittedClusters(t *testing.T) {
	rule := object("DestinationRule", "data/redis", "host: redis, subsets: [{name: main, labels: {role: a}}]")
	const networkView = `annotations: {proxy.istio.io/config: 'proxyMetadata: {ISTIO_META_REQUESTED_NETWORK_VIEW: east}'}`
	checkEdits(t, shop+rule, []edit{{"single cluster", "role: a", "role: b", passes}})
	checkEdits(t, shop+rule+eastWestGateway, []edit{
		{"unrelated edit", "image: app", "image: other", passes},
		{"Gateway", "'*.local'", "'*.cluster.local'", blocks("east-west Gateway resource")},
		{"gateway port", "port: 15012", "port: 15017", blocks("removes this east-west gateway")},
		{"remote port name", "name: tcp,", "name: tcp-redis,", blocks("port 6379")},
		{"local port name", "name: http,", "name: http-web,", passes},
		{"remote subset", "role: a", "role: b", blocks("subset main")},
		{"remote plaintext", "host: redis", "host: redis, trafficPolicy: {tls: {mode: DISABLE}}", blocks("TLS mode")},
		{"remote mutual TLS", "host: redis", "host: redis, trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}", passes},
		{"NetworkPolicy", "", object("NetworkPolicy", "shop/deny", "podSelector: {}"), blocks("gateway to this Service")},
		{"local plaintext", "", object("PeerAuthentication", "shop/plain", "mtls: {mode: DISABLE}"), blocks("no longer has endpoints")},
		{"no local pods", "replicas: 1", "replicas: 0", passes},
		{"network view", "annotations: {}", networkView, blocks("limits shop/cart")},
	})
	checkEdits(t, shop+meshNetworks("192.0.2.1"), []edit{
		{"meshNetworks", "192.0.2.1", "192.0.2.2", blocks("network west changes")},
		{"automatic mutual TLS", "mesh: '{}'", "mesh: 'enableAutoMtls: false'", blocks("enableAutoMtls")},
	})
}

func TestMembership(t *testing.T) {
	secret := manifest("v1", "Secret", "namespace: istio-system, name: west, labels: {istio/multiCluster: 'true'}", "")
	checkEdits(t, shop+primary("east")+secret, []edit{
		{"cluster ID", "clusterName: east", "clusterName: north", blocks("from east to north")},
		{"network", "network: east", "network: north", blocks("network settings")},
		{"certificate authority", "meshID:", "caAddress: 'ca.example:443', meshID:", blocks("caAddress")},
		{"remote secret", secret, "", blocks("remote secret is removed")},
	})
	external := strings.Replace(primary("east"), "meshID:", "externalIstiod: true, meshID:", 1)
	remote := installation("profile: remote, values: {global: {remotePilotAddress: 192.0.2.1, multiCluster: {clusterName: west}}}")
	system := meshtest.Annotated(meshtest.Namespace("istio-system"), "topology.istio.io/controlPlaneClusters: east")
	checkEdits(t, shop+external+inWest+shop+remote+system, []edit{
		{"externalIstiod", "externalIstiod: true", "externalIstiod: false", blocks("externalIstiod")},
		{"address of the primary", "192.0.2.1", "192.0.2.2", blocks("remotePilotAddress")},
		{"remote profile", remote, "", blocks("(remote profile) is removed")},
		{"another primary", "Clusters: east", "Clusters: north", blocks("controlPlaneClusters")},
		{"any primary", "Clusters: east", "Clusters: '*'", passes},
	})
}

func TestSeveralClusters(t *testing.T) {
	policy := inWest + object("AuthorizationPolicy", "shop/deny")
	checkEdits(t, shop+inWest+shop, []edit{{"unknown primary", inWest, policy, blocks("runs its own istiod")}})
	checkEdits(t, ambientShop+inWest+ambientShop, []edit{{"ambient", "port: 80,", "port: 81,", blocks("Use --on with a snapshot")}})
	checkEdits(t, shop+primary("east")+inWest+shop+primary("west"), []edit{
		{"known primary", inWest, policy, passes},
		{"merged networks", "network: west", "network: east", blocks("no longer in different networks")},
		{"renamed network", "network: west", "network: north", passes},
	})
	balancer := object("Service", "shop/entry", "type: LoadBalancer, loadBalancerIP: 192.0.2.1, ports: [{port: 15443}]")
	checkEdits(t, shop+meshNetworks("192.0.2.1")+inWest+shop+balancer, []edit{
		{"released address", balancer, "", blocks("no longer has the address 192.0.2.1")},
		{"unknown address", "address: 192.0.2.1", "address: 192.0.2.2", blocks("now lists 192.0.2.2")},
	})
}
