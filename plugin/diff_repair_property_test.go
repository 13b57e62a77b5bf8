package plugin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// guardedApp is a workload, its Service and what its team has written about it.
type guardedApp struct {
	namespace, name, account string
	port                     int
	methods                  string
	urls                     []string
	principals, denied       []string
	peers                    []*guardedApp
	exportTo                 []string // nil: everywhere
	versions, subsets, route []string
	isPublic, hasGrant       bool
	// adminDenial has the fields of a DENY rule for /admin, apart from its path. It is nil if there is no such rule.
	adminDenial        *string
	admitsOnlyWaypoint bool
}

func (a *guardedApp) host() string { return a.name + "." + a.namespace + ".svc.cluster.local" }
func (a *guardedApp) principal() string {
	return "cluster.local/ns/" + a.namespace + "/sa/" + a.account
}

type dataPlane string

const (
	withSidecars  dataPlane = "sidecars"
	withZtunnel   dataPlane = "ztunnel"
	withWaypoints dataPlane = "waypoints"
)

// guardedMesh admits only the requests that its workloads are configured to send.
type guardedMesh struct {
	*rand.Rand
	plane           dataPlane
	apps            []*guardedApp
	gateway         *guardedApp
	networkPolicies bool
	imports         map[string][]string // by namespace
	entries         map[string]string   // the namespace of each external host
}

// newGuardedMesh returns two namespaces with two applications each. Every application calls the next one.
func newGuardedMesh(seed uint64, plane dataPlane) *guardedMesh {
	m := &guardedMesh{Rand: rand.New(rand.NewPCG(seed, 0)), plane: plane, imports: map[string][]string{}, entries: map[string]string{}}
	m.gateway = &guardedApp{namespace: "edge", name: "public", account: "public-istio"}
	m.networkPolicies = m.IntN(2) == 0 && plane == withSidecars
	hasSidecars, hasExports := m.IntN(3) == 0 && plane == withSidecars, m.IntN(3) == 0 && plane == withSidecars
	names := []string{"basket", "ledger", "mailer", "search"}
	for i, n := range m.Perm(len(names)) {
		app := &guardedApp{
			namespace: []string{"east", "west"}[i/2], name: names[n], account: names[n], port: []int{3000, 8080}[m.IntN(2)],
			methods: []string{"", "methods: [GET, POST], "}[m.IntN(2)], versions: []string{"v1"},
		}
		if plane == withZtunnel {
			app.methods = ""
		}
		if hasExports {
			app.exportTo = []string{"."}
		}
		if hasSidecars {
			m.imports[app.namespace] = []string{"./*"}
		}
		m.apps = append(m.apps, app)
	}
	for i, client := range m.apps {
		server := m.apps[(i+1)%len(m.apps)]
		client.urls = []string{"http://" + server.host()}
		m.permit(client, server)
	}
	return m
}

// permit makes every companion edit that a request needs.
func (m *guardedMesh) permit(client, server *guardedApp) {
	server.principals = append(server.principals, client.principal())
	server.peers = append(server.peers, client)
	server.hasGrant = server.hasGrant || client == m.gateway
	if client.namespace != server.namespace && server.exportTo != nil {
		server.exportTo = append(server.exportTo, client.namespace)
	}
	if m.imports[client.namespace] != nil {
		m.imports[client.namespace] = append(m.imports[client.namespace], server.namespace+"/"+server.host())
	}
}

