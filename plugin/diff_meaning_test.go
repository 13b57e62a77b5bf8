package plugin_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// edit makes a mesh of another: each replacement has to be found.
type edit struct {
	replace []string // old, new, …
	drop    string   // "Kind namespace/name"
	add     string
}

func (e edit) of(t *testing.T, mesh string) string {
	t.Helper()
	for i := 0; i < len(e.replace); i += 2 {
		if !strings.Contains(mesh, e.replace[i]) {
			t.Fatalf("the mesh has no %q", e.replace[i])
		}
		mesh = strings.ReplaceAll(mesh, e.replace[i], e.replace[i+1])
	}
	docs := strings.Split(mesh, "\n---\n")
	if kind, object, ok := strings.Cut(e.drop, " "); ok {
		namespace, name, _ := strings.Cut(object, "/")
		left := slices.DeleteFunc(slices.Clone(docs), func(d string) bool {
			return strings.Contains(d, "kind: "+kind+"\n") && strings.Contains(d, "  name: "+name+"\n  namespace: "+namespace+"\n")
		})
		if len(left) != len(docs)-1 {
			t.Fatalf("%d objects are %s", len(docs)-len(left), e.drop)
		}
		docs = left
	}
	if e.add != "" {
		docs = append(docs, e.add)
	}
	return strings.Join(docs, "\n---\n")
}

// ratingsPort names the port of the service ratings.
func ratingsPort(name string) edit {
	const ratings = "    app: ratings\n  ports:\n  - name: "
	return edit{replace: []string{ratings + "http\n", ratings + name + "\n"}}
}

const (
	strictMesh = "apiVersion: security.istio.io/v1\nkind: PeerAuthentication\nmetadata: {name: default, namespace: istio-system}\nspec: {mtls: {mode: STRICT}}\n"
	emptyV7    = "  - name: v3\n    labels: {version: v3}\n  - name: v7\n    labels: {version: v7}\n"
	subsetV3   = "  - name: v3\n    labels: {version: v3}\n"
	routeV3    = "    - destination: {host: reviews, subset: v3}\n      weight: 20\n"
	reviewsDR  = "  host: reviews\n  subsets:\n"
	firstRoute = "  http:\n  - route:\n    - destination: {host: reviews, subset: v1}\n"
)

// notExported hides the service library from other namespaces.
var notExported = []string{"  name: library\n  namespace: partners\n", "  name: library\n  namespace: partners\n  annotations: {networking.istio.io/exportTo: \".\"}\n"}

