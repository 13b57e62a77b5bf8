package verdict

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func TestMissingEndpointsHideNoFailure(t *testing.T) {
	t.Chdir(t.TempDir())
	cart := meshtest.Workload{Name: "shop/cart"}.String()
	stopped := strings.Replace(cart, "replicas: 1", "replicas: 0", 1)
	unused := strings.Replace(shop, cart, stopped, 1) + meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	client := meshtest.Workload{Name: "front/job"}.String()
	used := unused + strings.Replace(client, "image:", "env: [{name: CART_URL, value: 'http://cart.shop'}], image:", 1)
	mistyped := strings.NewReplacer(stopped, cart, "selector: {app: cart}", "selector: {app: crat}").Replace
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "front/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	plaintext := meshtest.Object("DestinationRule", "front/cart", "host: cart.shop.svc.cluster.local", "trafficPolicy: {tls: {mode: DISABLE}}")

	pod := strings.Replace(meshtest.UnreadyPod("shop/cart", "192.0.2.7"), "labels: {", "generateName: cart-5d9c7-, "+
		"ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: cart-5d9c7, controller: true}], labels: {pod-template-hash: 5d9c7, ", 1)
	evicted := shop + strings.Replace(pod, "Running", "Failed", 1)
	terminating := shop + strings.Replace(pod, "metadata: {", "metadata: {deletionTimestamp: '2026-01-01T00:00:00Z', ", 1)
	pending := strings.Replace(pod, "Running, podIP: 192.0.2.7", "Pending", 1)
	pendingAmbient := strings.Replace(shop, "istio-injection: enabled", meshtest.Ambient, 1) + meshtest.Workload{Name: "shop/web"}.String() +
		regexp.MustCompile(`, \{name: istio-proxy.*?\}|, security.istio.io/tlsMode: istio`).ReplaceAllString(pending, "")
	stuck := mistyped(used) + pending
	replacement := strings.Replace(pod, "name: cart,", "name: cart-2,", 1)
	canary := shop + meshtest.UnreadyPod("shop/canary", "192.0.2.8") +
		meshtest.Object("Service", "shop/canary", "selector: {app: canary}", "ports: [{name: http, port: 80}]")
	toCanary := meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {host: canary}}]}]")
	selectsCanary := strings.Replace(canary, "selector: {app: cart}", "selector: {app: canary}", 1)
	partlyReady := canary + strings.NewReplacer("name: canary,", "name: ready,", `"False"`, `"True"`).
		Replace(meshtest.UnreadyPod("shop/canary", "192.0.2.9"))

	for name, c := range map[string]struct {
		base, head, want string
		warns            bool
	}{
		"Sidecar drops a needed idle Service":    {base: used, head: used + sidecar("./*"), want: "failed"},
		"Sidecar keeps a needed idle Service":    {base: used, head: used + sidecar("shop/*"), want: "passed"},
		"Sidecar drops an unused idle Service":   {base: unused, head: unused + sidecar("./*"), want: "passed"},
		"needed idle Service loses its port":     {base: used, head: strings.Replace(used, "port: 80", "port: 81", 1), want: "failed"},
		"unused idle Service loses its port":     {base: unused, head: strings.Replace(unused, "port: 80", "port: 81", 1), want: "passed"},
		"plaintext to a needed idle Service":     {base: used, head: used + plaintext, want: "failed"},
		"Sidecar drops a needed broken Service":  {base: mistyped(used), head: mistyped(used) + sidecar("./*"), want: "failed"},
		"Sidecar keeps a needed broken Service":  {base: mistyped(used), head: mistyped(used) + sidecar("shop/*"), want: "passed"},
		"Sidecar drops an unused broken Service": {base: mistyped(unused), head: mistyped(unused) + sidecar("./*"), want: "passed"},
		"broken Service of a Pending pod":        {base: stuck, head: stuck + sidecar("./*"), want: "failed"},
		"denial of a Pending ambient pod":        {base: pendingAmbient, head: pendingAmbient + denyAll, want: "failed"},
		"unready pod replaces another":           {base: shop + pod, head: shop + replacement, want: "passed"},
		"denial of an evicted pod":               {base: evicted, head: evicted + denyAll, want: "failed"},
		"harmless rule for an evicted pod":       {base: evicted, head: evicted + harmless, want: "passed"},
		"terminating pod gets no replacement":    {base: terminating, head: strings.Replace(terminating, cart, stopped, 1), want: "failed"},
		"harmless rule for a terminating pod":    {base: terminating, head: terminating + harmless, want: "passed"},
		"route to an unready pod":                {base: canary, head: canary + toCanary, want: "passed", warns: true},
		"selector for an unready pod":            {base: canary, head: selectsCanary, want: "passed", warns: true},
		"route to a partly ready Service":        {base: partlyReady, head: partlyReady + toCanary, want: "passed"},
		"route away from an unready pod":         {base: canary + toCanary, head: canary, want: "passed"},
	} {
		files{"old.yaml": c.base, "new.yaml": c.head}.write(t)
		r := settings.Request{NoFile: true}
		r.Sides.Base, r.Sides.Head = "old.yaml", "new.yaml"
		r.FailOn = []string{"lost"}
		outcome, err := runPlan(t, r, PlanOptions{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		checkSummary(t, name, summarize(outcome, nil), c.want)
		if warnings := outcome.Checks[0].Report.Warnings; (len(warnings) > 0) != c.warns {
			t.Errorf("%s: got the warnings %v", name, warnings)
		}
	}
}

// As the meshes are, one host fails, and with ready pods, another one does. Only the second failure lasts.
func TestTemporaryFailureHidesNoLastingOne(t *testing.T) {
	t.Chdir(t.TempDir())
	unready := func(name, address string) string {
		return meshtest.UnreadyPod("shop/"+name, address) +
			meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}", "ports: [{name: http, port: 80}]")
	}
	base := shop + unready("canary", "192.0.2.8") + unready("stock", "192.0.2.9")
	head := base + meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {host: canary}}]}]") +
		meshtest.Object("AuthorizationPolicy", "shop/stock", "selector: {matchLabels: {app: stock}}")
	files{"old.yaml": base, "new.yaml": head}.write(t)
	r := settings.Request{NoFile: true}
	r.Sides.Base, r.Sides.Head = "old.yaml", "new.yaml"
	r.FailOn = []string{"lost"}
	outcome, err := runPlan(t, r, PlanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	report := outcome.Checks[0].Report
	if lost := gate.Hosts(report, effect.IsLost); len(lost) != 1 || !lost.Has("stock.shop.svc.cluster.local") {
		t.Errorf("got failures for %v, want only stock", lost)
	}
	if len(report.Warnings) != 1 || !strings.Contains(report.Warnings[0].Text, "to cart.shop.svc.cluster.local fail until") {
		t.Errorf("got the warnings %v, want one for cart", report.Warnings)
	}
}

