package plugin_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// These tests extend the example of ambient_clusters_test.go. The regression ambient-network-gateways has istiod's endpoints.

func sidecarGateway(network string) manifestEdit {
	gateway := gatewayAPIObject("Gateway", "istio-system/sidecars", "gatewayClassName: istio",
		"listeners: [{name: tls, hostname: '*.local', port: 15443, protocol: TLS, tls: {mode: Passthrough}}]")
	return withObjects(meshtest.Labeled(gateway, "topology.istio.io/network: "+network))
}

func mixedNetworks(t *testing.T, east, west manifestEdit) []string {
	return []string{
		"-f", exampleCluster(t, "east", sidecarGateway("east-network"), east),
		"--remote", "west=" + exampleCluster(t, "west", sidecarGateway("west-network"), west),
	}
}

// From Istio 1.32, an ingress needs AMBIENT_ENABLE_MULTI_NETWORK_INGRESS only for endpoints that need HBONE (AMC-9).
func TestIngressReachesRemoteSidecars(t *testing.T) {
	const variable = "AMBIENT_ENABLE_MULTI_NETWORK_INGRESS"
	withSidecar := inObject("example.com/payment", "      labels: {app: payment}",
		`      labels: {app: payment, sidecar.istio.io/inject: "true"}`)
	ingress := allEdits(reviewsIngress, inObject("HTTPRoute", "name: reviews, port", "name: payment, port"))
	for name, c := range map[string]struct {
		version string
		west    manifestEdit
		status  int
		text    string
	}{
		"sidecar":           {"1.32.0", allEdits(withSidecar, withoutObject("AuthorizationPolicy")), passes, "in:     cluster west"},
		"earlier version":   {"1.31.4", allEdits(withSidecar, withoutObject("AuthorizationPolicy")), breaks, variable},
		"pod with a tunnel": {"1.32.0", nil, breaks, variable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := []string{"explain", "shop/public-istio", "http://shop.example.com", "--istio-version", c.version}
			status, out, errs := run(t, append(args, mixedNetworks(t, ingress, c.west)...)...)
			if status != c.status || !strings.Contains(out, c.text) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", status, c.status, c.text, out, errs)
			}
		})
	}
}

// Other networks ask an AUTO_PASSTHROUGH gateway only for the pods of its own network.
func TestGatewayForSidecarsIsNoIngress(t *testing.T) {
	const finding = "the ingress gateway cannot reach"
	for findings, east := range []manifestEdit{nil, reviewsIngress} {
		_, out, errs := run(t, append([]string{"lint"}, mixedNetworks(t, east, nil)...)...)
		if strings.Count(out, finding) != findings {
			t.Errorf("want %q %d times in\n%s%s", finding, findings, out, errs)
		}
	}
}

func TestServiceOfSeveralClustersHasNoNegativeCost(t *testing.T) {
	_, out, errs := run(t, append([]string{"scope", "--by", "resource", "-o", "json"}, mixedNetworks(t, nil, nil)...)...)
	var audit result.Audit
	err := json.Unmarshal([]byte(out), &audit)
	if err != nil {
		t.Fatal(err, errs)
	}
	var total int64
	for _, resource := range audit.Costs.Resources {
		total += resource.Total
		if resource.Total < 0 {
			t.Errorf("a negative cost: %+v", resource)
		}
	}
	for _, bytes := range audit.Costs.Other {
		total += bytes
	}
	if total != audit.Mesh.Totals.Bytes {
		t.Errorf("the costs add up to %d bytes, want %d", total, audit.Mesh.Totals.Bytes)
	}
}

func TestOutageRemovesEndpointsOfZtunnel(t *testing.T) {
	for _, c := range []struct {
		host, down string
		status     int
		text       string
	}{
		{"payment", "west", breaks, "no ready endpoints"},
		{"payment", "west", breaks, "pods match the selector, but"},
		{"payment", "east", passes, "in:     cluster west\n"},
		{"cart", "west", passes, "in:     cluster east\n"},
		{"cart", "east", passes, "in:     cluster west\n"},
		{"reviews", "east", breaks, "the waypoint has no ready pods"},
	} {
		status, out, errs := run(t, "explain", "shop/web", "http://"+c.host, "--down", c.down,
			"-f", exampleCluster(t, "east"), "--remote", "west="+exampleCluster(t, "west"))
		if status != c.status || !strings.Contains(out, c.text) || strings.Contains(errs, "next run") {
			t.Errorf("%s without %s: exit code %d, want %d and %q:\n%s%s", c.host, c.down, status, c.status, c.text, out, errs)
		}
	}
}
