package suggest

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

const webToA = "shop,web,a.api@\n"

func TestHosts(t *testing.T) {
	alias := func(id, to string) string { return object("Service", id, "type: ExternalName, externalName: "+to) }
	allow := func(source string) string {
		return object("AuthorizationPolicy", "api/b", "selector: {matchLabels: {app: b}}, rules: [{from: [{source: {"+source+"}}]}]")
	}
	lua := func(context string) string {
		return object("EnvoyFilter", "istio-system/lua", `configPatches: [{applyTo: HTTP_FILTER, match: {context: `+context+`},
  patch: {operation: INSERT_FIRST, value: {name: lua, typed_config: {inline_code: 'h:httpCall("outbound|8080||c.ops@")',
  "\u0040type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua}}}}]`)
	}
	for name, c := range map[string]struct{ mesh, traffic, want string }{
		"observed":                    {want: "api/a.api@"},
		"short names and ports":       {traffic: "shop,web,a.api:8080\nshop,web,B.api.svc", want: "api/a.api@ api/b.api@"},
		"host before routing":         {mesh: route("ops/old", "b.ops@", "a.api@"), want: "api/a.api@ ops/b.ops@"},
		"routes in a third namespace": {mesh: route("routes/a", "a.api@", "a.api@"), want: "api/a.api@ routes/a.api@"},
		"routes of an own service":    {mesh: route("routes/web", "web.shop@", "web.shop@"), want: "api/a.api@ routes/web.shop@"},
		"own VirtualService":          {mesh: route("shop/b", "b.ops@", "c.ops@"), want: "api/a.api@ ops/b.ops@ ops/c.ops@"},
		"mirror": {
			mesh: object("VirtualService", "api/a", "hosts: [a], http: [{route: [{destination: {host: a}}], mirror: {host: c.ops@}}]"),
			want: "api/a.api@ ops/c.ops@",
		},
		"HTTPRoute": {
			mesh: object("HTTPRoute", "api/b", `parentRefs: [{group: "", kind: Service, name: b}], rules: [{backendRefs: [{name: a, port: 8080}]}]`),
			want: "api/a.api@ api/b.api@",
		},
		"route without a service needs the port 80 listener": {
			mesh: route("api/name", "api.example.com", "a.api@") + service("ops/plain", "ports: [{name: http, port: 80}]"),
			want: "api/a.api@ api/api.example.com ops/plain.ops@",
		},
		"alias elsewhere":  {mesh: alias("ops/old", "a.api@"), want: "api/a.api@ api/old.ops@ ops/old.ops@"},
		"unobserved alias": {mesh: alias("shop/db", "b.ops@"), want: "api/a.api@ ops/b.ops@ ops/db.shop@"},
		"egress gateway": {
			mesh: external("ext/pay", "pay.example", 8080, "HTTP") + route("egress/pay", "pay.example", "a.api@"),
			want: "api/a.api@ egress/pay.example ext/pay.example",
		},
		"wildcard ServiceEntry": {
			mesh: external("ext/s3", "*.s3.example", 443, "TLS"), traffic: "shop,web,x.s3.example", want: "ext/*.s3.example",
		},
		"observed wildcard": {
			mesh:    external("ext/s3", "*.s3.example", 443, "TLS") + external("ops/x", "x.s3.example", 443, "TLS"),
			traffic: "shop,web,*.s3.example", want: "ext/*.s3.example ops/x.s3.example",
		},
		"Service wins over a ServiceEntry": {mesh: external("aaa/a", "a.api@", 8080, "HTTP"), want: "api/a.api@"},
		"pod of a headless Service": {
			mesh:    service("ops/db", "clusterIP: None, ports: [{name: tcp, port: 5432}]") + deployment("ops/db", 2, ""),
			traffic: "shop,web,db-0.db.ops@", want: "ops/db.ops@",
		},
		"winner of a listener conflict": {
			mesh: external("ext/a", "a.example", 5432, "TCP") + external("shop/z", "z.example", 5432, "TCP"), want: "api/a.api@ ext/a.example",
		},
		"providers": {
			mesh: meshConfig("extensionProviders: [{name: zip, zipkin: {service: b.ops@, port: 8080}}, " +
				"{name: opa, envoyExtAuthzGrpc: {service: ops/c.ops@, port: 8080}}]"),
			want: "api/a.api@ ops/b.ops@ ops/c.ops@",
		},
		"JWKS host": {
			mesh: object("RequestAuthentication", "shop/jwt", `jwtRules: [{issuer: me, jwksUri: "http://d.ops@:8080/keys"}]`),
			want: "api/a.api@ ops/d.ops@",
		},
		"EnvoyFilter": {
			mesh: lua("SIDECAR_INBOUND") + external("ext/g", "*.googleapis.com", 443, "TLS"), want: "api/a.api@ ops/c.ops@",
		},
		"route added by an EnvoyFilter": {
			mesh: object("EnvoyFilter", "shop/route", `configPatches: [{applyTo: HTTP_ROUTE,
  match: {context: SIDECAR_OUTBOUND, routeConfiguration: {vhost: {name: "f.ops@:8080"}}},
  patch: {operation: INSERT_FIRST, value: {match: {prefix: /a}, route: {cluster: "outbound|8080||a.api@"}}}}]`),
			want: "api/a.api@ ops/f.ops@",
		},
		"EnvoyFilter for gateways": {mesh: lua("GATEWAY"), want: "api/a.api@"},
		"allowed principal":        {mesh: allow("principals: [cluster.local/ns/shop/sa/job]"), want: "api/a.api@ api/b.api@"},
		"allowed namespace prefix": {mesh: allow(`namespaces: ["sh*"]`), want: "api/a.api@"},
		"allowed namespace":        {mesh: allow(`namespaces: [shop]`), want: "api/a.api@ api/b.api@"},
		"policy for everyone":      {mesh: allow(`principals: ["*", "cluster.local/*", cluster.local/ns/shop2/sa/x]`), want: "api/a.api@"},
		"env and args": {
			mesh: deployment("shop/idle", 0, `args: [--db=c.ops], env: [{name: URL, value: "http://b.ops.svc:8080/x"}]`),
			want: "api/a.api@ ops/b.ops@ ops/c.ops@",
		},
		"ConfigMap":        {mesh: configMap("shop/app", `conf: "upstream e.ops@.;"`), want: "api/a.api@ ops/e.ops@"},
		"CronJob":          {mesh: cronJob("shop/job"), traffic: "shop,job,b.ops", want: "ops/b.ops@"},
		"renamed workload": {traffic: webToA + "shop,old-web,b.ops", want: "api/a.api@ ops/b.ops@"},
		"hosts outside the input": {
			traffic: webToA + "shop,web,x.remote@\nshop,web,pay.example", want: "*/pay.example api/a.api@ remote/*",
		},
		"half of a namespace": {traffic: webToA + "shop,web,b.api\nshop,web,c.api\nshop,web,d.api\nshop,web,e.api", want: "api/*"},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, cmp.Or(c.traffic, webToA), Options{Namespace: "shop"})
			if got, want := summary(r), "default: ./* "+c.want; got != want {
				t.Errorf("got  %s\nwant %s\nskipped: %v", got, want, r.Skipped)
			}
		})
	}
}

