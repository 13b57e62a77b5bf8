package change

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// hostOf returns the host under which a request is reported. Short names of a Service share one host.
func hostOf(d *reach.Difference) string {
	switch r := &d.Request; {
	case d.Destination.Request.Header.Get("Host") != "" && d.Destination.Service == "": // sent to a port of the client's own sidecar
		return r.Header.Get("Host")
	case d.Destination.Pattern == "":
		return d.Destination.Request.Host
	case r.Host != calls.Unknown:
		return r.Host
	case r.Scheme == dataplane.TCP && r.Entry.Service != "":
		gateway := cmp.Or(d.Client.Pods[reach.Base], d.Client.Pods[reach.Head])
		return gateway.Proxy().View.KubernetesHost(r.Entry.Service, r.Entry.Namespace)
	}
	return traffic.Unregistered
}

func describeRequest(d *reach.Difference) result.Call {
	r := &d.Request
	call := result.Call{Protocol: string(r.Scheme), Host: hostOf(d), Port: r.Port, ByProxy: r.Callout != nil}
	if r.Host != d.Destination.Request.Host {
		call.Host = r.Host
	}
	if r.Scheme.IsTLS() {
		call.SNI, call.ClientCert = call.Host, r.Certificate
	}
	if r.Source.External && r.Source.Address.IsValid() && r.Source.Address != calls.Caller {
		call.Client = r.Source.Address.String()
	}
	if !r.Scheme.IsHTTP() {
		return call
	}
	if call.Method, call.Path = cmp.Or(r.Method, http.MethodGet), r.Path; r.Scheme.IsGRPC() {
		call.Method = http.MethodPost
	}
	for name, values := range r.Header {
		if name == "Host" && values[0] == call.Host {
			continue
		}
		if call.Headers == nil {
			call.Headers = map[string]string{}
		}
		call.Headers[name] = strings.Join(values, ",")
	}
	return call
}

func describeClient(client *reach.Client) result.Caller {
	caller := describePod(client)
	if pod := cmp.Or(client.Pods[reach.Head], client.Pods[reach.Base]); pod != nil {
		caller.Cluster = pod.Proxy().ClusterName()
		caller.AssumedGateway = caller.Kind == result.Router && pod.Placeholder()
	}
	return caller
}

func describePod(client *reach.Client) result.Caller {
	pod := cmp.Or(client.Pods[reach.Head], client.Pods[reach.Base])
	switch {
	case client.Kind == reach.System && pod == nil:
		return result.Caller{Name: client.Name(), Kind: result.Pod}
	case client.Kind == reach.NamedPrincipal:
		namespace, account := reach.ParsePrincipal(client.Sources[reach.Head].Principal)
		return result.Caller{Namespace: namespace, Name: "sa/" + account, Kind: result.Sidecar}
	case pod == nil:
		return result.Caller{Kind: result.Pod}
	case !pod.HasProxy():
		return result.Caller{Namespace: pod.Namespace, Name: pod.Name, Workload: pod.Workload(), Kind: result.Pod, Ambient: pod.Ambient}
	}
	return result.Caller{Namespace: pod.Namespace, Name: pod.Name, Workload: pod.Workload(), Kind: pod.Proxy().Kind.String()}
}

// missingCallout returns the callout for whose failure a proxy rejects the request, or nil.
func missingCallout(steps []*dataplane.Step) *dataplane.Callout {
	for _, step := range steps {
		if step.Callout != nil {
			return step.Callout
		}
	}
	return nil
}

func describeOutcome(s *reach.Summary) result.Outcome {
	o := &s.Worst.Outcome
	outcome := result.Outcome{
		Fate: o.Disposition().String(), Works: o.Succeeded(), Judged: o.Disposition() != dataplane.Unknown, Reason: o.Reason,
		Status: o.Status, Flag: o.Flag, Share: min(s.Shares[o.Disposition()], 1), Perhaps: s.Filters,
	}
	r := s.Worst.Steps[0].Flow.Request
	if o.Failed() && o.Status != 0 && r.Scheme.IsGRPC() {
		outcome.GRPCStatus = dataplane.GRPCStatus(&o.Outcome)
	}
	for _, b := range s.Backends {
		outcome.AnsweredBy = append(outcome.AnsweredBy, result.Answer{
			Service: b.Host, Port: b.Port, Subset: b.Subset, Weight: b.Share,
			Clusters: dataplane.ServerClusters(s.Paths, func(p *dataplane.Path) bool { return p.Backend() == b.Backend }),
		})
	}
	isSplit := len(s.Backends) > 1 || outcome.Share < 1-reach.Epsilon
	if gap := s.Worst.SecretShare; gap != nil && isSplit {
		dataplane.HideShares(&outcome)
		outcome.Notes = append(outcome.Notes, gap.Text)
	}
	if o.Disposition() == dataplane.Delivered {
		outcome.Text = deliveryText(r, o, outcome.AnsweredBy)
	} else if outcome.Text = problemText(o); outcome.Share < 1-reach.Epsilon {
		outcome.Text += " for " + percent(outcome.Share) + " of requests"
	}
	if missing := missingCallout(s.Worst.Steps); missing != nil && o.Reason == dataplane.CalloutFailed {
		problem := "no cluster for the "
		if s.Worst.Last().Check != nil {
			problem = "cannot call the "
		}
		outcome.Text += " (" + problem + missing.String() + ", so " + string(missing.Effect) + ")"
	}
	if r.Callout != nil && o.Reason == dataplane.NoCluster {
		outcome.Text += " (no cluster)"
	}
	if r.Callout != nil && (o.Failed() || o.Reason == dataplane.PlaintextToTLSPort) {
		outcome.Text += " for the " + r.Callout.String() + ", so " + r.Callout.Consequence()
	}
	if r.Source.System == dataplane.Istiod && o.Failed() {
		outcome.Text += ", so istiod cannot fetch the JWKS; without cached keys, requests with a JWT get 401"
	}
	switch {
	case s.Worst.WithoutStall == nil:
	case o.Succeeded(): // see classifyStall
		outcome.Text += "; the connection hangs if the server speaks first"
	default:
		outcome.Message.NextStep = resolveClientStall
	}
	if o.Reason == dataplane.EndpointsNotInInput {
		outcome.Text = deliveryText(r, o, outcome.AnsweredBy) + "; success " + outcome.Text
	}
	return outcome
}

