// Package gitcache keeps the output of Git and the files of the working tree during one command,
// because each environment and trial reads the same revisions.
package gitcache

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

const (
	// maxBytes limits what each table keeps.
	maxBytes = 32 << 20
	// EntryBytes is about the memory of one cached result or directory entry, apart from any content.
	EntryBytes = 256
)

type cache struct{ outputs, files table }

type table struct {
	results sync.Map // from a key to a result
	bytes   atomic.Int64
}

type result[T any] struct {
	value T
	err   error
}

type contextKey struct{}

// With adds an empty cache to a context. The repository must not change while the context is in use, unless ForgetFiles follows.
func With(ctx context.Context) context.Context { return context.WithValue(ctx, contextKey{}, &cache{}) }

// cacheOf returns an empty cache if nothing may be kept.
func cacheOf(ctx context.Context) *cache {
	if c, ok := ctx.Value(contextKey{}).(*cache); ok && !edits.NoShortcuts {
		return c
	}
	return &cache{}
}

// Get calls read, unless the context's cache has the key. The caller may modify the result.
func Get(ctx context.Context, key string, read func() ([]byte, error)) ([]byte, error) {
	data, err := load(ctx, &cacheOf(ctx).outputs, key, func() ([]byte, int, error) {
		data, err := read()
		return data, len(data), err
	})
	return slices.Clone(data), err
}

// Access identifies an operation on a path of the working tree.
type Access struct{ Operation, Root, Name string }

// File calls read, unless the context's cache has the result of the access. The caller must not modify the result.
func File[T any](ctx context.Context, access Access, read func() (value T, bytes int, err error)) (T, error) {
	return load(ctx, &cacheOf(ctx).files, access, read)
}

// ForgetFiles must follow anything that can write to the working tree.
func ForgetFiles(ctx context.Context) {
	files := &cacheOf(ctx).files
	files.results.Clear()
	files.bytes.Store(0)
}

func load[T any](ctx context.Context, t *table, key any, read func() (T, int, error)) (T, error) {
	entry, _ := t.results.Load(key)
	if known, found := entry.(result[T]); found {
		return known.value, known.err
	}
	value, bytes, err := read()
	if ctx.Err() == nil && t.bytes.Add(int64(EntryBytes+bytes)) <= maxBytes {
		t.results.Store(key, result[T]{value, err})
	}
	return value, err
}
