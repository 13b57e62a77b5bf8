package plugin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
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
}

func (a *guardedApp) host() string { return a.name + "." + a.namespace + ".svc.cluster.local" }
func (a *guardedApp) principal() string {
	return "cluster.local/ns/" + a.namespace + "/sa/" + a.account
}

// guardedMesh admits only the requests that its workloads are configured to send.
type guardedMesh struct {
	*rand.Rand
	apps            []*guardedApp
	gateway         *guardedApp
	networkPolicies bool
	imports         map[string][]string // by namespace
	entries         map[string]string   // the namespace of each external host
}

// newGuardedMesh returns two namespaces with two applications each. Every application calls the next one.
func newGuardedMesh(seed uint64) *guardedMesh {
	m := &guardedMesh{Rand: rand.New(rand.NewPCG(seed, 0)), imports: map[string][]string{}, entries: map[string]string{}}
	m.gateway = &guardedApp{namespace: "edge", name: "public", account: "public-istio"}
	m.networkPolicies = m.IntN(2) == 0
	hasSidecars, hasExports := m.IntN(3) == 0, m.IntN(3) == 0
	names := []string{"basket", "ledger", "mailer", "search"}
	for i, n := range m.Perm(len(names)) {
		app := &guardedApp{
			namespace: []string{"east", "west"}[i/2], name: names[n], account: names[n], port: []int{3000, 8080}[m.IntN(2)],
			methods: []string{"", "methods: [GET, POST], "}[m.IntN(2)], versions: []string{"v1"},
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
	text := meshtest.Namespaces("east", "west", "edge") + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}") +
		customResource("gateway.networking.k8s.io/v1", "Gateway", "edge/public",
			"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]")
	for _, namespace := range []string{"east", "west"} {
		text += meshtest.Object("AuthorizationPolicy", namespace+"/allow-metrics", "rules: [{to: [{operation: {ports: ['9090']}}]}]")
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
	rules := joinEach(a.principals, func(principal string) string {
		return fmt.Sprintf("{from: [{source: {principals: [%s]}}], to: [{operation: {%sports: ['%d']}}]}", principal, a.methods, a.port)
	})
	text := meshtest.Object("AuthorizationPolicy", name, "selector: "+selector, "rules: "+rules)
	if a.denied != nil {
		text += meshtest.Object("AuthorizationPolicy", name+"-blocked", "selector: "+selector, "action: DENY",
			"rules: [{from: [{source: {principals: "+joinEach(a.denied, strconv.Quote)+"}}]}]")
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

func TestRepairPassesAndOpensNothingElse(t *testing.T) {
	for i, name := range slices.Sorted(maps.Keys(everydayChanges)) {
		for round := range meshtest.Seeds(1, 12) {
			seed := round*100 + uint64(i)
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) { testRepair(t, seed, everydayChanges[name]) })
		}
	}
}

func testRepair(t *testing.T, seed uint64, change everydayChange) {
	m := newGuardedMesh(seed)
	first := m.IntN(len(m.apps))
	app := func(offset int) *guardedApp { return m.apps[(first+offset)%len(m.apps)] }
	var base string
	companion := change(m, app(0), app(1), app(2+m.IntN(2)), func() { base = m.String() })
	head := m.String()
	status, d := checkForRepair(t, base, head)
	if status != 1 || (len(d.Repair) > 0) != (companion != nil) {
		t.Fatalf("exit status %d, repair %+v, want 1 and a repair: %t", status, d.Repair, companion != nil)
	}
	if companion == nil {
		return
	}
	repaired := withRepair(t, head, d.Repair)
	if status, _ := checkForRepair(t, base, repaired); status != 0 {
		t.Errorf("exit status %d with the repair %+v", status, d.Repair)
	}
	companion()
	if got, want := grantsOf(t, repaired), grantsOf(t, m.String()); !got.Equal(want) {
		t.Errorf("the repair %+v also allows %v, and lacks %v", d.Repair, sets.List(got.Difference(want)), sets.List(want.Difference(got)))
	}
}

func checkForRepair(t *testing.T, base, head string) (status int, d result.Diff) {
	t.Helper()
	status, stdout, stderr := run(t, "diff", saveText(t, "base.yaml", base), saveText(t, "head.yaml", head),
		"--fail-on", "lost,unreachable", "-o", "json")
	if err := json.Unmarshal([]byte(stdout), &d); err != nil {
		t.Fatal(err, stderr)
	}
	return status, d
}

// grantsOf lists who can send which requests.
func grantsOf(t *testing.T, manifests string) sets.Set[string] {
	t.Helper()
	_, stdout, stderr := run(t, "access", "-f", saveText(t, "mesh.yaml", manifests), "--all", "-o", "json")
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

// withRepair edits manifests as docs/failed-check.md describes, without the code that verifies a repair.
func withRepair(t *testing.T, manifests string, fixes []result.Fix) string {
	t.Helper()
	documents := strings.Split(manifests, "---\n")
	for _, fix := range fixes {
		if fix.Field == "" {
			documents = append(documents, fix.YAML+"\n")
			continue
		}
		before := strings.Join(strings.SplitAfter(manifests, "\n")[:max(fix.Object.Source.Line-1, 0)], "")
		i := strings.Count(before, "---\n")
		var document, value any
		if yaml.Unmarshal([]byte(documents[i]), &document) != nil || yaml.Unmarshal([]byte(fix.YAML), &value) != nil || document == nil {
			t.Fatalf("cannot apply %+v", fix)
		}
		text, _ := yaml.Marshal(withValue(document, regexp.MustCompile(`[^.\[\]]+`).FindAllString(fix.Field, -1), value))
		documents[i] = string(text)
	}
	return strings.Join(documents, "---\n")
}

func withValue(at any, path []string, value any) any {
	switch at := at.(type) {
	case []any:
		if len(path) == 0 {
			return append(at, value.([]any)...)
		}
		i, _ := strconv.Atoi(path[0])
		at[i] = withValue(at[i], path[1:], value)
	case map[string]any:
		if len(path) == 0 {
			maps.Copy(at, value.(map[string]any))
		} else {
			at[path[0]] = withValue(at[path[0]], path[1:], value)
		}
	default:
		return value
	}
	return at
}
