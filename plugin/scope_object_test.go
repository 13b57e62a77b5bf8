package plugin_test

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// otherKinds adds the kinds that random meshes lack, and rules that compete with theirs.
func otherKinds(r *meshtest.Random) string {
	const patch = "configPatches: [{applyTo: CLUSTER, match: {cluster: {service: pay.shop.svc.cluster.local}}, patch: {%s}}]"
	return r.HTTPRoute("route") +
		meshtest.Object("DestinationRule", "front/cart", "host: cart.shop.svc.cluster.local", "workloadSelector: {matchLabels: {app: ui}}",
			"trafficPolicy: {connectionPool: {tcp: {maxConnections: 3}}}") +
		meshtest.Object("DestinationRule", "shop/more", "host: cart", "subsets: [{name: v9, labels: {version: v9}}]") +
		meshtest.Object("DestinationRule", "istio-system/all", "host: '*.local'", "trafficPolicy: {loadBalancer: {simple: RANDOM}}") +
		meshtest.Object("VirtualService", "shop/db", "hosts: [db]", "tcp: [{route: [{destination: {host: pay, port: {number: 80}}}]}]") +
		meshtest.Object("EnvoyFilter", "front/timeout", strings.Replace(patch, "%s", "operation: MERGE, value: {connect_timeout: 3s}", 1)) +
		meshtest.Object("EnvoyFilter", "edge/remove", strings.Replace(patch, "%s", "operation: REMOVE", 1)) +
		meshtest.Object("EnvoyFilter", "shop/old-version",
			strings.NewReplacer("%s", "operation: REMOVE", "match: {", "match: {proxy: {proxyVersion: '^1.19'}, ").Replace(patch)) +
		meshtest.Object("EnvoyFilter", "shop/other-host", strings.NewReplacer("%s", "operation: REMOVE", "pay.", "none.").Replace(patch)) +
		meshtest.Object("EnvoyFilter", "istio-system/no-ui",
			strings.NewReplacer("%s", "operation: REMOVE", "pay.shop", "ui.front").Replace(patch)) +
		meshtest.Object("RequestAuthentication", "shop/jwt", "selector: {matchLabels: {app: pay}}",
			"jwtRules: [{issuer: example, jwksUri: 'http://127.0.0.1/keys'}]") +
		meshtest.Object("PeerAuthentication", "front/strict", "mtls: {mode: STRICT}") +
		meshtest.Object("Telemetry", "shop/logs", "accessLogging: [{providers: [{name: envoy}]}]")
}

var istioResource = regexp.MustCompile(`kind: (\w+)\nmetadata: \{.*namespace: ([\w-]+), name: ([\w-]+)`)

// The oracle is diff, which compares two complete predictions, and does not use the attribution.
func TestScopeOfResourceEqualsItsDeletion(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	kinds := []string{
		"DestinationRule", "VirtualService", "Gateway", "Sidecar", "ServiceEntry", "HTTPRoute", "EnvoyFilter", "AuthorizationPolicy",
		"PeerAuthentication", "RequestAuthentication", "Telemetry",
	}
	// If a report explains a difference, it must still be of a sort that its kind can cause.
	mayChangeNothing := sets.New("DestinationRule", "Gateway")
	mayChangeOthers := sets.New("DestinationRule", "Gateway", "AuthorizationPolicy", "PeerAuthentication")
	agreed := sets.New[string]()
	for seed := range meshtest.Seeds(4, 40) {
		r := meshtest.NewRandom(seed)
		if seed%2 == 1 {
			r = meshtest.NewRandomAmbient(seed)
		}
		text := r.String() + otherKinds(r)
		mesh := manifestFile(t, text)
		for _, match := range istioResource.FindAllStringSubmatch(text, -1) {
			kind, name := match[1], strings.Join(match[1:], "/")
			if !sets.New(kinds...).Has(kind) {
				continue
			}
			var report result.HostReport
			decodeReport(t, &report, "scope", name, "-f", mesh)
			receivers := receiversOf(&report)
			changed, isComparable := changedProxies(t, "--base", mesh, "--delete", name)
			if !isComparable {
				continue
			}
			if receivers.Equal(changed) && changed.Len() > 0 {
				agreed.Insert(kind)
			}
			onlyScope, onlyDiff := sets.List(receivers.Difference(changed)), sets.List(changed.Difference(receivers))
			if len(onlyScope) > 0 { // the resource can repeat what applies without it
				onlyScope = slices.DeleteFunc(onlyScope, changedByEditing(t, mesh, text, match).Has)
			}
			isExplained := report.Deletion != "" &&
				(len(onlyScope) == 0 || mayChangeNothing.Has(kind)) && (len(onlyDiff) == 0 || mayChangeOthers.Has(kind))
			if !receivers.Equal(changed) && !isExplained {
				t.Errorf("seed %d, %s: only scope has %v, and only diff has %v. %s", seed, name, onlyScope, onlyDiff, report.Deletion)
			}
		}
	}
	if missing := sets.New(kinds...).Difference(agreed); missing.Len() > 0 {
		t.Errorf("no resource of these kinds has the same proxies in both commands: %v", sets.List(missing))
	}
}

