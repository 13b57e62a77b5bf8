package pushes_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// teams has a Deployment and a Service in each of two namespaces, and a CronJob in a third.
var teams = func() (text string) {
	for _, name := range []string{"shop", "pay", "batch"} {
		text += fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {istio-injection: enabled}}}\n---\n", name)
	}
	const template = "template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}"
	for _, name := range []string{"shop", "pay"} {
		text += fmt.Sprintf("{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: %s}, "+
			"spec: {selector: {matchLabels: {app: web}}, %s}}\n---\n{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %[1]s}, "+
			"spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}\n---\n", name, template)
	}
	return text + "{apiVersion: batch/v1, kind: CronJob, metadata: {name: report, namespace: batch}, " +
		"spec: {schedule: '* * * * *', jobTemplate: {spec: {" + template + "}}}}\n"
}()

func teamsWith(t *testing.T, version string, docs ...string) *audit.Computation {
	t.Helper()
	o := &input.Options{Notef: func(string, ...any) {}, Loaded: func(*load.Result) {}}
	o.Filenames = []string{"-"}
	o.Stdin = strings.NewReader(strings.Join(append([]string{teams}, docs...), "\n---\n"))
	o.Istiod.Version = version
	m, err := o.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c, err := audit.Compute(m.Snapshot, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func connects(nodes ...string) (entries []string) {
	for _, node := range nodes {
		entries = append(entries, "!CDS: PUSH request for node:"+node+" resources:1 removed:0 size:60.0kB")
	}
	return entries
}

func TestConnectionRows(t *testing.T) {
	var spread []string
	for i := range 20 {
		spread = append(spread, fmt.Sprintf("web-0.team-%d", i))
	}
	for want, log := range map[string][]string{
		"Reconnections of pod pay/web-5767bc956b-x7k2p": connects("web-5767bc956b-x7k2p.pay", "web-5767bc956b-x7k2p.pay"),
		"Reconnections of pay/db":                       connects("db-0.pay", "db-1.pay", "db-0.pay", "db-1.pay"),
		"Connections from new pods of batch/report":     connects("report-29641000-xvh7s.batch", "report-29641001-krqd8.batch"),
		"Connections from new pods in namespace ci":     connects("build-xvh7s.ci", "test-krqd8.ci"),
		"Connections from new pods in 20 namespaces":    connects(spread...),
		"Subscriptions of connected proxies":            {"!EDS: PUSH request for node:web-0.pay resources:1 removed:0 size:60.0kB"},
	} {
		r := reportOf(t, teamsWith(t, "1.31.0"), append(log, "1 Endpoints/pay/web.pay.svc.cluster.local 1 forced=false")...)
		if got := r.Causes[0]; len(r.Causes) != 2 || got.Name != want || got.BytesPerSecond != int64(1000*len(log)) {
			t.Errorf("got %+v, want %s with 60 kB a minute for each line", r.Causes, want)
		}
	}
}

// TestConnectionsHaveTheirOwnPrice compares the saving with the size of a real pod in the clients' namespace.
func TestConnectionsHaveTheirOwnPrice(t *testing.T) {
	sidecar := func(namespace, selector string) string {
		return "{apiVersion: networking.istio.io/v1, kind: Sidecar, metadata: {name: a, namespace: " + namespace + "}, " +
			"spec: {egress: [{hosts: [./*]}]" + selector + "}}"
	}
	const selectsWeb = ", workloadSelector: {labels: {app: web}}"
	const pod = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: reference, namespace: batch}, spec: {selector: " +
		"{matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}}}"
	size := func(docs ...string) float64 {
		a := teamsWith(t, "1.31.0", append(docs, pod)...).Audit
		return float64(a.GroupByID(a.Proxies[0].Group).Bytes.Total) // batch is the first namespace
	}
	saving := 1000 * (1 - size(sidecar("batch", ""))/size())
	for _, c := range []struct {
		node, sidecar string
		want          float64
	}{
		{"report-29641000-xvh7s.batch", sidecar("shop", ""), 0},
		{"report-29641000-xvh7s.batch", sidecar("batch", selectsWeb), saving},
		{"unknown-xvh7s.batch", sidecar("batch", selectsWeb), 0},
		{"unknown-xvh7s.batch", sidecar("batch", ""), saving},
		{"unknown-xvh7s.elsewhere", sidecar("istio-system", ""), saving},
	} {
		got := pushes.New(logOf(t, connects(c.node)...), teamsWith(t, "1.31.0")).Saving(teamsWith(t, "1.31.0", c.sidecar))
		if saving < 100 || math.Abs(float64(got)-c.want) > 10 {
			t.Errorf("%s with %s: saves %d B/s, want %.0f", c.node, c.sidecar, got, c.want)
		}
	}
}

func TestPricesFollowTheVersion(t *testing.T) {
	const endpoints = "Endpoints/pay/web.pay.svc.cluster.local"
	for version, resendsEndpoints := range map[string]bool{"1.29.0": false, "1.30.0": true, "1.31.0": true, "1.32.0": false} {
		r := reportOf(t, teamsWith(t, version), "2 Secret/a/b 2 forced=false", "1 "+endpoints+" 1 forced=false")
		if got := causeOf(t, r, "Secret a/b"); (got.EachBytes > 0) != resendsEndpoints || r.IstioVersion != version {
			t.Errorf("%s: got %+v", version, got)
		}
		if got := warns(r, "The log is from Istio 1.31 or later"); got != (version < "1.31") {
			t.Errorf("%s: got %q", version, r.Warnings)
		}
	}
}

func warns(r *pushes.Report, text string) bool {
	return slices.ContainsFunc(r.Warnings, func(w string) bool { return strings.Contains(w, text) })
}

func TestAmbientWorkloads(t *testing.T) {
	const name, key = "Ambient workloads", "20 Address//Kubernetes//Pod/shop/a 20 "
	ambient := demoMesh(t, "ambient", audit.Options{Brief: true, Sizes: true})
	var each int64
	for _, g := range ambient.Audit.Groups {
		each += int64(g.Proxies) * g.Bytes.WDS / int64(max(1, g.Counts.WDS))
	}
	if got := causeOf(t, reportOf(t, ambient, key+"full=false"), name); each == 0 || got.EachBytes != each {
		t.Errorf("without sizes: got %+v, want %d bytes each", got, each)
	}
	logged := reportOf(t, ambient, key+"forced=false", "!WDS: PUSH for node:ztunnel-x.istio-system resources:20 removed:0 size:6.0kB")
	if got := causeOf(t, logged, name); got.EachBytes != 300 || logged.BytesPerSecond != 100 {
		t.Errorf("with sizes: got %+v of %d B/s, want only the logged bytes", got, logged.BytesPerSecond)
	}
	if r := reportOf(t, teamsWith(t, "1.29.0"), key+"full=false"); !warns(r, "no ztunnel") || !causeOf(t, r, name).Unpriced {
		t.Errorf("without a ztunnel: got %+v", r)
	}
}

func TestDNSServiceEntry(t *testing.T) {
	entry := func(resolution string) *audit.Computation {
		return teamsWith(t, "1.31.0", "{apiVersion: networking.istio.io/v1, kind: ServiceEntry, metadata: {name: bank, namespace: pay}, spec: "+
			"{hosts: [bank.example], resolution: "+resolution+", ports: [{number: 443, name: tls, protocol: TLS}], "+
			"endpoints: [{address: 192.0.2.1}]}}")
	}
	for resolution, changes := range map[string]float64{"DNS": 1, "DNS_ROUND_ROBIN": 1, "STATIC": 2} {
		c := entry(resolution)
		got := causeOf(t, reportOf(t, c, "2 Endpoints/pay/bank.example 2 forced=false"), "ServiceEntry pay/bank")
		edit := causeOf(t, reportOf(t, c, "1 ServiceEntry/pay/bank.example 1 forced=false"), "ServiceEntry pay/bank")
		if got.Changes != changes || (got.EachBytes == edit.EachBytes) != (resolution != "STATIC") {
			t.Errorf("%s: got %+v; an edit of the service sends %d bytes", resolution, got, edit.EachBytes)
		}
	}
}

// TestMergedRoutes takes the logged name from mergeHTTPRoutes in Istio's pilot/pkg/config/kube/gateway.
func TestMergedRoutes(t *testing.T) {
	docs := []string{"{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, " +
		"spec: {gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]}}"}
	for _, name := range []string{"a", "b", "c"} {
		docs = append(docs, fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s, namespace: shop}, "+
			"spec: {parentRefs: [{name: edge}], hostnames: [shop.example], "+
			"rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: web, port: 80}]}]}}", name))
	}
	got := reportOf(t, teamsWith(t, "1.31.0", docs...),
		"1 VirtualService/shop/shop~edge~istio-autogenerated-k8s-gateway~http~shop.example 1 forced=false").Causes[0]
	if len(got.MergedRoutes) != 3 || got.EachBytes == 0 || !strings.Contains(got.Why, "HTTPRoute shop/a, HTTPRoute shop/b, HTTPRoute shop/c") {
		t.Errorf("got %+v", got)
	}
}

