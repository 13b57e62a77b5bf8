package render

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// remotes caches the normalized URLs of each checkout's Git remotes.
type remotes struct {
	mu    sync.Mutex
	byDir map[string][]string
}

func (r *remotes) of(ctx context.Context, dir string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if urls, known := r.byDir[dir]; known {
		return urls
	}
	// Without Git or without remotes, sources are matched by path.
	list := exec.CommandContext(ctx, "git", "-C", dir, "config", "--get-regexp", `^remote\..*\.url$`)
	output, _ := gitcache.Get(ctx, "remotes of "+dir, list.Output)
	var urls []string
	for line := range strings.Lines(string(output)) {
		_, url, _ := strings.Cut(line, " ")
		urls = append(urls, normalizeGitURL(url))
	}
	if r.byDir == nil {
		r.byDir = map[string][]string{}
	}
	r.byDir[dir] = urls
	return urls
}

var gitURL = regexp.MustCompile(`^(?:[a-z+]+://)?(?:[^@/]*@)?([^:/]*)(?::\d+/|[:/]+)(.*?)(?:\.git)?/*$`)

// normalizeGitURL reduces the HTTPS, SSH and scp forms of a URL to host/path.
func normalizeGitURL(url string) string {
	return gitURL.ReplaceAllString(strings.ToLower(strings.TrimSpace(url)), "$1/$2")
}

// possibleRoots are the directories that a controller's paths can be relative to, the most likely first.
func (s *step) possibleRoots() []source.Path {
	top := s.entry.top
	roots := []source.Path{top.Root()}
	for dir := top; dir != top.Root() && top.Root().Contains(dir) && !top.InGit(); dir = dir.Dir() {
		roots = slices.Insert(roots, 1, dir)
	}
	if s.Copy && clusterDirectory(top).IsZero() {
		return slices.Insert(roots, 0, top)
	}
	return roots
}

// checkout returns the local root of a source that contains the named path. It is zero if the source is a different
// repository. A source is local if its URL is a Git remote. Forks and mirrors have other URLs, so it is also local if the path exists.
func (s *step) checkout(ctx context.Context, url, name string) source.Path {
	roots := s.possibleRoots()
	dir := s.entry.top.Root().Key()
	if s.Tree != nil {
		dir = cmp.Or(s.WorkTree, ".")
	}
	known, wanted := s.remotes.of(ctx, dir), normalizeGitURL(url)
	isRemote := slices.Contains(known, wanted)
	sameName := func(other string) bool { return strings.EqualFold(path.Base(other), path.Base(wanted)) }
	for _, root := range roots {
		// Every repository has a root directory, so that path is no evidence.
		if target := root.Join(name); target.IsMissing() || target == root && !sameName(dir) && !slices.ContainsFunc(known, sameName) {
			continue
		}
		if !isRemote && s.deployedFromOtherURL(root.Join(name), wanted) {
			continue
		}
		if s.sourceURL = wanted; !isRemote && url != "" {
			s.sourceAssumptions = append(s.sourceAssumptions, "the manifests that Argo CD or Flux loads from "+withoutCredentials(url)+
				" were read from your local repository, although that URL is not one of its Git remotes. "+
				"mesh-audit assumes that the URL is a fork or mirror of your repository")
		}
		return root
	}
	if isRemote {
		return roots[0]
	}
	return source.Path{}
}

// deployedFromOtherURL detects a second repository with the same layout, such as clusters/prod in both.
func (s *step) deployedFromOtherURL(dir source.Path, url string) bool {
	for ancestor := s.parent; ancestor != nil; ancestor = ancestor.parent {
		if ancestor.claims[dir.Key()]&(withheld|withheldExceptApps) != 0 && ancestor.sourceURL != url {
			return true
		}
	}
	return false
}

// enter claims the directory that a controller deploys. It reports false if --exclude matches the directory.
func (s *step) enter(dir source.Path, how claim) (bool, error) {
	if s.excludedWithParents(s.entry.top, dir) {
		s.skipped = append(s.skipped, Skipped{dir.String(), Excluded})
		return false, nil
	}
	if _, err := dir.Stat(); err != nil {
		return false, err
	}
	s.claims.add(dir.Key(), how)
	return true, nil
}

// omitRepository reports a source in a different repository.
func (s *step) omitRepository(ctx context.Context, url, name string, inputs ...any) {
	digest := source.Digest(url, name, s.targetNamespace, inputs)
	omitted := release.Release{Repository: url, Digest: digest}
	if dir := s.inOtherCheckout(ctx, url, name); !dir.IsZero() {
		s.omitManifests(omitted, "its manifests in "+dir.String()+" are a separate input, so its namespace and patches were not applied to them.")
		return
	}
	s.omitManifests(omitted, inOtherRepository(url, name))
	s.setTopic(effect.OtherRepositoryTopic)
}

// inOtherCheckout returns a path of another repository, if the input has files from there. Otherwise, the result is zero.
func (s *step) inOtherCheckout(ctx context.Context, url, name string) source.Path {
	own := s.entry.top.Root().Key()
	for _, e := range s.entries {
		if e.path.IsZero() || e.path.InTree() || !e.path.InGit() {
			continue
		}
		root := e.path.Root()
		if root.Key() != own && root.Join(name).Contains(e.path) && slices.Contains(s.remotes.of(ctx, root.Key()), normalizeGitURL(url)) {
			return root.Join(name)
		}
	}
	return source.Path{}
}

func inOtherRepository(url, name string) string {
	return fmt.Sprintf(
		"path %s of %s is not in this checkout, so its resources were not analyzed. Check out that repository and add it "+
			effect.ToInput+".",
		cmp.Or(name, "."), cmp.Or(url, "its source"))
}
