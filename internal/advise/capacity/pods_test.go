package capacity_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// weight is that of 300 connections, which one pod peaks at 359 MiB with (TestConflicts), two
// at 300.
var weight = result.Load{Services: 300, Endpoints: 1000, Connections: 300, Names: 300 * 342, Bytes: 300 * 650_000}

// TestGoEnvironment: what Go's runtime and automemlimit read of istiod's variables
// (runtime/mgcpacer.go, github.com/KimMachineGun/automemlimit).
func TestGoEnvironment(t *testing.T) {
	for _, c := range []struct {
		env      string
		gc, goal int64 // percent, MiB
		stops    string
	}{
		{"{name: GOGC, value: '300'}", 300, 900, ""},
		{"{name: GOGC, value: many}", 100, 900, ""},
		{"{name: AUTOMEMLIMIT, value: '0.5'}", 100, 500, ""},
		{"{name: AUTOMEMLIMIT, value: 'off'}", 100, 0, ""},
		{"{name: AUTOMEMLIMIT, value: '1.5'}", 100, 0, ""},
		{"{name: GOMEMLIMIT, value: 'off'}, {name: AUTOMEMLIMIT, value: '0.5'}", 100, 0, ""},
		{"{name: GOMEMLIMIT, value: 700MiB}", 100, 700, ""},
		{"{name: GOMEMLIMIT, value: 700Mi}", 100, 0, "GOMEMLIMIT=700Mi is invalid"},
	} {
		i := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", c.env, "memory: 1000Mi"), "1.32.0", weight, "")
		if i.Settings.GC.Value != c.gc || i.Settings.MemoryGoal.Value>>20 != c.goal {
			t.Errorf("%s: GOGC %+v, GOMEMLIMIT %+v; want %d and %d MiB", c.env, i.Settings.GC, i.Settings.MemoryGoal, c.gc, c.goal)
		}
		if stops := strings.Join(i.Never, ""); !strings.HasPrefix(stops, c.stops) || (stops == "") != (c.stops == "") || (i.Verdict == result.NeverStarts) != (c.stops != "") {
			t.Errorf("%s: %s %q, want %q", c.env, i.Verdict, stops, c.stops)
		}
	}
	if i := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", "{name: GOGC, value: 'off'}", "memory: 1000Mi"), "1.32.0", weight, ""); len(i.Assumed) != 1 {
		t.Errorf("GOGC=off is not modelled, and assumed is %q", i.Assumed)
	}
}

const node = `
---
apiVersion: v1
kind: Node
metadata: {name: %s, labels: {pool: %[1]s}}
spec: {%s}
status: {capacity: {cpu: %d, memory: 64Gi}, allocatable: {cpu: %[3]d, memory: %[4]s}}`