func receiversOf(report *result.HostReport) sets.Set[string] {
	proxies := sets.New[string]()
	for _, group := range report.Groups {
		if group.Knows || group.Bytes > 0 { // a host's row can have only workload records or routes
			proxies.Insert(group.Proxies...)
		}
	}
	return proxies
}

// otherSettings has, for the kinds that can repeat a default, fields of the spec of which at least one differs from any resource's.
var otherSettings = map[string][]string{
	"Sidecar":            {"outboundTrafficPolicy: {mode: REGISTRY_ONLY}", "outboundTrafficPolicy: {mode: ALLOW_ANY}"},
	"PeerAuthentication": {"mtls: {mode: STRICT}", "mtls: {mode: DISABLE}"},
	"Telemetry":          {"accessLogging: [{providers: [{name: envoy}]}]", "accessLogging: [{providers: [{name: envoy}], disabled: true}]"},
}

// changedByEditing returns the proxies that depend on the settings of a match of istioResource.
func changedByEditing(t *testing.T, mesh, text string, match []string) sets.Set[string] {
	t.Helper()
	proxies := sets.New[string]()
	documents := strings.Split(text, "---\n")
	document := documents[slices.IndexFunc(documents, func(document string) bool {
		return slices.Equal(istioResource.FindStringSubmatch(document), match)
	})]
	for _, field := range otherSettings[match[1]] {
		var object, setting map[string]any
		if err := errors.Join(yaml.Unmarshal([]byte(document), &object), yaml.Unmarshal([]byte(field), &setting)); err != nil {
			t.Fatal(err)
		}
		maps.Copy(object["spec"].(map[string]any), setting)
		edited, _ := yaml.Marshal(object)
		changed, _ := changedProxies(t, "--base", mesh, "-f", manifestFile(t, string(edited)))
		proxies = proxies.Union(changed)
	}
	return proxies
}

// changedProxies is not comparable with scope if diff might describe another order of competing resources.
func changedProxies(t *testing.T, args ...string) (proxies sets.Set[string], isComparable bool) {
	t.Helper()
	var d result.Diff
	decodeReport(t, &d, append([]string{"diff"}, args...)...)
	proxies = sets.New[string]()
	add := func(namespace string, names []string, isIdle bool) {
		for i := 0; i < len(names) && !isIdle; i++ {
			proxies.Insert(namespace + "/" + names[i])
		}
	}
	for _, group := range d.Groups {
		add(group.Namespace, group.Proxies, group.Idle)
	}
	for _, gone := range d.Gone {
		add(gone.Namespace, gone.Proxies, gone.Idle)
	}
	return proxies, !slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Code == "unknown-age" })
}

// getMatchedEnvoyFilters in Istio's pilot/pkg/model/push_context.go reads targetRefs from 1.27.0.
func TestEnvoyFilterTargetsNeedIstio127(t *testing.T) {
	gateway := func(name string) string {
		return "---\n{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: " + name + ", namespace: shop}, " +
			"spec: {gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]}}\n"
	}
	mesh := manifestFile(t, meshtest.Namespaces("shop", "other")+appWithService("shop/web")+appWithService("other/web")+
		gateway("a")+gateway("b")+meshtest.Object("EnvoyFilter", "shop/timeout",
		"targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: a}]",
		"configPatches: [{applyTo: CLUSTER, patch: {operation: MERGE, value: {connect_timeout: 3s}}}]"))
	for version, want := range map[string]int{"1.24.6": 3, "1.26.8": 3, "1.27.0": 1} {
		var report result.HostReport
		decodeReport(t, &report, "scope", "envoyfilter/shop/timeout", "-f", mesh, "--istio-version", version)
		if got := receiversOf(&report); got.Len() != want {
			t.Errorf("%s: %v, want %d proxies", version, sets.List(got), want)
		}
	}
}
