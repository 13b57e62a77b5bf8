package cause

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

const exportToAnnotation = "networking.istio.io/exportTo"

// Site is where a call ended: the proxy, and what it could not reach.
type Site struct {
	Proxy   *mesh.Proxy
	Cluster envoy.ClusterName // zero: the call came to none
	Host    string            // of the service; empty: none has the name that was called
	Alias   string            // the ExternalName Service that leads to Host, if the request names it
	Asked   string            // the name that was called
	Port    int               // that was called
	HTTP    bool
	GRPC    bool
}

// site is a Site while edits are looked for.
type site struct {
	*Finder
	Site
}

// Edits are the inverse of a cause, the likeliest first. They are guesses: who asks
// tries them (edit.Apply). What has another purpose than reachability (authorization,
// mTLS) is never edited.
func (f *Finder) Edits(c *result.Cause, at Site) []result.Fix {
	s := &site{f, at}
	out := s.edits(c)
	for i := range out {
		if out[i].Text = "to " + out[i].Field; out[i].Field == "" {
			out[i].Text = "a new object"
		}
	}
	return out
}

// Companions returns the edits that add what a route or client lacks: an export, an import, a subset or a ReferenceGrant.
// Unlike Edits, it never guesses a port, moves a resource, adds a route or labels a namespace.
func (f *Finder) Companions(c *result.Cause, at Site) []result.Fix {
	s, svc := &site{f, at}, f.Service(at.Proxy, at.Host)
	switch kind := c.Object.Kind; {
	case kind == "VirtualService" && c.Field == "spec.exportTo":
		return s.ofVirtualService(c)
	case svc == nil || snapshot.HasVariable(at.Host):
	case kind == "Sidecar":
		return s.ofSidecar(c)
	case c.Word == UnknownSubset && c.Object == svc.Ref:
		return []result.Fix{NewRule(at.Proxy.View, svc, at.Cluster.Port, at.Cluster.Subset)}
	case c.Word == UnknownSubset:
		return s.ofRule(c)
	case c.Word == "exportTo" && kind != "DestinationRule" && kind != "VirtualService":
		return s.export(svc)
	}
	return s.grant(c)
}

func (s *site) edits(c *result.Cause) []result.Fix {
	if c.Word == "gateway-cluster-filter" {
		return s.referenceService()
	}
	switch c.Object.Kind {
	case "Service", "ServiceEntry":
		return s.ofService(c)
	case "NetworkPolicy":
		return s.openHBONEPort(c)
	case "Sidecar":
		return s.ofSidecar(c)
	case "VirtualService":
		if c.Word == DelegateWithHosts {
			return []result.Fix{{Object: c.Object, Field: "spec", YAML: "hosts: []"}}
		}
		return s.ofVirtualService(c)
	case "DestinationRule":
		if IsRuleSelector(c) {
			return s.ofRuleSelector(c)
		}
		return s.ofRule(c)
	case "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "ListenerSet":
		return s.grant(c)
	case "Gateway":
		return s.ofGateway(c)
	case snapshot.GatewayKind:
		if out := s.grant(c); len(out) > 0 {
			return out
		}
		return s.ofListeners(c.Object)
	default: // a mesh-wide setting
		if svc := s.Service(s.Proxy, s.Host); svc != nil && strings.HasPrefix(c.Field, "default") {
			return s.export(svc)
		}
	}
	return nil
}

func (s *site) ofService(c *result.Cause) []result.Fix {
	i := slices.IndexFunc(s.Proxy.View.Services, func(svc *mesh.Service) bool { return svc.Ref == c.Object })
	if i < 0 {
		return s.label(c.Object.Namespace)
	}
	svc := s.Proxy.View.Services[i]
	switch {
	case c.Word == WaypointBypassed:
		return []result.Fix{{Object: svc.Ref, Field: "metadata.labels", YAML: `istio.io/ingress-use-waypoint: "true"`}}
	case strings.Contains(c.Field, "xportTo"):
		return s.export(svc)
	case s.Cluster.Subset != "" && c.Field == "":
		return s.moveRule(svc)
	case s.Proxy.Kind == mesh.RouterProxy && s.Cluster.Host == "" && c.Field == "spec.ports":
		return s.entrance(svc)
	case s.Proxy.Kind == mesh.RouterProxy && c.Field == "spec.selector":
		if meant := snapshot.NearLabels(s.Proxy.Pod.Labels, svc.Selector); meant != nil {
			return []result.Fix{{Object: svc.Ref, Field: "spec", YAML: "selector: " + snapshot.Flow(meant)}}
		}
	case c.Field == "spec.ports":
		return append(s.protocol(svc), s.redirectTo(svc)...)
	case c.Field == "spec.externalName":
		return s.redirectTo(svc)
	case svc.NodeLocal:
		return []result.Fix{{Object: svc.Ref, Field: "spec", YAML: "internalTrafficPolicy: Cluster"}}
	}
	return nil
}

