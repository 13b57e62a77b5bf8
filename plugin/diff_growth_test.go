package plugin_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// teamMesh has one workload in each of six namespaces. That of team-1 has the given URL in its env.
func teamMesh(url string) (docs []string) {
	for i := range 6 {
		namespace, env := fmt.Sprint("team-", i), "none"
		if i == 1 {
			env = url
		}
		docs = append(docs,
			"{apiVersion: v1, kind: Namespace, metadata: {name: "+namespace+", labels: {istio-injection: enabled}}}\n",
			teamWorkload("Deployment", namespace, "web", 1, env), teamService(namespace, "web", "", "ports: [{name: http, port: 80}]"))
	}
	return append(docs, "{apiVersion: v1, kind: Namespace, metadata: {name: data, labels: {istio-injection: disabled}}}\n")
}

func teamWorkload(kind, namespace, name string, replicas int, env string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s, namespace: %s}, spec: {replicas: %d,
  selector: {matchLabels: {app: %[2]s}}, template: {metadata: {labels: {app: %[2]s}},
  spec: {containers: [{name: app, image: app, env: [{name: BACKEND_URL, value: %[5]q}]}]}}}}
`, kind, name, namespace, replicas, env)
}

func teamService(namespace, name, annotations, spec string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: %s, annotations: {%s}}, "+
		"spec: {selector: {app: %[1]s}, %[4]s}}\n", name, namespace, annotations, spec)
}

func teamResource(kind, namespace, name, spec string) string {
	return fmt.Sprintf("{apiVersion: networking.istio.io/v1, kind: %s, metadata: {name: %s, namespace: %s}, spec: {%s}}\n",
		kind, name, namespace, spec)
}

func repeated(n int, format string) string {
	var items []string
	for i := range n {
		items = append(items, fmt.Sprintf(format, i))
	}
	return strings.Join(items, ", ")
}

func banks(hosts int, more string) string {
	return teamResource("ServiceEntry", "team-0", "banks",
		"hosts: ["+repeated(hosts, "bank%d.example.net")+"], resolution: DNS, ports: [{number: 80, name: http, protocol: HTTP}]"+more)
}

func headless(replicas int, annotations, port string) []string {
	return []string{
		teamWorkload("StatefulSet", "data", "store", replicas, "none"),
		teamService("data", "store", annotations, "clusterIP: None, ports: [{"+port+"}]"),
	}
}

func totalBytes(t *testing.T, docs []string) int64 {
	t.Helper()
	return scopeDetails(t, writeMesh(t, docs)).Mesh.Totals.Bytes
}

// TestLargeGrowth checks the headline, the comment and the remedies. The saving of a remedy must be that of applying its steps.
func TestLargeGrowth(t *testing.T) {
	const exportToClient = "networking.istio.io/exportTo: '.,team-1'"
	var ownRequests string
	for i := range 6 {
		ownRequests += fmt.Sprintf("team-%d,web,web.team-%[1]d.svc.cluster.local\n", i)
	}
	routes := func(more string) string {
		return teamResource("VirtualService", "team-0", "web", "hosts: [web.team-0.svc.cluster.local], http: ["+
			repeated(80, "{match: [{uri: {prefix: /%d/}}], route: [{destination: {host: web}}]}")+", {route: [{destination: {host: web}}]}]"+more)
	}
	storeRoute := teamResource("VirtualService", "data", "store",
		"hosts: [store], exportTo: [.], http: [{match: [{port: 9100}], route: [{destination: {host: store}}]}]")
	sidecar := teamResource("Sidecar", "team-2", "default", "egress: [{hosts: [./*, istio-system/*]}]")
	for name, c := range map[string]struct {
		url        string
		base, head []string
		cause      string
		remedies   map[string][]string // by a part of their steps, with the resources that replace those of head
	}{
		"ServiceEntry": {
			url: "http://bank3.example.net", head: []string{banks(30, "")}, cause: "because of ServiceEntry team-0/banks",
			remedies: map[string][]string{`exportTo: [".", "team-1"]`: {banks(30, ", exportTo: [., team-1]")}},
		},
		"scaling with a TCP client": {
			url: "store.data:9092", base: headless(3, "", "port: 9092"), head: headless(30, "", "port: 9092"),
			cause: "because of scaling StatefulSet data/store from 3 to 30 replicas",
			remedies: map[string][]string{
				`exportTo=".,team-1"`: headless(30, exportToClient, "port: 9092"),
				"appProtocol: tcp":    headless(30, "", "port: 9092, appProtocol: tcp"),
			},
		},
		"scaling with an HTTP client": {
			url: "http://store.data:9092", base: headless(3, "", "port: 9092"), head: headless(30, "", "port: 9092"),
			cause:    "StatefulSet data/store",
			remedies: map[string][]string{`exportTo=".,team-1"`: headless(30, exportToClient, "port: 9092")},
		},
		"scaling without clients": {
			url: "none", base: headless(3, "", "port: 9100"), head: headless(30, "", "port: 9100"), cause: "StatefulSet data/store",
			remedies: map[string][]string{
				`exportTo="."`:      headless(30, "networking.istio.io/exportTo: '.'", "port: 9100"),
				"appProtocol: http": headless(30, "", "port: 9100, appProtocol: http"),
				"appProtocol: tcp":  headless(30, "", "port: 9100, appProtocol: tcp"),
			},
		},
		"scaling with an HTTP route": {
			url: "none", base: append(headless(3, "", "port: 9100"), storeRoute),
			head: append(headless(30, "", "port: 9100"), storeRoute), cause: "StatefulSet data/store",
			remedies: map[string][]string{
				`exportTo="."`:      append(headless(30, "networking.istio.io/exportTo: '.'", "port: 9100"), storeRoute),
				"appProtocol: http": append(headless(30, "", "port: 9100, appProtocol: http"), storeRoute),
			},
		},
		"routes": {
			url: "http://web.team-0", head: []string{routes("")}, cause: "because of VirtualService team-0/web",
			remedies: map[string][]string{`exportTo: [".", "team-1"]`: {routes(", exportTo: [., team-1]")}},
		},
		"removed Sidecar": {
			url: "none", base: []string{banks(30, ""), sidecar}, head: []string{banks(30, "")},
			cause: "team-2/web grows by", remedies: map[string][]string{"mesh-audit suggest": nil},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mesh, dir := teamMesh(c.url), t.TempDir()
			base, head := writeMesh(t, slices.Concat(mesh, c.base)), writeMesh(t, slices.Concat(mesh, c.head))
			args := []string{"diff", "--base", base, "--head", head, "--fail-on", "unsafe-order", "-o", "json", "--report-dir", dir}
			if strings.HasPrefix(name, "scaling") { // only traffic data allows exportTo on an existing Service
				args = append(args, "--traffic", saveText(t, "traffic.csv", ownRequests))
			}
			status, out, errs := run(t, args...)
			var d result.Diff
			if err := json.Unmarshal([]byte(out), &d); err != nil || status != plugin.ExitOK || d.LargeGrowth == nil {
				t.Fatalf("exit code %d, growth %v, %v\n%s", status, d.LargeGrowth, err, errs)
			}
			comment, env := readText(t, filepath.Join(dir, "report.md")), readText(t, filepath.Join(dir, "result.env"))
			if headline := strings.Split(comment, "\n")[2]; !strings.Contains(headline, c.cause) || !strings.Contains(env, "review=true") {
				t.Errorf("want a comment whose headline has %q:\n%s%s", c.cause, env, headline)
			}
			if len(d.LargeGrowth.Remedies) != len(c.remedies) || !strings.Contains(comment, "--fail-on 'bytes&gt;10%'") {
				t.Fatalf("want %d remedies and the condition:\n%s", len(c.remedies), comment)
			}
			for step, applied := range c.remedies {
				i := slices.IndexFunc(d.LargeGrowth.Remedies, func(r result.Remedy) bool { return strings.Contains(r.Steps[0], step) })
				if i < 0 {
					t.Fatalf("no remedy has %s:\n%s", step, comment)
				}
				if applied == nil {
					continue
				}
				saved := d.Head.Mesh.Totals.Bytes - totalBytes(t, slices.Concat(mesh, applied))
				// diff keeps the base's synthesized addresses, some of which have another length than those of scope.
				if promised := d.LargeGrowth.Remedies[i].SavedBytes; 1000*max(promised-saved, saved-promised) > saved {
					t.Errorf("%s saves %d bytes, but %d were promised", step, saved, promised)
				}
			}
		})
	}
}

// TestRemedyConcernsTheGrowth widens one Sidecar. Hiding the unused namespace data would save more in total, on other proxies.
func TestRemedyConcernsTheGrowth(t *testing.T) {
	mesh := slices.Concat(teamMesh("none"), headless(10, "", "port: 9092"), []string{banks(30, "")})
	with := func(hosts string) []string {
		return append(slices.Clone(mesh), teamResource("Sidecar", "team-2", "default", "egress: [{hosts: ["+hosts+"]}]"))
	}
	growth := diffOf(t, writeMesh(t, with("./*, istio-system/*")), writeMesh(t, with("'*/*'"))).LargeGrowth
	if growth == nil || len(growth.Remedies) != 1 {
		t.Fatalf("got %+v", growth)
	}
	r := growth.Remedies[0]
	if !strings.HasSuffix(r.Title, "Sidecar team-2/default") || r.Proxies != 1 || r.SavedBytes != growth.TotalBytes {
		t.Errorf("got %+v, want that Sidecar to save its %d bytes on one proxy", r, growth.TotalBytes)
	}
}

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRemedyKeepsObservedClients(t *testing.T) {
	mesh, traffic := teamMesh("none"), filepath.Join(t.TempDir(), "traffic.csv")
	if err := os.WriteFile(traffic, []byte("team-4,web,store.data.svc.cluster.local\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, out, errs := run(t, "diff", "--traffic", traffic, "--base", writeMesh(t, slices.Concat(mesh, headless(3, "", "port: 9092"))),
		"--head", writeMesh(t, slices.Concat(mesh, headless(30, "", "port: 9092"))))
	if !strings.Contains(out, `exportTo=".,team-4"`) || strings.Contains(out, "appProtocol: http") {
		t.Errorf("want exportTo without HTTP, with the observed client:\n%s%s", out, errs)
	}
}

func TestSizeHeadlines(t *testing.T) {
	mesh := teamMesh("none")
	with := func(docs ...string) string { return writeMesh(t, slices.Concat(mesh, docs)) }
	blocklist := strings.Replace(teamResource("AuthorizationPolicy", "istio-system", "block",
		"action: DENY, rules: [{from: [{source: {ipBlocks: ["+repeated(200, "198.18.0.%d")+"]}}]}]"), "networking.", "security.", 1)
	for _, c := range []struct {
		base, head, condition string
		status                int
		want, absent          string
	}{
		// A host adds about 1 kB: 5 hosts are more than 10% of this mesh, and 15 are more than 15 kB but less than 10% of 200.
		{with(), with(banks(5, "")), "lost", plugin.ExitOK, "No new failures. 6 of 6 proxies change.", "grows by"},
		{with(banks(200, "")), with(banks(215, "")), "lost", plugin.ExitOK, "No new failures. 6 of 6 proxies change.", "grows by"},
		{with(), with(banks(5, "")), "bytes>10%", plugin.ExitYes, "FAILED: the configuration of team-", "by up to"},
		{
			with(headless(3, "", "port: 9092")...), with(headless(30, "networking.istio.io/exportTo: '.,team-1'", "port: 9092")...),
			"bytes>5000%", plugin.ExitOK, "because of scaling StatefulSet data/store from 3 to 30", "To block such",
		},
		{with(), with(blocklist), "bytes>500%", plugin.ExitOK, "because of AuthorizationPolicy istio-system/block", "exportTo"},
		{with(), with(banks(30, "")), "bytes>10%", plugin.ExitYes, "FAILED: the growth exceeds --fail-on bytes>10%.", "To block such"},
		{
			with(headless(30, "", "port: 9092")...), with(headless(3, "", "port: 9092")...), "bytes>10%", plugin.ExitOK,
			"The configuration of 6 proxies shrinks by up to", "How to limit",
		},
	} {
		status, out, errs := run(t, "diff", "--base", c.base, "--head", c.head, "--fail-on", c.condition)
		headline := strings.Join(strings.Fields(strings.Join(strings.SplitN(out+"\n\n\n", "\n", 4)[:3], " ")), " ")
		if status != c.status || !strings.Contains(headline, c.want) || strings.Contains(out, c.absent) {
			t.Errorf("want exit code %d and %q without %q, got %d:\n%s%s", c.status, c.want, c.absent, status, out, errs)
		}
	}
}

func TestScopeNamesUncountedPods(t *testing.T) {
	mesh := writeMesh(t, append(teamMesh("none"),
		"{apiVersion: kafka.strimzi.io/v1beta2, kind: Kafka, metadata: {name: events, namespace: team-1}, spec: {kafka: {replicas: 3}}}\n",
		"{apiVersion: serving.knative.dev/v1, kind: Service, metadata: {name: resize, namespace: team-1}, spec: {}}\n",
		"{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: web, namespace: team-1}, spec: {}}\n",
		strings.Replace(teamWorkload("DaemonSet", "team-2", "agent", 1, "none"), "replicas: 1,", "", 1),
		teamWorkload("Deployment", "team-2", "batch", 0, "none"), teamWorkload("Deployment", "data", "outside", 0, "none")))
	var got []string
	for _, u := range scopeDetails(t, mesh).Uncounted {
		got = append(got, u.Object.Kind+" "+u.Object.Name+" "+string(u.Reason))
	}
	want := []string{
		"Kafka events operator", "Service.serving.knative.dev resize operator", "DaemonSet agent nodesUnknown", "Deployment batch noReplicas",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, out, _ := run(t, "scope", "-f", mesh, "--all"); !strings.Contains(out, "an operator creates for Kafka team-1/events") {
		t.Errorf("the text does not name the resource:\n%s", out)
	}
}

// TestPushOfUpdates follows NeedsPush, pushServiceUpdates and canSendPartialFullPushes in Istio 1.31.
func TestPushOfUpdates(t *testing.T) {
	mesh := teamMesh("none")
	push := func(base, head []string) result.Push {
		return diffOf(t, writeMesh(t, slices.Concat(mesh, base)), writeMesh(t, slices.Concat(mesh, head)), recordedPushVersion).Push
	}
	labeled := func(doc, label string) []string {
		return []string{strings.Replace(doc, "metadata: {", "metadata: {labels: {"+label+"}, ", 1)}
	}
	rule := func(host string) string { return teamResource("DestinationRule", "team-0", "web", "host: "+host) }
	route := teamResource("VirtualService", "team-0", "web", "hosts: [web], http: [{route: [{destination: {host: web}}]}]")
	for _, c := range []struct {
		doc, label string
		proxies    int
	}{
		{route, "chart: v2", 0}, {route, "example.istio.io/owner: a", 6}, {banks(1, ""), "chart: v2", 6},
		{rule("web.team-0.svc.cluster.local"), "chart: v2", 0}, {rule("web"), "chart: v2", 6},
	} {
		if got := push([]string{c.doc}, labeled(c.doc, c.label)).Proxies; got != c.proxies {
			t.Errorf("label %s: pushed to %d proxies, want %d:\n%s", c.label, got, c.proxies, c.doc)
		}
	}
	for resolution, want := range map[string]result.XDS[int]{"STATIC": {EDS: 6}, "DNS": {LDS: 6, RDS: 6, CDS: 6}} {
		entry := func(address string) []string {
			return []string{teamResource("ServiceEntry", "team-0", "db", "hosts: [db.example.net], resolution: "+resolution+
				", ports: [{number: 80, name: http, protocol: HTTP}], endpoints: [{address: "+address+"}]")}
		}
		if got := push(entry("192.0.2.1"), entry("192.0.2.2")).Inputs[0].Proxies; got != want {
			t.Errorf("endpoints of a %s ServiceEntry: got %+v, want %+v", resolution, got, want)
		}
	}
	// A route adds no listener or cluster here, so only the other five services' endpoints can make up the difference.
	alone, both := push([]string{route}, []string{route, rule("web")}), push(nil, []string{route, rule("web")})
	var others int64
	for _, r := range scopeDetails(t, writeMesh(t, mesh), recordedPushVersion).Scopes[0].Resources.EDS {
		if r.Service != "web.team-0.svc.cluster.local" {
			others += 6 * r.Bytes
		}
	}
	if both.Bytes-alone.Bytes != others {
		t.Errorf("the route adds %d bytes to the rule's push, want the %d bytes of all other endpoints", both.Bytes-alone.Bytes, others)
	}
}

func diffOf(t *testing.T, base, head string, flags ...string) (d result.Diff) {
	t.Helper()
	_, out, errs := run(t, append([]string{"diff", "--base", base, "--head", head, "-o", "json"}, flags...)...)
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	return d
}