func joinEach[T any](items []T, text func(T) string) string {
	var texts []string
	for _, item := range items {
		texts = append(texts, text(item))
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

func (m *guardedMesh) String() string {
	text := meshtest.Namespaces("edge") + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}") +
		customResource("gateway.networking.k8s.io/v1", "Gateway", "edge/public",
			"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]")
	for _, namespace := range []string{"east", "west"} {
		metrics := meshtest.Object("AuthorizationPolicy", namespace+"/allow-metrics", "rules: [{to: [{operation: {ports: ['9090']}}]}]")
		text += map[dataPlane]string{
			withSidecars:  meshtest.Namespaces(namespace) + metrics,
			withZtunnel:   meshtest.Namespace(namespace, meshtest.Ambient) + metrics,
			withWaypoints: meshtest.Namespace(namespace, meshtest.Ambient, meshtest.UseWaypoint) + meshtest.Waypoint(namespace+"/waypoint"),
		}[m.plane]
		if hosts := m.imports[namespace]; hosts != nil {
			text += meshtest.Object("Sidecar", namespace+"/default", "egress: [{hosts: "+joinEach(hosts, strconv.Quote)+"}]")
		}
	}
	for _, host := range slices.Sorted(maps.Keys(m.entries)) {
		text += meshtest.Object("ServiceEntry", m.entries[host]+"/"+host, "hosts: ["+host+"], exportTo: [.], resolution: DNS",
			"ports: [{number: 443, name: tls, protocol: TLS}]")
	}
	for _, app := range m.apps {
		text += app.workloads() + app.routes() + m.policiesOf(app)
	}
	return text
}

func (a *guardedApp) workloads() (text string) {
	env := joinEach(a.urls, func(url string) string {
		return fmt.Sprintf("{name: URL_%d, value: %q}", slices.Index(a.urls, url), url)
	})
	for _, version := range a.versions {
		workload := meshtest.Workload{Name: a.namespace + "/" + a.name + "-" + version, Account: a.account}.String()
		text += strings.Replace(workload, "ports: []", "env: "+env, 1)
	}
	service := meshtest.Object("Service", a.namespace+"/"+a.name, "selector: {app: "+a.name+"}",
		fmt.Sprintf("ports: [{name: http, port: 80, targetPort: %d}]", a.port))
	if a.exportTo != nil {
		service = meshtest.Annotated(service, "networking.istio.io/exportTo: '"+strings.Join(a.exportTo, ",")+"'")
	}
	return text + service
}

func (a *guardedApp) routes() (text string) {
	name := a.namespace + "/" + a.name
	if a.subsets != nil {
		subsets := joinEach(a.subsets, func(v string) string { return "{name: " + v + ", labels: {version: " + v + "}}" })
		text += meshtest.Object("DestinationRule", name, "host: "+a.host(), "subsets: "+subsets)
	}
	if a.route != nil {
		route := joinEach(a.route, func(v string) string { return "{destination: {host: " + a.host() + ", subset: " + v + "}, weight: 50}" })
		text += meshtest.Object("VirtualService", name, "hosts: ["+a.host()+"]", "http: [{route: "+route+"}]")
	}
	if a.isPublic {
		text += customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "edge/"+a.name, "parentRefs: [{name: public}], "+
			"hostnames: [shop.example.com], rules: [{backendRefs: [{name: "+a.name+", namespace: "+a.namespace+", port: 80}]}]")
	}
	if a.hasGrant {
		text += customResource("gateway.networking.k8s.io/v1beta1", "ReferenceGrant", name,
			"from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: edge}], to: [{group: '', kind: Service, name: "+a.name+"}]")
	}
	return text
}

func (m *guardedMesh) policiesOf(a *guardedApp) string {
	name, selector := a.namespace+"/"+a.name, "{matchLabels: {app: "+a.name+"}}"
	target, port := "selector: "+selector, a.port
	if m.plane == withWaypoints {
		target, port = "targetRefs: [{group: '', kind: Service, name: "+a.name+"}]", 80
	}
	rules := joinEach(a.principals, func(principal string) string {
		return fmt.Sprintf("{from: [{source: {principals: [%s]}}], to: [{operation: {%sports: ['%d']}}]}", principal, a.methods, port)
	})
	text := meshtest.Object("AuthorizationPolicy", name, target, "rules: "+rules)
	if a.denied != nil {
		text += meshtest.Object("AuthorizationPolicy", name+"-blocked", target, "action: DENY",
			"rules: [{from: [{source: {principals: "+joinEach(a.denied, strconv.Quote)+"}}]}]")
	}
	if a.adminDenial != nil {
		text += meshtest.Object("AuthorizationPolicy", name+"-no-admin", target, "action: DENY",
			"rules: [{"+*a.adminDenial+"to: [{operation: {paths: ['/admin*']}}]}]")
	}
	if a.admitsOnlyWaypoint {
		text += meshtest.Object("AuthorizationPolicy", name+"-pods", "selector: "+selector,
			"rules: [{from: [{source: {principals: [cluster.local/ns/"+a.namespace+"/sa/waypoint]}}]}]")
	}
	if !m.networkPolicies {
		return text
	}
	peers := joinEach(a.peers, func(peer *guardedApp) string {
		label := "app"
		if peer == m.gateway {
			label = "gateway.networking.k8s.io/gateway-name"
		}
		return fmt.Sprintf("{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}}, podSelector: {matchLabels: {%s: %s}}}",
			peer.namespace, label, peer.name)
	})
	return text + customResource("networking.k8s.io/v1", "NetworkPolicy", name,
		fmt.Sprintf("podSelector: %s, policyTypes: [Ingress], ingress: [{from: %s, ports: [{port: %d}]}]", selector, peers, a.port))
}

