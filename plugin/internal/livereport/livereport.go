// Package livereport describes what was read of a cluster, and writes the roles for reading that cluster.
package livereport

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Cluster names the cluster that was read, and notes if it runs no istiod.
func Cluster(contextName string, s *snapshot.Snapshot) string {
	text := "context " + contextName
	switch {
	case livecluster.LacksIstio(s):
		text += " (Istio is not installed)"
	case livecluster.HasExternalIstiod(s):
		text += " (managed or external control plane: istiod does not run in this cluster)"
	}
	return text
}

// Omissions states which parts of the cluster were not read, if any. rbacCommand is the command that prints the roles.
func Omissions(p *textui.Printer, s *snapshot.Snapshot, rbacCommand string) {
	var forbidden, failed []result.Gap
	for _, gap := range s.Gaps {
		switch {
		case gap.Kind != result.Unread || gap.Object.Source.File != "":
		case gap.Code == livecluster.Forbidden:
			forbidden = append(forbidden, gap)
		default:
			failed = append(failed, gap)
		}
	}
	const consequence = ". The results can be wrong."
	if len(forbidden) > 0 {
		p.Headline(textui.Warning, textui.Incomplete, "you cannot read "+livecluster.DescribeKinds(forbidden)+consequence)
		p.Code("To print the roles that you need, run: " + rbacCommand)
	}
	if s.Partial == "" && slices.ContainsFunc(forbidden, func(g result.Gap) bool { return g.Object.Kind == "Pod" }) {
		p.Text("If you have access to only one namespace, use --only-namespace.")
	}
	if len(failed) > 0 {
		p.Headline(textui.Warning, textui.Incomplete, livecluster.DescribeKinds(failed)+" could not be read completely"+consequence)
	}
	if s.Partial != "" {
		p.Headline(textui.Warning, "PARTIAL:", "only namespace "+s.Partial+" was read. Resources in other namespaces are missing.")
	}
}
