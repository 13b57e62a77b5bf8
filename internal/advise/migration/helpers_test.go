package migration

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// manifests are a user's files. Tests perform the JSON of each step on them, independently of the planner's own simulation.
type manifests map[Resource]string

const istiod = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers: [{name: discovery, image: "istio/pilot:1.31.0", args: [discovery], env: [{name: PILOT_ENABLE_AMBIENT, value: "true"}]}]
`

var ambientProfile = meshtest.Namespace("istio-system") + istiod +
	meshtest.MeshConfig(`defaultConfig: {proxyMetadata: {ISTIO_META_ENABLE_HBONE: "true"}}`)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parse(t testing.TB, text string) manifests {
	t.Helper()
	m := manifests{}
	for _, document := range strings.Split(text, "---\n")[1:] {
		var resource object
		must(t, yaml.Unmarshal([]byte(document), &resource))
		m.add(resource)
	}
	return m
}

func (m manifests) add(resource object) {
	m[resourceOf(resource)] = toJSON(resource)
}

func (m manifests) String() string {
	return strings.Join(slices.Sorted(maps.Values(m)), "\n---\n") + "\n"
}

func (m manifests) after(t testing.TB, steps ...Step) manifests {
	t.Helper()
	next := maps.Clone(m)
	for _, step := range steps {
		for _, resource := range step.Apply {
			next.add(resource)
		}
		for _, p := range step.Patch {
			patched, err := jsonpatch.MergePatch([]byte(next[p.Resource]), []byte(toJSON(p.MergePatch)))
			if p.StrategicMergePatch != nil {
				patched, err = strategicpatch.StrategicMergePatch([]byte(next[p.Resource]), []byte(toJSON(p.StrategicMergePatch)), appsv1.Deployment{})
			}
			must(t, err)
			next.add(toObject(json.RawMessage(patched)))
		}
		for _, deletion := range step.Delete {
			if next[deletion.Resource] == "" {
				t.Fatalf("%s: cannot delete %v", step.Title, deletion)
			}
			delete(next, deletion.Resource)
		}
	}
	return next
}

func (m manifests) load(t testing.TB) *snapshot.Snapshot {
	t.Helper()
	return meshtest.Load(t, "---\n"+m.String())[0]
}

func (m manifests) compute(t testing.TB) *audit.Computation {
	t.Helper()
	current, err := audit.Compute(m.load(t), audit.Options{Brief: true, Sizes: true})
	must(t, err)
	return current
}

// plan omits the installation of istio-cni and ztunnel, which these manifests never show.
func (m manifests) plan(t testing.TB, o Options) *Plan {
	t.Helper()
	plan, err := Run(t.Context(), m.compute(t), o)
	must(t, err)
	plan.Steps = filter(plan.Steps, func(s Step) bool { return !s.Unconfirmed })
	return plan
}

// request is a row of a table of expected outcomes.
type request struct {
	from, method, to, path string // the client and the Service as namespace/name
	servers                string // the workloads that respond, sorted; empty if the request is denied
}

func (m manifests) check(t testing.TB, when string, table []request) {
	t.Helper()
	network := dataplane.New(mesh.New(m.load(t)))
	for _, r := range table {
		var source dataplane.Source
		source.Namespace, source.Workload, _ = strings.Cut(r.from, "/")
		namespace, name, _ := strings.Cut(r.to, "/")
		paths, err := network.Trace(dataplane.Request{
			Source: source, Scheme: dataplane.HTTP, Method: r.method, Host: name + "." + namespace, Port: 80, Path: r.path,
		})
		must(t, err)
		var servers []string
		for i := range paths {
			if paths[i].Outcome.Succeeded() {
				servers = append(servers, paths[i].Last().Flow.At.Workload())
			}
		}
		if got := strings.Join(distinct(servers), " "); got != r.servers {
			t.Fatalf("%s: %+v is served by %q (%s)", when, r, got, dataplane.Worst(paths).Outcome.Reason)
		}
	}
}

// migrate performs a plan. It checks the table after each step, and that planning again from there has the same end.
func (m manifests) migrate(t testing.TB, o Options, table []request) (*Plan, manifests) {
	t.Helper()
	m.check(t, "before the migration", table)
	plan := m.plan(t, o)
	end := m.after(t, plan.Steps...)
	for i, step := range plan.Steps {
		m = m.after(t, step)
		m.check(t, step.Title, table)
		again := m.plan(t, o)
		if len(again.Steps) != len(plan.Steps)-i-1 || !maps.Equal(m.after(t, again.Steps...), end) {
			t.Fatalf("after step %d of %d, planning again has another end:\n%s", i+1, len(plan.Steps), toJSON(again))
		}
	}
	for _, proxy := range end.compute(t).Audit.Proxies {
		isPlanned := slices.ContainsFunc(plan.Namespaces, func(ns Namespace) bool { return ns.Planned && ns.Name == proxy.Namespace })
		if isPlanned && proxy.Kind == result.Sidecar {
			t.Errorf("%s/%s still has a sidecar", proxy.Namespace, proxy.Name)
		}
	}
	return plan, end
}

// inRandomOrder splits a step into steps with one change each, as a reconciler might apply them.
func inRandomOrder(step Step, random *rand.Rand) (parts []Step) {
	for _, resource := range step.Apply {
		parts = append(parts, Step{Apply: []object{resource}})
	}
	for _, p := range step.Patch {
		parts = append(parts, Step{Patch: []Patch{p}})
	}
	for _, deletion := range step.Delete {
		parts = append(parts, Step{Delete: []Target{deletion}})
	}
	random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	return parts
}

// checkCommits requires that each step passes diff --fail-on lost,admitted,rerouted,unsafe-order against the state before it.
func (m manifests) checkCommits(t testing.TB, plan *Plan) {
	t.Helper()
	revisions := []string{"---\n" + m.String()}
	for _, step := range plan.Steps {
		m = m.after(t, step)
		revisions = append(revisions, "---\n"+m.String())
	}
	var sides []change.Side
	for _, snap := range meshtest.Load(t, revisions...) {
		computed, err := audit.Compute(snap, audit.Options{Details: true, Messages: true})
		must(t, err)
		sides = append(sides, change.SideOf(computed, ""))
	}
	for i, step := range plan.Steps {
		base, head := sides[i], sides[i+1]
		d, err := change.Diff(t.Context(), base, head, change.Options{})
		must(t, err)
		must(t, change.VerifyOrder(t.Context(), base, head, d, change.Options{}))
		if d.Order.Unsafe != "" {
			t.Errorf("%s: %s", step.Title, d.Order.Unsafe)
		}
		for i := range d.Calls {
			if c := &d.Calls[i]; effect.IsLost(c) || c.Admitted() || c.Rerouted() || c.Fate == result.CallUnjudged {
				t.Errorf("%s: %s", step.Title, describeChange(c))
			}
		}
		for _, gap := range filter(d.Gaps, func(g result.Gap) bool { return g.Blocking() }) {
			t.Errorf("%s: %s", step.Title, gap.Text)
		}
	}
}

func appOf(name string) string { return name[strings.IndexByte(name, '/')+1:] }

func deployment(name string) string {
	return meshtest.Workload{Name: name, Ports: "{containerPort: 8080}"}.String()
}

func httpService(name string, fields ...string) string {
	fields = append(fields, "selector: {app: "+appOf(name)+"}", "ports: [{name: http, port: 80, targetPort: 8080}]")
	return meshtest.Object("Service", name, fields...)
}

func app(name string) string { return deployment(name) + httpService(name) }

func authorize(name, action string, rules ...string) string {
	return meshtest.Object("AuthorizationPolicy", name+"-"+strings.ToLower(action), "action: "+action,
		"selector: {matchLabels: {app: "+appOf(name)+"}}", "rules: ["+strings.Join(rules, ", ")+"]")
}

func fromClient(name string) string {
	return "from: [{source: {principals: [cluster.local/ns/" + strings.Replace(name, "/", "/sa/", 1) + "]}}]"
}

func getFrom(name string) string {
	return "{" + fromClient(name) + `, to: [{operation: {methods: [GET], ports: ["8080"]}}]}`
}

// subsets adds a second version of an app, which serves only /v2.
func subsets(name string) string {
	host := "host: " + appOf(name)
	return deployment(name+"-v2") +
		meshtest.Object("DestinationRule", name, host, "subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: v2}}]") +
		meshtest.Object("VirtualService", name, "hosts: ["+appOf(name)+"]",
			"http: [{match: [{uri: {prefix: /v2}}], route: [{destination: {"+host+", subset: v2}}]}, "+
				"{route: [{destination: {"+host+", subset: v1}}]}]")
}

func peerOf(name string) string {
	namespace, own, _ := strings.Cut(name, "/")
	return toJSON(podsIn(namespace, map[string]string{"app": own}))
}
