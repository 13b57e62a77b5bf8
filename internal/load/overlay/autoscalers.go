package overlay

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// autoscalers has the HorizontalPodAutoscaler or ScaledObject of each workload.
type autoscalers map[snapshot.Key]*snapshot.Scaler

func (a autoscalers) add(s *snapshot.Scaler) {
	if s != nil && s.Kind != snapshot.Resizer && !s.Made {
		a[keyNear(&s.Meta, s.Target)] = s
	}
}

// scaleTargetOf returns the key by which the manifests' autoscalers name a workload. Flagger copies the autoscaler for its primary.
func scaleTargetOf(o load.Object) snapshot.Key {
	key := keyOf(o)
	if o.Provenance != nil && strings.HasPrefix(o.Provenance.Manifest.Kind, "Canary") {
		key.Name = strings.TrimSuffix(key.Name, "-primary")
	}
	return key
}

func autoscalersIn(objects []load.Object) autoscalers {
	found := autoscalers{}
	for _, o := range objects {
		found.add(snapshot.ScalerOf(o.Obj))
	}
	return found
}

// scaling has the autoscalers before and after some manifests are applied.
type scaling struct{ before, after autoscalers }

// scaling must be called after the deletions.
func (l *laying) scaling() scaling {
	s := scaling{before: autoscalers{}, after: autoscalersIn(l.files.Objects)}
	for i := range l.base.Scalers {
		scaler := &l.base.Scalers[i]
		s.before.add(scaler)
		isKept := !l.given[scaler.Key()] && !l.gone[scaler.Key()]
		if isKept && s.after[keyNear(&scaler.Meta, scaler.Target)] == nil {
			s.after.add(scaler)
		}
	}
	return s
}

// podCount returns the number of pods of a workload after its manifest is applied. written is nil if the manifest omits replicas.
// If the manifest lowers the count, an autoscaler raises it again, because the load is the same.
func (s scaling) podCount(workload snapshot.Key, written *int32, running int) int {
	count := running
	if written != nil {
		count = int(*written)
	}
	scaler := s.after[workload]
	if scaler == nil {
		return count
	}
	if pods, pausedBy := scaler.Paused(count); pausedBy != "" {
		return pods
	}
	isSuspended := count == 0 && scaler.Kind != "ScaledObject" // Kubernetes does not autoscale from 0 replicas
	if isSuspended && (written != nil || s.before[workload] == scaler) {
		return 0
	}
	least, most := scaler.Least, scaler.Most
	if old := s.before[workload]; old != nil && old.Least == least && old.Most == most && running > 0 {
		least, most = min(least, running), max(most, running) // synthesized pods can be outside the limits
	}
	if !isSuspended {
		count = max(count, running)
	}
	return max(min(count, most), least)
}

// keepAutoscaledPods sets the replicas of each autoscaled workload whose manifest replaces one below.
func (l *laying) keepAutoscaledPods(below, objects []load.Object) {
	scaled, earlier := l.scaling(), map[snapshot.Key]int{}
	for _, o := range below {
		if scaled.after[withoutGroup(keyOf(o))] != nil {
			earlier[keyOf(o)] = int(ptr.Deref(replicasOf(o), 1))
		}
	}
	for _, o := range objects {
		key := withoutGroup(keyOf(o))
		if scaled.after[key] == nil {
			continue
		}
		_, replicas := templateOf(o)
		custom, isCustom := o.Obj.(*unstructured.Unstructured)
		switch running, exists := earlier[keyOf(o)]; {
		case !exists:
		case isCustom:
			count := scaled.podCount(key, replicasOf(o), running)
			_ = unstructured.SetNestedField(custom.Object, int64(count), "spec", "replicas") // it has a spec
		case replicas != nil:
			*replicas = new(int32(scaled.podCount(key, *replicas, running)))
		}
	}
}

// replicasOf returns nil if a workload or a custom resource, such as a Rollout, omits replicas.
func replicasOf(o load.Object) *int32 {
	if _, replicas := templateOf(o); replicas != nil {
		return *replicas
	}
	if custom, ok := o.Obj.(*unstructured.Unstructured); ok {
		if count, found, _ := unstructured.NestedNumberAsFloat64(custom.Object, "spec", "replicas"); found {
			return new(int32(count))
		}
	}
	return nil
}
