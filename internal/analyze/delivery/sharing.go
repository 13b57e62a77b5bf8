package delivery

import (
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// markRepeated finds the controllers that one environment reaches in several ways, such as through two bootstrap Applications.
func markRepeated(list []*deployer) {
	isKnown := map[[2]string]bool{}
	for _, d := range list {
		d.isRepeated = isKnown[[2]string{d.key, d.ClusterDir}]
		isKnown[[2]string{d.key, d.ClusterDir}] = true
	}
}

func (r *Repository) countAll(list []*deployer) {
	for _, d := range list {
		r.count(d)
	}
}

// countEnvironments counts the deployers of each environment, even if their files are equal. The input can stand for one of them.
func (r *Repository) countEnvironments(environments []*view) {
	unmatched := keysOf(filter(r.deployers, func(d *deployer) bool { return d.view.environment == "" }))
	for _, v := range environments {
		r.countUnmatched(filter(v.deployers, isSelected), unmatched)
	}
}

// countOthers counts the deployers that are not known from another view. A known root is no longer a deployer by assumption.
func (r *Repository) countOthers(v *view) {
	roots := map[string]bool{}
	for _, d := range r.deployers {
		roots[d.root.dir] = true
	}
	others := filter(v.deployers, func(d *deployer) bool { return !d.isCounted && !(d.isAssumed() && roots[d.root.dir]) })
	r.countUnmatched(others, keysOf(filter(r.deployers, func(d *deployer) bool { return d.view != v })))
}

func keysOf(list []*deployer) map[string]int {
	keys := map[string]int{}
	for _, d := range list {
		keys[d.key]++
	}
	return keys
}

func (r *Repository) countUnmatched(list []*deployer, unmatched map[string]int) {
	for _, d := range list {
		if unmatched[d.key] > 0 {
			unmatched[d.key]--
		} else {
			r.count(d)
		}
	}
}

// countValuesFiles assumes a release for each values file of a chart that has several, if nothing declares its releases.
func (r *Repository) countValuesFiles(d *deployer) {
	if !d.evidence().isAssumed() || d.root.layout != render.Chart || d.view.environment != "" {
		return
	}
	files := d.Root.Dir.Join("values[-_.]*.y*ml").Glob()
	for _, at := range files {
		if name := r.realPath(at.Key()); len(files) > 1 && !d.reads[name] {
			release := &result.Ref{Kind: "the release with", Name: at.Base(), Source: result.Source{File: name}}
			chart := path.Join(d.root.dir, "Chart.yaml")
			r.count(r.newDeployer(&view{}, &render.Deployer{Controller: release, Root: d.Root, Inputs: []string{chart}}))
		}
	}
}

// findTwin looks for the only controller or enclosing kustomization that deploys an assumed root.
func (r *Repository) findTwin(d *deployer) {
	if !d.isAssumed() {
		return
	}
	var candidates []*deployer
	for name := range d.reads {
		for _, other := range r.readers[name] {
			isOtherEnvironment := other.view.environment != "" && d.view.environment != ""
			mightDeployRoot := !isOtherEnvironment && other.view != d.view && path.Dir(name) == d.root.dir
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
