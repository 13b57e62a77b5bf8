package snapshot

import (
	"math"
	"strconv"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Scaler is a HorizontalPodAutoscaler, a ScaledObject of KEDA, which makes one, or a Resizer.
type Scaler struct {
	Meta
	Target      OwnerRef
	Least, Most int // pods
	On          []Measure
	Made        bool // by a ScaledObject
	// Settles is how many seconds it waits before it takes pods away
	// (behavior.scaleDown.stabilizationWindowSeconds); -1: it does not say; NeverSettles:
	// it takes none away.
	Settles int
}

// NeverSettles stands for selectPolicy: Disabled.
const NeverSettles = math.MaxInt32

// Measure is something that a Scaler goes by.
type Measure struct {
	Of     string // MeasuresCPU …; another metric by its name or type
	Target string // what is aimed at for each pod, as written
}

// What Scalers of istiod go by.
const (
	MeasuresCPU         = "cpu"
	MeasuresMemory      = "memory"
	MeasuresConnections = "connections" // pilot_xds, whichever way it is asked for
)

// connectionMetric is istiod's count of the connections on a pod.
const connectionMetric = "pilot_xds"

// Budget is a PodDisruptionBudget. The numbers are written as pods or percentages;
// empty: not given.
type Budget struct {
	Meta
	Selector                     *metav1.LabelSelector // nil: selects none
	MinAvailable, MaxUnavailable string
}

// LimitTypeQuota is, beside those of a LimitRange, for what a ResourceQuota allows all pods of the
// namespace together.
const LimitTypeQuota corev1.LimitType = "ResourceQuota"

func (b *Builder) addScaling(obj runtime.Object, src result.Source) bool {
	switch o := obj.(type) {
	case *autoscalingv1.HorizontalPodAutoscaler:
		on, behavior := annotated(o)
		b.addAutoscaler(&o.ObjectMeta, src, OwnerRef{o.Spec.ScaleTargetRef.Kind, o.Spec.ScaleTargetRef.Name}, o.Spec.MinReplicas, o.Spec.MaxReplicas, on, behavior)
	case *autoscalingv2.HorizontalPodAutoscaler:
		var on []Measure
		for i := range o.Spec.Metrics {
			on = append(on, measureOf(&o.Spec.Metrics[i]))
		}
		b.addAutoscaler(&o.ObjectMeta, src, OwnerRef{o.Spec.ScaleTargetRef.Kind, o.Spec.ScaleTargetRef.Name}, o.Spec.MinReplicas, o.Spec.MaxReplicas, on, o.Spec.Behavior)
	case *policyv1.PodDisruptionBudget:
		row := Budget{Meta: b.metaOf("PodDisruptionBudget", &o.ObjectMeta, src), Selector: o.Spec.Selector}
		if n := o.Spec.MinAvailable; n != nil {
			row.MinAvailable = n.String()
		}
		if n := o.Spec.MaxUnavailable; n != nil {
			row.MaxUnavailable = n.String()
		}
		b.snap.Budgets = append(b.snap.Budgets, row)
	case *corev1.LimitRange:
		b.snap.Ranges = append(b.snap.Ranges, Config[*corev1.LimitRangeSpec]{Meta: b.metaOf("LimitRange", &o.ObjectMeta, src), Spec: &o.Spec})
	case *corev1.ResourceQuota:
		if o.Spec.ScopeSelector == nil && len(o.Spec.Scopes) == 0 { // others are for some pods
			item := corev1.LimitRangeItem{Type: LimitTypeQuota, Max: o.Spec.Hard}
			b.snap.Ranges = append(b.snap.Ranges, Config[*corev1.LimitRangeSpec]{Meta: b.metaOf("ResourceQuota", &o.ObjectMeta, src), Spec: &corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{item}}})
		}
	case *unstructured.Unstructured:
		if o.GetKind() == Resizer {
			b.addResizer(o, src)
			return true
		}
		if o.GetKind() == "ScaledObject" {
			return b.addScaledObject(o, src)
		}
		isGenerator := b.addGenerator(o, src)
		return b.addCaller(o, src) || isGenerator
	default:
		return false
	}
	return true
}

