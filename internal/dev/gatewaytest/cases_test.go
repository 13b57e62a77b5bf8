package gatewaytest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var apps = meshtest.Namespaces("shop") + backend("web") + backend("api")

func backend(name string) string {
	return workload("shop/"+name) + meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}", "ports: [{name: http, port: 8080}]")
}

// route leads from the Gateway edge/public to a backend.
func route(name string, fields ...string) string {
	return meshtest.Object("VirtualService", "shop/"+name, append(fields,
		"hosts: ["+name+".example.com]", "gateways: [edge/public]", "http: [{route: [{destination: {host: "+name+"}}]}]")...)
}

func exported(name, namespace string) string { return route(name, "exportTo: ["+namespace+"]") }

func webPolicy(fields ...string) string {
	return meshtest.Object("AuthorizationPolicy", "shop/web", append(fields, "selector: {matchLabels: {app: web}}")...)
}

func allowing(source string) string {
	return webPolicy("rules: [{from: [{source: {" + source + "}}]}]")
}

func webIngress(rules string) string {
	return meshtest.Object("NetworkPolicy", "shop/web", "podSelector: {matchLabels: {app: web}}", "ingress: ["+rules+"]")
}

func publicGateway(port string) string {
	return meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}",
		"servers: [{port: {number: "+port+", name: http, protocol: HTTP}, hosts: ['*.example.com']}]")
}

func gatewayPods(name string) string {
	const labels = "{metadata: {labels: {"
	return strings.Replace(meshtest.GatewayWorkload(name), labels, labels+"sidecar.istio.io/inject: 'true', ", 1)
}

func balancer(name, ports string) string {
	return meshtest.Object("Service", "edge/"+name, "type: LoadBalancer", "selector: {app: ingress}", "ports: [{name: http, "+ports+"}]")
}

func patch(container string) string {
	return meshtest.Object("Deployment", "outer/ingress", "selector: {matchLabels: {app: ingress}}",
		"template: {metadata: {labels: {app: ingress}}, spec: {containers: [{name: istio-proxy, "+container+"}]}}")
}