// An everydayChange edits a mesh, after calling base. It returns the narrowest companion edit, or nil if none is safe.
// client calls server, and does not call stranger.
type everydayChange func(m *guardedMesh, client, server, stranger *guardedApp, base func()) (companion func())

var everydayChanges = map[string]everydayChange{
	"new call": func(m *guardedMesh, client, _, stranger *guardedApp, base func()) func() {
		base()
		client.urls = append(client.urls, "http://"+stranger.host())
		return func() { m.permit(client, stranger) }
	},
	"external host": func(m *guardedMesh, client, _, _ *guardedApp, base func()) func() {
		base()
		client.urls = append(client.urls, "https://rates.example.org/v2")
		return func() { m.entries["rates.example.org"] = client.namespace }
	},
	"new route": func(m *guardedMesh, _, server, _ *guardedApp, base func()) func() {
		base()
		server.isPublic = true
		return func() { m.permit(m.gateway, server) }
	},
	"renamed account": func(m *guardedMesh, client, server, _ *guardedApp, base func()) func() {
		base()
		client.account += "-next"
		return func() { m.permit(client, server) }
	},
	"canary starts": func(_ *guardedMesh, _, server, _ *guardedApp, base func()) func() {
		base()
		server.versions, server.route = []string{"v1", "v2"}, []string{"v1", "v2"}
		return func() { server.subsets = server.versions }
	},
	"canary ends": func(m *guardedMesh, _, server, _ *guardedApp, base func()) func() {
		server.versions = []string{"v1", "v2"}
		server.subsets, server.route = server.versions, server.versions
		base()
		server.versions = []string{server.versions[m.IntN(2)]}
		return func() { server.route = server.versions }
	},
	"narrowed export": func(m *guardedMesh, _, _, _ *guardedApp, base func()) func() {
		m.apps[2].exportTo = nil
		base()
		m.apps[2].exportTo = []string{"."}
		return func() { m.permit(m.apps[1], m.apps[2]) }
	},
	"new Sidecar": func(m *guardedMesh, _, _, _ *guardedApp, base func()) func() {
		delete(m.imports, "east")
		base()
		m.imports["east"] = []string{"./*"}
		return func() { m.permit(m.apps[1], m.apps[2]) }
	},
	"shared account": func(m *guardedMesh, _, _, _ *guardedApp, base func()) func() {
		m.apps[0].account = m.apps[1].account
		m.permit(m.apps[0], m.apps[1])
		base()
		m.apps[0].urls = append(m.apps[0].urls, "http://"+m.apps[3].host())
		return nil
	},
	"denied client": func(_ *guardedMesh, client, server, _ *guardedApp, base func()) func() {
		base()
		server.denied = []string{client.principal()}
		return nil
	},
	"revoked client": func(_ *guardedMesh, _, server, _ *guardedApp, base func()) func() {
		base()
		server.principals = nil
		return nil
	},
	"retired host": func(m *guardedMesh, client, _, _ *guardedApp, base func()) func() {
		client.urls, m.entries["rates.example.org"] = append(client.urls, "https://rates.example.org"), client.namespace
		base()
		clear(m.entries)
		return nil
	},
	"removed import": func(m *guardedMesh, _, _, _ *guardedApp, base func()) func() {
		m.imports["east"] = []string{"./*", "west/" + m.apps[2].host(), "edge/*"}
		base()
		m.imports["east"] = []string{"./*"}
		return nil
	},
}

