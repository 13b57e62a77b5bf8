package plugin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// webCallsCart returns the metrics of some days in which shop/web and shop/cart were scraped, with more lines for Metrics.Add.
func webCallsCart(days int, more ...string) string {
	m := &meshtest.Metrics{Today: time.Now().UTC()}
	m.Scraped("shop/web", days)
	m.Scraped("shop/cart", days)
	m.Call("shop/web", "shop/cart", days)
	m.Call("shop/web", "shop/cart", days, "request_protocol=tcp")
	m.Add(more...)
	return m.String()
}

func webAndCart() string {
	return meshtest.Namespaces("shop") + httpServer("shop/web") + httpServer("shop/cart")
}

func externalHost(name string) string {
	return meshtest.Object("ServiceEntry", "egress/"+name,
		"hosts: ["+name+".example], resolution: DNS, ports: [{name: tls, number: 443, protocol: TLS}]")
}

func TestWhatShowsUse(t *testing.T) {
	const fromWeb = "rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]"
	const monitor = `---
{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: agent, namespace: shop},
  spec: {selector: {}, namespaceSelector: {matchNames: [infra]}, endpoints: [{port: http}]}}
`
	const capturesNothing = `traffic.sidecar.istio.io/includeOutboundIPRanges: ""`
	policy := func(namespace string, spec ...string) string {
		return meshtest.Object("AuthorizationPolicy", namespace+"/allow", spec...)
	}
	prometheus := func(annotations string) string {
		return monitor + meshtest.Workload{Name: "shop/prometheus", Annotations: annotations}.String()
	}
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	for name, c := range map[string]struct {
		added, call string
		isUsed      bool
	}{
		"nothing":                      {},
		"policy for the mesh":          {added: policy("istio-system", fromWeb)},
		"root policy with a selector":  {added: policy("istio-system", "selector: {matchLabels: {app: agent}}", fromWeb)},
		"policy for the namespace":     {added: policy("infra", "selector: {}", fromWeb)},
		"policy for client and server": {added: policy("infra", "selector: {matchLabels: {app: agent}}", fromWeb), isUsed: true},
		"scrape through the sidecar":   {added: prometheus(""), isUsed: true},
		"scrape without the sidecar":   {added: prometheus(capturesNothing)},
		"scrape on an excluded port":   {added: prometheus(`traffic.sidecar.istio.io/excludeOutboundPorts: "80"`)},
		"another port is excluded":     {added: prometheus(`traffic.sidecar.istio.io/excludeOutboundPorts: "81"`), isUsed: true},
		"the scraper's sidecar saw it": {added: prometheus(capturesNothing), call: "shop/prometheus infra/agent 20", isUsed: true},
		"Sidecar excludes it":          {added: sidecar("'*/*', '~infra/agent.infra.svc.cluster.local'")},
		"Sidecar imports it":           {added: sidecar("'./*', infra/agent.infra.svc.cluster.local"), isUsed: true},
	} {
		mesh := webAndCart() + meshtest.Namespaces("infra") + httpServer("infra/agent") + c.added
		got, usage := unusedResources(t, mesh, webCallsCart(20, c.call))
		if slices.Contains(got, "infra/agent") == c.isUsed || usage.NotMarked != "" {
			t.Errorf("%s: the unused services are %v, with %+v", name, got, usage)
		}
	}
}

func cronJob(container string) string {
	return `---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: settle, namespace: shop}, spec: {schedule: "0 3 * * *",
  jobTemplate: {spec: {template: {metadata: {labels: {app: settle}}, spec: {containers: [{name: app, ` + container + `}]}}}}}}
`
}

// runningMesh returns the manifests with their pods, as a cluster has them.
func runningMesh(t *testing.T, manifests string) string {
	t.Helper()
	status, text, stderr := run(t, "complete", "-f", saveText(t, "mesh.yaml", manifests))
	if status != 0 {
		t.Fatal(stderr)
	}
	return text
}

