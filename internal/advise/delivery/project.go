package delivery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/appset"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Argo CD fails the whole sync of an Application if its project forbids one resource.
// See IsResourcePermitted in its pkg/apis/application/v1alpha1/app_project_types.go.

type projectSpec struct {
	SourceRepos                                            []string
	Destinations                                           []destination
	NamespaceResourceWhitelist, NamespaceResourceBlacklist []groupKind
}

type groupKind struct{ Group, Kind string }

// projectOf returns the AppProject of an Application, or nil. Each environment can have its own version, so the nearest one applies.
func (inv *inventory) projectOf(d *deployer) *object {
	if !d.isApplication() {
		return nil
	}
	var versions []*object
	for _, v := range append([]*view{d.view}, inv.views...) {
		if len(versions) == 0 && (v == d.view || v.environment == "") {
			versions = filter(v.projects, func(o *object) bool { return o.id.Name == d.projectName() })
		}
	}
	if related := filter(versions, func(o *object) bool { return o.deployer.topmost() == d.topmost() }); len(related) > 0 {
		versions = related
	}
	for dir := inv.realPath(d.Manifest.Source.File); dir != slashpath.Dir(dir); dir = slashpath.Dir(dir) {
		if near := filter(versions, func(o *object) bool { return source.Contains(dir, o.path) }); len(near) > 0 {
			return near[0]
		}
	}
	return cmp.Or(versions...)
}

func (pl *placer) checkProject(p *placement) *Refusal {
	d := p.deployer.evidence()
	project := pl.projectOf(d)
	if project == nil {
		return nil
	}
	var resource struct{ Spec projectSpec }
	err := project.document.Decode(&resource)
	if err != nil {
		return p.refuse("%s: invalid AppProject: %v. Fix that first.", project.document.Source, err)
	}
	wanted := d.spec().Destination
	wanted.Namespace = p.Object.Namespace
	edits := slices.Concat(resource.Spec.editsForKind(p.Object), resource.Spec.editsForDestination(wanted, d.Destination == ""))
	usesRepository := func(other *deployer) bool {
		return other.projectName() == d.projectName() && other.spec().Source.RepoURL == d.spec().Source.RepoURL
	}
	if d.isPlanned && d.spec().Source.RepoURL != unknownRepository && !slices.ContainsFunc(d.view.deployers, usesRepository) {
		edits = append(edits, resource.Spec.editsForRepository(d.spec().Source.RepoURL)...)
	}
	if len(edits) == 0 {
		return nil
	}
	refusal := p.refuse("AppProject %s forbids it, which would stop every sync of %s. In %s, %s.",
		project.id.Name, pl.describe(d), project.document.Source, strings.Join(edits, ", and "))
	refusal.needsOnlyPermission = true
	return refusal
}

func (s *projectSpec) editsForKind(id source.ID) (edits []string) {
	matches := func(entry groupKind) bool {
		return appset.MatchAcrossDirectories(entry.Group, id.Group) && appset.MatchAcrossDirectories(entry.Kind, id.Kind)
	}
	if s.NamespaceResourceWhitelist != nil && !slices.ContainsFunc(s.NamespaceResourceWhitelist, matches) {
		edits = append(edits, fmt.Sprintf("add {group: %s, kind: %s} to spec.namespaceResourceWhitelist", id.Group, id.Kind))
	}
	for _, entry := range filter(s.NamespaceResourceBlacklist, matches) {
		edits = append(edits, fmt.Sprintf("remove {group: '%s', kind: '%s'} from spec.namespaceResourceBlacklist", entry.Group, entry.Kind))
	}
	return edits
}

// editsForRepository follows IsSourcePermitted, in which * stops at a slash unless it is the whole pattern.
func (s *projectSpec) editsForRepository(url string) (edits []string) {
	normalized := func(text string) string {
		return strings.TrimPrefix(strings.TrimSuffix(strings.ToLower(text), ".git"), "ssh://")
	}
	isAllowed := false
	for _, entry := range s.SourceRepos {
		pattern, isDenial := strings.CutPrefix(normalized(entry), "!")
		matches := pattern == "*" || doublestar.MatchUnvalidated(pattern, normalized(url))
		isAllowed = isAllowed || matches != isDenial
		if matches && isDenial {
			edits = append(edits, fmt.Sprintf("remove '%s' from spec.sourceRepos", entry))
		}
	}
	if !isAllowed {
		edits = append(edits, fmt.Sprintf("add '%s' to spec.sourceRepos", url))
	}
	return edits
}

func (s *projectSpec) editsForDestination(wanted destination, isLocal bool) (edits []string) {
	cluster := wanted
	if isLocal {
		cluster.Name = cmp.Or(cluster.Name, appset.InCluster.Name)
		cluster.Server = cmp.Or(cluster.Server, appset.InCluster.Server)
	}
	isAllowed := false
	for _, entry := range filter(s.Destinations, cluster.mayBeSelectedBy) {
		if matchesPattern(entry.Namespace, wanted.Namespace) {
			isAllowed = true
		} else if strings.HasPrefix(entry.Namespace, "!") {
			edits = append(edits, fmt.Sprintf("remove the entry with namespace '%s' from spec.destinations", entry.Namespace))
		}
	}
	if isAllowed {
		return edits
	}
	field := "server: '" + cluster.Server + "'"
	if wanted.Name != "" {
		field = "name: '" + wanted.Name + "'"
	}
	return append(edits, fmt.Sprintf("add {%s, namespace: %s} to spec.destinations", field, wanted.Namespace))
}

// mayBeSelectedBy is also true if the entry has only the name of a cluster that is known by its URL, or the reverse.
func (d destination) mayBeSelectedBy(entry destination) bool {
	comparesNames := entry.Name != "" && d.Name != ""
	comparesServers := entry.Server != "" && d.Server != ""
	return comparesNames && matchesPattern(entry.Name, d.Name) || comparesServers && matchesPattern(entry.Server, d.Server) ||
		!comparesNames && !comparesServers
}

func matchesPattern(pattern, value string) bool {
	pattern, isNegated := strings.CutPrefix(pattern, "!")
	return appset.MatchAcrossDirectories(pattern, value) != isNegated
}
