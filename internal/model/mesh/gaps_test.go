package mesh_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestGaps(t *testing.T) {
	snap := read(t, `
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: "istio/pilot:1.31.0"
        args: [discovery]
        env: [{name: PILOT_STRANGE, value: "1"}, {name: PILOT_ENABLE_AMBIENT, value: "true"}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: '{strangeField: 1, defaultConfig: {alsoStrange: 2, proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}}}'}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: auto, namespace: a}
spec: {hosts: [auto.example.com], ports: [{number: 7000, name: tcp, protocol: TCP}], resolution: DNS}
---
`+pod("a", "p", "10.1.0.1", "labels: {app: p}", "", sidecarArgs)+
		pod("b", "way", "10.1.0.2", "labels: {gateway.istio.io/managed: istio.io-eastwest-controller}", "", "proxy, waypoint"))
	snap.Unmodelled = []snapshot.Unmodelled{
		{Meta: snapshot.Meta{Kind: "TrafficExtension", Namespace: "a", Name: "x"}}, {Meta: snapshot.Meta{Kind: "HTTPRoute", Namespace: "a", Name: "r"}},
		{Meta: snapshot.Meta{Kind: "TrafficExtension", Namespace: "empty", Name: "y"}},
	}
	var got []string
	for _, g := range mesh.New(snap).Gaps {
		got = append(got, fmt.Sprint(g.Kind, " ", g.Object.Kind, " ", g.Object.Name, " ", g.Proxies, " ", g.All))
	}
	want := []string{
		"unmodelled   [] true",                 // no allocated address
		"unmodelled Deployment istiod [] true", // PILOT_STRANGE; PILOT_ENABLE_AMBIENT is modeled
		"unmodelled HTTPRoute r [] true",
		"unmodelled Pod way [b/way] false",
		"unmodelled TrafficExtension x [a/p] false",
		"unmodelled TrafficExtension y [] false",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("gaps (-want +got):\n%s", diff)
	}
}

func TestOddInput(t *testing.T) {
	m := mesh.New(&snapshot.Snapshot{
		ServiceEntries:   make([]snapshot.ServiceEntry, 1),
		Services:         nil,
		Pods:             []snapshot.Pod{{Proxy: &snapshot.ProxyContainer{}}, {Proxy: &snapshot.ProxyContainer{Args: []string{"proxy"}}, IPs: []string{"not an address"}}},
		Slices:           []snapshot.EndpointSlice{{Service: "s", Endpoints: []snapshot.SliceEndpoint{{Addresses: []string{""}}}, Ports: []snapshot.SlicePort{{}}}},
		Istiods:          make([]snapshot.Istiod, 2),
		ConfigMaps:       make([]snapshot.ConfigMap, 1),
		VirtualServices:  nil,
		DestinationRules: nil,
	})
	if len(m.Views) != 1 || len(m.Views[0].Proxies) != 1 {
		t.Errorf("views %v", m.Views)
	}
}

// The versions come from the announcements of Istio 1.30.8 and 1.31.4 (istio/istio#61450), and from tracing.go and
// cluster_waypoint.go in each release's pilot/pkg/networking/core.
func TestPanics(t *testing.T) {
	const input = `
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    extensionProviders: [{name: step, lightstep: {service: a.b, port: 80, accessToken: x}}]
    defaultProviders: {tracing: [step]}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: any, namespace: a}
spec: {hosts: ["*.example.com"], ports: [{number: 80, name: http, protocol: HTTP}], resolution: DYNAMIC_DNS}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: eject, namespace: a}
spec: {host: "*.example.com", trafficPolicy: {outlierDetection: {consecutive5xxErrors: 3}}}
`
	const waypoint = `---
apiVersion: v1
kind: Namespace
metadata: {name: a, labels: {istio.io/use-waypoint: waypoint}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint, namespace: a}
spec: {gatewayClassName: istio-waypoint, listeners: [{name: mesh, port: 15008, protocol: HBONE}]}
status: {addresses: [{type: IPAddress, value: 10.96.0.9}]}
`
	for _, c := range []struct {
		version, added      string
		lightstep, outliers bool
	}{
		{"1.26.0", "", false, false}, {"1.27.0", "", true, false}, {"1.29.0", "", true, false},
		{"1.27.0", waypoint, true, false}, {"1.28.0", waypoint, true, true},
		{"1.30.0", "", true, true}, {"1.30.7", "", true, true}, {"1.30.8", "", true, false},
		{"1.31.0", "", true, true}, {"1.31.3", "", true, true}, {"1.31.4", "", true, false}, {"1.32.0", "", true, false},
	} {
		snap := read(t, input+c.added)
		snap.Overrides.IstioVersion = c.version
		snap.Overrides.Env = map[string]string{"PILOT_ENABLE_AMBIENT": "true"}
		var have string
		for _, g := range mesh.New(snap).Gaps {
			have += g.Object.Name + ": " + g.Text + "\n"
		}
		lightstep := strings.Contains(have, "provider step uses Lightstep")
		outliers := strings.Contains(have, "eject: outlier detection for *.example.com")
		if lightstep != c.lightstep || outliers != c.outliers {
			t.Errorf("%s, waypoint %t: %s", c.version, c.added != "", have)
		}
	}
}