// TestDiffMeaning: what a change means for callers, by what Envoy does with a
// missing cluster (503 NC), one without endpoints (503 UH), a fault, denied
// requests and plaintext to a server that demands mTLS; and whether --fail-on lost
// trips: a call that was answered or passed on is refused or not reached.
func TestDiffMeaning(t *testing.T) {
	for name, c := range map[string]struct {
		base, head edit
		lost       bool
		unsure     bool     // whether calls fail depends on what no object tells
		oneWay     bool     // what an application supports is only told by a declaration that worked
		all        bool     // the expected text needs --all
		want       []string // expressions of the text without line breaks
		not        []string
	}{
		"a route to a subset that is not there": {
			all:  true,
			head: edit{replace: []string{"subset: v3}", "subset: v9}"}}, lost: true,
			want: []string{
				`7 of 8 proxies change`, `^BREAKING: requests to reviews\.books \(no known client\) will fail \(503 NC for 20% of requests\)\. ` +
					`\[fails\] GET http://reviews\.books\.svc\.cluster\.local:9080/ from books/details-v1-\S+ and 6 others routed ` +
					`to reviews\S+ subset v1 \(80%\), reviews\S+ subset v3 \(20%\) → 503 NC for 20% of requests because VirtualService ` +
					`books/reviews \(\S+:297\) changed: spec\.http\[0\]\.route\[1\]\.destination\.subset: v3 → v9 `,
			},
		},
		"to a host that is not there": {
			head: edit{replace: []string{"{host: reviews, subset: v3}", "{host: nowhere}"}}, lost: true,
			want: []string{
				`GET http://reviews\S+ .* → 503 NC for 20% of requests because VirtualService books/reviews`,
			},
		},
		"to a service that is not exported": {
			base: edit{replace: notExported},
			head: edit{replace: append(slices.Clone(notExported), "{host: reviews, subset: v3}", "{host: library.partners.svc.cluster.local, port: {number: 8080}}")}, lost: true,
			want: []string{
				`\[fails\] GET http://reviews\S+ from books/\S+ and 5 others .* → 503 NC for 20% of requests`,
				`\[elsewhere\] GET http://reviews\S+ from partners/library\S+ .*library\.partners\.svc\.cluster\.local:8080 \(20%\)`,
			},
		},
		"to a port that is not there": {
			head: edit{replace: []string{"{host: reviews, subset: v3}", "{host: reviews, port: {number: 9999}}"}}, lost: true,
			want: []string{
				`→ 503 NC for 20% of requests because VirtualService`,
			},
		},
		"to a subset without pods": {
			base: edit{replace: []string{subsetV3, emptyV7}},
			head: edit{replace: []string{subsetV3, emptyV7, "subset: v3}", "subset: v7}"}}, lost: true,
			want: []string{
				`→ 503 UH for 20% of requests because VirtualService`,
			},
		},
		"from one that was not there to another": {
			base: edit{replace: []string{"subset: v3}", "subset: v9}"}},
			head: edit{replace: []string{"subset: v3}", "subset: v8}"}},
			want: []string{
				`No new failures`,
			},
		},
		"back from one that was not there": {
			base: edit{replace: []string{"subset: v3}", "subset: v9}"}},
			want: []string{
				`No new failures`,
				`\[works\] GET http://reviews\S+ .* 503 NC for 20% of requests → routed to \S+ subset v1 \(80%\)`,
			},
		},
		"a subset renamed in the rule alone": {
			head: edit{replace: []string{subsetV3, "  - name: v4\n    labels: {version: v3}\n"}}, lost: true,
			want: []string{
				`→ 503 NC for 20% of requests because DestinationRule books/reviews \(\S+\) changed: spec\.subsets\[1\]\.name: v3 → v4`,
			},
		},
		"a subset that its route left first": {
			head: edit{replace: []string{routeV3, "", subsetV3, ""}},
			want: []string{
				`No new failures`,
				`\[elsewhere\] .* subset v3 \(20%\) → routed to reviews\S+ subset v1 `,
			},
		},
		"a workload removed": {
			all:  true,
			head: edit{drop: "Deployment books/ratings-v1"}, lost: true,
			want: []string{
				`requests to ratings\.books .*will fail.* Of 8 proxies, 1 is removed and \d+ changes?\.`,
				`GET http://ratings\S+ .*routed to ratings\S+ → 503 UH because Deployment books/ratings-v1 \(\S+\) removed`,
				`Removed proxies - 1 proxy of books/ratings-v1 \(\S+ kB\)\. Cause: Deployment books/ratings-v1 removed`,
			},
		},
		"a workload added": {
			base: edit{drop: "Deployment books/ratings-v1"},
			want: []string{
				`No new failures.* 1 proxy added`,
				`\[works\] GET http://ratings\S+ .* 503 UH → routed to ratings`,
				`Added proxies \+ 1 proxy of books/ratings-v1 .*\. Cause: Deployment books/ratings-v1 added`,
			},
		},
		"a workload taken out of the mesh": {
			all:  true,
			head: edit{replace: []string{"labels: {app: ratings, version: v1}\n    spec", "labels: {app: ratings, version: v1, sidecar.istio.io/inject: \"false\"}\n    spec"}}, lost: true,
			want: []string{`Removed proxies - 1 proxy of books/ratings-v1 .*\. Cause: Deployment books/ratings-v1 changed`,
				`spec\.template\.metadata\.labels\["sidecar\.istio\.io/inject"\]: unset -> false`},
			not: []string{" - (cluster|endpoints|listener|virtual host|filter chain|route|[0-9]+ [^p])"},
		},
		"fewer replicas": {
			base: edit{replace: []string{"  name: ratings-v1\n  namespace: books\nspec:\n", "  name: ratings-v1\n  namespace: books\nspec:\n  replicas: 3\n"}},
			want: []string{
				`Removed proxies - 2 proxies of books/ratings-v1 \(\S+ kB each\); the workload's other proxies \(1\) exist both before and after the change`,
				`3 -> 1 endpoint `,
			},
			not: []string{" - (cluster|endpoints|listener|virtual host|filter chain|route|[0-9]+ [^p])"},
		},
		"another image": {
			head: edit{replace: []string{"example/ratings:v1", "example/ratings:v2"}},
			want: []string{`No difference for 8 proxies\. Changes that leave proxy configuration the same Deployment books/ratings-v1 changed \(\S+\)$`},
			not:  []string{"Pod"},
		},
		"a Service removed": {
			head: edit{drop: "Service books/ratings"}, lost: true,
			want: []string{
				`GET http://ratings\S+ .* → unreachable \(no Service or pod with this name\) because Service books/ratings`,
			},
		},
		"a policy that allows nothing": {
			head: edit{add: "apiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: nothing, namespace: books}\nspec: {}\n"}, lost: true,
			want: []string{
				// 4 services, one of them by two names at the gateway
				`requests to books\.example\.com/productpage \(via a gateway\) and 5 more hosts will fail`,
				`GET http://details\.books\S+ from \S+ and 6 others routed to details\S+ → 403 because AuthorizationPolicy ` +
					`books/nothing \(\S+\) added`,
			},
		},
		"a policy that allows something": {
			head: edit{add: "apiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: some, namespace: books}\nspec: {rules: [{to: [{operation: {methods: [GET]}}]}]}\n"}, lost: true,
			want: []string{
				`POST http://details\.books\S+ from .* routed to details\S+ → 403 because AuthorizationPolicy books/some`,
			},
		},
		"a policy that allows some HTTP, on a TCP port": {
			base: ratingsPort("tcp"),
			head: edit{replace: ratingsPort("tcp").replace, add: "apiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: some, namespace: books}\nspec: {rules: [{to: [{operation: {methods: [GET]}}]}]}\n"}, lost: true,
			want: []string{
				`tcp://ratings\.books\.svc\.cluster\.local:9080 from .* routed to ratings\S+ → connection closed \(denied by an AuthorizationPolicy\) because AuthorizationPolicy`,
			},
		},
		"plaintext to a STRICT service": {
			base: edit{add: strictMesh},
			head: edit{add: strictMesh, replace: []string{reviewsDR, "  host: reviews\n  trafficPolicy: {tls: {mode: DISABLE}}\n  subsets:\n"}}, lost: true,
			want: []string{
				`GET http://reviews\S+ .* → 503 UC because DestinationRule books/reviews \(\S+\) changed: spec\.trafficPolicy\.tls\.mode: unset → DISABLE`,
			},
		},
		"plaintext to a PERMISSIVE service": {
			head: edit{replace: []string{reviewsDR, "  host: reviews\n  trafficPolicy: {tls: {mode: DISABLE}}\n  subsets:\n"}},
			want: []string{
				`No new failures`,
				`spec\.trafficPolicy\.tls\.mode: unset -> DISABLE`,
			},
		},
		"a fault for every request": {
			head: edit{replace: []string{firstRoute, strings.Replace(firstRoute, "- route", "- fault: {abort: {httpStatus: 418, percentage: {value: 100}}}\n    route", 1)}}, lost: true,
			want: []string{
				`GET http://reviews\S+ .* → 418 FI because VirtualService books/reviews`,
			},
		},
		"a fault for some requests": {
			head: edit{replace: []string{firstRoute, strings.Replace(firstRoute, "- route", "- fault: {abort: {httpStatus: 418, percentage: {value: 99}}}\n    route", 1)}}, lost: true,
			want: []string{
				`→ 418 FI for 99% of requests because`,
			},
		},
		"a fault for requests with a header": {
			head: edit{replace: []string{firstRoute, strings.Replace(firstRoute, "- route", "- fault: {abort: {httpStatus: 418, percentage: {value: 100}}}\n    match: [{headers: {x-test: {exact: a}}}]\n    route", 1)}}, lost: true,
			want: []string{
				`GET http://reviews\S+/ from .* → 404 NR because`,
				`GET http://reviews\S+/ -H 'X-Test: a' from .* → 418 FI because`,
			},
		},
		"weights": {
			head: edit{replace: []string{"weight: 80", "weight: 70", "weight: 20", "weight: 30"}},
			want: []string{
				`\[elsewhere\] .* because VirtualService books/reviews \(\S+\) changed: spec\.http\[0\]\.route\[0\]\.weight: ` +
					`80 → 70; spec\.http\[0\]\.route\[1\]\.weight: 20 → 30 `,
			},
		},
		"a TCP port that becomes HTTP": {
			base: ratingsPort("tcp"),
			want: []string{
				`No new failures`, `use --all`,
			},
		},
		"a database's port that becomes HTTP": {
			base: ratingsPort("tcp-postgres"), lost: true, oneWay: true,
			want: []string{
				`tcp://ratings\S+:9080 from \S+ and 6 others routed to ratings\S+ → blocked by .* because Service books/ratings`,
			},
		},
		"an HTTP port that becomes gRPC": {
			head: ratingsPort("grpc"), unsure: true, oneWay: true,
			want: []string{
				`outcome of requests to ratings\.books is unknown`,
				`GET http://ratings\S+:9080/ from .* depends on whether the application supports HTTP/2, .* because Service books/ratings`,
			},
			not: []string{`\[works\]`},
		},
		"a sniffed port that becomes HTTP": {
			base: ratingsPort("web"),
			want: []string{
				`No new failures`,
			},
		},
		"an HTTP port that becomes TCP": {
			head: ratingsPort("tcp"),
			want: []string{
				`No new failures`,
			},
		},
		"STRICT mTLS": {
			head: edit{add: strictMesh},
			want: []string{
				`\[uncalled\] GET http://details\S+ in plaintext delivered → connection closed \(` +
					`no matching filter chain\) because PeerAuthentication istio-system/default`,
			},
		},
		"a domain of a virtual host": {
			head: edit{replace: []string{", www.example.com", ""}}, lost: true,
			want: []string{
				// The prefix also matches /productpage/x and /productpagex.
				`GET http://www\.example\.com/productpage at gateway edge/gateway\S+; 2 similar routed to productpage\S+ → 404 NR because ` +
					`VirtualService .*spec\.hosts\[1\]: www\.example\.com → unset`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile("../testdata/diff/bookinfo/base.yaml")
			if err != nil {
				t.Fatal(err)
			}
			base, head := writeMesh(t, []string{c.base.of(t, string(text))}), writeMesh(t, []string{c.head.of(t, string(text))})
			args := []string{"diff", "--base", base, "--head", head, "--fail-on", "lost"}
			if c.all {
				args = append(args, "--all")
			}
			status, out, errs := describeDiff(t, args...)
			want := plugin.ExitOK
			switch {
			case c.lost:
				want = plugin.ExitYes
			case c.unsure:
				want = plugin.ExitUnread
			}
			if status != want {
				t.Errorf("--fail-on lost: exit status %d, want %d\n%s", status, want, errs)
			}
			line := strings.Join(strings.Fields(strings.ReplaceAll(out, filepath.Dir(head), "")), " ")
			for _, w := range c.want {
				if !regexp.MustCompile(w).MatchString(line) {
					t.Errorf("no %s in\n%s", w, out)
				}
			}
			for _, n := range c.not {
				if regexp.MustCompile(n).MatchString(line) {
					t.Errorf("%s in\n%s", n, out)
				}
			}
			oneOnly(t, out)
			there := reportOf[result.Diff](t, "diff", "--base", base, "--head", head)
			back := reportOf[result.Diff](t, "diff", "--base", head, "--head", base)
			if x, y := outline(there, false), outline(back, true); !slices.Equal(x, y) {
				t.Errorf("there\n%s\nback\n%s", strings.Join(x, "\n"), strings.Join(y, "\n"))
			}
			if !c.oneWay {
				mirrored(t, there, back)
			}
		})
	}
}

