// Package gitcache keeps the output of Git during one command, because each environment and trial reads the same revisions.
package gitcache

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// maxBytes limits the output that is kept.
const maxBytes = 16 << 20

type cache struct {
	outputs sync.Map // from string to output
	bytes   atomic.Int64
}

type output struct {
	data []byte
	err  error
}

type contextKey struct{}

// With adds an empty cache to a context. The repository must not change while the context is in use.
func With(ctx context.Context) context.Context { return context.WithValue(ctx, contextKey{}, &cache{}) }

// Get calls read, unless the context's cache has the key. The caller may modify the result.
func Get(ctx context.Context, key string, read func() ([]byte, error)) ([]byte, error) {
	c, ok := ctx.Value(contextKey{}).(*cache)
	if !ok || edits.NoShortcuts {
		return read()
	}
	entry, _ := c.outputs.Load(key)
	if known, found := entry.(output); found {
		return slices.Clone(known.data), known.err
	}
	data, err := read()
	if ctx.Err() == nil && c.bytes.Add(int64(len(data))) <= maxBytes {
		c.outputs.Store(key, output{slices.Clone(data), err})
	}
	return data, err
}
