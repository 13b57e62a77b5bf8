package reach_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

var object = meshtest.Object

var shop = meshtest.Namespaces("shop") + meshtest.GatewayWorkload("shop/ingress") + meshtest.Workload{Name: "shop/cart"}.String() +
	object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]") +
	object("Service", "shop/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80, targetPort: 8080}]") +
	object("Gateway", "shop/public", "selector: {app: ingress}", "servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")

// route sends the requests to a host that satisfy the fields of an HTTP route to cart.
func route(host, fields string) string {
	return object("VirtualService", "shop/"+strings.Trim(host, "*."), "hosts: ['"+host+"']", "gateways: [public]",
		"http: [{route: [{destination: {host: cart}}], "+fields+"}]")
}

func allow(app, rule string) string {
	return object("AuthorizationPolicy", "shop/"+app, "selector: {matchLabels: {app: "+app+"}}", "rules: [{"+rule+"}]")
}

func allowPaths(paths ...string) string {
	return allow("cart", "to: [{operation: {paths: ['"+strings.Join(paths, "', '")+"']}}]")
}

func compare(t *testing.T, base, head string, o reach.Options) *reach.Comparison {
	t.Helper()
	snapshots := meshtest.Load(t, base, head)
	return reach.Compare(dataplane.New(mesh.New(snapshots[0])), dataplane.New(mesh.New(snapshots[1])), o)
}

// losses describes the requests of the gateway's clients that start to fail.
func losses(t *testing.T, c *reach.Comparison) (requests []string) {
	t.Helper()
	if err := c.Differences(t.Context(), func(d *reach.Difference) {
		if r := &d.Request; d.Client.Kind == reach.GatewayClient && d.After.Failed() > d.Before.Failed() {
			requests = append(requests, fmt.Sprintf("%s %s%s %v", cmp.Or(r.Method, "GET"), r.Host, r.Path, r.Header))
		}
	}); err != nil {
		t.Fatal(err)
	}
	return requests
}

func numbered(format string, count int) (list []string) {
	for i := range count {
		list = append(list, fmt.Sprintf(format, i))
	}
	return list
}

func TestLosses(t *testing.T) {
	const host = "a.example.com"
	all, api := route(host, "name: all"), route(host, "match: [{uri: {prefix: /api/}}]")
	token := object("RequestAuthentication", "shop/jwt", "selector: {matchLabels: {app: ingress}}",
		`jwtRules: [{issuer: me, jwks: '{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"}]}', fromHeaders: [{name: one}, {name: two}]}]`) +
		allow("ingress", "from: [{source: {requestPrincipals: ['*']}}]")
	for name, c := range map[string]struct{ base, old, replacement, want string }{
		"specific host hides a wildcard": {
			route("*.example.com", "match: [{uri: {exact: /info}}]") + "#\n", "#\n", api, `GET a.example.com/info `,
		},
		"prefix rewrite": {
			route(host, "match: [{uri: {prefix: /cart/}}], rewrite: {uri: /}") + allowPaths("/a", "/pay"), ", '/pay'", "", `/cart/pay `,
		},
		"regex rewrite that swaps segments": {
			route(host, `rewrite: {uriRegexRewrite: {match: '^/s/([^/]+)(/.*)$', rewrite: '\2/of/\1'}}`) + allowPaths("/a", "/v1/of/eu"),
			", '/v1/of/eu'", "", `/s/eu/v1 `,
		},
		"suffix under a prefix": {api + allowPaths("/a", "*.php"), ", '*.php'", "", `/api/x.php `},
		"late regex alternative": {
			route(host, "match: [{uri: {regex: '/(bg|cs|da|de|el|en|es|et|fi|fr|ga|hr|hu|it)/.*'}}]"), "|hu", "", `/hu/ `,
		},
		"1,199th policy path": {all + allowPaths(numbered("/p%d", 1200)...), "'/p1198', ", "", `/p1198 `},
		"query parameter":     {route(host, "match: [{queryParams: {v: {regex: '1|2'}}}]"), "1|2", "1", `/\?v=2 `},
		"policy host under a wildcard": {
			route("*.example.com", "name: all") + allow("cart", "to: [{operation: {hosts: [a.example.com, b.example.com]}}]"),
			", b.example.com", "", `GET b.example.com/ `,
		},
		"prefix narrowed to one segment": {api, "prefix: /api/", "regex: '/api/[^/]*'", `/api/w/w `},
		"prefix narrowed to no dots":     {api, "prefix: /api/", "regex: '/api/[a-z/]*'", `/api/w\.w `},
		"repetition gets a maximum":      {route(host, "match: [{uri: {regex: '/u/[0-9]+'}}]"), "]+", "]{1,6}", `/u/0{7} `},
		"path template narrowed":         {all + allowPaths("/a/{**}"), "'/a/{**}'", "'/a/', '/a/{*}', '/a/{*}/{*}'", `/a/w/w/w `},
		"header prefix narrowed": {
			route(host, "match: [{headers: {agent: {prefix: app/}}}]"), "prefix: app/", "regex: 'app/[a-z]*'", `Agent:\[app/w-w\]`,
		},
		"host prefix under a wildcard": {
			route("*.example.com", "name: all") + allow("ingress", "to: [{operation: {hosts: [a.example.com, 'shop.*']}}]"),
			", 'shop.*'", "", `GET shop.example.com/ `,
		},
		"authority prefix under a wildcard": {
			route("*.example.com", "match: [{authority: {prefix: beta-}}, {uri: {exact: /a}}]"), "{authority: {prefix: beta-}}, ", "",
			`GET beta-x.example.com/ `,
		},
		"host with a port": {
			all + allow("ingress", "to: [{operation: {hosts: [a.example.com, 'a.example.com:*']}}]"), ", 'a.example.com:*'", "",
			`Host:\[a.example.com:80\]`,
		},
		"sample host has its own routes": {
			route("x.example.com", "name: all") + route("*.example.com", "name: rest"), "name: rest", "match: [{uri: {exact: /a}}]",
			`GET x2.example.com/ `,
		},
		"policy names the sample host": {
			route("*.example.com", "name: all") + allow("ingress", "to: [{operation: {hosts: ['*.example.com']}}]"),
			"{hosts: ['*.example.com']}", "{hosts: [x.example.com]}", `GET xx.example.com/ `,
		},
		"slashes are no longer merged": {
			api + meshtest.MeshConfig("pathNormalization: {normalization: MERGE_SLASHES}"), "MERGE_SLASHES", "BASE", `com//api/ `,
		},
		"upgrade is no longer enabled": {
			route(host, "name: all") + object("EnvoyFilter", "shop/spdy", "configPatches: [{applyTo: NETWORK_FILTER, "+
				"match: {listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}}, "+
				"patch: {operation: MERGE, value: {typed_config: {upgrade_configs: [{upgrade_type: SPDY/3.1}], '@type': "+
				"type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}}}}]"),
			"{upgrade_type: SPDY/3.1}", "", `Upgrade:\[spdy/3.1\]`,
		},
		"second token location": {all + token, ", {name: two}", "", `map\[Two:`},
		"method behind a header route behind a token": {
			route(host, "match: [{headers: {beta: {exact: 'on'}}}]") + token + allow("cart", "to: [{operation: {methods: [GET, PUT]}}]"),
			", PUT", "", `PUT .*Beta:\[on\] One:`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			comparison := compare(t, shop+c.base, shop+strings.Replace(c.base, c.old, c.replacement, 1), reach.Options{})
			if got := losses(t, comparison); !slices.ContainsFunc(got, regexp.MustCompile(c.want).MatchString) || len(comparison.Gaps) > 0 {
				t.Errorf("want %q and no gaps, got %q and %v", c.want, got, comparison.Gaps)
			}
		})
	}
}

