package explain

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// traced is one path of a request, as the rows of the table see it.
type traced struct {
	*explainer
	end  *follow.End
	last *follow.Round   // the last proxy or ztunnel that processed the request, or otherwise the client
	step *dataplane.Step // the hop that ended the request
}

func (x *explainer) traced(e *follow.End) (*traced, row) {
	r, known := table[e.Path.Outcome.Reason]
	if !known {
		r = row{text: message, causes: decidingObject}
	}
	if step := e.Path.LackingListener(); step != nil && e.Path.Outcome.Reason != dataplane.ConfigRejected {
		r = withoutListener(r, step)
	}
	return &traced{explainer: x, end: e, last: e.Last(), step: e.Path.Last()}, r
}

// text describes the outcome of a request in one sentence.
func (x *explainer) text(e *follow.End) string {
	t, r := x.traced(e)
	return r.text(t)
}

// why returns the resources that decide the outcome, most important first, followed by those that were expected to apply.
func (x *explainer) why(e *follow.End) []result.Cause {
	t, r := x.traced(e)
	selector := x.entrySelector(e)
	if len(selector) > 0 && undeclared(e) != 0 { // the route itself is correct
		return x.causes.Locate(x.caller.View, selector)
	}
	return x.causes.Locate(x.caller.View, slices.Concat(t.balancerCauses(), selector, r.causes(t), x.ambientNotes(e), x.ignored(e)))
}

// Causes returns the resources that decide the outcome of a traced request, most important first. It lets other commands
// report the same causes as explain. The path must come from ways.Trace.
func Causes(ways *follow.Follower, e *follow.End) []result.Cause {
	return explainerOf(ways, e).why(e)
}

// Mistake returns the causes of a failure that is always a configuration error, and nil for any other outcome.
// The path must come from ways.Trace.
func Mistake(ways *follow.Follower, e *follow.End) []result.Cause {
	if !table[e.Path.Outcome.Reason].mistake {
		return nil
	}
	t, r := explainerOf(ways, e).traced(e)
	causes := t.causes.Locate(t.caller.View, r.causes(t))
	if len(causes) == 0 || r.excused != nil && r.excused(t, &causes[0]) {
		return nil
	}
	return causes
}

// explainerOf returns an explainer for the request of a path.
func explainerOf(ways *follow.Follower, e *follow.End) *explainer {
	m, r := ways.Network().Mesh, e.Path.Steps[0].Flow.Request
	x := &explainer{mesh: m, ways: ways, causes: cause.New(m, ways), caller: e.Rounds[0].Proxy, target: Target{
		Scheme: string(r.Scheme), Host: r.Host, Port: r.Port, Path: r.Path, Method: r.Method, Header: r.Header, SNI: r.SNI,
	}}
	x.serviceCalled()
	return x
}

// at names the workload of the last proxy.
func (t *traced) at() string { return nameOf(t.last.Proxy) }

// previous returns the round before the last one, which must exist.
func (t *traced) previous() *follow.Round { return &t.end.Rounds[len(t.end.Rounds)-2] }

// sender names the workload that opened the last connection.
func (t *traced) sender() string {
	if t.step.Flow.From == nil {
		return "an external client"
	}
	return nameOf(t.step.Flow.From.Proxy())
}

// called returns the host and port that the client requested.
func (t *traced) called() string { return fmt.Sprintf("%s:%d", t.target.Host, t.target.Port) }

// response returns the outcome at the last proxy, which can differ from what the client sees.
func (t *traced) response() *calls.Outcome { return &t.last.Branch.Outcome }

// upstream names the Envoy cluster that the last proxy selected.
func (t *traced) upstream() string {
	switch to := envoy.ParseClusterName(t.response().Cluster); {
	case to.Subset != "":
		return fmt.Sprintf("%s:%d subset %s", to.Host, to.Port, to.Subset)
	case to.Host != "":
		return fmt.Sprintf("%s:%d", to.Host, to.Port)
	}
	return "cluster " + t.response().Cluster
}

// ztunnel returns the step of the client's ztunnel, or nil if the client is not in ambient mode.
func (t *traced) ztunnel() *dataplane.Step { return stepOf(t.end, dataplane.Ztunnel) }

// message is the text of a reason that the data plane model describes completely.
func message(t *traced) string { return t.end.Path.Outcome.Details }

// dependsOn is the text of a reason whose outcome is unknown.
func dependsOn(t *traced) string { return "depends on " + message(t) }

func cannotConnect(t *traced) string { return "cannot connect to " + t.called() + ": " + message(t) }

// decidingObject blames the object that the last hop recorded, or otherwise the last object that Envoy's decisions came from.
func decidingObject(t *traced) []result.Cause {
	if t.step.Object.IsZero() {
		return t.lastObject(t.last)
	}
	return []result.Cause{{Object: t.step.Object, Text: message(t)}}
}

// orElse returns the causes if one of them names an object or a setting, and otherwise adds those of a fallback.
func (t *traced) orElse(causes []result.Cause, fallback func(*traced) []result.Cause) []result.Cause {
	if slices.ContainsFunc(causes, func(c result.Cause) bool { return !isUnnamed(c) }) {
		return causes
	}
	return append(causes, fallback(t)...)
}

// isUnnamed reports whether a cause names neither an object nor a setting.
func isUnnamed(c result.Cause) bool { return c.Object.IsZero() && c.Field == "" }

// afterBypass prepends the reason why the client's sidecar did not route the request. Such a request arrives without
// mutual TLS, which is often why the server rejects it.
func afterBypass(causes func(*traced) []result.Cause) func(*traced) []result.Cause {
	return func(t *traced) []result.Cause {
		if first := &t.end.Rounds[0]; t.caller.IsPlain() || first == t.last || first.Branch.Outcome.Fate != calls.PassedOn {
			return causes(t)
		}
		return append(bypassCauses(t), causes(t)...)
	}
}

// bypassCauses explains why the client's sidecar does not capture a request, or has no configuration for it.
func bypassCauses(t *traced) []result.Cause {
	first := &t.end.Rounds[0]
	skipsSidecar := func(step *dataplane.Step) bool {
		return step.Bypassed && step.Hop == dataplane.OutboundCapture && step.Flow.At.Proxy() == first.Proxy
	}
	if slices.ContainsFunc(t.end.Path.Steps, skipsSidecar) {
		return t.redirection(first)
	}
	return t.unrouted(first)
}
