package dataplane_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func entryOnPort(port int, protocol string, fields ...string) string {
	ports := fmt.Sprintf("ports: [{name: main, number: %d, protocol: %s}]", port, protocol)
	fields = append(fields, "hosts: [other.example]", "resolution: STATIC", "endpoints: [{address: 192.0.2.9}]", ports)
	return object("ServiceEntry", "shop/other", fields...)
}

// hiddenAgent returns a private headless Service with four endpoints outside the mesh.
func hiddenAgent(portName string, port int) string {
	ports := fmt.Sprintf("ports: [{name: %s, port: %d}]", portName, port)
	return meshtest.Annotated(object("Service", "edge/agent", "clusterIP: None", ports), "networking.istio.io/exportTo: .") + `---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: edge, name: agent, labels: {kubernetes.io/service-name: agent}}
addressType: IPv4
endpoints: [{addresses: [10.9.0.1]}, {addresses: [10.9.0.2]}, {addresses: [10.9.0.3]}, {addresses: [10.9.0.4]}]
` + ports + "\n"
}

// istiod applies protocolDetectionTimeout only to a listener with an HTTP inspector.
func TestClientListenerWaitsForData(t *testing.T) {
	timeout := meshtest.MeshConfig("protocolDetectionTimeout: 1s")
	for name, c := range map[string]struct {
		portName string
		port     int
		others   string
		stalls   bool
	}{
		"a TLS host":                 {"tcp", 587, entryOnPort(587, "TLS"), true},
		"an HTTP host":               {"tcp", 587, entryOnPort(587, "HTTP"), true},
		"a TLS host and a timeout":   {"tcp", 587, entryOnPort(587, "TLS") + timeout, true},
		"an HTTP host and a timeout": {"tcp", 587, entryOnPort(587, "HTTP") + timeout, false},
		"a host with an address":     {"tcp", 587, entryOnPort(587, "TLS", "addresses: [192.0.2.1]"), false},
		"another port":               {"tcp", 587, entryOnPort(465, "TLS"), false},
		"implicit TLS":               {"tcp-smtp", 465, entryOnPort(465, "TLS"), false},
		"a port name":                {"tcp-mysql", 7000, entryOnPort(7000, "TLS"), true},
		"the client speaks first":    {"tcp", 7000, entryOnPort(7000, "TLS"), false},
	} {
		snap := meshtest.Load(t, shop+hiddenAgent(c.portName, c.port)+c.others)[0]
		outcome, _ := observe(t, snap, request("web", dataplane.TCP, "agent.edge", c.port))
		if stalls := outcome.Reason == dataplane.ServerFirstStall; stalls != c.stalls || outcome.Succeeded() == c.stalls {
			t.Errorf("%s: %+v", name, outcome)
		}
	}
}

func TestFingerprintCoversPassthroughRisks(t *testing.T) {
	plain, tls := hiddenAgent("tcp", 7000), entryOnPort(7000, "TLS")
	for name, sides := range map[string][2]string{
		"a port name":        {plain + tls, hiddenAgent("tcp-mysql", 7000) + tls},
		"a claimed endpoint": {plain, plain + entryOnPort(7000, "TCP", "addresses: [10.9.0.3]")},
	} {
		snaps := meshtest.Load(t, shop+sides[0], shop+sides[1])
		r := request("web", dataplane.TCP, "agent.edge", 7000)
		was, before := observe(t, snaps[0], r)
		is, after := observe(t, snaps[1], r)
		if !was.Succeeded() || is.Succeeded() || before == after {
			t.Errorf("%s: %s with digest %d, then %s with digest %d", name, was.Reason, before, is.Reason, after)
		}
	}
}

func TestServiceEntryTakesSomeEndpoints(t *testing.T) {
	for addresses, taken := range map[string]float64{"10.9.0.3": 1, "10.9.0.2/31": 2, "10.9.0.4, 10.9.0.2/31": 3, "10.8.0.0/24": 0} {
		snap := meshtest.Load(t, shop+hiddenAgent("tcp", 7000)+entryOnPort(7000, "TCP", "addresses: ["+addresses+"]"))[0]
		paths, err := dataplane.New(mesh.New(snap)).Trace(request("web", dataplane.TCP, "agent.edge", 7000))
		share := 0.0
		for i := range paths {
			if paths[i].Outcome.Failed() {
				share += paths[i].Share
			}
		}
		if err != nil || math.Abs(share-taken/4) > 1e-9 {
			t.Errorf("%s: a share of %g fails, want %g of 4 endpoints: %v", addresses, share, taken, err)
		}
	}
}
