package plugin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func saveText(t *testing.T, name, text string) string {
	file := filepath.Join(t.TempDir(), name)
	write(t, file, text)
	return file
}

// httpServer returns a workload and its Service. The name is namespace/app.
func httpServer(name string) string {
	_, app, _ := strings.Cut(name, "/")
	return meshtest.Workload{Name: name}.String() +
		meshtest.Object("Service", name, "selector: {app: "+app+"}", "ports: [{name: http, port: 80}]")
}

// unusedResources returns the resources of the marked services, as namespace/name.
func unusedResources(t *testing.T, mesh, traffic string, flags ...string) (names []string, usage result.ServiceUsage) {
	t.Helper()
	args := []string{"scope", "-ojson", "-f", saveText(t, "mesh.yaml", mesh), "--traffic", saveText(t, "traffic", traffic)}
	_, stdout, stderr := run(t, append(args, flags...)...)
	var report struct {
		Services []result.Service
		Usage    result.ServiceUsage
	}
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatal(err, stderr)
	}
	var bytes int64
	for _, s := range report.Services {
		if s.Unused {
			names = append(names, s.Ref.Namespace+"/"+s.Ref.Name)
			bytes += s.Total
		}
	}
	if report.Usage.UnusedServices != len(names) || report.Usage.UnusedBytes != bytes {
		t.Errorf("%+v does not add up %d services with %d bytes", report.Usage, len(names), bytes)
	}
	slices.Sort(names)
	return names, report.Usage
}

func istiodWithTag(revision, tag string) string {
	labels := "{app: istiod, istio.io/rev: " + revision + "}"
	text := meshtest.Object("Deployment", "istio-system/istiod-"+revision, "selector: {matchLabels: "+labels+"}",
		"template: {metadata: {labels: "+labels+"}, spec: {containers: [{name: discovery, image: 'istio/pilot:1.31.0', args: [discovery], "+
			"env: [{name: REVISION, value: "+revision+"}, {name: ENABLE_GATEWAY_API_INFERENCE_EXTENSION, value: 'true'}]}]}}")
	for _, name := range []string{"istiod-" + revision, "istiod-revision-tag-" + tag} {
		text += meshtest.Object("Service", "istio-system/"+name, "selector: "+labels, "ports: [{name: https-dns, port: 15012}]")
	}
	return text
}

func TestUnusedServices(t *testing.T) {
	const header = "namespace,workload,host\n"
	shop := httpServer("shop/web") + httpServer("shop/cart")
	sidecars := meshtest.Namespaces("shop") + shop
	entry := func(name, host string, more ...string) string {
		return meshtest.Object("ServiceEntry", name, append(more, "hosts: ['"+host+"'], ports: [{name: tls, number: 443, protocol: TLS}]")...)
	}
	route := func(name, host, to string) string {
		return meshtest.Object("VirtualService", name, "hosts: ["+host+"], http: [{route: [{destination: {host: "+to+"}}]}]")
	}
	ambient := func(name string) string {
		return meshtest.Namespace(name, meshtest.Ambient, "istio.io/use-waypoint: waypoint") + meshtest.Waypoint(name+"/waypoint")
	}
	for name, c := range map[string]struct {
		mesh, calls string
		want        []string
	}{
		"own pods and own route":        {sidecars + route("shop/web", "web", "web"), "shop,web,cart", []string{"shop/web"}},
		"replicas that call each other": {sidecars, "shop,web,cart\nshop,web,web", nil},
		"canary at weight 0": {
			sidecars + httpServer("shop/canary") + meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
				"http: [{route: [{destination: {host: cart}, weight: 100}, {destination: {host: canary}, weight: 0}]}]"),
			"shop,web,cart", []string{"shop/web"},
		},
		"route before the observed service": {
			sidecars + httpServer("shop/old") + route("shop/old", "old", "cart"), "shop,web,cart", []string{"shop/web"},
		},
		"cluster DNS": {
			sidecars + meshtest.Object("Service", "kube-system/kube-dns", "ports: [{name: dns-tcp, port: 53}]"),
			"shop,web,cart", []string{"shop/web"},
		},
		"ServiceEntries": {
			sidecars + entry("shop/fax", "fax.example") + entry("shop/cards", "*.cards.example") +
				entry("egress/mail", "mail.example", "exportTo: [shop]"),
			"shop,web,cart\nshop,cart,api.cards.example", []string{"egress/mail", "shop/fax", "shop/web"},
		},
		"DNS endpoint of a ServiceEntry": {
			sidecars + httpServer("shop/relay") +
				entry("shop/cards", "cards.example", "resolution: DNS, endpoints: [{address: relay.shop.svc.cluster.local}]"),
			"shop,web,cart\nshop,cart,cards.example", []string{"shop/web"},
		},
		"revision without proxies": {
			istiodWithTag("blue", "stable") + istiodWithTag("green", "canary") + istiodWithTag("retired", "old") +
				meshtest.Namespace("shop", "istio.io/rev: blue") + shop +
				meshtest.Namespace("stock", "istio.io/rev: green") + meshtest.Workload{Name: "stock/audit"}.String(),
			"shop,web,cart", []string{"istio-system/istiod-retired", "istio-system/istiod-revision-tag-old", "shop/web"},
		},
		"waypoints": {
			ambient("shop") + shop + ambient("attic") + httpServer("attic/box"),
			"shop,web,cart", []string{"attic/box", "attic/waypoint", "shop/web"},
		},
		"ambient client of an alias": {
			ambient("shop") + shop + meshtest.Object("Service", "shop/basket", "type: ExternalName, externalName: cart.shop.svc.cluster.local"),
			"shop,web,basket", []string{"shop/web"},
		},
		"endpoint picker": {
			istiodWithTag("default", "stable") + sidecars + httpServer("shop/picker") + inferenceGateway,
			"shop,web,cart", []string{"shop/inference-istio", "shop/web"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got, usage := unusedResources(t, c.mesh, header+c.calls+"\n"); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v: %+v", got, c.want, usage)
			}
		})
	}
}

