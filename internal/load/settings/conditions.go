package settings

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

const failOnKey = "fail-on"

// ConditionSource locates the fail-on setting of a check. It is zero if --fail-on replaces the setting.
type ConditionSource struct {
	File        string   // the settings file that the change can edit
	Environment string   // in that file; empty for the top level
	Base        []string // the setting before the change
}

func (c *comparison) conditionSource(environment string, typed map[string]bool) ConditionSource {
	if typed[failOnKey] {
		return ConditionSource{}
	}
	source := ConditionSource{File: c.Check.Name, Environment: environment, Base: c.Base.values[failOnKey]}
	if c.fromBase || c.Head.checkout != "" {
		source.File = c.Head.Name
	}
	return source
}

// Conditions returns the items of the fail-on setting that applies to an environment, or to the top level if the name is empty.
func (f File) Conditions(environment string) (conditions []string) {
	values := f.values[failOnKey]
	if own := f.environments[environment]; own != nil && own.values[failOnKey] != nil {
		values = own.values[failOnKey]
	}
	for _, value := range values {
		for condition := range strings.SplitSeq(value, ",") {
			conditions = append(conditions, strings.TrimSpace(condition))
		}
	}
	return conditions
}

// Editor changes the conditions in a settings file, and keeps every other byte. Its File has the edited settings.
type Editor struct {
	File
	raw     []byte
	watched *userfile.Watched
}

// Edit reads a settings file from disk.
func Edit(name string) (*Editor, error) {
	watched, err := userfile.Watch(name)
	if err != nil {
		return nil, err
	}
	raw, err := userfile.ReadRaw(nil, name, userfile.Settings)
	if err != nil {
		return nil, err
	}
	file, err := parseRaw(name, raw)
	return &Editor{File: file, raw: raw, watched: watched}, err
}

func parseRaw(name string, raw []byte) (File, error) {
	text, err := userfile.Decode(raw)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", name, err)
	}
	return Parse(name, text)
}

// ReplaceCondition edits one condition of an environment, wherever that environment inherits it from.
// It returns false if the file spells the condition with escapes or line breaks.
func (e *Editor) ReplaceCondition(environment, old, replacement string) bool {
	from := e.encode(old)
	to := e.encode(replacement)
	before := e.Conditions(environment)
	// The parser shows which occurrence is the setting, and not a comment or the condition of another environment.
	for offset := range e.raw {
		if !bytes.HasPrefix(e.raw[offset:], from) {
			continue
		}
		raw := slices.Concat(e.raw[:offset], to, e.raw[offset+len(from):])
		file, err := parseRaw(e.Name, raw)
		if err == nil && count(file.Conditions(environment), old) < count(before, old) {
			e.File = file
			e.raw = raw
			return true
		}
	}
	return false
}

func count(list []string, item string) int {
	return len(slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other != item }))
}

// encode converts a word to the file's encoding, which Edit has already decoded without an error.
func (e *Editor) encode(word string) []byte {
	byteOrderMark, _ := userfile.EncodeLike(e.raw, nil)
	encoded, _ := userfile.EncodeLike(e.raw, []byte(word))
	return bytes.TrimPrefix(encoded, byteOrderMark)
}

// Save writes the file, unless another program has changed it.
func (e *Editor) Save() error { return e.watched.Write(e.raw, 0o666) }
