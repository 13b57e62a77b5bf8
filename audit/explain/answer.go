package explain

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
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
	for _, others := range alike(ends)[1:] {
		e := follow.Worst(others)
		out.Others = append(out.Others, result.Other{Outcome: x.ending(others, others), Why: x.why(&e)})
	}
	out.Gaps = x.gaps(&worst)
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
	if o.Details == follow.OtherHost { // it is answered, and does not work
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
	return out
}

// asked is the call with what was filled in.
func (x *explainer) asked() result.Call {
	t := &x.target
	c := result.Call{Protocol: t.Scheme, Host: t.Host, Port: t.Port, SNI: t.SNI, ClientCert: t.ClientCert}
	if t.Scheme == "tcp" || t.Scheme == "tls" {
		return c
	}
	c.Method, c.Path = cmp.Or(t.Method, http.MethodGet), t.Path
	if t.gRPC() {
		c.Method = http.MethodPost
	}
	for name, values := range t.Header {
		if c.Headers == nil {
			c.Headers = map[string]string{}
		}
		c.Headers[name] = strings.Join(values, ",")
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
	return x.gapsOf(way...)
}

// gapsOf are the gaps that may touch one of the proxies, but for what is assumed.
func (x *explainer) gapsOf(proxies ...*mesh.Proxy) (out []result.Gap) {
	all := append(x.mesh.Snapshot.AllGaps(), x.mesh.Gaps...)
	for _, p := range proxies {
		all = append(all, x.config(p).Gaps...)
	}
	for _, gap := range all {
		touches := gap.All || slices.ContainsFunc(proxies, func(p *mesh.Proxy) bool { return slices.Contains(gap.Proxies, p.Namespace+"/"+p.Name) })
		if isPolicy, everywhere := snapshot.CNIPolicyKind(gap.Object.Kind); isPolicy {
			touches = everywhere || slices.ContainsFunc(proxies, func(p *mesh.Proxy) bool { return p.Namespace == gap.Object.Namespace })
		}
		if touches && gap.Kind != result.Assumed && !slices.ContainsFunc(out, func(g result.Gap) bool { return g.Text == gap.Text && g.Object == gap.Object }) {
			out = append(out, gap)
		}
	}
	return out
}

// text says in a sentence how the call ends.
func (x *explainer) text(e *follow.End) string {
	if text := cmp.Or(x.reasonText(e), x.ambientText(e)); text != "" {
		return text
	}
	last := e.Last()
	at := nameOf(last.Proxy)
	called := fmt.Sprintf("%s:%d", x.target.Host, x.target.Port)
	o := last.Branch.Outcome
	to := envoy.ParseClusterName(o.Cluster)
	leads := fmt.Sprintf("%s:%d", to.Host, to.Port)
	if to.Subset != "" {
		leads += " subset " + to.Subset
	} else if to.Host == "" {
		leads = "cluster " + o.Cluster
	}
	switch {
	case e.Path.Outcome.Reason == dataplane.UndeclaredPort:
		return fmt.Sprintf("depends on whether the application listens on port %d, which no container declares", e.Port)
	case e.Outcome.Details == follow.Plaintext:
		return "depends on whether " + x.answerOf(e).Service + " accepts plaintext on a port that appears to require TLS"
	case e.Path.Outcome.Reason == dataplane.ServiceNotInInput:
		return "depends on " + e.Outcome.Details
	case x.caller.IsPlain() && len(e.Rounds) == 1 && e.Outcome.Fate <= calls.PassedOn, x.caller.IsPlain() && e.Outcome.Fate == calls.PassedOn:
		return nameOf(x.caller) + " has no sidecar, so the request goes directly to the destination address"
	case e.Rounds[0].Branch.Outcome.Details == follow.NotRedirected && e.Outcome.Fate == calls.PassedOn:
		return "the request bypasses the sidecar of " + nameOf(e.Rounds[0].Proxy) + ", so Istio routing and mutual TLS do not apply"
	case o.Details == follow.NoProxy:
		return at + " uses Istio mutual TLS for the pods of " + leads + ", which have no sidecar to terminate it"
	case o.Details == follow.NoMember:
		return at + " uses Istio mutual TLS for " + leads + ", which is outside the mesh"
	case e.Outcome.Details == follow.OtherHost:
		to := envoy.ParseClusterName(e.Rounds[0].Branch.Outcome.Cluster).Host
		return fmt.Sprintf("the connection goes to %s instead of %s. The service %[1]s has no IP address, "+
			"so it receives all traffic on port %[3]d that matches no other service", to, x.target.Host, x.target.Port)
	case o.Details == follow.OtherPort:
		return fmt.Sprintf("the headless Service resolves directly to its pods, which do not listen on port %d", x.target.Port)
	case o.Details == follow.DoubleTLS:
		return "the connection to " + called + " is encrypted twice, by the application and by the proxy of " + nameOf(e.Rounds[0].Proxy)
	case o.Details == follow.OtherIdentity:
		return "the proxy of " + nameOf(e.Rounds[len(e.Rounds)-2].Proxy) + " does not accept the identity in the certificate of " + at
	case strings.HasSuffix(o.Details, follow.NotRedirected) && o.Fate == calls.Refused:
		return "the application of " + at + " receives Istio mutual TLS directly, because the port bypasses its sidecar"
	case e.Outcome.Details == follow.NoName, e.Outcome.Details == follow.NoPort, e.Outcome.Details == follow.NoEndpoint:
		return "cannot connect to " + called + ": " + e.Path.Outcome.Details
	case o.Details == follow.Circle:
		return "a routing loop sends the request back to " + at
	case e.Outcome.Fate == calls.PassedOn:
		first := &e.Rounds[0]
		return nameOf(first.Proxy) + " has no configuration for " + called +
			", so it passes the request through without Istio routing or mutual TLS"
	case o.Fate == calls.Answered && o.Location != "":
		return at + " redirects the client to " + o.Location
	case o.Fate == calls.Answered && last.Branch.Upstream == nil:
		return at + " responds directly"
	case o.Fate == calls.Answered:
		return x.answered(e)
	case o.Details == calls.ClientAddress:
		return "depends on the client's IP address, because a policy on " + at + " checks that address (specify it with --client)"
	case o.Fate == calls.NotJudged:
		return "depends on " + o.Details + ", which is not modeled"
	case o.Fate == calls.NotReached && last.Port() == 0:
		return fmt.Sprintf("cannot connect to %s: no Service forwards port %d to %s", called, x.target.Port, at)
	case o.Fate == calls.NotReached:
		return fmt.Sprintf("%s does not listen on port %d, so the connection is refused", at, last.Port())
	case o.Flag == "NC" && last.Branch.At(calls.Listener) == nil: // the proxy's own request
		return at + " has no cluster for " + leads
	case o.Flag == "NC" && o.Cluster == envoy.UnknownService:
		return "the matching route on " + at + " has an invalid backend reference"
	case o.Flag == "NC" && to.Host == "":
		return at + " has a route to cluster " + o.Cluster + ", which is missing from its configuration"
	case o.Flag == "NC":
		return at + " has a route to " + leads + ", but no cluster for it"
	case o.Cluster == envoy.BlackHoleCluster:
		return at + " has no configuration for " + called + ", and REGISTRY_ONLY blocks unknown destinations"
	case o.Flag == "UH":
		return leads + " has no healthy endpoints"
	case o.Flag == "UO":
		return "the circuit breaker for " + leads + " allows no pending requests"
	case o.Flag == "UPE":
		return at + " uses HTTP/1.1 for " + leads + ", but gRPC requires HTTP/2"
	case o.Flag == "NR" && o.Status == 404 && last.Branch.At(calls.Route) == nil:
		return at + " has no virtual host for " + x.target.virtualHost()
	case o.Flag == "NR" && o.Status == 404:
		return at + " has no route for " + x.target.Path + " on host " + x.target.virtualHost()
	case o.Flag == "DPE" && e.FailsHandshake():
		return at + " expects plaintext on this port, but " + nameOf(e.Rounds[len(e.Rounds)-2].Proxy) + " sends TLS"
	case turnsAway(e):
		return misfit(e)
	case o.Flag == "DPE":
		return at + " expects HTTP on this port, but receives another protocol"
	case o.Flag == "UAEX" && !x.has(last.Proxy, o.Cluster):
		return at + " denies the request because it has no cluster for its external authorizer, " + leads
	case o.Flag == "UAEX" && e.Path.Last().Recursive:
		return at + " is the external authorizer, but it also requires external authorization for its own incoming requests, so the " +
			"authorization check never completes"
	case o.Flag == "UAEX":
		return at + " denies the request because its external authorizer, " + leads + ", has no healthy endpoints"
	case o.Details == calls.NoClientCertificate && len(e.Rounds) == 1:
		return at + " requires a client certificate (simulate one with --client-cert)"
	case o.Details == calls.UpgradeFailed:
		return at + " does not allow an upgrade to " + last.Call.Header.Get("Upgrade")
	case o.Details == calls.InvalidTrustRoots:
		return at + " cannot verify " + leads + " because " + o.Details
	case o.Flag == "FI":
		return "a fault is injected at " + at
	case strings.HasPrefix(o.Details, "rbac_"):
		return at + " denies the request (RBAC: access denied)"
	case strings.HasPrefix(o.Details, "jwt_"):
		return at + " rejects the JWT: " +
			strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(o.Details, "jwt_authn_access_denied{"), "}"), "_", " ")
	case e.Outcome.Flag == "UF":
		return "the TLS handshake with " + at + " fails"
	case o.Flag == "NR":
		return at + " closes the connection because no filter chain on this port matches it"
	case o.Details == "direct_response" && last.Branch.At(calls.Route) != nil && last.Branch.At(calls.Route).Name == "block_all":
		return at + " has no configuration for " + called + ", and REGISTRY_ONLY blocks unknown destinations"
	case o.Status != 0:
		return at + " responds directly"
	}
	return at + " closes the connection: " + o.Details
}

// nameOf is a proxy as tables name it: by its workload.
func nameOf(p *mesh.Proxy) string {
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
		modes, services = appendNew(modes, tlsText(a.TLS)), appendNew(services, a.Service)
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
