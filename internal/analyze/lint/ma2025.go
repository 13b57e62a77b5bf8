package lint

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var podsNeedRestart = &Rule{
	ID: "MA2025", Name: "pods-need-restart", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Pod", "Namespace", "MutatingWebhookConfiguration"},
	Run: func(p *Pass) {
		for _, snap := range p.computed.Mesh().Snapshot.Clusters() {
			webhooks, outdated := injector.NewWebhooks(snap), map[string][]*snapshot.Pod{}
			for i := range snap.Pods {
				// A Job's pod ends by itself.
				if pod := &snap.Pods[i]; !pod.Idle && pod.Owner.Kind != "Job" && webhooks.AfterRestart(pod) != "" {
					outdated[pod.Namespace] = append(outdated[pod.Namespace], pod)
				}
			}
			for i := range snap.Namespaces {
				if ns := &snap.Namespaces[i]; len(outdated[ns.Name]) > 0 {
					p.Report(restartFinding(ns, outdated[ns.Name], webhooks))
				}
			}
		}
	},
}

func restartFinding(ns *snapshot.Namespace, pods []*snapshot.Pod, webhooks *injector.Webhooks) result.Finding {
	workloads := map[string][]string{} // by the sentence that introduces them
	for _, pod := range pods {
		state := "No sidecar, although injection is enabled"
		if pod.Proxy != nil {
			state = fmt.Sprintf("On revision %s instead of %s", webhooks.Current(pod), webhooks.AfterRestart(pod))
		}
		_, name := mesh.OwnerOf(pod)
		workloads[state] = append(workloads[state], name)
		if !injector.Restartable(pod) {
			const manual = "Recreate these pods yourself"
			workloads[manual] = append(workloads[manual], pod.Name)
		}
	}
	f := result.Finding{
		Object: ns.Ref(), Field: "metadata.labels",
		Message: textui.Count(len(pods), "pod needs", "pods need") + " a restart to match the injection labels of namespace " + ns.Name,
	}
	for _, state := range slices.Sorted(maps.Keys(workloads)) {
		names := slices.Compact(slices.Sorted(slices.Values(workloads[state])))
		f.Cause += " " + state + ": " + strings.Join(names[:min(len(names), mostExamples)], ", ")
		if more := len(names) - mostExamples; more > 0 {
			f.Cause += fmt.Sprintf(" and %d more", more)
		}
		f.Cause += "."
	}
	// The kubeconfig context of a remote cluster is not known here.
	if command := injector.RestartCommand(pods); command != "" && ns.Cluster == "" {
		f.Commands = []string{command}
	}
	return f
}
