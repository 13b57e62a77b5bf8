package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// This file has the rows for requests that succeed, and for those that Kubernetes ends.

func deliveredText(t *traced) string {
	switch o := t.response(); {
	case t.ztunnel() != nil && t.end.Path.Outcome.Reason == "":
	case o.Location != "":
		return t.at() + " redirects the client to " + o.Location
	case o.Status != 0:
		return directResponseText(t)
	}
	return t.answered(t.end)
}

func deliveryCauses(t *traced) []result.Cause {
	switch {
	case t.end.Outcome.Fate == calls.Answered && (t.ztunnel() != nil || !t.caller.IsPlain()):
		return t.shaped(t.end)
	case t.caller.IsPlain():
		return t.redirection(&t.end.Rounds[0])
	}
	return bypassCauses(t)
}

func passthroughText(t *traced) string {
	if t.ztunnel() != nil {
		return "ztunnel forwards the connection to " + t.called() + " as passthrough traffic, without Istio routing or mutual TLS"
	}
	return nameOf(t.end.Rounds[0].Proxy) + " has no configuration for " + t.called() +
		", so it passes the request through without Istio routing or mutual TLS"
}

func passthroughCauses(t *traced) []result.Cause {
	switch ztunnel := t.ztunnel(); {
	case ztunnel == nil:
		return bypassCauses(t)
	case ztunnel.Route.Service != nil && ztunnel.Route.Workload != nil:
		text := "a workload has the same address as this service, which has no endpoint for the port"
		return []result.Cause{{Object: ztunnel.Object, Field: "spec.addresses", Text: text}}
	case ztunnel.Route.Service != nil:
		text := "ztunnel connects to the IP address that the client requested"
		return []result.Cause{{Object: ztunnel.Object, Field: "spec.resolution", Text: text}}
	case t.host != "":
		text := "ztunnel identifies services by IP address, but this host does not resolve to the address of any service in ztunnel's " +
			"configuration"
		return []result.Cause{{Object: t.serviceRef(t.caller, t.host), Text: text}}
	}
	return t.unknown(t.caller)
}

func allocatedAddressCauses(t *traced) []result.Cause {
	text := "Istio's DNS proxy resolves the host to " + t.step.Flow.Destination.Addr().String() +
		", which works only for the connections that the client's proxy routes to this service"
	return append(passthroughCauses(t), result.Cause{Object: t.end.Path.Steps[0].Object, Field: "spec.hosts", Text: text})
}

func notCapturedText(t *traced) string {
	switch left := t.end.Outcome.Fate == calls.PassedOn; {
	case t.caller.IsPlain() && (left || len(t.end.Rounds) == 1):
		return nameOf(t.caller) + " has no sidecar, so the request goes directly to the destination address"
	case left:
		return "the request bypasses the sidecar of " + nameOf(t.end.Rounds[0].Proxy) + ", so Istio routing and mutual TLS do not apply"
	}
	return deliveredText(t)
}

func undeclaredPortText(t *traced) string {
	return fmt.Sprintf("depends on whether the application listens on port %d, which no container declares", t.end.Port)
}

func noSuchHostCauses(t *traced) []result.Cause {
	switch svc := t.causes.Service(t.caller, t.host); {
	case svc != nil && svc.ExternalName != "":
		text := "the Service is an alias for " + svc.ExternalName + ", but no Service has that name"
		return []result.Cause{{Object: svc.Ref, Field: "spec.externalName", Text: text}}
	case svc != nil:
		return []result.Cause{{Object: svc.Ref, Text: "the client's DNS lookup of this hostname finds no ready pod of the Service"}}
	case !t.step.Object.IsZero():
		return decidingObject(t)
	}
	if meant := t.ways.Network().MistypedService(t.pod(), t.target.Host); meant != nil {
		return []result.Cause{t.didYouMean(meant)}
	}
	missing := t.ways.Network().ServiceNamed(t.pod(), t.target.Host)
	causes := []result.Cause{{Object: missing, Word: cause.UnknownHost, Text: "this Service does not exist", MissingHost: t.target.Host}}
	if meant := t.similarService(missing); meant != nil {
		causes = append(causes, t.didYouMean(meant))
	}
	return causes
}

func (t *traced) didYouMean(svc *dataplane.Service) result.Cause {
	text := "this Service has a similar name. Did you mean " + t.ways.Network().Host(svc) + "?"
	return result.Cause{Object: svc.Ref(), Word: result.CauseSimilarName, Text: text}
}

// similarService returns the Service that a missing one might be a mistake for, or nil.
func (t *traced) similarService(missing result.Ref) *dataplane.Service {
	view := t.caller.View
	nearest := view.Nearest(view.KubernetesHost(missing.Name, missing.Namespace))
	services := t.mesh.Snapshot.In(missing.Cluster).Services
	for i := range services {
		svc := &services[i]
		isTypo := snapshot.Nearly(svc.Name+"."+svc.Namespace, missing.Name+"."+missing.Namespace) // istiod might not discover it
		if isTypo || view.KubernetesHost(svc.Name, svc.Namespace) == nearest {
			return t.ways.Network().In(missing.Cluster).Service(svc.Namespace, svc.Name)
		}
	}
	return nil
}

