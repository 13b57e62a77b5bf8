package migration

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func runningPod(name, metadata, node, container string) string {
	namespace, own, _ := strings.Cut(name, "/")
	return "---\n{apiVersion: v1, kind: Pod, metadata: {name: " + own + ", namespace: " + namespace + ", " + metadata + "}, " +
		"spec: {nodeName: " + node + ", containers: [" + container + "]}, " +
		`status: {phase: Running, podIP: 10.0.0.` + string(rune('1'+len(name)%9)) + `, conditions: [{type: Ready, status: "True"}]}}` + "\n"
}

func TestFooting(t *testing.T) {
	const application = "{name: app, image: app}"
	const proxy = `{name: istio-proxy, image: "istio/proxyv2:1.31.0", args: [proxy, sidecar], ` +
		`env: [{name: ISTIO_META_ENABLE_HBONE, value: "true"}]}`
	const moved = "labels: {istio.io/dataplane-mode: ambient}"
	ztunnel := runningPod("istio-system/ztunnel-a", "", "a", `{name: istio-proxy, image: "istio/ztunnel:1.31.0", args: [proxy, ztunnel]}`)
	cni := runningPod("kube-system/istio-cni-node-a", "", "a", application)
	cluster := func(node string) string {
		return ambientProfile + meshtest.Namespaces("shop") + runningPod("shop/cart", "", node, application+", "+proxy)
	}
	revision := func(name string) string { return meshtest.Namespace("shop", "istio.io/rev: "+name) + app("shop/cart") }
	for name, c := range map[string]struct {
		mesh, install, refusal string
	}{
		"complete":             {mesh: cluster("a") + ztunnel + cni},
		"no istio-cni":         {mesh: cluster("a") + ztunnel, install: "Install istio-cni"},
		"no ztunnel":           {mesh: cluster("a") + cni, install: "Install ztunnel"},
		"manifests":            {mesh: meshtest.Namespaces("shop") + app("shop/cart"), install: "Upgrade istiod"},
		"node without ztunnel": {mesh: cluster("b") + ztunnel + cni, refusal: "node b"},
		"AKS":                  {mesh: revision("asm-1-27"), refusal: "Azure"},
		"Google":               {mesh: revision("asm-managed-rapid"), refusal: "Google"},
		"Google's default": {
			mesh: meshtest.Namespaces("shop") + app("shop/cart") + meshtest.Namespace("ui", "istio.io/rev: asm-managed"), refusal: "Google",
		},
		"not captured": {mesh: cluster("a") + ztunnel + cni + runningPod("shop/db", moved, "a", application), refusal: "shop/db"},
		"captured": {
			mesh: cluster("a") + ztunnel + runningPod("shop/db", moved+", annotations: {ambient.istio.io/redirection: enabled}", "a", application),
		},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := Run(t.Context(), parse(t, c.mesh).compute(t), Options{Force: true})
			must(t, err)
			shop := plan.Namespaces[0]
			if c.refusal != "" {
				if len(plan.Steps) > 0 || shop.State != Blocked || !strings.Contains(shop.Reasons[0].Text, c.refusal) {
					t.Errorf("want no steps because of %q: %s", c.refusal, toJSON(plan))
				}
				return
			}
			first := plan.Steps[0]
			if (first.Kind == Install) != (c.install != "") || !strings.Contains(toJSON(first.Commands), c.install) || !shop.Planned {
				t.Errorf("want the installation %q: %s", c.install, toJSON(plan))
			}
		})
	}
}

func TestRestartsAreEditsOfTheTemplate(t *testing.T) {
	onDelete := strings.Replace(meshtest.Workload{Name: "shop/db", Stateful: true}.String(),
		"replicas:", "updateStrategy: {type: OnDelete}, replicas:", 1)
	text := strings.NewReplacer("PILOT_ENABLE_AMBIENT", "UNUSED", "ISTIO_META_ENABLE_HBONE", "UNUSED").Replace(twoNamespaces) + onDelete
	steps := parse(t, text).plan(t, Options{}).Steps
	if len(steps) != 4 || steps[0].Kind != Install {
		t.Fatalf("want the installation, the restart, one wave and the cleanup: %s", toJSON(steps))
	}
	for _, step := range steps[1:3] {
		patchesTemplate := func(p Patch) bool { return p.Name == "cart" && strings.Contains(toJSON(p.MergePatch), `"template"`) }
		commands := toJSON(step.Commands)
		if !slices.ContainsFunc(step.Patch, patchesTemplate) || len(step.Restarts) != 3 || len(step.Ready) == 0 {
			t.Errorf("the step must edit the templates, and name what to wait for: %s", toJSON(step))
		}
		if strings.Contains(commands, "rollout status statefulset") || !strings.Contains(commands, "delete its pods") {
			t.Errorf("kubectl cannot wait for an OnDelete StatefulSet: %s", commands)
		}
	}
}