// entrance lets clients of a gateway in by the port that they call.
func (s *site) entrance(svc *mesh.Service) []result.Fix {
	if merged := s.Gateways(s.Proxy); merged != nil {
		for _, port := range merged.Ports {
			for _, server := range port.Servers {
				written := server.Spec.GetPort()
				if int(written.GetNumber()) != s.Port {
					continue
				}
				return []result.Fix{s.ExposeServer(svc, server, s.Port)}
			}
		}
	}
	return nil
}

// export lets the proxy's namespace see a service.
func (s *site) export(svc *mesh.Service) []result.Fix {
	kept := s.withoutTypos(svc.ExportTo)
	if !svc.Kubernetes {
		if len(kept) < len(svc.ExportTo) {
			return s.replaceExportTo(svc.Ref, kept)
		}
		item := yamltext.Sprintf("- %s", s.Proxy.Namespace)
		if len(svc.ExportTo) == 0 { // the mesh's default no longer counts
			item = "- .\n" + item
		}
		return []result.Fix{{Object: svc.Ref, Field: "spec.exportTo", YAML: item}}
	}
	list := append(kept, s.Proxy.Namespace)
	if len(svc.ExportTo) == 0 {
		list = []string{".", s.Proxy.Namespace}
	}
	return []result.Fix{{Object: svc.Ref, Field: "metadata.annotations", YAML: fmt.Sprintf("%s: %q", exportToAnnotation, strings.Join(list, ","))}}
}

// label makes istiod read a namespace: by the labels of a discoverySelector.
func (s *site) label(namespace string) (out []result.Fix) {
	if s.Proxy.View.Selected(namespace) {
		return nil
	}
	for _, selector := range s.Proxy.View.Config.GetDiscoverySelectors() {
		out = append(out, s.labelFor(namespace, selector)...)
	}
	return out
}

// labelFor gives a namespace the labels that a selector asks for.
func (s *site) labelFor(namespace string, selector *meshconfig.LabelSelector) []result.Fix {
	labels := maps.Clone(selector.GetMatchLabels())
	if labels == nil {
		labels = map[string]string{}
	}
	for _, e := range selector.GetMatchExpressions() {
		if len(e.GetValues()) > 0 && e.GetOperator() == "In" {
			labels[e.GetKey()] = e.GetValues()[0]
		} else if e.GetOperator() == "Exists" {
			labels[e.GetKey()] = "true"
		}
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		lines = append(lines, fmt.Sprintf("%s: %q", name, labels[name]))
	}
	if len(lines) == 0 {
		return nil
	}
	return []result.Fix{{Object: s.namespaceRef(namespace), Field: "metadata.labels", YAML: strings.Join(lines, "\n")}}
}

func (s *site) namespaceRef(name string) result.Ref {
	if ns := s.Proxy.View.Namespaces[name]; ns != nil {
		return ns.Ref()
	}
	return result.Ref{Kind: "Namespace", Name: name}
}

// protocol declares what is spoken to a port.
func (s *site) protocol(svc *mesh.Service) []result.Fix {
	port := s.Cluster.Port
	if port == 0 {
		port = s.Port
	}
	kubernetes, entry := "kubernetes.io/h2c", "GRPC"
	if !s.GRPC {
		kubernetes, entry = "http", "HTTP"
	}
	for i := range svc.Ports {
		field := fmt.Sprintf("spec.ports[%d]", i)
		switch {
		case svc.Ports[i].Number != port || !s.GRPC && !s.HTTP:
		case svc.Kubernetes:
			return []result.Fix{{Object: svc.Ref, Field: field, YAML: "appProtocol: " + kubernetes}}
		default:
			return []result.Fix{{Object: svc.Ref, Field: field, YAML: "protocol: " + entry}}
		}
	}
	return nil
}

