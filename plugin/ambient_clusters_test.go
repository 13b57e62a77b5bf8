package plugin_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// The expected outcomes follow istiod's configuration for such meshes (TestOracleClusters), and ztunnel's src/proxy/outbound.rs.
// In the example, shop/web runs in east. It calls cart, which runs in both clusters, and payment and reviews, which run in west.

// manifestEdit changes the manifests of one cluster.
type manifestEdit func(t *testing.T, manifests string) string

// inObject replaces text in the document that contains a marker.
func inObject(marker, old, replacement string) manifestEdit {
	return func(t *testing.T, manifests string) string {
		t.Helper()
		documents := strings.Split(manifests, "---\n")
		i := slices.IndexFunc(documents, func(d string) bool { return strings.Contains(d, marker) && strings.Contains(d, old) })
		if i < 0 {
			t.Fatalf("no document has both %q and %q", marker, old)
		}
		if old == "" {
			return strings.Join(slices.Delete(documents, i, i+1), "---\n")
		}
		documents[i] = strings.Replace(documents[i], old, replacement, 1)
		return strings.Join(documents, "---\n")
	}
}

func withoutObject(marker string) manifestEdit { return inObject(marker, "", "") }

func withObjects(objects ...string) manifestEdit {
	return func(_ *testing.T, manifests string) string { return manifests + strings.Join(objects, "") }
}

func allEdits(edits ...manifestEdit) manifestEdit {
	return func(t *testing.T, manifests string) string {
		t.Helper()
		for _, edit := range edits {
			manifests = edit(t, manifests)
		}
		return manifests
	}
}

const globalServiceLabel = `istio.io/global: "true"`

func notGlobal(service string) manifestEdit {
	return inObject("name: "+service+"\n", globalServiceLabel, "team: shop")
}

func behindWaypoint(service string) manifestEdit {
	return inObject("name: "+service+"\n", globalServiceLabel, globalServiceLabel+", istio.io/use-waypoint: waypoint")
}

func allowAccounts(app string, accounts ...string) string {
	return meshtest.Object("AuthorizationPolicy", "shop/only-"+app, "selector: {matchLabels: {app: "+app+"}}",
		"rules: [{from: [{source: {serviceAccounts: ["+strings.Join(accounts, ", ")+"]}}]}]")
}

var (
	withoutEastWestGateway = withoutObject("istio-east-west")
	newCartImage           = inObject("kind: Deployment", "cart:1.0", "cart:1.1")
	withoutCartPods        = withoutObject("example.com/cart")
	reviewsTimeout         = withObjects(meshtest.Object("VirtualService", "shop/reviews", "hosts: [reviews]",
		"http: [{route: [{destination: {host: reviews}}], timeout: 5s}]"))
	onlyShopPods = withObjects(meshtest.Object("NetworkPolicy", "shop/internal", "podSelector: {}", "ingress: [{from: [{podSelector: {}}]}]"))
	fromGateway  = withObjects(meshtest.Object("NetworkPolicy", "shop/internal", "podSelector: {matchLabels: {app: payment}}",
		"ingress: [{from: [{namespaceSelector: {}}], ports: [{port: 15008}]}]"))
	denyAtGateway = withObjects(meshtest.Object("AuthorizationPolicy", "istio-system/closed",
		"targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: istio-eastwestgateway}]", "action: DENY", "rules: [{}]"))
	reviewsOutsideMesh = inObject("example.com/reviews", "      labels: {app: reviews}",
		"      labels: {app: reviews, istio.io/dataplane-mode: none}")
	reviewsIngress = withObjects(
		gatewayAPIObject("Gateway", "shop/public", "gatewayClassName: istio", "listeners: [{name: http, port: 80, protocol: HTTP}]"),
		gatewayAPIObject("HTTPRoute", "shop/reviews", "parentRefs: [{name: public}]", "hostnames: [shop.example.com]",
			"rules: [{backendRefs: [{name: reviews, port: 80}]}]"))
	ingressAcrossNetworks = inObject("IstioOperator", "      env:\n", "      env:\n        AMBIENT_ENABLE_MULTI_NETWORK_INGRESS: \"true\"\n")
)

