package plugin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// generatedMesh is a mesh whose dependencies are known, because the generator chose them.
type generatedMesh struct {
	random                   *rand.Rand
	manifests, traffic, want string
	used                     map[int]bool // indexes of evidenceStyles
}

// generatedApp collects the parts of a pod template, in flow style.
type generatedApp struct {
	namespace, name    string
	sender             string // its name in the traffic data
	env, args, volumes string
}

// evidenceStyles each show in one way that an application needs a server. They return the URL that must keep working.
var evidenceStyles = []func(m *generatedMesh, a *generatedApp, server, namespace string) string{
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		m.traffic += fmt.Sprintf("%s,%s,%s.%s.svc.cluster.local\n", a.namespace, a.sender, server, namespace)
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string { // only a deleted version was observed
		m.traffic += fmt.Sprintf("%s,%s-v0,%s.%s:80\n", a.namespace, a.name, server, namespace)
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		a.env += fmt.Sprintf("{name: %s_URL, value: 'http://me:secret@%[1]s.%s/v1'}, ", server, namespace)
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		a.env += fmt.Sprintf("{name: %s_NS, value: %s}, ", server, namespace)
		a.args += fmt.Sprintf("'--upstream=%s.$(%[1]s_NS).svc:80', ", server)
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, _ string) string {
		a.args += server + ", "
		return m.server(server, a.namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		m.manifests += fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: %s}, "+
			`data: {app.yaml: "backend:\n  host: %[1]s.%[3]s\n"}}`+"\n", server, a.namespace, namespace)
		a.volumes += fmt.Sprintf("{name: %s, configMap: {name: %[1]s}}, ", server)
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		m.manifests += meshtest.Object("AuthorizationPolicy", namespace+"/"+server, "selector: {matchLabels: {app: "+server+"}}",
			"rules: [{from: [{source: {principals: [cluster.local/ns/"+a.namespace+"/sa/"+a.name+"]}}]}]")
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		m.manifests += meshtest.Object("ServiceEntry", namespace+"/"+server, "hosts: ["+server+".example], exportTo: ["+a.namespace+"]",
			"resolution: DNS, ports: [{name: tls, number: 443, protocol: TLS}]")
		return "https://" + server + ".example"
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string { // metrics show only the route's destination
		m.server(server+"next", namespace)
		m.manifests += meshtest.Object("VirtualService", namespace+"/"+server,
			"hosts: ["+server+"], http: [{route: [{destination: {host: "+server+"next}}]}]")
		m.traffic += fmt.Sprintf("%s,%s,%snext.%s\n", a.namespace, a.sender, server, namespace)
		return m.server(server, namespace)
	},
	func(m *generatedMesh, a *generatedApp, server, namespace string) string {
		spec := "selector: {app: " + server + "}, ports: [{name: tcp, port: 9092}]"
		m.manifests += meshtest.Workload{Name: namespace + "/" + server, Stateful: true}.String() +
			meshtest.Object("Service", namespace+"/"+server, "clusterIP: None", spec) +
			meshtest.Object("Service", namespace+"/"+server+"-seed", spec)
		m.traffic += fmt.Sprintf("%s,%s,common.data\n", namespace, server) // without a listener on port 80, it would get no 502
		a.env += fmt.Sprintf("{name: %s, value: '%[1]s-seed.%s:9092'}, ", server, namespace)
		return fmt.Sprintf("tcp://%s-0.%[1]s.%s.svc.cluster.local:9092", server, namespace)
	},
}

func (m *generatedMesh) server(name, namespace string) (url string) {
	m.manifests += meshtest.Workload{Name: namespace + "/" + name}.String() +
		meshtest.Object("Service", namespace+"/"+name, "selector: {app: "+name+"}, ports: [{name: http, port: 80}]")
	return "http://" + name + "." + namespace
}

