package change_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// An east-west gateway serves every service. If a change to one of them altered all fingerprints, diff would trace the whole mesh.
func TestFingerprintBehindEastWestGateway(t *testing.T) {
	shop := meshtest.Namespaces("shop", "edge")
	for _, app := range []string{"cart", "pay"} {
		shop += meshtest.Workload{Name: "shop/" + app}.String() +
			meshtest.Object("Service", "shop/"+app, "selector: {app: "+app+"}", "ports: [{name: http, port: 80}]")
	}
	east := meshtest.Load(t, shop+installation("east", true, "198.51.100.1"))[0]
	west := shop + installation("west", true, "198.51.100.2")
	deny := meshtest.Object("AuthorizationPolicy", "shop/pay", "selector: {matchLabels: {app: pay}}")
	digests := map[string][]uint64{}
	for _, snap := range meshtest.Load(t, west, west+deny) {
		network := dataplane.New(twoClusters(t, east, snap).Mesh)
		for _, host := range []string{"cart", "pay"} {
			source := dataplane.Source{Namespace: "shop", Workload: "cart"}
			fingerprint, err := network.Fingerprint(dataplane.Request{Source: source, Scheme: dataplane.HTTP, Host: host, Port: 80})
			if err != nil {
				t.Fatal(err)
			}
			digests[host] = append(digests[host], fingerprint.Digest)
		}
	}
	if digests["cart"][0] != digests["cart"][1] || digests["pay"][0] == digests["pay"][1] {
		t.Errorf("a policy for pay in the other cluster must change only the fingerprint of pay, got %v", digests)
	}
}