// exampleCluster writes an edited copy of one cluster of the example, and returns its path. The edits can be nil.
func exampleCluster(t *testing.T, cluster string, edits ...manifestEdit) string {
	t.Helper()
	text, err := os.ReadFile("../examples/ambient-clusters/" + cluster + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	edits = slices.DeleteFunc(edits, func(edit manifestEdit) bool { return edit == nil })
	path := filepath.Join(t.TempDir(), cluster+".yaml")
	write(t, path, allEdits(edits...)(t, string(text)))
	return path
}

func otherCluster(cluster string) string {
	return map[string]string{"east": "west", "west": "east"}[cluster]
}

// diffClusters returns the exit code of a check, and the short names of the hosts whose requests newly fail.
func diffClusters(t *testing.T, base, head string, flags ...string) (status int, failing []string, text string) {
	t.Helper()
	args := append([]string{"diff", "--base", base, "--head", head, "--fail-on", "lost,unreachable"}, flags...)
	status, out, errs := run(t, append(args, "-o", "json")...)
	var d result.Diff
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		t.Fatalf("exit code %d: %v\n%s", status, err, errs)
	}
	for i := range d.Calls {
		if name, _, _ := strings.Cut(d.Calls[i].Call.Host, "."); d.Calls[i].Fate == result.CallFails {
			failing = append(failing, name)
		}
	}
	return status, failing, errs
}

func TestAmbientClustersChanges(t *testing.T) {
	for name, c := range map[string]struct {
		cluster string // that the change edits
		setup   manifestEdit
		remote  manifestEdit // of the other cluster
		change  manifestEdit
		fails   string // a host; empty if the change passes
	}{
		"client's cluster drops the label":                   {cluster: "east", change: notGlobal("payment"), fails: "payment"},
		"server's cluster drops the label":                   {cluster: "west", change: notGlobal("payment"), fails: "payment"},
		"client's cluster drops the label behind a waypoint": {cluster: "east", change: notGlobal("reviews"), fails: "reviews"},
		"server's cluster drops the label behind a waypoint": {cluster: "west", change: notGlobal("reviews"), fails: "reviews"},
		"client's cluster deletes the Service":               {cluster: "east", change: withoutObject("name: payment\n"), fails: "payment"},

		"gateway deleted": {cluster: "west", change: withoutEastWestGateway, fails: "payment"},
		"gateway in a mistyped network": {
			cluster: "west", change: inObject("istio-east-west", "west-network", "wset-network"), fails: "payment",
		},
		"gateway stops terminating TLS": {cluster: "west", change: inObject("istio-east-west", "Terminate", "Passthrough"), fails: "payment"},
		"server's namespace in a mistyped network": {
			cluster: "west", change: inObject("kind: Namespace", "west-network", "wset-network"), fails: "payment",
		},
		"client's namespace in a mistyped network": {
			cluster: "east", change: inObject("kind: Namespace", "east-network", "esat-network"), fails: "payment",
		},
		"client's installation in a mistyped network": {
			cluster: "east", change: inObject("IstioOperator", "east-network", "esat-network"), fails: "payment",
		},

		"waypoint only in the server's cluster": {cluster: "west", change: behindWaypoint("payment"), fails: "payment"},
		"waypoint only in one of two clusters":  {cluster: "west", change: behindWaypoint("cart"), fails: "cart"},
		"waypoint only in the client's cluster": {cluster: "east", change: behindWaypoint("payment"), fails: "payment"}, // west allows only web
		"waypoint only in the other one":        {cluster: "east", change: behindWaypoint("cart"), fails: "cart"},

		"client denied": {
			cluster: "west", fails: "payment", change: withObjects(meshtest.Object("AuthorizationPolicy", "shop/no-web", "action: DENY",
				"selector: {matchLabels: {app: payment}}", "rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]")),
		},
		"client's waypoint denied": {cluster: "west", change: withObjects(allowAccounts("reviews", "web")), fails: "reviews"},
		"denied at the gateway":    {cluster: "west", change: denyAtGateway, fails: "payment"},
		"NetworkPolicy":            {cluster: "west", change: onlyShopPods, fails: "payment"},
		"server leaves the mesh":   {cluster: "west", change: reviewsOutsideMesh, fails: "reviews"},
		"server's Service port":    {cluster: "west", change: inObject("name: payment\n", "port: 80,", "port: 81,"), fails: "payment"},
		"ingress loses the network": {
			cluster: "east", setup: allEdits(reviewsIngress, ingressAcrossNetworks), fails: "shop",
			change: inObject("IstioOperator", `_INGRESS: "true"`, `_INGRESS: "false"`),
		},

		"new image in the client's cluster":        {cluster: "east", change: newCartImage},
		"new image in the server's cluster":        {cluster: "west", change: newCartImage},
		"route edit":                               {cluster: "east", change: reviewsTimeout},
		"failover to west":                         {cluster: "east", change: withoutCartPods},
		"failover to east":                         {cluster: "west", change: withoutCartPods},
		"failover to a Service that is not global": {cluster: "east", remote: notGlobal("cart"), change: withoutCartPods, fails: "cart"},
		"server's new service account":             {cluster: "west", change: inObject("example.com/reviews", "Name: reviews", "Name: ratings")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := exampleCluster(t, c.cluster, c.setup)
			after := exampleCluster(t, c.cluster, c.setup, c.change)
			remote := "--remote=" + otherCluster(c.cluster) + "=" + exampleCluster(t, otherCluster(c.cluster), c.remote)
			status, failing, text := diffClusters(t, before, after, remote)
			switch {
			case c.fails == "" && status == plugin.ExitOK && failing == nil:
				return
			case status != plugin.ExitYes || !slices.Contains(failing, c.fails):
				t.Fatalf("exit code %d with failures of %q, want a failure of %q\n%s", status, failing, c.fails, text)
			}
			status, failing, text = diffClusters(t, after, before, remote)
			if status != plugin.ExitOK {
				t.Errorf("the repair has exit code %d, and failures of %q\n%s", status, failing, text)
			}
		})
	}
}