// The trial with endpoints has its own mesh, in which it looks up the Services of an ambient server that reports metrics.
func TestIdleAmbientServerWithServerMetrics(t *testing.T) {
	t.Chdir(t.TempDir())
	base := meshtest.Namespace("shop", meshtest.Ambient) + meshtest.Workload{Name: "shop/web"}.String() +
		strings.Replace(meshtest.Workload{Name: "shop/cart"}.String(), "replicas: 1", "replicas: 0", 1) +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	var metrics meshtest.Metrics
	metrics.Add("shop/web shop/cart 30 reporter=destination request_protocol=tcp")
	files{"old.yaml": base, "new.yaml": base + denyAll}.write(t)
	r := settings.Request{NoFile: true}
	r.Sides.Base, r.Sides.Head = "old.yaml", "new.yaml"
	r.FailOn = []string{"lost"}
	r.Sides.Traffic = &traffic.Seen{}
	err := r.Sides.Traffic.ReadNamed("traffic.json", strings.NewReader(metrics.String()))
	if err != nil {
		t.Fatal(err)
	}
	checkSummary(t, "denial of an observed client", summarize(runPlan(t, r, PlanOptions{})), "failed")
}

// A headless Service adds a listener of about 300 bytes for each pod with an address, so Pending pods understate its size.
func TestPendingPodsHideNoGrowth(t *testing.T) {
	t.Chdir(t.TempDir())
	pending, running := shop+meshtest.Namespaces("data"), shop+meshtest.Namespaces("data")
	for i := range 30 {
		address := fmt.Sprint("192.0.2.", i+1)
		pod := strings.Replace(meshtest.UnreadyPod("data/store", address), "name: store,", fmt.Sprintf("name: store-%d,", i), 1)
		pending += strings.Replace(pod, "Running, podIP: "+address, "Pending", 1)
		running += strings.Replace(pod, `"False"`, `"True"`, 1)
	}
	headless := meshtest.Object("Service", "data/store", "clusterIP: None", "selector: {app: store}", "ports: [{name: tcp, port: 9042}]")
	importing := func(hosts string) string {
		return headless + meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	check := func(base, limit string) (*Outcome, error) {
		files{"old.yaml": base + importing("./*"), "new.yaml": base + importing("./*, data/*")}.write(t)
		r := settings.Request{NoFile: true}
		r.Sides.Base, r.Sides.Head = "old.yaml", "new.yaml"
		r.FailOn = []string{limit}
		return runPlan(t, r, PlanOptions{})
	}
	measured, err := check(running, "lost")
	if err != nil {
		t.Fatal(err)
	}
	before := measured.Checks[0].Report.Groups[0].BaseBytes.Total
	for limit, want := range map[string]string{
		"bytes>100B": "failed", "bytes>4kB": "failed", "bytes>1MB": "passed",
		"size>100B": "failed", fmt.Sprintf("size>%dB", before+4000): "failed", "size>1MB": "passed",
	} {
		for name, base := range map[string]string{"pending": pending, "running": running} {
			checkSummary(t, name+" pods, "+limit, summarize(check(base, limit)), want)
		}
	}
}
