package plugin_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const monitoringAPI = "monitoring.coreos.com/v1"

var strictShop = meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")

// The expected results follow from relabel_config and kubernetes_sd_config in Prometheus's configuration reference.
func TestCatchAllMonitor(t *testing.T) {
	m := newOutageMesh(t)
	pay := func(annotations string) string {
		service := meshtest.Object("Service", "shop/pay", "selector: {app: pay}", "ports: [{name: http-metrics, port: 9090}]")
		return meshtest.Workload{Name: "shop/pay"}.String() + meshtest.Annotated(service, annotations)
	}
	monitor := func(relabelings string) string {
		return m.object(monitoringAPI, "ServiceMonitor", "shop/all", "selector: {}",
			"endpoints: [{port: http-metrics, relabelings: ["+relabelings+"]}]")
	}
	rule := func(action, label, regex string) string {
		return "{action: " + action + ", sourceLabels: [__meta_kubernetes_" + label + "], regex: '" + regex + "'}"
	}
	optIn, scraped := rule("keep", "service_annotation_example_com_scrape", "true"), "example.com/scrape: 'true'"
	for _, c := range []struct {
		name, relabelings, annotations string
		want                           int
	}{
		{"no annotation", optIn, "a: b", passes},
		{"annotation is false", optIn, "example.com/scrape: 'false'", passes},
		{"annotation is true", optIn, scraped, breaks},
		{"value is not stored", optIn, "example.com/scrape: often", noVerdict},
		{"presence", rule("Drop", "service_annotationpresent_example_com_scrape", "true"), "example.com/scrape: often", passes},
		{"dropped label", rule("drop", "pod_label_app", "pay|ledger"), scraped, passes},
		{"anchored pattern", rule("drop", "pod_label_app", "pa"), scraped, breaks},
		{"two labels", rule("drop", "namespace, __meta_kubernetes_service_name", "shop;pay"), scraped, passes},
		{"unknown label", rule("keep", "pod_node_name", "a"), scraped, noVerdict},
		{"injected annotation", rule("keep", "pod_annotation_prometheus_io_scrape", "true"), scraped, noVerdict},
		{"injected label", rule("keep", "pod_labelpresent_statefulset_kubernetes_io_pod_name", "true"), scraped, noVerdict},
		{"replaced label", "{targetLabel: __meta_kubernetes_service_annotation_example_com_scrape}, " + optIn, "a: b", noVerdict},
	} {
		t.Run(c.name, func(t *testing.T) {
			base := pay(c.annotations) + monitor(c.relabelings)
			outageMesh{t, m.shared}.diff(base, base+strictShop, c.want, "")
		})
	}
	m.diff(pay(scraped)+monitor(optIn), pay("example.com/scrape: 'false'")+monitor(optIn)+strictShop, passes, "")

	for annotations, want := range map[string]int{scraped: breaks, "a: b": passes} {
		stored := filepath.Join(t.TempDir(), "mesh.snap")
		m.expect(passes, "", "snapshot", "-f", m.file(pay(annotations)+monitor(optIn)), "-o", stored)
		m.expect(want, "", "diff", "--base", stored, "-f", writeMesh(t, []string{strictShop}), "--fail-on", "lost")
	}
}

// Only the cluster has the annotation that the monitor keeps.
func TestScrapeAnnotationOfCluster(t *testing.T) {
	m := newOutageMesh(t)
	const scraped = "example.com/scrape: 'true'"
	pay := meshtest.Workload{Name: "shop/pay"}.String()
	service := meshtest.Object("Service", "shop/pay", "selector: {app: pay}", "ports: [{name: http-metrics, port: 9090}]")
	annotatedPay := meshtest.Workload{Name: "shop/pay", Labels: "release: old", Annotations: scraped}.String()
	for _, c := range []struct {
		name, label, cluster string
		want                 int
	}{
		{"Service", "service", pay + meshtest.Annotated(service, scraped), noVerdict},
		{"restarted pods", "pod", annotatedPay + service, noVerdict},
		{"no annotation", "service", pay + service, passes},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := outageMesh{t, m.shared}
			monitor := m.object(monitoringAPI, "ServiceMonitor", "shop/all", "selector: {}", "endpoints: [{port: http-metrics, relabelings: "+
				"[{action: keep, sourceLabels: [__meta_kubernetes_"+c.label+"_annotation_example_com_scrape], regex: 'true'}]}]")
			stored := filepath.Join(t.TempDir(), "mesh.snap")
			m.expect(passes, "", "snapshot", "-f", m.file(c.cluster+monitor), "-o", stored)
			base := pay + service + monitor
			m.expect(c.want, "", "diff", "--on", stored, "--base", m.file(base), "-f", m.file(base+strictShop), "--fail-on", "lost")
		})
	}
}

