package input

import (
	"bytes"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// maskReport gives an earlier saved report the current masks, and returns its credentials. The digests stay as they are.
// other is the mesh that it is compared with, and can be nil.
func maskReport(report *result.Audit, other *snapshot.Snapshot) *credential.Known {
	if report == nil {
		return nil
	}
	for i := range report.Gaps { // they can have the URL of a chart repository
		effect.EditGap(&report.Gaps[i], credential.MaskURLs)
	}
	if report.ObjectsFormat >= snapshot.CurrentMasksFormat {
		return nil
	}
	m := snapshot.NewMasker()
	var earlier *credential.Known
	if other != nil {
		_, earlier = other.MaskedAs(max(report.ObjectsFormat, snapshot.MaskedFormat))
		m.Granted = other.AllCredentials()
	}
	for i := range report.Objects {
		o := &report.Objects[i]
		if !snapshot.CanHaveCredentials(o.Kind) && !bytes.Contains(o.Content, []byte(credential.ProxyConfigAnnotation)) {
			continue
		}
		if revealed := earlier.RevealJSON(o.Content); revealed != nil {
			o.Content, o.UnmaskedDigest = revealed, o.Digest
		}
		if masked := m.JSON(o.Content); masked != nil {
			o.Content, o.UnmaskedDigest = masked, o.Digest
		}
	}
	scrub := func(about result.Ref, text *string) {
		if snapshot.CanHaveCredentials(about.Kind) {
			*text = m.Scrub(*text)
		}
	}
	for i := range report.Reasons {
		scrub(report.Reasons[i].Object, &report.Reasons[i].Text)
	}
	for i := range report.Gaps {
		scrub(report.Gaps[i].Object, &report.Gaps[i].Text)
	}
	for i := range report.Diagnostics {
		scrub(report.Diagnostics[i].Object, &report.Diagnostics[i].Text)
	}
	return m.Known()
}

// shareCredentials tells each side what the other knows, because a request from the rules of one is also traced through the other.
// A value that a policy of either side requires is masked on both.
func shareCredentials(base, head *Mesh) {
	var known *credential.Known
	for _, pair := range [][2]*Mesh{{base, head}, {head, base}} {
		m, other := pair[0], pair[1].Snapshot
		known = known.With(maskReport(m.Report, other))
		if m.Snapshot == nil {
			continue
		}
		if m.Snapshot.HasEarlierMasks && other != nil && m.Snapshot.UpdateMasks(other) && m.savedIn != "" {
			m.Snapshot.Gaps = append(slices.Clip(m.Snapshot.Gaps), effect.SaveAgain(m.savedIn))
		}
		known = known.With(m.Snapshot.AllCredentials())
	}
	for _, m := range []*Mesh{base, head} {
		if m.Snapshot == nil || known == nil {
			continue
		}
		for _, cluster := range m.Snapshot.Clusters() {
			cluster.Credentials = known
			if known.HasGrants() {
				cluster.MaskCredentials()
			}
		}
	}
}
