package cause_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

func TestNoCluster(t *testing.T) {
	lacking := func(cluster string) func(fixture) []result.Cause {
		return func(f fixture) []result.Cause {
			web := f.proxy("web")
			return f.Locate(web.View, f.NoCluster(web, cluster, 80))
		}
	}
	alias := object("Service", "shop/cart", "type: ExternalName, externalName: cart.example")
	checkCauses(t, lacking(cartCluster), []row{
		{"no Service", shopWith(cartService, ""), ": no Service or ServiceEntry defines " + cartHost},
		{"other port", shopWith("port: 80,", "port: 81, protocol: UDP,"), "Service cart spec.ports: no port 80, only 81 (UDP)"},
		{"alias without ports", shopWith(cartService, alias), "Service cart spec.ports: ExternalName"},
		{"not exported", privateCart, "Service cart metadata.annotations[networking.istio.io/exportTo]"},
		{"not imported", shop + object("Sidecar", "front/own", "egress: [{hosts: [./*]}]"), "Sidecar own spec.egress[0].hosts"},
		{"not discovered", unreadShop, "Service cart; Namespace shop metadata.labels; ConfigMap istio discoverySelectors"},
	})
	checkCauses(t, lacking(v1Cluster), []row{
		{"no rule", shop, "Service cart: no DestinationRule defines subset v1"},
		{"other subset", shop + cartRule("subsets: [{name: v2}]"), "DestinationRule cart spec.subsets: no subset v1"},
		{"private rule", shop + cartRule("subsets: [{name: v1}], exportTo: [.]"), "Service cart; DestinationRule cart spec.host: not exported"},
		{"rule private by default", shop + cartRule("subsets: [{name: v1}]") + meshtest.MeshConfig("defaultDestinationRuleExportTo: [.]"),
			"Service cart; DestinationRule cart spec.host; ConfigMap istio defaultDestinationRuleExportTo"},
	})
}

func emptyCluster(name string) func(fixture) []result.Cause {
	return func(f fixture) []result.Cause { return f.NoEndpoints(f.proxy("web"), name) }
}

func TestNoEndpoints(t *testing.T) {
	checkCauses(t, emptyCluster(cartCluster), []row{
		{"no Service", shopWith(cartService, ""), ""},
		{"selector", shopWith("selector: {app: cart}", "selector: {app: kart}"), "Service cart: selector app=kart"},
		{"scaled to zero", shopWith("replicas: 1", "replicas: 0"), "Service cart: 0 replicas; Deployment cart spec.replicas"},
		{"port name", shopWith("targetPort: 8080", "targetPort: web"), "Service cart: targetPort web"},
	})
	checkCauses(t, emptyCluster(v1Cluster), []row{
		{"subset labels", shop + cartRule("subsets: [{name: all}, {name: v1, labels: {version: one}}]"),
			"Service cart: the endpoints have version=v1; DestinationRule cart spec.subsets[1].labels"},
	})
}

func TestEndpointsInOtherClusters(t *testing.T) {
	local, remote := shopWith(cartPods, ""), inWest+meshtest.Namespaces("shop")+cartPods+cartService
	clusterLocal := meshtest.MeshConfig("serviceSettings: [{settings: {clusterLocal: true}, hosts: [" + cartHost + "]}]")
	checkCauses(t, emptyCluster(cartCluster), []row{
		{"port names differ", local + strings.Replace(remote, "name: http", "name: web", 1), "Service cart spec.ports: not in cluster west"},
		{"cluster-local", local + clusterLocal + remote, "ConfigMap istio serviceSettings: from cluster west"},
	})
}

func TestLocality(t *testing.T) {
	const setting = "localityLbSetting: {distribute: [{from: eu/*, to: {us/*: 100}}]}"
	const balancer, field = "loadBalancer: {" + setting + "}", ".loadBalancer.localityLbSetting.distribute: fail over to eu/a"
	inEurope := strings.ReplaceAll(shop, "version: v1", "version: v1, istio-locality: eu.a")
	checkCauses(t, emptyCluster(cartCluster), []row{
		{"mesh", inEurope + meshtest.MeshConfig(setting), "ConfigMap istio localityLbSetting.distribute: goes to us/*"},
		{"rule", inEurope + cartRule("trafficPolicy: {"+balancer+"}"), "DestinationRule cart spec.trafficPolicy" + field},
		{"port", inEurope + cartRule("trafficPolicy: {portLevelSettings: [{port: {number: 80}, "+balancer+"}]}"),
			"DestinationRule cart spec.trafficPolicy.portLevelSettings[0]" + field},
		{"client elsewhere", shop + meshtest.MeshConfig(setting), "Service cart"},
	})
	checkCauses(t, emptyCluster(v1Cluster), []row{
		{"subset", inEurope + cartRule("subsets: [{name: v1, trafficPolicy: {"+balancer+"}}]"),
			"DestinationRule cart spec.subsets[0].trafficPolicy" + field},
	})
}

func TestNotOriginated(t *testing.T) {
	const credential = "trafficPolicy: {tls: {mode: MUTUAL, credentialName: a}}"
	onPort := func(port string) string {
		return shop + cartRule("trafficPolicy: {tls: {mode: SIMPLE}, portLevelSettings: [{port: {number: "+port+"}, loadBalancer: {}}]}")
	}
	checkCauses(t, func(f fixture) []result.Cause {
		return cause.NotOriginated(&f.mesh.Snapshot.DestinationRules[0], envoy.ParseClusterName(v1Cluster))
	}, []row{
		{"disabled", shop + cartRule("trafficPolicy: {tls: {mode: DISABLE}}"), ""},
		{"inherited", shop + cartRule("subsets: [{name: v1}], "+credential), "DestinationRule cart spec.trafficPolicy.tls.credentialName"},
		{"subset", shop + cartRule("subsets: [{name: v1, "+credential+"}]"),
			"DestinationRule cart spec.subsets[0].trafficPolicy.tls.credentialName"},
		{"same port", onPort("80"), "DestinationRule cart spec.trafficPolicy.portLevelSettings[0]: do not inherit"},
		{"other port", onPort("81"), ""},
	})
}
