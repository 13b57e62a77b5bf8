package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

func calloutText(t *traced) string {
	if check := t.end.FailedCheck(); check != nil {
		return t.at() + " rejects the request because its call to the " + t.step.Callout.String() + " fails. In that call, " +
			t.forCheck(check).text(check)
	}
	return t.at() + " rejects the request because it has no cluster for " + t.upstream() + ", the " + t.step.Callout.String()
}

func calloutCauses(t *traced) []result.Cause {
	if check := t.end.FailedCheck(); check != nil {
		return t.forCheck(check).why(check)
	}
	return t.missingCluster(t.last.Proxy, t.step.Callout)
}

// missingCluster returns the reasons why a proxy lacks the cluster of a callout, and then the resource that needs the cluster.
func (x *explainer) missingCluster(p *mesh.Proxy, c *dataplane.Callout) []result.Cause {
	causes := slices.Clip(x.causes.NoCluster(p, c.Cluster, 0))
	if c.Source.IsZero() {
		return causes
	}
	return append(causes, result.Cause{Object: c.Source, Field: c.Field, Text: "this configuration makes the proxy call " + c.Cluster})
}

// lostCalloutCauses explains a proxy's own request in a diff.
func (x *explainer) lostCalloutCauses(pod *dataplane.Pod, call *result.Call) []result.Cause {
	for _, c := range x.ways.Network().MissingCallouts(pod) {
		if c.Host == call.Host && c.Port == call.Port {
			return x.causes.Locate(x.caller.View, x.missingCluster(x.caller, c))
		}
	}
	return nil
}

// pickerNotes describes the missing endpoint pickers of a gateway at which a request has an unknown outcome.
func (x *explainer) pickerNotes(e *follow.End) (notes []string) {
	pod, network := e.Path.Last().Flow.At, x.ways.Network()
	if e.Outcome.Fate != calls.NotJudged || !pod.HasProxy() {
		return nil
	}
	for _, c := range network.MissingCallouts(pod) {
		if c.IsPicker && !network.MayBeSupplied(pod.Proxy().View, c) {
			notes = append(notes, fmt.Sprintf("%s lacks the cluster %s for the %s, so %s.", nameOf(pod.Proxy()), c.Cluster, c, c.Consequence()))
		}
	}
	return notes
}

// calloutNotes describes the missing clusters and assumed pickers of the proxies that a successful request passes through.
func (x *explainer) calloutNotes(e *follow.End) (notes []string) {
	network := x.ways.Network()
	for _, step := range e.Path.Steps {
		pod := step.Flow.At
		if !pod.HasProxy() {
			continue
		}
		if picker, doubt := network.AssumedPicker(step); picker != nil {
			notes = append(notes, fmt.Sprintf("The %s is assumed to respond: %s. Without the picker, %s.",
				picker, doubt.Text, picker.Consequence()))
		}
		for _, c := range network.MissingCallouts(pod) {
			note := fmt.Sprintf("The proxy's own connections to %s fail, so %s. %s lacks the cluster %s, and they cannot use passthrough.",
				c, c.Consequence(), nameOf(pod.Proxy()), c.Cluster)
			if network.MayBeSupplied(pod.Proxy().View, c) {
				note = fmt.Sprintf("The input does not define %s, the %s. If the mesh also lacks it, %s.",
					cmp.Or(c.Host, "cluster "+c.Cluster), c, c.Consequence())
			}
			notes = append(notes, note)
		}
	}
	return notes
}