// oneOnly checks that nothing that tells of a change stands twice in a section.
func oneOnly(t *testing.T, out string) {
	t.Helper()
	seen := map[string]bool{}
	for line := range strings.Lines(strings.ReplaceAll(out, "\n      ", " ")) {
		if line != "\n" && !strings.HasPrefix(line, " ") {
			clear(seen)
		}
		if told := strings.TrimLeft(line, " "); strings.IndexAny(told, "-+~>") == 0 && strings.HasPrefix(line, "  ") {
			if seen[told] {
				t.Errorf("twice: %s", told)
			}
			seen[told] = true
		}
	}
}

// mirrored checks that what fails one way recovers the other way, and that gone
// proxies are new.
func mirrored(t *testing.T, there, back *result.Diff) {
	t.Helper()
	tell := func(d *result.Diff, fate result.CallFate) []string {
		var out []string
		for _, c := range d.Calls {
			if c.Fate == fate && c.LostProtection == "" {
				out = append(out, c.Call.Protocol+" "+c.Call.Host)
			}
		}
		slices.Sort(out)
		return slices.Compact(out)
	}
	if x, y := tell(there, result.CallFails), tell(back, result.CallWorks); !slices.Equal(x, y) {
		t.Errorf("fails %q, back works %q", x, y)
	}
	if x, y := tell(there, result.CallWorks), tell(back, result.CallFails); !slices.Equal(x, y) {
		t.Errorf("works %q, back fails %q", x, y)
	}
	if len(there.Gone) != len(back.New) || len(there.New) != len(back.Gone) {
		t.Errorf("%d gone, %d new; back %d, %d", len(there.Gone), len(there.New), len(back.Gone), len(back.New))
	}
}

