package render

import (
	"io/fs"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

const (
	// maxListedPaths is the number of paths from which a shorter notation is tried.
	maxListedPaths = 4
	// maxExclusions is the number of patterns that is acceptable in return for covering future directories.
	maxExclusions = 8
)

func (c Choice) paths() int { return len(c.Filenames) + len(c.Kustomizations) + len(c.Exclude) }

// selection finds the arguments that select a group. Its maps are indexed by source.Path.Key, and include all parent directories.
type selection struct {
	*inventory
	group    *group
	unwanted []*entry
	mixed    map[string]bool // the paths with an unwanted entry
	needed   map[string]bool // the paths with something that the group reads
}

func markWithParents(set map[string]bool, key string) {
	for ; !set[key]; key = slashpath.Dir(key) {
		set[key] = true
	}
}

// describe returns short arguments that select the group. If it is the only environment, they also select the directories
// that are added later, unless Flux or Argo CD resources will refer to those.
func (inv *inventory) describe(g *group, isOnly bool) Choice {
	s := &selection{inventory: inv, group: g, mixed: map[string]bool{}, needed: map[string]bool{}}
	var referenced claims
	for _, p := range g.parts {
		referenced.merge(p.claims)
		markWithParents(s.needed, p.path.Key())
	}
	for key := range referenced {
		markWithParents(s.needed, key)
	}
	for _, e := range inv.entries {
		p := inv.partOf[e]
		harmless := e.besideKustomization || p != nil && p.weight == 0 && !p.failed
		if !harmless && !g.has(p) && !referenced.include(e) {
			s.unwanted = append(s.unwanted, e)
			markWithParents(s.mixed, e.path.Key())
		}
	}
	listed := s.list()
	if !inv.Recursive || !g.cluster.IsZero() || slices.ContainsFunc(g.parts, func(p *part) bool { return p.named && p.kind != releaseEntry }) {
		return listed
	}
	dir := g.parts[0].path
	isOpen := isOnly && (len(g.parts) > 1 || g.parts[0].kind == helmfileEntry || len(g.parts[0].controllers) == 0 && len(s.unwanted) == 0)
	for dir != g.parts[0].top && dir != dir.Dir() &&
		(isOpen || !dir.IsDir() || slices.ContainsFunc(g.parts, func(p *part) bool { return !dir.Contains(p.path) })) {
		dir = dir.Dir()
	}
	if wide, ok := s.allExcept(dir); ok &&
		(isOpen && len(wide.Exclude) <= maxExclusions || listed.paths() > maxListedPaths && wide.paths() < listed.paths()) {
		return wide
	}
	return listed
}

// allExcept selects a directory and excludes its unwanted parts. That is impossible if the group reads files from one of them.
func (s *selection) allExcept(dir source.Path) (out Choice, ok bool) {
	out = Choice{Filenames: []string{dir.String()}, Recursive: true}
	for _, e := range s.unwanted {
		at := e.path
		if !dir.Contains(at) {
			continue
		}
		if p := s.partOf[e]; s.needed[at.Key()] || p != nil && p.needsDecision {
			return out, false
		}
		for !s.needed[at.Dir().Key()] {
			at = at.Dir()
		}
		out.Exclude = append(out.Exclude, exclusionOf(at))
	}
	slices.Sort(out.Exclude)
	out.Exclude = slices.Compact(out.Exclude)
	return out, !slices.ContainsFunc(s.group.parts, func(p *part) bool { return !dir.Contains(p.path) })
}

// exclusionOf returns the --exclude pattern that matches only one path.
func exclusionOf(at source.Path) string {
	pattern := globSyntax.Replace(at.From(at.Root()))
	if !strings.Contains(pattern, "/") { // a name alone would match at any depth
		return "./" + pattern
	}
	return pattern
}

var globSyntax = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `{`, `\{`)

// list names each part, or its directory where that adds nothing else.
func (s *selection) list() (out Choice) {
	var builds []*part
	for _, p := range s.group.parts {
		switch at := s.widen(p); {
		case p.kind == releaseEntry:
		case at == p.path && p.kind == kustomizationEntry && at != s.group.cluster:
			builds = append(builds, p)
		default:
			out.Filenames, out.Recursive = append(out.Filenames, at.String()), out.Recursive || at != p.path
		}
	}
	var names []string
	for _, p := range builds {
		names = append(names, p.name)
	}
	outsidePatterns := slices.Clone(names)
	if s.survey != nil { // the settings should also cover the applications that are added later
		outsidePatterns = s.withPatterns(outsidePatterns)
	}
	hasPattern := len(outsidePatterns) < len(names)
	for _, p := range builds {
		hasRemotes := slices.ContainsFunc(p.own.releases, func(r release.Release) bool { return r.Chart == "" })
		// Unlike -k, -f accepts patterns and downloads nothing by default.
		mayBeFilename := !p.named && (!out.Recursive || !s.mixed[p.path.Key()])
		if mayBeFilename && (hasRemotes || len(builds) > maxListedPaths || !slices.Contains(outsidePatterns, p.name)) {
			out.Filenames = append(out.Filenames, p.name)
		} else {
			out.Kustomizations = append(out.Kustomizations, p.name)
			out.Offline = out.Offline || hasRemotes && s.Network == NetworkDefault
		}
	}
	slices.Sort(out.Filenames)
	slices.Sort(out.Kustomizations)
	out.Filenames = slices.Compact(out.Filenames)
	if hasPattern || len(out.Filenames) > maxListedPaths {
		out.Filenames = s.withPatterns(out.Filenames)
	}
	return out
}

// widen returns the largest useful directory that contains the part and nothing unwanted.
func (s *selection) widen(p *part) source.Path {
	at, cluster := p.path, s.group.cluster
	if !cluster.IsZero() && cluster.Contains(at) {
		return cluster
	}
	for dir := at.Dir(); s.Recursive && !p.named && p.top.Contains(dir) && !s.mixed[dir.Key()] && dir != dir.Dir(); dir = dir.Dir() {
		if slices.ContainsFunc(s.group.parts, func(other *part) bool { return dir.Contains(other.path) && !at.Contains(other.path) }) ||
			at == p.path && p.kind == fileEntry { // also covers the files that are added later
			at = dir
		}
	}
	return at
}

// withPatterns replaces names that differ in one directory with a pattern, such as apps/*/prod, if it matches nothing else.
func (s *selection) withPatterns(names []string) []string {
	for _, name := range slices.Clone(names) {
		elements := strings.Split(name, "/")
		for i := 0; i < len(elements)-1 && slices.Contains(names, name); i++ {
			pattern := slashpath.Join(slices.Concat(elements[:i], []string{"*"}, elements[i+1:])...)
			matches, _ := slashpath.Glob(pattern) // an invalid pattern matches nothing
			if s.Tree != nil {
				matches, _ = fs.Glob(s.Tree, pattern)
			}
			isUnwanted := func(match string) bool {
				at := source.Open(s.Tree, match)
				return !slices.Contains(names, match) && (s.mixed[at.Key()] || s.needed[at.Key()])
			}
			rest := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(matches, name) })
			if len(rest) < len(names)-1 && !slices.ContainsFunc(matches, isUnwanted) {
				names = append(rest, pattern) //nolint:gocritic // rest is a copy
			}
		}
	}
	slices.Sort(names)
	return names
}
