package capacity_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// chartValues are the values of Istio's chart istiod that cures may set
// (manifests/charts/istio-control/istio-discovery/values.yaml of 1.30).
var chartValues = []string{"autoscaleEnabled", "autoscaleMin", "autoscaleMax", "autoscaleBehavior", "replicaCount", "resources", "memory", "keepaliveMaxServerConnectionAge", "pdb", "global", "env"}

// deployed is an istiod with what scales it and guards its pods, as Istio's chart
// makes them with good values.
const deployed = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery, --keepaliveMaxServerConnectionAge, 30m]
        resources: {limits: {cpu: 2, memory: 4Gi}, requests: {memory: 2Gi}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: istiod, namespace: istio-system}
spec:
  minReplicas: 2
  maxReplicas: 5
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: istiod}
  metrics:
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}
  - {type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 80}}}
  behavior: {scaleDown: {stabilizationWindowSeconds: 1800}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: istiod, namespace: istio-system}
spec: {minAvailable: 1, selector: {matchLabels: {app: istiod}}}
`

// keda is a ScaledObject in place of the chart's autoscaler.
const keda = `
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: connections, namespace: istio-system}
spec:
  scaleTargetRef: {name: istiod}
  minReplicaCount: 2
  triggers:
  - {type: prometheus, metadata: {serverAddress: http://prometheus, query: sum(pilot_xds), threshold: "100"}}
  advanced: {horizontalPodAutoscalerConfig: {behavior: {scaleDown: {stabilizationWindowSeconds: 1800}}}}
`

// TestConflicts changes one thing of a good istiod at a time.
func TestConflicts(t *testing.T) {
	memory := "  - {type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 80}}}\n"
	behavior := "  behavior: {scaleDown: {stabilizationWindowSeconds: 1800}}\n"
	chart := strings.SplitN(deployed, "---\n", 3)
	for _, c := range []struct {
		name     string
		old, new string
		whatIf   string
		want     []string // rules, with a part of the cure
	}{
		{"good", "", "", "", nil},
		{"CPU alone", memory, "", "", []string{"MA5001 targetAverageUtilization: 80"}},
		{"no metrics, which is CPU", deployed[strings.Index(deployed, "  metrics:"):strings.Index(deployed, "  behavior:")], "", "", []string{"MA5001 targetAverageUtilization: 80"}},
		{"one pod", "minReplicas: 2", "minReplicas: 1", "", []string{"MA5002 autoscaleMin: 2", "MA5008 autoscaleMin: 2"}},
		{"no behaviour", behavior, "", "", []string{"MA5004 stabilizationWindowSeconds: 1800"}},
		{"never takes pods away", behavior, "  behavior: {scaleDown: {selectPolicy: Disabled}}\n", "", nil},
		{"takes them away soon", "stabilizationWindowSeconds: 1800", "stabilizationWindowSeconds: 60", "", []string{"MA5004 stabilizationWindowSeconds: 1800"}},
		{"does not scale", deployed[strings.Index(deployed, "  maxReplicas:"):strings.Index(deployed, "---\napiVersion: policy")], "  maxReplicas: 2\n  scaleTargetRef: {kind: Deployment, name: istiod}\n", "", nil},
		// An istiod without a connection uses 112 + 0.016 × 1000 MiB, more than 80 % of 150; one
		// with all 300 uses 316, which are 80 % of 395.
		{"a request that it uses up idle", "memory: 2Gi", "memory: 150Mi", "", []string{"MA5011 memory: 512Mi"}},
		{"more threads than processors", "args: [discovery,", "env: [{name: GOMAXPROCS, value: '16'}]\n        args: [discovery,", "", []string{`MA5012 GOMAXPROCS: "2"`}},
		{"600m", "cpu: 2", "cpu: 600m", "", []string{"MA5005 cpu: 1"}},
		{"2500m", "cpu: 2", "cpu: 2500m", "", []string{"MA5005 cpu: 3"}},
		{"less memory than is requested", "memory: 4Gi", "memory: 1Gi", "", []string{"MA5006 memory: 1024Mi"}},
		// One pod with all connections: 126 + 0.0155 × 1000 + 300 × (0.27 + 0.00042 × 342) + 2.9 × 25 × 0.65
		// MiB and 48 MB for TLS are 359 MiB, which are 68% of 524.
		{"less memory than is needed", "limits: {cpu: 2, memory: 4Gi}, requests: {memory: 2Gi}", "limits: {cpu: 2, memory: 300Mi}", "", []string{"MA5006 memory: 512Mi"}},
		{"endless connections", ", --keepaliveMaxServerConnectionAge, 30m", "", "", []string{"MA5007 keepaliveMaxServerConnectionAge: 30m"}},
		{"none may go", "minAvailable: 1", "minAvailable: 100%", "", []string{"MA5008 minAvailable: 1"}},
		{"none may be gone", "minAvailable: 1", "maxUnavailable: 0%", "", []string{"MA5008 maxUnavailable: 1"}},
		{"no request to go by", "resources: {limits: {cpu: 2, memory: 4Gi}, requests: {memory: 2Gi}}", "resources: {limits: {cpu: 2}}", "", []string{"MA5013 memory: 512Mi"}},
		{"no request, and bytes to go by", "resources: {limits: {cpu: 2, memory: 4Gi}, requests: {memory: 2Gi}}", "resources: {limits: {cpu: 2}}", "bytes", nil},
		{"two budgets", "---\napiVersion: policy/v1", "---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: own, namespace: istio-system}\nspec: {maxUnavailable: 1, selector: {matchLabels: {app: istiod}}}\n---\napiVersion: policy/v1", "", []string{"MA5008 enabled: false"}},
		{"a budget for others", "minAvailable: 1, selector: {matchLabels: {app: istiod}}", "minAvailable: 100%, selector: {matchLabels: {app: web}}", "", nil},
		{"the event needs more", "", "", "replicas=38", []string{"MA5010 autoscaleMax: 38"}},
		{"KEDA alone", chart[1] + "---\n", keda + "---\n", "", []string{`MA5003 threshold: "100"`}},
		{"KEDA too", "---\napiVersion: policy", "---\n" + keda + "---\napiVersion: policy", "", []string{"MA5003 threshold: ", "MA5009 autoscaleEnabled: false"}},
		// What would be said of the chart's alone is not: it has to go.
		{"KEDA beside the chart's by CPU", memory + behavior, behavior + "---\n" + keda, "", []string{"MA5003 threshold: ", "MA5009 autoscaleEnabled: false"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.Replace(deployed, c.old, c.new, 1)
			if c.old != "" && text == deployed {
				t.Fatal("nothing is changed")
			}
			if c.whatIf == "bytes" {
				text, c.whatIf = strings.Replace(text, "name: memory, target: {type: Utilization, averageUtilization: 80}", "name: memory, target: {type: AverageValue, averageValue: 1Gi}", 1), ""
			}
			i := estimate(t, text, "1.31.0", result.Load{Services: 300, Endpoints: 1000, Connections: 300, Names: 300 * 342, Bytes: 300 * 650_000}, c.whatIf)
			if len(i.Conflicts) != len(c.want) {
				t.Fatalf("%+v, want %q", i.Conflicts, c.want)
			}
			for n, found := range i.Conflicts {
				rule, cure, _ := strings.Cut(c.want[n], " ")
				if found.Rule != rule || !strings.Contains(found.Values, cure) {
					t.Errorf("%+v, want %s", found, c.want[n])
				}
				var values map[string]any
				if err := yaml.Unmarshal([]byte(found.Values), &values); err != nil {
					t.Errorf("%s: %v", found.Values, err)
				}
				for key := range values {
					if !slices.Contains(chartValues, key) && !strings.Contains(found.Object.Kind, "ScaledObject") {
						t.Errorf("the chart has no value %s", key)
					}
				}
			}
		})
	}
}

// TestCuresSuffice: what would keep a fault after the first of its causes has gone is cured with it, and
// bounds that are good stay as they are.
func TestCuresSuffice(t *testing.T) {
	chart := strings.SplitN(deployed, "---\n", 3)
	paused := func(annotation, least string) string {
		text := strings.Replace(keda, "namespace: istio-system", "namespace: istio-system, annotations: {"+annotation+"}", 1)
		return strings.Replace(text, "minReplicaCount: 2", "minReplicaCount: "+least, 1)
	}
	resume := "metadata:\n  annotations:\n    autoscaling.keda.sh/paused%s: null # ends the pause\n"
	for _, c := range []struct{ name, with, rule, values string }{
		{"one pod, and two have to stay", strings.Replace(chart[2], "minAvailable: 1", "minAvailable: 2", 1), "MA5008", "replicaCount: 2\npdb:\n  minAvailable: 1\n"},
		{"paused at one", paused("autoscaling.keda.sh/paused-replicas: '1'", "3"), "MA5002", fmt.Sprintf(resume, "-replicas")},
		{"paused at one, with one at the least", paused("autoscaling.keda.sh/paused-replicas: '1'", "1"), "MA5002", fmt.Sprintf(resume, "-replicas") + "spec:\n  minReplicaCount: 2\n"},
		{"paused with the one there is", paused("autoscaling.keda.sh/paused: 'true'", "3"), "MA5002", fmt.Sprintf(resume, "")},
		{"an autoscaler of nothing", strings.NewReplacer("name: istiod, namespace: istio-system", "name: istiod, namespace: istio-system, labels: {app: istiod}", "kind: Deployment, name: istiod", "kind: Deployment, name: istiod-1-24").Replace(chart[1]), "MA5014", ""},
		{"a budget of nothing", strings.NewReplacer("namespace: istio-system", "namespace: istio-system, labels: {app: istiod}", "matchLabels: {app: istiod}", "matchLabels: {app: pilot}").Replace(chart[2]), "MA5014", ""},
	} {
		i := estimate(t, chart[0]+"---\n"+c.with, "1.31.0", weight, "")
		n := slices.IndexFunc(i.Conflicts, func(found result.Conflict) bool { return found.Rule == c.rule })
		if n < 0 || i.Conflicts[n].Values != c.values {
			t.Errorf("%s: %+v, want %s %q", c.name, i.Conflicts, c.rule, c.values)
		}
	}
}

// TestReplicas: the autoscaler's bounds hold, whatever the Deployment says.
func TestReplicas(t *testing.T) {
	for replicas, want := range map[string]int64{"1": 2, "3": 3, "9": 5} {
		text := strings.Replace(deployed, "  selector: {matchLabels: {app: istiod}}\n  template", "  replicas: "+replicas+"\n  selector: {matchLabels: {app: istiod}}\n  template", 1)
		if have := estimate(t, text, "1.31.0", result.Load{}, "").Settings.Replicas; have.Value != want {
			t.Errorf("%s: %+v, want %d", replicas, have, want)
		}
	}
	text := strings.SplitN(deployed, "---\n", 2)[0] + "---" + strings.Replace(keda, "namespace: istio-system", "namespace: istio-system, annotations: {autoscaling.keda.sh/paused-replicas: '1'}", 1)
	if have := estimate(t, text, "1.31.0", result.Load{}, "").Settings.Replicas; have.Value != 1 {
		t.Errorf("KEDA paused at 1: %+v", have)
	}
}

// TestThreshold: with the threshold that is advised KEDA makes as many pods as bear a
// restart and the loss of one, though Kubernetes adds none for 10 % more (k8s.io/kubernetes
// pkg/controller/podautoscaler, tolerance).
func TestThreshold(t *testing.T) {
	head := strings.SplitN(deployed, "---\n", 2)[0]
	for _, connections := range []int{300, 1000, 2400, 5000} {
		with := func(pods int) *result.Istiod {
			text := strings.Replace(head, "memory: 4Gi}, requests: {memory: 2Gi}", "memory: 1Gi}", 1)
			text = strings.Replace(text, "  selector:", fmt.Sprintf("  replicas: %d\n  selector:", pods), 1) + "---" + strings.Replace(keda, `"100"`, `"9999"`, 1)
			return estimate(t, text, "1.31.0", result.Load{Services: 300, Endpoints: 1000, Connections: connections, Names: int64(connections) * 342, Bytes: int64(connections) * 650_000}, "")
		}
		var values struct {
			Spec struct {
				Triggers []struct{ Metadata struct{ Threshold string } }
			}
		}
		if err := yaml.Unmarshal([]byte(with(2).Conflicts[0].Values), &values); err != nil {
			t.Fatal(err)
		}
		threshold, err := strconv.Atoi(values.Spec.Triggers[0].Metadata.Threshold)
		if err != nil {
			t.Fatal(err)
		}
		pods := 2
		for float64(connections)/float64(pods*threshold) > 1.1 {
			pods = (connections + threshold - 1) / threshold
		}
		if i := with(pods); i.Verdict != result.Fits {
			t.Errorf("%d connections with a threshold of %d are on %d pods: %s, %+v", connections, threshold, pods, i.Verdict, i.Cases)
		}
	}
}
