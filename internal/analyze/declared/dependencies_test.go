package declared_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func TestDependencies(t *testing.T) {
	old := meshtest.Workload{Name: "shop/orders"}.String()
	names := func(value string) string {
		return edited(old, "image: app", "image: app, env: [{name: API_ADDR, value: '"+value+"'}]")
	}
	added, closed := names("http://cart.shop"), meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	sidecar := object("Sidecar", "shop/default", "egress: [{hosts: [edge/*]}]")
	entry := object("ServiceEntry", "shop/pay", "hosts: [api.pay.io], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]")
	operator := func(spec string) string {
		return edited(object("Kafka", "edge/main", spec), "networking.istio.io", "kafka.strimzi.io")
	}
	splitPort := edited(names("db.pay.io"), "{name: API_ADDR", "{name: PGPORT, value: '5432'}, {name: PGHOST")
	blog := names("http://blog.cms.svc.cluster.local")
	withVariable := func(text, variable string) string { return edited(text, "env: [", "env: [{"+variable+"}, ") }
	withDefaults := func(data string) string {
		return edited(added, "env: [", "envFrom: [{configMapRef: {name: orders}}], env: [") +
			"---\n{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: orders}, data: {" + data + "}}\n"
	}
	store := meshtest.Workload{Name: "shop/db", Stateful: true, Replicas: 2}.String() +
		object("Service", "shop/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]")
	inAnyMode := []edit{
		{"works", old, added, ""},
		{"policy", old, added + onlyWeb, dataplane.DeniedByPolicy},
		{"new workload", "", added + onlyWeb, dataplane.DeniedByPolicy},
		{"host without a port", old, names("cart.shop.svc.cluster.local") + onlyWeb, dataplane.DeniedByPolicy},
		{"already named", added + onlyWeb, added + onlyWeb, ""},
		{"renamed workload", added + onlyWeb, edited(added, "orders", "sales") + onlyWeb, ""},
		{"only a word", old, edited(names("cart"), "API_ADDR", "TEAM") + onlyWeb, ""},
		{"DENY rule", old, added + policy("cart", "DENY", edited(fromWeb, "web", "orders")), ""},
		{"wrong port", old, names("cart:8080"), dataplane.NoServicePort},
		{"mistyped", old, names("http://cartt.shop.svc.cluster.local"), dataplane.NoSuchHost},
		{"mistyped without a scheme", old, names("cartt:80"), dataplane.NoSuchHost},
		{"image", old, edited(names("node:22"), "API_ADDR", "RUNTIME"), ""},
		{"metric prefix", old, edited(names("cart.shop"), "API_ADDR", "METRIC_PREFIX") + onlyWeb, ""},
		{"disabled", old, withVariable(added, "name: API_ENABLED, value: 'false'") + onlyWeb, ""},
		{"overridden default", added, withDefaults("API_ADDR: 'http://cart:8081'"), ""},
		{"another pod", names("db-0.db:5432") + store, names("db-1.db:5432") + store, ""},
		{"missing pod", names("db-0.db:5432") + store, names("db-2.db:5432") + store, dataplane.NoSuchHost},
		{"pod of an ordinary Service", old, names("cart-0.cart.shop.svc.cluster.local:80"), dataplane.NoSuchHost},
		{"elsewhere", old, names("http://blog.cms.svc.cluster.local") + closed, ""},
		{"external", old, names("https://api.pay.io"), ""},
		{"UDP", old, names("stats:8125") + object("Service", "shop/stats", "selector: {app: web}, ports: [{port: 8125, protocol: UDP}]"), ""},
	}
	withSidecars := []edit{
		{"passthrough", old, added + sidecar, ""},
		{"not imported", old, added + sidecar + closed, dataplane.RegistryOnly},
		{"no ServiceEntry", old, names("https://api.pay.io") + closed, dataplane.RegistryOnly},
		{"ServiceEntry", old, names("https://api.pay.io") + closed + entry, ""},
		{"no scheme", old, names("db.pay.io:5432") + closed, dataplane.RegistryOnly},
		{"separate port", old, splitPort + closed, dataplane.RegistryOnly},
		{"external UDP", old, names("statsd.pay.io:8125") + closed, ""},
		{"unrelated operator", old, names("https://api.pay.io") + closed + operator(""), dataplane.RegistryOnly},
		{"operator that names the host", old, names("https://api.pay.io") + closed + operator("egress: ['*.pay.io']"), ""},
		{"elsewhere, not imported", old, blog + closed + sidecar, declared.NotImported},
		{"elsewhere, imported", old, blog + closed + edited(sidecar, "edge/", "cms/"), ""},
		{"elsewhere, passthrough", old, blog + sidecar, ""},
		{"forward proxy", old, withVariable(names("https://api.pay.io"), "name: HTTPS_PROXY, value: 'http://cart'") + closed, ""},
		{"variable in a ConfigMap", added, withDefaults("SENTRY_DSN: 'https://key@ingest.pay.io/1'") + closed, dataplane.RegistryOnly},
		{"link", old, edited(names("https://docs.pay.io"), "API_ADDR", "DOCS_URL") + closed, ""},
		{"own public URL", old, names("https://shop.example.com") + closed + gateway + site(web), ""},
		{"one operation", old, added + policy("cart", "ALLOW", "{to: [{operation: {methods: [POST], paths: [/items]}}]}"), ""},
	}
	t.Run("sidecars", func(t *testing.T) { checkDependencies(t, apps, slices.Concat(inAnyMode, withSidecars)) })
	t.Run("ambient", func(t *testing.T) { checkDependencies(t, inAmbientMode(apps), inAnyMode) })
}

func checkDependencies(t *testing.T, common string, edits []edit) {
	t.Helper()
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			base, head := networks(t, common+e.before, common+e.after)
			failures, err := declared.Dependencies(t.Context(), base, head, dependency.New(base.Mesh, nil), dependency.New(head.Mesh, nil))
			expectReason(t, failures, err, e.want)
		})
	}
}