func serviceNotInInputCauses(t *traced) []result.Cause {
	if t.step.Envoy == nil {
		return nil
	}
	return noClusterCauses(t)
}

func dnsProxyCauses(t *traced) []result.Cause {
	return []result.Cause{
		t.causes.MeshSetting(t.caller.View, "defaultConfig.proxyMetadata.ISTIO_META_DNS_CAPTURE", "DNS proxying is off for this client"),
		{Object: t.end.Path.Steps[0].Object, Field: "spec.hosts", Text: "a ServiceEntry does not create a DNS record"},
	}
}

func noServicePortCauses(t *traced) []result.Cause {
	if causes := t.portUnknownToZtunnel(); causes != nil {
		return causes
	}
	return t.orElse(t.unrouted(&t.end.Rounds[0]), func(t *traced) []result.Cause {
		if svc := t.causes.Service(t.caller, t.host); svc != nil && svc.Ref == t.step.Object {
			return []result.Cause{cause.NoPort(svc, t.target.Port)}
		}
		return decidingObject(t)
	})
}

// portUnknownToZtunnel returns the cause if the service that the client's ztunnel selected lacks the requested port.
func (t *traced) portUnknownToZtunnel() []result.Cause {
	if z := t.ztunnel(); z != nil && z.Route.Service != nil && z.Route.Service.Model.Port(t.target.Port) == nil {
		return []result.Cause{cause.NoPort(z.Route.Service.Model, t.target.Port)}
	}
	return nil
}

func noEndpointsCauses(t *traced) []result.Cause {
	host := t.host
	if z := t.ztunnel(); z != nil && z.Route.Service != nil {
		host = z.Route.Service.Hostname
	}
	return t.orElse(t.causes.NoEndpoints(t.end.Rounds[0].Proxy, envoy.OutboundCluster(t.target.Port, "", host)), decidingObject)
}

func noLocalEndpointsCauses(t *traced) []result.Cause {
	text := "internalTrafficPolicy is Local, and no ready endpoint is on the client's node, " +
		cmp.Or(t.step.Flow.From.Node, "because their node selectors or affinities share no node")
	if route := t.step.Route; route != nil && route.Waypoint != nil {
		return []result.Cause{{Object: route.Waypoint.Ref(), Word: cause.NodeLocal, Text: "in the waypoint's Service, " + text}}
	}
	return []result.Cause{{Object: t.step.Object, Field: "spec.internalTrafficPolicy", Word: cause.NodeLocal, Text: text}}
}

func headlessPortText(t *traced) string {
	return fmt.Sprintf("the headless Service resolves directly to its pods, which do not listen on port %d", t.target.Port)
}

func headlessPortCauses(t *traced) []result.Cause { return t.targetPort(t.end) }

func notListeningText(t *traced) string {
	if t.last.Port() == 0 {
		return fmt.Sprintf("cannot connect to %s: no Service forwards port %d to %s", t.called(), t.target.Port, t.at())
	}
	return fmt.Sprintf("%s does not listen on port %d, so the connection is refused", t.at(), t.last.Port())
}

func notListeningCauses(t *traced) []result.Cause {
	return t.orElse(t.notListening(t.last.Proxy, t.target.Port, int(t.last.Port())), servingGateways)
}

// servingGateways names the Gateways that configure the last proxy, or its workload if there are none.
func servingGateways(t *traced) (out []result.Cause) {
	p := t.last.Proxy
	names := t.taking(t.last)
	if len(names) == 0 {
		names = t.causes.BoundGateways(p)
	}
	for _, g := range p.View.Gateways {
		if slices.Contains(names, g.Namespace+"/"+g.Name) {
			out = lists.AppendNew(out, result.Cause{Object: g.Ref(), Text: "this Gateway configures " + t.at()})
		}
	}
	if out == nil {
		return []result.Cause{{Object: t.causes.Owner(p.Pod), Text: "this workload runs the proxy"}}
	}
	return out
}

func blockedText(t *traced) string {
	return "a NetworkPolicy blocks traffic from " + t.step.Block.From + " to " + t.step.Block.To
}

func istiodBlockedText(t *traced) string {
	return "a NetworkPolicy blocks traffic from " + t.step.Block.From + " to istiod, so new pods never become ready"
}

func blockedCauses(t *traced) (out []result.Cause) {
	for _, step := range t.end.Path.Steps {
		if step.Block != nil && step.Block.Reason == t.end.Path.Outcome.Reason {
			out = append(out, blockedOn(t, step)...)
		}
	}
	return out
}

// blockedOn describes a missing rule only for the request's own connection, not for that to DNS or istiod.
func blockedOn(t *traced, step *dataplane.Step) []result.Cause {
	if step.Block.Reason != dataplane.BlockedByNetworkPolicy {
		return cause.Blocked(step.Block)
	}
	return cause.BlockedOn(t.ways.Network(), &t.end.Path, step)
}

func blockedPortCauses(t *traced) []result.Cause {
	return append(blockedCauses(t), t.servicePortOpened(t.end)...)
}
