package hostreport

import (
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const noInboundPort = "a sidecar has an inbound cluster only for a target port of its pod's Services, or a port in its Sidecar's ingress"

func because(text string) reason { return reason{Cause: result.Cause{Text: text}} }

// answerForLacking explains why a group lacks the cluster or listener.
func (x *nameExplainer) answerForLacking(p *mesh.Proxy, g *result.Group) *answer {
	if slices.Contains(*g.Without.Of(x.name.Type), x.name.Name) {
		return &answer{HostGroup: result.HostGroup{Because: result.Cause{Text: "a pod has no outbound listener for its own address"}}}
	}
	why, isKnown := x.reasons[g.Scope]
	if !isKnown {
		why = x.whyLacking(p, g)
		x.reasons[g.Scope] = why
	}
	row := result.HostGroup{Because: why.Cause, Also: why.also}
	if x.host != "" && slices.Contains(x.configOf(x.host, g).MissingClusters, x.name.Name) {
		row.MissingClusters = []string{x.name.Name}
	}
	return &answer{HostGroup: row}
}

func (x *nameExplainer) whyLacking(p *mesh.Proxy, g *result.Group) reason {
	switch {
	case p.Kind == mesh.ZtunnelProxy:
		return because("ztunnel is not an Envoy proxy, so it has no clusters or listeners")
	case !IsEnvoyName(x.name.Name):
		return because("neither istiod nor an EnvoyFilter adds it to this proxy")
	case x.name.Type == "cds":
		return x.whyNoCluster(p, g)
	case p.Kind == mesh.WaypointProxy:
		return because("a waypoint has no listeners for single addresses and ports")
	case p.Kind == mesh.RouterProxy:
		return x.whyNoServer(p)
	}
	return x.whyNoListener(p, g)
}

func (x *nameExplainer) whyNoCluster(p *mesh.Proxy, g *result.Group) reason {
	c := envoy.ParseClusterName(x.name.Name)
	switch {
	case c.Direction == envoy.InboundVIP && p.Kind != mesh.WaypointProxy:
		return because("only the waypoint of a service has its inbound-vip clusters")
	case c.Direction == "inbound" && p.Kind != mesh.SidecarProxy:
		return because("only sidecars have inbound clusters")
	case c.Direction == "inbound" || x.host == "":
		return because(noInboundPort)
	case x.name.Name == envoy.SNICluster(c.Port, c.Subset, c.Host):
		return because("only a gateway with an AUTO_PASSTHROUGH server for the service has this cluster. " +
			"Other proxies use the name as the SNI of cluster " + envoy.OutboundCluster(c.Port, c.Subset, c.Host))
	}
	host := x.explainerOf(x.host)
	host.cluster = x.name.Name
	return host.whyLacking(p, x.configOf(x.host, g))
}

// whyNoServer asks explain only if a Gateway or the gateway's Service has the port, because explain predicts the proxy again.
func (x *nameExplainer) whyNoServer(p *mesh.Proxy) reason {
	bind, _ := parseListener(x.name.Name)
	port := int(bind.Port())
	if bind.Addr().IsUnspecified() && (hasServer(x.view, port) || forwards(p, port)) {
		explanation, err := explain.Resource(x.mesh, p.Namespace, p.QualifiedName(), x.name.Name)
		if err == nil && len(explanation.Why) > 0 {
			return reason{Cause: explanation.Why[0]}
		}
	}
	return because("a gateway has listeners only for the servers of its Gateways")
}

func hasServer(view *mesh.View, port int) bool {
	return slices.ContainsFunc(view.Gateways, func(g *snapshot.Config[*networking.Gateway]) bool {
		return slices.ContainsFunc(g.Spec.GetServers(), func(s *networking.Server) bool { return int(s.GetPort().GetNumber()) == port })
	})
}

// forwards reports whether a Service of a gateway has a port or target port.
func forwards(p *mesh.Proxy, port int) bool {
	for _, t := range p.Targets {
		if t.Port.Number == port || t.TargetPort == port {
			return true
		}
	}
	return false
}

// whyNoListener explains a sidecar by one of the services that could use the listener. It prefers one that the sidecar imports.
func (x *nameExplainer) whyNoListener(p *mesh.Proxy, g *result.Group) reason {
	bind, _ := parseListener(x.name.Name)
	if len(x.users) == 0 {
		return because("no Service or ServiceEntry uses this listener in a sidecar")
	}
	imports := x.scopeOf(p)
	imported := slices.IndexFunc(x.users, func(svc *mesh.Service) bool { return imports.Service(svc.Host) != nil })
	svc := x.users[max(imported, 0)]
	host, config := x.explainerOf(svc.Host), x.configOf(svc.Host, g)
	if !host.knows(config) {
		why := host.whyLacking(p, config)
		if len(x.users) > 1 {
			why.Text = "the proxy receives none of the hosts that use this listener. For " + svc.Host + ", " + why.Text
		}
		return why
	}
	port := svc.Port(int(bind.Port()))
	if port == nil {
		return reason{Cause: cause.NoPort(svc, int(bind.Port()))}
	}
	found := result.Cause{Object: svc.Ref, Text: "the proxy imports " + svc.Host + ", but istiod generates no such listener for it"}
	for _, other := range config.Resources.LDS {
		if otherBind, _ := parseListener(other.Name); otherBind.Port() == bind.Port() {
			found.Text = "for " + svc.Host + ", the proxy uses listener " + other.Name + " instead"
			return reason{Cause: found}
		}
	}
	if port.Protocol.IsHTTP() && !bind.Addr().IsUnspecified() {
		found.Text = fmt.Sprintf("the port is declared as HTTP, so the service uses the shared listener 0.0.0.0_%d", port.Number)
	} else if known := imports.Service(svc.Host); imports.Sidecar != nil && known != nil && known.Port(port.Number) == nil {
		found = result.Cause{Object: imports.Sidecar.Ref(), Field: "spec.egress", Text: "the Sidecar imports only other ports of " + svc.Host}
	} else if excluded := first(x.causes.TurnedAway(p, svc.Host, x.name.Name)); excluded != nil {
		found = *excluded
	}
	return reason{Cause: found}
}

// servicesOn returns the services that could use a listener: those with its address or, for a wildcard address, with its port.
// A service with an address of its own counts for a wildcard only if there is no other. The result is empty for a cluster.
func (r *Reporter) servicesOn(view *mesh.View, name result.EnvoyName) []*mesh.Service {
	bind, isListener := parseListener(name.Name)
	if !isListener {
		return nil
	}
	served := map[string]bool{} // includes the ServiceEntries whose address Istio allocates
	for i := range r.audit.Groups {
		if listener := r.resourceIn(&r.audit.Groups[i], name); listener != nil {
			served[listener.Service] = true
		}
	}
	var likely, others []*mesh.Service
	for _, svc := range view.Services {
		port := svc.Port(int(bind.Port()))
		matches := port != nil
		isLikely := matches && (port.Protocol.IsHTTP() || !svc.Kubernetes)
		if !bind.Addr().IsUnspecified() {
			isLikely = matches
			matches = served[svc.Host] || hasAddress(view, svc, bind.Addr().String())
		}
		if matches && isLikely {
			likely = append(likely, svc)
		} else if matches {
			others = append(others, svc)
		}
	}
	if len(likely) > 0 {
		return likely
	}
	return others
}

func hasAddress(view *mesh.View, svc *mesh.Service, address string) bool {
	if slices.Contains(svc.VIPs, address) {
		return true
	}
	if svc.Resolution == mesh.Passthrough {
		for _, e := range view.Endpoints.Of(svc.Host, svc.Namespace) {
			if e.Address == address {
				return true
			}
		}
	}
	return false
}

// checkListener returns an error if nothing uses the address or port of a listener that no proxy has.
func (r *Reporter) checkListener(name result.EnvoyName) error {
	bind, _ := parseListener(name.Name)
	port := int(bind.Port())
	for _, view := range r.mesh.Views {
		if len(r.servicesOn(view, name)) > 0 || bind.Addr().IsUnspecified() && hasServer(view, port) {
			return nil
		}
	}
	if bind.Addr().IsUnspecified() {
		return fmt.Errorf("no proxy has listener %s: no Service, ServiceEntry or Gateway has port %d", name.Name, port)
	}
	text := fmt.Sprintf("no Service, ServiceEntry or pod of a headless Service has the address %s", bind.Addr())
	return fmt.Errorf("no proxy has listener %s: %s. Manifests lack the addresses that a cluster assigns. "+
		"To look up such an address, read the cluster or a snapshot", name.Name, text)
}
