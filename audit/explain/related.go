package explain

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
)

// withRelated completes the causes of a mismatch between two resources, because either resource can be the one to edit.
func (x *explainer) withRelated(e *follow.End, causes []result.Cause) []result.Cause {
	last := e.Last()
	dangling := len(causes) > 0 && slices.Contains([]string{cause.UnknownHost, cause.UnknownPort, cause.UnknownSubset}, causes[0].Word)
	switch reason := e.Path.Outcome.Reason; {
	case last.Branch.Outcome.Details == calls.ProxyProtocolTwice:
		return x.causes.ProxyProtocolSources(last.Proxy)
	case reason == dataplane.BlockedByNetworkPolicy:
		return append(causes, x.servicePortOpened(e)...)
	case last.Branch.Outcome.Flag == "UPE" && envoy.ParseClusterName(last.Branch.Outcome.Cluster).Port != x.target.Port &&
		last.Proxy.Kind == mesh.SidecarProxy:
		return append(causes, x.routeSource(last)...)
	case dangling && reason == dataplane.AuthorizerFailed:
		return append(causes, x.causes.AuthorizerSource(last.Proxy, last.Branch.Outcome.Cluster))
	case e.Path.Last().Check != nil:
		return append(causes, cause.AddedCluster(last.Proxy, last.Branch.Outcome.Cluster)...)
	case dangling && last.Branch.Outcome.Flag == "NC":
		return append(causes, x.routeSource(last)...)
	case reason == dataplane.PlaintextToTLSPort:
		from := originator(e)
		return slices.Concat(cause.NotOriginated(appliedRule(from), envoy.ParseClusterName(from.Branch.Outcome.Cluster)),
			x.causes.IdleBackendTLS(e.Path.BackendService()), causes)
	case reason == dataplane.MTLSWithoutSidecar:
		return append(causes, x.causes.NotInjected(last.Proxy.View, e.Path.Last().Flow.At.Pod)...)
	}
	return causes
}

// routeSource returns the route that selected a round's cluster.
func (x *explainer) routeSource(r *follow.Round) []result.Cause {
	to := envoy.ParseClusterName(r.Branch.Outcome.Cluster)
	c := result.Cause{Text: fmt.Sprintf("this route sends the request to %s:%d", to.Host, to.Port)}
	if to.Subset != "" {
		c.Text += " subset " + to.Subset
	}
	if at := r.Branch.At(calls.Route); at != nil {
		c.Object, c.Field = x.routeObject(r, at)
	} else if objects := x.lastObject(r); len(objects) > 0 {
		c.Object = objects[0].Object
	}
	if c.Object.IsZero() {
		return nil
	}
	return []result.Cause{c}
}

// servicePortOpened returns the NetworkPolicy that allows a Service's port, if the blocked target port differs from it.
func (x *explainer) servicePortOpened(e *follow.End) []result.Cause {
	step, port := e.Path.Last(), e.Path.Backend().Port
	if step.Block == nil || step.Block.Egress || step.Flow.At == nil || port == 0 || port == step.Block.Port {
		return nil
	}
	policies := x.ways.Network().In(step.Flow.At.Cluster).NetworkPolicies()
	policy := policies.Opening(step.Flow.At.Pod, port)
	if policy.IsZero() || !policies.Opening(step.Flow.At.Pod, step.Block.Port).IsZero() {
		return nil
	}
	return []result.Cause{{Object: policy, Field: "spec.ingress", Text: fmt.Sprintf(
		"this NetworkPolicy allows Service port %d, but it must allow the pod's target port, %d", port, step.Block.Port)}}
}
