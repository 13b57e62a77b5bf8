// Package settings reads .mesh-audit.yaml, which sets a repository's defaults for command-line flags.
package settings

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// FileName is the name of a repository's settings file.
const FileName = ".mesh-audit.yaml"

const alternativeFileName = ".mesh-audit.yml"

// NamespaceKey sets the namespace of manifests that specify none. Unlike -n, it does not filter a report.
const NamespaceKey = "namespace"

// Keys are the valid keys. Except for the last three, each is the name of a flag, optionally prefixed with a command.
var Keys = []string{
	"on", "inject", "exclude", "fail-on", "istio-version", "revision", "mesh-config", "set-env", "set-mesh", "jwks-bytes",
	"lint-fail-on", "lint-skip", "lint-severity", "lint-budget", "capacity-fail-on", "accepted", TrafficKey,
	"values", "var", "chart-dir", "known-host", "destination", "helmfile-environment", "remote", NamespaceKey,
	"releases", "environments", defaultEnvironmentKey,
}

// File is a parsed settings file. The zero value has no settings.
type File struct {
	Name   string              // absolute, or relative to the current directory
	values map[string][]string // as written, so that 1.30 does not become 1.3

	Releases         []render.DeclaredRelease
	environments     map[string]*File
	isEnvironment    bool
	inheritsReleases bool // from the top level

	lines   map[string]int // of an environment's manifest paths, as written
	stale   []stalePath    // see dropStalePaths
	isStale bool           // the environment has only stale paths
}

// Values returns the values of a key, with paths made relative to the current directory.
func (f File) Values(key string) []string {
	values := slices.Clone(f.values[key])
	for i, value := range values {
		isPath := key == "on" && value != "live" || key == "mesh-config" || slices.Contains(repositoryPathKeys, key)
		if isPath && !filepath.IsAbs(value) {
			values[i] = slashpath.Join(slashpath.Dir(f.Name), value)
		}
	}
	return values
}

// Load reads a settings file from disk. Without a name, it uses the nearest one in the repository, if any.
func Load(name string) (File, error) {
	if name == "" {
		if name = find(); name == "" {
			return File{}, nil
		}
		if _, err := source.Open(nil, name).StandIn(); err != nil {
			return File{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // reading a pipe could block every command
		return File{}, fmt.Errorf("%s: not a file", name)
	}
	text, err := userfile.Read(name, userfile.Settings)
	var pathErr *fs.PathError
	if errors.As(err, &pathErr) {
		err = pathErr.Err
	}
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", name, err)
	}
	return Parse(name, text)
}

func find() string {
	for _, name := range candidates() {
		if _, err := os.Lstat(name); err == nil {
			return name
		}
	}
	return ""
}

// candidates lists the possible settings files, from the current directory up to the repository's root.
// Outside a repository, only the current directory applies.
func candidates() (names []string) {
	const maxNames = 128
	for dir := "."; len(names) < maxNames; dir = slashpath.Join(dir, "..") {
		names = append(names, slashpath.Join(dir, FileName), slashpath.Join(dir, alternativeFileName))
		if _, err := os.Stat(slashpath.Join(dir, ".git")); err == nil {
			return names
		}
	}
	return names[:2]
}

// Parse reads the text of a settings file.
func Parse(name string, text []byte) (File, error) {
	f := File{Name: name, values: map[string][]string{}}
	if err := source.CheckAliases(name, text); err != nil {
		return File{}, err
	}
	entries, err := entriesOf(text)
	for i := 0; err == nil && i+1 < len(entries); i += 2 {
		err = f.set(entries[i], entries[i+1])
	}
	if err = cmp.Or(err, f.checkDefaultEnvironment(entries)); err != nil {
		return File{}, fmt.Errorf("%s: %w", name, err)
	}
	return f, nil
}

func (f *File) set(key, value *yaml.Node) error {
	valid := Keys
	if f.isEnvironment {
		valid = slices.Concat(PathKeys, Keys)
	}
	switch {
	case key.Value == "environments":
		return f.setEnvironments(cmp.Or(value.Alias, value))
	case key.Value == "releases":
		return f.setReleases(cmp.Or(value.Alias, value))
	case key.Value == defaultEnvironmentKey && f.isEnvironment:
		return fmt.Errorf("line %d: %s is valid only at the top level", key.Line, key.Value)
	case !slices.Contains(valid, key.Value):
		return unknownKey(key, valid)
	case f.values[key.Value] != nil:
		return fmt.Errorf("line %d: %s is set more than once", key.Line, key.Value)
	case key.Value == "remote":
		return f.setRemotes(cmp.Or(value.Alias, value))
	}
	list := []*yaml.Node{value}
	if value = cmp.Or(value.Alias, value); value.Kind == yaml.SequenceNode {
		list = value.Content
	}
	for _, v := range list {
		if v = cmp.Or(v.Alias, v); v.Kind != yaml.ScalarNode || v.Tag == "!!null" || v.Value == "" {
			return fmt.Errorf("line %d: %s must be a non-empty string or a list of strings", v.Line, key.Value)
		}
		if key.Value == NamespaceKey && (len(list) > 1 || !isNamespace(v.Value)) {
			return fmt.Errorf("line %d: namespace must be one valid namespace name", v.Line)
		}
		text := withSlashes(key.Value, v.Value)
		f.values[key.Value] = append(f.values[key.Value], text)
		if slices.Contains(PathKeys, key.Value) {
			f.lines[text] = v.Line
		}
	}
	return nil
}

func unknownKey(key *yaml.Node, valid []string) error {
	suggestion := ""
	typed := strings.ToLower(strings.ReplaceAll(key.Value, "_", "-"))
	if i := slices.IndexFunc(valid, func(name string) bool { return snapshot.Nearly(name, typed) }); i >= 0 {
		suggestion = "\nDid you mean " + valid[i] + "?"
	}
	return fmt.Errorf("line %d: unknown key %.60q. Valid keys: %s%s", key.Line, key.Value, strings.Join(valid, ", "), suggestion)
}

// entriesOf returns the alternating keys and values of the file's only non-empty document.
func entriesOf(text []byte) (entries []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return entries, nil
		} else if err != nil {
			line, reason := load.SyntaxError(err)
			return nil, fmt.Errorf("line %d: not valid YAML: %s", max(line, 1), reason)
		}
		switch root := document.Content[0]; {
		case root.Tag == "!!null":
		case entries != nil:
			return nil, fmt.Errorf("line %d: the file must contain only one YAML document", root.Line)
		case root.Kind != yaml.MappingNode:
			return nil, fmt.Errorf("line %d: the settings must be YAML keys and values, such as inject: [shop]", root.Line)
		default:
			if err := expandMerges(root); err != nil {
				return nil, err
			}
			entries = root.Content
		}
	}
}
