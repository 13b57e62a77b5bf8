package delivery

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// markRepeated finds the controllers that one environment reaches in several ways, such as through two bootstrap Applications.
func markRepeated(list []*deployer) {
	isKnown := map[[2]string]bool{}
	for _, d := range list {
		d.isRepeated = isKnown[[2]string{d.key, d.ClusterDir}]
		isKnown[[2]string{d.key, d.ClusterDir}] = true
	}
}

func (sc *scanner) countAll(list []*deployer) {
	for _, d := range list {
		sc.count(d)
	}
}

// countEnvironments counts the deployers of each environment, even if their files are equal. The input can stand for one of them.
func (sc *scanner) countEnvironments(environments []*view) {
	unmatched := keysOf(filter(sc.deployers, func(d *deployer) bool { return d.view.environment == "" }))
	for _, v := range environments {
		sc.countUnmatched(filter(v.deployers, isSelected), unmatched)
	}
}

// countOthers counts the deployers that are not known from another view. A known root is no longer a deployer by assumption.
func (sc *scanner) countOthers(v *view) {
	roots := map[string]bool{}
	for _, d := range sc.deployers {
		roots[d.root.dir] = true
	}
	others := filter(v.deployers, func(d *deployer) bool { return !d.isCounted && !(d.isAssumed() && roots[d.root.dir]) })
	sc.countUnmatched(others, keysOf(filter(sc.deployers, func(d *deployer) bool { return d.view != v })))
}

func keysOf(list []*deployer) map[string]int {
	keys := map[string]int{}
	for _, d := range list {
		keys[d.key]++
	}
	return keys
}

func (sc *scanner) countUnmatched(list []*deployer, unmatched map[string]int) {
	for _, d := range list {
		if unmatched[d.key] > 0 {
			unmatched[d.key]--
		} else {
			sc.count(d)
		}
	}
}

// countValuesFiles assumes a release for each values file of a chart that has several, if nothing declares its releases.
func (sc *scanner) countValuesFiles(d *deployer) {
	if !d.evidence().isAssumed() || d.root.layout != render.Chart {
		return
	}
	files := d.Root.Dir.Join("values[-_.]*.y*ml").Glob()
	for _, at := range files {
		if name := sc.realPath(at.Key()); len(files) > 1 && !d.reads[name] {
			release := &result.Ref{Kind: "the release with", Name: at.Base(), Source: result.Source{File: name}}
			chart := slashpath.Join(d.root.dir, "Chart.yaml")
			sc.count(sc.newDeployer(&view{}, &render.Deployer{Controller: release, Root: d.Root, Inputs: []string{chart}}))
		}
	}
}

// findTwin looks for the only controller or enclosing kustomization that deploys an assumed root.
func (sc *scanner) findTwin(d *deployer) {
	if !d.isAssumed() {
		return
	}
	var candidates []*deployer
	for name := range d.reads {
		for _, other := range sc.readers[name] {
			isOtherEnvironment := other.view.environment != "" && d.view.environment != ""
			mightDeployRoot := !isOtherEnvironment && other.view != d.view && slashpath.Dir(name) == d.root.dir
			isEvidence := !other.isAssumed() || other.root.dir != d.root.dir && source.Contains(other.root.dir, d.root.dir)
			if isEvidence && mightDeployRoot && !slices.Contains(candidates, other) {
				candidates = append(candidates, other)
			}
		}
	}
	if sameRoot := filter(candidates, func(other *deployer) bool { return other.root.dir == d.root.dir }); len(sameRoot) > 0 {
		candidates = sameRoot
	}
	if len(candidates) == 1 {
		d.twin = candidates[0]
	}
}

func hasController(d *deployer) bool { return !d.evidence().isAssumed() }

