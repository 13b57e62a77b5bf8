package lint

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

var sidecarCutsUsedHost = &Rule{
	ID: "MA3008", Name: "sidecar-cuts-used-host", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Sidecar", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		p.forgotten()
		for _, o := range p.omittedHosts() {
			if o.Kind != dependency.Observed && o.Kind != dependency.Proxy {
				continue
			}
			if o.Kind == dependency.Proxy && !o.Source.IsZero() && p.definesService(p.Proxy(o.group).View, o.Host) {
				continue // MA1032 and MA3010 report the hosts that filters call
			}
			f := p.omission(o.group, o.Host)
			f.Object = cmp.Or(f.Object, o.sidecar)
			f.Cause = "The traffic data shows requests from " + o.client + " to this host."
			if o.Kind == dependency.Proxy {
				f.Severity = result.SeverityError
				f.Symptom = o.Callout.Consequence()
				f.Cause = "The proxy itself connects to this host, for the " + o.Reason() + "."
			}
			reported := p.Report(f, o.group)
			reported.acknowledged = o.Excuse == dependency.Acknowledged
			if o.Kind == dependency.Proxy {
				reported.providerHost = o.Host
			}
		}
	},
}

// forgotten tells of hosts elsewhere for which a namespace has routes of its own, for itself alone, and
// which no Sidecar there lets in.
func (p *Pass) forgotten() {
	for view, vs := range p.written() {
		private := len(vs.Spec.GetExportTo()) > 0 && !slices.ContainsFunc(vs.Spec.GetExportTo(), func(to string) bool { return to != "." && to != vs.Namespace })
		if !private || !forSidecars(vs) || !p.forOthers(view, vs) {
			continue
		}
		groups := p.groupsIn(vs.Namespace)
		for _, host := range vs.Spec.GetHosts() {
			if slices.ContainsFunc(groups, func(g *result.Group) bool { return p.leadsToHost(p.Audit.ScopeByID(g.Scope), host) }) {
				continue
			}
			for _, g := range groups {
				f := p.omission(g, host)
				if f.Severity == result.SeverityError && !f.Object.IsZero() {
					f.Severity = result.SeverityWarning
					f.Cause = refText(vs.Ref()) + " defines routes to this host for clients in this namespace."
					p.Report(f, g)
				}
			}
		}
	}
}

// siteOf describes a request to the first port of a service.
func siteOf(at *mesh.Proxy, svc *mesh.Service) cause.Site {
	port := svc.Ports[0].Number
	cluster := envoy.ParseClusterName(envoy.OutboundCluster(port, "", svc.Host))
	return cause.Site{Proxy: at, Cluster: cluster, Host: svc.Host, Port: port, HTTP: true}
}

// leadsToHost reports that a route or filter chain of a scope leads to a host: a Sidecar may leave it out,
// and have its clusters by the routes of others.
func (p *Pass) leadsToHost(s *result.Scope, host string) bool {
	if p.ledHosts[s] == nil {
		p.ledHosts[s] = map[string]bool{}
		for cluster := range p.leads(s) {
			if i := strings.LastIndexByte(cluster, '|'); i >= 0 {
				p.ledHosts[s][cluster[i+1:]] = true
			}
		}
	}
	return p.ledHosts[s][host]
}

// callTo is an ordinary call to the first port of a service.
func callTo(at *mesh.Proxy, svc *mesh.Service) calls.Call {
	port := svc.Ports[0]
	c := calls.Call{
		Source:      netip.AddrPortFrom(follow.Address(at.IPs), 40000),
		Destination: netip.AddrPortFrom(follow.Resolve(at, svc, port.Number), uint16(port.Number)),
		Authority:   svc.Host, Method: "GET", Path: "/",
	}
	switch {
	case port.Protocol.IsTLS():
		c.TLS = []calls.TLS{{ServerName: svc.Host}}
	case port.Protocol.IsHTTP() || port.Protocol.IsAuto():
		c.Protocol = calls.HTTP1
	}
	return c
}
