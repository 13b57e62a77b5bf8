package saved

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// credentials codes which masked values match which conditions. It never codes a credential.
func credentials(c *coder, s *snapshot.Snapshot) {
	if c.format < snapshot.MaskedFormat {
		return
	}
	matches := credential.Matches{}
	if !c.reading() {
		matches = s.CredentialMatches()
	}
	patterns := slices.SortedFunc(maps.Keys(matches), func(a, b credential.Pattern) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Text, b.Text))
	})
	list(c, &patterns, func(c *coder, p *credential.Pattern) {
		c.int((*int)(&p.Kind))
		c.text(&p.Text)
		results := matches[*p]
		byName(c, &results, (*coder).bool)
		matches[*p] = results
	})
	if c.reading() {
		s.Credentials = matches.Known()
	}
}

// mask masks what the release that wrote a file did not.
func (m *Mesh) mask() {
	for _, cluster := range m.Snapshot.Clusters() {
		cluster.MaskCredentials()
	}
	for i := range m.Diagnostics {
		m.Diagnostics[i].Text = snapshot.NewMasker().Scrub(m.Diagnostics[i].Text)
	}
}
