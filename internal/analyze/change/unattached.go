package change

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

var (
	routingKind = regexp.MustCompile(`^(VirtualService|Ingress|Gateway|(HTTP|GRPC|TLS|TCP)Route)(\.|$)`)
	// routingField matches the fields that decide which requests a route receives and where it sends them.
	routingField = regexp.MustCompile(`^spec(\.(http|tls|tcp|rules|servers|listeners)(\[[^]]*\])?)?$|` +
		`\.(hosts?|hostnames?|gateways|parentRefs|match|matches|route|delegate|backendRefs?|backend|selector|port|exportTo|allowedRoutes)\b`)
	routeCondition = regexp.MustCompile(`\.(match|matches|exportTo)\b`)
)

// altersRouting reports whether an input removes a route or Gateway, or changes its routing other than by adding to it.
func altersRouting(in *result.Input) bool {
	if !routingKind.MatchString(in.Base.Kind) {
		return false
	}
	return in.Head.IsZero() || slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
		return f.Before != "" && routingField.MatchString(f.Path) || routeCondition.MatchString(f.Path)
	})
}

// checkUnattached examines the routes that no gateway serves in the base mesh, so that no traced request uses them.
func (f *assumedFailures) checkUnattached() {
	for _, in := range f.altered {
		snap := f.base.Mesh.Snapshot.In(in.Base.Cluster)
		concerns := func(route result.Ref, gateway string) bool {
			return keyOf(route) == keyOf(in.Base) || strings.HasPrefix(in.Base.Kind, "Gateway") && in.Base.Name == gateway
		}
		for _, view := range f.base.Mesh.Views {
			for _, vs := range view.VirtualServices {
				for _, reference := range vs.Spec.GetGateways() {
					namespace, name, qualified := strings.Cut(reference, "/")
					if !qualified || vs.MadeOf != nil || !concerns(vs.Ref(), name) {
						continue
					}
					key := snapshot.Key{Kind: "Gateway", Namespace: namespace, Name: name}
					if reason := f.istioAttachmentDoubt(snap, key, vs.Spec.GetHosts()); reason != "" {
						f.report(in.Base, strings.Join(vs.Spec.GetHosts(), ", "), reason)
					}
				}
			}
		}
		for _, idle := range f.base.Mesh.Idle {
			if parent := cmp.Or(idle.By, idle.Missing); !strings.HasPrefix(parent.Kind, "Gateway") || !concerns(idle.Object, parent.Name) {
				continue
			}
			if reason := f.parentDoubt(snap, &idle); reason != "" {
				f.report(in.Base, idle.Object.Kind+" "+idle.Object.Namespace+"/"+idle.Object.Name, reason)
			}
		}
	}
}

func (f *assumedFailures) missingGatewayDoubt(key snapshot.Key) string {
	return dataplane.NotInInput("Gateway "+key.Namespace+"/"+key.Name, f.base.Inventory().Object(key))
}

func (f *assumedFailures) istioAttachmentDoubt(snap *snapshot.Snapshot, key snapshot.Key, hosts []string) string {
	gateway := snapshot.Find(snap.Gateways, key)
	if gateway == nil {
		return f.missingGatewayDoubt(key)
	}
	var served []string
	for _, server := range gateway.Spec.GetServers() {
		for _, host := range server.GetHosts() {
			served = append(served, host[strings.Index(host, "/")+1:])
		}
	}
	return hostDoubt(hosts, served)
}

// hostDoubt explains why a host that matches none of a Gateway's hosts may match with the real values of variables.
func hostDoubt(hosts, served []string) string {
	for _, host := range hosts {
		if !slices.ContainsFunc(served, func(s string) bool { return hostname.Overlap(s, host) }) &&
			(snapshot.HasVariable(host) || slices.ContainsFunc(served, snapshot.HasVariable)) {
			return "whether the Gateway accepts " + host + " depends on a Flux variable. Use --var KEY=VALUE to set it"
		}
	}
	return ""
}

// parentDoubt is the counterpart of istioAttachmentDoubt for a Gateway API route that its parent does not accept.
func (f *assumedFailures) parentDoubt(snap *snapshot.Snapshot, idle *result.Idle) string {
	if strings.HasPrefix(idle.Missing.Kind, "Gateway") {
		return f.missingGatewayDoubt(snapshot.Key{Kind: snapshot.GatewayKind, Namespace: idle.Missing.Namespace, Name: idle.Missing.Name})
	}
	var hosts, served []string
	for i := range snap.Routing {
		r := &snap.Routing[i]
		if keyOf(r.Ref()) == keyOf(idle.Object) {
			hosts = r.Hostnames()
		}
		gateway, ok := r.Spec.(*gatewayv1.GatewaySpec)
		if !ok || keyOf(r.Ref()) != keyOf(idle.By) {
			continue
		}
		served = r.Hostnames()
		if slices.ContainsFunc(gateway.Listeners, selectsNamespaces) && !f.base.Inventory().Declares(idle.Object.Namespace) {
			return "the Gateway selects namespaces by label, and Namespace " + idle.Object.Namespace + " is not in the input"
		}
	}
	return hostDoubt(hosts, served)
}

func selectsNamespaces(l gatewayv1.Listener) bool {
	return l.AllowedRoutes != nil && l.AllowedRoutes.Namespaces != nil && l.AllowedRoutes.Namespaces.Selector != nil
}
