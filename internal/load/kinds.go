package load

import (
	"maps"
	"slices"

	extensionsv1alpha1 "istio.io/client-go/pkg/apis/extensions/v1alpha1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	networkingv1alpha3 "istio.io/client-go/pkg/apis/networking/v1alpha3"
	networkingv1beta1 "istio.io/client-go/pkg/apis/networking/v1beta1"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	telemetryv1 "istio.io/client-go/pkg/apis/telemetry/v1"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	k8snetworkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"google.golang.org/protobuf/proto"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// kind says how objects of a kind are decoded.
type kind struct {
	cluster  bool // cluster-scoped
	versions map[string]func() runtime.Object
	// Of Istio's kinds: the message to decode the spec and the status into. A
	// nil status is not read.
	spec   func(runtime.Object) proto.Message
	status func(runtime.Object) proto.Message
	// unmodelled: any version; what is written is kept as it is.
	unmodelled bool
	optional   bool // many clusters do not have it
}

type groupKind = schema.GroupKind

func of[T any, P interface {
	*T
	runtime.Object
}]() runtime.Object {
	return P(new(T))
}

func core(make func() runtime.Object) kind {
	return kind{versions: map[string]func() runtime.Object{"v1": make}}
}

func clusterScoped(make func() runtime.Object) kind {
	k := core(make)
	k.cluster = true
	return k
}

// versions decodes each into the same type.
func versions(make func() runtime.Object, names ...string) map[string]func() runtime.Object {
	out := map[string]func() runtime.Object{}
	for _, v := range names {
		out[v] = make
	}
	return out
}

// routing is a kind of the Gateway API, whose versions differ in name only.
func routing(make func() runtime.Object, names ...string) kind {
	return kind{versions: versions(make, names...), optional: true}
}

// istio decodes every version into the one type P: the versions of Istio's
// kinds differ in name only.
func istio[T any, P interface {
	*T
	runtime.Object
}](spec func(P) proto.Message, names ...string) kind {
	return kind{
		versions: versions(of[T, P], names...),
		spec:     func(o runtime.Object) proto.Message { return spec(o.(P)) },
	}
}

func withStatus[P runtime.Object](k kind, status func(P) proto.Message) kind {
	k.status = func(o runtime.Object) proto.Message { return status(o.(P)) }
	return k
}

const (
	networking = "networking.istio.io"
	security   = "security.istio.io"
	telemetry  = "telemetry.istio.io"
	extension  = "extensions.istio.io"
	gatewayAPI = "gateway.networking.k8s.io"
)

var (
	istioOperator = groupKind{Group: "install.istio.io", Kind: "IstioOperator"}
	sailKind      = kind{cluster: true, optional: true, versions: versions(of[unstructured.Unstructured], "v1", "v1alpha1")}
)

// NewObject returns an empty object of a snapshot's kind, or nil if the kind has no Go type.
func NewObject(name string) runtime.Object {
	for gk, k := range kinds {
		isAmbiguous := gk.String() == snapshot.GatewayKind
		if isAmbiguous && name != snapshot.GatewayKind || !isAmbiguous && gk.Kind != name || len(k.versions) == 0 {
			continue
		}
		version := slices.Max(slices.Collect(maps.Keys(k.versions)))
		obj := k.versions[version]()
		if _, isUntyped := obj.(*unstructured.Unstructured); !isUntyped {
			obj.GetObjectKind().SetGroupVersionKind(gk.WithVersion(version))
			return obj
		}
	}
	return nil
}

// kinds are all the kinds that are read. Everything else is ignored.
var kinds = map[groupKind]kind{
	{Kind: "Namespace"}:     clusterScoped(of[corev1.Namespace]),
	{Kind: "Node"}:          clusterScoped(of[corev1.Node]),
	{Kind: "Service"}:       core(of[corev1.Service]),
	{Kind: "Endpoints"}:     core(of[corev1.Endpoints]),
	{Kind: "Pod"}:           core(of[corev1.Pod]),
	{Kind: "ConfigMap"}:     core(of[corev1.ConfigMap]),
	{Kind: "LimitRange"}:    core(of[corev1.LimitRange]),
	{Kind: "ResourceQuota"}: core(of[corev1.ResourceQuota]),

	{Group: "discovery.k8s.io", Kind: "EndpointSlice"}: core(of[discoveryv1.EndpointSlice]),

	{Group: "apps", Kind: "Deployment"}:  core(of[appsv1.Deployment]),
	{Group: "apps", Kind: "StatefulSet"}: core(of[appsv1.StatefulSet]),
	{Group: "apps", Kind: "DaemonSet"}:   core(of[appsv1.DaemonSet]),
	{Group: "apps", Kind: "ReplicaSet"}:  core(of[appsv1.ReplicaSet]),
	{Group: "batch", Kind: "Job"}:        core(of[batchv1.Job]),
	{Group: "batch", Kind: "CronJob"}:    core(of[batchv1.CronJob]),
	{Group: "autoscaling", Kind: "HorizontalPodAutoscaler"}: {versions: map[string]func() runtime.Object{
		"v1": of[autoscalingv1.HorizontalPodAutoscaler],
		"v2": of[autoscalingv2.HorizontalPodAutoscaler],
		// Kubernetes served this version, which has the same fields as v2, until 1.26.
		"v2beta2": of[autoscalingv2.HorizontalPodAutoscaler],
	}},
	{Group: "policy", Kind: "PodDisruptionBudget"}:                       core(of[policyv1.PodDisruptionBudget]),
	{Group: flowcontrolv1.GroupName, Kind: "FlowSchema"}:                 clusterScoped(of[flowcontrolv1.FlowSchema]),
	{Group: flowcontrolv1.GroupName, Kind: "PriorityLevelConfiguration"}: clusterScoped(of[flowcontrolv1.PriorityLevelConfiguration]),
	// Kept as it is written: of all that KEDA knows, little is read.
	{Group: "keda.sh", Kind: "ScaledObject"}:                     {optional: true, versions: versions(of[unstructured.Unstructured], "v1alpha1")},
	{Group: "autoscaling.k8s.io", Kind: "VerticalPodAutoscaler"}: {optional: true, versions: versions(of[unstructured.Unstructured], "v1")},
	// Completion makes of these what their controllers do.
	{Group: "argoproj.io", Kind: "Rollout"}:                                       {optional: true, versions: versions(of[unstructured.Unstructured], "v1alpha1")},
	{Group: "apps.kruise.io", Kind: "CloneSet"}:                                   {optional: true, versions: versions(of[unstructured.Unstructured], "v1alpha1")},
	{Group: "apps.kruise.io", Kind: "StatefulSet"}:                                {optional: true, versions: versions(of[unstructured.Unstructured], "v1beta1", "v1alpha1")},
	{Group: "apps.openshift.io", Kind: "DeploymentConfig"}:                        {optional: true, versions: versions(of[unstructured.Unstructured], "v1")},
	{Group: "flagger.app", Kind: "Canary"}:                                        {optional: true, versions: versions(of[unstructured.Unstructured], "v1beta1")},
	{Group: "admissionregistration.k8s.io", Kind: "MutatingWebhookConfiguration"}: clusterScoped(of[admissionv1.MutatingWebhookConfiguration]),

	{Group: "networking.k8s.io", Kind: "Ingress"}:      core(of[k8snetworkingv1.Ingress]),
	{Group: "networking.k8s.io", Kind: "IngressClass"}: clusterScoped(of[k8snetworkingv1.IngressClass]),

	networkPolicy: core(of[k8snetworkingv1.NetworkPolicy]),

	// Package install translates these into the resources that they install.
	istioOperator: {optional: true, versions: versions(of[unstructured.Unstructured], "v1alpha1")},

	{Group: "sailoperator.io", Kind: "Istio"}:            sailKind,
	{Group: "sailoperator.io", Kind: "IstioRevision"}:    sailKind,
	{Group: "sailoperator.io", Kind: "IstioRevisionTag"}: sailKind,
	{Group: "sailoperator.io", Kind: "IstioCNI"}:         sailKind,
	{Group: "sailoperator.io", Kind: "ZTunnel"}:          sailKind,

	// No version of these is served any more: old manifests are told, not passed over.
	{Group: "extensions", Kind: "Ingress"}:    {},
	{Group: "extensions", Kind: "Deployment"}: {},
	{Group: "extensions", Kind: "DaemonSet"}:  {},
	{Group: "extensions", Kind: "ReplicaSet"}: {},

	{Group: networking, Kind: "ServiceEntry"}: withStatus(
		istio(func(o *networkingv1.ServiceEntry) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
		func(o *networkingv1.ServiceEntry) proto.Message { return &o.Status }),
	{Group: networking, Kind: "WorkloadEntry"}: withStatus(
		istio(func(o *networkingv1.WorkloadEntry) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
		func(o *networkingv1.WorkloadEntry) proto.Message { return &o.Status }),
	{Group: networking, Kind: "WorkloadGroup"}:   istio(func(o *networkingv1.WorkloadGroup) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
	{Group: networking, Kind: "DestinationRule"}: istio(func(o *networkingv1.DestinationRule) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
	{Group: networking, Kind: "VirtualService"}:  istio(func(o *networkingv1.VirtualService) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
	{Group: networking, Kind: "Gateway"}:         istio(func(o *networkingv1.Gateway) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
	{Group: networking, Kind: "Sidecar"}:         istio(func(o *networkingv1.Sidecar) proto.Message { return &o.Spec }, "v1", "v1beta1", "v1alpha3"),
	{Group: networking, Kind: "EnvoyFilter"}:     istio(func(o *networkingv1alpha3.EnvoyFilter) proto.Message { return &o.Spec }, "v1alpha3"),
	{Group: networking, Kind: "ProxyConfig"}:     istio(func(o *networkingv1beta1.ProxyConfig) proto.Message { return &o.Spec }, "v1beta1"),

	{Group: security, Kind: "PeerAuthentication"}:    istio(func(o *securityv1.PeerAuthentication) proto.Message { return &o.Spec }, "v1", "v1beta1"),
	{Group: security, Kind: "RequestAuthentication"}: istio(func(o *securityv1.RequestAuthentication) proto.Message { return &o.Spec }, "v1", "v1beta1"),
	{Group: security, Kind: "AuthorizationPolicy"}:   istio(func(o *securityv1.AuthorizationPolicy) proto.Message { return &o.Spec }, "v1", "v1beta1"),
	{Group: telemetry, Kind: "Telemetry"}:            istio(func(o *telemetryv1.Telemetry) proto.Message { return &o.Spec }, "v1", "v1alpha1"),
	{Group: extension, Kind: "WasmPlugin"}:           istio(func(o *extensionsv1alpha1.WasmPlugin) proto.Message { return &o.Spec }, "v1alpha1"),

	{Group: extension, Kind: "TrafficExtension"}:  {unmodelled: true},
	{Group: gatewayAPI, Kind: "GatewayClass"}:     {cluster: true, optional: true, versions: versions(of[gatewayv1.GatewayClass], "v1", "v1beta1")},
	{Group: gatewayAPI, Kind: "Gateway"}:          routing(of[gatewayv1.Gateway], "v1", "v1beta1"),
	{Group: gatewayAPI, Kind: "ListenerSet"}:      routing(of[gatewayv1.ListenerSet], "v1"),
	{Group: gatewayAPI, Kind: "HTTPRoute"}:        routing(of[gatewayv1.HTTPRoute], "v1", "v1beta1"),
	{Group: gatewayAPI, Kind: "GRPCRoute"}:        routing(of[gatewayv1.GRPCRoute], "v1", "v1alpha2"),
	{Group: gatewayAPI, Kind: "TCPRoute"}:         routing(of[gatewayv1.TCPRoute], "v1", "v1alpha2"),
	{Group: gatewayAPI, Kind: "TLSRoute"}:         routing(of[gatewayv1.TLSRoute], "v1", "v1alpha3", "v1alpha2"),
	{Group: gatewayAPI, Kind: "ReferenceGrant"}:   routing(of[gatewayv1.ReferenceGrant], "v1", "v1beta1"),
	{Group: gatewayAPI, Kind: "BackendTLSPolicy"}: routing(of[gatewayv1.BackendTLSPolicy], "v1", "v1alpha3"),

	{Group: gatewayAPI, Kind: "UDPRoute"}:                                 {unmodelled: true},
	{Group: "gateway.networking.x-k8s.io", Kind: "XListenerSet"}:          {unmodelled: true},
	{Group: "gateway.networking.x-k8s.io", Kind: "XBackend"}:              {unmodelled: true},
	{Group: "gateway.networking.x-k8s.io", Kind: "XBackendTrafficPolicy"}: {unmodelled: true},
	{Group: "inference.networking.k8s.io", Kind: "InferencePool"}:         {unmodelled: true},
	{Group: "inference.networking.x-k8s.io", Kind: "InferencePool"}:       {unmodelled: true},
	{Group: "multicluster.x-k8s.io", Kind: "ServiceExport"}:               {unmodelled: true},
	{Group: "multicluster.x-k8s.io", Kind: "ServiceImport"}:               {unmodelled: true},
}