// Without the other cluster, only the changes that can affect it are incomplete.
func TestAmbientClustersOneCluster(t *testing.T) {
	withoutIstio := allEdits(withoutObject("IstioOperator"), withoutEastWestGateway, withoutObject("name: istio-system\n"))
	for name, c := range map[string]struct {
		change      manifestEdit
		needsIstiod bool
		want        int
	}{
		"new image":               {change: newCartImage, want: plugin.ExitOK},
		"new Service":             {change: withObjects(meshtest.Object("Service", "shop/new", "ports: [{port: 80}]")), want: plugin.ExitOK},
		"route edit":              {change: reviewsTimeout, want: plugin.ExitOK},
		"NetworkPolicy for HBONE": {change: fromGateway, want: plugin.ExitOK},

		"label removed":   {change: notGlobal("payment"), want: plugin.ExitUnread},
		"last pod":        {change: withoutCartPods, want: plugin.ExitUnread},
		"new waypoint":    {change: behindWaypoint("cart"), want: plugin.ExitUnread},
		"NetworkPolicy":   {change: onlyShopPods, want: plugin.ExitUnread},
		"leaves the mesh": {change: reviewsOutsideMesh, want: plugin.ExitUnread},

		"gateway's network":   {change: inObject("istio-east-west", "west-network", "other"), needsIstiod: true, want: plugin.ExitUnread},
		"gateway's TLS mode":  {change: inObject("istio-east-west", "Terminate", "Passthrough"), needsIstiod: true, want: plugin.ExitUnread},
		"gateway's policy":    {change: denyAtGateway, needsIstiod: true, want: plugin.ExitUnread},
		"namespace's network": {change: inObject("kind: Namespace", "west-network", "other"), needsIstiod: true, want: plugin.ExitUnread},
		"feature turned off":  {change: inObject("IstioOperator", `"true"`, `"false"`), needsIstiod: true, want: plugin.ExitUnread},
	} {
		for input, setup := range map[string]manifestEdit{"with istiod": nil, "without istiod": withoutIstio} {
			if c.needsIstiod && setup != nil {
				continue
			}
			t.Run(name+" "+input, func(t *testing.T) {
				t.Parallel()
				status, failing, text := diffClusters(t, exampleCluster(t, "west", setup), exampleCluster(t, "west", setup, c.change))
				alsoFailsLocally := c.want == plugin.ExitUnread && status == plugin.ExitYes && strings.Contains(text, "--fail-on")
				if status != c.want && !alsoFailsLocally {
					t.Errorf("exit code %d with failures of %q, want %d\n%s", status, failing, c.want, text)
				}
			})
		}
	}
}

