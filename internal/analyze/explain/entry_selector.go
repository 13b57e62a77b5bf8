package explain

import (
	"fmt"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// entrySelector returns the workloadSelector of an external ServiceEntry, if it leads a request to the client itself, to no pod,
// or to a port that no container declares. Users mistake that field for a list of clients.
func (x *explainer) entrySelector(e *follow.End) []result.Cause {
	svc := e.Path.BackendService()
	if svc == nil || !svc.External || len(svc.Selector) == 0 {
		return nil
	}
	text := fmt.Sprintf("the workloadSelector (%s) selects the servers of %s, not its clients", labels.FormatLabels(svc.Selector), svc.Host)
	isClient := x.caller.Pod != nil && x.caller.Namespace == svc.Namespace && snapshot.Selects(svc.Selector, x.caller.Pod.Labels)
	reason := e.Path.Outcome.Reason
	lacksServer := reason == dataplane.NoHealthyUpstream || reason == dataplane.NoCluster // istiod omits a DNS cluster without endpoints
	switch {
	case isClient:
		text += ". It matches the client, so the request returns to the client's own pods"
	case undeclared(e) != 0:
		text += fmt.Sprintf(". The selected pods do not declare port %d", undeclared(e))
	case lacksServer && len(x.caller.View.Endpoints.Of(svc.Host, svc.Namespace)) == 0:
		text += ". It matches no workload in namespace " + svc.Namespace
	default:
		return nil
	}
	return []result.Cause{{Object: svc.Ref, Field: "spec.workloadSelector", Text: text}}
}
