package render

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// outermostDeployer returns the changed file outside the environments whose Flux or Argo CD resource deploys a file, or else that file.
// Reading the file without its deployer would omit the deployer's namespace, values and patches.
func (c *Change) outermostDeployer(file source.Path) source.Path {
	chain := []source.Path{file}
	for {
		deployer := c.deployerOf(file)
		if deployer.IsZero() || slices.Contains(chain, deployer) { // a Flux Kustomization can deploy itself
			return file
		}
		file = deployer
		chain = append(chain, file)
	}
}

func (c *Change) deployerOf(file source.Path) source.Path {
	root := file.Root()
	for _, dir := range withParents(root, file.Dir()) {
		if deployer, isDeployed := c.outsideDeployers(root)[dir.Key()]; isDeployed {
			return root.At(deployer)
		}
	}
	return source.Path{}
}

// outsideDeployers maps a directory to the changed, unread file with a controller that deploys it.
func (c *Change) outsideDeployers(root source.Path) map[string]string {
	if c.outside.deployers != nil {
		return c.outside.deployers
	}
	c.outside.deployers = map[string]string{}
	for _, name := range c.Files {
		file := root.Join(name)
		if !IsManifestName(name) || isSamplePath(file) || c.Head.analyzes(file) {
			continue
		}
		text, _ := file.Read() // a removed file deploys nothing
		for _, doc := range source.Split(name, text) {
			for _, dir := range deployedPaths(doc) {
				c.outside.deployers[root.Join(dir).Key()] = file.Key()
			}
		}
	}
	return c.outside.deployers
}

// deployedPaths returns the paths that a Flux Kustomization, a HelmRelease or an Argo CD Application can deploy from this repository.
// That excludes the charts of Helm and OCI repositories. As in step.checkout, any Git repository with such a path can be a mirror.
func deployedPaths(doc source.Document) (paths []string) {
	if !isController(doc) {
		return nil
	}
	// The readers report an invalid controller once an environment includes it.
	switch doc.Kind {
	case "Kustomization":
		spec, _ := decodeSpec[fluxKustomizationSpec](&doc)
		paths = append(paths, spec.Path)
	case "HelmRelease":
		spec, _ := decodeSpec[helmReleaseSpec](&doc)
		if chart := &spec.Chart.Spec; chart.isPath() {
			paths = append(paths, chart.Chart)
		}
	case "Application":
		spec, _ := decodeSpec[argoSources[argoSource]](&doc)
		for _, from := range spec.list() {
			if from.chartReference().Name == "" {
				paths = append(paths, from.Path)
			}
		}
	}
	return slices.DeleteFunc(paths, func(name string) bool { return name == "" })
}