const inferenceGateway = `---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: inference, namespace: shop},
  spec: {gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: inference.networking.k8s.io/v1, kind: InferencePool, metadata: {name: chat, namespace: shop},
  spec: {selector: {matchLabels: {app: chat}}, targetPorts: [{number: 8000}], endpointPickerRef: {name: picker, port: {number: 80}}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: chat, namespace: shop}, spec: {parentRefs: [{name: inference}],
  rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]}}
`

func TestUnusedServicesNeedEvidence(t *testing.T) {
	mesh := meshtest.Namespaces("shop", "stock") + httpServer("shop/web") + httpServer("shop/cart") + httpServer("stock/audit")
	metrics := func(days, daysAgo int, scraped ...string) string {
		m := &meshtest.Metrics{DaysAgo: daysAgo, Today: time.Now().UTC()}
		for _, workload := range append(scraped, "shop/web", "shop/cart") {
			m.Scraped(workload, days)
		}
		m.Call("shop/web", "shop/cart", days)
		return m.String()
	}
	for name, c := range map[string]struct {
		traffic                 string
		flags                   []string
		unused, possibleClients int
		reason                  string
	}{
		"complete":      {traffic: metrics(20, 0, "stock/audit"), unused: 2},
		"not scraped":   {traffic: metrics(20, 0), unused: 2, possibleClients: 1},
		"three days":    {traffic: metrics(3, 0), reason: "no proxy has 7 days"},
		"old":           {traffic: metrics(60, 30), reason: "too old"},
		"another mesh":  {traffic: "namespace,workload,host\nother,app,db.other\n", reason: "does not match this mesh"},
		"one namespace": {traffic: metrics(20, 0), flags: []string{"-n", "shop"}},
		"selector":      {traffic: metrics(20, 0), flags: []string{"-l", "app=web"}},
		"one proxy":     {traffic: metrics(20, 0), flags: []string{"shop/web"}},
	} {
		got, usage := unusedResources(t, mesh, c.traffic, c.flags...)
		hasReason := strings.Contains(usage.NotMarked, c.reason) && (c.reason != "" || usage.NotMarked == "")
		if len(got) != c.unused || usage.PossibleClients != c.possibleClients || !hasReason {
			t.Errorf("%s: got %v with %+v", name, got, usage)
		}
	}
}

// Of 40 equal Services, the namespace functions has 8, which cause over 5% of the bytes. Each other namespace has one.
func TestScopeColumnOfMarks(t *testing.T) {
	mesh := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String()
	for i := range 40 {
		name := fmt.Sprintf("team-%d/api", i)
		if i < 8 {
			name = fmt.Sprintf("functions/f%d", i)
		}
		mesh += meshtest.Object("Service", name, "ports: [{name: http, port: 80}]")
	}
	input := []string{"scope", "-f", saveText(t, "mesh.yaml", mesh)}
	traffic := "--traffic=" + saveText(t, "traffic.csv", "namespace,workload,host\nshop,web,f0.functions\nshop,web,api.team-9\n")
	for flag, want := range map[string]string{
		"-otext":        `(?s)Unused: +38 .*UNUSED +WHY\n8 Services in functions [^\n]* 7 of 8 [^\n]*\n32 other Services [^\n]* 31 of 32 `,
		"--by=resource": `Service functions/f0 .*% +- .*\nService functions/f1 .*% +yes `,
		"--by=service":  `f0\.functions.* -\nf1\.functions.* yes\n`,
		"-ohtml":        `(?s)Unused.*7 of 8.*Unused.*yes`,
	} {
		if _, stdout, stderr := run(t, append(input, flag, traffic)...); !regexp.MustCompile(want).MatchString(stdout) {
			t.Errorf("%s: no match for %s:\n%.3000s%s", flag, want, stdout, stderr)
		}
		if _, stdout, _ := run(t, append(input, flag)...); strings.Contains(stdout, "UNUSED") || strings.Contains(stdout, "Unused") {
			t.Errorf("%s has the column without traffic data", flag)
		}
	}
}

