package listener_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/listener"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// proxyPair is a mesh with one proxy in each of the namespaces a and b.
type proxyPair struct {
	meshConfig string
	versions   [2]string
	env        string // of the second proxy
	resources  []string
}

func resource(kind, namespace, spec string) string {
	group := cmp.Or(map[string]string{
		"Telemetry": "telemetry.istio.io/v1", "WasmPlugin": "extensions.istio.io/v1alpha1", "EnvoyFilter": "networking.istio.io/v1alpha3",
	}[kind], "networking.istio.io/v1")
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: main, namespace: %s}, spec: %s}", group, kind, namespace, spec)
}

func (pair proxyPair) read(t *testing.T) *meshListeners {
	t.Helper()
	documents := append([]string{
		fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: istio, namespace: istio-system}, data: {mesh: %q}}",
			cmp.Or(pair.meshConfig, "{}")),
		"{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {clusterIP: 10.96.0.1, ports: [{name: http, port: 80}]}}",
		"{apiVersion: v1, kind: Service, metadata: {name: db, namespace: shop}, spec: {clusterIP: 10.96.0.2, ports: [{name: tls, port: 443}]}}",
		"{apiVersion: v1, kind: Service, metadata: {name: queue, namespace: shop}, " +
			"spec: {clusterIP: 10.96.0.3, ports: [{name: tcp-a, port: 5000}, {name: tcp-b, port: 5001}]}}",
	}, pair.resources...)
	for i, env := range []string{"", pair.env} {
		documents = append(documents, fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: app, namespace: %c}, "+
			"spec: {containers: [{name: istio-proxy, image: 'istio/proxyv2:%s', args: [proxy, sidecar], env: [%s]}]}, "+
			"status: {phase: Running, podIP: 10.244.0.%d}}", "ab"[i], cmp.Or(pair.versions[i], "1.31.0"), env, i+1))
	}
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	err := os.WriteFile(file, []byte(strings.Join(documents, "\n---\n")), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	m := readMesh(t, file)
	if len(m.view.Proxies) != 2 {
		t.Fatalf("%d proxies", len(m.view.Proxies))
	}
	return m
}

// serviceListeners omits virtualOutbound, which is never cached.
func (m *meshListeners) serviceListeners(b *listener.Builder, proxy int) (out []result.Resource) {
	b.Digests = true
	b.Retain = true
	p := m.view.Proxies[proxy]
	for _, l := range b.Outbound(m.scoper.For(p), p) {
		if l.Name != "virtualOutbound" {
			out = append(out, l.Resource)
		}
	}
	return out
}

// contents omits the sizes, because those of the two proxies are equal only by chance.
func contents(listeners []result.Resource) (out []string) {
	for _, l := range listeners {
		out = append(out, fmt.Sprint(l.Name, " ", l.Digest))
		for _, part := range l.Parts {
			out = append(out, fmt.Sprint(l.Name, " ", part.Digest, " ", part.By))
		}
	}
	return out
}

