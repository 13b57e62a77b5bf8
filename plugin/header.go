package plugin

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/plugin/internal/livereport"
)

// printHeader starts the report with what was read.
func (g *global) printHeader(sources ...settings.Sources) {
	g.header.Sources = sources
	g.printBeforeReport(g.header.Print)
}

// warnOfOmissions states which parts of a cluster were not read. It precedes the header.
func (g *global) warnOfOmissions(snap *snapshot.Snapshot) {
	g.printBeforeReport(func(p *textui.Printer) { livereport.Omissions(p, snap, g.withConnection("kubectl mesh-audit rbac")) })
}

// printBeforeReport writes to standard error if standard output is for programs.
func (g *global) printBeforeReport(write func(*textui.Printer)) {
	var text strings.Builder
	out := g.streams.ErrOut
	p := textui.New(&text, 0, false)
	if printsText(g.command) {
		out = g.streams.Out
		p = textui.New(&text, g.width(), g.colored())
	} else if g.quiet {
		return
	}
	write(p)
	g.incomplete = g.incomplete || p.IsIncomplete() && printsText(g.command)
	_, isRepeated := g.told.LoadOrStore(text.String(), true)
	if !isRepeated { // diff can read its input several times
		g.progress.done()
		fmt.Fprint(out, text.String())
	}
}

// isFromCluster also recognizes the snapshot of a cluster whose pods could not be read.
func isFromCluster(snap *snapshot.Snapshot) bool {
	return livecluster.IsSourceOf(snap) || livecluster.IsUnread(snap.Gaps, "Pod")
}
