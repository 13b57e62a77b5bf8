package plugin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

const (
	calledHost    = "helper.platform.svc.cluster.local"
	calledCluster = "outbound|8081||" + calledHost
	grpcService   = "grpc_service: {envoy_grpc: {cluster_name: '" + calledCluster + "'}}"
)

// proxyCaller makes the gateway and the sidecar of namespace shop call calledHost. The effects are those of Envoy's API reference.
type proxyCaller struct {
	manifests, provider, env string
	effect                   string // in the report of diff; empty if nothing calls the host
	status                   int    // of a request that needs the missing cluster; 0 if it succeeds
	keptByGatewayFilter      bool   // see PushContext.GatewayServices
}

func httpFilter(match, kind, fields string) string {
	return meshtest.Object("EnvoyFilter", "shop/caller", "configPatches: [{applyTo: HTTP_FILTER, match: {"+match+"}, "+
		"patch: {operation: INSERT_FIRST, value: {name: caller, typed_config: {'@type': type.googleapis.com/"+kind+", "+fields+"}}}}, "+
		"{applyTo: VIRTUAL_HOST, patch: {operation: MERGE, value: {rate_limits: [{actions: [{generic_key: {descriptor_value: all}}]}]}}}]")
}

func proxyCallers() map[string]proxyCaller {
	const (
		filters   = "envoy.extensions.filters.http."
		rateLimit = filters + "ratelimit.v3.RateLimit"
		processor = filters + "ext_proc.v3.ExternalProcessor"
		quota     = "domain: shop, rate_limit_service: {transport_api_version: V3, " + grpcService + "}"
		address   = "service: " + calledHost + ", port: 8081"
		call      = `h:httpCall("` + calledCluster + `", {}, "", 100)`
	)
	custom := meshtest.Object("AuthorizationPolicy", "shop/caller", "action: CUSTOM", "provider: {name: helper}", "rules: [{}]")
	jwt := meshtest.Object("RequestAuthentication", "shop/caller", "jwtRules: [{issuer: me, jwksUri: 'http://"+calledHost+":8081/keys'}]")
	telemetry := func(kind string) string {
		text := meshtest.Object("Telemetry", "shop/caller", kind+": [{providers: [{name: helper}]}]")
		return strings.Replace(text, "networking.", "telemetry.", 1)
	}
	provider := func(manifests, settings, effect string, status int) proxyCaller {
		return proxyCaller{manifests: manifests, provider: settings, effect: effect, status: status, keptByGatewayFilter: true}
	}
	filter := func(kind, fields, effect string, status int) proxyCaller {
		return proxyCaller{manifests: httpFilter("", kind, fields), effect: effect, status: status}
	}
	return map[string]proxyCaller{
		"nothing":         {},
		"unmatched patch": {manifests: httpFilter("listener: {portNumber: 9}", processor, grpcService)},
		"Lua comment":     filter(filters+"lua.v3.Lua", "inlineCode: 'function envoy_on_request(h) end -- "+call+"'", "", 0),

		"authorizer":      provider(custom, "envoyExtAuthzGrpc: {"+address+"}", "requests fail", 403),
		"open authorizer": provider(custom, "envoyExtAuthzGrpc: {failOpen: true, "+address+"}", "the check is skipped", 0),
		"tracer":          provider(telemetry("tracing"), "opentelemetry: {"+address+"}", "telemetry is lost", 0),
		"access log":      provider(telemetry("accessLogging"), "envoyOtelAls: {"+address+"}", "telemetry is lost", 0),

		"rate limit":      filter(rateLimit, quota+", failure_mode_deny: true", "requests fail with 500", 500),
		"open rate limit": filter(rateLimit, quota, "the check is skipped", 0),
		"ext_proc":        filter(processor, grpcService, "requests fail with 500", 500),
		"open ext_proc":   filter(processor, grpcService+", failureModeAllow: true", "the check is skipped", 0),
		"ext_authz":       filter(filters+"ext_authz.v3.ExtAuthz", "transport_api_version: V3, "+grpcService, "requests fail", 403),
		"Lua":             filter(filters+"lua.v3.Lua", "inlineCode: 'function envoy_on_request(h) "+call+" end'", "script is skipped", 0),
		"TypedStruct": filter("udpa.type.v1.TypedStruct", "type_url: type.googleapis.com/"+processor+", value: {"+grpcService+"}",
			"requests fail with 500", 500),
		"JWKS": {
			manifests: jwt, env: "{name: PILOT_JWT_ENABLE_REMOTE_JWKS, value: envoy},",
			effect: "requests with a JWT fail", status: 401, keptByGatewayFilter: true,
		},
	}
}

