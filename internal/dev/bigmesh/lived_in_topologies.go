package bigmesh

import "fmt"

// RemoteCluster is the name of the second cluster of TwoPrimaries.
const RemoteCluster = "west"

// topology has the differences from a single cluster with sidecars.
type topology struct {
	isAmbient    bool
	networkLabel string
	// istiodEnv and meshSettings are further fields of istiod's container and of the mesh configuration. They start with a comma.
	istiodEnv, meshSettings string
}

// Ambient is like Company, but three of four teams use ambient mode with a waypoint.
func (l LivedIn) Ambient() Company {
	c := l.generate(topology{
		isAmbient:    true,
		istiodEnv:    ", env: [{name: PILOT_ENABLE_AMBIENT, value: 'true'}, {name: CA_TRUSTED_NODE_ACCOUNTS, value: istio-system/ztunnel}]",
		meshSettings: `, defaultConfig: {proxyMetadata: {ISTIO_META_ENABLE_HBONE: "true"}}`,
	})
	c.Manifests += manifest("DaemonSet", &application{namespace: "istio-system", name: "ztunnel"},
		"selector: {matchLabels: {app: ztunnel}}, template: {metadata: {labels: {app: ztunnel}}, "+
			"spec: {serviceAccountName: ztunnel, containers: [{name: istio-proxy, image: 'istio/ztunnel:1.31.0', args: [proxy, ztunnel]}]}}")
	return c
}

const waypointGateway = `---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint, namespace: %s}
spec: {gatewayClassName: istio-waypoint, listeners: [{name: mesh, port: 15008, protocol: HBONE}]}
`

func (w *companyWriter) teamNamespace(name string, number int) {
	if !w.isAmbient || number%4 == 1 {
		w.addNamespace(name, "istio-injection: enabled")
		return
	}
	w.addNamespace(name, "istio.io/dataplane-mode: ambient, istio.io/use-waypoint: waypoint")
	fmt.Fprintf(&w.manifests, waypointGateway, name)
}

// TwoPrimaries is like Company, with a second cluster that has the same applications. Each has its own network and an east-west gateway.
func (l LivedIn) TwoPrimaries() Company {
	c := l.primary("east", "192.0.2.1")
	c.Remote = l.primary(RemoteCluster, "192.0.2.2").Manifests
	return c
}

const eastWestService = `---
apiVersion: v1
kind: Service
metadata: {name: eastwest, namespace: istio-system, labels: {%s}}
spec: {selector: {app: eastwest}, externalIPs: [%s], ports: [{name: tls, port: 15443}]}
`

func (l LivedIn) primary(name, gatewayAddress string) Company {
	network := "topology.istio.io/network: " + name
	w := &companyWriter{}
	gateway := &application{namespace: "istio-system", name: "eastwest"}
	w.workload(gateway, "", 2, network, "name: istio-proxy, image: 'istio/proxyv2:1.31.0', args: [proxy, router], "+
		"env: [{name: ISTIO_META_CLUSTER_ID, value: "+name+"}, {name: ISTIO_META_REQUESTED_NETWORK_VIEW, value: "+name+"}]")
	w.addf("Gateway", gateway, "selector: {app: eastwest}, "+
		"servers: [{port: {number: 15443, name: tls, protocol: TLS}, hosts: ['*.local'], tls: {mode: AUTO_PASSTHROUGH}}]")
	c := l.generate(topology{networkLabel: network, istiodEnv: ", env: [{name: CLUSTER_ID, value: " + name + "}]"})
	c.Manifests += w.manifests.String() + fmt.Sprintf(eastWestService, network, gatewayAddress)
	return c
}
