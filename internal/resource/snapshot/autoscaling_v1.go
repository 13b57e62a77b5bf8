package snapshot

import (
	"cmp"
	"encoding/json"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
)

// Where the API server writes what an autoscaler of version 1 has no fields for
// (k8s.io/kubernetes pkg/apis/autoscaling/annotations.go).
const (
	metricsAnnotation  = "autoscaling.alpha.kubernetes.io/metrics"
	behaviorAnnotation = "autoscaling.alpha.kubernetes.io/behavior"
)

// metricV1 has the fields that matter here of all the kinds of metrics of version 1.
type metricV1 struct {
	Name                     string `json:"name"` // of a resource
	MetricName               string `json:"metricName"`
	TargetAverageUtilization *int32 `json:"targetAverageUtilization"`
	TargetAverageValue       string `json:"targetAverageValue"`
	AverageValue             string `json:"averageValue"`
	TargetValue              string `json:"targetValue"`
}

// annotated reads what an autoscaler of version 1 goes by, and how it scales. As the API
// server does, it takes annotations that cannot be read for none.
func annotated(o *autoscalingv1.HorizontalPodAutoscaler) (on []Measure, behavior *autoscalingv2.HorizontalPodAutoscalerBehavior) {
	var metrics []struct{ Resource, ContainerResource, Pods, Object, External *metricV1 }
	if json.Unmarshal([]byte(o.Annotations[metricsAnnotation]), &metrics) != nil {
		metrics = nil
	}
	for _, m := range metrics {
		s := cmp.Or(m.Resource, m.ContainerResource, m.Pods, m.Object, m.External, &metricV1{})
		target := cmp.Or(s.TargetAverageValue, s.AverageValue, s.TargetValue)
		if s.TargetAverageUtilization != nil {
			target = percentText(s.TargetAverageUtilization)
		}
		on = append(on, Measure{metricName(cmp.Or(s.Name, s.MetricName)), target})
	}
	if percent := o.Spec.TargetCPUUtilizationPercentage; percent != nil {
		on = append(on, Measure{MeasuresCPU, percentText(percent)})
	}
	if json.Unmarshal([]byte(o.Annotations[behaviorAnnotation]), &behavior) != nil {
		behavior = nil
	}
	return on, behavior
}
