package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var closedShop = meshtest.Namespaces("shop") + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")

// workloadWith adds fields, in flow style, to the container of a workload.
func workloadWith(w meshtest.Workload, fields string) string {
	return strings.Replace(w.String(), "image: app", strings.TrimSuffix("image: app, "+fields, ", "), 1)
}

// envOf returns the field env for some variables in the form NAME=VALUE.
func envOf(variables ...string) string {
	var items []string
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		items = append(items, "{name: "+name+", value: '"+value+"'}")
	}
	return "env: [" + strings.Join(items, ", ") + "]"
}

func appWithEnv(name string, variables ...string) string {
	return workloadWith(meshtest.Workload{Name: name}, envOf(variables...))
}

func shopSettings(data string) string {
	return "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: urls, namespace: shop}\ndata: {" + data + "}\n"
}

const readsShopSettings = "envFrom: [{configMapRef: {name: urls}}]"

func entryFor(host, port string) string {
	return meshtest.Object("ServiceEntry", "shop/entry-"+port, "hosts: ['"+host+"']", "resolution: NONE",
		"ports: [{number: "+port+", name: tls, protocol: TLS}]")
}

type dependencyCase struct {
	shared, base, head string
	status             int
}

func checkDependencies(t *testing.T, cases map[string]dependencyCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			m := outageMesh{t, c.shared}
			m.expect(c.status, "", "diff", m.file(c.base), m.file(c.head), "--fail-on", recommendedCheck)
		})
	}
}

// A pod that opts out has no sidecar, whatever the labels of its namespace are (Istio pkg/kube/inject/inject.go).
func TestClientThatOptsOut(t *testing.T) {
	server := func(mode string) string {
		return appWithService("shop/api") + meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: "+mode+"}")
	}
	change := func(shared string, client meshtest.Workload, status int) dependencyCase {
		client.Name = "shop/report"
		return dependencyCase{shared, client.String(), workloadWith(client, envOf("API_URL=http://api.shop")), status}
	}
	byLabel, byAnnotation := meshtest.Workload{Labels: meshtest.NoSidecar}, meshtest.Workload{Annotations: meshtest.NoSidecar}
	ambient := meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient") + server("STRICT")
	inUnknownNamespace := func(labels string, status int) dependencyCase {
		client := meshtest.Workload{Name: "jobs/report", Labels: labels}
		return dependencyCase{ambient, client.String(), workloadWith(client, envOf("API_URL=http://api.shop")), status}
	}
	checkDependencies(t, map[string]dependencyCase{
		"might be ambient":         inUnknownNamespace(meshtest.NoSidecar, passes),
		"refuses both":             inUnknownNamespace(meshtest.NoSidecar+", istio.io/dataplane-mode: none", breaks),
		"label":                    change(server("STRICT"), byLabel, breaks),
		"annotation":               change(server("STRICT"), byAnnotation, breaks),
		"permissive server":        change(server("PERMISSIVE"), byAnnotation, passes),
		"sidecar":                  change(server("STRICT"), meshtest.Workload{}, passes),
		"no mesh, with label":      change("", byLabel, passes),
		"no mesh, with annotation": change("", byAnnotation, passes),
	})
}

// SC-7: since Istio 1.31, "~" excludes hosts.
func TestExcludedServiceOutsideTheInput(t *testing.T) {
	change := func(hosts string, status int) dependencyCase {
		sidecar := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: ["+hosts+"]}]")
		return dependencyCase{
			closedShop + sidecar, appWithEnv("shop/web"), appWithEnv("shop/web", "TAX_URL=http://tax.billing.svc.cluster.local"), status,
		}
	}
	checkDependencies(t, map[string]dependencyCase{
		"excluded":        change("'*/*', '~billing/*'", breaks),
		"omitted":         change("'./*'", breaks),
		"other exclusion": change("'*/*', '~data/*'", passes),
	})
}

