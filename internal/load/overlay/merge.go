package overlay

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/applied"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// mergeForeign adds the fields that an apply leaves in place to a manifest: those that the previous apply did not set.
func (l *laying) mergeForeign(o load.Object) {
	key := keyOf(o)
	before := l.find(key)
	m, ok := o.Obj.(metav1.Object)
	if !ok || before == nil {
		return
	}
	gatewayapi.Default(o.Obj)
	l.inheritGeneratedMetadata(m, before)
	owned, known := l.ownedFields(before)
	if known {
		m.SetLabels(owned.MergeMap(applied.Labels, m.GetLabels(), before.Labels))
		m.SetAnnotations(owned.MergeMap(applied.Annotations, m.GetAnnotations(), before.Annotations))
	}
	l.inheritTrackingLabels(m, before)
	// Without the cluster's record, an extra field of the spec more likely means that the snapshot is outdated.
	if !known || before.Ownership == nil || !applied.Fields(before.Ownership.Applied).HasBelow("spec") {
		return
	}
	template, replicas := templateOf(o)
	service, isService := o.Obj.(*corev1.Service)
	switch live := l.base.SpecOf(key); {
	case template != nil:
		l.mergeTemplate(owned, o, template)
		if key.Kind != "Job" && replicas != nil && *replicas == nil && slices.Contains(before.Ownership.Applied, "spec.replicas") {
			*replicas = new(int32(1))
		}
	case isService:
		mergeService(owned, &service.Spec, snapshot.Find(l.base.Services, key).Spec)
	case live != nil && key.Kind != "NetworkPolicy": // its default policyTypes would hide new egress rules
		spec := reflect.ValueOf(o.Obj).Elem().FieldByName("Spec").Addr()
		if spec.Type() == reflect.TypeOf(live) {
			owned.MergeSpec(spec.Interface(), live)
		}
	}
}

// ownedFields returns the fields that are removed if a manifest omits them. If they are not known, the manifest replaces the resource.
func (l *laying) ownedFields(before *snapshot.Meta) (fields applied.Fields, known bool) {
	fields, known = l.revisions.fields[before.Key()]
	if o := before.Ownership; o != nil && o.Recorded {
		return applied.Union(fields, o.Applied), true
	}
	isStored := before.Created != 0 || before.Source.File == ""
	return fields, known && isStored && !isSynthesized(before)
}

func isSynthesized(m *snapshot.Meta) bool { return m.Annotations[snapshot.AssumedAnnotation] != "" }

// jobLabels are added by the API server (Kubernetes pkg/registry/batch/job/strategy.go).
var jobLabels = []string{batchv1.ControllerUidLabel, batchv1.JobNameLabel, "controller-uid", "job-name"}

// trackingLabels are added by Helm, Flux, Argo CD and kapp on every apply, although the manifests lack them.
var trackingLabels = []string{
	"app.kubernetes.io/managed-by", "app.kubernetes.io/instance", "argocd.argoproj.io/instance",
	"helm.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/namespace",
	"kustomize.toolkit.fluxcd.io/name", "kustomize.toolkit.fluxcd.io/namespace",
	"kapp.k14s.io/app", "kapp.k14s.io/association",
}

// inheritTrackingLabels keeps the deploying tool's labels, unless the manifest sets them or its earlier revision did.
func (l *laying) inheritTrackingLabels(m metav1.Object, before *snapshot.Meta) {
	isStored := before.Created != 0 || before.Source.File == ""
	if !isStored || before.Kind == "Pod" || before.Kind == "WorkloadEntry" { // Services select those by the same keys
		return
	}
	for _, key := range trackingLabels {
		_, isSet := m.GetLabels()[key]
		if !isSet && !l.revisions.fields[before.Key()].Has(applied.Labels+"."+key) {
			m.SetLabels(withKeysOf(m.GetLabels(), before.Labels, key))
		}
	}
}

// inheritGeneratedMetadata keeps the labels and annotations that the API server or istiod sets on every resource of a kind.
func (l *laying) inheritGeneratedMetadata(m metav1.Object, before *snapshot.Meta) {
	m.SetAnnotations(withKeysOf(m.GetAnnotations(), before.Annotations, "gateway.istio.io/controller-version"))
	job, isJob := m.(*batchv1.Job)
	if !isJob {
		return
	}
	template := &job.Spec.Template
	template.Labels = withKeysOf(template.Labels, l.workload(before.Key()).PodLabels, jobLabels...)
	if len(job.Labels) == 0 && maps.Equal(before.Labels, template.Labels) {
		job.Labels = template.Labels
	}
}

