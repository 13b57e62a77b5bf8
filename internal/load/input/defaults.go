package input

import (
	"context"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// setDefaults supplies the functions that only the commands set.
func (o *Options) setDefaults() {
	if o.Loaded == nil {
		o.Loaded = func(*load.Result) {}
	}
	if o.Notef == nil {
		o.Notef = func(string, ...any) {}
	}
	if o.Live == nil {
		o.Live = func(context.Context) (*snapshot.Snapshot, error) {
			return nil, misuse("the library cannot read a cluster. Name manifests, a Git revision or a snapshot file")
		}
	}
}
