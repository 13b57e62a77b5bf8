package suggest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

func TestUnknownDependencies(t *testing.T) {
	tracing := object("Telemetry", "shop/t", "tracing: [{providers: [{name: otel}]}]")
	metrics := func(id, override string) string {
		return object("Telemetry", id, "metrics: [{overrides: [{"+override+"}]}]")
	}
	noRequests := metrics("istio-system/t", "match: {metric: REQUEST_COUNT, mode: CLIENT}, disabled: true")
	canary := func(manifest string) string {
		return strings.Replace(manifest, "metadata: {namespace: ops", "metadata: {labels: {istio.io/rev: canary}, namespace: ops", 1)
	}
	canaryPod := strings.Replace(deployment("shop/new", 1, ""), "{labels: {app: new}}", "{labels: {app: new, istio.io/rev: canary}}", 1)
	logLine := func(date string) string {
		return `[pod/web-0/istio-proxy] {"start_time":"` + date + `T00:00:00Z","upstream_cluster":"outbound|8080||a.api@"}` + "\n"
	}
	const narrowed = "default: ./* api/a.api@"
	for name, c := range map[string]struct {
		mesh, traffic, want, skipped string
		force                        bool
	}{
		"tracing provider": {mesh: tracing, skipped: "Telemetry shop/t uses extension provider otel", force: true},
		"authorizer": {
			mesh:    object("AuthorizationPolicy", "shop/p", "action: CUSTOM, provider: {name: opa}, rules: [{}]"),
			skipped: "uses extension provider opa",
		},
		"provider of another namespace": {mesh: strings.Replace(tracing, "shop", "api", 1), want: narrowed},
		"built-in provider":             {mesh: object("Telemetry", "shop/t", "accessLogging: [{providers: [{name: envoy}]}]"), want: narrowed},
		"undefined provider":            {mesh: tracing + meshConfig("{}"), want: narrowed},
		"missing host is still added": {
			mesh: tracing + object("Sidecar", "shop/default", "egress: [{hosts: [./*, ops/*]}]"), want: narrowed + " ops/*", skipped: "otel",
		},
		"client metrics off": {mesh: noRequests, skipped: "Telemetry istio-system/t disables the client metrics"},
		"all metrics off":    {mesh: metrics("shop/t", "disabled: true"), skipped: "Telemetry shop/t disables"},
		"forced":             {mesh: noRequests, force: true, want: narrowed},
		"enabled again":      {mesh: noRequests + metrics("shop/t", "match: {metric: REQUEST_COUNT}, disabled: false"), want: narrowed},
		"server metrics off": {mesh: metrics("shop/t", "match: {mode: SERVER}, disabled: true"), want: narrowed},
		"access logs": {
			mesh: noRequests, traffic: logLine("2026-03-01") + logLine("2026-03-09"), want: narrowed,
		},
		"route of another revision": {mesh: canaryPod + canary(route("ops/b", "b.ops@", "a.api@")), skipped: "revision canary"},
		"only a revision label":     {mesh: canaryPod, want: narrowed},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, cmp.Or(c.traffic, webToA), Options{Namespace: "shop", Force: c.force})
			if got := summary(r); got != c.want || !strings.Contains(fmt.Sprint(r.Skipped), c.skipped) || c.skipped == "" && len(r.Skipped) > 0 {
				t.Errorf("got %q, want %q; skipped: %v", got, c.want, r.Skipped)
			}
		})
	}
}

func TestMissingHosts(t *testing.T) {
	own := func(egress string) string { return object("Sidecar", "shop/default", "egress: ["+egress+"]") }
	narrow := own("{hosts: [./*, api/a.api@]}")
	twoPorts := service("data/two", "ports: [{name: http, port: 8080}, {name: grpc, port: 9090}]") +
		own("{port: {number: 8080, name: http, protocol: HTTP}, hosts: [api/a.api@, data/two.data@]}, {hosts: [./*]}")
	for name, c := range map[string]struct{ mesh, traffic, want string }{
		"Service of another repository":   {narrow, "shop,web,pay.billing@", "default: ./* api/a.api@ billing/pay.billing@"},
		"imported from there":             {own("{hosts: [./*, api/a.api@, billing/*]}"), "shop,web,pay.billing@", ""},
		"routed there":                    {narrow + route("shop/web", "web", "pay.billing@"), "shop,web,pay.billing@", ""},
		"external host":                   {narrow, "shop,web,pay.example", ""},
		"client that is not in the input": {narrow, "shop,made-by-operator,b.ops", "default: ./* api/a.api@ ops/b.ops@"},
		"imported port":                   {twoPorts, "shop,web,two.data:8080", ""},
		"other port":                      {twoPorts, "shop,web,two.data:9090", "default: api/a.api@ data/two.data@ | ./* data/two.data@"},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, webToA+c.traffic, Options{Namespace: "shop"})
			if got := summary(r); got != c.want || len(r.Missing) != len(r.Proposals) {
				t.Errorf("got %q, want %q; missing: %v; skipped: %v", got, c.want, r.Missing, r.Skipped)
			}
		})
	}
	other := object("Sidecar", "shop/other", "workloadSelector: {labels: {app: other}}, egress: [{hosts: [ops/*]}]")
	r := run(t, baseMesh()+narrow+other, webToA+"shop,unlisted,b.ops", Options{CheckOnly: true})
	if len(r.Missing) > 0 || !r.Gaps[len(r.Gaps)-1].Blocking() {
		t.Errorf("either Sidecar might apply, but got %v and %v", r.Missing, r.Gaps)
	}
	private := object("ServiceEntry", "ops/x", "hosts: [x.example], exportTo: [.], ports: [{name: tls, number: 443, protocol: TLS}]")
	r = run(t, baseMesh()+narrow+private, webToA+"shop,web,x.example", Options{CheckOnly: true})
	if !strings.Contains(fmt.Sprint(r.Warnings), "not exported") {
		t.Errorf("warnings: %q", r.Warnings)
	}
}