// A Job's template cannot change, so its namespace must change before the servers that it calls.
func TestNamespaceChangesEarlyForJob(t *testing.T) {
	job := meshtest.Object("Job", "shop/export", "template: {metadata: {labels: {app: export}}, "+
		"spec: {serviceAccountName: export, restartPolicy: Never, containers: [{name: app, image: app}]}}")
	job = strings.Replace(job, "networking.istio.io/v1", "batch/v1", 1)
	optedOut := meshtest.Workload{Name: "shop/legacy", Labels: meshtest.NoSidecar}.String()
	m := parse(t, twoNamespaces+job+optedOut+authorize("shop/cart", "ALLOW", getFrom("shop/export")))
	plan, _ := m.migrate(t, Options{}, []request{cartRequest("shop/export", "GET", "cart"), cartRequest("shop/export", "POST", "")})
	m.checkCommits(t, plan)
	if want := []string{"front/web", "shop/export", "shop/cart"}; !slices.Equal(waves(plan), want) {
		t.Errorf("got the waves %q", waves(plan))
	}
	step := plan.Steps[slices.IndexFunc(plan.Steps, func(s Step) bool { return slices.Contains(s.Workloads, "shop/export") })]
	promisesPods := len(step.Restarts) > 0 || strings.Contains(step.Title+toJSON(step.Ready), "pods are ready")
	if promisesPods || !strings.HasSuffix(step.Title, "No pod restarts. A Job moves when it is recreated") {
		t.Errorf("no step restarts a Job: %s", toJSON(step))
	}
}

func TestLargeStepsAreSplit(t *testing.T) {
	text := twoNamespaces
	for i := range maxChanges {
		name := "shop/w" + strconv.Itoa(i)
		text += deployment(name) + meshtest.Object("Sidecar", name, "workloadSelector: {labels: {app: "+appOf(name)+"}}",
			`egress: [{hosts: ["*/*"]}]`)
	}
	m := parse(t, text)
	plan := m.plan(t, Options{})
	var sizes []int
	for _, step := range plan.Steps {
		sizes = append(sizes, len(step.Patch)+len(step.Delete))
	}
	// 102 workloads move. Then 2 namespaces change, and 100 Sidecars are deleted.
	if !slices.Equal(sizes, []int{100, 2, 100, 2}) || len(m.after(t, plan.Steps...).plan(t, Options{}).Steps) > 0 {
		t.Errorf("got steps with %v changes", sizes)
	}
}

// A restart that cannot enable HBONE would be planned again after each commit.
func TestRestartIsWrittenOnlyIfItHelps(t *testing.T) {
	const containers = `{name: app, image: app}, {name: istio-proxy, image: "istio/proxyv2:1.31.0", args: [proxy, sidecar], ` +
		`env: [{name: PROXY_CONFIG, value: "{}"}]}`
	owner := "generateName: db-, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: '1', controller: true}]"
	cluster := ambientProfile + meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/db", Stateful: true}.String() +
		runningPod("shop/db-0", owner, "a", containers)
	for text, want := range map[string]bool{cluster: true, strings.Replace(cluster, hboneVariable, "UNUSED", 1): false} {
		steps := parse(t, text).plan(t, Options{}).Steps
		at := slices.IndexFunc(steps, func(s Step) bool { return s.Kind == Install && len(s.Patch) > 0 })
		if at < 0 || steps[at].IsCommit() != want {
			t.Errorf("want a restart that is written: %t, got %s", want, toJSON(steps))
		}
	}
}
