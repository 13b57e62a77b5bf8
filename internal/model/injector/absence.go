package injector

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// WhyNoProxy explains why a workload's pods have no connected proxy, as the rest of a sentence about that workload.
// It also returns the command that adds the proxy, if there is one.
func WhyNoProxy(snap *snapshot.Snapshot, pods []*snapshot.Pod) (reason, command string) {
	active := slices.IndexFunc(pods, func(p *snapshot.Pod) bool {
		return p.Phase != string(corev1.PodSucceeded) && p.Phase != string(corev1.PodFailed)
	})
	switch {
	case len(pods) == 0:
		return "has no pods now. Check its events with kubectl describe", ""
	case active < 0:
		return "has finished, so it runs no proxy", ""
	}
	const noProxy = "exists, but has no proxy"
	switch pod := pods[active]; {
	case len(pod.IPs) == 0 && (pod.Proxy != nil || pod.Phase == string(corev1.PodPending)):
		return "is pending and has no IP address yet, so no proxy is connected to istiod", ""
	case pod.Proxy != nil:
		return "has a proxy that is not analyzed: -l or --revision excludes it, or its type is not modeled", ""
	case pod.HostNetwork:
		return noProxy + ": Istio does not inject pods that use hostNetwork", ""
	case NewWebhooks(snap).AfterRestart(pod) != "":
		return noProxy + ", although sidecar injection is enabled for it now. It needs a restart", RestartCommand(pods)
	case livecluster.IsUnread(snap.Gaps, "MutatingWebhookConfiguration", "Namespace") || snap.Partial != "":
		return noProxy + ". If sidecar injection was enabled after it started, it needs a restart", ""
	}
	return noProxy + ": sidecar injection is not enabled. Check the namespace labels (istio-injection, istio.io/rev) " +
		"and the pod labels (sidecar.istio.io/inject, istio.io/rev)", ""
}

// Restartable reports whether kubectl rollout restart can replace a pod.
func Restartable(pod *snapshot.Pod) bool {
	kind, _ := mesh.OwnerOf(pod)
	return kind == "Deployment" || kind == "StatefulSet" || kind == "DaemonSet"
}

// RestartCommand returns the command that replaces the Restartable pods of one namespace, or "" if there are none.
func RestartCommand(pods []*snapshot.Pod) string {
	var workloads []string
	for _, pod := range pods {
		if kind, name := mesh.OwnerOf(pod); Restartable(pod) {
			workloads = append(workloads, strings.ToLower(kind)+"/"+name)
		}
	}
	if len(workloads) == 0 {
		return ""
	}
	slices.Sort(workloads)
	return "kubectl rollout restart -n " + shell.Quote(pods[0].Namespace) + " " + shell.Join(slices.Compact(workloads)...)
}
