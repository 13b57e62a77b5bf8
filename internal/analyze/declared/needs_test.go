package declared_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var registryOnly = meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")

// client returns a workload in namespace shop, with more fields for its container.
func client(name, fields string) string {
	return edited(meshtest.Workload{Name: "shop/" + name}.String(), "image: app", "image: app, "+fields)
}

func ordersWith(variable, value string) string {
	return client("orders", "env: [{name: "+variable+", value: '"+value+"'}]")
}

func reader(name string) string { return client(name, "envFrom: [{configMapRef: {name: common}}]") }

func configMap(data string) string {
	return "---\n{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: common}, data: {" + data + "}}\n"
}

func TestSharedConfigMaps(t *testing.T) {
	const toCart = "CART_URL: 'http://cart'"
	both := func(data string) string { return reader("orders") + reader("sales") + configMap(data) }
	file := func(text string) string { return both(`app.yaml: "` + text + `\n"`) }
	onlyOrders := policy("cart", "ALLOW", edited(fromWeb, "web", "orders"))
	alone := reader("orders") + configMap(toCart) + onlyOrders
	list := both(toCart + ", WEB_URL: 'http://web'")
	overrides := edited(reader("sales"), "envFrom", "env: [{name: CART_URL, value: 'http://web'}], envFrom")
	withoutNamespace := func(text string) string { return edited(app("shop/cart")+text, "namespace: shop, ", "") }
	edits := []edit{
		{"works", both(""), both(toCart), ""},
		{"works for one reader", both(""), both(toCart) + onlyOrders, ""},
		{"denies all readers", both(""), both(toCart) + onlyWeb, dataplane.DeniedByPolicy},
		{"wrong port", both(toCart), both("CART_URL: 'http://cart:81'"), dataplane.NoServicePort},
		{"already broken", both("CART_URL: 'http://cart:81'"), both("CART_URL: 'http://cart:82'"), ""},
		{"another key was broken", both("OLD_URL: 'http://cart:81'"), both("CART_URL: 'http://cart:82'"), dataplane.NoServicePort},
		{"guessed namespace", withoutNamespace(both(toCart)), withoutNamespace(both("CART_URL: 'http://cart:81'")), ""},
		{"added to a file", file("a: b"), file("peers: cart:81"), ""},
		{"replaced in a file", file("cart_url: http://cart"), file("cart_url: http://cart:81"), dataplane.NoServicePort},
		{"another setting of a file", file("cart_url: http://cart"), file("peers: cart:81"), ""},

		{"new reader", alone, alone + reader("sales"), dataplane.DeniedByPolicy},
		{"workload starts to read", alone + client("sales", "env: []"), alone + reader("sales"), dataplane.DeniedByPolicy},
		{"new reader and new name", alone, edited(alone+reader("sales"), "common", "common-2"), dataplane.DeniedByPolicy},
		{"new reader of a broken address", both("KAFKA: 'cart:81'"), both("KAFKA: 'cart:81'") + reader("mail"), ""},
		{"new reader of a list", list, list + reader("mail") + onlyOrders, ""},
		{"new reader overrides the key", alone, alone + overrides, ""},
		{"renamed reader", both(toCart) + onlyOrders, edited(both(toCart), "sales", "mail") + onlyOrders, ""},
	}
	t.Run("sidecars", func(t *testing.T) { checkDependencies(t, apps, edits) })
	t.Run("ambient", func(t *testing.T) { checkDependencies(t, inAmbientMode(apps), edits) })
}

