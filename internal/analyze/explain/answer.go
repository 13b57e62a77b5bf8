package explain

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

type gateway = snapshot.Config[*networking.Gateway]

// answer puts the explanation together; the worst way decides.
func (x *explainer) answer(ends []follow.End, noFix bool) *Answer {
	worst := follow.Worst(ends)
	out := x.outcome(ends)
	out.Path = append(out.Path, x.path(&worst)...)
	if check := worst.FailedCheck(); check != nil {
		out.Path = append(out.Path, x.path(check)...)
	}
	out.Why, out.Connections = x.why(&worst), x.connections(&worst)
	x.noteUnevaluatedPolicy(out, ends)
	for _, others := range alike(ends)[1:] {
		e := follow.Worst(others)
		out.Others = append(out.Others, result.Other{Outcome: x.ending(others, others), Why: x.why(&e)})
	}
	out.Gaps = x.gaps(&worst)
	x.hideSecretNumbers(out)
	answer := &Answer{Explanation: out}
	if !noFix {
		out.Fix, answer.Fixed = x.fixes(&worst, out.Why)
	}
	return answer
}

// outcome is how the call ends, without the reasons.
func (x *explainer) outcome(ends []follow.End) *result.Explanation {
	out := x.blank()
	out.Call = x.asked()
	out.Outcome = x.ending(alike(ends)[0], ends)
	worst := follow.Worst(ends)
	out.Unknown = x.unknownHost(&worst)
	return out
}

// unknownHost tells whether nothing in the input has the host that was called: no Service, and no
// server or route of a gateway whose client calls.
func (x *explainer) unknownHost(e *follow.End) bool {
	if x.caller.Kind != mesh.RouterProxy {
		return e.Path.Outcome.Reason == dataplane.NoSuchHost
	}
	host := e.Rounds[0].Branch.At(calls.VirtualHost)
	return len(e.Rounds) == 1 && (e.Outcome.Details == "filter_chain_not_found" || host != nil && host.Message == nil)
}

// alike are the ends of a call by what its caller sees, from worst to best.
func alike(ends []follow.End) (out [][]follow.End) {
	left := slices.Clone(ends)
	for len(left) > 0 {
		worst := follow.Worst(left).Outcome
		var same []follow.End
		left = slices.DeleteFunc(left, func(e follow.End) bool {
			is := e.Outcome.Fate == worst.Fate && e.Outcome.Status == worst.Status && e.Outcome.GRPC == worst.GRPC && e.Outcome.Flag == worst.Flag
			if is {
				same = append(same, e)
			}
			return is
		})
		out = append(out, same)
	}
	return out
}

// ending is how the calls end that are alike; all are those of which the answers are told.
func (x *explainer) ending(alike, all []follow.End) result.Outcome {
	worst := follow.Worst(alike)
	o, verdict := worst.Outcome, worst.Path.Outcome.Verdict()
	out := result.Outcome{
		Fate: verdict.String(), Works: verdict <= dataplane.LeftMesh, Judged: verdict != dataplane.Unknown, Reason: worst.Path.Outcome.Reason,
		Status: o.Status, Flag: o.Flag, Text: x.text(&worst), Perhaps: worst.Perhaps(),
	}
	out.RouteDetails, out.Notes = x.routeDetails(alike), x.notes(alike)
	if x.target.gRPC() && out.Status != 0 {
		out.Status, out.GRPCStatus = http.StatusOK, dataplane.GRPCStatus(&o)
	}
	for i := range alike {
		out.Share += alike[i].Share
	}
	if out.Reason == dataplane.CapturedByOtherHost { // the request gets a response, but from the wrong host
		out.Fate, out.AnsweredBy = calls.Answered.String(), []result.Answer{x.answerOf(&worst)}
		return out
	}
	for i := range all {
		if e := &all[i]; e.Outcome.Fate == calls.Answered && e.Outcome.Status == 0 {
			out.AnsweredBy = addAnswer(out.AnsweredBy, x.answerOf(e))
		}
	}
	if worst.Outcome.Fate == calls.Answered && worst.Outcome.Status == 0 && out.Works && len(out.AnsweredBy) > 1 {
		out.Text = splitText(out.AnsweredBy)
	}
	addServerClusters(&out, all)
	x.stateAssumptions(&out, alike)
	return out
}

// asked is the call with what was filled in.
func (x *explainer) asked() result.Call {
	t := &x.target
	c := result.Call{Protocol: t.Scheme, Host: t.Host, Port: t.Port, SNI: t.SNI, ClientCert: t.ClientCert}
	if t.Scheme == "tcp" || t.Scheme == "tls" {
		return c
	}
	c.Method, c.Path = cmp.Or(t.Method, http.MethodGet), credential.MaskQuery(t.Path)
	if t.gRPC() {
		c.Method = http.MethodPost
	}
	for name, values := range t.Header {
		if c.Headers == nil {
			c.Headers = map[string]string{}
		}
		c.Headers[name] = credential.MaskHeader(name, strings.Join(values, ","))
	}
	return c
}

