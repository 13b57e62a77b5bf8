package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// stateAssumptions corrects an outcome that depends on a Service or pods outside the input.
func (x *explainer) stateAssumptions(out *result.Outcome, ends []follow.End) {
	worst, network := follow.Worst(ends), x.ways.Network()
	if d := network.Doubt(&worst.Path); d.Unknown != "" || d.Placeholder && !d.Identity && worst.Path.Outcome.Failed() {
		*out = result.Outcome{Fate: dataplane.Unknown.String(), Reason: cmp.Or(d.Unknown, dataplane.NotModeled), Share: out.Share,
			Text: "depends on missing input: " + d.Message().String()}
	}
	for _, step := range worst.Path.Steps {
		ref := step.Object
		if backend := worst.Path.BackendService(); backend != nil && step.Backend().Host == backend.Host {
			ref = backend.Ref
		} else if step.Hop != dataplane.KubeProxy {
			continue
		}
		client := cmp.Or(step.Flow.At, step.Flow.From)
		if out.Works && ref.Kind == "Service" && client != nil && network.AssumesLocalEndpoint(client, network.Service(ref.Namespace, ref.Name)) {
			out.Text += ", assuming that Service " + ref.Namespace + "/" + ref.Name +
				" has a pod on the client's node (internalTrafficPolicy is Local)"
			break
		}
	}
	if out.Works && x.bypassesDNSProxy(&worst) {
		out.Text += ", assuming that a DNS server outside the mesh resolves " + x.target.Host +
			" (Istio's DNS proxy resolves only the hosts that the Sidecar imports)"
	}
	var assumed []string
	for _, answer := range out.AnsweredBy {
		if key, ok := inventory.AssumedBackend(x.mesh.Snapshot, answer.Service); ok {
			assumed = append(assumed, key.Namespace+"/"+key.Name)
		}
	}
	if assumed = slices.Compact(slices.Sorted(slices.Values(assumed))); out.Works && len(assumed) > 0 {
		out.Text += ", assuming that the pods of Service " + strings.Join(assumed, " and ") + ", which are not in the input, accept the request"
	}
}

// bypassesDNSProxy reports a ServiceEntry's host that the client's DNS proxy would resolve if its Sidecar imported it
// (Istio's pkg/dns/server/name_table.go).
func (x *explainer) bypassesDNSProxy(end *follow.End) bool {
	steps := end.Path.Steps
	if !x.caller.AnswersDNS() || len(steps) == 0 || steps[0].Object.Kind != "ServiceEntry" {
		return false
	}
	causes := x.causes.TurnedAway(x.caller, x.host)
	isHidden := slices.ContainsFunc(causes, func(c result.Cause) bool { return c.Field == "defaultServiceExportTo" })
	return len(causes) > 0 && causes[0].Object.Kind == "Sidecar" && !isHidden
}
