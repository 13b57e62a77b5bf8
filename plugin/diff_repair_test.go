package plugin_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var sourceLocation = regexp.MustCompile(` \(\S+:\d+\)`)

// failedReport returns the text of a failed check on one line, without the locations.
func failedReport(t *testing.T, before, after string) string {
	t.Helper()
	status, output := diffManifests(t, registryOnlyMesh+before, registryOnlyMesh+after, "--fail-on", "unreachable")
	if status != 1 {
		t.Fatalf("exit status %d, want 1\n%s", status, output)
	}
	return sourceLocation.ReplaceAllString(strings.Join(strings.Fields(output), " "), "")
}

func workerCalling(url string) string { return workerKinds["Deployment"](withEnv("URL", url)) }

func consoleCalling(url string) string {
	return strings.ReplaceAll(workerCalling(url), "worker", "console")
}

func stockPolicy(rules ...string) string {
	return meshtest.Object("AuthorizationPolicy", "data/stock", "selector: {matchLabels: {app: stock}}",
		"rules: ["+strings.Join(rules, ", ")+"]")
}

func ruleFor(account, operation string) string {
	return "{from: [{source: {serviceAccounts: [shop/" + account + "]}}], to: [{operation: {" + operation + "}}]}"
}

func TestRepairCopiesSharedLimits(t *testing.T) {
	admin, reader := ruleFor("console", "paths: [/admin/*]"), ruleFor("a", "methods: [GET]")
	health, api := ruleFor("probe", "methods: [GET], paths: [/healthz]"), ruleFor("web", "paths: [/api/*]")
	for name, c := range map[string]struct{ policy, path, want string }{
		"not an administrator's": {stockPolicy(admin, reader), "", `but only with methods GET\..*operation: \{methods: \[GET\], ports`},
		"only an administrator":  {stockPolicy(admin), "", `operation: \{notPaths: \[/admin/\*\], ports`},
		"not a probe's":          {stockPolicy(health, api), "", `operation: \{paths: \[/api/\*\], ports`},
		"only a probe":           {stockPolicy(health), "", `operation: \{ports`},
		"different limits":       {stockPolicy(reader, ruleFor("b", "methods: [PUT]")), "", `No repair .* have different limits`},
		"the URL's path":         {stockPolicy(api), "/api/v1", `operation: \{paths: \[/api/\*\], ports`},
		"a template":             {stockPolicy(ruleFor("web", "paths: ['/api/{**}']")), "/api/v1/", `apply the patch.*paths /api/\{\*\*\}`},
		"a suffix":               {stockPolicy(ruleFor("web", "paths: ['*/charge']")), "/api", `apply the patch.*paths \*/charge`},
		"an API named live":      {stockPolicy(ruleFor("web", "paths: [/api/live/*]")), "", `operation: \{paths: \[/api/live/\*\], ports`},
		"only a known caller's management API": {
			stockPolicy(ruleFor("console", "paths: [/api/management/*]")) + consoleCalling("http://stock.data"), "",
			`No repair .* allows only paths /api/management/\*`,
		},
		"another path": {stockPolicy(api), "/reports", `No repair .* has a path that the other clients`},
	} {
		t.Run(name, func(t *testing.T) {
			expectText(t, failedReport(t, c.policy, c.policy+workerCalling("http://stock.data"+c.path)), c.want)
		})
	}
}

func TestReportMasksThePathOfAURL(t *testing.T) {
	policy := stockPolicy(ruleFor("web", "paths: [/api/*]"))
	report := failedReport(t, policy, policy+workerCalling("http://stock.data/api/push/alerts"))
	expectText(t, report, `dependency on stock.data cannot`, `GET http://stock.data/api/REDACTED/REDACTED`, `!alerts`)
}