// TestNodes: a pod has the memory of the smallest node to which the scheduler may put it.
func TestNodes(t *testing.T) {
	large := fmt.Sprintf(node, "large", "", 4, "8Gi")
	with := func(resources, pod string, nodes ...string) *result.Istiod {
		text := fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", "", "")
		text = strings.Replace(text, "resources: {limits: {}}", "resources: {"+resources+"}", 1)
		text = strings.Replace(text, "    spec:\n      containers", "    spec:\n      "+pod+"\n      containers", 1)
		return estimate(t, text+strings.Join(nodes, ""), "1.32.0", weight, "")
	}
	small := func(spec string) string { return fmt.Sprintf(node, "small", spec, 1, "1Gi") }
	for _, c := range []struct {
		name, resources, pod, node string
		memory                     int64 // MiB
		pending                    bool
	}{
		{"no limit", "", "", small(""), 1024, false},
		{"a lower limit", "limits: {memory: 512Mi}", "", small(""), 512, false},
		{"a higher limit", "limits: {memory: 2Gi}, requests: {memory: 512Mi}", "", small(""), 1024, false},
		{"a request", "requests: {memory: 2Gi}", "", small(""), 8192, false},
		{"a request of processors", "requests: {cpu: 2}", "", small(""), 8192, false},
		{"cordoned", "", "", small("unschedulable: true"), 8192, false},
		{"tainted", "", "", small("taints: [{key: a, effect: NoSchedule}]"), 8192, false},
		{"rather not", "", "", small("taints: [{key: a, effect: PreferNoSchedule}]"), 1024, false},
		{"tolerated", "", "tolerations: [{key: a, operator: Exists}]", small("taints: [{key: a, value: b, effect: NoSchedule}]"), 1024, false},
		{"another value", "", "tolerations: [{key: a, value: c}]", small("taints: [{key: a, value: b, effect: NoSchedule}]"), 8192, false},
		{"selected", "", "nodeSelector: {pool: large}", small(""), 8192, false},
		{"affinity", "", "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: NotIn, values: [small]}]}]}}}", small(""), 8192, false},
		{"affinity to a name", "", "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [small]}]}]}}}", small(""), 1024, false},
		{"on no node", "", "nodeSelector: {pool: none}", small(""), 1024, true},
		{"more than any has", "requests: {memory: 9Gi}", "", small(""), 1024, true},
	} {
		i := with(c.resources, c.pod, large, c.node)
		if have := i.Settings.Memory; have.Value>>20 != c.memory || (i.Verdict == result.NeverStarts) != c.pending {
			t.Errorf("%s: %+v, %s %q; want %d MiB", c.name, have, i.Verdict, i.Never, c.memory)
		}
	}
	// Go takes the machine's processors, and no more than it has.
	if one := with("limits: {cpu: 600m}, requests: {cpu: 100m}", "", small("")).Settings.Processors; one.Value != 1 {
		t.Errorf("on a machine with one processor GOMAXPROCS is %+v", one)
	}
}

// TestQuota: of 3 pods that request 1.5 GiB each 3 GiB allow two, and a pod without what is bounded is refused.
func TestQuota(t *testing.T) {
	for _, c := range []struct {
		hard  string
		pods  int64
		never bool
	}{
		{"requests.memory: 3Gi", 2, false}, {"memory: 5Gi", 3, false}, {"pods: 1", 1, false}, {"limits.cpu: 8", 1, true}, {"limits.memory: 1Gi", 1, true}, {"services: 0", 3, false},
	} {
		text := fmt.Sprintf(istiodYAML, 3, "25%", "25%", "1.32.0", "", "memory: 1536Mi")
		i := estimate(t, text+"---\napiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q, namespace: istio-system}\nspec: {hard: {"+c.hard+"}}\n", "1.32.0", weight, "")
		if i.Settings.Replicas.Value != c.pods || (i.Pending != "") != (c.pods < 3) || (i.Verdict == result.NeverStarts) != c.never {
			t.Errorf("%s: %+v, %q, %s %q; want %d pods", c.hard, i.Settings.Replicas, i.Pending, i.Verdict, i.Never, c.pods)
		}
	}
}

// TestHindered: one pod with 300 connections needs 640 MiB (1.46 times 359 MiB, rounded up), more than a node, a quota or a
// LimitRange may have.
func TestHindered(t *testing.T) {
	for object, want := range map[string]string{
		"": "",
		"apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q, namespace: istio-system}\nspec: {hard: {limits.memory: 400Mi}}\n":                   "ResourceQuota q",
		"apiVersion: v1\nkind: LimitRange\nmetadata: {name: r, namespace: istio-system}\nspec: {limits: [{type: Container, max: {memory: 400Mi}}]}\n": "LimitRange r",
		strings.TrimPrefix(fmt.Sprintf(node, "small", "", 2, "500Mi"), "\n---\n"):                                                                     "node small has less",
	} {
		i := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", "", "cpu: 2, memory: 300Mi")+"---\n"+object, "1.32.0", weight, "")
		if i.Enough.Limit>>20 != 640 || !strings.Contains(i.Enough.Hindered, want) || (want == "") != (i.Enough.Hindered == "") {
			t.Errorf("%s: %+v, want %q", object, i.Enough, want)
		}
	}
}