func TestLimitsAreReported(t *testing.T) {
	for limit, c := range map[reach.Limit]struct {
		route  string
		budget int
	}{
		reach.BudgetExhausted:     {"name: all", 2},
		reach.TooManyAlternatives: {"match: [{uri: {regex: '/" + strings.Repeat("[a-y]", 180) + "'}}]", 0},
		reach.IrreversibleRewrite: {`match: [{uri: {prefix: /v/}}], rewrite: {uriRegexRewrite: {match: '^/v/(.*)(.*)$', rewrite: '/\1-\2'}}`, 0},
	} {
		base := shop + route("a.example.com", c.route) + allowPaths("/a", "/b", "/c-d")
		changed := compare(t, base, strings.Replace(base, "'/b', ", "", 1), reach.Options{Budget: c.budget})
		if losses(t, changed); !slices.Contains(changed.Gaps, reach.Gap{Limit: limit, Host: "a.example.com", Port: 80}) {
			t.Errorf("limit %d is not in %v", limit, changed.Gaps)
		}
		unchanged := compare(t, base, base, reach.Options{Budget: c.budget})
		if losses(t, unchanged); len(unchanged.Gaps) > 0 {
			t.Errorf("an unchanged mesh has the gaps %v", unchanged.Gaps)
		}
	}
}

func TestCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	finished := 0
	c := compare(t, shop, shop, reach.Options{Progress: func(done, _ int) { finished = done; cancel() }})
	if err := c.Differences(ctx, func(*reach.Difference) {}); !errors.Is(err, context.Canceled) || finished != 1 {
		t.Errorf("got %v after %d destinations, want cancellation after the first", err, finished)
	}
}

func TestSet(t *testing.T) {
	long, short := reach.SetOf(1, 64, 200), reach.SetOf(1, 2)
	for want, got := range map[string]reach.Set{"[1]": long.Intersect(short), "[64 200]": long.Without(short), "[2]": short.Without(long)} {
		if text := fmt.Sprint(slices.Collect(got.All)); text != want {
			t.Errorf("got %s, want %s", text, want)
		}
	}
	if long.SubsetOf(short) || !reach.SetOf(64).SubsetOf(long) || short.Has(200) || !long.Without(long).Empty() {
		t.Error("wrong membership")
	}
}
