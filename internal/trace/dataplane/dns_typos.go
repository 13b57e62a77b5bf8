package dataplane

import (
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// MistypedService returns the Service that a host would name, except for a typo in its namespace or in the cluster's domain.
// It returns nil for a host in a public domain.
func (n *Network) MistypedService(client *Pod, host string) *Service {
	name, rest, _ := strings.Cut(strings.ToLower(host), ".")
	namespace, domain, isQualified := strings.Cut(rest, ".")
	x := n.In(client.Cluster).services()
	var meant *Service
	switch {
	case isQualified:
		if domain == client.view.Domain || snapshot.Nearly(domain, "svc."+client.view.Domain) {
			meant = x.byName[objectName{namespace, name}]
		}
	case !slices.Contains(privateDomains, namespace) && !isPublicDomain(host):
		for other := range x.namespaces {
			svc := x.byName[objectName{other, name}]
			if svc != nil && snapshot.Nearly(other, namespace) && (meant == nil || other < meant.Namespace) {
				meant = svc
			}
		}
	}
	if meant == nil || isPublicDomain(host) {
		return nil
	}
	return meant
}

func isPublicDomain(host string) bool {
	_, topLevel := cutLastLabel(host)
	_, isPublic := publicsuffix.PublicSuffix(topLevel)
	return isPublic
}
