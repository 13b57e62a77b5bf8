package explain

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// request returns the request for the target, and fills in the target's default scheme and port.
func (x *explainer) request() dataplane.Request {
	t := &x.target
	if t.Host == "*" { // how diff reports any host that the mesh does not know
		t.Host = calls.Unknown
	}
	svc := x.serviceCalled()
	if t.Port == 0 && t.Scheme == "" && svc != nil && len(svc.Ports) > 0 {
		t.Port = svc.Ports[0].Number
	}
	if t.Scheme == "" {
		t.Scheme = schemeOf(svc, t.Port)
	}
	if t.Port == 0 && svc != nil && t.Scheme != "http" && t.Scheme != "https" && len(svc.Ports) > 0 && svc.Port(schemePorts[t.Scheme]) == nil {
		t.Port = svc.Ports[0].Number
	}
	t.Port = cmp.Or(t.Port, schemePorts[t.Scheme], 80)
	r := dataplane.Request{
		Source: cmp.Or(x.system, x.pod().Source()), Scheme: dataplane.Scheme(t.Scheme), Host: t.Host, Port: t.Port,
		SNI: t.SNI, Certificate: t.ClientCert, Method: t.Method, Path: t.Path, Header: t.Header,
	}
	if r.Source.External {
		r.Source.Address = t.Client
	}
	if r.Scheme == dataplane.TCP && x.dependencies != nil {
		r.AwaitsGreeting = x.dependencies().AwaitsGreeting(dependency.ClientOf(x.caller.Pod), cmp.Or(x.host, t.Host), t.Port)
	}
	return r
}

// trace returns the paths of the target's request.
func (x *explainer) trace() ([]follow.End, error) { return x.ways.Trace(x.request()) }

func (x *explainer) pod() *dataplane.Pod { return x.ways.Network().PodOf(x.caller) }

// serviceCalled returns the registered service that the target's host resolves to, or nil.
func (x *explainer) serviceCalled() *mesh.Service {
	svc := x.ways.Network().Resolve(x.pod(), x.target.Host, x.target.Port).Registered
	if svc != nil {
		x.host = svc.Host
	}
	return svc
}

// schemeOf returns the scheme for a port of a service, which can be nil.
func schemeOf(svc *mesh.Service, port int) string {
	switch {
	case svc != nil && svc.Port(port) != nil && svc.Port(port).Protocol.IsAuto() &&
		dataplane.ServerFirstProtocol(svc, svc.Port(port)) != "":
		return "tcp"
	case svc != nil && svc.Port(port) != nil:
		return string(dataplane.SchemeOf(svc.Port(port).Protocol))
	case port == 443:
		return "https"
	}
	return "http"
}
