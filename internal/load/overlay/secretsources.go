package overlay

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// secretSources returns the Secret sources of the mesh, with those of the files on top.
func (l *laying) secretSources() []snapshot.SecretSource {
	key := func(s snapshot.SecretSource) snapshot.Key {
		return snapshot.Key{Kind: s.Object.Kind, Namespace: s.Object.Namespace, Name: s.Object.Name}
	}
	replaced := map[snapshot.Key]bool{}
	for _, s := range slices.Concat(l.files.SecretSources, l.revisions.baseSecretSources) {
		replaced[key(s)] = true
	}
	kept := slices.DeleteFunc(slices.Clone(l.base.SecretSources), func(s snapshot.SecretSource) bool {
		return replaced[key(s)] || l.given[key(s)] || l.goneNamespaces[s.Object.Namespace]
	})
	return append(kept, l.files.SecretSources...)
}