func TestResourceRowsHaveOneLine(t *testing.T) {
	name := "shop/" + strings.Repeat("long-", 11) + "name"
	mesh := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
		meshtest.Object("Service", name, "clusterIP: None, selector: {app: web}, ports: [{name: a, port: 80}, {name: b, port: 81}]")
	file := saveText(t, "mesh.yaml", mesh)
	for columns, want := range map[string]string{
		"":   `(?m)^Service ` + name + ` .*% +headless, .*2 ports.*1 endpoint.*\n\S`,
		"80": `(?m)^Service shop/long-.*-name .*% +headless.*\n\S`,
	} {
		t.Setenv("COLUMNS", columns)
		if _, stdout, stderr := run(t, "scope", "-f", file, "--by", "resource"); !regexp.MustCompile(want).MatchString(stdout) {
			t.Errorf("COLUMNS=%s: no match for %s:\n%s%s", columns, want, stdout, stderr)
		}
	}
}

func TestScopeReadsTrafficFromPrometheus(t *testing.T) {
	const memory = `[{"metric":{"namespace":"shop","pod":"cart-v1-5c4b8-bbbbb"},"value":[0,"75497472"]}]`
	measured := respondWith(http.StatusOK, strings.Replace(noSeries, "[]", memory, 1))
	calls, empty := respondWith(http.StatusOK, paymentCalls), respondWith(http.StatusOK, noSeries)
	serve := func(traffic, memory http.HandlerFunc) string {
		return fakePrometheus(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.FormValue("query"), "container_memory") {
				memory(w, r)
			} else {
				traffic(w, r)
			}
		})
	}
	unexpected := func(_ http.ResponseWriter, r *http.Request) { t.Errorf("unexpected query %s", r.FormValue("query")) }
	closed := httptest.NewServer(nil)
	closed.Close()
	const unread = `WARNING: cannot read the traffic`
	for name, c := range map[string]struct {
		server, flags string
		status        int
		want          string
		marks         bool
	}{
		"both":              {serve(calls, measured), "", 0, `(?s)might\s+use\s+them.*MEASURED.*suggest --demo --prometheus http`, true},
		"by resource":       {serve(calls, measured), "--by resource", 0, `Service shop/recommend .* yes `, true},
		"host":              {serve(calls, unexpected), "--host payment.billing", 0, `shop/cart-v1`, false},
		"host as argument":  {serve(calls, unexpected), "redis.data.svc.cluster.local", 0, `traffic data`, false},
		"one proxy":         {serve(unexpected, measured), "shop/cart-v1", 0, `Measured memory`, false},
		"file first":        {serve(unexpected, measured), "--traffic demo", 0, `MEASURED`, true},
		"no memory":         {serve(calls, empty), "", 0, `WARNING: cannot read the proxies' memory`, true},
		"no traffic":        {serve(empty, measured), "", 0, unread + `(?s).*istio_requests_total.*MEASURED`, false},
		"traffic denied":    {serve(respondWith(http.StatusForbidden, "no"), measured), "", 0, unread + `(?s).*403`, false},
		"host, no traffic":  {serve(empty, unexpected), "--host payment.billing", 0, unread, false},
		"neither":           {serve(empty, empty), "", 3, unread + `(?s).*LARGEST RESOURCES`, false},
		"unreachable":       {closed.URL, "", 3, `^$`, false},
		"host, unreachable": {closed.URL, "--host payment.billing", 3, `^$`, false},
	} {
		status, stdout, stderr := run(t, strings.Fields("scope --demo --prometheus "+c.server+" "+c.flags)...)
		matches := regexp.MustCompile(c.want).MatchString(stdout) && !strings.Contains(stdout, `\n`)
		if status != c.status || !matches || strings.Contains(stdout, "UNUSED") != c.marks {
			t.Errorf("%s: exit code %d:\n%s%s", name, status, stdout, stderr)
		}
	}
}
