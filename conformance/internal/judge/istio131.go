//go:build !istio1.32

package judge

import (
	"istio.io/istio/pilot/pkg/config/memory"
	"istio.io/istio/pkg/config/schema/collections"
)

func newUnvalidatedStore() *memory.Controller {
	return memory.NewController(memory.MakeSkipValidation(collections.Pilot))
}
