package load

import (
	"fmt"
	"net/netip"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// validateIngress refuses what the API server refuses (Kubernetes
// pkg/apis/networking/validation).
func validateIngress(s *networkingv1.IngressSpec) *problem {
	if len(s.Rules) == 0 && s.DefaultBackend == nil {
		return problemf(0, "spec.rules or spec.defaultBackend is required")
	}
	if s.DefaultBackend != nil {
		if p := validateIngressBackend(s.DefaultBackend, "spec.defaultBackend"); p != nil {
			return p
		}
	}
	for i := range s.Rules {
		if p := validateIngressRule(&s.Rules[i], fmt.Sprintf("spec.rules[%d]", i)); p != nil {
			return p
		}
	}
	for i := range s.TLS {
		for j, host := range s.TLS[i].Hosts {
			if p := ingressHost(host, fmt.Sprintf("spec.tls[%d].hosts[%d]", i, j)); p != nil {
				return p
			}
		}
	}
	return nil
}

// ingressHost checks a host name, whose first part may be "*".
func ingressHost(host, field string) *problem {
	check := validation.IsDNS1123Subdomain
	if strings.Contains(host, "*") {
		check = validation.IsWildcardDNS1123Subdomain
	}
	if errs := check(host); len(errs) > 0 {
		return problemf(0, "%s %q: %s", field, host, errs[0])
	}
	return nil
}

func validateIngressRule(r *networkingv1.IngressRule, field string) *problem {
	if r.Host != "" {
		if _, err := netip.ParseAddr(r.Host); err == nil {
			return problemf(0, "%s.host: %q is an IP address, not a host name", field, r.Host)
		}
		if p := ingressHost(r.Host, field+".host"); p != nil {
			return p
		}
	}
	if r.HTTP == nil {
		return nil
	}
	if len(r.HTTP.Paths) == 0 {
		return problemf(0, "%s.http.paths is missing", field)
	}
	for i := range r.HTTP.Paths {
		one := &r.HTTP.Paths[i]
		field := fmt.Sprintf("%s.http.paths[%d]", field, i)
		if p := validateIngressPath(one, field); p != nil {
			return p
		}
		if p := validateIngressBackend(&one.Backend, field+".backend"); p != nil {
			return p
		}
	}
	return nil
}

func validateIngressPath(p *networkingv1.HTTPIngressPath, field string) *problem {
	if p.PathType == nil {
		return problemf(0, "%s.pathType is missing", field)
	}
	literal := false
	switch *p.PathType {
	case networkingv1.PathTypeExact, networkingv1.PathTypePrefix:
		literal = true
	case networkingv1.PathTypeImplementationSpecific:
		if p.Path == "" {
			return nil
		}
	default:
		return problemf(0, "%s.pathType: %q is not one of Exact, Prefix, ImplementationSpecific", field, *p.PathType)
	}
	if !strings.HasPrefix(p.Path, "/") {
		return problemf(0, "%s.path: %q does not start with /", field, p.Path)
	}
	if !literal {
		return nil
	}
	for _, part := range []string{"//", "/./", "/../", "%2f", "%2F"} {
		if strings.Contains(p.Path, part) {
			return problemf(0, "%s.path: %q must not contain %s", field, p.Path, part)
		}
	}
	for _, end := range []string{"/..", "/."} {
		if strings.HasSuffix(p.Path, end) {
			return problemf(0, "%s.path: %q must not end with %s", field, p.Path, end)
		}
	}
	return nil
}

func validateIngressBackend(b *networkingv1.IngressBackend, field string) *problem {
	switch {
	case b.Service == nil && b.Resource == nil:
		return problemf(0, "%s: either service or resource is required", field)
	case b.Service != nil && b.Resource != nil:
		return problemf(0, "%s: service and resource are mutually exclusive", field)
	case b.Service == nil:
		return nil
	}
	s, field := b.Service, field+".service"
	switch errs := validation.IsDNS1123Label(s.Name); {
	case s.Name == "":
		return problemf(0, "%s.name is missing", field)
	case len(errs) > 0:
		return problemf(0, "%s.name %q: %s", field, s.Name, errs[0])
	case s.Port.Name != "" && s.Port.Number != 0:
		return problemf(0, "%s.port: name and number are mutually exclusive", field)
	case s.Port.Number != 0:
		return portRange(s.Port.Number, field+".port.number")
	case s.Port.Name == "":
		return problemf(0, "%s.port: either name or number is required", field)
	}
	if errs := validation.IsValidPortName(s.Port.Name); len(errs) > 0 {
		return problemf(0, "%s.port.name %q: %s", field, s.Port.Name, errs[0])
	}
	return nil
}
