package input

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maskReport masks a saved report from before snapshot.MaskedFormat, and returns its credentials. The digests stay as they are.
func maskReport(report *result.Audit) *credential.Known {
	if report == nil || report.ObjectsFormat >= snapshot.MaskedFormat {
		return nil
	}
	m := snapshot.NewMasker()
	for i := range report.Objects {
		o := &report.Objects[i]
		if !snapshot.CanHaveCredentials(o.Kind) {
			if text := m.Variable("", string(o.Content)); text != string(o.Content) {
				o.Content, o.UnmaskedDigest = []byte(text), o.Digest
			}
		} else if masked := m.JSON(o.Content); masked != nil {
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
func shareCredentials(base, head *Mesh) {
	var known *credential.Known
	for _, m := range []*Mesh{base, head} {
		known = known.With(maskReport(m.Report))
		if m.Snapshot != nil {
			known = known.With(m.Snapshot.AllCredentials())
		}
	}
	for _, m := range []*Mesh{base, head} {
		if m.Snapshot != nil && known != nil {
			m.Snapshot.Credentials = known
		}
	}
}
