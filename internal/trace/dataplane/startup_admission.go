package dataplane

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// PodSecurityLabel sets the Pod Security level that a namespace enforces.
const PodSecurityLabel = "pod-security.kubernetes.io/enforce"

func (n *Network) checkLimitRanges(pod *Pod) *StartupProblem {
	for i := 0; pod.hasSidecar() && i < len(pod.home.Snapshot.Ranges); i++ {
		if limits := &pod.home.Snapshot.Ranges[i]; limits.Namespace == pod.Namespace {
			if rejection := injector.OutsideRange(pod.Pod, limits); rejection != nil {
				return pod.rejected(rejection, "Set "+rejection.Annotation+" to a value that fits, or change the LimitRange")
			}
		}
	}
	return nil
}

func (*Network) checkQuotas(pod *Pod) *StartupProblem {
	if !pod.hasSidecar() {
		return nil
	}
	rejection := injector.MissingForQuota(pod.Pod, pod.home.Snapshot.Ranges)
	if rejection == nil {
		return nil
	}
	return pod.rejected(rejection, "Also set "+rejection.Annotation+", or add a LimitRange with a default")
}

// installsCNI reports whether the pod's cluster has Istio's CNI plugin in the input.
func (n *Network) installsCNI(pod *Pod) bool {
	snap := pod.home.Snapshot
	installed, known := n.startup.cni[snap]
	if !known {
		installed = slices.ContainsFunc(snap.ConfigMaps, func(c snapshot.ConfigMap) bool { return c.Name == snapshot.CNIConfigMap }) ||
			slices.ContainsFunc(snap.Workloads, func(w snapshot.Workload) bool { return w.Name == snapshot.CNIDaemonSet })
		n.startup.cni[snap] = installed
	}
	return installed
}

// usesCNI reports whether Istio's CNI plugin is known to set up a pod's sidecar. Ambient mode can install the plugin only for itself.
func (n *Network) usesCNI(pod *Pod) bool {
	istiod := pod.view.Istiod
	return istiod != nil && istiod.Annotations[snapshot.SidecarCNIAnnotation] != "" || !pod.view.Flags.Ambient && n.installsCNI(pod)
}

// ForbidsIstioInit returns a pod's namespace if its Pod Security level forbids istio-init, and the pod may have that container.
// certain is false if the input does not show whether the CNI plugin replaces the container.
func (n *Network) ForbidsIstioInit(pod *Pod) (namespace *snapshot.Namespace, certain bool) {
	if !pod.hasSidecar() || pod.Placeholder() || pod.Annotations["sidecar.istio.io/interceptionMode"] == "NONE" {
		return nil, false
	}
	snap, istiod := pod.home.Snapshot, pod.view.Istiod
	namespace = snapshot.Find(snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: pod.Namespace})
	if namespace == nil || !slices.Contains([]string{"baseline", "restricted"}, namespace.Labels[PodSecurityLabel]) || n.usesCNI(pod) {
		return nil, false
	}
	return namespace, istiod != nil && istiod.Annotations[snapshot.AssumedAnnotation] == "" && pod.home == pod.view.Home &&
		snap.Partial == "" && !n.installsCNI(pod) && !slices.ContainsFunc([]string{"", istiod.Namespace}, n.Inventory().Managed)
}

func (n *Network) checkPodSecurity(pod *Pod) *StartupProblem {
	namespace, certain := n.ForbidsIstioInit(pod)
	if !certain {
		return nil
	}
	return &StartupProblem{
		Reason: InjectionRejected, Object: namespace.Ref(), Field: "metadata.labels[" + PodSecurityLabel + "]",
		Cause: fmt.Sprintf("Pod Security level %s rejects every new pod with a sidecar, because istio-init needs the capabilities "+
			"NET_ADMIN and NET_RAW", namespace.Labels[PodSecurityLabel]),
		Fix: "Install Istio's CNI plugin, which replaces istio-init",
	}
}
