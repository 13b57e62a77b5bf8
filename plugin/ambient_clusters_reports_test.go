package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// These tests use the example of ambient_clusters_test.go.

var inEastNetwork = allEdits(withoutEastWestGateway, inObject("kind: Namespace", "west-network", "east-network"),
	inObject("IstioOperator", "west-network", "east-network"))

func policyOnPods(app, action, rules string) manifestEdit {
	return withObjects(meshtest.Object("AuthorizationPolicy", "shop/new", "selector: {matchLabels: {app: "+app+"}}",
		"action: "+action, "rules: "+rules))
}

func paymentExportedTo(namespaces string) manifestEdit {
	return inObject("name: payment\n", "  labels:", `  annotations: {networking.istio.io/exportTo: "`+namespaces+"\"}\n  labels:")
}

func wantPhrases(t *testing.T, text string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), phrase) {
			t.Errorf("want %q in\n%s", phrase, text)
		}
	}
}

// The input is west alone, so it lacks the client shop/web.
func TestAmbientClustersAbsentClients(t *testing.T) {
	const (
		web    = "[{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]"
		locals = "[shop/cart, shop/payment, shop/reviews]"
	)
	onlyLocals := policyOnPods("cart", "ALLOW", "[{from: [{source: {serviceAccounts: "+locals+"}}]}]")
	for name, c := range map[string]struct {
		setup, change manifestEdit
		want          int
	}{
		"denies an absent client": {change: policyOnPods("cart", "DENY", web), want: plugin.ExitUnread},
		"denies all other clients": {
			change: policyOnPods("cart", "DENY", "[{from: [{source: {notServiceAccounts: "+locals+"}}]}]"), want: plugin.ExitUnread,
		},
		"first ALLOW policy":      {change: onlyLocals, want: plugin.ExitUnread},
		"hidden from the gateway": {change: paymentExportedTo("."), want: plugin.ExitUnread},
		"trust domain": {
			change: inObject("IstioOperator", "  values:",
				"  meshConfig: {trustDomain: west.local, trustDomainAliases: [cluster.local]}\n  values:"),
			want: plugin.ExitUnread,
		},

		"exported to the gateway":    {change: paymentExportedTo(".,istio-system")},
		"allows every identity":      {change: policyOnPods("cart", "ALLOW", `[{from: [{source: {principals: ["*"]}}]}]`)},
		"second ALLOW policy":        {change: withObjects(allowAccounts("payment", "cart"))},
		"existing DENY policy":       {setup: policyOnPods("cart", "DENY", web), change: newCartImage},
		"existing ALLOW policy":      {setup: onlyLocals, change: newCartImage},
		"allows only the waypoint":   {change: withObjects(allowAccounts("reviews", "waypoint"))},
		"Service that is not global": {setup: notGlobal("cart"), change: policyOnPods("cart", "DENY", web)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, failing, text := diffClusters(t, exampleCluster(t, "west", c.setup), exampleCluster(t, "west", c.setup, c.change))
			if status != c.want {
				t.Errorf("exit code %d with failures of %q, want %d\n%s", status, failing, c.want, text)
			}
		})
	}
}

// The gateway's status port is not a destination.
func TestAmbientClustersRenamedGateway(t *testing.T) {
	renamed := inObject("istio-east-west", "name: istio-eastwestgateway", "name: crossing")
	status, failing, text := diffClusters(t, exampleCluster(t, "west"), exampleCluster(t, "west", renamed),
		"--remote=east="+exampleCluster(t, "east"))
	if status != plugin.ExitOK || failing != nil {
		t.Errorf("exit code %d with failures of %q\n%s", status, failing, text)
	}
}

// Ambient pods could not reach the sidecars before, so their unknown outcome matters only if they name the host.
func TestAmbientClustersSidecarRepair(t *testing.T) {
	withSidecar := func(app string) manifestEdit {
		return inObject("example.com/"+app, "      labels: {app: "+app+"}", "      labels: {app: "+app+`, sidecar.istio.io/inject: "true"}`)
	}
	for name, c := range map[string]struct {
		east manifestEdit
		want int
	}{
		"no ambient client": {inObject("example.com/web", "http://payment", "http://cart"), plugin.ExitOK},
		"ambient client":    {nil, plugin.ExitUnread},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			west := allEdits(inEastNetwork, withSidecar("payment"))
			status, failing, text := diffClusters(t, exampleCluster(t, "west", west, notGlobal("payment")), exampleCluster(t, "west", west),
				"--remote=east="+exampleCluster(t, "east", c.east))
			if status != c.want {
				t.Errorf("exit code %d with failures of %q, want %d\n%s", status, failing, c.want, text)
			}
		})
	}
}

func TestAmbientClustersCauses(t *testing.T) {
	const explainPayment = "explain shop/web http://payment"
	emptySubset := withObjects(
		meshtest.Object("DestinationRule", "shop/reviews", "host: reviews", "subsets: [{name: v9, labels: {version: v9}}]"),
		meshtest.Object("VirtualService", "shop/reviews", "hosts: [reviews]", "http: [{route: [{destination: {host: reviews, subset: v9}}]}]"))
	viaWaypoint := inObject("name: reviews\n", globalServiceLabel, globalServiceLabel+`, istio.io/ingress-use-waypoint: "true"`)
	for name, c := range map[string]struct {
		east, west    manifestEdit
		command, want string
	}{
		// istiod attaches a remote pod to its own cluster's Service (Istio pilot/pkg/serviceregistry/ambient/workloads.go).
		"explain in one network": {notGlobal("payment"), inEastNetwork, explainPayment, "Works"},
		"scope in one network":   {notGlobal("payment"), inEastNetwork, "scope --host payment.shop", "Only ztunnel still uses the pods in west"},
		"lint in one network":    {notGlobal("payment"), inEastNetwork, "lint", "east, only ztunnel still uses the pods in cluster west"},

		"remote waypoint label": {nil, withoutObject("istio-waypoint"), "lint", "Service shop/reviews@west"},
		"no gateway":            {nil, withoutEastWestGateway, "lint --all", "network west-network has no east-west gateway in the input"},
		"ingress":               {reviewsIngress, nil, "lint", "[MA1062]: the ingress gateway cannot reach reviews.shop"},
		"ingress with the flag": {allEdits(reviewsIngress, ingressAcrossNetworks), nil, "lint", "No findings"},
		"ingress to a waypoint": {allEdits(reviewsIngress, viaWaypoint), nil, "lint", "No findings"},

		"empty subset":      {emptySubset, nil, "explain shop/web http://reviews", "no endpoint has the labels of subset v9"},
		"no remote Service": {nil, withoutObject("name: payment\n"), explainPayment, "cluster west has no Service shop/payment"},
		"not exported":      {nil, paymentExportedTo("."), explainPayment, "so the east-west gateway receives no endpoints"},
		"node-local": {
			inObject("name: payment\n", "spec:\n", "spec:\n  internalTrafficPolicy: Local\n"), nil, explainPayment,
			"the pods are in cluster west, but internalTrafficPolicy is Local",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, out, errs := run(t, append(strings.Fields(c.command),
				"-f", exampleCluster(t, "east", c.east), "--remote", "west="+exampleCluster(t, "west", c.west))...)
			wantPhrases(t, out+errs, c.want)
		})
	}
}

func TestAmbientClustersScopeWithoutRemote(t *testing.T) {
	_, out, errs := run(t, "scope", "--host", "payment.shop", "-f", exampleCluster(t, "east"))
	wantPhrases(t, out+errs, "istio.io/global=true, but the other clusters are not in the input")
}
