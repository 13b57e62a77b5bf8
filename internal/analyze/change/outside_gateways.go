package change

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

const supplyGateway = "Add the gateway's manifests " + effect.ToInput + ", or use --on with a cluster snapshot"

// movesBetweenGateways covers a host that moves to another Gateway, if nothing shows whether the two share pods.
func (c *classifier) movesBetweenGateways(v *verdict) dataplane.Doubt {
	pod, host := c.lostGatewayHost(v)
	if host == "" {
		return dataplane.Doubt{}
	}
	before, after := gatewaysOf(c.Networks[reach.Base].Mesh, host), gatewaysOf(c.Networks[reach.Head].Mesh, host)
	for _, left := range slices.Sorted(maps.Keys(before)) {
		for _, joined := range slices.Sorted(maps.Keys(after)) {
			_, isKept := after[left]
			_, isOld := before[joined]
			isEitherAssumed := before[left] || after[joined] && !isOld
			switch {
			case isKept:
			case isEitherAssumed:
				return dataplane.Doubt{Text: "but the host moves to another Gateway, and one of the two is not in the input", NextStep: supplyGateway}
			case !isOld && c.mayShareAssumedPods(pod, joined):
				return dataplane.Doubt{Text: "but the host moves to another Gateway, which might select the same pods", NextStep: supplyGateway}
			}
		}
	}
	return dataplane.Doubt{}
}

// lostGatewayHost returns the gateway that stops serving a request, and the host of the request's route. That host can be empty.
// A TCP connection is addressed to the gateway's Service, so only its destination identifies the route.
func (c *classifier) lostGatewayHost(v *verdict) (gateway *dataplane.Pod, host string) {
	before := v.Before.Worst
	at := slices.IndexFunc(before.Steps, func(s *dataplane.Step) bool { return s.Flow != nil && s.Flow.At.IsGateway() })
	if at >= 0 && v.Request.Scheme == dataplane.TCP && v.After.Worst.Outcome.Reason == dataplane.NoListener {
		gateway = before.Steps[at].Flow.At
		for _, vs := range gateway.Proxy().View.VirtualServices {
			if len(inventory.GatewaysOf(vs)) > 0 && len(vs.Spec.GetHosts()) > 0 && routesTo(vs.Spec.GetTcp(), before.Backend().Host) {
				return gateway, vs.Spec.GetHosts()[0]
			}
		}
	}
	if v.losesGatewayRoute() {
		return v.Client.Pods[reach.Base], v.Request.Host
	}
	return nil, ""
}

// mayShareAssumedPods reports whether a Gateway of the head might select the real pods behind a placeholder, which can be nil.
// A placeholder has only the labels that the input implies. The Gateway is given as NAMESPACE/NAME.
func (c *classifier) mayShareAssumedPods(pod *dataplane.Pod, gateway string) bool {
	namespace, name, _ := strings.Cut(gateway, "/")
	g := snapshot.Find(c.Networks[reach.Head].Mesh.Snapshot.Gateways, snapshot.Key{Kind: "Gateway", Namespace: namespace, Name: name})
	if pod == nil || !pod.Placeholder() || g == nil {
		return false
	}
	selector := g.Spec.GetSelector()
	return !labels.Conflicts(selector, pod.Labels) && !snapshot.Selects(selector, pod.Labels)
}

// dependsOnReading covers a gateway that has several placeholders. A failure is certain only if each of them loses the request.
func (c *classifier) dependsOnReading(v *verdict) dataplane.Doubt {
	gatewayOf := func(client *reach.Client) string {
		if client.Kind != reach.GatewayClient || client.Pods[reach.Base] == nil {
			return ""
		}
		return client.Pods[reach.Base].Labels[placeholder.ReadingLabel]
	}
	gateway := gatewayOf(v.Client)
	losesNothing := func(other *reach.Client) bool {
		if other == v.Client || gatewayOf(other) != gateway {
			return false
		}
		r := v.Request
		r.Entry = dataplane.Entry{PodAddress: r.Entry.PodAddress}
		before, _ := trace(c.Networks[reach.Base], other.Request(r, reach.Base)) // external clients exist in every mesh
		after, _ := trace(c.Networks[reach.Head], other.Request(r, reach.Head))
		return !increased(before.Failed(), after.Failed())
	}
	if gateway == "" || !slices.ContainsFunc(c.Clients, losesNothing) {
		return dataplane.Doubt{}
	}
	return dataplane.Doubt{Text: "but the routes disagree about the gateway, whose pods are not in the input", NextStep: supplyGateway}
}

// skipAssumedSuccess claims no success at an assumed gateway if the input has a real one. The route might be meant for that one.
func (c *classifier) skipAssumedSuccess(v *verdict) {
	if pod := v.Client.Pods[reach.Head]; v.category == fixed && c.hasRealGateway && pod.IsGateway() && pod.Placeholder() {
		v.category = ignored
	}
}

// reachesAddedGateway reports a request to a Service that had no pods, and that now leads to a gateway.
// A gateway is not expected to serve the host of its own Service.
func (v *verdict) reachesAddedGateway() bool {
	reason := v.Before.Worst.Outcome.Reason
	hadNoPods := reason == dataplane.NoHealthyUpstream || reason == dataplane.NoEndpoints
	return hadNoPods && v.Destination.Service != "" && v.Client.Kind != reach.GatewayClient && v.After.Worst.Last().Flow.At.IsGateway()
}

// missesAssumedGateway reports a request for which an assumed gateway has no route in either mesh. Another gateway might serve it.
func (v *verdict) missesAssumedGateway() bool {
	pod := v.Client.Pods[reach.Head]
	return pod.IsGateway() && pod.Placeholder() && v.Before.Worst.Backend().Host == "" && v.losesGatewayRoute()
}
