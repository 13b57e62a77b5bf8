// Package xdslist searches the lists of xDS resources in a prediction, which are sorted by name.
package xdslist

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Find returns the first resource with a name, or nil.
func Find(list []*result.Resource, name string) *result.Resource {
	i, found := slices.BinarySearchFunc(list, name, func(r *result.Resource, name string) int { return strings.Compare(r.Name, name) })
	if !found {
		return nil
	}
	return list[i]
}