// markUnused finds the kustomizations that nothing deploys. That is known only if the settings list the controllers of each environment.
func (sc *scanner) markUnused(environments []*view) {
	lacksControllers := func(v *view) bool { return !slices.ContainsFunc(v.deployers, hasController) }
	if len(environments) == 0 || slices.ContainsFunc(environments, lacksControllers) {
		return
	}
	for _, d := range sc.deployers {
		isUnlisted := d.view.environment == "" && d.view != sc.input && !slices.Contains(sc.active, d)
		d.isUnused = isUnlisted && !hasController(d) && d.root.layout == render.Kustomization
	}
}

// dropUnusedRoots deactivates a kustomization that nothing refers to, if an active controller deploys some of the same files.
func (sc *scanner) dropUnusedRoots() {
	controllers := filter(sc.active, hasController)
	sc.active = slices.DeleteFunc(sc.active, func(d *deployer) bool {
		isNamedByUser := d.view == sc.selected || d.root.dir == sc.path
		if hasController(d) || d.root.layout != render.Kustomization || isNamedByUser {
			return false
		}
		return slices.ContainsFunc(sc.objectsOf(d), func(o *object) bool {
			isDeployed := slices.ContainsFunc(controllers, func(other *deployer) bool { return other.reads[o.path] })
			return isDeployed && (isWorkload(o.id) || render.IsController(o.document))
		})
	})
}

// findUnreadEnvironment looks for a deployer whose files are unknown.
func (sc *scanner) findUnreadEnvironment(ctx context.Context) {
	found := func(format string, args ...any) {
		sc.unreadEnvironment = cmp.Or(sc.unreadEnvironment, fmt.Sprintf(format, args...))
	}
	if slices.ContainsFunc(gitignore.NotCheckedOut(ctx, sc.top().Key()), render.IsManifestName) {
		found("A sparse checkout omits some manifests. Run git sparse-checkout disable.")
	}
	for _, v := range filter(sc.views, func(v *view) bool { return v.environment != "" && v != sc.selected }) {
		for _, pattern := range slices.Concat(v.options.Filenames, v.options.Kustomizations) {
			matches, _ := slashpath.Glob(pattern) // rendering has reported an invalid pattern
			if len(matches) == 0 && source.Open(nil, pattern).IsMissing() {
				found("The path %s of environment %s does not exist. Restore it, or remove it from the settings.", pattern, v.environment)
			}
		}
	}
	for _, d := range sc.deployers {
		isOwn := d.view == sc.selected && d.Selected || slices.Contains(sc.active, d)
		readsOnlyChart := d.root.layout == render.Chart || !d.isAssumed() && d.Controller.Kind == reconciler.FluxHelmRelease
		if isOwn || readsOnlyChart || d.isUnused {
			continue
		}
		if d.Failure != "" {
			found("Fix %s, which cannot be rendered: %s.", sc.describe(d), d.Failure)
		}
		if d.view.environment == "" {
			continue
		}
		for _, o := range filter(sc.objectsOf(d), func(o *object) bool { return o.document.Invalid }) {
			found("Fix %s in environment %s, which is not valid YAML.", o.document.Source, d.view.environment)
		}
	}
}

// isBootstrapCopy reports one Application that is reached from two copies of a root Application: one beside the manifests that
// it deploys, and one in a directory above. Equal copies in unrelated directories can belong to different clusters.
func (d *deployer) isBootstrapCopy(other *deployer) bool {
	areEqual := func(a, b *deployer) bool {
		return a.isApplication() && b.is(a.manager()) && a.root == b.root && a.Destination == b.Destination && a.ClusterDir == b.ClusterDir
	}
	inOtherEnvironment := d.view.environment != "" && other.view.environment != "" && d.view != other.view
	if !areEqual(d, other) || inOtherEnvironment {
		return false
	}
	if d.key == other.key {
		return d.parent != nil && other.parent != nil && d.parent.isBootstrapCopy(other.parent)
	}
	own := slashpath.Dir(source.RealPath(d.Manifest.Source.File))
	others := slashpath.Dir(source.RealPath(other.Manifest.Source.File))
	return own != others && source.Contains(own, d.root.dir) && source.Contains(others, d.root.dir)
}