// TestResizer: with a VerticalPodAutoscaler that does more than recommend the memory of a pod is assumed.
func TestResizer(t *testing.T) {
	for mode, assumed := range map[string]bool{"Auto": true, "Off": false} {
		i := estimate(t, fmt.Sprintf(istiodYAML, 3, "25%", "25%", "1.32.0", "", "memory: 1Gi")+"---\napiVersion: autoscaling.k8s.io/v1\nkind: VerticalPodAutoscaler\nmetadata: {name: v, namespace: istio-system}\nspec: {targetRef: {kind: Deployment, name: istiod}, updatePolicy: {updateMode: '"+mode+"'}}\n", "1.32.0", weight, "")
		if strings.Contains(strings.Join(i.Assumed, ""), "VerticalPodAutoscaler v") != assumed || i.Settings.Replicas.Value != 3 || len(i.Conflicts) != 0 {
			t.Errorf("%s: %q, %+v, %+v", mode, i.Assumed, i.Settings.Replicas, i.Conflicts)
		}
	}
}

// TestLimitsFromElsewhere: of the namespace's LimitRange (k8s.io/kubernetes
// plugin/pkg/admission/limitranger), and of the pod as a whole.
func TestLimitsFromElsewhere(t *testing.T) {
	ranged := func(item string) string {
		return "\n---\napiVersion: v1\nkind: LimitRange\nmetadata: {name: lr, namespace: istio-system}\nspec: {limits: [{type: Container, " + item + "}]}"
	}
	for _, c := range []struct {
		container, pod, more string
		memory               int64 // MiB
		verdict              result.Verdict
	}{
		{"", "", ranged("default: {memory: 256Mi}"), 256, result.WillNotFit},
		{"", "", ranged("max: {memory: 256Mi}"), 256, result.WillNotFit},
		{"", "", strings.Replace(ranged("default: {memory: 256Mi}"), "istio-system", "shop", 1), 2048, result.Fits},
		{"limits: {memory: 1Gi}", "", ranged("default: {memory: 256Mi}"), 1024, result.Fits},
		{"limits: {memory: 1Gi}", "", ranged("max: {memory: 256Mi}"), 1024, result.NeverStarts},
		{"requests: {memory: 1Gi}", "", ranged("default: {memory: 256Mi}"), 256, result.NeverStarts}, // the trap of Istio's chart
		{"", "resources: {limits: {memory: 300Mi}}", "", 300, result.WillNotFit},
		{"limits: {memory: 1Gi}", "resources: {limits: {memory: 300Mi}}", "", 300, result.NeverStarts},
		{"limits: {memory: 200Mi}", "resources: {limits: {memory: 300Mi}}", "", 200, result.WillNotFit},
	} {
		text := strings.Replace(fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", "", ""), "resources: {limits: {}}", "resources: {"+c.container+"}", 1)
		text = strings.Replace(text, "    spec:\n      containers", "    spec:\n      "+c.pod+"\n      containers", 1)
		i := estimate(t, text+c.more, "1.32.0", weight, "")
		if i.Settings.Memory.Value>>20 != c.memory || i.Verdict != c.verdict {
			t.Errorf("%q %q %s: %+v, %s %q; want %d MiB, %s", c.container, c.pod, c.more, i.Settings.Memory, i.Verdict, i.Never, c.memory, c.verdict)
		}
	}
}

// TestVerdictOfTheEvent: pods restart and are lost in the event, too, and what is asked for
// counts, not what is. 300 connections on a pod peak at 359 MiB, 600 at 126 + 15.5 + 600 ×
// (0.27 + 0.00042 × 342) + 2.9 × 25 × 0.65 MiB and 96 MB for TLS, which are 528.
func TestVerdictOfTheEvent(t *testing.T) {
	for _, c := range []struct {
		limit, whatIf string
		want          result.Verdict
		worst         string // case
	}{
		{"800Mi", "connections=x2", result.Fits, ""},
		{"500Mi", "connections=x2", result.WillNotFit, "pod lost in the event"},
		{"550Mi", "", result.Fits, ""},
		{"64Mi", "memory-limit=700Mi", result.Fits, ""},
		{"700Mi", "memory-limit=350Mi", result.WillNotFit, "pod lost in the event"},
	} {
		i := estimate(t, fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "memory: "+c.limit), "1.31.0", weight, c.whatIf)
		if last := i.Cases[len(i.Cases)-1]; i.Verdict != c.want || c.worst != "" && (last.Name != c.worst || last.Verdict != c.want) {
			t.Errorf("%s with %q: %s, and %+v; want %s", c.limit, c.whatIf, i.Verdict, last, c.want)
		}
	}
}