func TestRule(t *testing.T) {
	web, api := route("web"), route("api")
	pods := gatewayPods("edge/ingress")
	daemons := strings.NewReplacer("kind: Deployment", "kind: DaemonSet", "replicas: 1, ", "").Replace(pods)
	conflict := exported("web", "outer") + exported("api", "retired")
	wrongPort := strings.Replace(web, "host: web", "host: web, port: {number: 81}", 1)
	fromDMZ := "{from: [{namespaceSelector: {matchLabels: {zone: dmz}}}]}"
	metrics := "{ports: [{port: 9090}]}"
	byPath := "rules: [{to: [{operation: {paths: [/public]}}]}, " +
		"{from: [{source: {namespaces: [shop, edge]}}], to: [{operation: {paths: ['/*']}}]}]"
	neighbor := strings.NewReplacer("public", "internal", "example.com", "example.org").Replace(publicGateway("80"))
	tuned := publicGateway("80") + patch("resources: {limits: {memory: 2Gi}}")
	generated := strings.Replace(meshtest.Object("Gateway", "mesh-edge/other", "gatewayClassName: istio",
		"listeners: [{name: http, port: 80, protocol: HTTP}]"), "networking.istio.io", "gateway.networking.k8s.io", 1)
	checkCases(t, []testCase{
		{"first route", "", web, passes, "now succeed"},
		{"committed pods", web + balancer("ingress", "port: 80"), web + balancer("ingress", "port: 80") + pods, passes, ""},
		{"committed pods lose their Service", web + balancer("ingress", "port: 80"), web + pods, incomplete, "load balancer loses a port"},
		{"broken first route", "", wrongPort, fails, "web.example.com"},
		{"first route beside the pods", pods + balancer("ingress", "port: 80"), pods + balancer("ingress", "port: 80") + web, passes, ""},
		{"first route beside a generated gateway", generated, generated + web, passes, ""},
		{"deleted route of a hidden Service", publicGateway("80") + balancer("mqtt", "port: 1883") + web,
			publicGateway("80") + balancer("mqtt", "port: 1883"), fails, "web.example.com"},
		{"private first route", "", exported("web", "."), fails, "not exported"},
		{"misspelled Gateway", web, web + strings.Replace(api, "public", "pubilc", 1), fails, "pubilc"},

		{"narrowing", web, exported("web", "outer"), incomplete, "only with some gateways"},
		{"narrowing in a renamed route", web, strings.Replace(exported("web", "outer"), "name: web}", "name: site}", 1), incomplete, ""},
		{"confirmed narrowing", web + exported("api", "outer"), exported("web", "outer") + exported("api", "outer"), passes, ""},
		{"another namespace than before", exported("web", "outer"), exported("web", "inner"), fails, "web.example.com"},

		{"new route beside a broken one", exported("api", "retired"), conflict, incomplete, "routes disagree"},
		{"edit beside a broken route", web + exported("api", "retired"), conflict, incomplete, "web.example.com"},
		{"deleting the first disputed route", conflict, exported("api", "retired"), incomplete, "routes disagree"},
		{"deleting the second disputed route", conflict, exported("web", "outer"), incomplete, "routes disagree"},
		{"deleting an undisputed route", conflict + backend("docs") + route("docs"), conflict + backend("docs"), fails, "docs.example.com"},
		{"timeout on a disputed route", conflict, strings.ReplaceAll(conflict, "http: [{", "http: [{timeout: 5s, "), passes, ""},

		{"principal with a suffix", web + allowing("principals: ['*/sa/front']"), allowing("principals: ['*/sa/front']"), fails, ""},
		{"wider principal", web + allowing("principals: [cluster.local/ns/outer/sa/front]"),
			web + allowing("principals: ['cluster.local/ns/outer/*']"), passes, ""},
		{"narrower principal", web + allowing("principals: ['cluster.local/ns/outer/*']"),
			web + allowing("principals: ['cluster.local/ns/outer/sa/front-*']"), incomplete, ""},
		{"denying the other namespaces", web, web + webPolicy("action: DENY", "rules: [{from: [{source: {notNamespaces: [shop, edge]}}]}]"),
			incomplete, "only with some gateways"},
		{"denying another client", web, web + webPolicy("action: DENY", "rules: [{from: [{source: {namespaces: [batch]}}]}]"), passes, ""},
		{"policy for some paths", web, web + webPolicy(byPath), incomplete, "only with some gateways"},
		{"namespace label", web + webIngress(fromDMZ), webIngress(fromDMZ), fails, "web.example.com"},
		{"open port for metrics", web + webIngress(fromDMZ+", "+metrics), web + webIngress(metrics), fails, "web.example.com"},

		{"port of a hidden Service", web + publicGateway("80"), web + publicGateway("8000"), incomplete, "from port 80 to 8000"},
		{"port of a known Service", web + publicGateway("80") + balancer("nlb", "port: 80"),
			web + publicGateway("8080") + balancer("nlb", "port: 80"), fails, "web.example.com"},
		{"committed Gateway beside another", web + neighbor, web + neighbor + strings.Replace(publicGateway("80"), "*.", "www.", 1),
			incomplete, "does not serve every host"},
		{"committed DaemonSet", web + publicGateway("80"), web + publicGateway("80") + daemons, passes, ""},
		{"committed pods that a route excludes", exported("web", "outer") + publicGateway("80"),
			exported("web", "outer") + publicGateway("80") + pods, incomplete, "added gateway pods"},
		{"partial Deployment", tuned + web, tuned, fails, "gateway outer/ingress"},
		{"added partial Deployment", web + publicGateway("80"), web + tuned, passes, "can only patch"},
		{"edited partial Deployment", tuned + web, publicGateway("80") + patch("env: [{name: A, value: b}]") + web, incomplete, "can only patch"},
	})
}

