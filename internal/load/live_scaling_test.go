package load_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const scaling = "\n---" + asV2 + `
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web, namespace: shop}
spec: {maxReplicas: 5, scaleTargetRef: {kind: Deployment, name: web}}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: istiod, namespace: istio-system}
spec:
  scaleTargetRef: {name: istiod}
  pollingInterval: 30
  triggers: [{type: prometheus, metadata: {serverAddress: "http://a", query: "sum(pilot_xds)", threshold: "300"}}]
  advanced: {horizontalPodAutoscalerConfig: {behavior: {scaleDown: {stabilizationWindowSeconds: 1800}}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: istiod, namespace: istio-system}
spec: {minAvailable: 1, selector: {matchLabels: {app: istiod}}}
---
apiVersion: v1
kind: LimitRange
metadata: {name: istiod, namespace: istio-system}
spec: {limits: [{type: Container, default: {memory: 256Mi}}]}
---
apiVersion: v1
kind: LimitRange
metadata: {name: web, namespace: shop}
spec: {limits: [{type: Container, default: {memory: 256Mi}}]}`

// What scales istiod is read where it is asked for, and of istiod's namespace alone.
func TestLiveScaling(t *testing.T) {
	_, config := apistub.New(t, liveText(t)+scaling)
	read := func(scaling bool) *snapshot.Snapshot {
		s, err := load.Live(t.Context(), load.LiveOptions{Config: config, QPS: 1000, Burst: 1000, Scaling: scaling})
		if err != nil || len(s.Gaps) > 0 {
			t.Fatal(err, s.Gaps)
		}
		return s
	}
	if s := read(false); len(s.Scalers) != 1 || s.Scalers[0].Kind != "ScaledObject" || len(s.Budgets) > 0 {
		t.Errorf("not asked for: %+v %+v", s.Scalers, s.Budgets)
	}
	s := read(true)
	of := func(kind string) snapshot.Meta {
		return snapshot.Meta{Kind: kind, Namespace: "istio-system", Name: "istiod"}
	}
	istiod := snapshot.OwnerRef{Kind: "Deployment", Name: "istiod"}
	want := []snapshot.Scaler{
		{Meta: of("HorizontalPodAutoscaler"), Target: istiod, Least: 2, Most: 5, Settles: 1800, On: []snapshot.Measure{
			{Of: snapshot.MeasuresMemory, Target: "80%"}, {Of: snapshot.MeasuresConnections, Target: "300"}, {Of: snapshot.MeasuresCPU, Target: "80%"},
		}},
		{Meta: of("ScaledObject"), Target: istiod, Least: 0, Most: 100, Settles: 1800, On: []snapshot.Measure{{Of: snapshot.MeasuresConnections, Target: "300"}}},
	}
	if diff := cmp.Diff(want, s.Scalers); diff != "" {
		t.Error(diff)
	}
	budget := []snapshot.Budget{{Meta: of("PodDisruptionBudget"), MinAvailable: "1", Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "istiod"}}}}
	if diff := cmp.Diff(budget, s.Budgets); diff != "" {
		t.Error(diff)
	}
	if len(s.Ranges) != 1 || s.Ranges[0].Name != "istiod" || s.Ranges[0].Spec.Limits[0].Default.Memory().Value() != 256<<20 {
		t.Errorf("LimitRanges: %+v", s.Ranges)
	}
}

func TestLiveScalingForbidden(t *testing.T) {
	server, config := apistub.New(t, liveText(t))
	server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
		return strings.Contains(r.URL.Path, "autoscaling") && apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "you may not")
	}
	s, err := load.Live(t.Context(), load.LiveOptions{Config: config, QPS: 1000, Burst: 1000, Scaling: true})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"unread HorizontalPodAutoscaler: cannot list horizontalpodautoscalers.autoscaling: forbidden: you may not; " +
		"the analysis has no data on istiod's autoscaling settings"}
	if diff := cmp.Diff(want, gaps(s)); diff != "" {
		t.Error(diff)
	}
}

