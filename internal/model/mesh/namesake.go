package mesh

import (
	"slices"
	"strings"
)

var environmentWords = []string{
	"dev", "development", "test", "qa", "uat", "sandbox", "preview", "stage", "staging", "stg", "preprod", "prod", "production", "prd",
}

// namesake returns the host of the only Service with the name of an undefined host, or "". Requests must not move to another
// environment, such as staging. Manifests can contain any environment, so only a complete cluster has a namesake.
func (v *View) namesake(host string) string {
	if !v.Whole {
		return ""
	}
	name, rest, _ := strings.Cut(host, ".")
	namespace, _, _ := strings.Cut(rest, ".")
	var found *Service
	for _, svc := range v.Services {
		if !svc.Kubernetes || svc.Name != name {
			continue
		}
		if found != nil && found.Host != svc.Host {
			return ""
		}
		found = svc
	}
	if found == nil || found.Namespace != namespace && v.isOtherEnvironment(found.Namespace, namespace) {
		return ""
	}
	return found.Host
}

// isOtherEnvironment reports whether a namespace seems to be another environment than own, by its name or by its Services.
func (v *View) isOtherEnvironment(namespace, own string) bool {
	environment, application := splitEnvironment(namespace)
	ownEnvironment, ownApplication := splitEnvironment(own)
	if environment != ownEnvironment && (environment != "" || application == ownApplication) {
		return true
	}
	return slices.ContainsFunc(v.Services, func(svc *Service) bool {
		return svc.Kubernetes && svc.Namespace == namespace && v.Service(v.KubernetesHost(svc.Name, own), own) != nil
	})
}

// splitEnvironment divides a name such as "shop-dev2" into "dev2" and "shop".
func splitEnvironment(namespace string) (environment, application string) {
	for word := range strings.SplitSeq(namespace, "-") {
		if slices.Contains(environmentWords, strings.TrimRight(word, "0123456789")) {
			environment += word
		} else {
			application += word
		}
	}
	return environment, application
}
