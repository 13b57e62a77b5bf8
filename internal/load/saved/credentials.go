package saved

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// credentials codes which masked values match which conditions. It never codes a credential.
func credentials(c *coder, s *snapshot.Snapshot) {
	var matches credential.Matches
	switch {
	case c.format < snapshot.MaskedFormat:
		s.HasEarlierMasks = true
	case c.format == snapshot.MaskedFormat:
		s.HasEarlierMasks = true
		list(c, (*[]*credential.Table)(&matches), tableOfFormat19)
	default:
		c.row(&s.HasEarlierMasks)
		if !c.reading() {
			matches = s.CredentialMatches()
		}
		list(c, (*[]*credential.Table)(&matches), func(c *coder, t **credential.Table) {
			if c.reading() {
				*t = &credential.Table{Matched: map[credential.Pattern][]string{}}
			}
			matchTable(c, *t)
		})
	}
	if c.reading() {
		s.Credentials = matches.Known()
	}
}

func matchTable(c *coder, t *credential.Table) {
	list(c, &t.Values, (*coder).word)
	patterns := slices.SortedFunc(maps.Keys(t.Matched), func(a, b credential.Pattern) int {
		order := cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Text, b.Text))
		return cmp.Or(order, cmp.Compare(strconv.FormatBool(a.IgnoresCase), strconv.FormatBool(b.IgnoresCase)))
	})
	list(c, &patterns, func(c *coder, p *credential.Pattern) {
		c.int((*int)(&p.Kind))
		c.word(&p.Text)
		c.bool(&p.IgnoresCase)
		matched := t.Matched[*p]
		list(c, &matched, (*coder).word)
		t.Matched[*p] = matched
	})
}

// tableOfFormat19 reads one pattern with all its results.
func tableOfFormat19(c *coder, t **credential.Table) {
	var p credential.Pattern
	var results map[string]bool
	c.int((*int)(&p.Kind))
	c.text(&p.Text)
	byName(c, &results, (*coder).bool)
	values := slices.Sorted(maps.Keys(results))
	matched := slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !results[value] })
	*t = &credential.Table{Values: values, Matched: map[credential.Pattern][]string{p: matched}}
}

// mask masks what the release that wrote a file did not.
func (m *Mesh) mask() {
	for _, cluster := range m.Snapshot.Clusters() {
		cluster.MaskCredentials()
		maskSources(cluster)
	}
	if m.Manifests != nil {
		for i := range m.Manifests.Releases { // the name of a remote Kustomize resource is its URL
			r := &m.Manifests.Releases[i]
			r.Name = credential.MaskURLs(r.Name)
		}
	}
	for i := range m.Diagnostics {
		m.Diagnostics[i].Text = snapshot.NewMasker().Scrub(m.Diagnostics[i].Text)
	}
}

// maskSources masks what a snapshot has of the charts and remote resources that were not rendered.
func maskSources(s *snapshot.Snapshot) {
	for i := range s.Gaps {
		effect.EditGap(&s.Gaps[i], credential.MaskURLs)
	}
	for _, key := range slices.Collect(maps.Keys(s.Elsewhere)) {
		if key.Kind == release.ChartRoute {
			delete(s.Elsewhere, key)
			key.Name = release.MaskHost(key.Name)
			s.Elsewhere[key] = true
		}
	}
}