func TestPatchWorksAndOpensNothingElse(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git program")
	}
	ofPolicies := []string{"new call", "renamed account", "denied client", "revoked client"}
	for i, name := range slices.Sorted(maps.Keys(everydayChanges)) {
		for _, plane := range []dataPlane{withSidecars, withZtunnel, withWaypoints} {
			if plane != withSidecars && !slices.Contains(ofPolicies, name) {
				continue
			}
			for round := range meshtest.Seeds(1, 12) {
				seed := round*100 + uint64(i)
				t.Run(fmt.Sprint(name, "/", plane, "/", seed), func(t *testing.T) { testPatch(t, newGuardedMesh(seed, plane), everydayChanges[name]) })
			}
		}
	}
}

func testPatch(t *testing.T, m *guardedMesh, change everydayChange) {
	t.Chdir(t.TempDir())
	first, isBlockStyle, hasOverlay := m.IntN(len(m.apps)), m.IntN(2) == 0, m.IntN(2) == 0
	app := func(offset int) *guardedApp { return m.apps[(first+offset)%len(m.apps)] }
	save := func(dir string) (input []string) { return saveMesh(t, dir, m.String(), isBlockStyle, hasOverlay) }
	var base []string
	companion := change(m, app(0), app(1), app(2+m.IntN(2)), func() { base = save("before") })
	head := save("after")
	check := []string{"diff", base[1], head[1], "--fail-on", "lost,unreachable"}
	status, patch, _ := run(t, append(check, "-o", "patch")...)
	if status != 1 || (patch != "") != (companion != nil) {
		_, report, stderr := run(t, check...)
		t.Fatalf("exit status %d, want 1 and a patch: %t\n%s%s", status, companion != nil, report, stderr)
	}
	if companion == nil {
		return
	}
	applyPatch(t, patch)
	if status, report, _ := run(t, check...); status != 0 {
		t.Errorf("exit status %d with the patch\n%s%s", status, patch, report)
	}
	for client, urls := range m.trueRequests() {
		for _, url := range urls {
			if status, report, stderr := run(t, slices.Concat([]string{"explain", client}, strings.Fields(url), head)...); status != 0 {
				t.Errorf("%s cannot send %s\n%s%s%s", client, url, patch, report, stderr)
			}
		}
	}
	companion()
	if got, want := grantsOf(t, head), grantsOf(t, save("wanted")); !got.Equal(want) {
		t.Errorf("the patch also allows %v, and lacks %v\n%s", sets.List(got.Difference(want)), sets.List(want.Difference(got)), patch)
	}
}

func applyPatch(t *testing.T, patch string) {
	t.Helper()
	apply := exec.CommandContext(t.Context(), "git", "apply")
	apply.Stdin = strings.NewReader(patch)
	if output, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("%s%s", output, patch)
	}
}

// The law: if a server has other clients, a patch lets the new one send no request that they cannot.
func TestPatchGivesNoMoreThanOtherClientsHave(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git program")
	}
	denials := map[string]func(client *guardedApp) string{
		"everyone":  func(*guardedApp) string { return "" },
		"principal": func(c *guardedApp) string { return "from: [{source: {principals: [" + c.principal() + "]}}], " },
		"condition": func(c *guardedApp) string {
			return "when: [{key: source.serviceAccount, values: [" + c.namespace + "/" + c.account + "]}], "
		},
	}
	for i, denied := range slices.Sorted(maps.Keys(denials)) {
		for j, plane := range []dataPlane{withSidecars, withWaypoints} {
			for k, isRoute := range []bool{false, true} {
				for round := range meshtest.Seeds(1, 8) {
					seed := round*100 + uint64(4*i+2*j+k)
					t.Run(fmt.Sprint(denied, "/", plane, "/route ", isRoute, "/", seed), func(t *testing.T) {
						m := newGuardedMesh(seed, plane)
						old, server := m.apps[0], m.apps[1]
						server.adminDenial = new(denials[denied](old))
						server.admitsOnlyWaypoint = plane == withWaypoints && (int(round)+i)%2 == 0
						isSafe := denied == "everyone" && (!isRoute || plane == withSidecars)
						testNewClientIsLimited(t, m, isRoute, isSafe)
					})
				}
			}
		}
	}
}