func TestAddressesInConfigMaps(t *testing.T) {
	reader := func(name, fields string) string {
		return workloadWith(meshtest.Workload{Name: "shop/" + name}, fields)
	}
	takes := func(keys ...string) string {
		var items []string
		for _, key := range keys {
			items = append(items, "{name: "+key+", valueFrom: {configMapKeyRef: {name: urls, key: "+key+"}}}")
		}
		return reader("web", "env: ["+strings.Join(items, ", ")+"]")
	}
	servers := closedShop + appWithService("shop/stock") + appWithService("shop/ledger") +
		allowOnly("shop/ledger", "cluster.local/ns/shop/sa/migrate")
	both := servers + shopSettings("LEDGER_URL: 'http://ledger', STOCK_URL: 'http://stock'")
	shared := both + reader("web", readsShopSettings)
	ledgerClient := appWithEnv("shop/cart", "LEDGER_URL=http://ledger")
	stock := func(key, value string) string {
		return shopSettings("ADMIN_URL: 'http://stock', " + key + ": " + value)
	}
	checkDependencies(t, map[string]dependencyCase{
		"a renamed reader": {
			shared, reader("migrate-r41", readsShopSettings) + appWithEnv("shop/cart"),
			reader("migrate-r42", readsShopSettings) + appWithEnv("shop/cart"), passes,
		},
		"a renamed reader beside a new dependency": {
			shared, reader("migrate-r41", readsShopSettings) + appWithEnv("shop/cart"),
			reader("migrate-r42", readsShopSettings) + ledgerClient, breaks,
		},
		"a second key":        {both, takes("STOCK_URL"), takes("STOCK_URL", "LEDGER_URL"), breaks},
		"all keys":            {both, takes("STOCK_URL"), reader("web", readsShopSettings), breaks},
		"a key that works":    {both, takes("LEDGER_URL"), takes("STOCK_URL", "LEDGER_URL"), passes},
		"a key's wrong port":  {servers + reader("web", readsShopSettings), stock("A", "b"), stock("STOCK_URL", "'http://stock:81'"), breaks},
		"a default in a file": {servers + reader("web", readsShopSettings), stock("A", "b"), stock("app.ini", `"url=http://stock:81\n"`), passes},
		"an overridden key": {
			servers + reader("web", readsShopSettings+", "+envOf("STOCK_URL=http://stock")),
			stock("A", "b"), stock("STOCK_URL", "'http://stock:81'"), passes,
		},
	})
}

func TestURLWithoutAPort(t *testing.T) {
	change := func(shared string, status int, variables ...string) dependencyCase {
		return dependencyCase{closedShop + shared, appWithEnv("shop/web"), appWithEnv("shop/web", variables...), status}
	}
	const database = "DB_URL=postgres://db.example.net/pay?sslmode=require"
	checkDependencies(t, map[string]dependencyCase{
		"unregistered":       change("", breaks, database),
		"another scheme":     change("", breaks, "QUEUE_URL=amqps://mq.example.net"),
		"registered":         change(entryFor("db.example.net", "5432"), passes, database),
		"another port":       change(entryFor("db.example.net", "6432"), breaks, database),
		"port in a variable": change(entryFor("db.example.net", "6432"), passes, database, "DB_PORT=6432"),
		"port in the query":  change(entryFor("db.example.net", "6432"), passes, database+"&port=6432"),
		"port in a property": change(entryFor("db.example.net", "1533"), passes, "DB_URL=jdbc:sqlserver://db.example.net;portNumber=1533"),
		"Sentinel":           change(entryFor("db.example.net", "26379"), passes, "DB_URL=redis+sentinel://db.example.net/main"),
		"a driver":           change("", breaks, "DB_URL=postgresql+asyncpg://db.example.net/pay"),
		"mail submission":    change(entryFor("mail.example.net", "587"), passes, "MAIL_URL=smtp://mail.example.net"),
		"no mail port":       change(entryFor("mail.example.net", "443"), breaks, "MAIL_URL=smtp://mail.example.net"),
		"DNS seed list":      change(entryFor("shard-0.example.net", "27017"), passes, "DB_URL=mongodb+srv://db.example.net/pay"),
	})
}

// A Pushgateway's clients append /metrics/job/NAME to its URL.
func TestAPIBelowTheMetricsPath(t *testing.T) {
	server := meshtest.Namespaces("shop", "ops", "data") + appWithService("ops/pushgateway") +
		meshtest.Object("AuthorizationPolicy", "ops/pushgateway",
			"rules: [{from: [{source: {namespaces: [shop]}}], to: [{operation: {methods: [PUT], paths: [/metrics/*]}}]}]")
	const url = "PUSH_URL=http://pushgateway.ops"
	checkDependencies(t, map[string]dependencyCase{
		"allowed namespace": {server, "", appWithEnv("shop/backup", url), passes},
		"other namespace":   {server, "", appWithEnv("data/backup", url), breaks},
	})
}

