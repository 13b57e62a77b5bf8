package migration

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Without istio-cni and ztunnel, a pod that loses its sidecar leaves the mesh: it has no mutual TLS, and no policy applies to it.

// footing is what the input shows about the components of ambient mode.
type footing struct {
	hasZtunnel, hasCNI bool
	ztunnelNodes       map[string]bool
	hasAmbientPods     bool
	managedRevision    string      // of some namespace; see managedMeshes
	uncaptured         []*workload // with a running pod that requests ambient mode and is outside the mesh
}

func isZtunnel(p *snapshot.Pod) bool {
	return p.Proxy != nil && slices.Contains(p.Proxy.Args, result.Ztunnel)
}

func isCNI(name string, podLabels map[string]string) bool {
	return strings.HasPrefix(name, snapshot.CNIDaemonSet) || podLabels["k8s-app"] == snapshot.CNIDaemonSet
}

func (s *survey) findFooting() {
	f := &s.footing
	f.ztunnelNodes = map[string]bool{}
	for i := range s.snap.Pods {
		pod := &s.snap.Pods[i]
		isDeployed := !pod.Idle && (pod.Ready || pod.Assumed)
		if isZtunnel(pod) && isDeployed && !pod.IsAssumedZtunnel() {
			f.hasZtunnel = true
			f.ztunnelNodes[pod.Node] = true
		}
		f.hasCNI = f.hasCNI || isDeployed && isCNI(pod.Name, pod.Labels)
		f.hasAmbientPods = f.hasAmbientPods || !pod.Idle && mesh.IsAmbient(pod)
	}
	if s.snap.Running() {
		f.hasCNI = f.hasCNI || f.hasAmbientPods // only istio-cni sets their annotation
	} else {
		f.hasCNI = f.hasCNI || slices.ContainsFunc(s.snap.Workloads, func(w snapshot.Workload) bool { return isCNI(w.Name, w.PodLabels) }) ||
			slices.ContainsFunc(s.snap.ConfigMaps, func(cm snapshot.ConfigMap) bool { return cm.Name == snapshot.CNIConfigMap })
	}
	for i := range s.snap.Namespaces {
		if revision := s.snap.Namespaces[i].Labels[revisionLabel]; managedMesh(revision) != "" {
			f.managedRevision = revision
		}
	}
	f.uncaptured = filter(s.workloads, func(w *workload) bool { return slices.ContainsFunc(w.pods, s.isUncaptured) })
}

func (s *survey) isUncaptured(key snapshot.Key) bool {
	pod := snapshot.Find(s.snap.Pods, key)
	isOutsideMesh := pod.Proxy == nil && !mesh.IsAmbient(pod)
	canBeCaptured := len(pod.IPs) > 0 && !pod.Idle && !pod.HostNetwork && !pod.Placeholder() && pod.Namespace != metav1.NamespaceSystem
	return isOutsideMesh && canBeCaptured && snapshot.RequestsAmbient(s.namespace(pod.Namespace).Labels, pod.Labels)
}

// stopReason returns why no pod may move, or false.
func (s *survey) stopReason() (Reason, bool) {
	if len(s.footing.uncaptured) == 0 {
		return Reason{}, false
	}
	return Reason{
		State: Blocked, Object: s.footing.uncaptured[0].ref,
		Text: "Pods of " + examples(namesOf(s.footing.uncaptured)) + " are labeled for ambient mode, but istio-cni did not capture them. " +
			"They are outside the mesh, without mutual TLS or authorization.",
		Remedy: "Undo the last step, or repair istio-cni and ztunnel and restart these pods. " +
			"istio-cni needs the ambient profile, and must not exclude their namespace.",
	}, true
}

// unconfirmedFooting returns what the user must check before a pod moves, because the input cannot show it.
func (s *survey) unconfirmedFooting() []string {
	switch {
	case !s.snap.Running():
		return []string{
			"istiod and istio-cni are installed with the ambient profile, and ztunnel runs on every node.",
			"Every sidecar has restarted since then, so its pod has the label " + tunnelLabel + "=http.",
			"The pods that moved earlier have the annotation " + snapshot.RedirectionAnnotation + ": enabled.",
		}
	case !s.footing.hasAmbientPods:
		return []string{"istio-cni is installed with the ambient profile: its ConfigMap " + snapshot.CNIConfigMap + " has " +
			snapshot.CNIAmbientEnabled + `: "true". ztunnel runs on every node.`}
	}
	return nil
}

// checkNodes reports the pods on nodes that run no ztunnel, such as those of Fargate or with a taint.
func (s *survey) checkNodes(w *workload) {
	if !s.snap.Whole() || !s.footing.hasZtunnel || s.footing.ztunnelNodes[""] {
		return
	}
	for _, key := range w.pods {
		if pod := snapshot.Find(s.snap.Pods, key); pod.Node != "" && !pod.Assumed && !s.footing.ztunnelNodes[pod.Node] {
			s.addObstacle(w.Namespace, Blocked, w.ref, "A pod runs on node "+pod.Node+", which has no ready ztunnel.",
				"Run ztunnel and istio-cni on that node, or keep the sidecars.")
		}
	}
}

// managedMeshes are the control planes that users cannot give the ambient profile, by the names of their revisions.
var managedMeshes = []struct {
	revision *regexp.Regexp
	name     string
}{
	{regexp.MustCompile(`^asm-1-\d+$`), "the Istio add-on of Azure Kubernetes Service"},
	{regexp.MustCompile(`^asm-(managed(-\w+)?|\d{3,}-\d+)$`), "Google's Cloud Service Mesh"},
}

// managedMesh returns the name of a revision's platform, or "".
func managedMesh(revision string) string {
	for _, managed := range managedMeshes {
		if managed.revision.MatchString(revision) {
			return managed.name
		}
	}
	return ""
}

// checkPlatform reports a workload whose control plane does not support ambient mode.
func (s *survey) checkPlatform(w *workload) {
	namespace := s.namespace(w.Namespace)
	requested := cmp.Or(namespace.Labels[revisionLabel], w.spec().Labels[revisionLabel])
	revision := cmp.Or(requested, w.pod.Annotations[revisionLabel], w.proxy.View.Revision)
	for i := range s.snap.Webhooks { // resolves a tag, including the default
		if labels := s.snap.Webhooks[i].Labels; labels["istio.io/tag"] == revision {
			revision = cmp.Or(labels[revisionLabel], revision)
		}
	}
	if revision == mesh.DefaultRevision && len(s.snap.Istiods) == 0 { // the default is then an alias of the managed revision
		revision = s.footing.managedRevision
	}
	if name := managedMesh(revision); name != "" {
		s.addObstacle(w.Namespace, Blocked, result.Ref{}, "Revision "+revision+" belongs to "+name+", which does not offer Istio's ambient mode.",
			"Keep the sidecars, or first move to an Istio installation that you manage.")
	}
}
