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
		if deployer, isDeployed := c.outsideDeployers(root)[dir.From(root)]; isDeployed {
			return root.Join(deployer)
		}
	}
	return source.Path{}
}

// outsideDeployers maps a directory to the changed, unread file with a controller that deploys it.
func (c *Change) outsideDeployers(root source.Path) map[string]string {
	if c.deployers != nil {
		return c.deployers
	}
	c.deployers = map[string]string{}
	for _, name := range c.Files {
		file := root.Join(name)
		if !IsManifestName(name) || isSamplePath(file) || c.Head.analyzes(file) {
			continue
		}
		text, _ := file.Read() // a removed file deploys nothing
		for _, doc := range source.Split(name, text) {
			for _, dir := range deployedPaths(doc) {
				c.deployers[root.Join(dir).From(root)] = name
			}
		}
	}
	return c.deployers
}

// deployedPaths returns the repository paths of a Flux Kustomization, a HelmRelease or an Argo CD Application.
func deployedPaths(doc source.Document) []string {
	type location struct{ Path string }
	var controller struct {
		Spec struct {
			Path    string
			Chart   struct{ Spec struct{ Chart string } }
			Source  location
			Sources []location
		}
	}
	if !isController(doc) || doc.Decode(&controller) != nil {
		return nil
	}
	spec := &controller.Spec
	paths := []string{spec.Path, spec.Chart.Spec.Chart, spec.Source.Path}
	for _, other := range spec.Sources {
		paths = append(paths, other.Path)
	}
	return slices.DeleteFunc(paths, func(name string) bool { return name == "" })
}
