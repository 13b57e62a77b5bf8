package suggest

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// earlierPrefix starts each line of a replaced Sidecar. The rollback commands in docs/getting-started.md depend on it.
const earlierPrefix = "#< "

// replaced is a Sidecar before a proposal, with the values that its manifest must not show.
type replaced struct {
	sidecar sidecar
	secrets delivery.Secrets
}

// rememberReplaced gives each proposal the Sidecar that it replaces, unless that Sidecar stays in a file that the user maintains.
func (p *proposer) rememberReplaced(proposals []Proposal) {
	existing := p.existingSidecars()
	for i := range proposals {
		s := &proposals[i].sidecar
		current := snapshot.Find(p.config().Sidecars, s.Key())
		if current == nil || p.Destination.has(s) || p.Destination == nil && existing.isAuthored(s) {
			continue
		}
		earlier := *current
		if annotations, isKnown := existing.annotationsOf(s); isKnown {
			earlier.Annotations = annotations
		}
		proposals[i].earlier = &replaced{earlier, p.Secrets}
	}
}

// comment returns the manifest as a comment, or "" for nil.
func (r *replaced) comment() (string, error) {
	if r == nil {
		return "", nil
	}
	root, err := manifestNode(&r.sidecar)
	if err != nil {
		return "", err
	}
	text, err := encodeManifest(root)
	if err != nil {
		return "", err
	}
	var comment strings.Builder
	comment.WriteString("# To roll back, restore the Sidecar that this one replaces:\n")
	for line := range strings.Lines("---\n" + r.secrets.Redact(text)) {
		comment.WriteString(earlierPrefix + line)
	}
	return comment.String(), nil
}
