package dataplane_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

type auditedNetwork struct {
	*dataplane.Network
	computed *audit.Computation
}

func impactOf(base, head auditedNetwork) *dataplane.Impact {
	return dataplane.NewImpact(base.Network, head.Network, edits.Between(base.computed, head.computed))
}

func auditedNetworks(t *testing.T, texts ...string) (networks []auditedNetwork) {
	t.Helper()
	snapshots := meshtest.Load(t, texts...)
	base, err := audit.Compute(snapshots[0], audit.Options{Details: true, Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	networks = append(networks, auditedNetwork{dataplane.FromAudit(base.Mesh(), base.Audit), base})
	for _, snap := range snapshots[1:] {
		computed, err := base.Change(snap, nil)
		if err != nil {
			t.Fatal(err)
		}
		networks = append(networks, auditedNetwork{dataplane.FromAudit(computed.Mesh(), computed.Audit), computed})
	}
	return networks
}

// checkImpact compares the fingerprints of all clients for each port of a Service or ServiceEntry that the Impact spares.
// It returns the names of those resources.
func checkImpact(t *testing.T, base, head auditedNetwork) (spared []string) {
	t.Helper()
	impact, sources := impactOf(base, head), []dataplane.Source{{}}
	for _, pod := range head.Pods() {
		if source := pod.Source(); !source.External && !pod.IsWaypoint() {
			sources = append(sources, source)
			source.Principal = "spiffe://cluster.local/ns/other/sa/client"
			sources = append(sources, source)
		}
	}
	check := func(name, host string, port int) {
		if !impact.Spares(host, port) {
			return
		}
		spared = append(spared, name)
		for _, source := range sources {
			for _, scheme := range []dataplane.Scheme{dataplane.HTTP, dataplane.TCP, dataplane.TLS} {
				r := dataplane.Request{Source: source, Scheme: scheme, Host: host, Port: port}
				before, _ := base.Fingerprint(r)
				if after, err := head.Fingerprint(r); err != nil || before.Digest != after.Digest {
					t.Fatalf("%s is spared, but the fingerprint of %+v differs (error: %v)", name, r, err)
				}
			}
		}
	}
	for _, svc := range head.Services() {
		for _, port := range head.DeclaredPorts(svc) {
			check(svc.Name, head.Host(svc), port.Number)
		}
	}
	for _, entry := range head.Mesh.Snapshot.ServiceEntries {
		for _, port := range entry.Spec.GetPorts() {
			check(entry.Name, entry.Spec.GetHosts()[0], int(port.GetNumber()))
		}
	}
	return spared
}

func TestImpactAgreesWithFingerprints(t *testing.T) {
	spared := 0
	for seed := range uint64(20) {
		m := meshtest.NewRandom(seed)
		texts := []string{m.String()}
		for _, kind := range []string{"VirtualService", "VirtualService", "DestinationRule", "AuthorizationPolicy", "PeerAuthentication"} {
			texts = append(texts, m.EditKinds(kind).String())
		}
		networks := auditedNetworks(t, texts...)
		for _, head := range networks[1:] {
			spared += len(checkImpact(t, networks[0], head)) + len(checkImpact(t, head, networks[0]))
		}
	}
	if spared < 50 {
		t.Errorf("only %d Services were spared", spared)
	}
}

func envoyFilter(applyTo, match, operation, value string) string {
	return meshtest.Object("EnvoyFilter", "istio-system/patch", "configPatches: [{applyTo: "+applyTo+", match: {"+match+"}, "+
		"patch: {operation: "+operation+", value: {"+value+"}}}]")
}

const connectionManager = "listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}"

func TestImpactOfRoutesInPatchedMeshes(t *testing.T) {
	patches := []string{
		envoyFilter("NETWORK_FILTER", connectionManager, "MERGE", "typed_config: {max_request_headers_kb: 96, "+
			"'@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}"),
		envoyFilter("CLUSTER", "", "MERGE", "per_connection_buffer_limit_bytes: 1024"),
		envoyFilter("HTTP_ROUTE", "context: SIDECAR_OUTBOUND", "MERGE", "route: {prefix_rewrite: /admin}"),
		envoyFilter("VIRTUAL_HOST", "routeConfiguration: {vhost: {name: 'pay.shop.svc.cluster.local:80'}}", "REMOVE", ""),
	}
	spared := make([]int, len(patches))
	for seed := range uint64(20) {
		m, patch := meshtest.NewRandom(seed), int(seed)%len(patches)
		more := patches[patch] + m.HTTPRoute("first")
		networks := auditedNetworks(t, m.String()+more, m.String()+more+m.HTTPRoute("second"), m.String()+patches[patch]+m.HTTPRoute("first"),
			m.EditKinds("VirtualService").String()+more, m.EditKinds("AuthorizationPolicy").String()+more)
		for _, head := range networks[1:] {
			spared[patch] += len(checkImpact(t, networks[0], head)) + len(checkImpact(t, head, networks[0]))
		}
	}
	if slices.Min(spared) == 0 {
		t.Errorf("some patches left no Service spared: %v", spared)
	}
}

// Each mesh has an indirect path from a to b, and the change denies all requests to b.
func TestImpactFollowsIndirectPaths(t *testing.T) {
	object, apps := meshtest.Object, meshtest.Namespaces("shop")
	for _, name := range []string{"a", "b", "c"} {
		port := map[string]string{"a": "{name: http, port: 80}", "b": "{name: http, port: 80}", "c": "{name: http, port: 81}"}[name]
		apps += meshtest.Workload{Name: "shop/" + name}.String() +
			object("Service", "shop/"+name, "selector: {app: "+name+"}", "ports: ["+port+"]")
	}
	route := func(host, to string) string {
		return object("VirtualService", "shop/route", "hosts: ['"+host+"']",
			"http: [{route: [{destination: {host: "+to+", port: {number: 80}}}]}]")
	}
	const b = "b.shop.svc.cluster.local"
	entry := func(name, more string) string {
		return object("ServiceEntry", "shop/"+name, "hosts: ["+name+".example.com], resolution: DNS",
			"ports: [{name: tls, number: 443, protocol: TLS}]"+more)
	}
	endpoint := func(address string) string {
		return entry("x", ", endpoints: [{address: "+address+", ports: {tls: 80}}]") + entry("z", "")
	}
	for name, c := range map[string]struct{ objects, spared string }{
		"external endpoint":  {endpoint("origin.example.com"), "a c x z"},
		"qualified endpoint": {endpoint(b), "a c z"},
		"short endpoint":     {endpoint("b.shop"), "a c z"},
		"partial endpoint":   {endpoint("b.shop.svc"), "a c z"},
		"wildcard server name": {entry("x", "") + entry("z", "") + object("VirtualService", "shop/x", "hosts: ['*.example.com']",
			"tls: [{match: [{sniHosts: ['*.example.com']}], route: [{destination: {host: b, port: {number: 80}}}]}]"), "a c"},
		"none":           {"", "a c"},
		"route":          {route("a", "b"), "c"},
		"wildcard route": {route("*.shop.svc.cluster.local", "b"), ""},
		"named endpoint": {route("a", "b.example.com") + object("ServiceEntry", "shop/b", "hosts: [b.example.com]", "resolution: DNS",
			"ports: [{name: http, number: 80, protocol: HTTP}]", "endpoints: [{address: "+b+"}]"), "c"},
		"gateway": {route("a", "ingress") + meshtest.GatewayWorkload("shop/ingress") +
			object("Service", "shop/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80, targetPort: 8080}]"), "c"},
		"egress proxy": {object("Sidecar", "shop/default", "egress: [{hosts: [./"+b+"]}]",
			"outboundTrafficPolicy: {mode: ALLOW_ANY, egressProxy: {host: "+b+", port: {number: 80}}}"), ""},
		"patched route":  {envoyFilter("HTTP_ROUTE", "context: SIDECAR_OUTBOUND", "MERGE", "route: {cluster: 'outbound|80||"+b+"'}"), ""},
		"patched server": {envoyFilter("HTTP_ROUTE", "context: SIDECAR_INBOUND", "MERGE", "route: {cluster: 'outbound|80||"+b+"'}"), ""},
		"patched authorizer": {envoyFilter("HTTP_FILTER", "context: SIDECAR_INBOUND, "+connectionManager, "INSERT_FIRST",
			"name: check, typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz, "+
				"grpc_service: {envoy_grpc: {cluster_name: 'outbound|80||"+b+"'}}}"), ""},
		"patched limit": {envoyFilter("CLUSTER", "", "MERGE", "per_connection_buffer_limit_bytes: 1024"), "a c"},
		"authorizer": {meshtest.MeshConfig("extensionProviders: [{name: b, envoyExtAuthzHttp: {service: "+b+", port: 80}}]") +
			object("AuthorizationPolicy", "shop/a", "selector: {matchLabels: {app: a}}", "action: CUSTOM",
				"provider: {name: b}", "rules: [{}]"), "c"},
	} {
		t.Run(name, func(t *testing.T) {
			networks := auditedNetworks(t, apps+c.objects,
				apps+c.objects+object("AuthorizationPolicy", "shop/b", "selector: {matchLabels: {app: b}}"))
			if got := strings.Join(checkImpact(t, networks[0], networks[1]), " "); got != c.spared {
				t.Errorf("got the spared Services %q, want %q", got, c.spared)
			}
		})
	}
}

func TestImpactSparesAllOfAnIdenticalMesh(t *testing.T) {
	for seed := range uint64(8) {
		m := meshtest.NewRandom(seed)
		if seed%2 == 1 {
			m = meshtest.NewRandomAmbient(seed)
		}
		networks := auditedNetworks(t, m.String(), m.Shuffled(), m.String()+meshtest.Object("AuthorizationPolicy", "istio-system/none"))
		if !impactOf(networks[0], networks[1]).SparesAll() || len(checkImpact(t, networks[0], networks[1])) == 0 {
			t.Errorf("seed %d: the order of the resources affects some requests", seed)
		}
		if impactOf(networks[0], networks[2]).SparesAll() {
			t.Errorf("seed %d: a policy that denies everything affects no request", seed)
		}
	}
}