// TestNothingConnects: without connections nothing is said of what fits, but that a pod
// does not fit at all.
func TestNothingConnects(t *testing.T) {
	for limit, want := range map[string]result.Verdict{"1Gi": result.NothingToJudge, "64Mi": result.WillNotFit} {
		if i := estimate(t, fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "memory: "+limit), "1.31.0", result.Load{}, ""); i.Verdict != want {
			t.Errorf("%s: %s, want %s", limit, i.Verdict, want)
		}
	}
}

// TestMorePods: what more pods save is what an istiod with as many needs less.
func TestMorePods(t *testing.T) {
	with := func(pods int) (*result.Istiod, int64) {
		i := estimate(t, fmt.Sprintf(istiodYAML, pods, "100%", "25%", "1.31.0", "", "memory: 2Gi"), "1.31.0", weight, "")
		return i, slices.MaxFunc(i.Cases, func(a, b result.Case) int { return cmp.Compare(a.Peak, b.Peak) }).Peak
	}
	i, two := with(2)
	_, four := with(4)
	at := slices.IndexFunc(i.Knobs, func(k result.Knob) bool { return k.Text == "Run 4 istiod pods" })
	if at < 0 || i.Knobs[at].Memory != two-four {
		t.Errorf("%+v, want 4 pods with %d", i.Knobs, two-four)
	}
	if !slices.IsSortedFunc(i.Knobs, func(a, b result.Knob) int { return cmp.Compare(b.Memory, a.Memory) }) {
		t.Errorf("%+v, want the most first", i.Knobs)
	}
}

// TestTwoRevisions: 200 connections in the event are those of all istiods.
func TestTwoRevisions(t *testing.T) {
	a := &result.Audit{Groups: []result.Group{{ID: "g"}}}
	for n, revision := range []string{"blue", "green"} {
		a.Mesh.ControlPlanes = append(a.Mesh.ControlPlanes, result.ControlPlane{Revision: revision, Version: "1.31.0"})
		for range 80 - 60*n {
			a.Proxies = append(a.Proxies, result.Proxy{Revision: revision, Group: "g"})
		}
	}
	event, err := capacity.ParseWhatIf("connections=200")
	if err != nil {
		t.Fatal(err)
	}
	list := capacity.Estimate(capacity.Question{Snapshot: &snapshot.Snapshot{}, Audit: a, WhatIf: event}).Istiods
	if blue, green := list[0].Cases[3].Connections, list[1].Cases[3].Connections; blue != 160 || green != 40 {
		t.Errorf("%d and %d connections, want 160 and 40", blue, green)
	}
	simulation := capacity.Simulation{Event: capacity.Event{Connections: event.Connections}, ReadyAfter: 30, Runs: 1}
	if s, err := simulation.All(list); err != nil || s[0].Connections != 160 || s[1].Connections != 40 {
		t.Errorf("simulated are %d and %d connections, want 160 and 40", s[0].Connections, s[1].Connections)
	}
}