// testCase has the manifests beside apps, and the exit code and a text of their comparison.
type testCase struct {
	name, base, head string
	want             int
	text             string
}

func checkCases(t *testing.T, cases []testCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			status, report := diff(t, apps+c.base, apps+c.head, "--all")
			if status != c.want || !strings.Contains(strings.Join(strings.Fields(report), " "), c.text) {
				t.Errorf("exit code %d, want %d and %q:\n%s", status, c.want, c.text, report)
			}
		})
	}
}

func TestOverlays(t *testing.T) {
	web, narrowed := write(t, route("web")), write(t, exported("web", "outer"))
	for _, args := range [][]string{{"--base", write(t, apps+route("web")), "-f", narrowed}, {"--on", write(t, apps), web, narrowed}} {
		status, report := run(t, append([]string{"diff", "--fail-on", "lost"}, args...)...)
		if status != incomplete || !strings.Contains(report, "only with some gateways") {
			t.Errorf("%s: exit code %d:\n%s", args[0], status, report)
		}
	}
}

func TestInstalledGatewayIsTheOnlyOneCounted(t *testing.T) {
	base := apps + istiod + gatewayPods("outer/ingress") +
		strings.Replace(publicGateway("80"), "edge, name: public", "outer, name: main", 1)
	_, report := diff(t, base, base+route("web"), "--all")
	report = strings.Join(strings.Fields(report), " ")
	for _, text := range []string{"3 proxies is unchanged", "1 assumed gateway changes", "outer/main in the input accepts web.example"} {
		if !strings.Contains(report, text) || strings.Contains(report, "now succeed") {
			t.Errorf("want %q and no success in:\n%s", text, report)
		}
	}
	if status, _ := run(t, "diff", write(t, base), write(t, base+route("web"))); status != fails {
		t.Errorf("without --fail-on, the difference has exit code %d", status)
	}
}

// run checks each output.
func TestReportsShowNoInventedLabel(t *testing.T) {
	closed := apps + route("web") + webIngress("{from: [{podSelector: {}}]}") + route("api")
	for _, format := range []string{"text", "json", "html"} {
		diff(t, apps+route("web"), closed, "-o", format)
		run(t, "scope", "-f", write(t, closed+publicGateway("80")), "-o", format)
	}
	run(t, "scope", "-f", write(t, closed), "--host", "api.shop.svc.cluster.local", "-o", "json")
	run(t, "lint", "-f", write(t, closed+publicGateway("80")), "-o", "json")
}

func TestAcceptanceSurvivesARenamedGateway(t *testing.T) {
	tcp := meshtest.Object("VirtualService", "shop/db", "hosts: ['*']", "gateways: [edge/public]",
		"tcp: [{match: [{port: 5432}], route: [{destination: {host: db}}]}]")
	apps := apps + strings.Replace(backend("db"), "name: http", "name: tcp", 1)
	for name, deleted := range map[string]string{"HTTP": route("web"), "TCP": tcp} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			diff(t, apps+deleted, apps, "--accepted", "accepted", "--accept", "retired")
			file := filepath.Join("accepted", "retired.yaml")
			written, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for client, want := range map[string]int{"istio-system/earlier": passes, "shop/api": fails} {
				namespace, workload, _ := strings.Cut(client, "/")
				text := regexp.MustCompile(`edge/[a-z*]+`).ReplaceAllString(string(written), client)
				if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "public.edge", workload+"."+namespace)), 0o600); err != nil {
					t.Fatal(err)
				}
				if status, report := diff(t, apps+deleted, apps, "--accepted", "accepted"); status != want {
					t.Errorf("from %s: exit code %d, want %d:\n%s\n%s", client, status, want, written, report)
				}
			}
		})
	}
}
