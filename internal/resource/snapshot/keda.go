package snapshot

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// scaledObject is what is read of KEDA's ScaledObject (keda apis/keda/v1alpha1).
type (
	scaledObject struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     scaledObjectSpec  `json:"spec"`
	}
	scaledObjectSpec struct {
		ScaleTargetRef  scaleTarget `json:"scaleTargetRef"`
		MinReplicaCount *int32      `json:"minReplicaCount"`
		MaxReplicaCount *int32      `json:"maxReplicaCount"`
		Triggers        []trigger   `json:"triggers"`
		Advanced        struct {
			HorizontalPodAutoscalerConfig struct {
				Behavior *autoscalingv2.HorizontalPodAutoscalerBehavior `json:"behavior"`
			} `json:"horizontalPodAutoscalerConfig"`
		} `json:"advanced"`
	}
	scaleTarget struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
	}
	trigger struct {
		Type       string            `json:"type"`
		MetricType string            `json:"metricType"`
		Metadata   map[string]string `json:"metadata"`
	}
)

// The annotations that stop KEDA, at the pods that there are or at a number of them (keda
// apis/keda/v1alpha1/scaledobject_types.go).
const (
	pausedAnnotation   = "autoscaling.keda.sh/paused"
	pausedAtAnnotation = "autoscaling.keda.sh/paused-replicas"
)

// Paused returns the pods at which an annotation holds a ScaledObject, and the annotation; empty: none
// does. now are those that there are.
func (s *Scaler) Paused(now int) (pods int, annotation string) {
	if n, err := strconv.Atoi(s.Annotations[pausedAtAnnotation]); err == nil && n >= 0 {
		return n, pausedAtAnnotation
	}
	value, set := s.Annotations[pausedAnnotation]
	if yes, err := strconv.ParseBool(value); set && (yes || err != nil) {
		return now, pausedAnnotation
	}
	return 0, ""
}

// ScalesFromZero reports whether a ScaledObject can start a workload that has no replicas.
func (s *Snapshot) ScalesFromZero(workload Key) bool {
	return slices.ContainsFunc(s.Scalers, func(scaler Scaler) bool {
		if scaler.Kind != "ScaledObject" || workload != (Key{scaler.Target.Kind, scaler.Namespace, scaler.Target.Name}) {
			return false
		}
		pods, pausedBy := scaler.Paused(0)
		return pausedBy == "" || pods > 0
	})
}

// mostScaled is KEDA's default of maxReplicaCount.
const mostScaled = 100

// CheckScaledObject fails for a ScaledObject whose fields are not what they must be.
func CheckScaledObject(u *unstructured.Unstructured) error {
	_, err := readScaledObject(u)
	return err
}

func readScaledObject(u *unstructured.Unstructured) (*scaledObject, error) {
	o := &scaledObject{}
	text, err := u.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(text, o)
	}
	return o, err
}

// ValidateScaledObject fails for a ScaledObject that KEDA's definition of the kind or
// its webhook refuses (keda apis/keda/v1alpha1/scaledobject_types.go,
// CheckReplicaCountBoundsAreValid).
func ValidateScaledObject(u *unstructured.Unstructured) error {
	o, err := readScaledObject(u)
	if err != nil {
		return err
	}
	s := &o.Spec
	least, most := s.bounds()
	switch {
	case s.ScaleTargetRef.Name == "":
		return errors.New("spec.scaleTargetRef.name is missing")
	case len(s.Triggers) == 0:
		return errors.New("spec.triggers is missing")
	case least < 0:
		return fmt.Errorf("spec.minReplicaCount: %d is negative", least)
	case max(least, 1) > most:
		return fmt.Errorf("spec.maxReplicaCount: %d is less than minReplicaCount, %d", most, max(least, 1))
	}
	return nil
}

// bounds are the fewest and most pods, with KEDA's defaults.
func (s *scaledObjectSpec) bounds() (least, most int) {
	least, most = 0, mostScaled
	if s.MinReplicaCount != nil {
		least = int(*s.MinReplicaCount)
	}
	if s.MaxReplicaCount != nil {
		most = int(*s.MaxReplicaCount)
	}
	return least, most
}

func (b *Builder) addScaledObject(u *unstructured.Unstructured, src result.Source) bool {
	o, err := readScaledObject(u)
	if err != nil {
		return false
	}
	s := Scaler{Meta: b.metaOf("ScaledObject", &o.Metadata, src), Settles: settles(o.Spec.Advanced.HorizontalPodAutoscalerConfig.Behavior)}
	s.Least, s.Most = o.Spec.bounds()
	s.Target = OwnerRef{o.Spec.ScaleTargetRef.Kind, o.Spec.ScaleTargetRef.Name}
	if s.Target.Kind == "" {
		s.Target.Kind = "Deployment"
	}
	for _, t := range o.Spec.Triggers {
		of, target := t.Type, t.Metadata["threshold"]
		if strings.Contains(t.Metadata["query"]+t.Metadata["metricName"], connectionMetric) {
			of = MeasuresConnections
		}
		if target == "" {
			target = t.Metadata["value"]
		}
		if (of == MeasuresCPU || of == MeasuresMemory) && cmp.Or(t.MetricType, t.Metadata["type"]) != string(autoscalingv2.AverageValueMetricType) {
			target += "%" // of what is requested
		}
		s.On = append(s.On, Measure{of, target})
	}
	b.snap.Scalers = append(b.snap.Scalers, s)
	return true
}