func TestRepairIsNeverTooWide(t *testing.T) {
	worker := workerCalling("http://stock.data")
	everything := meshtest.Object("AuthorizationPolicy", "data/all", "rules: [{from: [{source: {namespaces: [tools]}}]}]")
	unnamed := strings.Replace(worker, "serviceAccountName: worker", "serviceAccountName: default", 1)
	entry := meshtest.Object("ServiceEntry", "shop/rates", "hosts: [api.currency.example.com], resolution: DNS",
		"ports: [{number: 443, name: tls, protocol: TLS}]")
	for name, c := range map[string]struct {
		before, added string
		want          []string
	}{
		"policy of a namespace": {everything, worker, []string{`name: worker-to-stock-`, `selector: \{matchLabels: \{app: stock\}\}`}},
		"default account": {everything + stockPolicy(ruleFor("web", "methods: [GET]")), unnamed,
			[]string{`Allow only these requests in AuthorizationPolicy data/stock`, `uses the default service account`, `!To keep`}},
		"misspelled host": {entry, workerCalling("https://api.curency.example.com"), []string{`might be a misspelling`, `!To keep`}},
		"short name of a Service": {meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]"), worker,
			[]string{`edits Sidecar shop/default`, `!kind: ServiceEntry`}},
		"TCP host": {"", workerCalling("postgres://db.example.com:5432"), []string{`Add a ServiceEntry for db.example.com`, `!To keep`}},
	} {
		t.Run(name, func(t *testing.T) { expectText(t, failedReport(t, c.before, c.before+c.added), c.want...) })
	}
}

func TestRepairExportsRouteToItsGateway(t *testing.T) {
	gateway := meshtest.GatewayWorkload("ops/ingress") + meshtest.Object("Service", "ops/ingress", "type: LoadBalancer",
		"selector: {app: ingress}, ports: [{name: http, port: 80, targetPort: 8080}]") +
		meshtest.Object("Gateway", "ops/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")
	route := meshtest.Object("VirtualService", "shop/site", "hosts: [shop.example.com], gateways: [ops/public], exportTo: [.]",
		"http: [{route: [{destination: {host: web}}]}]")
	expectText(t, failedReport(t, gateway, gateway+route),
		`edits VirtualService shop/site\. The check passes with it.* \+spec: .*exportTo: \[\., ops\]`)
}

func TestRepairRemovesRouteOfDeletedCanary(t *testing.T) {
	routes := meshtest.Object("DestinationRule", "data/stock", "host: stock",
		"subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: v2}}]") +
		meshtest.Object("VirtualService", "data/stock", "hosts: [stock], http: [{match: [{headers: {canary: {exact: 'on'}}}], "+
			"route: [{destination: {host: stock, subset: v2}}]}, {route: [{destination: {host: stock, subset: v1}}]}]") +
		workerCalling("http://stock.data")
	canary := meshtest.Workload{Name: "data/stock-v2"}.String()
	expectText(t, failedReport(t, routes+canary, routes),
		`\+spec: \{hosts: \[stock\], http: \[\{route: \[\{destination: \{host: stock, subset: v1\}\}\]\}\]\}`)
	expectText(t, failedReport(t, routes+canary, routes+meshtest.Workload{Name: "data/stock-v3"}.String()), `!To keep`)
}

func TestRepairSendsNothingToIdleDestination(t *testing.T) {
	routes := meshtest.Object("DestinationRule", "data/stock", "host: stock",
		"subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: v2}}]") +
		meshtest.Object("VirtualService", "data/stock", "hosts: [stock], http: [{route: ["+
			"{destination: {host: stock, subset: v1}, weight: 0}, {destination: {host: stock, subset: v2}, weight: 100}]}]") +
		workerCalling("http://stock.data")
	expectText(t, failedReport(t, routes+meshtest.Workload{Name: "data/stock-v2"}.String(), routes), `whose weight is 0`, `!To keep`)
}

func TestRepairKeepsDenialsOfRenamedAccount(t *testing.T) {
	worker := workerCalling("http://stock.data")
	renamed := strings.Replace(worker, "serviceAccountName: worker", "serviceAccountName: jobs", 1)
	deny := func(rule string) string {
		return stockPolicy(ruleFor("worker", "methods: [GET]")) +
			meshtest.Object("AuthorizationPolicy", "data/no-admin", "action: DENY, rules: ["+rule+"]")
	}
	bySource := deny(ruleFor("worker", "paths: [/admin]"))
	expectText(t, failedReport(t, bySource+worker, bySource+renamed),
		`\+spec: \{action: DENY, rules: \[\{from: \[\{source: \{serviceAccounts: \[shop/worker, shop/jobs\]`,
		`\+spec: \{selector: [^+]*serviceAccounts: \[shop/worker, shop/jobs\]`)
	byCondition := deny("{to: [{operation: {paths: [/admin]}}], when: [{key: source.principal, values: [cluster.local/ns/shop/sa/worker]}]}")
	expectText(t, failedReport(t, byCondition+worker, byCondition+renamed), `would also open other access`, `!To keep`)
}