// answerOf is who answers: the last service on the way that a route leads to.
func (x *explainer) answerOf(e *follow.End) result.Answer {
	a := result.Answer{Service: cmp.Or(x.host, x.target.Host), Port: x.target.Port, Weight: e.Share}
	for _, step := range e.Path.Steps {
		switch b := step.Backend(); {
		case b.Host == "", step.Flow.EastWest:
		case step.Route != nil:
			a.Service, a.Port, a.Endpoints = b.Host, b.Port, len(step.Route.Endpoints)
		case step.Envoy.Upstream != nil:
			a.Service, a.Port, a.Subset, a.Endpoints = b.Host, b.Port, b.Subset, len(step.Envoy.Upstream.Endpoints)
		}
	}
	if last := e.Path.Backend(); last.Host == a.Service && last.Subset == "" { // an ambient east-west gateway ignores the subset
		a.Subset = ""
	}
	if hops := x.connections(e); len(hops) > 0 {
		a.TLS = &hops[len(hops)-1].TLS
	}
	a.Request = backendRequest(e, a.TLS)
	return a
}

func addAnswer(list []result.Answer, a result.Answer) []result.Answer {
	for i := range list {
		if known := &list[i]; known.Service == a.Service && known.Port == a.Port && known.Subset == a.Subset {
			known.Weight += a.Weight
			if a.TLS != nil && a.TLS.Mode == "DISABLE" { // report the weakest mode
				known.TLS = a.TLS
			}
			return list
		}
	}
	return append(list, a)
}

// gaps are those that may touch a proxy on the way.
func (x *explainer) gaps(e *follow.End) []result.Gap {
	var way []*mesh.Proxy
	for _, r := range e.Rounds {
		way = append(way, r.Proxy)
	}
	gaps := x.gapsOf(way...)
	if x.caller.Kind == mesh.RouterProxy && x.caller.Pod.Placeholder() {
		gaps = append(gaps, result.Gap{Kind: result.Assumed, Counted: true, Text: "gateway " + nameOf(x.caller) + " is a placeholder, " +
			"because the input does not deploy it. Its Service has the ports of its Gateways, and Istio's defaults 80 and 443 for 8080 and 8443"})
	}
	return gaps
}

// gapsOf returns the limitations that may affect one of the proxies. It omits routine assumptions.
func (x *explainer) gapsOf(proxies ...*mesh.Proxy) (out []result.Gap) {
	all := append(x.mesh.Snapshot.AllGaps(), injector.ResolveGaps(x.mesh.Gaps, x.mesh)...)
	for _, p := range proxies {
		all = append(all, x.config(p).Gaps...)
	}
	for _, gap := range all {
		touches := gap.All || slices.ContainsFunc(proxies, func(p *mesh.Proxy) bool { return slices.Contains(gap.Proxies, p.Namespace+"/"+p.Name) })
		if isPolicy, everywhere := snapshot.CNIPolicyKind(gap.Object.Kind); isPolicy {
			touches = everywhere || slices.ContainsFunc(proxies, func(p *mesh.Proxy) bool { return p.Namespace == gap.Object.Namespace })
		}
		isRelevant := gap.Kind != result.Assumed || gap.Code == proxyless.GapCode
		isSame := func(g result.Gap) bool { return g.Text == gap.Text && g.Object == gap.Object }
		if touches && isRelevant && !slices.ContainsFunc(out, isSame) {
			out = append(out, gap)
		}
	}
	return out
}

// nameOf is a proxy as tables name it: by its workload.
func nameOf(p *mesh.Proxy) string {
	if p.Namespace == "" { // the API server or Prometheus
		return "the client"
	}
	_, name, _ := strings.Cut(p.Workload, "/")
	return p.Namespace + "/" + result.InCluster(cmp.Or(name, p.Name), p.ClusterName())
}

// answered describes the backend and the last connection to it.
func (x *explainer) answered(e *follow.End) string {
	a := x.answerOf(e)
	to := a.Service
	if a.Subset != "" {
		to += " subset " + a.Subset
	}
	switch a.Endpoints {
	case 0:
	case 1:
		to = "1 endpoint of " + to
	default:
		to = fmt.Sprintf("%d endpoints of %s", a.Endpoints, to)
	}
	return tlsText(a.TLS) + " to " + to
}

// splitText describes the backends of a request that is split between several.
func splitText(answers []result.Answer) string {
	var modes, services []string
	for _, a := range answers {
		modes, services = lists.AppendNew(modes, tlsText(a.TLS)), lists.AppendNew(services, a.Service)
	}
	to := fmt.Sprintf("%d backends", len(answers))
	if len(services) == 1 && !slices.ContainsFunc(answers, func(a result.Answer) bool { return a.Subset == "" }) {
		to = fmt.Sprintf("%d subsets of %s", len(answers), services[0])
	}
	return strings.Join(modes, " or ") + " to " + to
}

// undeclared is the port on which a pod answers, though its containers declare others only;
// 0: there is none such.
func undeclared(e *follow.End) int {
	if e.Declared {
		return 0
	}
	return e.Port
}
