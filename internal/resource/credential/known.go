package credential

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Known is what is known about the credentials behind masks. It is immutable, and nil knows nothing.
//
// After reading manifests or a cluster, it has the values, which must never be printed or stored.
// After reading a snapshot file, it has only the Matches.
type Known struct {
	values  map[string]string // by mask
	granted map[string]bool   // the masks of values that grant access
	matches Matches

	opened         sync.Map // of *openText, by masked text
	plain, escaped func() *strings.Replacer
}

func newKnown(values map[string]string, granted map[string]bool, matches Matches) *Known {
	if len(values)+len(granted)+len(matches) == 0 {
		return nil
	}
	k := &Known{values: maps.Clone(values), granted: maps.Clone(granted), matches: matches}
	k.plain = sync.OnceValue(func() *strings.Replacer { return k.replacer(strings.Clone) })
	k.escaped = sync.OnceValue(func() *strings.Replacer { return k.replacer(escapeJSON) })
	return k
}

func (k *Known) replacer(escape func(string) string) *strings.Replacer {
	var pairs []string
	for _, mask := range longestFirst(k.values) {
		pairs = append(pairs, mask, escape(k.values[mask]))
	}
	return strings.NewReplacer(pairs...)
}

func escapeJSON(text string) string {
	quoted, _ := json.Marshal(text) // a string always has an encoding
	return string(quoted[1 : len(quoted)-1])
}

// longestFirst returns the masks in an order in which none hides a longer one.
func longestFirst(values map[string]string) []string {
	return slices.SortedFunc(maps.Keys(values), func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) })
}

// String keeps the values out of formatted output.
func (k *Known) String() string {
	if k == nil {
		return "no credentials"
	}
	return fmt.Sprint(len(k.values), " credentials")
}

// With returns what k and other know together.
func (k *Known) With(other *Known) *Known {
	switch {
	case k == other, k.includes(other):
		return k
	case other.includes(k):
		return other
	}
	values, granted := map[string]string{}, map[string]bool{}
	for _, part := range []*Known{k, other} {
		maps.Copy(values, part.values)
		maps.Copy(granted, part.granted)
	}
	return newKnown(values, granted, slices.Concat(k.matches, k.missingFrom(other)))
}

func (k *Known) missingFrom(other *Known) Matches {
	return slices.DeleteFunc(slices.Clone(other.matches), func(t *Table) bool { return slices.Contains(k.matches, t) })
}

func (k *Known) includes(other *Known) bool {
	if k == nil || other == nil {
		return other == nil
	}
	for mask := range other.values {
		if k.values[mask] == "" {
			return false
		}
	}
	for mask := range other.granted {
		if !k.granted[mask] {
			return false
		}
	}
	return len(k.missingFrom(other)) == 0
}

// HasGrants reports whether a policy requires a masked value.
func (k *Known) HasGrants() bool { return k != nil && len(k.granted) > 0 }

// HasValues reports whether Reveal can change anything.
func (k *Known) HasValues() bool { return k != nil && len(k.values) > 0 }

// Reveal replaces the masks whose credentials are known.
func (k *Known) Reveal(text string) string {
	if !k.HasValues() {
		return text
	}
	return k.plain().Replace(text)
}

// RevealJSON is like Reveal, for JSON. It returns nil if nothing changes.
func (k *Known) RevealJSON(text []byte) []byte {
	if !k.HasValues() {
		return nil
	}
	revealed := k.escaped().Replace(string(text))
	if revealed == string(text) {
		return nil
	}
	return []byte(revealed)
}
