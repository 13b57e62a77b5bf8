package mesh

import (
	"net/url"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// KeylessHost is the host of a jwksUri that only a Service could have, and none has: istiod gets no
// keys there; empty: it may. meant is a host that seems to be meant. known: the Service is not
// elsewhere either.
func (v *View) KeylessHost(uri string) (host, meant string, known bool) {
	u, err := url.Parse(uri)
	if err != nil {
		return "", "", false
	}
	if host = u.Hostname(); strings.HasSuffix(host, ".svc") {
		host += "." + v.Domain
	}
	if !v.OfCluster(host) || len(v.ServicesByHost(host)) > 0 {
		return "", "", false
	}
	meant = v.Nearest(host)
	return host, meant, meant != "" || v.Whole || v.isInWrongNamespace(host) // who checks tokens and who issues them are often apart
}

// isInWrongNamespace reports whether the input declares a host's namespace with its Services, and has the name only in another one.
func (v *View) isInWrongNamespace(host string) bool {
	name, rest, _ := strings.Cut(host, ".")
	namespace, _, _ := strings.Cut(rest, ".")
	manifest := v.Namespaces[namespace]
	if manifest == nil || manifest.Implied || manifest.Placeholder() || manifest.Annotations[snapshot.AssumedAnnotation] != "" {
		return false
	}
	hasName := func(svc *Service) bool { return svc.Kubernetes && svc.Name == name }
	isInNamespace := func(svc *Service) bool { return svc.Kubernetes && svc.Namespace == namespace }
	return slices.ContainsFunc(v.Services, hasName) && slices.ContainsFunc(v.Services, isInNamespace)
}

// OfCluster reports a name that only the cluster's DNS has, or would have if its end were right.
func (v *View) OfCluster(host string) bool {
	_, domain, isService := strings.Cut(host, ".svc.")
	return isService && snapshot.Nearly(domain, v.Domain)
}

// Nearest returns the host that an undefined host is a typo of, or else that of a Service with the same name in another namespace.
// It returns "" if there is neither.
func (v *View) Nearest(host string) string {
	for _, svc := range v.Services {
		if snapshot.Nearly(svc.Host, host) {
			return svc.Host
		}
	}
	return v.namesake(host)
}
