package delivery

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// Environments describes what each environment of a repository deploys.
type Environments struct{ inventory *inventory }

// Environments returns what Open has found.
func (r *Repository) Environments() Environments { return Environments{r.inventory} }

// own returns the view that takes the changes, or else that of the input. It can be nil.
func (e Environments) own() *view { return cmp.Or(e.inventory.selected, e.inventory.input) }

// Selected returns the name of the environment that takes the changes, or "".
func (e Environments) Selected() string {
	own := cmp.Or(e.own(), &view{})
	if own.environment != "" {
		return own.environment
	}
	// The input can name the paths of an environment.
	isOwn := func(d *deployer) bool { return slices.ContainsFunc(e.inventory.active, d.includes) }
	matching := filter(e.inventory.views, func(v *view) bool {
		return v.environment != "" && slices.ContainsFunc(filter(v.deployers, isSelected), isOwn)
	})
	if len(matching) != 1 {
		return ""
	}
	return matching[0].environment
}

// Controllers returns the Flux, Argo CD and Helm resources that deploy each environment, even if its paths do not include them.
func (e Environments) Controllers() map[string][]result.Ref {
	var controllers []*deployer
	for _, v := range e.inventory.views {
		controllers = append(controllers, filter(v.deployers, func(d *deployer) bool { return !d.isAssumed() })...)
	}
	byEnvironment := map[string][]result.Ref{}
	for _, v := range e.inventory.views {
		own := filter(v.deployers, isSelected)
		for _, d := range controllers {
			buildsRoot := func(other *deployer) bool { return other == d || other.isAssumed() && other.root.dir == d.root.dir }
			if v.environment == "" || !slices.ContainsFunc(own, buildsRoot) {
				continue
			}
			ref := *d.Controller
			if ref.Namespace == unknownNamespace {
				ref.Namespace = ""
			}
			byEnvironment[v.environment] = append(byEnvironment[v.environment], ref)
		}
	}
	return byEnvironment
}

// Changes reports whether a written update changes a resource that the selected environment deploys, or can deploy after a commit.
// repository is any path in the repository.
func (e Environments) Changes(u *Update, repository string) bool {
	changesResource := func(edit Edit) bool { return edit.Objects+edit.Listed > 0 || edit.Deleted }
	inv := e.inventory
	isInRepository := inv.top().Key() == source.Open(nil, repository).Root().Key()
	canBeCommitted := isInRepository && !inv.local.Contains(inv.path)
	return slices.ContainsFunc(u.Edits, changesResource) && (inv.selected != nil || canBeCommitted)
}

// Renderings returns the ways to render the repository in which a controller searches a directory above a file.
func (e Environments) Renderings(name string) (list []render.Options) {
	searchesAbove := func(d *deployer) bool {
		return !d.isAssumed() && d.root.layout == render.PlainFiles && source.Contains(d.root.dir, e.inventory.realPath(name))
	}
	for _, v := range e.inventory.views {
		if slices.ContainsFunc(v.deployers, searchesAbove) {
			options := v.options
			options.Pool = e.inventory.Pool
			options.Generator = generator.Run{}
			list = append(list, options)
		}
	}
	return list
}

// UnrenderedCharts returns the names of the selected environment's charts that are not available, and that might deploy sidecars.
func (e Environments) UnrenderedCharts() (charts []string) {
	hasProxies := map[string]bool{"": true} // by namespace, which can be unknown
	for _, namespaces := range e.inventory.inMesh {
		for namespace, hasProxy := range namespaces {
			hasProxies[namespace] = hasProxies[namespace] || hasProxy
		}
	}
	for _, d := range filter(cmp.Or(e.own(), &view{}).deployers, isSelected) {
		for i := range d.Unrendered {
			if r := &d.Unrendered[i]; r.Chart != "" && !r.ControlPlane && !r.MayBeIstio() && hasProxies[r.Namespace] {
				charts = append(charts, r.Chart)
			}
		}
	}
	slices.Sort(charts)
	return slices.Compact(charts)
}

// NamespacesFromElsewhere returns the namespaces of an update that have a source which no download of a chart can supply.
func (e Environments) NamespacesFromElsewhere(u *Update) (namespaces []string) {
	isUnavailable := func(r release.Release) bool { return r.Chart == "" || r.InGitRepository || r.Repository == "" }
	hasUnavailable := func(t *tenant) bool { return t.unrendered != "" && slices.ContainsFunc(t.Unrendered, isUnavailable) }
	for id := range u.Places {
		if slices.ContainsFunc(cmp.Or(e.own(), &view{}).tenants[id.Namespace], hasUnavailable) {
			namespaces = append(namespaces, id.Namespace)
		}
	}
	slices.Sort(namespaces)
	return slices.Compact(namespaces)
}