func TestRepairedRenameHasNoWarning(t *testing.T) {
	worker := workerCalling("http://stock.data")
	renamed := strings.Replace(worker, "serviceAccountName: worker", "serviceAccountName: jobs", 1)
	allowing := func(accounts ...string) string {
		principals := "cluster.local/ns/shop/sa/" + strings.Join(accounts, ", cluster.local/ns/shop/sa/")
		return registryOnlyMesh + stockPolicy("{from: [{source: {principals: ["+principals+"]}}]}")
	}
	status, output := diffManifests(t, allowing("worker")+worker, allowing("worker", "jobs")+renamed, "--fail-on", "lost,finding")
	if status != 0 || strings.Contains(output, "403") {
		t.Errorf("exit status %d\n%s", status, output)
	}
	_, output = diffManifests(t, allowing("worker")+worker, allowing("worker", "wroker")+worker, "--fail-on", "lost", "--all")
	expectText(t, output, `warning\[MA1017\]`)
}

func TestRepairAdmitsNoExcludedClient(t *testing.T) {
	for exception, want := range map[string]string{
		"notPrincipals: [cluster.local/ns/shop/sa/worker]":   `a rule excludes shop/worker by name`,
		"notServiceAccounts: [shop/worker]":                  `a rule excludes shop/worker by name`,
		"serviceAccounts: [a], notServiceAccounts: [worker]": `To keep the change`, // that account is in the policy's namespace
		"notNamespaces: ['sh*']":                             `a rule excludes shop/worker by name`,
		"namespaces: [tools], notPrincipals: ['*/sa/web']":   `To keep the change`,
	} {
		policy := stockPolicy("{from: [{source: {" + exception + "}}]}")
		expectText(t, failedReport(t, policy, policy+workerCalling("http://stock.data")), want)
	}
}

func TestRepairAdmitsClientOfStatefulSet(t *testing.T) {
	server := customResource("apps/v1", "StatefulSet", "data/queue", "serviceName: queue, replicas: 3, "+
		"selector: {matchLabels: {app: queue}}, "+
		"template: {metadata: {labels: {app: queue}}, spec: {containers: [{name: app, image: app}]}}") +
		meshtest.Object("Service", "data/queue", "clusterIP: None, selector: {app: queue}, ports: [{name: tcp, port: 9092}]") +
		meshtest.Object("AuthorizationPolicy", "data/queue", "selector: {matchLabels: {app: queue}}",
			"rules: [{from: [{source: {serviceAccounts: [shop/web]}}]}]")
	for _, host := range []string{"queue", "queue-1.queue"} {
		client := workerCalling(host + ".data.svc.cluster.local:9092")
		expectText(t, failedReport(t, server, server+client), `apply the patch`, `lets shop/worker reach data/queue on port 9092`)
	}
}

func TestRepairRestoresNoRetiredHost(t *testing.T) {
	entry := meshtest.Object("ServiceEntry", "data/rates", "hosts: [rates.example.com], resolution: DNS",
		"ports: [{number: 443, name: tls, protocol: TLS}]")
	expectText(t, failedReport(t, entry, workerCalling("https://rates.example.com")), `the change itself removes`, `!To keep`)
}