// TestDiffTemplate: a workload's changed template on a live mesh is one changed
// input, not one for each Pod, ReplicaSet and slice of it.
func TestDiffTemplate(t *testing.T) {
	deployment := func(labels string) string {
		return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: api, namespace: shop}\nspec:\n  replicas: 2\n" +
			"  selector: {matchLabels: {app: api}}\n  template: {metadata: {labels: " + labels + "}, spec: {containers: [{name: app, image: api}]}}\n"
	}
	pod := func(name, ip string) string {
		return "apiVersion: v1\nkind: Pod\nmetadata:\n  name: " + name + "\n  generateName: api-abc-\n  namespace: shop\n" +
			"  labels: {app: api, pod-template-hash: abc, security.istio.io/tlsMode: istio}\n" +
			"  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: api-abc, uid: x, controller: true}]\n" +
			"spec: {containers: [{name: app, image: api}, {name: istio-proxy, image: 'istio/proxyv2:1.31.0', args: [proxy, sidecar]}]}\n" +
			"status: {phase: Running, podIP: " + ip + ", podIPs: [{ip: " + ip + "}], conditions: [{type: Ready, status: 'True'}]}\n"
	}
	mesh := writeMesh(t, []string{
		"apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {istio-injection: enabled}}\n",
		"apiVersion: v1\nkind: Service\nmetadata: {name: api, namespace: shop}\nspec: {selector: {app: api}, clusterIP: 10.96.1.1, ports: [{name: http, port: 80}]}\n",
		deployment("{app: api}"), pod("api-abc-0", "10.0.0.1"), pod("api-abc-1", "10.0.0.2"),
		"apiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\nmetadata: {name: api-x, namespace: shop, labels: {kubernetes.io/service-name: api}}\n" +
			"addressType: IPv4\nports: [{name: http, port: 80, protocol: TCP}]\nendpoints:\n- {addresses: [10.0.0.1], targetRef: {kind: Pod, namespace: shop, name: api-abc-0}}\n" +
			"- {addresses: [10.0.0.2], targetRef: {kind: Pod, namespace: shop, name: api-abc-1}}\n",
	})
	base, head := writeMesh(t, []string{deployment("{app: api}")}), writeMesh(t, []string{deployment("{app: api, version: v2}")})
	d := diffJSON(t, plugin.ExitYes, "--on", mesh, "--base", base, "--head", head)
	if len(d.Inputs) != 1 || d.Inputs[0].Head.Kind != "Deployment" || len(d.Inputs[0].Fields) != 1 || d.Inputs[0].Fields[0].Path != "spec.template.metadata.labels.version" {
		t.Errorf("inputs %+v", d.Inputs)
	}
	if s := d.Summary; s.Proxies != 2 || s.Added+s.Removed+len(d.Calls) != 0 {
		t.Errorf("%+v", s)
	}
}