// ofSidecar lets the egress listener that is to blame import the host.
func (s *site) ofSidecar(c *result.Cause) []result.Fix {
	found := s.Service(s.Proxy, s.Host)
	index := 0
	if _, err := fmt.Sscanf(c.Field, "spec.egress[%d]", &index); err != nil || found == nil {
		return nil
	}
	host := s.Host
	if snapshot.HasVariable(host) { // the real name is unknown
		host = "*"
	}
	var entries []string
	if s.Alias == "" || s.Known(s.Proxy, s.Host) == nil {
		entries = append(entries, yamltext.Sprintf("- %s", found.Namespace+"/"+host))
	}
	if s.Alias != "" && host != "*" { // istiod matches it against the entries for the target's namespace (SC-13)
		entries = append(entries, yamltext.Sprintf("- %s", found.Namespace+"/"+s.Alias))
	}
	return []result.Fix{{Object: c.Object, Field: fmt.Sprintf("spec.egress[%d].hosts", index), YAML: strings.Join(entries, "\n")}}
}

// ofListeners lets the listeners of a Gateway take routes of all namespaces, or gives those that
// they leave out the labels for which they look.
func (s *site) ofListeners(ref result.Ref) (out []result.Fix) {
	for i := range s.mesh.Snapshot.In(ref.Cluster).Routing {
		o := &s.mesh.Snapshot.In(ref.Cluster).Routing[i]
		spec, isGateway := o.Spec.(*gw.GatewaySpec)
		if !isGateway || o.Ref() != ref {
			continue
		}
		for j, l := range spec.Listeners {
			if l.AllowedRoutes != nil && l.AllowedRoutes.Namespaces != nil && l.AllowedRoutes.Namespaces.Selector != nil {
				out = append(out, s.labelRoutes(ref, l.AllowedRoutes.Namespaces.Selector)...)
				continue
			}
			out = append(out, result.Fix{Object: ref, Field: fmt.Sprintf("spec.listeners[%d].allowedRoutes.namespaces", j), YAML: "from: All"})
		}
	}
	return out
}

// labelRoutes gives the namespaces of routes that a Gateway refuses the labels that a selector asks for.
func (s *site) labelRoutes(gateway result.Ref, selector *metav1.LabelSelector) (out []result.Fix) {
	asked := &meshconfig.LabelSelector{MatchLabels: selector.MatchLabels}
	for _, e := range selector.MatchExpressions {
		asked.MatchExpressions = append(asked.MatchExpressions, &meshconfig.LabelSelectorRequirement{Key: e.Key, Operator: string(e.Operator), Values: e.Values})
	}
	for _, idle := range s.mesh.Idle {
		if idle.By == gateway && idle.Object.Namespace != gateway.Namespace {
			out = append(out, s.labelFor(idle.Object.Namespace, asked)...)
		}
	}
	return out
}

// ofGateway gives a server the name that none has.
func (s *site) ofGateway(c *result.Cause) (out []result.Fix) {
	for _, g := range s.Proxy.View.Gateways {
		if c.Word != NoServer || g.Ref() != c.Object {
			continue
		}
		for i := range g.Spec.GetServers() {
			out = append(out, result.Fix{Object: c.Object, Field: fmt.Sprintf("spec.servers[%d].hosts", i),
				YAML: yamltext.Sprintf("- %s", strings.ToLower(s.Asked))})
		}
	}
	return out
}

// BoundGateways are the Gateways that a proxy serves, "namespace/name".
func (f *Finder) BoundGateways(p *mesh.Proxy) []string {
	if merged := f.Gateways(p); merged != nil {
		return merged.Names
	}
	return nil
}

// Gateways are the servers that a proxy binds; nil: none.
func (f *Finder) Gateways(p *mesh.Proxy) *scope.MergedGateway {
	if p.Kind != mesh.RouterProxy {
		return nil
	}
	return f.ways.Sender(p.View).Scoper().MergedGateway(p)
}

// Unserved reports a gateway that has no server for the name by which a TLS connection comes. The
// names that istiod makes for clusters are not meant for its servers.
func (f *Finder) Unserved(r *follow.Round) bool {
	merged := f.Gateways(r.Proxy)
	if merged == nil || len(r.Call.TLS) == 0 || strings.HasPrefix(r.Call.TLS[0].ServerName, "outbound_.") {
		return false
	}
	return !slices.ContainsFunc(merged.Ports, func(port *scope.MergedPort) bool {
		return slices.ContainsFunc(port.Servers, func(s *scope.Server) bool {
			return s.Port == int(r.Port()) && slices.ContainsFunc(s.SNIHosts(), func(h string) bool { return Covers(h, strings.ToLower(r.Call.TLS[0].ServerName)) })
		})
	})
}