// TestAdmission: what the API server's validation and its limitranger admission say of a pod's
// requests and limits.
func TestAdmission(t *testing.T) {
	for _, c := range []struct{ resources, kind, item, want string }{
		{"limits: {cpu: 1}, requests: {cpu: 2}", "Container", "max: {cpu: 4}", "requests.cpu (2) exceeds limits.cpu (1)"},
		{"requests: {cpu: 500m}", "Container", "default: {cpu: 200m}", "requests.cpu (500m) exceeds limits.cpu of LimitRange lr (200m)"},
		{"requests: {cpu: 500m}", "Container", "default: {cpu: 1}", ""},
		{"requests: {cpu: 100m}", "Container", "min: {cpu: 200m}", "min.cpu to 200m per container, but istiod's requests.cpu is 100m"},
		{"", "Container", "min: {cpu: 200m}", ""}, // it is the default, too
		{"limits: {cpu: 4}", "Container", "max: {cpu: 2}", "max.cpu to 2 per container"},
		{"requests: {memory: 1Gi}", "Pod", "max: {memory: 2Gi}", "requests.memory is 1Gi and its limits.memory is none"},
		{"limits: {memory: 1Gi}", "Pod", "max: {memory: 2Gi}", ""},
		{"", "Pod", "min: {memory: 1Gi}", "min.memory to 1Gi per pod"},
		{"limits: {cpu: 3}, requests: {cpu: 1}", "Container", "maxLimitRequestRatio: {cpu: 2}", "maxLimitRequestRatio.cpu to 2 per container"},
		{"limits: {cpu: 2}, requests: {cpu: 1}", "Container", "maxLimitRequestRatio: {cpu: 2}", ""},
		{"requests: {cpu: 1}", "Pod", "maxLimitRequestRatio: {cpu: 2}", "limits.cpu is none"},
		{"", "PersistentVolumeClaim", "min: {storage: 1Gi}", ""},
	} {
		text := strings.Replace(fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", "", ""), "resources: {limits: {}}", "resources: {"+c.resources+"}", 1) +
			"\n---\napiVersion: v1\nkind: LimitRange\nmetadata: {name: lr, namespace: istio-system}\nspec: {limits: [{type: " + c.kind + ", " + c.item + "}]}"
		i := estimate(t, text, "1.32.0", weight, "")
		if have := strings.Join(i.Never, "; "); !strings.Contains(have, c.want) || (have == "") != (c.want == "") || (i.Verdict == result.NeverStarts) != (c.want != "") {
			t.Errorf("%s with %s %s: %s %q, want %q", c.resources, c.kind, c.item, i.Verdict, have, c.want)
		}
	}
}

// TestRoom: two nodes of 8 GiB and 4 processors have room for 8 pods of 2 GiB, for 4 with 2
// processors each, and for 2 that do not run together. The others do not count. Where the cluster
// says that pods wait for a node, those that have one count.
func TestRoom(t *testing.T) {
	nodes := fmt.Sprintf(node, "a", "", 4, "8Gi") + fmt.Sprintf(node, "b", "", 4, "8Gi")
	apart := "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: %s}}}]}}"
	pods := ""
	for n, where := range []string{"nodeName: a, ", "nodeName: b, ", ""} {
		pods += fmt.Sprintf("\n---\napiVersion: v1\nkind: Pod\nmetadata: {name: istiod-1-%d, namespace: istio-system, labels: {app: istiod}}\nspec: {%scontainers: [{name: discovery, image: pilot}]}\nstatus: {phase: %s}", n, where, []string{"Running", "Running", "Pending"}[n])
	}
	for _, c := range []struct {
		name, requests, pod, more, whatIf string
		now, event                        int
	}{
		{"all", "memory: 2Gi", "", "", "replicas=8", 6, 8},
		{"the event's do not", "memory: 2Gi", "", "", "replicas=12", 6, 8},
		{"processors", "memory: 2Gi, cpu: 2", "", "", "replicas=8", 4, 4},
		{"apart", "memory: 2Gi", fmt.Sprintf(apart, "istiod"), "", "replicas=8", 2, 2},
		{"apart from others", "memory: 2Gi", fmt.Sprintf(apart, "web"), "", "replicas=8", 6, 8},
		{"one waits", "memory: 2Gi", "", pods, "replicas=8", 2, 2},
	} {
		text := strings.Replace(fmt.Sprintf(istiodYAML, 6, "25%", "25%", "1.32.0", "", ""), "resources: {limits: {}}", "resources: {requests: {"+c.requests+"}}", 1)
		text = strings.Replace(text, "    spec:\n      containers", "    spec:\n      "+c.pod+"\n      containers", 1)
		i := estimate(t, text+nodes+c.more, "1.32.0", weight, c.whatIf)
		if i.Cases[0].Pods != c.now || i.Cases[3].Pods != c.event || (i.Pending == "") != (c.now == 6) {
			t.Errorf("%s: %d pods, %d in the event, %q; want %d and %d", c.name, i.Cases[0].Pods, i.Cases[3].Pods, i.Pending, c.now, c.event)
		}
	}
	if i := estimate(t, fmt.Sprintf(istiodYAML, 0, "25%", "25%", "1.32.0", "", ""), "1.32.0", weight, ""); i.Verdict != result.NeverStarts {
		t.Errorf("no replicas: %s", i.Verdict)
	}
}
