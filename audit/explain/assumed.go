package explain

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// topLevelDomain matches the last labels that are more likely to end a domain name than to be a namespace.
var topLevelDomain = regexp.MustCompile(
	`^([a-z]{2}|com|org|net|edu|gov|mil|int|info|biz|app|dev|cloud|tech|xyz|example|test|invalid|local|internal|lan|corp)$`)

// stateAssumptions corrects an outcome that depends on a Service or pods outside the input.
func (x *explainer) stateAssumptions(out *result.Outcome, ends []follow.End) {
	worst, network := follow.Worst(ends), x.ways.Network()
	name, namespace, _ := strings.Cut(strings.ToLower(x.target.Host), ".")
	isUnregistered := worst.Path.Steps[0].Object.IsZero() && worst.Path.Backend().Host == "" && x.caller.Kind != mesh.RouterProxy
	leavesMesh := worst.Path.Outcome.Fate == dataplane.LeftMesh || worst.Path.Outcome.Reason == dataplane.RegistryOnly
	// The DNS search path tries NAME.NAMESPACE as a Service before it tries an external domain.
	if isUnregistered && leavesMesh && namespace != "" && !strings.ContainsAny(namespace, ".:") && !topLevelDomain.MatchString(namespace) &&
		network.Inventory().Object(snapshot.Key{Kind: "Service", Namespace: namespace, Name: name}).Presence == inventory.Unknown {
		*out = result.Outcome{Fate: dataplane.Unknown.String(), Reason: dataplane.ServiceNotInInput, Share: out.Share,
			Text: "depends on whether the cluster has Service " + namespace + "/" + name + ", which is not in the input"}
	}
	if svc := network.Doubt(&worst.Path).PodsOf; svc != nil {
		*out = result.Outcome{Fate: dataplane.Unknown.String(), Reason: dataplane.EndpointsNotInInput, Share: out.Share,
			Text: "depends on the pods of Service " + svc.Namespace + "/" + svc.Name + ", which an operator or an unrendered release might create"}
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