func TestChangedLinkIsNoDependency(t *testing.T) {
	change := func(name string, status int) dependencyCase {
		return dependencyCase{
			closedShop + entryFor("*.storage.example", "443"),
			appWithEnv("shop/web", name+"=https://a.storage.example"), appWithEnv("shop/web", name+"=https://static.edge.example"), status,
		}
	}
	checkDependencies(t, map[string]dependencyCase{
		"CDN": change("CDN_URL", passes), "support": change("SUPPORT_URL", passes),
		"camel case": change("companyLogoUrl", passes), "with a suffix": change("HELP_CENTER_BASE_URL", passes),
		"bundled": change("VITE_API_URL", passes), "part of a word": change("WHATSAPP_URL", breaks),
		"invitations": change("INVITE_URL", breaks),
		"help desk":   change("HELPDESK_API_URL", breaks), "not at the end": change("SUPPORT_API_URL", breaks),
		"plural": change("FOOTER_LINKS", passes), "notice": change("PRIVACY_NOTICE_URL", passes), "form": change("SUPPORT_FORM_URL", passes),
		"platform": change("SUPPORT_PLATFORM_URL", breaks),
		"a page's WebSocket": {
			closedShop, appWithEnv("shop/web", "A=1"), appWithEnv("shop/web", "VITE_WS_URL=wss://live.edge.example"), passes,
		},
		"a server's WebSocket": {
			closedShop, appWithEnv("shop/web", "A=1"), appWithEnv("shop/web", "SUPPORT_URL=wss://live.edge.example"), breaks,
		},
		"not HTTP": {
			closedShop + entryFor("a.example.net", "5432"),
			appWithEnv("shop/web", "SUPPORT_URL=postgres://a.example.net/x"),
			appWithEnv("shop/web", "SUPPORT_URL=postgres://b.example.net/x"), breaks,
		},
		"API": change("BUCKET_URL", breaks), "issuer": change("OIDC_ISSUER", breaks),
		"a Service with a link's name": {
			closedShop + appWithService("shop/support") + appWithService("shop/tickets") +
				allowOnly("shop/tickets", "cluster.local/ns/shop/sa/agent"),
			appWithEnv("shop/web", "SUPPORT_URL=http://support.shop"), appWithEnv("shop/web", "SUPPORT_URL=http://tickets.shop"), breaks,
		},
	})
}

func TestServiceEntryForPodsOfAnOperator(t *testing.T) {
	shop := meshtest.Namespaces("shop", "login") + appWithService("shop/web")
	const operator = "---\n{apiVersion: operators.example.com/v1, kind: IdentityServer, metadata: {name: id, namespace: login}}\n"
	entry := func(app string) string {
		return meshtest.Object("ServiceEntry", "login/id", "hosts: [login.example.com]", "location: MESH_INTERNAL", "resolution: STATIC",
			"ports: [{name: tls, number: 443, protocol: TLS}]", "workloadSelector: {labels: {app: "+app+"}}")
	}
	pods := meshtest.Workload{Name: "login/server"}.String()
	checkDependencies(t, map[string]dependencyCase{
		"new entry":       {shop + operator, "", entry("server"), passes},
		"no operator":     {shop + pods, "", entry("gallery"), breaks},
		"edited selector": {shop + operator + pods, entry("server"), entry("gallery"), breaks},
		"removed pods":    {shop + operator + entry("server"), pods, "", breaks},
	})
}

func TestWiderPolicyIsListedOnceInAmbientMode(t *testing.T) {
	const ambient = "istio.io/dataplane-mode: ambient"
	m := outageMesh{t, meshtest.Namespace("shop", ambient) + meshtest.Namespace("books", ambient) + appWithService("shop/web")}
	policy := func(namespaces string) string {
		return m.file(meshtest.Object("AuthorizationPolicy", "books/ledger", "selector: {matchLabels: {app: ledger}}",
			"rules: [{from: [{source: {namespaces: ["+namespaces+"]}}]}]"))
	}
	const texts = "jsonpath={.reasons[*].text}"
	status, stdout, _ := run(t, "diff", policy("shop"), policy("shop, data"), "--fail-on", recommendedCheck, "-o", texts)
	if status != passes || strings.Count(stdout, "can only allow more") != 1 {
		t.Errorf("exit code %d: %s", status, stdout)
	}
}