// percent formats a share. Zero means that it depends on a Secret.
func percent(share float64) string {
	if share == 0 {
		return "an unknown share"
	}
	return fmt.Sprintf("%.3g%%", 100*share)
}

func deliveryText(r *dataplane.Request, o *dataplane.Outcome, backends []result.Answer) string {
	switch {
	case o.Reason == dataplane.RedirectedToHTTPS, o.Location == "https://"+r.Header.Get("Host")+r.Path:
		return "redirected to HTTPS"
	case o.Reason == dataplane.Redirected:
		return "redirected to " + o.Location
	case o.Reason == dataplane.DirectResponse:
		return fmt.Sprintf("direct response %d from the proxy", o.Status)
	case o.Cluster == envoy.AllowAnyDynamicDNSCluster:
		return "forwarded to the external host, which the proxy resolves with DNS"
	case backends[0].Service == "":
		return "delivered"
	}
	names := make([]string, len(backends))
	for i, b := range backends {
		names[i] = b.Service + ":" + strconv.Itoa(b.Port)
		if b.Subset != "" {
			names[i] += " subset " + b.Subset
		}
		if b.Weight < 1-reach.Epsilon {
			names[i] += " (" + percent(b.Weight) + ")"
		}
	}
	return "routed to " + strings.Join(names, ", ")
}

// closeReasons replace Envoy's response code details for a connection that has no status or flag.
var closeReasons = map[dataplane.Reason]string{
	dataplane.DeniedByPolicy:    "denied by an AuthorizationPolicy",
	dataplane.NoFilterChain:     "no matching filter chain",
	dataplane.ProtocolMismatch:  "the port expects HTTP",
	dataplane.ReservedPort:      "the sidecar itself uses this port",
	dataplane.NoCluster:         "no cluster",
	dataplane.NoHealthyUpstream: "no healthy upstream",
}

func problemText(o *dataplane.Outcome) string {
	switch {
	case o.LeavesMeshIfResolved:
		return "passthrough (no mesh routing or mTLS), if the host resolves"
	case o.Disposition() == dataplane.Unknown:
		return "depends on " + o.Details
	case o.Disposition() == dataplane.LeftMesh:
		return "passthrough (no mesh routing or mTLS)"
	case o.Reason == dataplane.RegistryOnly:
		return "blocked by outboundTrafficPolicy REGISTRY_ONLY"
	case o.Reason == dataplane.CapturedByOtherHost:
		return "misrouted to " + envoy.ParseClusterName(o.Cluster).Host +
			" (that host has no IP address, so the proxy sends all traffic on this port to it)"
	case o.DeniedByZtunnel && o.Status == 0:
		return "connection closed (" + o.Details + ")"
	case o.DeniedByZtunnel, o.Reason == dataplane.RoutingLoop && o.Status != 0, o.Reason == dataplane.RedirectLoop:
		return fmt.Sprintf("%d (%s)", o.Status, o.Details)
	case o.Status != 0:
		return strings.TrimSpace(strconv.Itoa(o.Status) + " " + o.Flag)
	case o.Disposition() == dataplane.Unreachable:
		return "unreachable (" + o.Details + ")"
	}
	return "connection closed (" + strings.TrimPrefix(o.Flag+": ", ": ") + cmp.Or(closeReasons[o.Reason], o.Details) + ")"
}

// altersTraffic reports whether the client's sidecar does more than forward a request.
func altersTraffic(path *dataplane.Path) bool {
	for step := range path.Proxies() {
		if step.Envoy != nil && step.Flow.Via == calls.Outbound {
			return step.Envoy.AltersTraffic()
		}
	}
	return false
}