// The CronJob has no pod, was never scraped, and has the address of tax.example in a ConfigMap.
func TestClusterAndSnapshotHaveTheSameMarks(t *testing.T) {
	const config = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: settle, namespace: shop}, data: {URL: 'https://tax.example'}}\n"
	objects := runningMesh(t, webAndCart()+externalHost("tax")+externalHost("fax")) +
		cronJob("image: settle, envFrom: [{configMapRef: {name: settle}}]") + config
	scope := []string{"scope", "-ojson", "--traffic", saveText(t, "traffic.json", webCallsCart(20))}
	snapshot := filepath.Join(t.TempDir(), "mesh.snap")
	_, live, liveErrors, _ := onClusterOf(t, objects, nil, scope...)
	if status, _, stderr := run(t, "snapshot", "-o", snapshot); status != 0 {
		t.Fatal(stderr)
	}
	_, saved, savedErrors := run(t, append(scope, "-f", snapshot)...)
	for input, text := range map[string]string{"cluster": live, "snapshot": saved} {
		var report result.Audit
		if err := json.Unmarshal([]byte(text), &report); err != nil {
			t.Fatal(input, err, liveErrors, savedErrors)
		}
		var marked []string
		for _, s := range report.Services {
			if s.Unused {
				marked = append(marked, s.Ref.Name)
			}
		}
		slices.Sort(marked)
		if !slices.Equal(marked, []string{"fax", "web"}) || report.Usage.PossibleClients != 1 || len(report.Proxies) != 2 {
			t.Errorf("%s: marked %v for %d proxies, with %+v", input, marked, len(report.Proxies), report.Usage)
		}
	}

	forbid := func(w http.ResponseWriter, r *http.Request, _ int) bool {
		return r.URL.Path == "/api/v1/configmaps" && apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "forbidden")
	}
	for _, args := range [][]string{scope, {"scope"}} {
		status, _, stderr, _ := onClusterOf(t, objects, forbid, args...)
		if hasTraffic := len(args) > 1; status != 0 || strings.Contains(stderr, "ConfigMaps were not read") != hasTraffic {
			t.Errorf("%v without the role for ConfigMaps: exit code %d\n%s", args, status, stderr)
		}
	}
}

func TestEastWestGatewayExplainsMissingMarks(t *testing.T) {
	const pods = `selector: {matchLabels: {app: in}}, template: {spec: {containers: [{name: istio-proxy, image: auto}]},
  metadata: {labels: {app: in}, annotations: {inject.istio.io/templates: gateway}}}`
	const server = `servers: [{port: {number: 15443, name: tls, protocol: TLS}, hosts: ["%s"], tls: {mode: AUTO_PASSTHROUGH}}]`
	const reason = "other networks can call 1 service with no known client through the east-west gateway shop/in"
	for exposed, want := range map[string]struct {
		unused []string
		reason string
	}{
		"*.local":                     {[]string{"egress/fax"}, reason},
		"cart.shop.svc.cluster.local": {[]string{"egress/fax", "shop/web"}, ""},
	} {
		mesh := webAndCart() + externalHost("fax") + meshtest.Object("Deployment", "shop/in", pods) +
			meshtest.Object("Gateway", "shop/cross-network", "selector: {app: in}", fmt.Sprintf(server, exposed))
		if got, usage := unusedResources(t, mesh, webCallsCart(20)); !slices.Equal(got, want.unused) || usage.NotMarked != want.reason {
			t.Errorf("the Gateway exposes %s: got %v with %+v", exposed, got, usage)
		}
	}
}

func TestScopeAdvisesACommandThatWorks(t *testing.T) {
	mesh := saveText(t, "mesh.yaml", webAndCart())
	advised := regexp.MustCompile(`run:\s+kubectl mesh-audit (suggest .*)`)
	for name, c := range map[string]struct {
		traffic, flags string
		keepsTraffic   bool
	}{
		"fitting data":             {traffic: webCallsCart(20), keepsTraffic: true},
		"three days":               {traffic: webCallsCart(3)},
		"another mesh":             {traffic: "namespace,workload,host\nother,app,db.other\n"},
		"another mesh, and -n":     {traffic: "namespace,workload,host\nother,app,db.other\n", flags: "-n shop"},
		"fitting data, and -n too": {traffic: webCallsCart(20), flags: "-n shop", keepsTraffic: true},
	} {
		args := append([]string{"scope", "-f", mesh, "--traffic", saveText(t, "traffic", c.traffic)}, strings.Fields(c.flags)...)
		_, stdout, stderr := run(t, args...)
		match := advised.FindStringSubmatch(stdout)
		if match == nil || strings.Contains(match[1], "--traffic") != c.keepsTraffic {
			t.Errorf("%s: wrong advice:\n%s%s", name, stdout, stderr)
			continue
		}
		if status, _, stderr := run(t, strings.Fields(strings.ReplaceAll(match[1], "'", ""))...); status != 0 {
			t.Errorf("%s: %s exits with %d:\n%s", name, match[1], status, stderr)
		}
	}
}

func TestUnusedAdviceInAmbientMode(t *testing.T) {
	mesh := meshtest.Namespace("shop", meshtest.Ambient) + httpServer("shop/web") + httpServer("shop/cart")
	traffic := saveText(t, "traffic.csv", "namespace,workload,host\nshop,web,cart\n")
	_, stdout, stderr := run(t, "scope", "-f", saveText(t, "mesh.yaml", mesh), "--traffic", traffic, "--by", "resource")
	if !strings.Contains(stdout, "Only discoverySelectors hide it") || strings.Contains(stdout, "exportTo") {
		t.Errorf("want only the setting that ztunnel honors:\n%s%s", stdout, stderr)
	}
}
