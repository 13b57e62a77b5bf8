package snapshot

import "github.com/mesh-audit/mesh-audit/audit/result"

// SecretSource is a manifest that defines a Secret or makes a controller create it, such as a cert-manager Certificate.
// It contains only names, and is never read from a cluster.
type SecretSource struct {
	Object result.Ref
	Secret string // the name
	// AnyNamespace is true if the manifests do not determine the namespace, or a controller copies the Secret to other namespaces.
	AnyNamespace bool
	DNSNames     []string // of a Certificate; empty if unknown
}
