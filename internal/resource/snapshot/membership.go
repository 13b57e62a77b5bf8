package snapshot

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// These annotations record the installation settings that join a cluster to a mesh. They are on the istiod Deployment that is
// derived from those settings or, for the remote profile, on the injection webhook.
const (
	RoleAnnotation           = membershipPrefix + "role"
	ClusterIDAnnotation      = membershipPrefix + "id"
	NetworkAnnotation        = membershipPrefix + "network"
	PrimaryAddressAnnotation = membershipPrefix + "primary-address"
	CAAddressAnnotation      = membershipPrefix + "ca-address"
	ConfigClusterAnnotation  = membershipPrefix + "config"

	membershipPrefix = "mesh-audit/cluster-"
)

// The values of RoleAnnotation.
const (
	RolePeer     = "peer"     // a primary with a mesh ID, a cluster name and a network
	RoleExternal = "external" // a primary that also serves remote clusters (global.externalIstiod)
	RoleRemote   = "remote"   // uses the istiod of another cluster
)

func isMembershipAnnotation(key string) bool { return strings.HasPrefix(key, membershipPrefix) }

// Membership is what a cluster's installation declares about its place in the mesh. Fields are empty if unknown.
type Membership struct {
	Object         result.Ref // declares the role
	Role           string
	ClusterID      string
	PrimaryAddress string
	CAAddress      string            // empty if istiod is the CA
	ConfigCluster  bool              // an external istiod reads its Istio resources from this cluster
	Networks       map[string]string // of injected proxies, by revision
}

// Membership returns the settings that join the snapshot's own cluster to the mesh.
func (s *Snapshot) Membership() Membership {
	out := Membership{Networks: map[string]string{}}
	read := func(m *Meta) {
		if role := m.Annotations[RoleAnnotation]; role != "" && out.Role != RoleExternal {
			out.Object, out.Role = m.Ref(), role
		}
		out.ClusterID = cmp.Or(out.ClusterID, m.Annotations[ClusterIDAnnotation])
		out.PrimaryAddress = cmp.Or(out.PrimaryAddress, m.Annotations[PrimaryAddressAnnotation])
		out.CAAddress = cmp.Or(out.CAAddress, m.Annotations[CAAddressAnnotation])
		out.ConfigCluster = out.ConfigCluster || m.Annotations[ConfigClusterAnnotation] == "true"
		out.Networks[m.Labels["istio.io/rev"]] = cmp.Or(out.Networks[m.Labels["istio.io/rev"]], m.Annotations[NetworkAnnotation])
	}
	for i := range s.Istiods {
		read(&s.Istiods[i].Meta)
		for _, e := range s.Istiods[i].Env {
			if e.Name == "CLUSTER_ID" {
				out.ClusterID = cmp.Or(out.ClusterID, e.Value)
			}
		}
	}
	for i := 0; len(s.Istiods) == 0 && i < len(s.Webhooks); i++ {
		read(&s.Webhooks[i].Meta)
	}
	return out
}

// RemoteSecrets returns the manifests that give istiod access to other clusters. A snapshot has only a gap for each of them.
func (s *Snapshot) RemoteSecrets() (secrets []result.Ref) {
	for _, gap := range s.Gaps {
		kind, _, _ := strings.Cut(gap.Object.Kind, ".")
		// A counted gap is about a manifest that is no longer deployed.
		if gap.Kind == result.Assumed && !gap.Counted && (kind == "Secret" || kind == "SealedSecret" || kind == "ExternalSecret") {
			secrets = append(secrets, gap.Object)
		}
	}
	return secrets
}
