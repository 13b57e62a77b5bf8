package plugin_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// behind is edge with one more service, and a VirtualService whose routes are as flow YAML.
func behind(http string) string {
	return edge + "\n---\n" + strings.ReplaceAll(plainService("cart"), "namespace: a", "namespace: web") + routed("shop", "a.example.com", http)
}

const (
	toCart = "{match: [{uri: {prefix: /cart}}], route: [{destination: {host: cart, port: {number: 80}}}]}"
)

// TestDiffCallers: whose calls change is told of the proxies that were chosen, of callers
// without a proxy, and of steps in between.
func TestDiffCallers(t *testing.T) {
	refused := policy("AuthorizationPolicy", "inside", "{selector: {matchLabels: {app: info}}, rules: [{from: [{source: {principals: [cluster.local/ns/web/sa/other]}}]}]}")
	calls := filepath.Join(t.TempDir(), "calls.csv")
	if err := os.WriteFile(calls, []byte("a,other,web.a.svc.cluster.local\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		base, head string
		args       []string
		status     int
		want       string
	}{
		"a server that was not chosen refuses the gateway that was": {
			behind(toInfo), behind(toInfo) + refused, []string{"web/gateway", "--fail-on", "lost"}, plugin.ExitYes,
			`requests to a\.example\.com \(via a gateway\) will fail.*https?://a\.example\.com/ at gateway web/gateway\S+ .*→ 403 because AuthorizationPolicy web/inside`,
		},
		"a route behind a catch-all loses nothing": {
			behind(toCart + ", " + toInfo), behind(toInfo + ", " + toCart), []string{"--fail-on", "lost"}, plugin.ExitOK,
			`^WARNING: the route for a\.example\.com/cart is hidden by another route`,
		},
		"but another service answers": {
			behind(toCart + ", " + toInfo), behind(toInfo + ", " + toCart), []string{"--fail-on", "rerouted"}, plugin.ExitYes,
			`/cart at gateway .* routed to cart\S+ → routed to info\S+ because VirtualService web/shop`,
		},
		"other shares are no other service": {
			behind(toCart + ", " + toInfo), behind("{name: new, " + toCart[1:] + ", " + toInfo), []string{"--fail-on", "rerouted"}, plugin.ExitOK, "",
		},
		"a VirtualService split in two": {
			behind(toCart + ", " + toInfo), behind(toInfo) + routed("shop-cart", "a.example.com", toCart), []string{"--fail-on", "unsafe-order"}, plugin.ExitOK,
			`Apply VirtualService web/shop-cart before you apply VirtualService web/shop\. Otherwise, requests to a\.example\.com/cart are affected: ` +
				`routed to info\S+ Suggested order: 1\. apply VirtualService web/shop-cart 2\. apply VirtualService web/shop`,
		},
		"a policy renamed": {
			pair + onlyWeb, pair + strings.Replace(onlyWeb, "{name: srv,", "{name: callers,", 1) + strict, []string{"--fail-on", "unsafe-order"}, plugin.ExitOK, "",
		},
		"a named port of pods and Service": {
			named("http"), named("api"), []string{"--fail-on", "unsafe-order"}, plugin.ExitYes,
			`^FAILED: the change matches --fail-on unsafe-order.* fail with 503 UH.* No order is safe`,
		},
		"a subset for a caller whose namespace is not in the files": {
			pair + farCaller("pay") + inside("{route: [{destination: {host: srv}}]}"), pair + farCaller("pay") + inside("{route: [{destination: {host: srv, subset: gone}}]}"), []string{"--fail-on", "lost"}, plugin.ExitYes,
			`GET http://srv\S+/ from far/sa/pay routed to srv\S+ → 503 NC because VirtualService a/srv`,
		},
		"STRICT mTLS, with traffic that can show no caller without a proxy": {
			uninjected, uninjected + strict, []string{"--fail-on", "lost", "--traffic", calls}, plugin.ExitYes,
			`GET http://srv\S+/ from a/web-\S+ .*delivered → connection closed \(no matching filter chain\) because PeerAuthentication a/default`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, out, errs := describeDiff(t,
				append([]string{"diff", "--base", writeMesh(t, []string{c.base}), "--head", writeMesh(t, []string{c.head})}, c.args...)...)
			if status != c.status {
				t.Errorf("exit status %d, want %d\n%s%s", status, c.status, errs, out)
			}
			if text := strings.Join(strings.Fields(out), " "); !regexp.MustCompile(c.want).MatchString(text) {
				t.Errorf("no %s in\n%s", c.want, out)
			}
		})
	}
}

// named is a service by the name of its pods' port.
func named(port string) string {
	text := strings.Replace(plainService("srv"), "port: 80}", "port: 80, targetPort: "+port+"}", 1)
	return strings.Replace(text, "image: i}", "image: i, ports: [{name: "+port+", containerPort: 8080}]}", 1)
}

// TestWriteAdmitted: a file of calls has those that policies admit, not the refused ones.
func TestWriteAdmitted(t *testing.T) {
	mesh := pair + admitting("from: [{source: {principals: [cluster.local/ns/a/sa/web]}}], to: [{operation: {methods: [POST], paths: [/v1/charges]}}]")
	status, out, errs := run(t, "test", "--write", "srv.a", "-f", writeMesh(t, []string{mesh}))
	const want = "calls:\n  - from: a/web\n    call: http://srv.a/v1/charges\n    method: POST\n    expect:\n      answeredBy: [srv.a.svc.cluster.local]\n"
	if status != plugin.ExitOK || out != want {
		t.Errorf("status %d: %s\n%s", status, errs, out)
	}
	if _, out, _ := run(t, "test", "--write", "srv.a", "--write-failing", "-f", writeMesh(t, []string{mesh})); !strings.Contains(out, `status: "403"`) {
		t.Errorf("no refused call in\n%s", out)
	}
}
