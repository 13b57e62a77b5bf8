package unseen

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// labelKind marks the keys of Snapshot.Elsewhere that name a Namespace label. Such labels are often set with kubectl,
// so manifests lack them. Snapshot files contain these keys.
const labelKind = "NamespaceLabel"

// InjectionLabel returns the key which records that the sidecars of a namespace are a guess.
func InjectionLabel(namespace string) snapshot.Key {
	return snapshot.Key{Kind: labelKind, Namespace: namespace, Name: "istio-injection"}
}

// NetworkLabel returns the key which records that the installation names a network, but istiod's namespace does not.
func NetworkLabel(namespace string) snapshot.Key {
	return snapshot.Key{Kind: labelKind, Namespace: namespace, Name: "topology.istio.io/network"}
}