// withKeysOf returns m with some entries of another map. It modifies neither.
func withKeysOf(m, other map[string]string, keys ...string) map[string]string {
	for _, key := range keys {
		if value, found := other[key]; found {
			m = withoutKeys(m)
			m[key] = value
		}
	}
	return m
}

func (l *laying) mergeTemplate(owned applied.Fields, o load.Object, template *corev1.PodTemplateSpec) {
	live := l.workload(keyOf(o)).Template
	if live == nil {
		return
	}
	template.Labels = owned.MergeMap(applied.PodLabels, template.Labels, live.Labels)
	template.Annotations = owned.MergeMap(applied.PodAnnotations, template.Annotations, live.Annotations)
	if spec := &template.Spec; !owned.Has("spec.template.spec.serviceAccountName") && !owned.Has("spec.template.spec.serviceAccount") {
		spec.ServiceAccountName = cmp.Or(spec.ServiceAccountName, spec.DeprecatedServiceAccount, live.ServiceAccount)
	}
	deployment, _ := o.Obj.(*appsv1.Deployment)
	if istiod := snapshot.Find(l.base.Istiods, keyOf(o)); istiod != nil && snapshot.DiscoveryContainer(deployment) != nil {
		mergeIstiodEnv(owned, snapshot.DiscoveryContainer(deployment), istiod.Env)
	}
}

// mergeIstiodEnv keeps the feature flags that were added with kubectl set env.
func mergeIstiodEnv(owned applied.Fields, c *corev1.Container, live []snapshot.EnvVar) {
	for _, e := range live {
		isForeign := snapshot.IstiodVariables[e.Name] && e.From == "" && !owned.Has(applied.Containers+"."+c.Name+".env."+e.Name)
		if isForeign && !slices.ContainsFunc(c.Env, func(own corev1.EnvVar) bool { return own.Name == e.Name }) {
			c.Env = append(c.Env, corev1.EnvVar{Name: e.Name, Value: e.Value})
		}
	}
}

// mergeService leaves the allocated and defaulted fields to inheritService.
func mergeService(owned applied.Fields, spec, live *corev1.ServiceSpec) {
	if spec.Type == corev1.ServiceTypeExternalName || live.Type == corev1.ServiceTypeExternalName {
		return
	}
	if spec.Selector == nil || owned.Has("spec.selector.") { // for server-side apply, the selector is one value
		spec.Selector = owned.MergeMap("spec.selector", spec.Selector, live.Selector)
	}
	owned.MergeSpec(spec, &corev1.ServiceSpec{
		Type: live.Type, ExternalIPs: live.ExternalIPs, TrafficDistribution: live.TrafficDistribution,
		LoadBalancerIP: live.LoadBalancerIP, LoadBalancerClass: live.LoadBalancerClass, LoadBalancerSourceRanges: live.LoadBalancerSourceRanges,
	})
	for i, port := range live.Ports {
		isListed := slices.ContainsFunc(spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port.Port || p.Name == port.Name })
		if !isListed && !owned.Has(fmt.Sprint(applied.Ports, ".", port.Port)) {
			spec.Ports = slices.Insert(spec.Ports, min(i, len(spec.Ports)), port)
		}
	}
}

// withoutOwnedPolicies returns a Service whose policies are back at their defaults if the previous apply set them.
func (l *laying) withoutOwnedPolicies(service *snapshot.Config[*corev1.ServiceSpec]) *corev1.ServiceSpec {
	spec := *service.Spec
	owned, _ := l.ownedFields(&service.Meta)
	if owned.Has("spec.sessionAffinity") && spec.SessionAffinity != "" {
		spec.SessionAffinity = corev1.ServiceAffinityNone
	}
	if owned.Has("spec.internalTrafficPolicy") && spec.InternalTrafficPolicy != nil {
		spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyCluster)
	}
	if owned.Has("spec.externalTrafficPolicy") && spec.ExternalTrafficPolicy != "" {
		spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster
	}
	// The API server keeps an omitted "clusterIP: None", but only until the Service is created again.
	if l.revisions.fields[service.Key()].Has("spec.clusterIP") && spec.ClusterIP == corev1.ClusterIPNone {
		spec.ClusterIP, spec.ClusterIPs = "", nil
	}
	return &spec
}
