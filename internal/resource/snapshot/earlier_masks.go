package snapshot

import (
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// EarlierMasker is like NewMasker, for a format from MaskedFormat up to CurrentMasksFormat.
func EarlierMasker(format int) *credential.Masker {
	return &credential.Masker{Keep: HasVariable, Format: format}
}

// MaskedAs returns a copy of the mesh with the masks of a format before CurrentMasksFormat, and the values behind those masks.
// It serves only to recognize what such a file has stored. No report may be based on it.
func (s *Snapshot) MaskedAs(format int) (*Snapshot, *credential.Known) {
	if format > MaskedFormat {
		out := s
		for name, cluster := range s.Unmasked().Clusters() {
			masked := *cluster
			masked.Gaps = slices.Clone(masked.Gaps)
			masked.maskWith(EarlierMasker(format), EarlierMasker(format))
			out = out.WithCluster(name, &masked)
		}
		return out, out.AllCredentials()
	}
	m := EarlierMasker(MaskedFormat)
	r := rewriter{spec: m.JSON, variable: m.Variable}
	if format < MaskedFormat { // it had only the "x" in configurations
		r.spec = func([]byte) []byte { return nil }
		r.variable = func(name, value string) string {
			masked := m.Variable(name, value)
			return m.Known().Reveal(masked)
		}
	}
	out := s.Unmasked().rewritten(r)
	for _, cluster := range out.Clusters() {
		cluster.Credentials = cluster.Credentials.With(m.Known())
	}
	return out, m.Known()
}

// blankedValue matches the "x" that earlier formats have instead of a value in a configuration.
var blankedValue = regexp.MustCompile(`[:-] ?"?x+["\n]`)

// UpdateMasks replaces the masks of MaskedFormat with the current ones, wherever another mesh has their values.
// It reports whether a configuration still has a value that cannot be compared.
func (s *Snapshot) UpdateMasks(other *Snapshot) (hasBlankedValue bool) {
	_, earlier := other.MaskedAs(MaskedFormat)
	known := s.AllCredentials().With(other.AllCredentials())
	m := EarlierMasker(MaskedFormat)
	configs := map[string]string{} // of the other mesh, by their earlier form
	other.rewritten(rewriter{spec: func([]byte) []byte { return nil }, variable: func(name, value string) string {
		configs[m.Variable(name, known.Reveal(value))] = value
		return value
	}})
	update := func(name, value string) string {
		if !blankedValue.MatchString(value) {
			return earlier.Reveal(value)
		}
		if current, found := configs[m.Variable(name, known.Reveal(value))]; found {
			return current
		}
		hasBlankedValue = true
		return value
	}
	for _, cluster := range s.Clusters() {
		cluster.rewrite(rewriter{spec: earlier.RevealJSON, variable: update})
		cluster.Credentials = known.With(earlier)
		cluster.MaskCredentials()
	}
	return hasBlankedValue
}