func TestAmbientClustersExplain(t *testing.T) {
	oneNetwork := allEdits(withoutEastWestGateway, inObject("kind: Namespace", "west-network", "east-network"),
		inObject("IstioOperator", "west-network", "east-network"))
	globalWaypoint := inObject("istio-waypoint", "name: waypoint,", "name: waypoint, labels: {"+globalServiceLabel+"},")
	noWaypointPods := inObject("istio-waypoint", "  listeners:",
		"  addresses: [{type: Hostname, value: waypoint.shop.svc.cluster.local}]\n  listeners:")
	waypointService := withObjects(meshtest.Labeled(meshtest.Object("Service", "shop/waypoint", "selector: {app: none}",
		"ports: [{name: mesh, port: 15008}]"), globalServiceLabel))
	paymentSidecar := inObject("example.com/payment", "      labels: {app: payment}",
		`      labels: {app: payment, sidecar.istio.io/inject: "true"}`)
	for name, c := range map[string]struct {
		east, west manifestEdit
		request    string // a client and a URL
		reason     result.OutcomeReason
		clusters   []string // that receive the request
	}{
		"ztunnel":          {request: "web http://payment", clusters: []string{"west"}},
		"both clusters":    {request: "web http://cart", clusters: []string{"east", "west"}},
		"waypoint":         {request: "web http://reviews", clusters: []string{"west"}},
		"another identity": {request: "cart http://payment", reason: "DeniedByPolicy"},
		"gateway with a fixed address": {
			west:    inObject("istio-east-west", "  listeners:", "  addresses: [{type: IPAddress, value: 203.0.113.7}]\n  listeners:"),
			request: "web http://reviews", clusters: []string{"west"},
		},
		"prefers its network": {
			east:    inObject("name: cart\n", "spec:\n", "spec:\n  trafficDistribution: PreferClose\n"),
			request: "web http://cart", clusters: []string{"east"},
		},
		"falls back to the other network": {
			east:    inObject("name: payment\n", "spec:\n", "spec:\n  trafficDistribution: PreferClose\n"),
			request: "web http://payment", clusters: []string{"west"},
		},
		"node-local": {
			east:    inObject("name: payment\n", "spec:\n", "spec:\n  internalTrafficPolicy: Local\n"),
			request: "web http://payment", reason: "NoEndpoints",
		},
		"remote waypoint": {
			east: allEdits(noWaypointPods, waypointService), west: globalWaypoint, request: "web http://reviews", clusters: []string{"west"},
		},
		"one network":                 {west: oneNetwork, request: "web http://payment", clusters: []string{"west"}},
		"one network with a waypoint": {west: oneNetwork, request: "web http://reviews", clusters: []string{"west"}},
		"only remote Service in one network": {
			east: withoutObject("name: payment\n"), west: oneNetwork, request: "web http://payment", clusters: []string{"west"},
		},
		"only remote Service":      {east: withoutObject("name: payment\n"), request: "web http://payment", reason: "ServiceInOtherCluster"},
		"gateway not in the input": {west: withoutEastWestGateway, request: "web http://payment", reason: "NetworkGatewayUnknown"},
		"remote sidecar":           {west: paymentSidecar, request: "web http://payment", reason: "NotModeled"},
		"remote sidecar in one network": {
			west: allEdits(oneNetwork, paymentSidecar), request: "web http://payment", reason: "NotModeled",
		},
		"ingress": {east: reviewsIngress, request: "public-istio http://shop.example.com", reason: "NoHealthyUpstream"},
		"ingress across networks": {
			east: allEdits(reviewsIngress, ingressAcrossNetworks), request: "public-istio http://shop.example.com", clusters: []string{"west"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client, url, _ := strings.Cut(c.request, " ")
			_, out, errs := run(t, "explain", "shop/"+client, url, "-o", "json",
				"-f", exampleCluster(t, "east", c.east), "--remote", "west="+exampleCluster(t, "west", c.west))
			var e result.Explanation
			if err := json.Unmarshal([]byte(out), &e); err != nil {
				t.Fatal(err, errs)
			}
			var clusters []string
			for _, answer := range e.Outcome.AnsweredBy {
				clusters = append(clusters, *answer.Clusters...)
			}
			if e.Outcome.Reason != c.reason || !slices.Equal(clusters, c.clusters) {
				t.Errorf("got %q in %q, want %q in %q: %s", e.Outcome.Reason, clusters, c.reason, c.clusters, e.Outcome.Text)
			}
		})
	}
}

