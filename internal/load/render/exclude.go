package render

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/release"
	"github.com/mesh-audit/mesh-audit/internal/shared/slashpath"
)

// excluded applies --exclude and the trial. A pattern without a slash matches the last element. A pattern with a slash matches
// the path as displayed, or relative to the named directory or to the repository.
func (r *run) excluded(top, at source.Path) bool {
	for _, pattern := range r.Exclude {
		candidates := []string{at.String(), at.From(top), at.From(at.Root())}
		switch pattern = strings.TrimSuffix(pattern, "/"); {
		case !strings.Contains(pattern, "/"):
			candidates = []string{at.Base()}
		case path.IsAbs(pattern) && r.Tree == nil:
			if abs, err := slashpath.Abs(at.String()); err == nil {
				candidates = append(candidates, abs)
			}
		}
		pattern = strings.TrimPrefix(pattern, "./")
		if slices.ContainsFunc(candidates, func(c string) bool { return doublestar.MatchUnvalidated(pattern, c) }) {
			return true
		}
	}
	return r.Trial.OmitsFiles() && slices.Contains(r.Trial.Files, at.String())
}

// excludedWithParents also applies the patterns to the directories above a path, except those that contain the named directory.
func (r *run) excludedWithParents(top, at source.Path) bool {
	for ; at != at.Root() && at.Root().Contains(at) && !at.Contains(top); at = at.Dir() {
		if r.excluded(top, at) {
			return true
		}
	}
	return false
}

// excludesMatch treats the match of a glob like a path that was found in the directory in which the glob starts.
func (r *run) excludesMatch(glob string, match source.Path) bool {
	for strings.ContainsAny(glob, "*?[") && glob != slashpath.Dir(glob) {
		glob = slashpath.Dir(glob)
	}
	return r.excludedWithParents(r.open(glob), match)
}

// skipInvalid decides whether to skip an invalid part of a file that is read in spite of --exclude, because a chart or kustomization
// deploys it. The file's valid resources stay checked, so an edit that makes the file invalid is still reported.
func (r *run) skipInvalid(top source.Path, name string) bool {
	if len(r.Exclude) == 0 || name == "" {
		return false
	}
	file := r.open(name)
	isExcluded := r.excluded(top, file) || r.excludedWithParents(top, file)
	if !isExcluded || r.Base.hasOnlyValidResources(name) {
		return false
	}
	r.out.Summary.skippedInvalid.Store(name, true)
	return true
}

func (s *Summary) hasOnlyValidResources(file string) bool {
	if s == nil || s.skippedInvalid == nil {
		return false
	}
	if _, wasSkipped := s.skippedInvalid.Load(file); wasSkipped {
		return false
	}
	for _, definitions := range s.Definitions {
		if slices.ContainsFunc(definitions, func(d Definition) bool { return d.Source.File == file }) {
			return true
		}
	}
	return false
}

// invalidDocumentFilter returns the value of Result.SkipInvalid.
func (r *run) invalidDocumentFilter(roots []*entry, steps []*step) func(file string) bool {
	if len(r.Exclude) == 0 {
		return nil
	}
	tops := map[string]source.Path{}
	for _, e := range roots {
		tops[e.name] = e.top
	}
	for _, s := range steps {
		for i := range s.docs {
			tops[s.docs[i].Source.File] = s.entry.top
		}
	}
	return func(file string) bool { return !tops[file].IsZero() && r.skipInvalid(tops[file], file) }
}

// skipInvalidFile applies skipInvalid to an input of the step, and lists it as skipped.
func (s *step) skipInvalidFile(name string) bool {
	skip := s.skipInvalid(s.entry.top, name)
	if record := (Skipped{name, Excluded}); skip && !slices.Contains(s.skipped, record) {
		s.skipped = append(s.skipped, record)
	}
	return skip
}

// skipInvalidResource removes an excluded resource from a kustomization if it would make the whole build fail.
func (s *step) skipInvalidResource(file source.Path) bool {
	if len(s.Exclude) == 0 || !s.excludedWithParents(s.entry.top, file) || file.IsDir() {
		return false
	}
	text, err := file.Read()
	isInvalid := func(doc source.Document) bool {
		return doc.Invalid || doc.Decode(new(any)) != nil || doc.Kind != "" && doc.Name == ""
	}
	if err == nil && !slices.ContainsFunc(source.Split(file.String(), text), isInvalid) {
		return false
	}
	return s.skipInvalidFile(file.String())
}

// renderWithoutExcluded renders a release again without each excluded template that fails.
func (s *step) renderWithoutExcluded(ctx context.Context, in *installation, r *release.Release) (*helm.Output, error) {
	for {
		rendered, err := s.renderEnabled(ctx, in, r)
		failure, isTemplateError := errors.AsType[*helm.TemplateError](err)
		if !isTemplateError || failure.Assumed || len(s.Exclude) == 0 {
			return rendered, err
		}
		dropped := in.Chart.DropFailedTemplates(failure, s.skipInvalidFile)
		if !dropped {
			return rendered, err
		}
	}
}

// dropExcludedFailures removes the errors of a release, build or GitOps resource that an excluded file declares.
func (s *step) dropExcludedFailures() {
	if s.hadOutput() || s.object.Kind == "Release" { // the settings file declares it
		return
	}
	s.releases = slices.DeleteFunc(s.releases, func(r release.Release) bool {
		if r.Gap.Kind != result.Unread {
			return false
		}
		skip := s.skipInvalidFile(r.Object.Source.File)
		if skip {
			s.gaps = slices.DeleteFunc(s.gaps, func(g result.Gap) bool { return g.Kind == result.Unread && g.Object == r.Object })
		}
		return skip
	})
}