func TestReplacedAddresses(t *testing.T) {
	entries := object("ServiceEntry", "shop/login", "hosts: [one.login.io, spare.login.io], resolution: DNS",
		"ports: [{number: 443, name: tls, protocol: TLS}]") +
		object("ServiceEntry", "shop/db", "hosts: [db.corp.io], addresses: [10.20.0.4/31], ports: [{number: 5432, name: tcp, protocol: TCP}]")
	issuer := func(host string) string { return ordersWith("OIDC_ISSUER", "https://"+host+".login.io") }
	db := func(address string) string { return ordersWith("DB_HOST", address) }
	internal, public := ordersWith("OIDC_ISSUER", "http://cart/realms/a"), issuer("two")
	withKeys := func(text string) string {
		return edited(text, "env: [", "env: [{name: JWKS_URL, value: 'http://cart/certs'}, ")
	}
	checkDependencies(t, apps+registryOnly+entries, []edit{
		{"issuer becomes public", internal, public, dataplane.RegistryOnly},
		{"keys stay internal", withKeys(internal), withKeys(public), ""},
		{"issuer", issuer("one"), issuer("two"), dataplane.RegistryOnly},
		{"registered issuer", issuer("one"), issuer("spare"), ""},
		{"issuer was not registered", issuer("two"), issuer("three"), ""},
		{"first issuer", db("db.corp.io:5432"), issuer("two"), ""},
		{"unrelated link", issuer("one"), ordersWith("DOCS_URL", "https://docs.login.io"), ""},
		{"IP address", db("10.20.0.5:5432"), db("10.20.0.9:5432"), dataplane.RegistryOnly},
		{"IP address without a port", db("10.20.0.5"), db("10.20.0.9"), dataplane.RegistryOnly},
		{"registered IP address", db("10.20.0.5:5432"), db("10.20.0.4:5432"), ""},
		{"name becomes an IP address", db("db.corp.io:5432"), db("10.20.0.9:5432"), dataplane.RegistryOnly},
		{"first IP address", issuer("one"), db("10.20.0.9:5432"), ""},
	})
}

func TestMonitoringPaths(t *testing.T) {
	opens := func(path string) string {
		return policy("cart", "ALLOW", fromWeb+", {to: [{operation: {paths: ['"+path+"']}}]}")
	}
	health, api := opens("/healthz"), ordersWith("CART_URL", "http://cart")
	granted := edited(health, "{to:", "{from: [{source: {principals: [cluster.local/ns/shop/sa/orders]}}], to:")
	operations := meshtest.Namespaces("ops")
	collector := edited(ordersWith("CART_URL", "http://cart.shop"), "namespace: shop", "namespace: ops")
	forOperations := edited(health, "{to:", "{from: [{source: {namespaces: [ops]}}], to:")
	earlierCollector := strings.ReplaceAll(collector, "orders", "status")
	edits := []edit{
		{"public API", "", api + opens("/api/*"), ""},
		{"named in the URL", health, health + ordersWith("CART_URL", "http://cart/healthz"), ""},
		{"named in another variable", health, health + edited(api, "env: [", "env: [{name: CHECK_PATH, value: /healthz}, "), ""},
		{"scrape target", health, health + ordersWith("SCRAPE_TARGETS", "cart:80"), ""},
		{"opened to the client", health, granted + api, ""},
		{"opened before the client exists", granted, granted + api, ""},
		{"opened to an earlier client", granted + client("orders", "env: []"), granted + api, ""},
		{"opened, but the URL has another path", granted, granted + ordersWith("CART_URL", "http://cart/items"), dataplane.DeniedByPolicy},
		{"named monitor becomes a client", granted + ordersWith("CART_URL", "http://cart/healthz"), granted + api, dataplane.DeniedByPolicy},
		{"opened to a new namespace", health + operations, forOperations + operations + collector, ""},
		{"was open to the namespace", forOperations + operations, forOperations + operations + collector, ""},
		{"second monitor", forOperations + operations + earlierCollector, forOperations + operations + earlierCollector + collector, ""},
		{"opened to its own namespace", health, edited(health, "{to:", "{from: [{source: {namespaces: [shop]}}], to:") + api,
			dataplane.DeniedByPolicy},
		{"monitor becomes a client", health + ordersWith("CART_URL", "http://cart/healthz"), health + api, dataplane.DeniedByPolicy},
	}
	for _, path := range []string{"/healthz", "/health*", "*/ready", "/metrics", "/actuator/*", "/q/health/*", "/grpc.health.v1.Health/*"} {
		edits = append(edits, edit{path, opens(path), opens(path) + api, dataplane.DeniedByPolicy})
	}
	for _, path := range []string{"/api/live/*", "/api/v1/metrics/*", "/health/records/*"} {
		edits = append(edits, edit{path, opens(path), opens(path) + api, ""})
	}
	checkDependencies(t, apps, edits)
	checkRoutes(t, apps+gateway+health, []edit{
		{"route", site(web), site(web, prefix("/", "cart")), dataplane.DeniedByPolicy},
		{"route for the health path", site(web), site(web, prefix("/healthz", "cart")), ""},
	})
}