// write returns a file with the mesh, in which one setting can hide calledHost.
func (c proxyCaller) write(t *testing.T, hiddenBy string) string {
	t.Helper()
	object, config := meshtest.Object, "trustDomain: cluster.local"
	helper := object("Service", "platform/helper", "selector: {app: helper}", "ports: [{name: grpc, port: 8081}]")
	switch hiddenBy {
	case "Sidecar":
		helper += object("Sidecar", "shop/default", "egress: [{hosts: [./*, istio-system/*]}]")
	case "exportTo":
		helper = meshtest.Annotated(helper, "networking.istio.io/exportTo: .")
	case "discoverySelectors":
		config += ", discoverySelectors: [{matchLabels: {istio-injection: enabled}}]"
	case "gateway filter":
		c.env += "{name: PILOT_FILTER_GATEWAY_CLUSTER_CONFIG, value: 'true'}"
	case "deletion":
		helper = ""
	}
	if c.provider != "" {
		config += ", extensionProviders: [{name: helper, " + c.provider + "}]"
	}
	for i := range 5 { // gives suggest something to remove
		helper += object("Service", fmt.Sprint("other/unused-", i), "ports: [{name: http, port: 80}]")
	}
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	write(t, file, meshtest.Namespaces("shop")+meshtest.MeshConfig(config)+helper+c.manifests+
		"---\napiVersion: v1\nkind: Namespace\nmetadata: {name: platform}\n"+meshtest.Workload{Name: "platform/helper"}.String()+
		object("Deployment", "istio-system/istiod", "selector: {matchLabels: {app: istiod}}", "template: {metadata: {labels: {app: istiod}}, "+
			"spec: {containers: [{name: discovery, image: 'istio/pilot:1.32.0', args: [discovery], env: ["+c.env+"]}]}}")+
		meshtest.Workload{Name: "shop/store"}.String()+meshtest.GatewayWorkload("shop/edge")+
		object("Service", "shop/store", "selector: {app: store}", "ports: [{name: http, port: 8080}]")+
		object("Service", "shop/edge", "selector: {app: edge}", "ports: [{name: http, port: 80}]")+
		object("Gateway", "shop/edge", "selector: {app: edge}", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")+
		object("VirtualService", "shop/store", "hosts: [shop.example.com]", "gateways: [edge]",
			"http: [{route: [{destination: {host: store}}]}]"))
	return file
}

func TestCommandsAgreeOnCallouts(t *testing.T) {
	for name, caller := range proxyCallers() {
		for _, hiddenBy := range []string{"Sidecar", "exportTo", "discoverySelectors", "gateway filter", "deletion"} {
			t.Run(name+"/"+hiddenBy, func(t *testing.T) {
				t.Parallel()
				base, head := caller.write(t, ""), caller.write(t, hiddenBy)
				want := caller
				if hiddenBy == "gateway filter" && caller.keptByGatewayFilter {
					want = proxyCaller{}
				}
				if name == "open authorizer" && (hiddenBy == "deletion" || hiddenBy == "discoverySelectors") {
					want = proxyCallers()["authorizer"] // istiod denies all requests if it does not know the service
				}
				seen := filepath.Join(t.TempDir(), "seen.csv")
				write(t, seen, "shop,store,store.shop.svc.cluster.local\n")
				want.checkDiff(t, base, head, seen)
				want.checkLintAndExplain(t, head)
				if hiddenBy == "Sidecar" { // suggest --check covers only Sidecars
					_, out, errs := run(t, "suggest", "--check", "-f", head, "--traffic", seen, "-o", "json")
					if strings.Contains(out, `"consequence"`) != (want.effect != "") || !strings.Contains(out, want.effect) {
						t.Errorf("suggest --check should report %q:\n%s%s", want.effect, out, errs)
					}
				}
				if want.effect != "" || caller.manifests == "" { // suggest also keeps a host that a patch only mentions
					want.checkSuggestions(t, hiddenBy, base, seen)
				}
			})
		}
	}
}

func (c proxyCaller) checkDiff(t *testing.T, base, head, seen string) {
	t.Helper()
	want := plugin.ExitYes
	if c.effect == "" {
		want = plugin.ExitOK
	}
	status, out, errs := run(t, "diff", base, head, "--fail-on", "lost", "--traffic", seen)
	if status != want || !strings.Contains(strings.Join(strings.Fields(out), " "), c.effect) {
		t.Errorf("diff exits with %d, want %d and %q:\n%s%s", status, want, c.effect, out, errs)
	}
}

func (c proxyCaller) checkLintAndExplain(t *testing.T, file string) {
	t.Helper()
	namesHost := func(f result.Finding) bool { return strings.Contains(f.Message+f.Cause, calledHost) }
	if report := linted(t, "-f", file); slices.ContainsFunc(report.Findings, namesHost) != (c.effect != "") {
		t.Errorf("lint should report %q, but has %+v and %+v", c.effect, report.Findings, report.Unjudged)
	}
	// The gateway removes a token that it has verified, so the sidecar needs a request of its own.
	var reports string
	for from, to := range map[string]string{"shop/edge": "http://shop.example.com/", "platform/helper": "http://store.shop:8080/"} {
		status, out, errs := run(t, "explain", from, to, "-H", `Authorization: Bearer {"iss":"me"}`, "-f", file)
		reports += "\n" + strings.Join(strings.Fields(out+errs), " ")
		if c.status == 0 && status != plugin.ExitOK {
			t.Errorf("explain exits with %d:\n%s%s", status, out, errs)
		}
	}
	want := c.effect
	if c.status != 0 {
		want = fmt.Sprint("\n", c.status)
	}
	if !strings.Contains(reports, want) || c.effect == "" && strings.Contains(reports, calledHost) {
		t.Errorf("explain should report %q:%s", want, reports)
	}
}

// checkSuggestions requires that suggest does not propose to hide a called host, and does not keep another one.
func (c proxyCaller) checkSuggestions(t *testing.T, hiddenBy, file, seen string) {
	t.Helper()
	_, out, errs := run(t, "suggest", "-f", file, "--traffic", seen, "-o", "json")
	var report struct {
		Proposals json.RawMessage
		Notes     []struct {
			Kind  string
			Steps []string
		}
	}
	err := json.Unmarshal([]byte(out), &report)
	if err != nil {
		t.Fatal(err, errs)
	}
	var exempted, hidden bool
	for _, note := range report.Notes {
		namesHost := strings.Contains(strings.Join(note.Steps, " "), "platform")
		exempted = exempted || namesHost && note.Kind == "gatewayClusterFilter"
		hidden = hidden || namesHost && note.Kind != "gatewayClusterFilter"
	}
	keeps := !hidden
	switch hiddenBy {
	case "Sidecar":
		keeps = bytes.Contains(report.Proposals, []byte("platform/"))
	case "gateway filter":
		keeps = exempted
	}
	if keeps != (c.effect != "") {
		t.Errorf("suggest keeps the host: %t\n%+v\n%s", keeps, report.Notes, report.Proposals)
	}
}

func TestCalloutsWithoutService(t *testing.T) {
	const incomplete = 3
	calling := func(cluster string) proxyCaller {
		return proxyCaller{manifests: strings.ReplaceAll(proxyCallers()["open rate limit"].manifests, calledCluster, cluster)}
	}
	expect := func(base, head string, want int) {
		t.Helper()
		status, out, errs := run(t, "diff", base, head, "--fail-on", "lost")
		if status != want || !strings.Contains(strings.Join(strings.Fields(out), " "), "the check is skipped") {
			t.Errorf("status %d, want %d:\n%s%s", status, want, out, errs)
		}
	}
	elsewhere := calling("outbound|8081||quota.elsewhere.svc.cluster.local")
	expect(elsewhere.write(t, ""), elsewhere.write(t, "gateway filter"), incomplete)

	added := calling("quota")
	added.manifests += meshtest.Object("EnvoyFilter", "shop/cluster", "configPatches: [{applyTo: CLUSTER, patch: {operation: ADD, value: "+
		"{name: quota, type: STRICT_DNS, http2_protocol_options: {}, load_assignment: {cluster_name: quota, endpoints: [{lb_endpoints: "+
		"[{endpoint: {address: {socket_address: {address: "+calledHost+", port_value: 8081}}}}]}]}}}}]")
	expect(added.write(t, ""), calling("quota").write(t, ""), plugin.ExitYes)
	expect(added.write(t, ""), added.write(t, "deletion"), plugin.ExitYes)

	direct := calling(calledHost + ":8081")
	direct.manifests = strings.Replace(direct.manifests, "envoy_grpc: {cluster_name", "google_grpc: {stat_prefix: quota, target_uri", 1)
	expect(direct.write(t, ""), direct.write(t, "deletion"), plugin.ExitYes)
}