func TestExistingSidecars(t *testing.T) {
	own := func(spec string) string { return object("Sidecar", "shop/mine", spec) }
	root := func(spec string) string { return object("Sidecar", "istio-system/root", spec) }
	passthrough := series(`"destination_service":"a.api:8080","destination_service_name":"PassthroughCluster"`, "")
	for name, c := range map[string]struct {
		mesh, traffic, want string
		yaml                []string
		missing, skipped    int
	}{
		"keeps other fields": {
			mesh: object("Sidecar", `shop/mine, labels: {team: "yes"}, annotations: {owner: shop}`, `outboundTrafficPolicy: {mode: REGISTRY_ONLY},
  ingress: [{port: {number: 8080, name: http, protocol: HTTP}, defaultEndpoint: "127.0.0.1:81"}], egress: [{hosts: ["*/*", ops/j.ops@]}]`),
			want: "mine: ./* api/a.api@ default/kubernetes.default@ ops/j.ops@",
			yaml: []string{`team: "yes"`, "owner: shop", "127.0.0.1:81", "mode: REGISTRY_ONLY"},
		},
		"inherits from the root": {
			mesh: root(`outboundTrafficPolicy: {mode: REGISTRY_ONLY}, egress: [{hosts: ["*/*", ops/*]}]`),
			want: "default: ./* api/a.api@ default/kubernetes.default@ ops/*", yaml: []string{"mode: REGISTRY_ONLY"},
		},
		"egress proxy": {
			mesh: root("outboundTrafficPolicy: {mode: ALLOW_ANY, egressProxy: {host: b.ops@, port: {number: 8080}}}"),
			want: "default: ./* api/a.api@ ops/b.ops@",
		},
		"never widens":  {mesh: own("egress: [{hosts: [api/*]}]") + route("routes/a", "a.api@", "a.api@"), want: "mine: api/a.api@"},
		"already exact": {mesh: own("egress: [{hosts: [./*, api/a.api@, ops/a.ops@]}]")},
		"port listener": {
			mesh: own(`egress: [{port: {number: 8080, name: http, protocol: HTTP}, hosts: [api/*]}, {hosts: ["*/*"]}]`),
			want: "mine: api/a.api@ | ./* api/a.api@", yaml: []string{"number: 8080"},
		},
		"name is taken": {
			mesh: object("Sidecar", "shop/default", "workloadSelector: {labels: {app: other}}, egress: [{hosts: [./*]}]"),
			want: "default-2: ./* api/a.api@",
		},
		"missing host": {
			mesh: own("egress: [{hosts: [./*]}]") + route("routes/a", "a.api@", "a.api@"), traffic: passthrough,
			want: "mine: ./* api/a.api@ routes/a.api@", missing: 1,
		},
		"imports nothing":     {mesh: own("egress: [{hosts: [~/*]}]"), want: "mine: api/a.api@", missing: 1},
		"missing in the root": {mesh: root("egress: [{hosts: [./*]}]"), want: "default: ./* api/a.api@", missing: 1},
		"missing for a CronJob": {
			mesh:    cronJob("shop/job") + own("workloadSelector: {labels: {app: job}}, egress: [{hosts: [./*]}]"),
			traffic: webToA + "shop,job,b.ops", want: "mine: ./* ops/b.ops@; default: ./* api/a.api@", missing: 1,
		},
		"reached through a route": {mesh: own("egress: [{hosts: [./*]}]") + route("shop/web", "web", "a.api@")},
		"route destination requested by name": {
			mesh: own("egress: [{hosts: [./*]}]") + route("shop/web", "web", "a.api@"), traffic: passthrough,
			want: "mine: ./* api/a.api@", missing: 1,
		},
		"addition would capture observed traffic": {
			mesh: own("egress: [{hosts: [ext/z.example]}]") +
				external("ext/a", "a.example", 5432, "TCP") + external("ext/z", "z.example", 5432, "TCP"),
			traffic: "shop,web,a.example\nshop,web,z.example", missing: 1, skipped: 1,
		},
		"root namespace": {mesh: meshConfig("rootNamespace: shop"), skipped: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, cmp.Or(c.traffic, webToA), Options{Namespace: "shop"})
			if got := summary(r); got != c.want || len(r.Missing) != c.missing || len(r.Skipped) != c.skipped {
				t.Errorf("got  %s\nwant %s\nmissing: %v\nskipped: %v", got, c.want, r.Missing, r.Skipped)
			}
			if text := manifestsOf(t, r); slices.ContainsFunc(c.yaml, func(want string) bool { return !strings.Contains(text, want) }) {
				t.Errorf("want all of %q in\n%s", c.yaml, text)
			}
		})
	}
}

