package explain

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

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
