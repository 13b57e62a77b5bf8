package sandbox

import (
	"context"
	"fmt"
	"os"
	"time"
)

// watchResidentMemory aborts a request whose process exceeds the memory limit. The child's own check cannot run
// during one large copy, which Go does not preempt. On systems without /proc, only the child's check applies.
func watchResidentMemory(ctx context.Context, pid int, abort context.CancelCauseFunc) {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
		var totalPages, residentPages int
		if err == nil {
			_, err = fmt.Sscan(string(text), &totalPages, &residentPages)
		}
		if err != nil {
			return
		}
		if residentPages > maxMemory/os.Getpagesize() {
			abort(ErrMemory)
			return
		}
	}
}
