package gatewayapi

import (
	"k8s.io/apimachinery/pkg/runtime"
	gw "sigs.k8s.io/gateway-api/apis/v1"
)

// Default fills in what the API server would (GWA-16), as the schemas of the CRDs say
// (sigs.k8s.io/gateway-api, config/crd). What is set stays, empty lists too.
func Default(obj runtime.Object) {
	switch o := obj.(type) {
	case *gw.Gateway:
		defaultGateway(&o.Spec)
	case *gw.ListenerSet:
		for i := range o.Spec.Listeners {
			l := &o.Spec.Listeners[i]
			defaultListener(&l.AllowedRoutes, l.TLS)
		}
	case *gw.HTTPRoute:
		defaultParents(o.Spec.ParentRefs)
		defaultHTTP(&o.Spec)
	case *gw.GRPCRoute:
		defaultParents(o.Spec.ParentRefs)
		defaultGRPC(&o.Spec)
	case *gw.TLSRoute:
		defaultParents(o.Spec.ParentRefs)
		for i := range o.Spec.Rules {
			defaultBackends(o.Spec.Rules[i].BackendRefs)
		}
	case *gw.TCPRoute:
		defaultParents(o.Spec.ParentRefs)
		for i := range o.Spec.Rules {
			defaultBackends(o.Spec.Rules[i].BackendRefs)
		}
	}
}

// fill sets what is not set.
func fill[T any](p **T, value T) {
	if *p == nil {
		*p = &value
	}
}

func defaultParents(refs []gw.ParentReference) {
	for i := range refs {
		fill(&refs[i].Group, gw.GroupName)
		fill(&refs[i].Kind, "Gateway")
	}
}

func defaultBackend(ref *gw.BackendObjectReference) {
	fill(&ref.Group, "")
	fill(&ref.Kind, "Service")
}

func defaultBackends(refs []gw.BackendRef) {
	for i := range refs {
		defaultBackend(&refs[i].BackendObjectReference)
		fill(&refs[i].Weight, 1)
	}
}

func defaultGateway(spec *gw.GatewaySpec) {
	for i := range spec.Addresses {
		fill(&spec.Addresses[i].Type, gw.IPAddressType)
	}
	for i := range spec.Listeners {
		l := &spec.Listeners[i]
		defaultListener(&l.AllowedRoutes, l.TLS)
	}
}

func defaultListener(routes **gw.AllowedRoutes, tls *gw.ListenerTLSConfig) {
	if *routes == nil {
		*routes = &gw.AllowedRoutes{}
	}
	if (*routes).Namespaces == nil {
		(*routes).Namespaces = &gw.RouteNamespaces{}
	}
	fill(&(*routes).Namespaces.From, gw.NamespacesFromSame)
	if tls == nil {
		return
	}
	fill(&tls.Mode, gw.TLSModeTerminate)
	for i := range tls.CertificateRefs {
		fill(&tls.CertificateRefs[i].Group, "")
		fill(&tls.CertificateRefs[i].Kind, "Secret")
	}
}

func defaultHTTP(spec *gw.HTTPRouteSpec) {
	if spec.Rules == nil {
		spec.Rules = []gw.HTTPRouteRule{{}}
	}
	for i := range spec.Rules {
		r := &spec.Rules[i]
		if r.Matches == nil {
			r.Matches = []gw.HTTPRouteMatch{{}}
		}
		for j := range r.Matches {
			m := &r.Matches[j]
			if m.Path == nil {
				m.Path = &gw.HTTPPathMatch{}
			}
			fill(&m.Path.Type, gw.PathMatchPathPrefix)
			fill(&m.Path.Value, "/")
			for k := range m.Headers {
				fill(&m.Headers[k].Type, gw.HeaderMatchExact)
			}
			for k := range m.QueryParams {
				fill(&m.QueryParams[k].Type, gw.QueryParamMatchExact)
			}
		}
		for j := range r.BackendRefs {
			defaultBackend(&r.BackendRefs[j].BackendObjectReference)
			fill(&r.BackendRefs[j].Weight, 1)
		}
		for j := range r.Filters {
			defaultFilter(&r.Filters[j])
		}
	}
}

func defaultFilter(f *gw.HTTPRouteFilter) {
	if f.RequestRedirect != nil {
		fill(&f.RequestRedirect.StatusCode, 302)
	}
	if f.RequestMirror != nil {
		defaultBackend(&f.RequestMirror.BackendRef)
	}
	if f.CORS != nil && f.CORS.MaxAge == 0 {
		f.CORS.MaxAge = 5
	}
}

func defaultGRPC(spec *gw.GRPCRouteSpec) {
	for i := range spec.Rules {
		r := &spec.Rules[i]
		for j := range r.Matches {
			if r.Matches[j].Method != nil {
				fill(&r.Matches[j].Method.Type, gw.GRPCMethodMatchExact)
			}
			for k := range r.Matches[j].Headers {
				fill(&r.Matches[j].Headers[k].Type, gw.GRPCHeaderMatchExact)
			}
		}
		for j := range r.BackendRefs {
			defaultBackend(&r.BackendRefs[j].BackendObjectReference)
			fill(&r.BackendRefs[j].Weight, 1)
		}
		for j := range r.Filters {
			if m := r.Filters[j].RequestMirror; m != nil {
				defaultBackend(&m.BackendRef)
			}
		}
	}
}
