package suggest

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
)

// invocation has the options of one call, and the report to which its stages add their results.
type invocation struct {
	Options
	ctx    context.Context
	report *Report
}

func newInvocation(ctx context.Context, b *baseline, o Options) *invocation {
	report := &Report{
		APIVersion: result.APIVersion, Kind: KindReport, Bytes: b.current.Audit.Mesh.Totals.Bytes, Gaps: b.current.Audit.Gaps,
		Missing: []MissingHost{}, Proposals: []Proposal{}, Notes: []Note{}, Skipped: []Skipped{}, Warnings: []string{},
		ConfigMapsUnread: livecluster.HasUnreadConfigMaps(b.snap),

		current: b.current, dependencies: b.dependencies,
		inManifests: SidecarKeys(o.Manifests), addOnly: o.AddOnly, hasRequestedLogs: o.AccessLogs, routed: routedHosts(o.Traffic),
	}
	if b.snap.Partial != "" {
		text := "only namespace " + b.snap.Partial + " was read, so the routes and policies of other namespaces are unknown"
		report.Gaps = append(report.Gaps, result.Gap{Kind: result.Unread, All: true, Text: text})
	}
	if slices.ContainsFunc(b.current.Mesh().Views, func(view *mesh.View) bool { return view.Flags.AmbientMultiNetwork }) {
		report.Gaps = append(slices.Clip(report.Gaps), result.Gap{
			Kind: result.Unmodelled, Code: "ambient-multi-network", All: true, Blocks: result.BlocksRequests,
			Text: "AMBIENT_ENABLE_MULTI_NETWORK is true, but suggest does not consider the requests between ambient clusters",
		})
	}
	return &invocation{Options: o, ctx: ctx, report: report}
}

func (r *invocation) skip(subject, reason string) {
	if s := (Skipped{subject, reason}); !slices.Contains(r.report.Skipped, s) {
		r.report.Skipped = append(r.report.Skipped, s)
	}
}

func (r *invocation) block(code result.GapCode, object result.Ref, text string) {
	r.report.Gaps = append(r.report.Gaps,
		result.Gap{Kind: result.Unmodelled, Code: code, Blocks: result.BlocksAll, Object: object, Text: text})
}