// addApplication adds a client of a random kind. Each dependency has its own server, so that no other evidence keeps it.
func (m *generatedMesh) addApplication(name string, namespaces []string) {
	kind := []string{"Deployment", "StatefulSet", "CronJob", "Rollout", "Canary"}[m.random.IntN(5)]
	a := &generatedApp{namespace: namespaces[m.random.IntN(2)], name: name, sender: name}
	if kind == "Canary" {
		a.sender += "-primary"
	}
	for i := range 3 {
		style := m.random.IntN(len(evidenceStyles))
		m.used[style] = true
		url := evidenceStyles[style](m, a, fmt.Sprint(name, "to", i), namespaces[m.random.IntN(len(namespaces))])
		for _, client := range slices.Compact([]string{name, a.sender}) {
			m.want += fmt.Sprintf("- {from: %s/%s, call: %q, expect: {answeredBy: any}}\n", a.namespace, client, url)
		}
	}
	if m.random.IntN(4) > 0 { // some clients have no observed traffic
		m.traffic += fmt.Sprintf("%s,%s,common.data\n", a.namespace, a.sender)
	}
	add := func(version, kind, spec string) {
		m.manifests += fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, spec: {%s}}\n",
			version, kind, name, a.namespace, spec)
	}
	template := fmt.Sprintf("template: {metadata: {labels: {app: %s}}, spec: {serviceAccountName: %[1]s, volumes: [%s], "+
		"containers: [{name: app, image: app, env: [%s], args: [%s]}]}}", name, a.volumes, a.env, a.args)
	spec := "selector: {matchLabels: {app: " + name + "}}, " + template
	switch kind {
	case "CronJob":
		add("batch/v1", kind, "schedule: '@yearly', jobTemplate: {spec: {"+strings.TrimSuffix(template, "}}")+", restartPolicy: Never}}}}")
	case "Rollout":
		add("argoproj.io/v1alpha1", kind, spec)
	case "Canary":
		add("apps/v1", "Deployment", spec)
		add("flagger.app/v1beta1", kind, "targetRef: {kind: Deployment, name: "+name+"}, service: {port: 80}")
	default:
		add("apps/v1", kind, spec)
	}
}

func TestSuggestKeepsGeneratedDependencies(t *testing.T) {
	namespaces, used := []string{"shop", "billing", "data"}, map[int]bool{}
	for seed := range uint64(6) {
		m := &generatedMesh{random: rand.New(rand.NewPCG(seed, 67)), used: used, traffic: "shop,debug,common.data\nunknown,unknown,common.data\n"}
		m.manifests = meshtest.Namespaces(namespaces...) + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}") +
			meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}")
		m.server("common", "data")
		m.want = fmt.Sprintf("calls:\n- {from: shop/*, call: %q, expect: {status: 502}}\n", m.server("unneeded", "data"))
		for i := range 36 { // enough that Sidecars list single hosts
			m.manifests += meshtest.Object("Service", fmt.Sprint(namespaces[i%3], "/idle", i), "ports: [{name: http, port: 80}]")
		}
		for _, name := range []string{"alpha", "beta", "gamma", "delta", "kappa", "sigma"} {
			m.addApplication(name, namespaces)
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			mesh, traffic := savedAs(t, "mesh.yaml", []byte(m.manifests)), savedAs(t, "traffic.csv", []byte(m.traffic))
			input := mesh
			if seed%2 == 1 {
				input = filepath.Join(t.TempDir(), "mesh.snap")
				stdoutOf(t, "snapshot", "-f", mesh, "-o", input)
			}
			text := stdoutOf(t, "suggest", "-f", input, "--traffic", traffic, "--per", "workload", "-o", "yaml")
			if !bytes.Contains(text, []byte("workloadSelector")) || bytes.Contains(text, []byte("secret")) {
				t.Errorf("want workload Sidecars, and no credentials:\n%s", text)
			}
			sidecars := savedAs(t, "sidecars.yaml", text)
			stdoutOf(t, "test", savedAs(t, "calls.yaml", []byte(m.want)), "-f", mesh, "-f", sidecars)
			var d result.Diff
			report := stdoutOf(t, "diff", "--base", mesh, "-f", sidecars, "--traffic", traffic, "--fail-on", "lost", "-o", "json")
			if err := json.Unmarshal(report, &d); err != nil || len(d.Findings.New) > 0 || d.Findings.NotJudged != "" {
				t.Errorf("%v; new lint findings: %+v %s", err, d.Findings.New, d.Findings.NotJudged)
			}
			if again := suggestJSON(t, "-f", mesh, "-f", sidecars, "--traffic", traffic, "--all"); len(again.Proposals)+len(again.Missing) > 0 {
				t.Errorf("a second run proposes %+v, and misses %+v", again.Proposals, again.Missing)
			}
		})
	}
	if len(used) != len(evidenceStyles) {
		t.Errorf("the seeds use only these styles of evidence: %v", used)
	}
}