func TestAmbientClustersLint(t *testing.T) {
	for name, c := range map[string]struct {
		west manifestEdit
		want string
	}{
		"working mesh": {want: "No findings"},
		"scope":        {notGlobal("cart"), "[MA1060]: Service is global in cluster east, but not in cluster west"},
		"waypoint":     {behindWaypoint("cart"), "[MA1060]: global Service has different waypoints in clusters east and west"},
		"gateway": {inObject("istio-east-west", "west-network", "other"),
			"[MA1062]: the cluster is in network west-network, but its east-west"},
		"listener": {inObject("istio-east-west", "Terminate", "Passthrough"),
			"[MA1062]: network west-network has no usable east-west gateway"},
		"installation": {inObject("IstioOperator", "west-network", "other"), "[MA1062]: the cluster is in network west-network, but Istio is"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, out, errs := run(t, "lint", "-f", exampleCluster(t, "east"), "--remote", "west="+exampleCluster(t, "west", c.west))
			if strings.Count(out, c.want) != 1 {
				t.Errorf("want %q once in\n%s%s", c.want, out, errs)
			}
		})
	}
}

func TestAmbientClustersScopeOfHost(t *testing.T) {
	byNamespace := inObject("IstioOperator", "  values:", "  meshConfig:\n    serviceScopeConfigs:\n"+
		"    - {scope: GLOBAL, namespaceSelector: {matchLabels: {istio.io/dataplane-mode: ambient}}}\n  values:")
	for name, c := range map[string]struct {
		east, west manifestEdit
		want       []string
	}{
		"label": {want: []string{
			"Cluster east receives the Service from west: the Service is global, because it has the label istio.io/global=true.",
		}},
		"no label": {west: notGlobal("payment"), want: []string{
			"Cluster east receives only its own Service: the Service is global",
			"Cluster west receives only its own Service: the Service is not global, because it lacks the label istio.io/global=true.",
		}},
		"no Service": {east: withoutObject("name: payment\n"), west: notGlobal("payment"), want: []string{
			"Cluster east does not receive the Service: the cluster does not define the Service.",
		}},
		"entry": {east: byNamespace, west: notGlobal("payment"), want: []string{
			"Cluster east receives the Service from west: the Service is global, because meshConfig.serviceScopeConfigs[0] selects it.",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, out, errs := run(t, "scope", "--host", "payment.shop",
				"-f", exampleCluster(t, "east", c.east), "--remote", "west="+exampleCluster(t, "west", c.west))
			for _, want := range c.want {
				if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
					t.Errorf("want %q in\n%s%s", want, out, errs)
				}
			}
		})
	}
}

// istiod adds the listeners of a Gateway without a selector to the east-west gateway too.
func TestGatewayThatSelectsAmbientGatewayIsIncomplete(t *testing.T) {
	const servers = "servers: [{hosts: ['*'], port: {name: tls, number: 15443, protocol: TLS}, tls: {mode: AUTO_PASSTHROUGH}}]"
	for selector, wantLimitation := range map[string]bool{"selector: {}": true, "selector: {istio: other}": false} {
		east := exampleCluster(t, "east", withObjects(meshtest.Object("Gateway", "shop/passthrough", selector, servers)))
		_, out, errs := run(t, "scope", "-o", "json", "-f", east, "--remote", "west="+exampleCluster(t, "west"))
		if strings.Contains(out, "also selects an ambient east-west gateway") != wantLimitation {
			t.Errorf("%s: want limitation %v\n%s", selector, wantLimitation, errs)
		}
	}
}

// Istio's kube-gateway.yaml template sets ISTIO_META_NETWORK. Without it, istiod would send the ingress to its own east-west gateway.
func TestGatewayAPIIngressIsInItsNetwork(t *testing.T) {
	toCart := inObject("HTTPRoute", "name: reviews, port", "name: cart, port")
	east := exampleCluster(t, "east", reviewsIngress, toCart)
	_, out, errs := run(t, "explain", "shop/public-istio", "http://shop.example.com",
		"-f", east, "--remote", "west="+exampleCluster(t, "west"))
	if !strings.Contains(out, "Works") || !strings.Contains(out, "in:     cluster east\n") || strings.Contains(out, "eastwestgateway") {
		t.Errorf("want a direct connection within cluster east:\n%s%s", out, errs)
	}
}