func TestMismatchedMesh(t *testing.T) {
	const own, pushed = "1 Endpoints/pay/web.pay.svc.cluster.local 1 forced=false", "!LDS: PUSH for node:%s resources:1 size:1B"
	for name, c := range map[string]struct {
		log  []string
		want bool
	}{
		"earlier pods":    {log: []string{own, fmt.Sprintf(pushed, "web-5767bc956b-x7k2p.pay"), fmt.Sprintf(pushed, "web-7c9d8-bbbbb.shop")}},
		"short-lived":     {log: append(connects("a.ci", "b.ci", "c.ci"), own, "1 Sidecar/ci/a 1 forced=false", "1 Sidecar/ci/b 1 forced=false")},
		"other proxies":   {[]string{own, fmt.Sprintf(pushed, "api-0.pay"), fmt.Sprintf(pushed, "web-0.mail")}, true},
		"other resources": {[]string{"1 VirtualService/mail/a 1 forced=false", "1 DestinationRule/pay/b 1 forced=false"}, true},
		"more services":   {[]string{own, "!XDS: Pushing Services:137 ConnectedEndpoints:2"}, true},
	} {
		if r := reportOf(t, teamsWith(t, "1.31.0"), c.log...); warns(r, "might not be the mesh") != c.want {
			t.Errorf("%s: got %q", name, r.Warnings)
		}
	}
}

// TestOnePodIsNotScaled has an istiod pod with 9 of the demo's 27 proxies.
func TestOnePodIsNotScaled(t *testing.T) {
	log := slices.Concat([]string{"1 Secret/a/b 1 forced=false", "!XDS: Pushing Services:18 ConnectedEndpoints:9"},
		slices.Repeat(connects("loop.pay"), 10), slices.Repeat(connects("db-0.pay", "db-1.pay"), 2))
	r := reportOf(t, demoMesh(t, "shop", audit.Options{Brief: true, Sizes: true}), log...)
	loop, others := causeOf(t, r, "Reconnections of pod pay/loop"), causeOf(t, r, "Reconnections of pay/db")
	if loop.PerMinute != 10 || !strings.HasPrefix(loop.Why, "1 pod ") || others.PerMinute != 3*4 || r.BytesPerSecond != 1000*(10+3*4) {
		t.Errorf("got %d B/s, %+v and %+v", r.BytesPerSecond, loop, others)
	}
}
