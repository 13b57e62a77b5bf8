package render

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// outsideCache has what the files outside the environments share, because a change can add thousands of them.
// Each path is a source.Path.Key, because the Paths of different calls of Open are not equal. The zero value is ready to use.
type outsideCache struct {
	deployers    map[string]string // see outsideDeployers
	edits        byPath[*outsideEdit]
	gained       map[any]bool // see hasMovedIntoInput
	printed      *printedDocuments
	references   byPath[kustomizationReferences]
	changedUsers map[string][]string
	nearbyUsers  byPath[map[string][]string]
	partlyRead   byPath[bool]
	applications byPath[*newApplication]
	workloads    []document               // see repositoryWorkloads
	gateways     map[source.ID][]document // see gatewayResources
	gatewayHomes sets.Set[string]         // see gatewayNamespaces
	moved        claims                   // see mayBeMovedToUsedNamespace
	istiod       *istiodEdit              // see editedIstiod
}

type byPath[V any] map[string]V

func (m *byPath[V]) get(key string, compute func() V) V {
	if *m == nil {
		*m = byPath[V]{}
	}
	value, isKnown := (*m)[key]
	if !isKnown {
		value = compute()
		(*m)[key] = value
	}
	return value
}