func TestWorkloadSidecars(t *testing.T) {
	mesh, observed := baseMesh()+deployment("shop/probe", 1, ""), webToA
	for _, name := range "abcdefghij" {
		observed += "shop,probe," + string(name) + ".ops\n"
	}
	for want, o := range map[string]Options{
		"probe: ./* ops/*; default: ./* api/a.api@": {Namespace: "shop"},
		"probe: ./* ops/*":                          {Namespace: "shop", Top: 1},
		"web-canary: ./* api/a.api@ ops/*":          {Canary: "deployment/web"},
	} {
		r := run(t, mesh, observed, o)
		first, _, _ := strings.Cut(manifestsOf(t, r), "---")
		if got := summary(r); got != want || !strings.Contains(first, "workloadSelector") {
			t.Errorf("got %s, want %s with the workload's Sidecar first:\n%s", got, want, first)
		}
	}
	if got := summary(run(t, mesh, observed, Options{Namespace: "shop", Exact: true})); strings.Count(got, ".ops@") != 10 {
		t.Errorf("with Exact: %s", got)
	}
}

func TestExistingSidecarGainsHostsOfCanary(t *testing.T) {
	sidecars := object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]") +
		object("Sidecar", "shop/web-canary", "workloadSelector: {labels: {app: web}}, egress: [{hosts: [./*, api/a.api@, ops/b.ops@]}]")
	r := run(t, baseMesh()+deployment("shop/probe", 1, "")+sidecars, webToA+"shop,probe,web.shop\n", Options{Namespace: "shop"})
	if got, want := summary(r), "default: ./* api/a.api@ ops/b.ops@"; got != want || len(r.Missing) > 0 {
		t.Errorf("got %s, want %s. Missing: %v", got, want, r.Missing)
	}
	if warnings := strings.Join(r.Warnings, "\n"); strings.Contains(warnings, "passed through or blocked") {
		t.Errorf("no request changes, but the warnings are %q", warnings)
	}
}

func TestCanaryOfTheOnlyWorkload(t *testing.T) {
	sidecars := object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]") +
		object("Sidecar", "shop/web-canary", "workloadSelector: {labels: {app: web}}, egress: [{hosts: [./*, api/a.api@]}]")
	r := run(t, baseMesh()+sidecars, webToA, Options{Namespace: "shop"})
	want := expand("Sidecar shop/default omits a.api@. Before you delete Sidecar shop/web-canary")
	if got := strings.Join(r.Warnings, "\n"); !strings.Contains(got, want) {
		t.Errorf("want %q in %q", want, got)
	}
}
