package change

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// addMissingEntries completes the explanations of the failures with the edits that the change lacks.
func (a *Analysis) addMissingEntries(d *result.Diff) {
	for i := range d.Calls {
		c := &d.Calls[i]
		a.markStaleRoute(d, c)
		if c.Fate != result.CallUnreachable || len(c.Why) == 0 {
			continue
		}
		if c.After.Reason == declared.RouteNotApplied || c.Why[0].Requires.Kind == "Gateway" {
			addMissingHost(a.networks[reach.Head].Mesh, c)
		}
	}
}

// addMissingHost describes what the Gateway of a new route needs in order to accept that route's host.
func addMissingHost(m *mesh.Mesh, c *result.CallChange) {
	blocker, namespace := &c.Why[0], c.Declaration.Object.Namespace
	if !blocker.Requires.IsZero() { // the declaration can be a client's
		namespace = blocker.Object.Namespace
	}
	gateway := cmp.Or(blocker.Requires, blocker.Object)
	if gateway.Kind == "Gateway" {
		blocker.Missing = missingServerHost(snapshot.Find(m.Snapshot.Gateways, inventory.KeyOf(gateway)), c.Host, namespace)
		return
	}
	for _, idle := range m.Idle {
		if idle.Object == blocker.Object && idle.Field == blocker.Field && idle.By.Kind == snapshot.GatewayKind {
			gateway = idle.By
		}
	}
	if gateway.Kind != snapshot.GatewayKind {
		return
	}
	blocker.Missing = missingListener(m.Snapshot, gateway, c.Host, namespace)
	if blocker.Missing != "" && gateway != blocker.Object {
		blocker.Requires = gateway
	}
}

// missingServerHost returns an entry for the hosts of an Istio Gateway, which can be nil. If the other entries limit the namespaces
// of their routes, so does this one.
func missingServerHost(gateway *snapshot.Config[*networking.Gateway], host, namespace string) string {
	if gateway == nil || gateway.Placeholder() {
		return ""
	}
	limitsNamespace := func(entry string) bool { return strings.Contains(entry, "/") && !strings.HasPrefix(entry, "*/") }
	for _, server := range gateway.Spec.GetServers() {
		if slices.ContainsFunc(server.GetHosts(), limitsNamespace) {
			return namespace + "/" + host
		}
	}
	return host
}

// missingListener returns "" if a listener accepts the host from the namespace, because the route then has another fault.
func missingListener(snap *snapshot.Snapshot, gateway result.Ref, host, namespace string) string {
	object := snapshot.Find(snap.Routing, inventory.KeyOf(gateway))
	if object == nil {
		return ""
	}
	spec, isGateway := object.Spec.(*gatewayv1.GatewaySpec)
	if !isGateway {
		return ""
	}
	forHost := slices.DeleteFunc(slices.Clone(spec.Listeners), func(l gatewayv1.Listener) bool {
		return l.Hostname != nil && !hostname.Overlap(string(*l.Hostname), host)
	})
	mayAllowOthers := func(l gatewayv1.Listener) bool {
		hasSetting := l.AllowedRoutes != nil && l.AllowedRoutes.Namespaces != nil && l.AllowedRoutes.Namespaces.From != nil
		return hasSetting && *l.AllowedRoutes.Namespaces.From != gatewayv1.NamespacesFromSame
	}
	switch isOwn := namespace == gateway.Namespace; {
	case len(forHost) == 0 && isOwn:
		return "a listener for " + host
	case len(forHost) == 0:
		return "a listener for " + host + " that allows routes from namespace " + namespace
	case !isOwn && !slices.ContainsFunc(forHost, mayAllowOthers):
		return "an allowedRoutes selector for namespaces " + gateway.Namespace + " and " + namespace
	}
	return ""
}

// markStaleRoute marks the route of a new failure if it still names a Service that the change removes.
func (a *Analysis) markStaleRoute(d *result.Diff, c *result.CallChange) {
	if c.Fate != broken || len(c.Why) < 2 || c.Why[0].MissingHost == "" {
		return
	}
	host, route := c.Why[0].MissingHost, &c.Why[1]
	base := a.networks[reach.Base]
	i := slices.IndexFunc(d.Inputs, func(in result.Input) bool {
		isRemoved := in.Base.Kind == "Service" && in.Head.IsZero() && slices.Contains(c.Causes, in.ID)
		return isRemoved && strings.HasPrefix(host, in.Base.Name+"."+in.Base.Namespace+".svc.")
	})
	if i < 0 || route.Object.IsZero() {
		return
	}
	route.Word = result.CauseStaleRoute
	route.MissingHost = host
	if removed := base.Service(d.Inputs[i].Base.Namespace, d.Inputs[i].Base.Name); removed != nil {
		route.Missing = a.successorOf(removed)
	}
	if route.Missing != "" {
		c.Why = append(c.Why, staleRules(a.networks[reach.Head].Mesh, host, route.Missing)...)
	}
}

// staleRules returns the DestinationRules for the old name of a Service, without which its route lacks subsets or TLS settings.
func staleRules(m *mesh.Mesh, host, successor string) (causes []result.Cause) {
	for _, view := range m.Views {
		for _, rule := range view.DestinationRules {
			if view.ResolveHost(rule.Spec.GetHost(), rule.Namespace) == host {
				causes = lists.AppendNew(causes, result.Cause{
					Object: rule.Ref(), Field: "spec.host", Word: result.CauseStaleRoute, Text: "this rule is still for " + host,
					MissingHost: host, Missing: successor,
				})
			}
		}
	}
	return causes
}

// successorOf returns the name of the only new Service that has the ports and the pods of a removed one, or "".
// If the pods are renamed too, the ports decide.
func (a *Analysis) successorOf(removed *dataplane.Service) string {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	var withPorts, withPods []string
	for _, svc := range head.ServicesIn(removed.Namespace) {
		hasPorts := true
		for i := range removed.Spec.Ports {
			hasPorts = hasPorts && svc.Port(int(removed.Spec.Ports[i].Port)) != nil
		}
		if !hasPorts || base.Service(svc.Namespace, svc.Name) != nil || svc.Placeholder() {
			continue
		}
		withPorts = append(withPorts, svc.Name)
		isSelected := func(pod *dataplane.Pod) bool { return snapshot.Selects(removed.Spec.Selector, pod.Labels) }
		if len(removed.Spec.Selector) > 0 && slices.ContainsFunc(head.Backends(svc), isSelected) {
			withPods = append(withPods, svc.Name)
		}
	}
	isKept := func(pod *dataplane.Pod) bool { return head.Pod(pod.Source()) != nil }
	switch {
	case len(withPods) == 1:
		return withPods[0]
	case len(withPorts) == 1 && !slices.ContainsFunc(base.Backends(removed), isKept):
		return withPorts[0]
	}
	return ""
}
