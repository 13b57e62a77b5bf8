package appset

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

type pattern struct {
	Path    string
	Exclude bool
}

// matches follows Argo CD's defaults: * matches a slash in file patterns, as in "git ls-files", but not in directory patterns.
func (p pattern) matches(name string, isDir bool) bool {
	if glob := path.Clean(p.Path); !isDir {
		return doublestar.MatchUnvalidated(glob, name) || MatchAcrossDirectories(glob, name)
	}
	matched, err := path.Match(p.Path, name) // not cleaned, so ./apps/* matches nothing
	return err == nil && matched
}

// MatchAcrossDirectories matches a glob pattern in which * also matches slashes.
func MatchAcrossDirectories(glob, name string) bool {
	return doublestar.MatchUnvalidated(strings.ReplaceAll(glob, "/", "\x00"), strings.ReplaceAll(name, "/", "\x00"))
}

func (e *Expander) git(s *settings) (out []parameters, err error) {
	patterns, wantDirs := s.Files, len(s.Directories) > 0
	if wantDirs {
		patterns = s.Directories
	}
	var root source.Path
	var prefixes []string
	for _, p := range patterns {
		prefix, _ := doublestar.SplitPattern(path.Clean(p.Path))
		if prefixes = append(prefixes, prefix); root.IsZero() {
			root = e.Checkout(s.RepoURL, prefix)
		}
	}
	if root.IsZero() {
		e.limit("the ApplicationSet's git generator reads a different repository, so its Applications were not analyzed")
		return nil, nil
	}
	if read := (Revision{s.RepoURL, s.Revision}); !slices.Contains(e.Revisions, read) {
		e.Revisions = append(e.Revisions, read)
	}
	var found []source.Path
	err = root.Walk(func(entry source.Path, isDir bool) bool {
		if wantDirs && strings.HasPrefix(entry.Base(), ".") {
			return false
		}
		matched := func(exclude bool) bool {
			return slices.ContainsFunc(patterns, func(p pattern) bool { return p.Exclude == exclude && p.matches(entry.From(root), isDir) })
		}
		if isDir == wantDirs && matched(false) {
			if matched(true) {
				e.Excluded = append(e.Excluded, entry)
			} else {
				found = append(found, entry)
			}
		}
		return slices.ContainsFunc(prefixes, func(p string) bool { return entry.Contains(root.Join(p)) || root.Join(p).Contains(entry) })
	})
	for _, entry := range found {
		if wantDirs {
			out = append(out, e.pathParameters(s.PathParamPrefix, entry.From(root), ""))
			continue
		}
		e.Inputs = append(e.Inputs, entry)
		contents, err := readParameters(entry)
		if err != nil {
			return nil, err
		}
		for _, content := range contents {
			out = append(out, merge(e.shape(content), e.pathParameters(s.PathParamPrefix, entry.Dir().From(root), entry.Base())))
		}
	}
	return out, err
}

// readParameters reads a mapping or a list of mappings.
func readParameters(file source.Path) ([]parameters, error) {
	text, err := file.Read()
	if err != nil {
		return nil, err
	}
	list := make([]parameters, 1)
	if yaml.Unmarshal(text, &list[0]) != nil {
		if err := yaml.Unmarshal(text, &list); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return list, nil
}

func (e *Expander) pathParameters(prefix, dir, file string) parameters {
	fields := parameters{"basename": path.Base(dir), "basenameNormalized": normalize(path.Base(dir))}
	if file != "" {
		fields["filename"], fields["filenameNormalized"] = file, normalize(file)
	}
	out, segments := parameters{"path": fields}, strings.Split(dir, "/")
	if e.spec.GoTemplate {
		fields["path"], fields["segments"] = dir, segments
	} else {
		out = e.shape(out)
		out["path"] = dir
		for i, segment := range segments {
			out[fmt.Sprintf("path[%d]", i)] = segment
		}
	}
	if prefix != "" {
		return e.shape(parameters{prefix: out})
	}
	return out
}