func TestLiveScaledObjectsOfWorkloads(t *testing.T) {
	const worker = `
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: worker, namespace: shop}
spec: {scaleTargetRef: {name: worker}, triggers: [{type: cron}]}`
	for _, isForbidden := range []bool{false, true} {
		server, config := apistub.New(t, liveText(t)+scaling+worker)
		server.Fail = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			isDenied := isForbidden && strings.HasSuffix(r.URL.Path, "v1alpha1/scaledobjects")
			return isDenied && apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "you may not")
		}
		s, err := load.Live(t.Context(), load.LiveOptions{Config: config, QPS: 1000, Burst: 1000, Scaling: true})
		if err != nil {
			t.Fatal(err)
		}
		var want []string
		if isForbidden {
			want = []string{"assumed ScaledObject: cannot list scaledobjects.keda.sh: forbidden: you may not; " +
				"workloads that KEDA scaled to zero are treated as retired"}
		}
		if diff := cmp.Diff(want, gaps(s)); diff != "" {
			t.Error(diff)
		}
		isScaled := func(namespace, name string) bool {
			return s.ScalesFromZero(snapshot.Key{Kind: "Deployment", Namespace: namespace, Name: name})
		}
		if isScaled("shop", "worker") == isForbidden || !isScaled("istio-system", "istiod") {
			t.Errorf("forbidden %t: %+v", isForbidden, s.Scalers)
		}
	}
}

// An autoscaler as version 2 and as the API server's own conversion gives it at version 1
// (k8s.io/kubernetes 1.37 pkg/apis/autoscaling/v1/conversion.go).
const (
	asV2 = `
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: istiod, namespace: istio-system}
spec:
  minReplicas: 2
  maxReplicas: 5
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: istiod}
  metrics:
  - {type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 80}}}
  - {type: Pods, pods: {metric: {name: pilot_xds}, target: {type: AverageValue, averageValue: "300"}}}
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}
  behavior: {scaleDown: {stabilizationWindowSeconds: 1800}}`
	asV1 = `
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata:
  annotations:
    autoscaling.alpha.kubernetes.io/behavior: '{"ScaleUp":{"StabilizationWindowSeconds":0,"SelectPolicy":"Max","Policies":[{"Type":"Pods","Value":4,"PeriodSeconds":15},{"Type":"Percent","Value":100,"PeriodSeconds":15}],"Tolerance":null},"ScaleDown":{"StabilizationWindowSeconds":1800,"SelectPolicy":"Max","Policies":[{"Type":"Percent","Value":100,"PeriodSeconds":15}],"Tolerance":null}}'
    autoscaling.alpha.kubernetes.io/metrics: '[{"type":"Resource","resource":{"name":"memory","targetAverageUtilization":80}},{"type":"Pods","pods":{"metricName":"pilot_xds","targetAverageValue":"300"}}]'
  name: istiod
  namespace: istio-system
spec:
  maxReplicas: 5
  minReplicas: 2
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: istiod}
  targetCPUUtilizationPercentage: 80`
	bare = `{apiVersion: autoscaling/v%s, kind: HorizontalPodAutoscaler, metadata: {name: istiod, namespace: istio-system}, spec: {maxReplicas: 5, scaleTargetRef: {kind: Deployment, name: istiod}}}`
)

func TestAutoscalerVersions(t *testing.T) {
	read := func(text string) []snapshot.Scaler {
		r, err := load.Bytes(t.Context(), "hpa.yaml", []byte(text), "")
		if err != nil || len(r.Diagnostics) > 0 {
			t.Fatal(err, r.Diagnostics)
		}
		scalers := r.Snapshot().Scalers
		for i := range scalers {
			scalers[i].Source, scalers[i].Annotations = result.Source{}, nil
		}
		return scalers
	}
	if diff := cmp.Diff(read(asV2), read(asV1)); diff != "" {
		t.Errorf("version 1 against 2: %s", diff)
	}
	for _, version := range []string{"1", "2"} {
		if on := read(fmt.Sprintf(bare, version))[0].On; len(on) != 1 || on[0] != (snapshot.Measure{Of: snapshot.MeasuresCPU, Target: "80%"}) {
			t.Errorf("version %s without metrics goes by %+v, want CPU at 80 %%", version, on)
		}
	}
}