func TestCapturedHostNamesTheServiceEntry(t *testing.T) {
	entry := func(name, fields string) string {
		return meshtest.Object("ServiceEntry", "shop/"+name, fields, "ports: [{number: 5432, name: tcp, protocol: TCP}]")
	}
	capturing := entry("old", "hosts: [old.example.com], resolution: DNS")
	client := workerCalling("postgres://ledger.example.com:5432")
	expectText(t, failedReport(t, capturing, capturing+client), `If ledger.example.com replaces the host of ServiceEntry shop/old`)

	for name, advised := range map[string]string{
		"replaced": entry("old", "hosts: [ledger.example.com], resolution: DNS"),
		"separate": entry("old", "hosts: [old.example.com], resolution: NONE, addresses: [10.8.0.0/24]") +
			entry("ledger", "hosts: [ledger.example.com], resolution: NONE, addresses: [10.9.0.0/24]"),
	} {
		status, output := diffManifests(t, registryOnlyMesh+advised, registryOnlyMesh+advised+client, "--fail-on", "unreachable")
		if status != 0 {
			t.Errorf("%s: exit status %d, want 0\n%s", name, status, output)
		}
	}
}

func TestRepairStatesReachOfRootSidecar(t *testing.T) {
	sidecar := meshtest.Object("Sidecar", "istio-system/default", "egress: [{hosts: [./*]}]")
	expectText(t, failedReport(t, sidecar, sidecar+workerCalling("http://stock.data.svc.cluster.local")),
		`edits Sidecar istio-system/default.*in all namespaces`)
}

func TestBlockedConnectionNamesOwnPolicyFirst(t *testing.T) {
	policy := func(name, selector, rule string) string {
		return customResource("networking.k8s.io/v1", "NetworkPolicy", name,
			"podSelector: {"+selector+"}, policyTypes: [Egress], egress: ["+rule+"]")
	}
	mesh := registryOnlyMesh + workerCalling("http://stock.data") +
		policy("shop/allow-dns", "", "{ports: [{port: 53, protocol: UDP}, {port: 53}]}") +
		policy("shop/istiod", "", "{ports: [{port: 15012}]}")
	first := regexp.MustCompile(`NetworkPolicy shop/(\S+)`)
	for manifests, want := range map[string]string{
		mesh: "istiod",
		mesh + policy("shop/worker", "matchLabels: {app: worker}", "{ports: [{port: 5432}]}"): "worker",
	} {
		output := outputOf(t, manifests, "explain", "shop/worker", "http://stock.data")
		if got := first.FindStringSubmatch(output); got == nil || got[1] != want {
			t.Errorf("want NetworkPolicy shop/%s first\n%s", want, output)
		}
	}
}

func TestRemovedHostAsksForConfirmation(t *testing.T) {
	old := httpServer("data/old")
	client := workerCalling("http://old.data")
	expectText(t, failedReport(t, old, ""), `old.data \(no known client\)`, `Next: No client is known .* accept the change`)
	expectText(t, failedReport(t, old+client, client), `The old address is still used by Deployment shop/worker`, `!No client is known`)
}

func TestSubsetWithoutEndpointsIsDefined(t *testing.T) {
	mesh := registryOnlyMesh +
		meshtest.Object("ServiceEntry", "shop/rates", "hosts: [rates.example], resolution: DNS",
			"ports: [{number: 80, name: http, protocol: HTTP}]") +
		meshtest.Object("VirtualService", "shop/rates", "hosts: [rates.example]",
			"http: [{route: [{destination: {host: rates.example, subset: a}}]}]") +
		meshtest.Object("DestinationRule", "shop/rates", "host: rates.example, subsets: [{name: a, labels: {version: v1}}]")
	expectText(t, outputOf(t, mesh, "lint"), `error\[MA1006\].*version=v1`, `!MA1004`)
	expectText(t, outputOf(t, mesh, "explain", "shop/web", "http://rates.example"), `no endpoint has the labels of subset a`, `!no subset`)
}

func TestRouteToAssumedServiceIsNoSuccess(t *testing.T) {
	gateway := meshtest.Object("Gateway", "edge/public", "selector: {istio: ingressgateway}",
		"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")
	route := meshtest.Object("VirtualService", "shop/web", "hosts: [shop.example.com], gateways: [edge/public]",
		"http: [{route: [{destination: {host: web.other.svc.cluster.local, port: {number: 80}}}]}]")
	for _, format := range []string{"text", "markdown", "github", "html"} {
		_, output := diffManifests(t, gateway, gateway+route, "-o", format)
		expectText(t, output, `which\s+is\s+not\s+in\s+the\s+input|now routed to assumed Services`, `!now succeed`)
	}
}
