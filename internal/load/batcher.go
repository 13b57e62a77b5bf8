package load

import (
	"context"
	"runtime"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
)

// batchBytes is the text that one goroutine decodes. For a typical manifest, starting a goroutine and growing its stack
// would cost about a quarter as much as decoding it.
const batchBytes = 16 << 10

// batcher decodes documents on all CPUs, several for each goroutine.
type batcher struct {
	ctx     context.Context //nolint:containedctx // ends with the group
	group   *background.Group
	pending []func()
	bytes   int // of the pending documents
}

func newBatcher(ctx context.Context) *batcher {
	group, ctx := background.GroupWithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	return &batcher{ctx: ctx, group: group}
}

func (b *batcher) add(bytes int, decode func()) {
	b.pending = append(b.pending, decode)
	b.bytes += bytes
	if b.bytes >= batchBytes {
		b.start()
	}
}

func (b *batcher) start() {
	batch := b.pending
	b.pending = nil
	b.bytes = 0
	b.group.Try(func() error {
		for _, decode := range batch {
			if b.ctx.Err() != nil {
				return b.ctx.Err()
			}
			decode()
		}
		return nil
	})
}

// wait returns when all documents are decoded, or the context has ended.
func (b *batcher) wait() error {
	b.start()
	return b.group.Err()
}
