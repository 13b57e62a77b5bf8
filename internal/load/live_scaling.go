package load

import "context"

// scalingResources are the kinds that scale istiod or guard its pods.
var scalingResources = []liveKind{
	{groupKind{Group: "autoscaling", Kind: "HorizontalPodAutoscaler"}, "horizontalpodautoscalers", []string{"v2"},
		"istiod's autoscaling settings"},
	{groupKind{Group: "policy", Kind: "PodDisruptionBudget"}, "poddisruptionbudgets", v1, "istiod's disruption budget"},
	{groupKind{Kind: "LimitRange"}, "limitranges", v1, "default resource limits for istiod"},
	{groupKind{Kind: "ResourceQuota"}, "resourcequotas", v1, "istiod's resource quota"},
	{groupKind{Group: "autoscaling.k8s.io", Kind: "VerticalPodAutoscaler"}, "verticalpodautoscalers", v1, "vertical autoscaling of istiod"},
}

// scaledObjects show which workloads at 0 replicas will start again. They are optional, because older roles grant them only in
// istiod's namespace.
var scaledObjects = liveKind{
	groupKind{Group: "keda.sh", Kind: "ScaledObject"}, "scaledobjects", []string{"v1alpha1"}, "istiod's KEDA autoscaling settings",
}

// readScaling lists them in the namespaces of the control planes alone.
func (l *live) readScaling(ctx context.Context) {
	done := map[string]bool{}
	for _, istiod := range l.builder.Istiods() {
		if done[istiod.Namespace] {
			continue
		}
		done[istiod.Namespace] = true
		for _, k := range scalingResources {
			l.read(ctx, k, istiod.Namespace)
		}
		if l.lacksScaledObjects {
			l.read(ctx, scaledObjects, istiod.Namespace)
		}
	}
}
