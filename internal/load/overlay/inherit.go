package overlay

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	meta "istio.io/api/meta/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"
	extensionsv1alpha1 "istio.io/client-go/pkg/apis/extensions/v1alpha1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// inherit gives the objects of the files what the API server and istiod keep or
// set when they are applied.
func (l *laying) inherit() {
	for _, o := range l.files.Objects {
		k := keyOf(o)
		m, ok := o.Obj.(metav1.Object)
		if !ok {
			continue
		}
		before := l.find(k)
		if created := m.GetCreationTimestamp(); created.IsZero() {
			switch {
			case before == nil:
				m.SetCreationTimestamp(metav1.Unix(l.young, 0))
			case before.Created != 0:
				m.SetCreationTimestamp(metav1.Unix(before.Created, 0))
			}
		}
		if before != nil {
			l.inheritFields(k, o.Obj)
		}
	}
	for i := range l.files.Unmodelled {
		m := &l.files.Unmodelled[i].Meta
		if m.Created != 0 {
			continue
		}
		m.Created = l.young
		if before := l.find(m.Key()); before != nil {
			m.Created = before.Created
		}
	}
}

func (l *laying) inheritFields(k snapshot.Key, obj any) {
	switch o := obj.(type) {
	case *corev1.Service:
		if before := snapshot.Find(l.base.Services, k); before != nil {
			inheritService(&o.Spec, l.withoutOwnedPolicies(before))
			l.pinSelector(o, before.Spec.Selector)
		}
	case *gatewayv1.Gateway:
		if before := snapshot.Find(l.base.Routing, k); before != nil {
			inheritGatewayAddress(o, before)
		}
	case *admissionv1.MutatingWebhookConfiguration:
		if before := snapshot.Find(l.base.Webhooks, k); before != nil {
			inheritSelectors(o, before)
		}
	case *extensionsv1alpha1.WasmPlugin:
		o.ResourceVersion = cmp.Or(o.ResourceVersion, l.find(k).ResourceVersion)
	case *networkingv1.ServiceEntry:
		if before := snapshot.Find(l.base.ServiceEntries, k); before != nil {
			inheritAddresses(o, before.Allocated)
		}
	case *appsv1.Deployment: // an installer resource without a version keeps the installed one
		before, istiod := snapshot.Find(l.base.Istiods, k), snapshot.DiscoveryContainer(o)
		if before != nil && istiod != nil && !strings.Contains(path.Base(istiod.Image), ":") {
			istiod.Image = before.Image
		}
	case *networkingv1.WorkloadEntry:
		l.inheritHealth(k, o)
	case *corev1.Pod:
		before := l.pod(k)
		o.Spec.NodeName = cmp.Or(o.Spec.NodeName, before.Node)
		o.Spec.ServiceAccountName = cmp.Or(o.Spec.ServiceAccountName, before.ServiceAccount)
	}
}

// inheritSelectors adds the empty selectors that the API server stores for omitted ones.
func inheritSelectors(now *admissionv1.MutatingWebhookConfiguration, before *snapshot.Webhook) {
	for i := range min(len(now.Webhooks), len(before.Webhooks)) {
		hook, old := &now.Webhooks[i], &before.Webhooks[i]
		if old.NamespaceSelector.Size() == 0 {
			hook.NamespaceSelector = cmp.Or(hook.NamespaceSelector, old.NamespaceSelector)
		}
		if old.ObjectSelector.Size() == 0 {
			hook.ObjectSelector = cmp.Or(hook.ObjectSelector, old.ObjectSelector)
		}
	}
}

// inheritWorkload keeps the parts of a workload that its manifest does not determine.
func (l *laying) inheritWorkload(w *snapshot.Workload) {
	before := l.workload(w.Key())
	if before == nil {
		return
	}
	w.Owner = cmp.Or(w.Owner, before.Owner)
	if l.open[w.Key()] || w.Kind == "DaemonSet" && w.Replicas == 0 { // a DaemonSet's count comes from its status
		w.Replicas = before.Replicas
	}
	if l.onlyScaled[w.Key()] {
		w.PodLabels, w.Template, w.Written, w.Untraced = before.PodLabels, before.Template, before.Written, before.Untraced
	}
}