// ScalerOf returns the row of an autoscaler, or nil for any other object.
func ScalerOf(obj runtime.Object) *Scaler {
	if kind := obj.GetObjectKind().GroupVersionKind().Kind; kind != "HorizontalPodAutoscaler" && kind != "ScaledObject" {
		return nil
	}
	b := NewBuilder()
	if !b.addScaling(obj, result.Source{}) || len(b.snap.Scalers) == 0 {
		return nil
	}
	return &b.snap.Scalers[0]
}

// defaultCPU is what the API server has an autoscaler without metrics go by
// (k8s.io/kubernetes pkg/apis/autoscaling/v2/defaults.go).
const defaultCPU = "80%"

func (b *Builder) addAutoscaler(m *metav1.ObjectMeta, src result.Source, target OwnerRef, least *int32, most int32, on []Measure, behavior *autoscalingv2.HorizontalPodAutoscalerBehavior) {
	if len(on) == 0 {
		on = []Measure{{MeasuresCPU, defaultCPU}}
	}
	b.snap.Scalers = append(b.snap.Scalers, Scaler{
		Meta: b.metaOf("HorizontalPodAutoscaler", m, src), Target: target, Least: count(least), Most: int(most),
		On: on, Settles: settles(behavior), Made: madeByKEDA(m),
	})
}

// Resizer is the kind of a Scaler that changes what pods request, and not how many there are.
const Resizer = "VerticalPodAutoscaler"

// addResizer adds one unless it only recommends (kubernetes/autoscaler
// vertical-pod-autoscaler/pkg/apis/autoscaling.k8s.io/v1/types.go).
func (b *Builder) addResizer(u *unstructured.Unstructured, src result.Source) {
	field := func(path ...string) string {
		text, _, _ := unstructured.NestedString(u.Object, path...)
		return text
	}
	if field("spec", "updatePolicy", "updateMode") == "Off" {
		return
	}
	m := metav1.ObjectMeta{Namespace: u.GetNamespace(), Name: u.GetName(), Labels: u.GetLabels()}
	b.snap.Scalers = append(b.snap.Scalers, Scaler{Meta: b.metaOf(Resizer, &m, src), Target: OwnerRef{field("spec", "targetRef", "kind"), field("spec", "targetRef", "name")}})
}

// madeByKEDA reports the autoscaler that KEDA makes of a ScaledObject
// (keda pkg/scaling and controllers/keda/hpa.go).
func madeByKEDA(m *metav1.ObjectMeta) bool {
	for _, owner := range m.OwnerReferences {
		if owner.Kind == "ScaledObject" {
			return true
		}
	}
	return false
}

func settles(behavior *autoscalingv2.HorizontalPodAutoscalerBehavior) int {
	if behavior != nil && behavior.ScaleDown != nil && behavior.ScaleDown.SelectPolicy != nil && *behavior.ScaleDown.SelectPolicy == autoscalingv2.DisabledPolicySelect {
		return NeverSettles
	}
	if behavior == nil || behavior.ScaleDown == nil || behavior.ScaleDown.StabilizationWindowSeconds == nil {
		return -1
	}
	return int(*behavior.ScaleDown.StabilizationWindowSeconds)
}

func percentText(percent *int32) string { return strconv.Itoa(int(*percent)) + "%" }

func measureOf(m *autoscalingv2.MetricSpec) Measure {
	switch {
	case m.Resource != nil:
		return Measure{m.Resource.Name.String(), targetText(&m.Resource.Target)}
	case m.ContainerResource != nil:
		return Measure{m.ContainerResource.Name.String(), targetText(&m.ContainerResource.Target)}
	case m.Pods != nil:
		return Measure{metricName(m.Pods.Metric.Name), targetText(&m.Pods.Target)}
	case m.Object != nil:
		return Measure{metricName(m.Object.Metric.Name), targetText(&m.Object.Target)}
	case m.External != nil:
		return Measure{metricName(m.External.Metric.Name), targetText(&m.External.Target)}
	}
	return Measure{Of: string(m.Type)}
}

func metricName(name string) string {
	if strings.Contains(name, connectionMetric) {
		return MeasuresConnections
	}
	return name
}

func targetText(t *autoscalingv2.MetricTarget) string {
	switch {
	case t.AverageUtilization != nil:
		return percentText(t.AverageUtilization)
	case t.AverageValue != nil:
		return t.AverageValue.String()
	case t.Value != nil:
		return t.Value.String()
	}
	return ""
}
