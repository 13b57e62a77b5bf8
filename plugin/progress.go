package plugin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/report"
)

const progressInterval = 200 * time.Millisecond

// progress shows the current stage of long work on one line of a terminal. The line includes the elapsed time,
// so it also changes during a stage that has nothing to count. It is safe for concurrent use.
type progress struct {
	out io.Writer       // nil if progress is hidden
	ctx context.Context // ends the display

	mu   sync.Mutex
	text string
	stop func() // nil while no stage is shown
}

// enableProgress shows the progress of the running command, if a user is watching.
func (g *global) enableProgress(ctx context.Context) {
	if !g.quiet && terminal(g.streams.ErrOut) {
		g.progress.out = g.streams.ErrOut
		g.progress.ctx = ctx
	}
}

// newProgress ends any earlier stage, because all stages share one line.
func (g *global) newProgress() *progress {
	g.progress.done()
	return &g.progress
}

// proxies returns a function that shows the progress of a prediction, and then the next stage.
func (p *progress) proxies(next string) func(done, total int) {
	return func(done, total int) {
		if done < total {
			p.printf("computing configuration: %d of %d proxies", done, total)
		} else {
			p.printf("%s", next)
		}
	}
}

// printf sets the stage that is shown until done is called.
func (p *progress) printf(format string, args ...any) {
	if p.out == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text = fmt.Sprintf(format, args...)
	if p.stop != nil {
		return
	}
	ctx, cancel := context.WithCancel(p.ctx)
	var drawing background.Group
	drawing.Go(func() { p.draw(ctx) })
	p.stop = func() {
		cancel()
		drawing.Wait()
	}
}

// draw rewrites the line until the context ends, and then removes it.
func (p *progress) draw(ctx context.Context) {
	start := time.Now()
	erase := ""
	for {
		select {
		case <-ctx.Done():
			fmt.Fprint(p.out, erase)
			return
		case <-time.After(progressInterval):
		}
		p.mu.Lock()
		line := fmt.Sprintf("[%.0fs] %s", time.Since(start).Seconds(), report.Clean(p.text))
		p.mu.Unlock()
		erase = eraseLine(p.out)
		fmt.Fprintf(p.out, "%s%.*s", erase, lineWidth(p.out), line)
	}
}

// eraseLine overwrites the line with spaces, because not every terminal interprets escape sequences.
func eraseLine(out io.Writer) string { return "\r" + strings.Repeat(" ", lineWidth(out)) + "\r" }

// lineWidth is the length of the longest line that does not wrap. A wrapped line could not be erased.
func lineWidth(out io.Writer) int { return cmp.Or(terminalWidth(out), minColumns) - 1 }

// done removes the line.
func (p *progress) done() {
	p.mu.Lock()
	stop := p.stop
	p.stop = nil
	p.mu.Unlock()
	if stop != nil {
		stop()
	}
}

func isRegularFile(w io.Writer) bool {
	file, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular()
}

// clearLine removes what is on a terminal's last line.
func clearLine(w io.Writer) {
	if terminal(w) {
		fmt.Fprint(w, eraseLine(w))
	}
}