// testNewClientIsLimited gives the second application a new client. The first application calls it already.
func testNewClientIsLimited(t *testing.T, m *guardedMesh, isRoute, needsPatch bool) {
	t.Chdir(t.TempDir())
	old, server, stranger := m.apps[0], m.apps[1], m.apps[2+m.IntN(2)]
	base := saveMesh(t, "before", m.String(), true, false)
	client, url := stranger.namespace+"/"+stranger.name+"-v1", "http://"+server.host()
	if isRoute {
		server.isPublic, client, url = true, "edge/public-istio", "http://shop.example.com"
	} else {
		stranger.urls = append(stranger.urls, url)
	}
	head := saveMesh(t, "after", m.String(), true, false)
	check := []string{"diff", base[1], head[1], "--fail-on", "lost,unreachable"}
	status, patch, _ := run(t, append(check, "-o", "patch")...)
	if status != 1 || needsPatch && patch == "" {
		_, report, stderr := run(t, check...)
		t.Fatalf("exit status %d, want 1 and a patch: %t\n%s%s", status, needsPatch, report, stderr)
	}
	if patch == "" {
		return
	}
	applyPatch(t, patch)
	canSend := func(client, url, method string) bool {
		status, _, _ := run(t, append([]string{"explain", client, url, "-X", method}, head...)...)
		return status == 0
	}
	if !canSend(client, url+"/orders/7", "POST") {
		t.Errorf("%s cannot send an ordinary request\n%s", client, patch)
	}
	for _, request := range [][2]string{{"GET", "/admin"}, {"DELETE", "/orders/7"}} {
		method, path := request[0], request[1]
		if canSend(client, url+path, method) && !canSend(old.namespace+"/"+old.name+"-v1", "http://"+server.host()+path, method) {
			t.Errorf("only %s can send %s %s\n%s", client, method, path, patch)
		}
	}
}

// trueRequests returns the arguments of explain for each client. The manifests show neither these methods nor these paths.
func (m *guardedMesh) trueRequests() map[string][]string {
	requests := map[string][]string{}
	for _, app := range m.apps {
		client := app.namespace + "/" + app.name + "-" + app.versions[0]
		for _, url := range app.urls {
			if strings.HasPrefix(url, "http:") {
				url += "/orders/7 -X POST"
			}
			requests[client] = append(requests[client], url)
		}
		if app.isPublic {
			requests["edge/public-istio"] = []string{"http://shop.example.com/orders/7 -X POST"}
		}
	}
	return requests
}

// saveMesh writes manifests to a directory, and returns the flag and the path that read them.
func saveMesh(t *testing.T, dir, manifests string, isBlockStyle, hasOverlay bool) []string {
	t.Helper()
	documents := strings.Split(manifests, "---\n")
	for i := 1; isBlockStyle && i < len(documents); i++ {
		var value any
		if err := yaml.Unmarshal([]byte(documents[i]), &value); err != nil {
			t.Fatal(err)
		}
		text, _ := yaml.Marshal(value)
		documents[i] = string(text)
	}
	files, input := map[string]string{"base/mesh.yaml": strings.Join(documents, "---\n")}, []string{"-f", dir + "/base"}
	if hasOverlay {
		files["base/kustomization.yaml"], files["prod/kustomization.yaml"] = "resources:\n- mesh.yaml\n", "resources: [../base]\n"
		input = []string{"-k", dir + "/prod"}
	}
	for name, text := range files {
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, name), text)
	}
	return input
}

// grantsOf lists who can send which requests.
func grantsOf(t *testing.T, input []string) sets.Set[string] {
	t.Helper()
	_, stdout, stderr := run(t, append([]string{"access", "--all", "-o", "json"}, input...)...)
	var report result.AccessReport
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || len(report.Entries) == 0 {
		t.Fatal(err, stderr)
	}
	grants := sets.New[string]()
	for _, e := range report.Entries {
		for _, client := range e.Clients {
			grants.Insert(fmt.Sprint(e.ClientKind, client, e.AccessTarget, e.Allowed))
		}
	}
	return grants
}