func TestRelabelingsStoreNoCredential(t *testing.T) {
	const key = planted + "x4Zt9Lw2Vb8Nc5Kd"
	m := newOutageMesh(t)
	monitor := m.object(monitoringAPI, "PodMonitor", "shop/all", "selector: {}", "podMetricsEndpoints: [{portNumber: 9090, relabelings: ["+
		"{action: keep, sourceLabels: [__meta_kubernetes_pod_annotation_scrape_key], regex: 'true|"+key+"'}, "+
		"{targetLabel: __metrics_path__, sourceLabels: [__metrics_path__], regex: /"+planted+", replacement: /"+key+"}]}]")
	stored := writtenTexts(t, filepath.Dir(snapshotFile(t, m.file(monitor))))[0]
	if strings.Contains(stored, planted) || !strings.Contains(stored, "true|REDACTED") {
		t.Errorf("%q", stored)
	}
}

func TestScrapeClass(t *testing.T) {
	m := newOutageMesh(t)
	monitor := func(class, scheme string) string {
		return m.object(monitoringAPI, "PodMonitor", "shop/cart", "scrapeClass: '"+class+"'", "selector: {matchLabels: {app: cart}}",
			"podMetricsEndpoints: [{portNumber: 9090, scheme: "+scheme+"}]")
	}
	prometheus := func(name, class string) string {
		return m.object(monitoringAPI, "Prometheus", "monitoring/"+name, "scrapeClasses: [{name: mesh, "+class+"}]")
	}
	const certificate = "tlsConfig: {certFile: /certs/cert-chain.pem}"
	mutual, oneWay := prometheus("main", certificate), prometheus("other", "tlsConfig: {caFile: /certs/root-cert.pem}")
	becomesStrict := func(servers, head string, status int, text string) {
		t.Helper()
		m.diff(servers+monitor("", "http"), servers+head+strictShop, status, text)
	}
	becomesStrict(mutual, monitor("mesh", "https"), passes, "")
	becomesStrict(prometheus("main", "default: true, "+certificate), monitor("", "https"), passes, "")
	becomesStrict(mutual, monitor("mesh", "http"), breaks, "cart.shop.pod")
	becomesStrict(mutual, monitor("", "https"), breaks, "cart.shop.pod")
	becomesStrict(oneWay, monitor("mesh", "https"), breaks, "cart.shop.pod")
	becomesStrict(mutual+oneWay, monitor("mesh", "https"), breaks, "cart.shop.pod")
	becomesStrict("", monitor("mesh", "https"), noVerdict, "scrape class")
	secure := mutual + monitor("mesh", "https")
	for _, policy := range []string{
		meshtest.Object("NetworkPolicy", "shop/cart", "podSelector: {matchLabels: {app: cart}}",
			"ingress: [{from: [{podSelector: {}}]}, {ports: [{port: 80}, {port: 8080}]}]"),
		meshtest.Object("AuthorizationPolicy", "shop/cart", "action: DENY", "rules: [{to: [{operation: {ports: ['9090']}}]}]"),
	} {
		m.diff(secure, secure+policy, breaks, "cart.shop.pod")
	}
	m.omits("MA1081", "lint", "-f", m.file(mutual+monitor("mesh", "https")+strictShop))
	m.expect(passes, "MA1081", "lint", "-f", m.file(oneWay+monitor("mesh", "https")+strictShop))
}