func TestDenialBehindAuthorizer(t *testing.T) {
	const provider = "service: guard.edge.svc.cluster.local, port: 80, headersToUpstreamOnAllow: [x-user]"
	guard := app("edge/guard") + meshtest.MeshConfig("extensionProviders: [{name: guard, envoyExtAuthzHttp: {"+provider+"}}]") +
		edited(policy("cart", "CUSTOM", "{}"), "rules:", "provider: {name: guard}, rules:")
	api := ordersWith("CART_URL", "http://cart")
	checkDependencies(t, apps+guard, []edit{
		{"identity", onlyWeb, onlyWeb + api, dataplane.DeniedByPolicy},
		{"header", "", api + policy("cart", "ALLOW", "{when: [{key: 'request.headers[x-user]', values: ['*']}]}"), ""},
	})
}

func TestNewWebhooks(t *testing.T) {
	server := meshtest.Workload{Name: "shop/hook", Labels: meshtest.NoSidecar}.String() +
		object("Service", "shop/hook", "selector: {app: hook}, ports: [{name: https, port: 443, targetPort: 9443}]")
	hook := `---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: check},
  webhooks: [{name: check.shop.io, admissionReviewVersions: [v1], sideEffects: None,
  clientConfig: {service: {name: hook, namespace: shop}}}]}
`
	optional := edited(hook, "sideEffects", "failurePolicy: Ignore, sideEffects")
	closed := object("NetworkPolicy", "shop/local", "podSelector: {}, ingress: [{from: [{podSelector: {}}]}]")
	cilium := edited(object("CiliumNetworkPolicy", "shop/hook", "endpointSelector: {}, ingress: [{fromEntities: [kube-apiserver]}]"),
		"networking.istio.io/v1", "cilium.io/v2")
	for _, e := range []edit{
		{"works", "", hook, ""},
		{"blocked", closed, closed + hook, dataplane.BlockedByNetworkPolicy},
		{"mutating", closed, closed + edited(hook, "Validating", "Mutating"), dataplane.BlockedByNetworkPolicy},
		{"wrong port", "", edited(hook, "namespace: shop", "namespace: shop, port: 9443"), dataplane.NoServicePort},
		{"opened", closed, closed + hook + object("NetworkPolicy", "shop/hook", "podSelector: {}, ingress: [{ports: [{port: 9443}]}]"), ""},
		{"another CNI's policy", closed, closed + hook + cilium, ""},
		{"optional", closed, closed + optional, ""},
		{"becomes required", closed + optional, closed + hook, dataplane.BlockedByNetworkPolicy},
		{"renamed", closed + hook, closed + edited(hook, "name: check}", "name: verify}"), ""},
		{"Service elsewhere", closed, closed + edited(hook, "namespace: shop", "namespace: operators"), ""},
	} {
		t.Run(e.name, func(t *testing.T) {
			base, head := networks(t, apps+server+e.before, apps+server+e.after)
			expectReason(t, declared.SystemRequests(base, head), nil, e.want)
		})
	}
}