func TestOutboundKeyHasEveryAttribute(t *testing.T) {
	const (
		tracers = `{extensionProviders: [{name: otel, opentelemetry: {service: web.shop.svc.cluster.local, port: 80}},
			{name: zipkin, zipkin: {service: web.shop.svc.cluster.local, port: 80, traceContextOption: USE_B3_WITH_W3C_PROPAGATION}}]}`
		db       = "db.shop.svc.cluster.local"
		idleRule = "{host: " + db + ", exportTo: [.], trafficPolicy: {connectionPool: {tcp: {idleTimeout: 5s}}}}"
	)
	tracing := func(older, newer, settings string) proxyPair {
		return proxyPair{
			meshConfig: strings.ReplaceAll(tracers, "\t", " "), versions: [2]string{older, newer},
			resources: []string{resource("Telemetry", "istio-system", "{tracing: [{"+settings+"}]}")},
		}
	}
	with := func(resources ...string) proxyPair { return proxyPair{resources: resources} }
	tlsRoute := func(namespace, exportTo, matches string) string {
		return resource("VirtualService", namespace, "{hosts: ["+db+"], exportTo: ['"+exportTo+"'], tls: ["+matches+"]}")
	}
	weighted := func(source string, weight int) string {
		return fmt.Sprintf("{match: [{sniHosts: [%s], sourceNamespace: '%s'}], route: [{destination: {host: %[1]s}, weight: %[3]d}, "+
			"{destination: {host: other.example.com}, weight: %d}]}", db, source, weight, 100-weight)
	}
	for name, pair := range map[string]proxyPair{
		"proxy config":  {env: `{name: PROXY_CONFIG, value: '{"proxyHeaders": {"requestId": {"disabled": true}}}'}`},
		"idle timeout":  {env: "{name: ISTIO_META_IDLE_TIMEOUT, value: 10s}"},
		"HTTP 1.0":      {env: "{name: ISTIO_META_HTTP10, value: '1'}"},
		"exact balance": {env: "{name: ISTIO_META_OUTBOUND_LISTENER_EXACT_BALANCE, value: 'true'}"},
		"DNS cache": {
			meshConfig: "outboundTrafficPolicy: {mode: ALLOW_ANY_DYNAMIC_DNS}", env: "{name: ISTIO_META_DNS_CAPTURE, value: 'true'}",
		},
		"trace context":  tracing("1.27.0", "1.28.0", "providers: [{name: zipkin}]"),
		"Zipkin service": tracing("1.28.0", "1.29.0", "providers: [{name: zipkin}]"),
		"tag formatter":  tracing("1.28.0", "1.29.0", "providers: [{name: otel}], customTags: {a: {formatter: {value: '%PROTOCOL%'}}}"),
		"propagation":    tracing("1.29.0", "1.30.0", "providers: [{name: otel}], disableContextPropagation: true"),
		"Telemetry":      with(resource("Telemetry", "b", "{accessLogging: [{providers: [{name: envoy}]}]}")),
		"WasmPlugin":     with(resource("WasmPlugin", "b", "{url: 'oci://example.com/plugin:1'}")),
		"EnvoyFilter": with(resource("EnvoyFilter", "b",
			"{configPatches: [{applyTo: LISTENER, patch: {operation: MERGE, value: {per_connection_buffer_limit_bytes: 1}}}]}")),
		"outbound policy": with(resource("Sidecar", "b", "{outboundTrafficPolicy: {mode: REGISTRY_ONLY}, egress: [{hosts: ['*/*']}]}")),
		"rule of service": with(resource("DestinationRule", "b", idleRule)),
		"rule of route":   with(resource("DestinationRule", "b", idleRule), tlsRoute("shop", "*", weighted("", 50))),
		"route weights":   with(tlsRoute("shop", "*", weighted("a", 50)+", "+weighted("b", 10))),
		"route source":    with(tlsRoute("a", ".", weighted("", 50)), tlsRoute("b", ".", weighted("", 50))),
	} {
		t.Run(name, func(t *testing.T) {
			m := pair.read(t)
			first := contents(m.serviceListeners(m.Builder, 0))
			want := contents(m.serviceListeners(m.anew(), 1))
			if slices.Equal(first, want) {
				t.Fatal("the attribute changes no listener")
			}
			sibling := m.anew()
			sibling.ReuseInbound(m.Builder)
			for _, b := range []*listener.Builder{sibling, m.Builder} {
				diff := gocmp.Diff(want, contents(m.serviceListeners(b, 1)))
				if diff != "" {
					t.Errorf("(-alone +after another proxy):\n%s", diff)
				}
			}
		})
	}
}

func TestEqualOutboundListenersAreBuiltOnce(t *testing.T) {
	m := proxyPair{
		versions: [2]string{"1.29.2", "1.31.0"}, env: "{name: ISTIO_META_DNS_CAPTURE, value: 'true'}",
		resources: []string{resource("VirtualService", "shop",
			"{hosts: [db.shop.svc.cluster.local], tls: [{match: [{sniHosts: [db.shop.svc.cluster.local]}], "+
				"route: [{destination: {host: db}}]}]}")},
	}.read(t)
	defer func() { edits.NoShortcuts = false }()
	for _, noShortcuts := range []bool{false, true} {
		edits.NoShortcuts = noShortcuts
		builder, sibling := m.anew(), m.anew()
		sibling.ReuseInbound(builder)
		first, second := m.serviceListeners(builder, 0), m.serviceListeners(sibling, 1)
		if len(first) != 4 || len(second) != 4 {
			t.Fatalf("%d and %d listeners for 4 ports", len(first), len(second))
		}
		for i := range first {
			if isShared := first[i].Message == second[i].Message; isShared == noShortcuts {
				t.Errorf("%s: shared is %t, and NoShortcuts is %t", first[i].Name, isShared, noShortcuts)
			}
		}
	}
}