// inheritService does what the API server does to an update that leaves out
// what it had allocated or defaulted (Kubernetes
// pkg/registry/core/service/storage, patchAllocatedValues and defaultOnReadService).
func inheritService(now, before *corev1.ServiceSpec) {
	now.Type = cmp.Or(now.Type, corev1.ServiceTypeClusterIP)
	now.SessionAffinity = cmp.Or(now.SessionAffinity, before.SessionAffinity)
	if now.SessionAffinity == corev1.ServiceAffinityClientIP && now.SessionAffinityConfig == nil {
		now.SessionAffinityConfig = before.SessionAffinityConfig
	}
	clustered := func(s *corev1.ServiceSpec) bool { return s.Type != corev1.ServiceTypeExternalName }
	if clustered(now) && clustered(before) {
		if now.ClusterIP == "" && len(now.ClusterIPs) == 0 {
			now.ClusterIP, now.ClusterIPs = before.ClusterIP, slices.Clone(before.ClusterIPs)
		}
		if len(now.IPFamilies) == 0 {
			now.IPFamilies = slices.Clone(before.IPFamilies)
		}
		now.IPFamilyPolicy = cmp.Or(now.IPFamilyPolicy, before.IPFamilyPolicy)
		now.InternalTrafficPolicy = cmp.Or(now.InternalTrafficPolicy, before.InternalTrafficPolicy)
	}
	noded := func(s *corev1.ServiceSpec) bool {
		return s.Type == corev1.ServiceTypeNodePort || s.Type == corev1.ServiceTypeLoadBalancer
	}
	if noded(now) && noded(before) {
		now.ExternalTrafficPolicy = cmp.Or(now.ExternalTrafficPolicy, before.ExternalTrafficPolicy)
		now.HealthCheckNodePort = cmp.Or(now.HealthCheckNodePort, before.HealthCheckNodePort)
	}
	if now.Type == corev1.ServiceTypeLoadBalancer && before.Type == now.Type {
		now.AllocateLoadBalancerNodePorts = cmp.Or(now.AllocateLoadBalancerNodePorts, before.AllocateLoadBalancerNodePorts)
	}
	for i := range now.Ports {
		p := &now.Ports[i]
		p.Protocol = cmp.Or(p.Protocol, corev1.ProtocolTCP)
		if p.TargetPort == (intstr.IntOrString{}) || p.TargetPort == intstr.FromString("") {
			p.TargetPort = intstr.FromInt32(p.Port)
		}
		for _, old := range before.Ports {
			if p.NodePort == 0 && noded(now) && noded(before) && old.Port == p.Port && cmp.Or(old.Protocol, corev1.ProtocolTCP) == p.Protocol {
				p.NodePort = old.NodePort
			}
		}
	}
}

// inheritAddresses keeps what istiod's allocator wrote for the hosts that are
// still there; new hosts get theirs by completion (Istio
// pilot/pkg/controllers/ipallocate).
func inheritAddresses(now *networkingv1.ServiceEntry, before []snapshot.AllocatedAddress) {
	if len(now.Status.Addresses) > 0 || len(now.Spec.Addresses) > 0 || now.Spec.Resolution == networking.ServiceEntry_NONE ||
		strings.EqualFold(now.Labels["networking.istio.io/enable-autoallocate-ip"], "false") {
		return
	}
	for _, a := range before {
		if a.Host == "" || slices.Contains(now.Spec.Hosts, a.Host) {
			now.Status.Addresses = append(now.Status.Addresses, &networking.ServiceEntryAddress{Host: a.Host, Value: a.Address})
		}
	}
}

// inheritHealth keeps the health that istiod wrote of a checked WorkloadEntry.
func (l *laying) inheritHealth(k snapshot.Key, now *networkingv1.WorkloadEntry) {
	checked, _ := strconv.ParseBool(now.Annotations["proxy.istio.io/health-checks-enabled"])
	if !checked || len(now.Status.GetConditions()) > 0 || l.base.Unhealthy[k.Namespace+"/"+k.Name] {
		return
	}
	now.Status.Conditions = []*meta.IstioCondition{{Type: "Healthy", Status: string(corev1.ConditionTrue)}}
}
